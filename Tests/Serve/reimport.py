"""Repairs an import as the manual says, with a recount and a new import, and checks what a webhook hears of it."""

import json

from processes import request
from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR, START, purchase
from till import Till

NOW = START + 300 * DAY + 9 * HOUR
RUNGS = [
    {"name": "lost", "rank": 4, "when": "recency >= 90 || orders_total == 0 && idle >= 90d"},
    {"name": "high_value", "rank": 1, "when": "spend_total >= 100"},
    {"name": "potential", "rank": 2, "when": "recency < 30 || orders_total == 0 && idle < 30d"},
    {"name": "ordinary", "rank": 3},
]
# Each customer has one imported order, with its age in days and its total.
Orders = dict[str, tuple[int, int]]
KINDS = {"gone": (200, 20), "quiet": (50, 20), "recent": (1, 20), "big": (40, 150)}
FILE = {f"{kind}{number}": order for kind, order in KINDS.items() for number in range(6)}


class Repair:
    """A shop that has imported `FILE`. Its ledger consists of `imported` and `live`."""

    def __init__(self, shop: Shop, *live: str, **settings: object) -> None:
        self.shop, self.imported, self.live = shop, {}, []
        ladders = [{"name": "tier", "grace": "3d", "rungs": RUNGS}]
        self.till = Till(shop, emit_from="first-start", ladders=ladders, **settings)
        shop.configure(destinations=[shop.destination("crm", shop.crm)])
        self.till.go_to(NOW)
        self.send(FILE)
        for name in live:
            self.sell(name)
        # The grace periods that the import has begun are over by then.
        self.till.go_to(NOW + 4 * DAY)
        self.await_tiers()
        self.before, self.earlier_events = self.tiers(), {event["id"] for event in self.till.events()}

    def tiers(self) -> dict[str, str]:
        """No order is near a threshold of age, so the days that a scenario takes do not matter."""
        tiers = {}
        for name in [*FILE, *self.live]:
            age, total = self.imported.get(name, (FILE.get(name, (0, 0))[0], 0))
            if name in self.live:
                age, total = 0, total + 10
            by_age = "lost" if age >= 90 else "ordinary" if age >= 30 else "potential"
            tiers[name] = "high_value" if total >= 100 and by_age != "lost" else by_age
        return tiers

    def send(self, orders: Orders) -> None:
        rows = [(f"order-{name}", name, NOW - age * DAY, total, "paid") for name, (age, total) in orders.items()]
        self.till.send(self.till.export(rows, NOW, announces=False))
        self.imported |= orders
        self.shop.wait_for("the orders", lambda: all(self.shop.totals().get(name, (0, 0))[0] for name in orders))

    def sell(self, name: str) -> None:
        expect(self.shop.post(purchase(name, int(self.shop.clock.now()))), 200)
        self.live.append(name)
        count = 1 + (name in self.imported)
        self.shop.wait_for("the live order", lambda: self.shop.totals().get(name, (0, 0))[0] == count)

    def recount(self) -> None:
        self.shop.stop()
        self.shop.rfmd("recount --accept-loss")
        self.imported = {}
        self.till.start()

    def wait(self, seconds: int) -> None:
        self.till.go_to(int(self.shop.clock.now()) + seconds)

    def await_tiers(self) -> None:
        def found() -> dict[str, str]:
            status, text = request(self.shop.data / "cockpit.socket", "/v1/customers.ndjson")
            rows = map(json.loads, text.splitlines() if status == 200 else [])
            return {row["customer_id"]: row["tier"] for row in rows}

        self.shop.wait_for("the ledger's tiers", lambda: found() == self.tiers())

    def moves(self, events: list[dict]) -> list[tuple[str, str]]:
        news = {event["id"]: event for event in events if event["id"] not in self.earlier_events}.values()
        return sorted((each["subject"], each["data"]["to"]) for each in news if each["type"] == "rfm.tier.changed.v1")

    def is_waiting(self) -> bool:
        return "wait for the import" in self.shop.rfmd("status", None)

    def await_corrections(self, after: int) -> None:
        self.wait(after)
        self.shop.wait_for("the corrections", lambda: not self.is_waiting())

    def check(self) -> None:
        """The webhook gets one event for each customer whose tier differs from that before the repair."""
        self.await_tiers()
        wanted = sorted(self.tiers().items() - self.before.items())
        self.shop.wait_for("the webhook", lambda: self.moves(self.delivered()) == wanted)
        expect(self.moves(self.till.events()), wanted)

    def delivered(self) -> list[dict]:
        return [json.loads(body) for body in list(self.shop.crm.bodies)]


def test_the_same_file_changes_nothing_in_a_shop_that_lives_on_files(shop: Shop) -> None:
    repair = Repair(shop, contact={"wait_for_orders": True})
    repair.recount()
    shop.wait_for("the problem", repair.is_waiting)
    repair.send(FILE)
    repair.await_corrections(after=20)
    repair.check()
    expect({event["id"] for event in repair.till.events()}, repair.earlier_events)


def test_a_corrected_history_in_two_files_beside_live_orders_and_kills(shop: Shop) -> None:
    repair = Repair(shop, "big0", "quiet0")
    repair.recount()
    repair.wait(60)
    repair.sell("gone0")
    shop.kill()
    repair.wait(5 * HOUR)
    expect(repair.moves(repair.till.events()), [])
    corrected = FILE | {"quiet1": (50, 200), "big1": (40, 15), "quiet0": (50, 95)}
    orders = [(name, order) for name, order in corrected.items() if name not in ("gone2", "quiet2", "big2")]
    repair.send(dict(orders[::2]))
    shop.kill()
    repair.wait(60)
    repair.send(dict(orders[1::2]))
    repair.await_corrections(after=DAY)
    repair.wait(4 * DAY)
    repair.check()


def test_without_an_import_the_wait_ends_and_nobody_moves_up(shop: Shop) -> None:
    repair = Repair(shop)
    repair.recount()
    # The second recount finds no imported order, and must wait all the same.
    repair.recount()
    repair.wait(60)
    repair.sell("newcomer")
    shop.wait_for("the live event", lambda: repair.moves(repair.delivered()) == [("newcomer", "potential")])
    expect(repair.is_waiting(), True)
    repair.await_corrections(after=DAY + HOUR)
    repair.wait(4 * DAY)
    repair.check()


def test_overlapping_files_hours_apart_change_nothing(shop: Shop) -> None:
    repair = Repair(shop)
    repair.recount()
    for count in 12, 18:
        repair.send(dict(list(FILE.items())[:count]))
        repair.wait(HOUR)
    repair.send(FILE)
    repair.await_corrections(after=20)
    repair.check()
    expect({event["id"] for event in repair.till.events()}, repair.earlier_events)


def test_a_backup_keeps_the_wait(shop: Shop) -> None:
    repair = Repair(shop, "big0", "quiet0")
    repair.recount()
    shop.wait_for("the problem", repair.is_waiting)
    shop.stop()
    shop.rfmd(f"backup {shop.folder}/waiting")
    shop.rfmd(f"restore {shop.folder}/waiting --yes")
    repair.wait(HOUR)
    repair.send(FILE | {"quiet0": (50, 95), "quiet1": (50, 200)})
    repair.await_corrections(after=20)
    repair.check()


def test_commands_say_that_imported_orders_are_missing(shop: Shop) -> None:
    repair = Repair(shop, "big0")
    shop.stop()
    output = shop.rfmd("recount --accept-loss")
    repair.till.start()
    shop.wait_for("the warning", lambda: "lack orders since the recount" in shop.rfmd("query", None), every=1)
    expect_words(shop.rfmd("explain big1", None), "lack orders since the recount")
    expect_words(output, "Imported orders were deleted")
