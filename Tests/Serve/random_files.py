"""Sends random weekly files to `rfmd serve`, and compares every event with the oracle. RFMD_TEST_SEED chooses the shop.

Each step begins at a full hour of the shop's clock, and may take ten minutes. Nothing else happens in those minutes, so
times within them compare as equal."""

import collections
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import re
import sys
import time

from processes import TIMEOUT, request
from served_shop import Shop, expect
from silence import DAY, HOUR, START, instant, purchase
from till import Till

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Oracle"))

from compare_playbooks import comparable  # noqa: E402
from files_oracle import FilesOracle  # noqa: E402
from playbook import bucket  # noqa: E402
from playbook_oracle import DUE, SKIPPED  # noqa: E402

SEED = int(os.environ.get("RFMD_TEST_SEED", 1))
STEP = 600
# No customer's time of entry lies within a step.
CUSTOMERS = [name for name in (f"c{n}" for n in range(70)) if 0.36 * bucket("spread", "salt", name) >= STEP]
# The days that a file adds, the days until it is sent, and whether it is announced. A series stays together.
SERIES = [
    [(7, 0, True)], [(7, 1, True), (7, 0, True)], [(7, 1, False), (7, 0, True)], [(21, 1, True)],
    [(7, 15, True), (7, 8, True), (7, 1, True)], [(7, 32, True), (35, 1, True)]]
WIN_BACKS = {"warned": {"warning": "silent"}, "drift": {"tag": "drifting"}, "fallen": {"ladder": "tier", "to": "low"}}
OTHERS = {"welcome": {"ladder": "lifecycle", "to": "new"}, "cart": {"tag": "in_cart"}, "birthday": {"tag": "birthday"}}
REQUIRED_CASES = [
    "later file in silence", "silent old order", "announced late order", "announced change of a known order",
    "cooldown that only the clock has passed", "held until the files cover the wait", "held by a stale file",
    "no trigger: old order", "no trigger: old silence", "old silence in a fresh file", "wait that ends with the files",
    "stray order", "grace period that begins with its event",
    f"{SKIPPED}: ordered", *(f"{DUE}: {name}" for name in WIN_BACKS | OTHERS)]


def random_rules(choose: random.Random) -> dict:
    waits = dict(zip(WIN_BACKS, choose.sample(["0d", "3d", "5h"], 3), strict=True))
    return {
        "attributes": {"born": "date"}, "actions": ["cart"],
        "contact": choose.choice([{}, {"quiet": "21:00-09:00"}]) | {"wait_for_orders": choose.random() < 0.5},
        "ladders": [{
            "name": "tier", "margin": "1.25", "grace": choose.choice(["2d", "9d"]), "hold": "10d", "rungs": [
                {"name": "high", "when": "spend(30d) >= 150"}, {"name": "middle", "when": "recency < 16"},
                {"name": "low"}]}],
        "warnings": [{
            "name": "silent", "severity": "low", "when": f"since_order > {choose.randrange(5, 9)}d",
            "cooldown": choose.choice(["14d", "20d"])}],
        "tags": [
            {"name": "drifting", "when": "recency >= 12"}, {"name": "in_cart", "when": 'since("cart") < 4d'},
            {"name": "birthday", "when": "anniversary(customer.born, 1d, 1d)"}],
        "playbooks": [
            {"name": name, "trigger": trigger, "wait": waits.get(name, "2h"), "salt": "salt", "holdout": "20%",
             "again": "10d"} for name, trigger in (WIN_BACKS | OTHERS).items()]}


class Story:
    """Does the same to rfmd and to the oracle."""

    def __init__(self, shop: Shop, seed: int, kills: bool, **changes: object) -> None:
        self.random, self.kills, self.shop = random.Random(seed), kills, shop
        rules = random_rules(self.random) | changes
        self.till = Till(shop, **rules, cockpit=shop.settings["cockpit"] | {"uploads": True})
        self.oracle = FilesOracle(rules | {"currency": "EUR"}, ["in_cart", "birthday"], WIN_BACKS)
        self.now, self.end, self.numbers = 0, START, itertools.count(10_000)
        # The rows that have been sent by their order ids, and those that a file has left out.
        self.sent, self.left_out = {}, []

    def run(self) -> None:
        series = self.random.sample(SERIES, len(SERIES))
        for days, delay, announces in [(40, 0, self.random.random() < 0.5), *itertools.chain(*series)]:
            rows = self.next_rows(days)
            self.go_to(max(self.now + 2 * HOUR, self.end + delay * DAY + self.random.randrange(7, 15) * HOUR))
            if delay == 32:
                # Somebody has made a test sale today.
                rows.append((str(next(self.numbers)), CUSTOMERS[-1], self.now - HOUR + STEP, 1, "paid"))
            self.send_file(rows, announces)
            self.send_live(self.clicks_and_birthdays())
            self.check()
        self.go_to((self.now // DAY + 5) * DAY + 23 * HOUR)
        self.oracle.resume()
        self.send_live([purchase(self.random.choice(list(self.oracle.customers)), self.now)])
        self.check()
        self.go_to(self.now + 3 * DAY - HOUR)
        self.check()
        expect([case for case in REQUIRED_CASES if not self.oracle.reached[case]], [])

    def go_to(self, seconds: int) -> None:
        self.now = seconds
        self.till.go_to(seconds)
        self.oracle.advance_all(seconds * 1000)

    def next_rows(self, days: int) -> list[tuple]:
        choose, start = self.random, self.end
        self.end += days * DAY
        # New customers keep coming, and each has their own pace.
        buyers = CUSTOMERS[: 20 + (self.end - START) // (4 * DAY)]
        rows = []
        for day, (place, name) in itertools.product(range(start, self.end, DAY), enumerate(buyers)):
            if choose.random() < 1 / (6 + place % 5 * 7):
                at = day + choose.randrange(8, 20) * HOUR + choose.randrange(STEP, HOUR)
                row = (str(next(self.numbers)), name, at, choose.randrange(20, 120), "paid")
                (self.left_out if choose.random() < 0.1 else rows).append(row)
        rows += [self.left_out.pop(choose.randrange(len(self.left_out))) for _ in range(len(self.left_out) // 3)]
        overlap = choose.choice([0, 3, 10]) * DAY
        for order, name, at, total, status in self.sent.values():
            if status == "paid" and at > start - 20 * DAY and choose.random() < 0.1:
                rows.append((order, name, at, *choose.choice([(total, "cancelled"), (total + 100, "paid")])))
            elif at > start - overlap:
                rows.append(self.sent[order])
        self.sent |= {row[0]: row for row in rows}
        return choose.sample(rows, len(rows))

    def send_file(self, rows: list[tuple], announces: bool, is_live: bool = False) -> None:
        command = self.till.export(rows, self.end, announces)
        if self.kills and announces:
            self.kill_during(command)
        self.till.send(command)
        orders = [{
            "type": "order", "event_id": f"{order}@{max(self.end, at)}000", "order_id": order, "customer_id": name,
            "occurred_at": instant(at), "updated_at": instant(max(self.end, at)), "amount": str(total),
            "status": "counts" if status == "paid" else "gone"} for order, name, at, total, status in rows]
        read_file = self.oracle.read_file_beside_live_orders if is_live else self.oracle.read_file
        read_file([self.oracle.read(json.dumps(order)) for order in orders], announces)

    def kill_during(self, command: str) -> None:
        """The kill comes soon after the file has reached the intake or the shards, or has caused an event."""
        topic = random.choice(["rfm.requests", "rfm.events", "rfm.lifecycle-changes"])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            before, sending = self.till.records(topic), pool.submit(self.shop.rfmd, command, None)
            self.till.await_records(topic, before + 1, lambda: sending.done() and self.till.is_idle())
            time.sleep(random.choice([0, 0.01, 0.1]) * random.random())
            self.shop.kill()
        self.till.start()

    def clicks_and_birthdays(self) -> list[dict]:
        names = self.random.sample(list(self.oracle.customers), 4)
        born = "1992" + instant(self.now + self.random.randrange(3, 9) * DAY)[4:10]
        kinds = [{"type": "click", "action": "cart"}] * 3 + [{"type": "profile", "attributes": {"born": born}}]
        return [
            kind | {"event_id": f"e{next(self.numbers)}", "customer_id": name, "occurred_at": instant(self.now)}
            for name, kind in zip(names, kinds, strict=True)]

    def send_live(self, events: list[dict]) -> None:
        for event in events:
            expect(self.shop.post(event), 200)
            self.oracle.apply(self.oracle.read(json.dumps(event)), None)

    def check(self) -> None:
        def agrees() -> bool:
            found = counted([comparable(event, {}) for event in self.till.events()])
            lines = [(text, "missing") for text in wanted - found] + [(text, "extra") for text in found - wanted]
            differences[:] = [f"{kind:7} {text}" for text, kind in sorted(lines)] or self.wrong_states()
            return not differences

        differences, wanted = [], counted(self.oracle.decisions)
        deadline = time.monotonic() + TIMEOUT / 3
        self.shop.wait_for("the events", lambda: agrees() or time.monotonic() > deadline)
        heading = f"{len(differences)} differences at {instant(self.now)} with RFMD_TEST_SEED={SEED}:"
        assert not differences, "\n".join([heading, *differences[:8]])

    def wrong_states(self) -> list[str]:
        status, text = request(self.shop.data / "cockpit.socket", "/v1/customers.ndjson")
        found = {row["customer_id"]: row for row in map(json.loads, text.splitlines() if status == 200 else [])}
        wanted = map(json.loads, self.oracle.state_lines())
        return [
            f"{key} of {state['customer_id']} is {value}, and not {state[key]}" for state in wanted
            for key in ("tier", "lifecycle", "warnings", "recency", "orders_total", "spend_total")
            if (value := found.get(state["customer_id"], {}).get(key)) != state[key]]


def counted(events: list[dict]) -> collections.Counter:
    texts = (f"{event['customer_id']} {event['type']} {json.dumps(event, sort_keys=True)}" for event in events)
    return collections.Counter(re.sub(r"(T\d\d):0\d:\d\d\.\d{3}Z", r"\1:00Z", text) for text in texts)


def test_every_event_equals_the_oracles(shop: Shop) -> None:
    Story(shop, 2 * SEED, kills=False).run()


def test_kills_and_repeated_imports_change_no_event(shop: Shop) -> None:
    Story(shop, 2 * SEED + 1, kills=True).run()


def test_a_file_continues_the_live_orders_of_all_shards(shop: Shop) -> None:
    """Some shards have no order, and the latest one of another is ten days older than the shop's."""
    story = Story(shop, SEED, kills=False)
    rows = story.next_rows(30)
    for name, days in (CUSTOMERS[0], 10), (CUSTOMERS[1], 0):
        story.go_to(story.end - days * DAY + 8 * HOUR)
        story.send_live([purchase(name, story.now)])
        story.check()
    story.go_to(story.now + 2 * HOUR)
    story.send_file(rows, announces=True, is_live=True)
    story.check()
    story.go_to(story.now + DAY)
    story.check()
    expect([case for case in ("silent old order", "announced late order") if not story.oracle.reached[case]], [])


def test_a_recount_and_overlapping_imports_change_no_event(shop: Shop) -> None:
    """The oracle never hears of the repair."""
    shop.configure(emit_from="first-start")
    story = Story(shop, SEED, kills=False, playbooks=[])
    for week, days in enumerate([40, 7, 7]):
        rows = story.next_rows(days)
        story.go_to(story.end + 8 * HOUR)
        story.send_file(rows, announces=week > 0)
        story.check()
        if week == 1:
            shop.stop()
            shop.rfmd("recount --accept-loss")
            history = sorted(story.sent.values(), key=lambda row: row[2])
            for part in history[: len(history) // 2], history:
                story.go_to(story.now + HOUR)
                story.till.send(story.till.export(part, story.end, announces=False))
            story.go_to(story.now + 2 * DAY)
            story.check()
