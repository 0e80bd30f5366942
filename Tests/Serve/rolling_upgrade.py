"""Upgrades three instances from 0.6.0 and from 0.7.0 as docs/operate/kafka.md says, while orders arrive and a
subscriber reads the events."""

import collections
import contextlib
import json
import os
import pathlib
import re
import sqlite3
import subprocess
import sys
import tempfile
import threading

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

import confluent_kafka
from kafka_broker import running_broker
from ledger import LADDER, RUNGS, Ledger
from processes import ROOT, TIMEOUT, Service, request, reserve_port, wait_for

NEW_BINARY = pathlib.Path(os.environ["RFMD_BINARY"])
# The second ladder makes the rules need a fit, as those of every preset do.
SPENDERS = {
    "name": "spenders",
    "rungs": [{"name": "top", "when": "spend_total > percentile(spend_total, 80)"}, {"name": "rest"}],
}


def released(release):
    return ROOT / f".build/released/rfmd-{release}"


class Instance(Service):
    def __init__(self, name, folder, broker, release):
        self.port, self.binary, self.file = reserve_port(), folder / name, folder / f"{name}.yaml"
        self.binary.symlink_to(released(release))
        # 0.6.0 has no copies in Kafka, so its instances share their snapshot folder.
        snapshots = {"folder": str(folder / "snapshots")}
        if release != "0.6.0":
            snapshots = {"folder": str(folder / f"{name}-snapshots"), "in_kafka": True}
        self.file.write_text(json.dumps({
            "instance": name, "kafka": {"bootstrap": broker, "properties": {"session.timeout.ms": 6_000}},
            "inputs": [{"topic": "shop.orders", "format": "native"}], "money": {"currency": "EUR"}, "identity": {},
            "erasure": {"within": "30d"}, "ladders": [*LADDER, SPENDERS], "warnings": [],
            "snapshots": snapshots | {"every": "2s"},
            "cockpit": {"socket": str(folder / "socket")}, "http": {"listen": f"127.0.0.1:{self.port}"},
        }))
        super().__init__(name, f"{self.binary} run --config {name}.yaml", folder, os.environ)

    def start_upgraded(self):
        self.binary.unlink()
        self.binary.symlink_to(NEW_BINARY)
        self.start()

    @property
    def shards(self):
        self.require_running()
        match = re.search(r"(?m)^rfmd_shards (\d+)", request(self.port, "/metrics")[1])
        return int(match[1]) if match and request(self.port, "/readyz")[0] == 200 else 0


@contextlib.contextmanager
def trading(broker, ledger, topic="shop.orders", every=0.05):
    producer = confluent_kafka.Producer({"bootstrap.servers": broker, "enable.idempotence": True})
    stop = threading.Event()

    def trade():
        while not stop.wait(every):
            order = ledger.new_order()
            producer.produce(topic, json.dumps(order.event), order.customer)
            producer.flush()
            ledger.acknowledged.add(order)

    thread = threading.Thread(target=trade)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def start_subscriber(folder, broker):
    return Service("subscriber", f"{sys.executable} {ROOT}/Tests/Serve/tier_subscriber.py {broker}", folder, os.environ)


def saved(folder, query):
    with contextlib.closing(sqlite3.connect(folder / "tiers.db", timeout=60)) as database:
        return database.execute(query).fetchall()


def await_more_events(subscriber):
    wanted = subscriber.log.count("is now") + 60
    wait_for("more events", lambda: subscriber.require_running() or subscriber.log.count("is now") >= wanted)


def await_shards(instances, counts):
    wait_for(f"{counts} shards", lambda: [instance.shards for instance in instances] == counts)


def upgrade_one(instance, instances, subscriber):
    instance.stop()
    await_shards([other for other in instances if other is not instance], [6, 6])
    instance.start_upgraded()
    await_shards(instances, [4, 4, 4])
    await_more_events(subscriber)


def in_order(instances, subscriber):
    for instance in instances:
        upgrade_one(instance, instances, subscriber)


def in_order_and_then_with_one_health(instances, subscriber):
    in_order(instances, subscriber)
    for instance in instances:
        instance.file.write_text(json.dumps(json.loads(instance.file.read_text()) | {"services": ["daemon"]}))
        upgrade_one(instance, instances, subscriber)

    def members():
        command = [NEW_BINARY, "status", "--json", "--check", "--config", instances[0].file]
        status = subprocess.run(command, capture_output=True)
        found = json.loads(status.stdout)["instances"] if status.returncode == 0 else []
        return [(each["state"], each["rules"], len(each["shards"])) for each in found]

    wait_for("a healthy group", lambda: members() == [("ready", 1, 4)] * 3)


def first_dies_halfway(instances, subscriber):
    upgrade_one(instances[0], instances, subscriber)
    instances[0].crash()
    for old in instances[1:]:
        assert old.process.wait(TIMEOUT) == 1 and "code=fatal_error" in old.log, old.log
    for old in instances[1:]:
        old.start_upgraded()
    await_shards(instances[1:], [6, 6])
    instances[0].start()
    await_shards(instances, [4, 4, 4])


def check_events(folder, ledger, subscriber):
    moves, count = ledger.moves(), "SELECT count(*) FROM handled"
    wait_for("all events", lambda: subscriber.require_running() or saved(folder, count)[0][0] >= len(moves))
    heard = collections.Counter(re.findall(r"(?m)^(\S+) is now (\S+)$", subscriber.log_file.read_text()))
    # A kill between the program's print and its commit repeats one line.
    assert heard.keys() == moves.keys() and heard.total() <= len(moves) + 1, (heard - moves, moves - heard)
    assert saved(folder, count) == [(len(moves),)]
    tiers = {customer: RUNGS[orders - 1] for customer, (orders, _) in ledger.totals().items()}
    assert dict(saved(folder, "SELECT * FROM tiers")) == tiers


def run(release, upgrade, folder, stack):
    def keep(service):
        stack.callback(service.close)
        return service

    broker = f"127.0.0.1:{stack.enter_context(running_broker(folder / 'kafka.log'))}"
    options = ["--brokers", broker, "--topic", "shop.orders", "--create-topic"]
    subprocess.run([released(release), "init", "-", *options], check=True, capture_output=True)
    instances, ledger = [keep(Instance(f"rfmd-{number}", folder, broker, release)) for number in (1, 2, 3)], Ledger()
    await_shards(instances, [4, 4, 4])
    subscriber = keep(start_subscriber(folder, broker))
    with trading(broker, ledger):
        await_more_events(subscriber)
        subscriber.crash()
        subscriber.start()
        upgrade(instances, subscriber)
    check_events(folder, ledger, subscriber)


def main():
    upgrades = [("0.7.0", in_order_and_then_with_one_health), ("0.6.0", in_order), ("0.6.0", first_dies_halfway)]
    for release, upgrade in upgrades:
        with tempfile.TemporaryDirectory(prefix="rfmd-rolling-") as name, contextlib.ExitStack() as stack:
            try:
                run(release, upgrade, pathlib.Path(name), stack)
            except BaseException:
                for log in sorted(pathlib.Path(name).glob("*.out")):
                    print(f"{upgrade.__name__}, {log.name}:\n{log.read_text()[-3_000:]}")
                raise


if __name__ == "__main__":
    main()
