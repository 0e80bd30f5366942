"""Undoes a random edit of random rules, among portraits, consents, merges and kills. The oracle never hears of the
edit. RFMD_TEST_SEED chooses the shops, whose seeds also choose their zones."""

import json
import os
import random
import re

from processes import request
from served_shop import Shop, expect
from undo import EditableShop, await_rules, by_id, changes, edits, publish, summaries

# isort: split
from business_days import DAY, days_of
from configuration import rfmd_yaml
from consent_oracle import ConsentOracle
from events import instant
from oracle import stamp
from random_holds import UncountedOrders
from random_playbooks import PlaybookWorkload, playbook_configuration
from random_portrait_rules import PortraitRuleMaker

SEED = int(os.environ.get("RFMD_TEST_SEED", 0))
HOUR = DAY // 24
# What an undo restores. Entries into playbooks are missing, because those that the edit has caused still count.
VERDICT = re.compile(r"rfm\.(\w+\.changed|churn|tag|downgrade)\.")


class Workload(PlaybookWorkload):
    """Makes its lines on demand. Its times are whole seconds, because a restored episode begins 1 ms later."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.start = self.clock = instant("2024-09-01T00:00:00Z") + self.random.randrange(60 * 24) * HOUR
        self.given = playbook_configuration(self.random, seed, self.start)
        self.given |= {"route": "intake", "same_order": "ignore", "backfill": False, "identity": {}}
        self.given.pop("click_dedup", None)
        self.days, self.uncounted = days_of(self.given["zone"]), UncountedOrders(self.random)
        self.sent, self.lines, self.count = {}, [], 0

    def _send(self, fields: dict, is_backfill: bool = False) -> dict:
        """Sends no backfill, whose silent changes a subscriber cannot follow."""
        return super()._send(fields, False)

    def act(self, longest_pause: int) -> None:
        self.clock += 1000 * self.random.randrange(1, longest_pause // 1000)
        if len(self.sent) < 5 or self.random.random() < 0.2:
            self.customer = f"c{len(self.sent)}"
            self.sent[self.customer] = []
            return self._purchase()
        self.customer = self.random.choice(list(self.sent))
        scenes = [self._purchase, self._click] * 3 + [self._profiles, self._grant, self._resync, self._update]
        self.random.choice([*scenes, self._feedback, self._uncounted])()

    def merge(self, customers: list[str]) -> str:
        self.customer, survivor = self.random.sample(customers, 2)
        self._send({"type": "merge", "into": survivor, "attributes": None})
        return self.customer

    def mark(self) -> None:
        """Sends an order that shows when rfmd has got through all earlier lines."""
        self.customer = "bystander"
        self._send({"type": "purchase", "order_id": f"o{self.count}", "amount": "1"})

    def mistake(self) -> dict:
        """Returns the rules with other conditions, of which none names a ladder."""
        maker, mistaken = PortraitRuleMaker(self.random, self.start), json.loads(json.dumps(self.given))
        rungs = [rung for ladder in mistaken["ladders"] for rung in ladder["rungs"][:-1]]
        for definition in rungs + mistaken["warnings"] + mistaken["tags"]:
            if self.random.random() < 0.7:
                definition["when"] = maker.rule(self.random.choice([0, 1]))
        return mistaken


class Story(EditableShop):
    def __init__(self, shop: Shop, seed: int) -> None:
        print(f"the shop's seed is {seed}")
        self.workload = Workload(seed)
        given = self.workload.given
        self.oracle = ConsentOracle(given)
        settings = json.loads(rfmd_yaml(given)) | {key: given[key] for key in ("playbooks", "contact", "campaigns")}
        del settings["kafka"], settings["inputs"]
        super().__init__(shop, **settings)

    def send(self) -> None:
        while self.workload.lines:
            line = self.workload.lines.pop(0)
            expect(self.shop.post(json.loads(line)), 200)
            self.oracle.apply(self.oracle.read(line), None)

    def maybe_crash(self, chance: float) -> None:
        if self.workload.random.random() < chance:
            self.crash()
        await_rules(self.shop)

    def settle(self) -> None:
        self.workload.mark()
        self.send()
        self.oracle.advance_all(self.workload.clock)
        marks = by_id(self.oracle.state_lines())["bystander"]["orders_total"]
        self.shop.wait_for("the lines", lambda: self.customers().get("bystander", {}).get("orders_total") == marks)

    def merge(self) -> None:
        """Waits for its end, because the events during a merge depend on how long it takes."""
        self.settle()
        old = self.workload.merge(sorted(self.oracle.customers.keys() - {"bystander"}))
        self.send()
        self.maybe_crash(0.3)
        self.shop.wait_for("the old id to leave", lambda: old not in self.customers())
        self.shop.wait_for("the merge to end", lambda: re.search(
            r"\nrfmd_identity_open_merges\S* 0\n", request(self.shop.ports["daemon"], "/metrics")[1]))

    def trade(self, duration: int, merges: int) -> None:
        """The pauses add up to less than the duration."""
        steps = 15 * merges
        for step in range(steps):
            self.workload.act(duration // steps)
            self.send()
            if step % 15 == 12:
                self.merge()
        self.maybe_crash(0.5)
        self.settle()

    def differences(self) -> dict:
        found, wanted = self.customers(), by_id(self.oracle.state_lines())
        expect(found.keys(), wanted.keys())
        keys = [ladder["name"] for ladder in self.workload.given["ladders"]] + ["warnings", "orders_total"]
        return {
            (name, key): (found[name][key], state[key])
            for name, state in wanted.items() for key in keys if found[name][key] != state[key]}

    def events(self) -> tuple[list[dict], list[dict]]:
        """Returns rfmd's events about verdicts, and the oracle's."""
        sides = self.decisions(), self.oracle.decisions
        return tuple([event for event in side if VERDICT.match(event["type"])] for side in sides)

    def run(self) -> None:
        self.trade(60 * DAY, merges=6)
        publish(self.shop, changes=changes(self.workload.mistake()))
        self.maybe_crash(0.5)
        self.trade(24 * HOUR, merges=4)
        assert self.differences()
        publish(self.shop, undo=edits(self.shop)["revision"])
        self.maybe_crash(0.5)
        self.settle()
        expect(self.differences(), {})
        found, wanted = (views(side, self.oracle.customers) for side in self.events())
        expect(found ^ wanted, set())

        since = stamp(self.workload.clock)
        self.trade(40 * DAY, merges=3)
        expect(self.differences(), {})
        found, wanted = (summaries(side, since) for side in self.events())
        assert len(wanted) > 20
        assert found == wanted, f"missing: {list(wanted - found)[:5]}; extra: {list(found - wanted)[:5]}"


def views(events: list[dict], customers: dict) -> set[tuple]:
    """Returns the rungs, open warnings and tags of these customers, as a subscriber to the events knows them."""
    latest = {}
    for event in events:
        _, subject, *_, change, _ = event["type"].split(".")
        if event["customer_id"] in customers and subject != "downgrade":
            latest[event["customer_id"], subject, event.get("warning"), event.get("tag")] = event.get("to", change)
    return {(*key, value) for key, value in latest.items() if value not in ("resolved", "left")}


def test_a_shop_in_berlin(shop: Shop) -> None:
    Story(shop, 3 * SEED).run()


def test_a_shop_in_santiago(shop: Shop) -> None:
    Story(shop, 3 * SEED + 1).run()


def test_a_shop_on_lord_howe_island(shop: Shop) -> None:
    Story(shop, 3 * SEED + 2).run()
