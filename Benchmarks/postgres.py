#!/usr/bin/env python3
r"""Compares the first load of a postgres destination with psql's \copy of the same rows into the same kind of table.

    KAFKA_HOME=DIR Benchmarks/postgres.py RFMD BOOTSTRAP [ROWS]

It starts its own PostgreSQL, and uses a temporary topic. The sender's time runs from its start to its commit.
"""
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from contextlib import ExitStack
from pathlib import Path


def write_profiles(rfmd: str, folder: Path, rows: int) -> None:
    """Lets the engine make a profile for each customer, in the format of Kafka's console producer."""
    with (folder / "orders").open("w") as orders:
        for n in range(rows):
            print(json.dumps({"type": "purchase", "event_id": f"e{n}", "order_id": f"o{n}", "customer_id": f"c{n}",
                              "occurred_at": "2026-01-01T10:00:00Z", "amount": f"{1 + n % 500}.90"}), file=orders)
    replayed = subprocess.check_output([rfmd, "replay", "--profiles", "-c", folder / "rfmd.yaml", folder / "orders"])
    profiles = {r["key"]: json.dumps(r["value"], separators=(",", ":")) for r in map(json.loads, replayed.splitlines())}
    with (folder / "profiles").open("w") as out:
        out.writelines(f"rfmd-genesis:{0:032}\t{key}\t{value}\n" for key, value in profiles.items())


def measure(rfmd: str, bootstrap: str, rows: int, stack: ExitStack) -> None:
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    topic, url = f"bench-{uuid.uuid4()}", f"postgresql://admin@/postgres?host={folder}&port=5432"
    psql = ["/usr/lib/postgresql/15/bin/psql", "-XAtq", url, "-c"]

    def kafka(tool: str, *arguments: str, name: str = topic) -> list[str]:
        return [f"{os.environ['KAFKA_HOME']}/bin/kafka-{tool}.sh", "--bootstrap-server", bootstrap,
                "--topic", name, *arguments]

    def start(*command: str | Path, until: str) -> None:
        process = stack.enter_context(subprocess.Popen(command))
        stack.callback(process.send_signal, signal.SIGINT)
        deadline = time.monotonic() + 600
        while not subprocess.run([*psql, until], capture_output=True, check=False).stdout:
            if process.poll() is not None or time.monotonic() > deadline:
                sys.exit(f"{command[0]} has failed")
            time.sleep(0.2)

    (folder / "rfmd.yaml").write_text(json.dumps({
        "kafka": {"bootstrap": bootstrap}, "inputs": [{"topic": "orders"}],
        "outputs": {"profiles": True, "topics": {"profiles": topic, "versions": f"{topic}.versions"}},
        "deliver": {"folder": f"{folder}/deliver", "listen": "127.0.0.1:0"},
        "destinations": [{"name": "bi", "kind": "postgres", "url": url}]}))
    write_profiles(rfmd, folder, rows)
    for name, partitions in [(topic, "4"), (f"{topic}.versions", "1")]:
        subprocess.check_call(kafka("topics", "--create", "--partitions", partitions, name=name))
        stack.callback(subprocess.call, kafka("topics", "--delete", name=name))
    subprocess.check_call(
        kafka("console-producer", "--reader-property", "parse.key=true", "--reader-property", "parse.headers=true"),
        stdin=stack.enter_context((folder / "profiles").open()))
    start(Path(__file__).parent / "../Tests/postgres.sh", folder, until="SELECT 1")

    began = time.monotonic()
    start(rfmd, "deliver", "-c", folder / "rfmd.yaml", until="TABLE rfm_profiles_offsets")
    load = time.monotonic() - began
    if int(subprocess.check_output([*psql, "SELECT count(*) FROM rfm_profiles"])) != rows:
        sys.exit("the table lacks rows")
    for sql in [rf"\copy rfm_profiles TO '{folder}/rows'", "CREATE TABLE copied (LIKE rfm_profiles INCLUDING ALL)",
                "CHECKPOINT"]:
        subprocess.check_call([*psql, sql])
    began = time.monotonic()
    subprocess.check_call([*psql, rf"\copy copied FROM '{folder}/rows'"])
    copy = time.monotonic() - began
    print(rf"{rows} rows: first load {load:.2f} s, \copy {copy:.2f} s, ratio {load / copy:.1f}")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    with ExitStack() as cleanup:
        measure(sys.argv[1], sys.argv[2], int(sys.argv[3]) if sys.argv[3:] else 1_000_000, cleanup)
