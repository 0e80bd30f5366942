#!/usr/bin/env python3
"""Compares `rfmd serve` on the embedded log with the four services and a broker, on the same configuration and records.

Without KAFKA_HOME, it measures only `rfmd serve`. docs/development/performance.md describes the method.
"""

import argparse
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import random
import re
import resource
import shlex
import sys
import tempfile
import threading
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Tests/Harness"))

from host import Host
from kafka_broker import KAFKA_HOME, KAFKA_TOOLS
from processes import Service, request

TOPIC, SECRET = "shop.events", "benchmark-secret-0123456789"
ORDERS_PER_CUSTOMER = 5
STEADY_WEBHOOKS, STEADY_PER_SECOND = 1_500, 50
BURST_WEBHOOKS, BURST_CONNECTIONS = 10_000, 8
# The embedded log is swept once in this time.
IDLE_SECONDS = 60
# `rfmd serve` catches up on its nightly jobs 30 s after a start.
NIGHTLY_JOBS_SECONDS = 35


def order(customer: str, number: int, seconds: float, amount: int) -> bytes:
    return json.dumps({
        "type": "purchase", "event_id": f"{customer}-{number}", "customer_id": customer, "amount": f"{amount}.00",
        "occurred_at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds)),
    }).encode()


def write_history(path: pathlib.Path, customers: int) -> None:
    """Writes two years of orders, oldest first. Each customer has a first one, and the rest go to random customers."""
    choices, count, now = random.Random(1), customers * ORDERS_PER_CUSTOMER, time.time()
    with open(path, "wb") as file:
        for number in range(count):
            newest, step = divmod(number, ORDERS_PER_CUSTOMER)
            customer = newest if step == 0 else choices.randint(0, newest)
            seconds = now - 730 * 86_400 * (1 - number / count) - 3_600
            file.write(order(f"customer-{customer}", number, seconds, choices.randint(5, 200)) + b"\n")


def cpu_seconds_of(services: Iterable[Service]) -> float:
    stats = [pathlib.Path(f"/proc/{each.process.pid}/stat").read_text().split() for each in services]
    return sum(int(stat[13]) + int(stat[14]) for stat in stats) / os.sysconf("SC_CLK_TCK")


class Subscriber(http.server.BaseHTTPRequestHandler):
    """Notes when the first event about each customer arrives."""

    protocol_version = "HTTP/1.1"
    arrivals: dict[str, float] = {}

    def do_POST(self) -> None:
        event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.arrivals.setdefault(event["data"]["customer_id"], time.monotonic())
        self.wfile.write(b"HTTP/1.1 204 No Content\r\n\r\n")


class Installation(Host):
    """The processes of one side of the comparison."""

    timeout = 1_800

    def __init__(self, binary: str, folder: pathlib.Path, subscriber_port: int, uses_kafka: bool) -> None:
        super().__init__(folder, binary, os.environ)
        self.uses_kafka, self.records = uses_kafka, 0
        self.commands = ["run", "cockpit", "deliver", "receive"] if uses_kafka else ["serve"]
        key, storage = ("kafka", {"bootstrap": self.address("broker")}) if uses_kafka else ("data", "data")
        self.write(self.with_addresses({
            key: storage, "inputs": [{"topic": TOPIC}], "partitions": 1, "preset": "adaptive", "identity": {},
            "visitors": {"keep": "30d"}, "erasure": {"within": "30d"}, "outputs": {"profiles": True},
            "snapshots": {"folder": "snapshots"}, "deliver": {"folder": "deliver"},
            "cockpit": {"folder": "cockpit", "socket": "socket", "editing": True},
            "receive": {"routes": [{"path": "/", "topic": TOPIC, "kind": "bearer", "secrets": [SECRET]}]},
            "destinations": [{
                "name": "erp", "kind": "webhook", "url": f"http://127.0.0.1:{subscriber_port}/",
                "events": ["lifecycle"], "secrets": ["whsec_YmVuY2htYXJrLXNpZ25pbmcta2V5LTAxMjM0NTY3ODk="]}],
        }))

    def run(self, command: str) -> None:
        status, output = self.execute(command)
        if status:
            raise SystemExit(output)

    def start_kafka(self) -> None:
        self.environment["KAFKA_HEAP_OPTS"] = "-Xmx300m"
        self.start_broker()
        self.run(f"{shlex.quote(str(KAFKA_TOOLS))}/kafka-topics.sh --bootstrap-server {self.address('broker')} "
                 f"--create --topic {TOPIC} --partitions 1")

    def start_services(self) -> None:
        for command in self.commands:
            self.spawn(command, f"rfmd {command} --config rfmd.yaml")
        self.records = 0
        for name in "daemon", "sender", "receiver":
            self.await_readiness(name)
        self.await_records()

    def stop_services(self) -> None:
        for command in self.commands:
            self.services[command].process.terminate()
        for command in self.commands:
            self.services.pop(command).process.wait()

    def await_records(self) -> None:
        """Waits until the daemon has applied every record that was sent, and the cockpit has followed."""

        def applied() -> float:
            metrics = request(self.ports["daemon"], "/metrics")[1]
            return sum(map(float, re.findall(r'^rfmd_records_total{result="accepted"} (\S+)', metrics, re.MULTILINE)))

        self.wait_for("the records", lambda: applied() >= self.records)
        self.await_readiness("cockpit", "?behind=1")

    def await_rest(self) -> None:
        """After a first fit, the sender delivers each customer's new rung, and the cockpit reconstructs the past."""

        services = [self.services[command] for command in self.commands]

        def is_at_rest() -> bool:
            before = cpu_seconds_of(services), len(Subscriber.arrivals)
            time.sleep(5)
            return cpu_seconds_of(services) - before[0] < 1 and len(Subscriber.arrivals) == before[1]

        self.wait_for("the services to come to rest", is_at_rest)

    def cpu_seconds(self) -> float:
        """Includes the commands that have ended."""
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        return cpu_seconds_of(self.services.values()) + commands.ru_utime + commands.ru_stime

    def memory_mib(self, field: str) -> float:
        """Pages that the processes share count once."""
        pids = [each.process.pid for each in self.services.values()]
        texts = [pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in pids]
        return sum(int(re.findall(rf"^{field}: +(\d+)", text, re.MULTILINE)[0]) for text in texts) / 1_024

    def disk_mib(self) -> float:
        files = (self.folder / ("broker-data" if self.uses_kafka else "data")).rglob("*")
        return sum(file.stat().st_blocks for file in files) / 2_048

    def send_webhooks(self, prefix: str, count: int, per_second: float = float("inf")) -> dict[str, float]:
        """Sends the first orders of new customers on one connection, and returns when each was due to be sent."""
        due, began = {}, time.monotonic()
        with contextlib.closing(http.client.HTTPConnection(self.address("webhooks"))) as connection:
            for number in range(count):
                customer = f"{prefix}-{number}"
                due[customer] = began + number / per_second
                time.sleep(max(0, due[customer] - time.monotonic()))
                body = order(customer, 0, time.time(), 50)
                connection.request("POST", "/", body, {"Authorization": f"Bearer {SECRET}"})
                response = connection.getresponse()
                if response.read() != b"stored\n":
                    raise SystemExit(f"a webhook got the status {response.status}")
        return due

    def await_events(self, customers: list[str]) -> None:
        self.records += len(customers)
        self.wait_for("the events", lambda: all(customer in Subscriber.arrivals for customer in customers))
        self.await_records()


def measure(shop: Installation, history: pathlib.Path, customers: int) -> dict[str, float]:
    figures = {}

    @contextlib.contextmanager
    def cpu_per_event(name: str, count: int) -> Iterator[None]:
        before = shop.cpu_seconds()
        yield
        figures[f"CPU per event, {name}, µs"] = (shop.cpu_seconds() - before) / count * 1e6

    shop.start_services()
    # A fit in the middle of the load would give one side a churn model, and every customer a new profile.
    time.sleep(NIGHTLY_JOBS_SECONDS)
    shop.records = customers * ORDERS_PER_CUSTOMER
    with cpu_per_event("loading the history", shop.records):
        shop.run(f"rfmd topic append {TOPIC} --backfill --config rfmd.yaml < {history}")
        shop.await_records()
    figures["disk for the topics, MiB"] = shop.disk_mib()
    # Otherwise only `rfmd serve` would get a churn model, from its nightly job.
    shop.run("rfmd fit --apply --config rfmd.yaml")
    shop.stop_services()
    began = time.monotonic()
    shop.start_services()
    figures["start until all is ready, s"] = time.monotonic() - began
    time.sleep(NIGHTLY_JOBS_SECONDS)
    shop.await_rest()
    before = shop.cpu_seconds()
    time.sleep(IDLE_SECONDS)
    figures["idle, % of a core"] = (shop.cpu_seconds() - before) / IDLE_SECONDS * 100
    figures["memory, MiB"] = shop.memory_mib("Pss")
    figures["memory without mapped files, MiB"] = shop.memory_mib("Pss_Anon")
    # This also lets the JVM compile its hot code.
    shop.await_events(list(shop.send_webhooks("warm", 2_000)))
    with cpu_per_event("a burst of webhooks", BURST_WEBHOOKS), ThreadPoolExecutor(BURST_CONNECTIONS) as pool:
        share = BURST_WEBHOOKS // BURST_CONNECTIONS
        bursts = [pool.submit(shop.send_webhooks, f"burst{number}", share) for number in range(BURST_CONNECTIONS)]
        shop.await_events([customer for burst in bursts for customer in burst.result()])
    with cpu_per_event(f"{STEADY_PER_SECOND} webhooks a second", STEADY_WEBHOOKS):
        due = shop.send_webhooks("steady", STEADY_WEBHOOKS, STEADY_PER_SECOND)
        shop.await_events(list(due))
    delays = sorted(Subscriber.arrivals[customer] - sent for customer, sent in due.items())
    for percentile in 50, 99:
        figures[f"from a webhook to its event, p{percentile}, ms"] = delays[len(delays) * percentile // 100] * 1_000
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", nargs="?", default=".build/release/rfmd")
    parser.add_argument("--customers", type=int, default=5_000)
    options = parser.parse_args()
    subscriber = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Subscriber)
    threading.Thread(target=subscriber.serve_forever, daemon=True).start()
    sides = []
    # /tmp may be in memory, where a sync costs nothing.
    with tempfile.TemporaryDirectory(dir="/var/tmp") as scratch:
        history = pathlib.Path(scratch, "history.ndjson")
        write_history(history, options.customers)
        for uses_kafka in [False, True] if KAFKA_HOME else [False]:
            folder = pathlib.Path(tempfile.mkdtemp(dir=scratch))
            Subscriber.arrivals.clear()
            with contextlib.closing(Installation(options.binary, folder, subscriber.server_port, uses_kafka)) as shop:
                if uses_kafka:
                    shop.start_kafka()
                sides.append(measure(shop, history, options.customers))
    print(f"{'':48}{'serve':>10}{'Kafka':>10}{'ratio':>10}")
    for name, value in sides[0].items():
        kafka = "".join(f"{side[name]:10.1f}{value / side[name]:10.2f}" for side in sides[1:])
        print(f"{name:48}{value:10.2f}{kafka}")


if __name__ == "__main__":
    main()
