"""Compares the state and the cockpit's figures with the ledger. Each check yields its disagreements."""

import collections
import datetime
import json
from collections.abc import Iterator

from installation import Installation
from ledger import Ledger


def customers(site: Installation) -> dict[str, dict]:
    return {row["customer_id"]: row for row in map(json.loads, site.cockpit("/v1/customers.ndjson").splitlines())}


def purchases(site: Installation, ledger: Ledger) -> Iterator[str]:
    return compare_purchases(customers(site), ledger)


def compare_purchases(rows: dict[str, dict], ledger: Ledger) -> Iterator[str]:
    for person in ledger.people:
        sales, row = person.sales(), rows.get(person.id)
        wanted = (len(sales), sum(order.kept for order in sales), ledger.tier(person)) if sales else None
        found = None
        if row and row["orders_total"]:
            found = (row["orders_total"], round(float(row["spend_total"]) * 100), row["tier"])
        if found and wanted and not ledger.knows_tiers:
            found, wanted = found[:2], wanted[:2]
        if found != wanted:
            yield f"{person} has the orders, pence and tier {found}, not {wanted}"


def strangers(site: Installation, ledger: Ledger) -> Iterator[str]:
    """Nobody else is a customer: no cookie, no erased person, and no second half of a person."""
    owners = {name: person for person in ledger.people + ledger.erased for name in (str(person.number), person.email)}
    for name in customers(site).keys() - {person.id for person in ledger.people}:
        yield f"{name} is a customer, and belongs to {owners.get(name.lower(), 'nobody')}"


def consents(site: Installation, ledger: Ledger) -> Iterator[str]:
    rows = customers(site)
    for person in ledger.people:
        if person.id in rows:
            found = rows[person.id]["consents"]["marketing"]
            if (found is not False) != ledger.may_contact(person):
                yield f"{person} has the consent {found}"


def follow_ups(site: Installation, ledger: Ledger) -> Iterator[str]:
    listed = {line.split(",")[0] for line in site.cockpit("/v1/follow-up.csv").splitlines()}
    people = [person for person in ledger.people if person.id in listed]
    if not people:
        yield "nobody is on the list"
    yield from (f"{person} is on the list" for person in people if not ledger.may_contact(person))


def calls(site: Installation, ledger: Ledger) -> Iterator[str]:
    """Late repeat buyers are listed. Each row belongs to a person who may be contacted, and states their rhythm."""
    paths = [f"/v1/follow-up?limit=1000&reason={reason}" for reason in ("", "near-top")]
    lists = [json.loads(site.cockpit(path)) for path in paths]
    rows = {row["customer_id"]: row for answer in lists for row in answer["rows"]}
    for person in filter(ledger.may_contact, ledger.buyers()):
        silence, gap = person.rhythm()
        if row := rows.pop(person.id, None):
            if (row["recency"], row["usual_gap_days"]) != (silence, gap):
                yield f"{person} has the silence and gap {row['recency'], row['usual_gap_days']}, not {silence, gap}"
        elif gap and max(gap, 6) < silence < ledger.lost_after_days and lists[0]["pages"] <= 1:
            # An unpaid or refunded order can hold the call back.
            if all(order.kept for order in person.orders):
                yield f"{person} is late, but not on the list"
    yield from (f"{name} must not be called" for name in rows)


def tiers(site: Installation, ledger: Ledger) -> Iterator[str]:
    wanted = collections.Counter(map(ledger.tier, ledger.buyers()))
    found = {rung["rung"]: rung["customers"] for rung in json.loads(site.cockpit("/v1/tiers"))["rungs"]}
    if collections.Counter(found) != wanted:
        yield f"the tiers have {found}, not {dict(wanted)}"


def visitors(site: Installation, ledger: Ledger) -> Iterator[str]:
    found = json.loads(site.cockpit("/v1/overview")).get("visitors")
    # Someone whose only orders are unpaid or failed can be a visitor too (docs/orders/inputs.md).
    unpaid = sum(any(not order.refunded for order in each.orders) for each in ledger.people if not each.sales())
    if found is None or not 0 <= found - len(ledger.visitors) <= unpaid:
        yield f"the cockpit shows {found} visitors, not {len(ledger.visitors)}"


def figure(name: str, site: Installation, ledger: Ledger, *days_ago: int) -> Iterator[str]:
    """Checks the default period, or the one between two days."""
    overview = json.loads(site.cockpit("/v1/overview"))
    if days_ago:
        yesterday = datetime.date.fromisoformat(overview["period"]["to"])
        dates = "..".join(str(yesterday - datetime.timedelta(ago - 1)) for ago in days_ago)
        overview = json.loads(site.cockpit(f"/v1/overview?period={dates}"))
    found = {kpi["id"]: kpi["value"] for kpi in overview["kpis"]}[name]
    wanted = ledger.figures(*days_ago)[name]
    if found is None or abs(float(found) - wanted) > 0.0001:
        yield f"the {name} of {overview['period']['name']} is {found}, not {wanted:.4f}"


def revenue(site: Installation, ledger: Ledger) -> Iterator[str]:
    for name in ("revenue", "repeat_rate"):
        yield from figure(name, site, ledger)
        yield from figure(name, site, ledger, 26, 4)


def sales(site: Installation, ledger: Ledger) -> Iterator[str]:
    shown = json.loads(site.cockpit("/v1/overview"))["sales"]
    found = (round(shown["value"] * 100), round(shown["refunds"] * 100))
    if found != ledger.sales_and_refunds():
        yield f"the sales and the refunds are {found}, not {ledger.sales_and_refunds()}"


def winners_and_losers(site: Installation, ledger: Ledger) -> Iterator[str]:
    tables = (json.loads(site.cockpit("/v1/overview"))["change"] or {}).get("movers")
    if not tables:
        yield "the overview has no winners and losers"
        return
    for side, sign in ("gained", 1), ("lost", -1):
        ranked = sorted((sign * (before - now), name, before, now) for name, (before, now) in ledger.spends().items())
        wanted = [row[1:] for row in ranked[:5] if row[0] < 0]
        found = [(row["customer_id"], round(row["before"] * 100), round(row["now"] * 100)) for row in tables[0][side]]
        if found != wanted:
            yield f"those who {side} most are {found}, not {wanted}"


def churn_rate(site: Installation, ledger: Ledger) -> Iterator[str]:
    """Past days keep their tiers, so this holds only until a refund, an erasure or a rule changes the ledger's past."""
    yield from figure("churn_rate", site, ledger)


def dead_letters(site: Installation, ledger: Ledger) -> Iterator[str]:
    for record in site.topics.read(["rfm.dead-letters"]):
        # A recount leaves marks without a value.
        if record.value() and json.loads(record.value()).get("order_id") not in ledger.early_refunds:
            yield f"{dict(record.headers())['__rfmd.errors.exception.message']}: {record.value()}"


ALL = [purchases, strangers, consents, follow_ups, calls, tiers, revenue, sales, winners_and_losers, dead_letters]


def json_logs(site: Installation, _: Ledger) -> Iterator[str]:
    """Each service logs objects. What it prints for a person, such as a link, has no code."""
    for name in site.processes("daemon", "cockpit", "sender", "receiver"):
        lines = site.services[name].log.splitlines() if name in site.services else []
        yield from (f"the {name} logged {line}" for line in lines if " code=" in line and not line.startswith("{"))
