"""The fake server's campaigns: one of each kind and verdict, and the routes that create and delete them."""

import urllib.parse

from customers import NOW, instant
from rules import DAY
from shop import Answer, Query, Refused, Shop, row, table

MARGIN, ORDER_VALUE = 0.4, 200
# The one-off campaigns that were created, by name, each with its recipients.
CREATED: dict[str, tuple[Answer, list[Answer]]] = {}


def group(name: str, entered: int, measured: int = 0, buyers: int = 0) -> Answer:
    """Returns a group in which each buyer has placed one order."""
    return {
        "name": name,
        "entered": entered,
        "measured": measured,
        "buyers": buyers,
        "orders": buyers,
        "conversion": buyers / measured if measured else None,
        "revenue": f"{buyers * ORDER_VALUE:.2f}",
        "revenue_per_customer": f"{buyers * ORDER_VALUE / measured:.4f}" if measured else None,
        "hidden_revenue": "0.00",
    }


def arm(own: Answer, baseline: Answer, radius: float | None = None, cost: float = 0, **more: object) -> Answer:
    """Compares a group with its baseline. `radius` is half the width of the interval of conversion."""
    result = own | dict.fromkeys(("conversion_uplift", "revenue_uplift", "profit", "total_profit", "roi", "verdict"))
    result |= {"delivered": None, "opened": 0, "clicked": 0, "unsubscribed": 0, "customers_needed": None}
    result["cost"] = f"{cost * own['measured']:.2f}"
    if own["measured"]:
        uplift = own["conversion"] - baseline["conversion"]
        shares = {"value": uplift, "low": radius and uplift - radius, "high": radius and uplift + radius}
        profit = uplift * ORDER_VALUE * MARGIN - cost

        def in_money(factor: float, less: float) -> Answer:
            return {key: None if x is None else f"{x * factor - less:.4f}" for key, x in shares.items()}

        result |= {
            "conversion_uplift": shares,
            "revenue_uplift": in_money(ORDER_VALUE, 0),
            "profit": in_money(ORDER_VALUE * MARGIN, cost),
            "total_profit": f"{profit * own['measured']:.2f}",
            "roi": profit / cost if cost else None,
        }
    return result | more


def campaign(name: str, kind: str, baseline: Answer, arms: list[Answer], **more: object) -> Answer:
    """Returns an element of `campaigns`. It is too early unless `more` says otherwise."""
    groups = arms if more.get("comparison") == "before_after" else [baseline, *arms]
    entered, measured = (sum(each[key] for each in groups) for key in ("entered", "measured"))
    return {
        "name": name,
        "kind": kind,
        "phase": "1a2b3c4d" if kind == "playbook" else None,
        "first_entry_at": instant(NOW - 120 * DAY) if entered else None,
        "last_entry_at": instant(NOW - (1 if kind == "playbook" else 120) * DAY) if entered else None,
        "next_result_at": instant(NOW + DAY) if measured < entered else None,
        "last_result_at": instant(NOW + 30 * DAY),
        "orders_so_far": {each["name"]: each["orders"] for each in groups},
        "window_days": 30,
        "margin": MARGIN,
        "spend_limit": None,
        "comparison": "holdout",
        "verdict": "too_early",
        "outlook": None,
        "selection": None,
        "problem": None,
        "customers_needed": None,
        "detectable_lift": None,
        "entered": entered,
        "measured": measured,
        "unmeasurable": 0,
        "skipped": {},
        "baseline": baseline,
        "arms": arms,
        "by_rung": [],
    } | more


def tier(rung: str | None, buyers: int) -> Answer:
    """Returns half of win_back's measured customers."""
    absent = dict.fromkeys(("entered", "delivered", "opened", "clicked", "unsubscribed"))
    holdout = group("holdout", 0, 1000, 200) | {"entered": None}
    arms = [arm(group("reminder", 0, 2000, 410), holdout, 0.045, 0.02, **absent)]
    arms.append(arm(group("coupon", 0, 2000, buyers), holdout, 0.045, 3, **absent))
    return {"rung": rung, "baseline": holdout, "arms": arms}


def examples() -> list[Answer]:
    """Returns the campaigns that always exist."""
    large, small, none = group("holdout", 2400, 2000, 400), group("holdout", 210, 150, 30), group("holdout", 0)
    whole, before = group("holdout", 2000, 2000, 400), group("before", 900, 900, 90)
    reminder = arm(group("reminder", 4800, 4000, 820), large, 0.032, 0.02, delivered=4790, verdict="too_early")
    coupon = arm(group("coupon", 4800, 4000, 1200), large, 0.032, 3, delivered=4785, verdict="pays")
    call = arm(group("action", 200, 160, 36), small, 0.2, 5, delivered=198, verdict="too_early", customers_needed=5200)
    gift = arm(group("action", 8000, 8000, 1680), whole, 0.03, 12, verdict="costs")
    undelivered = arm(group("action", 800, 600, 118), small, 0.14, delivered=0, verdict="broken")
    mailed = arm(group("action", 900, 900, 135), before, delivered=900, opened=410, clicked=77, unsubscribed=4)
    earlier = {"first_entry_at": instant(NOW - 200 * DAY), "last_entry_at": instant(NOW - 121 * DAY)}
    overdue = {"trigger": {"warning": "overdue"}, "where": ""}
    return [
        campaign("welcome", "playbook", none, [arm(group("action", 0), none, verdict="too_early")], selection=overdue),
        campaign(
            "win_back",
            "playbook",
            large,
            [reminder | {"customers_needed": 310_000, "outlook": "inconclusive"}, coupon],
            verdict="pays",
            selection={"trigger": {"warning": "overdue"}, "where": "spend_total >= 100"},
            skipped={"consent": 310, "ordered": 1204, "cap": 45},
            by_rung=[tier(None, 520), tier("high_value", 680)],
        ),
        campaign("call", "playbook", small, [call], customers_needed=5200, detectable_lift=0.95),
        campaign("birthday", "playbook", small, [undelivered], verdict="broken", problem="not_delivered"),
        campaign("Autumn gift", "one_off", whole, [gift], verdict="costs", spend_limit="2000.00"),
        campaign("newsletter", "external", before, [mailed], comparison="before_after", verdict=None),
        campaign("win_back", "playbook", whole, [gift], verdict="costs", phase="99aa88bb", **earlier),
    ]


def listed(state: str) -> Answer:
    """Answers GET /v1/campaigns."""
    created = [each for each, _ in reversed(CREATED.values())]
    campaigns = [] if state in ("bare", "empty", "files") else created + examples()
    return {"campaigns": campaigns, "quiet_until": None, "defaults": {"window_days": 30, "margin": MARGIN}}


def reach() -> Answer:
    """Answers GET /v1/playbooks/reach."""
    counts = {"triggered": 1500, "entered": 1320, "customers": 1290, "held_out": 264, "actions": 1056}
    lifts = {"conversion": 0.24, "detectable_lift": 0.52, "detectable_lift_at_half": 0.41}
    more = {"skipped": {"consent": 180}, "window_days": 30, "holdout": 0.2, "estimated": []}
    playbooks = [{"name": "welcome", **counts, **lifts, **more}]
    return {"from": instant(NOW - 90 * DAY), "to": instant(NOW), "estimate": False, "playbooks": playbooks}


def create(shop: Shop, query: Query) -> Answer:
    """Answers POST /v1/campaigns. It holds out the first customers of the selection."""
    name, rows = query["name"], [row(customer) for customer in shop.found(query)]
    if name in CREATED or any(each["name"] == name for each in examples()):
        raise Refused(409, "the name is taken")
    held_out = round(len(rows) * float(query["holdout"]))
    holdout, recipients = group("holdout", held_out), rows[held_out:]
    action = arm(group("action", len(recipients)), holdout, verdict="too_early")
    selection = {"where": query.get("where", "")}
    CREATED[name] = campaign(name, "one_off", holdout, [action], selection=selection), recipients
    return {"name": name, "recipients": len(recipients), "held_out": held_out, "left_out": 0}


def one_campaign(method: str, path: str) -> str | None:
    """Answers the routes below /v1/campaigns/NAME."""
    _, encoded, *rest = path.split("/")
    name = urllib.parse.unquote(encoded)
    if name in CREATED and (method, rest) == ("GET", ["recipients"]):
        return table(CREATED[name][1])
    if name in CREATED and (method, rest) == ("DELETE", []):
        del CREATED[name]
        return None
    raise Refused(404, "there is no such campaign")
