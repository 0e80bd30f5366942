"""A shop in a temporary folder: its configuration, `rfmd serve`, commands, and comparisons with the ledger."""

import base64
import collections
import contextlib
import json
import os
import pathlib
import shlex
import signal
import sqlite3
import subprocess
import threading
import time
from collections.abc import Callable, Iterator

from disk import Disk
from ledger import LADDER, ORDERS_PER_CUSTOMER, Destination, Ledger, Order
from processes import TIMEOUT, Service, free_ports, request, wait_for

RFMD = os.environ["RFMD_BINARY"]
TOKEN = "hush-this-is-the-shops-token"
# rfmd prints this when every service is ready or has failed.
WELCOME = "Other commands find this shop"
# A shell finds the binary under its usual name, so that commands can be pasted from messages.
ENVIRONMENT = {"PATH": f"{pathlib.Path(RFMD).parent}:{os.environ['PATH']}", "TZ": "UTC", "LANG": "C.UTF-8"}


def expect(found: object, wanted: object) -> None:
    assert found == wanted, f"found {found!r}, and not {wanted!r}"


def expect_words(text: str, *phrases: str) -> None:
    """Ignores where the lines are wrapped."""
    for phrase in phrases:
        assert phrase in " ".join(text.split()), f"{phrase!r} is missing from:\n{text}"


class Shop:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.config = folder, folder / "rfmd.yaml"
        self.disk, self.ledger, self.crm = Disk(folder), Ledger(), Destination()
        self.data = self.disk.path / "data"
        self.ports = free_ports(["daemon", "cockpit", "sender", "receiver", "monitor"])
        self.environment = ENVIRONMENT.copy()
        self.service: Service | None = None
        self.log_start = 0
        address = {name: f"127.0.0.1:{port}" for name, port in self.ports.items()}
        self.token = self.secret("token", TOKEN)
        self.key = self.secret("key", "whsec_" + base64.b64encode(os.urandom(32)).decode())
        self.route = {"path": "/orders", "topic": "shop.events", "kind": "bearer", "secrets": [self.token]}
        self.settings = {
            "data": "disk/data", "money": {"currency": "EUR"}, "time": {"zone": "UTC"},
            "inputs": [{"topic": "shop.events"}], "identity": {}, "ladders": LADDER, "warnings": [],
            "http": {"listen": address["daemon"]}, "cockpit": {"listen": address["cockpit"]},
            "deliver": {"listen": address["sender"]},
            "receive": {"listen": address["receiver"], "monitor": address["monitor"], "routes": [self.route]},
            "destinations": [self.destination("crm", self.crm)],
        }

    def secret(self, name: str, text: str) -> dict:
        (self.folder / name).touch(0o600)
        (self.folder / name).write_text(text)
        return {"file": str(self.folder / name)}

    def destination(self, name: str, server: Destination, **more: object) -> dict:
        return {"name": name, "kind": "webhook", "url": server.url, "secrets": [self.key]} | more

    def configure(self, **changes: object) -> None:
        self.settings |= changes
        self.config.write_text("".join(f"{key}: {json.dumps(value)}\n" for key, value in self.settings.items()))

    def use_faulty_disk(self) -> None:
        self.environment |= self.disk.environment

    # The process

    def launch(self, arguments: str = "") -> None:
        self.log_start += len(self.log)
        self.service = Service("serve", f"{shlex.quote(RFMD)} serve {arguments}", self.folder, self.environment)

    def start(self, **changes: object) -> None:
        self.configure(**changes)
        self.launch()
        self.await_ready()

    def stop(self) -> None:
        self.service.stop()
        expect(self.service.process.returncode, 0)

    def kill(self) -> None:
        if self.service:
            self.service.stop(signal.SIGKILL)

    @property
    def log(self) -> str:
        """What rfmd has printed since its latest start."""
        path = self.folder / "serve.out"
        return path.read_text(errors="replace")[self.log_start :] if path.exists() else ""

    def wait_for(self, what: str, condition: Callable[[], object]) -> None:
        wait_for(what, lambda: self.service.require_running() or condition())

    def await_log(self, phrase: str) -> None:
        self.wait_for(f"{phrase!r} in the log", lambda: phrase in self.log)

    def readiness(self) -> tuple[int, str]:
        return request(self.ports["daemon"], "/readyz?verbose")

    def await_ready(self) -> None:
        self.await_log(WELCOME)
        self.wait_for("readiness", lambda: self.readiness()[0] == 200)

    def await_problem(self, phrase: str) -> str:
        """Returns the first response of /readyz that fails with these words."""
        seen = [(0, "")]
        self.wait_for(f"{phrase!r} in /readyz", lambda: seen.append(self.readiness()) or phrase in seen[-1][1])
        expect(seen[-1][0], 503)
        return seen[-1][1]

    # Commands

    def shell(self, command: str, status: int | None = 0) -> str:
        """Runs a command in a folder that is not the shop's, and returns all that it prints."""
        result = subprocess.run(
            command, shell=True, cwd="/", env=self.environment, input="", text=True, timeout=TIMEOUT,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert status in (None, result.returncode), f"{command} exited with {result.returncode}:\n{result.stdout}"
        return result.stdout

    def rfmd(self, command: str, status: int | None = 0) -> str:
        return self.shell(f"exec {shlex.quote(RFMD)} {command} --config {self.config}", status)

    # Webhooks

    def post(self, event: dict, path: str = "/orders") -> int:
        headers = {"Authorization": f"Bearer {TOKEN}"}
        return request(self.ports["receiver"], path, json.dumps(event).encode(), headers)[0]

    def send(self, order: Order | None = None) -> int:
        order = order or self.ledger.new_order()
        status = self.post(order.event)
        if status == 200:
            self.ledger.acknowledged.add(order)
        return status

    def sell(self, count: int) -> None:
        """Like a shop, this repeats each webhook until it is acknowledged, but never afterwards."""
        for order in self.ledger.unacknowledged + [self.ledger.new_order() for _ in range(count)]:
            self.wait_for("a webhook to be acknowledged", lambda order=order: self.send(order) == 200)

    @contextlib.contextmanager
    def traffic(self) -> Iterator[None]:
        """Sends new orders over several connections, so that some share a commit."""
        is_over = threading.Event()

        def keep_sending() -> None:
            while not is_over.is_set():
                time.sleep(0.005 if self.send() == 200 else 0.1)

        threads = [threading.Thread(target=keep_sending) for _ in range(3)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            is_over.set()
            for thread in threads:
                thread.join()

    def await_acknowledgements(self, count: int) -> None:
        goal = len(self.ledger.acknowledged) + count
        self.wait_for("acknowledgements", lambda: len(self.ledger.acknowledged) >= goal)

    # Comparisons

    def topic_settings(self) -> dict[str, dict[str, str]]:
        """Reads them from the file, as docs/development/formats/log.md describes it."""
        found = collections.defaultdict(dict)
        with contextlib.closing(sqlite3.connect(f"file:{self.data}/log.db?mode=ro", uri=True)) as database:
            for topic, name, value in database.execute("SELECT topic, name, value FROM settings").fetchall():
                found[topic][name] = value
        return found

    def totals(self) -> dict[str, tuple[int, int]]:
        status, text = request(self.data / "cockpit.socket", "/v1/customers.ndjson")
        rows = map(json.loads, text.splitlines() if status == 200 else [])
        return {row["customer_id"]: (row["orders_total"], round(float(row["spend_total"]) * 100)) for row in rows}

    def check_totals(self) -> None:
        """Ends with the first order of a new customer, which shows when rfmd has got through all earlier ones."""
        self.sell(-len(self.ledger.orders) % ORDERS_PER_CUSTOMER + 1)
        self.wait_for("the latest order to be counted", lambda: self.ledger.orders[-1].customer in self.totals())
        found, wanted = self.totals(), self.ledger.totals()
        wrong = {name: (found.get(name), wanted.get(name)) for name in found | wanted}
        wrong = {name: pair for name, pair in wrong.items() if pair[0] != pair[1]}
        assert not wrong, f"rfmd and the ledger disagree on these orders and cents: {wrong}"

    def check_events(self, destination: Destination) -> None:
        """Call this after `check_totals`."""

        def is_drained() -> bool:
            status, text = request(self.ports["sender"], "/status")
            return status == 200 and all(each["counts"]["waiting"] == 0 for each in json.loads(text)["destinations"])

        last = (self.ledger.orders[-1].customer, "first")
        self.wait_for("the latest event to be delivered", lambda: last in destination.moves() and is_drained())
        found, wanted = destination.moves(), self.ledger.moves()
        assert found == wanted, f"events are missing: {list(wanted - found)}; events are extra: {list(found - wanted)}"

    def check(self) -> None:
        self.check_totals()
        self.check_events(self.crm)
