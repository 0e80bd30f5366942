"""A shop in a temporary folder: its configuration, `rfmd serve`, commands, and comparisons with the ledger."""

import base64
import collections
import contextlib
import json
import os
import pathlib
import shlex
import socket
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

from disk import Disk
from host import Host, query_log
from ledger import LADDER, ORDERS_PER_CUSTOMER, Destination, Ledger, Order
from preload import Clock, build_library
from processes import Service, default_ports, request

RFMD = os.path.abspath(os.environ["RFMD_BINARY"])
TOKEN = "hush-this-is-the-shops-token"
# rfmd prints this when every service is ready or has failed.
WELCOME = "Other commands find this shop"


def expect(found: object, wanted: object) -> None:
    assert found == wanted, f"found {found!r}, and not {wanted!r}"


def expect_words(text: str, *phrases: str) -> None:
    """Ignores where the lines are wrapped."""
    for phrase in phrases:
        assert phrase in " ".join(text.split()), f"{phrase!r} is missing from:\n{text}"


class Shop(Host):
    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder, RFMD, {"PATH": os.environ["PATH"], "TZ": "UTC", "LANG": "C.UTF-8"})
        self.disk, self.ledger, self.crm = Disk(folder), Ledger(), Destination()
        self.data = self.disk.path / "data"
        self.service: Service | None = None
        self.other_folder = folder / "other-folder"
        self.other_folder.mkdir()
        self.token = self.secret("token", TOKEN)
        self.key = self.secret("key", "whsec_" + base64.b64encode(os.urandom(32)).decode())
        self.route = {"path": "/orders", "topic": "shop.events", "kind": "bearer", "secrets": [self.token]}
        self.settings = self.with_addresses({
            "data": "disk/data", "money": {"currency": "EUR"}, "time": {"zone": "UTC"},
            "inputs": [{"topic": "shop.events"}], "identity": {}, "ladders": LADDER, "warnings": [],
            "receive": {"routes": [self.route]}, "destinations": [self.destination("crm", self.crm)],
        })

    def destination(self, name: str, server: Destination, **more: object) -> dict:
        return {"name": name, "kind": "webhook", "url": server.url, "secrets": [self.key]} | more

    def configure(self, **changes: object) -> None:
        self.settings |= changes
        self.write(self.settings)

    def use_faulty_disk(self) -> None:
        self.environment |= self.disk.environment | {"LD_PRELOAD": build_library("Tests/Serve/disk.c", self.folder)}

    def use_clock(self) -> None:
        self.clock = Clock(self.folder)
        self.environment |= self.clock.environment

    # The process

    def launch(self, arguments: str = "") -> None:
        self.service = self.spawn("serve", f"{shlex.quote(RFMD)} serve {arguments}")

    def start(self, **changes: object) -> None:
        self.configure(**changes)
        self.launch()
        self.await_ready()

    def stop(self) -> None:
        self.service.stop()
        expect(self.service.process.returncode, 0)

    def kill(self) -> None:
        self.service.crash()

    @property
    def log(self) -> str:
        """What rfmd has printed since its latest start."""
        return self.service.log if self.service else ""

    def fast_forward(self, what: str, condition: Callable[[], object]) -> None:
        """Waits for something that takes rfmd's time. Only idle time is skipped, and it counts for the timeout."""
        deadline = self.clock.now() + self.timeout

        def is_met() -> object:
            if not (result := condition()) and self.service.is_idle():
                assert self.clock.now() < deadline, f"waited {self.timeout} s of rfmd's time for {what}"
                self.clock.skip(1)
            return result

        self.wait_for(what, is_met, every=0.1)

    def await_log(self, phrase: str) -> None:
        self.wait_for(f"{phrase!r} in the log", lambda: phrase in self.log)

    def readiness(self) -> tuple[int, str]:
        return request(self.ports["daemon"], "/readyz?verbose")

    def await_ready(self) -> None:
        self.await_log(WELCOME)
        self.await_readiness("daemon")

    def await_catch_up(self) -> None:
        """A backup is refused until rfmd has caught up after a restore or a recount."""
        backup = f"backup {self.folder}/afterwards"
        self.wait_for("the catch-up", lambda: "has not caught up" not in self.rfmd(backup, status=None))
        # The wait also ends if the backup fails for another reason.
        self.rfmd(backup)

    def await_problem(self, phrase: str) -> str:
        """Returns the first response of /readyz that fails with these words."""
        seen = [(0, "")]
        self.wait_for(f"{phrase!r} in /readyz", lambda: seen.append(self.readiness()) or phrase in seen[-1][1])
        expect(seen[-1][0], 503)
        return seen[-1][1]

    # Commands

    def shell(self, command: str, status: int | None = 0) -> str:
        """Runs a command in a folder that is not the shop's, and returns all that it prints."""
        code, output = self.execute(command, self.other_folder)
        assert status in (None, code), f"{command} exited with {code}:\n{output}"
        return output

    def rfmd(self, command: str, status: int | None = 0) -> str:
        return self.shell(f"exec {shlex.quote(RFMD)} {command} --config {self.config}", status)

    # Webhooks

    def post(self, event: dict, path: str = "/orders") -> int:
        headers = {"Authorization": f"Bearer {TOKEN}"}
        return request(self.ports["webhooks"], path, json.dumps(event).encode(), headers)[0]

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
        found = collections.defaultdict(dict)
        for topic, name, value in query_log(self.data, "SELECT topic, name, value FROM settings"):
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


@contextlib.contextmanager
def temporary_shop() -> Iterator[Shop]:
    """An exception that passes through gets the end of rfmd's log as a note."""
    with tempfile.TemporaryDirectory(prefix="rfmd-serve-") as folder:
        shop = Shop(pathlib.Path(folder).resolve())
        try:
            yield shop
        except Exception as error:
            lines = [line for line in shop.log.splitlines() if "code=customers_exported" not in line]
            error.add_note("\n".join(["The end of rfmd's log:", *lines[-25:]]))
            raise
        finally:
            shop.close()


@contextlib.contextmanager
def empty_folder(shop: Shop) -> Iterator[None]:
    """If one of the default ports is taken, a new shop leaves all five to the other tests."""
    shop.data = shop.folder / "rfmd-data"
    with default_ports(), socket.socket() as squatter:
        with contextlib.suppress(OSError):
            squatter.bind(("127.0.0.1", 9473))
        yield
