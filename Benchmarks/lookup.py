#!/usr/bin/env python3
"""Compares profile lookups with /healthz, alternating on one connection to a cockpit that follows a daemon.

Usage: KAFKA_HOME=DIR Benchmarks/lookup.py [--customers N] [--requests N] BOOTSTRAP [BINARY]
The broker must be an empty throw-away one.
"""

import argparse
import contextlib
import json
import os
import pathlib
import random
import re
import socket
import subprocess
import tempfile
import time

CONFIGURATION = """
kafka: {bootstrap: "%s"}
inputs: [{topic: orders}]
preset: four-tier
snapshots: {folder: state}
http: {listen: "127.0.0.1:0"}
cockpit: {listen: "127.0.0.1:0", socket: socket, folder: cockpit}
"""


def produce(bootstrap: str, customers: int) -> None:
    """Writes one order for each customer."""
    tools, topic = pathlib.Path(os.environ["KAFKA_HOME"], "bin"), ["--bootstrap-server", bootstrap, "--topic", "orders"]
    subprocess.run([tools / "kafka-topics.sh", *topic, "--create", "--partitions", "6"], check=True)
    order = {"type": "purchase", "amount": "25.00", "occurred_at": time.strftime("%FT%TZ", time.gmtime())}
    ids = ("customer_id", "event_id", "order_id")
    lines = "".join(f"c{n}\t{json.dumps(order | dict.fromkeys(ids, f'c{n}'))}\n" for n in range(customers))
    producer = [str(tools / "kafka-console-producer.sh"), *topic, "--property", "parse.key=true"]
    subprocess.run(producer, input=lines, text=True, check=True)


def fetch(connection: socket.socket, path: str, token: str) -> float:
    """Returns the microseconds until the response has arrived. An HTTP library would add more than it measures."""
    request = f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n\r\n".encode()
    response, began = b"", time.perf_counter()
    connection.sendall(request)
    while not response.endswith((b"}", b"ok\n")) and (part := connection.recv(4096)):
        response += part
    elapsed = time.perf_counter() - began
    if not response.startswith(b"HTTP/1.1 200"):
        raise SystemExit(f"{path}: {response.decode()}")
    return elapsed * 1e6


def main() -> None:
    """Prints the median and the 99th percentile of both routes, and their ratios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bootstrap")
    parser.add_argument("binary", nargs="?", default=".build/release/rfmd", type=lambda p: pathlib.Path(p).resolve())
    parser.add_argument("--customers", type=int, default=1_000_000)
    parser.add_argument("--requests", type=int, default=100_000)
    options = parser.parse_args()

    def rfmd(*words: str) -> str:
        command = [options.binary, *words, "-c", "rfmd.yaml"]
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()

    produce(options.bootstrap, options.customers)
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), contextlib.ExitStack() as stack:
        pathlib.Path("rfmd.yaml").write_text(CONFIGURATION % options.bootstrap)
        log = pathlib.Path("log")
        output = stack.enter_context(log.open("a"))
        for name in ("run", "cockpit"):
            process = subprocess.Popen([options.binary, name, "-c", "rfmd.yaml"], stderr=output)
            stack.callback(stack.enter_context(process).terminate)
        deadline = time.monotonic() + 300
        while not (link := rfmd("cockpit", "link")) or rfmd("query", "--count") != str(options.customers):
            if time.monotonic() > deadline or process.poll() is not None:
                raise SystemExit(log.read_text())
            time.sleep(1)
        time.sleep(10)  # The cockpit's first fit and daily counts would compete for the processors.
        token, port = rfmd("cockpit", "token", "create", "bench"), int(re.findall(r":(\d+)/", link)[0])
        connection = stack.enter_context(socket.create_connection(("127.0.0.1", port)))
        paths = (f"/v1/profiles/c{random.randrange(options.customers)}" for _ in range(options.requests))
        pairs = [(fetch(connection, path, token), fetch(connection, "/healthz", token)) for path in paths]
    for percentile in (50, 99):
        lookup, health = (sorted(times)[len(times) * percentile // 100] for times in zip(*pairs, strict=True))
        print(f"p{percentile}: lookup {lookup:.0f} µs, /healthz {health:.0f} µs, ratio {lookup / health:.2f}")


if __name__ == "__main__":
    main()
