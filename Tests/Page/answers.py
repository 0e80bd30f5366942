"""What the stand-in answers to each question below /v1/, as it stands or in one of its seldom states."""

import functools
import typing

import campaigns
from backtest import backtest
from customers import LADDERS, NOW, WARNINGS, day_of, instant
from drafts import preview, rules
from months import cohorts, revenue
from past import BEGINS, Past
from portraits import undeclared
from risks import FIT, meaning, without_model
from rules import DAY, WINDOWED
from running import operations
from shop import Answer, Query, Refused, Shop, one, paged, row, rule_of, table
from sources import UNTIL

SHOP = Shop(600)
FEATURES = {
    "orders": "orders",
    "spend": "money",
    "average_order": "money",
    "orders_total": "orders",
    "spend_total": "money",
    "recency": "days",
    "idle": "duration",
    "since_order": "duration",
    "typical_gap": "duration",
    "usual_gap": "duration",
    "activity": "clicks",
    "activity_trend": "ratio",
    **dict.fromkeys(("churn_risk", "base_risk", "p_alive"), "ratio"),
    "expected_orders": "orders",
    "expected_spend": "money",
    **dict.fromkeys(("r_score", "f_score", "m_score", "value_score"), "points"),
    "today": "date",
}


@functools.cache
def past(state: str) -> Past:
    """What is known of earlier: nothing at all, next to nothing, or half a year."""
    days = {"bare": 0, "young": 3, "reconstructing": 0, "imported": 400, "files": 400}.get(state)
    return Past(shop(state), BEGINS if days is None else dict.fromkeys(BEGINS, days), state)


@functools.cache
def shop(state: str) -> Shop:
    """Whom it is about."""
    return Shop(0) if state == "empty" else SHOP


def shared(state: str) -> Answer:
    """What stands in every answer with figures."""
    return {
        "as_of": UNTIL if state == "files" else instant(NOW),
        "rules_version": "0a1b2c3d4e5f",
        "shards": {"all": 6, "answering": 4 if state == "partial" else 6, "stale": [2] if state == "stale" else []},
        "fit": FIT,
        "incomplete_customers": 0,
    }


def names() -> Answer:
    """What the configuration calls things."""
    ladders = [
        {
            "name": name,
            "ranks_declared": False,
            "grace": 0,
            "hold": 0,
            "margin": 1,
            "rungs": [{"name": rung, "labels": labels, "rule": rule, **meaning(name, rung)} for rung, labels, rule in rungs],
        }
        for name, rungs in LADDERS.items()
    ]
    return {
        "ladders": ladders,
        "warnings": [{"name": name, "severity": severity, "rule": rule} for name, (severity, rule) in WARNINGS.items()],
        "features": [{"name": name, "unit": unit, "window": name in WINDOWED} for name, unit in FEATURES.items()],
        "score_window": 365,
        "zone": "Asia/Shanghai",
        "currency": "CNY",
        "currency_digits": 2,
        "windows": [90],
        "customer_link": "https://crm.example/people/{customer_id}",
    }


def status(state: str) -> Answer:
    """How far behind it is."""
    shard = {"state": "following", "reason": None, "behind_seconds": 0.2, "batch": 812, "compared": 812}
    count = len(shop(state).customers) // 6
    return {
        "version": "0.3.0",
        "started": instant(NOW - DAY),
        "behind_seconds": 0.4,
        "defects": 0,
        "shards": [{"shard": n, "customers": count, **shard} for n in range(6)],
    }


def customers(query: Query, state: str) -> Answer:
    """Those of a filter."""
    found, of = shop(state).found(query), rule_of(query, "sum", True)
    place, people = paged(found, query)
    total = round(sum(float(of.whole.worth(c.today) or 0) for c in found), 2) if of else None
    return {"total": len(found), "sum": total, **place, "rows": [row(c) for c in people]}


def follow_up(query: Query, state: str) -> Answer:
    """Whom to follow up."""
    # Where nobody is warned of and nobody falls, there is nobody to follow up.
    sums, rows = (shop("empty") if state == "bare" else shop(state)).follow_up(query)
    place, part = paged(rows[::-1] if state == "changed" else rows, query)
    return {**sums, **place, "rows": part}


def customer(query: Query, state: str) -> Answer:
    """One of them."""
    found = shop(state).by_name.get(query.get("id", ""))
    if not found:
        raise Refused(404, "not found")
    return one(found)


ANSWERS: dict[str, typing.Callable[[Query, str], Answer]] = {
    "follow-up": follow_up,
    "customers": customers,
    "count": customers,
    "customer": customer,
    "overview": lambda query, state: past(state).overview(query),
    "trend": lambda query, state: past(state).trend(query),
    "changes": lambda query, state: past(state).changes(query),
    "operations": lambda query, state: operations(shop(state), state),
    "backtest": backtest,
    "campaigns": lambda query, state: campaigns.listed(state),
    "playbooks/reach": lambda query, state: campaigns.reach(),
    "revenue": lambda query, state: revenue(shop(state), past(state).whole_days[1]),
    "cohorts": lambda query, state: cohorts(shop(state), past(state).whole_days[1]),
    "portraits": lambda query, state: undeclared(query, len(shop(state).found(query))),
    "rules": lambda query, state: rules(shop(state)),
    "tiers": lambda query, state: past(state).tiers(query),
}


def answer(path: str, query: Query, told: Answer | None, name: str | None, state: str) -> Answer | str | None:
    """A question below /v1/, with what was sent with it and by whom."""
    if state == "error":
        raise Refused(500, "internal error")
    if path == "names":
        return names() | {"has_clicks": state != "files"}
    if path == "status":
        return status(state)
    if state == "recovering":
        raise Refused(503, "recovering", restored=1_200_000, customers=4_000_000)
    if path == "calls":
        return shop(state).calls(query, told, name)
    if path == "campaigns" and told is not None:
        return campaigns.create(shop(state), query)
    if path == "report":
        return f"<!doctype html><title>{query['month']}</title>"
    if path == "rules/preview" and told is not None:
        return {**shared(state), **preview(shop(state), told)}
    if path == "follow-up.csv":
        return table(shop(state).follow_up(query)[1])
    if path == "customers.csv":
        return table([row(c) for c in shop(state).found(query)])
    if path not in ANSWERS:
        raise Refused(404, "not found")
    whole = {**shared(state), **ANSWERS[path](query, state)}
    if state == "young" and "kpis" in whole:
        awaited = {"expected_on": instant(NOW + 28 * DAY)[:10]}
        whole["kpis"] = [kpi | awaited if kpi["id"] == "churn_rate" else kpi for kpi in whole["kpis"]]
    return without_model(whole) if state in ("young", "bare") else whole


def bare(told: Answer) -> Answer:
    """The same of a configuration without ladders and warnings, in a currency and a zone that no browser knows."""
    nothing: Answer = dict.fromkeys(("ladders", "warnings", "alerts", "ahead", "rungs", "points", "versions"), [])
    others: Answer = {"currency": "POINTS", "zone": "Mars/Base", "customer_link": None, "since": None}
    changed = {**nothing, **others}
    kept = {key: changed.get(key, value) for key, value in told.items() if key not in LADDERS}
    if "kpis" in kept:
        kept["kpis"] = [
            k | ({"value": None, "where": None} if k["id"] in ("best", "churn_rate") else {}) for k in kept["kpis"]
        ]
    return kept | ({"rows": [bare(r) for r in told["rows"]]} if "rows" in told else {})


def rich(told: typing.Any, key: str = "") -> typing.Any:
    """The same of a shop that turns over a hundred million a month."""
    if isinstance(told, dict):
        same = ("value", "previous", "series") if told.get("unit") in ("count", "share") else ("main_rung", "recency")
        same += ("spend",) if "main_rung" in told else ()
        return {k: v if k in same else rich(v, k) for k, v in told.items()}
    if isinstance(told, list):
        return [rich(x, key) for x in told]
    if key in ("spend", "value", "previous", "series", "average_order", "value_at_risk", "yearly_spend", "sum", "90d") and told:
        return f"{float(told) * 1000:.2f}" if isinstance(told, str) else told * 1000
    return told
