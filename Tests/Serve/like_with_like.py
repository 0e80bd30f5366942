"""Both ends of a comparison come from the same rules and method, in a shop's first month and after a new top tier."""

import collections
import json
import random
import urllib.parse

from processes import request
from served_shop import Shop, expect
from silence import DAY, HOUR, START, instant
from till import Till
from uploader import Uploader

# Day 0 is the first file's last day, and three weekly files follow.
NOON = START // DAY * DAY + 12 * HOUR
FIRST_DAY, TODAY = -440, 21
BEFORE = TODAY - 30
KEY = {"name": "key", "when": "spend(365d) >= 5000"}
RUNGS = [
    {"name": "high", "when": "spend(365d) >= 1000"}, {"name": "potential", "when": "recency < 30"},
    {"name": "ordinary", "when": "recency < 90"}, {"name": "lost"}]


def generate_orders() -> dict[str, dict[int, int]]:
    """Returns each customer's amounts by day. One customer orders daily, so that each file ends with a whole day."""
    source, days = random.Random(1), range(FIRST_DAY, TODAY + 1)
    orders = {"daily": dict.fromkeys(days, 1)}
    for number, (count, highest) in enumerate([(24, 700)] * 6 + [(10, 300)] * 20 + [(4, 80)] * 100):
        orders[f"c{number}"] = {day: source.randint(10, highest) for day in source.sample(days, count)}
    return orders


ORDERS = generate_orders()


def spend(customer: str, length: int, until: int) -> int:
    return sum(amount for day, amount in ORDERS[customer].items() if until - length < day <= until)


def tiers_on(day: int, rungs: list[dict]) -> dict[str, str]:
    """Returns the rung for which each buyer qualifies at the end of the day."""

    def tier(customer: str) -> str:
        holds = {
            "key": spend(customer, 365, day) >= 5000, "high": spend(customer, 365, day) >= 1000,
            "potential": spend(customer, 30, day) > 0, "ordinary": spend(customer, 90, day) > 0, "lost": True}
        return next(rung["name"] for rung in rungs if holds[rung["name"]])

    return {customer: tier(customer) for customer, orders in ORDERS.items() if min(orders) <= day}


def sizes_on(day: int, rungs: list[dict]) -> dict[str, int]:
    counts = collections.Counter(tiers_on(day, rungs).values())
    return {rung["name"]: counts[rung["name"]] for rung in rungs}


def ladders(rungs: list[dict]) -> list[dict]:
    return [{"name": "tier", "grace": "30d", "margin": 1.25, "rungs": rungs}]


def get(shop: Shop, route: str, **parameters: str) -> dict:
    """Waits until the cockpit has all shards, and is not computing the past."""
    found = {}

    def is_complete() -> bool:
        status, text = request(shop.data / "cockpit.socket", f"/v1/{route}?{urllib.parse.urlencode(parameters)}")
        assert status in (200, 503), text
        found.update(json.loads(text))
        return status == 200 and not (found.get("reconstruction") or {}).get("running")

    shop.wait_for(route, is_complete)
    return found


def by_rung(rows: list[dict], field: str) -> dict[str | None, float]:
    return {row["rung"]: float(row[field]) for row in rows}


def upload(shop: Shop, uploader: Uploader, first: int, last: int) -> None:
    rows = [
        f"{customer}/{day},{customer},{instant(NOON + day * DAY)},{orders[day]}.00,paid\n"
        for day in range(first, last + 1) for customer, orders in ORDERS.items() if day in orders]
    uploader.upload({f"until-{last}.csv": "Order ID,Customer ID,Date,Total,Status\n" + "".join(rows)})
    revenue = sum(spend(customer, 30, last) for customer in ORDERS)

    def is_shown() -> bool:
        overview = get(shop, "overview")
        return overview["reconstruction"] and float(overview["kpis"][0]["value"] or 0) == revenue

    shop.wait_for("the file's revenue and the past", is_shown)


def open_shop(shop: Shop) -> None:
    till = Till(
        shop, ladders=ladders(RUNGS), contact={"wait_for_orders": True}, emit_from="first-start",
        cockpit=shop.settings["cockpit"] | {"uploads": True})
    till.go_to(NOON + DAY)
    uploader = Uploader(shop)
    upload(shop, uploader, FIRST_DAY, 0)
    for last in range(7, TODAY + 1, 7):
        till.go_to(NOON + (last + 1) * DAY)
        upload(shop, uploader, last - 6, last)


def check_sizes(shop: Shop, rungs: list[dict]) -> None:
    rows = get(shop, "overview")["ladders"][0]["rungs"]
    expect(by_rung(rows, "customers_before"), sizes_on(BEFORE, rungs))
    expect(by_rung(rows, "customers_at_end"), sizes_on(TODAY, rungs))
    points = get(shop, "trend", days="28")["points"]
    expect([point["customers"] for point in points], [sizes_on(day, rungs) for day in range(TODAY - 28, TODAY + 1, 7)])


def check_revenue(shop: Shop, rungs: list[dict]) -> None:
    before, revenue = tiers_on(BEFORE, rungs), collections.Counter()
    for customer in ORDERS:
        revenue[before.get(customer)] += spend(customer, 30, TODAY)
    expect(by_rung(get(shop, "tiers")["at_start"], "spend"), dict(revenue))


def check_moves(shop: Shop, rungs: list[dict]) -> None:
    before, after, moves = tiers_on(BEFORE, rungs), tiers_on(TODAY, rungs), collections.defaultdict(set)
    for customer, rung in after.items():
        if before.get(customer) != rung:
            moves[before.get(customer), rung].add(customer)
    flows = {(flow["from"], flow["to"]): flow for flow in get(shop, "tiers")["flows"]}
    expect({move: flow["customers"] for move, flow in flows.items()}, {move: len(ids) for move, ids in moves.items()})
    for move, flow in flows.items():
        rows = get(shop, "customers", limit="200", **flow["moved"])["rows"]
        expect({row["customer_id"] for row in rows}, moves[move])
    outcomes = [after[customer] for customer, rung in before.items() if rung != "lost"]
    churn = next(kpi for kpi in get(shop, "overview")["kpis"] if kpi["id"] == "churn_rate")
    assert abs(churn["value"] - outcomes.count("lost") / len(outcomes)) < 0.001, churn


def test_customers_who_are_kept_are_no_growth_in_the_first_month(shop: Shop) -> None:
    open_shop(shop)
    members = by_rung(get(shop, "tiers")["rungs"], "customers")
    assert members["potential"] > sizes_on(TODAY, RUNGS)["potential"], "the grace period keeps nobody"
    for check in check_sizes, check_revenue, check_moves:
        check(shop, RUNGS)


def test_a_new_top_tier_has_its_past_and_its_revenue(shop: Shop) -> None:
    open_shop(shop)
    rungs = [KEY, *RUNGS]
    shop.configure(ladders=ladders(rungs))
    shop.rfmd("reload")
    shop.wait_for("the new tier", lambda: by_rung(get(shop, "tiers")["rungs"], "customers").get("key"))
    for check in check_revenue, check_sizes, check_moves:
        check(shop, rungs)
