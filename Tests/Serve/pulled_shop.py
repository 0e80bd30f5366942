"""A mock WooCommerce together with the rfmd that pulls it, and the comparisons between the two."""

import base64
import hmac
import json
import random
import re
from collections.abc import Callable, Iterable

from host import query_log
from processes import request
from served_shop import TOKEN, Shop, expect, expect_words
from silence import DAY, instant
from woocommerce import WooCommerce

TOPIC = "shop.woocommerce"
ANN, BEN, CY = "ann@example.org", "ben@example.org", "cy@example.org"
ERASURE = {"within": "30d"}


def buyer(number: int) -> str:
    return f"buyer{number}@example.org"


class PulledShop(WooCommerce):
    def __init__(self, shop: Shop, *, moves_time: bool = False, **options: object) -> None:
        if moves_time:
            shop.use_clock()
            options["clock"] = shop.clock.now
        super().__init__(shop.folder, **options)
        self.shop = shop
        # A test changes these two before it starts rfmd.
        self.input = {"topic": TOPIC, "format": "woocommerce", "trashed_orders": "remove"}
        self.pull = {"topic": TOPIC, "kind": "woocommerce", "url": self.url, "every": "1s"}
        self.pull |= self.write_key_files(self.key)
        # The orders that rfmd cannot count yet.
        self.missing: set[int] = set()
        # The totals that rfmd must have instead of the ledger's. None means that it must not know the person.
        self.exceptions: dict[str, tuple[int, int] | None] = {}

    def write_key_files(self, key: str) -> dict:
        name = f"{self.server.server_port}-{list(self.keys).index(key)}"
        return {"key": self.shop.secret(f"{name}.ck", key), "secret": self.shop.secret(f"{name}.cs", self.keys[key])}

    @property
    def key_options(self) -> str:
        return f"--key-file {self.pull['key']['file']} --secret-file {self.pull['secret']['file']}"

    def ago(self, days: float) -> int:
        return int(self.clock() - days * DAY)

    def fill(self, orders: int, customers: int = 20) -> list[int]:
        """Places orders that are too old for any poll. The buyers with odd numbers have accounts."""
        return [self.sell_to(index % customers, 1_000 + index, 90 - 85 * index / orders) for index in range(orders)]

    def sell_to(self, number: int, cents: int, days_ago: float) -> int:
        return self.place(buyer(number), cents, account=number % 2 * (9_000 + number), at=self.ago(days_ago))

    # Running rfmd

    def configure(self, *, pulls: bool = True, webhooks: bool = False, **settings: object) -> None:
        route = {"path": "/woocommerce", "topic": TOPIC, "kind": "woocommerce", "secrets": [self.shop.token]}
        if pulls:
            settings["pull"] = [self.pull]
        self.shop.configure(
            inputs=[{"topic": "shop.events"}] + [self.input] * (pulls or webhooks), time={"zone": self.zone.key},
            receive=self.shop.settings["receive"] | {"routes": [route] * webhooks}, destinations=[], **settings)

    def start(self, **options: object) -> None:
        self.configure(**options)
        self.shop.start()

    def add(self, options: str = "", status: int = 0) -> str:
        command = f"add source woocommerce --url {self.url} {self.key_options} --set pull.every=1s {options}"
        return self.shop.rfmd(command, status)

    def send_file(self, text: str, options: str = "", status: int = 0) -> str:
        (path := self.shop.folder / "export.csv").write_text(text)
        return self.shop.rfmd(f"import {path} --send --exported {instant(self.clock())} {options}", status)

    def deliver(self, webhooks: Iterable[tuple[str, bytes]]) -> None:
        for topic, body in webhooks:
            signature = base64.b64encode(hmac.digest(TOKEN.encode(), body, "sha256")).decode()
            headers = {"X-WC-Webhook-Topic": topic, "X-WC-Webhook-Signature": signature}
            expect(request(self.shop.ports["webhooks"], "/woocommerce", body, headers)[0], 200)

    # What rfmd shows

    def health(self) -> dict:
        status, text = request(self.shop.ports["daemon"], "/health")
        return json.loads(text) if status else {}

    def problem(self, kind: str = "pull_failed") -> str:
        failures = (each for each in self.health().get("problems", []) if each["kind"] == kind)
        return "\n".join(f"{each['text']}: {each['remedy']}" for each in failures)

    def polled_at(self) -> float:
        return min(((each.get("polled_at") or 0) / 1_000 for each in self.health().get("pulls", [])), default=0)

    def written(self) -> int:
        return query_log(self.shop.data, "SELECT sum(next) FROM partitions WHERE topic = ?", TOPIC)[0][0]

    def records(self, topic: str, options: str = "") -> list[dict]:
        lines = self.shop.rfmd(f"topic read {topic} {options}").splitlines()
        return [json.loads(line) for line in lines if line.startswith("{")]

    def rereads(self) -> int:
        return len(re.findall(r"code=pull_completed .*pass=reread", self.shop.log))

    # Waiting

    def await_poll(self) -> None:
        """Returns when the intake has read the history and a poll that has ended since this call."""
        now = self.clock()
        self.shop.wait_for("a poll", lambda: self.polled_at() >= now)

    def await_reread(self) -> None:
        """Waits for two, because the first may have begun before this call."""
        goal = self.rereads() + 2
        self.shop.wait_for("a whole reread", lambda: self.rereads() >= goal)

    def await_problem(self, text: str, remedy: str = "", kind: str = "pull_failed") -> None:
        seen = [""]
        self.shop.wait_for(f"the problem {text!r}", lambda: seen.append(self.problem(kind)) or text in seen[-1])
        expect_words(seen[-1], f"'{TOPIC}'", remedy)

    def pass_time(self, seconds: int) -> None:
        """Skips to the next poll, and waits for it. A longer skip would look like an outage, and hold the actions."""
        goal, requests = self.clock() + seconds, len(self.requests)
        self.shop.clock.skip(seconds)
        if self.fault:
            # If the latest failure has ended only after the skip, its backoff is still to come.
            self.shop.wait_for("a request", lambda: len(self.requests) > requests or self.shop.clock.skip(10))
        else:
            self.shop.wait_for("the next poll", lambda: self.polled_at() >= goal - 1)

    def pass_time_until(self, what: str, condition: Callable[[], object], step: int) -> None:
        """A hold ends within ten minutes, and a customer then enters a playbook within an hour."""
        deadline = self.clock() + 90 * 60
        while not condition() and self.clock() < deadline:
            self.pass_time(step)
        self.shop.wait_for(what, condition)

    # Comparisons

    def differences(self, totals: dict[str, tuple[int, int]]) -> dict:
        """rfmd may know a person by their account or by their address, but only one of the two may have orders."""
        found: dict[str, list] = {}
        for id, pair in totals.items():
            person = self.accounts.get(id, id)
            if pair != (0, 0) or person in self.exceptions:
                found.setdefault(person, []).append(pair)
        wanted = {person: [pair] for person, pair in (self.ledger(self.missing) | self.exceptions).items() if pair}
        pairs = {person: (found.get(person), wanted.get(person)) for person in found | wanted}
        return {person: pair for person, pair in pairs.items() if pair[0] != pair[1]}

    def await_ledger(self) -> None:
        try:
            self.shop.wait_for("the ledger's totals", lambda: not self.differences(self.shop.totals()))
        except TimeoutError:
            raise AssertionError(f"rfmd and the ledger disagree: {self.differences(self.shop.totals())}") from None

    def check(self, dead_letters: int = 0) -> None:
        """Adds a new order, which shows when rfmd has got through all that it has fetched before."""
        self.await_poll()
        self.place("latest@example.org", 500)
        self.await_ledger()
        letters = self.records("rfm.dead-letters")
        assert len(letters) == dead_letters, f"there are {len(letters)} dead letters: {letters[:3]}"

    def check_reread_writes_nothing(self) -> None:
        """The first reread after a history or a lost file may write every order."""
        self.await_reread()
        before = self.written()
        self.photo = f"new-{self.photo}"
        self.await_reread()
        expect(self.written(), before)


def fill_for_a_fit(woo: PulledShop) -> None:
    """The first 30 of 150 customers order every 60 days. The others have come and gone at random."""
    choose = random.Random(1)
    for number in range(150):
        if number < 30:
            # A cancelled order holds warnings back until it is 30 days old.
            days = range(35 + number % 5, 500, 60)
        else:
            latest = choose.randrange(1, 200)
            days = choose.sample(range(latest, latest + 120), choose.randint(1, 5))
        for day in days:
            woo.sell_to(number, choose.randrange(1_000, 9_000), day - choose.random())
