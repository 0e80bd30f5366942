"""The stand-in's portraits, and a shop that declares attributes, dimensions, actions and tags.

The stand-in's rules cannot read portraits. `declare` therefore edits its responses in the browser, and records the
filters that the page sends.
"""

import itertools
import json
import re
import urllib.parse

from playwright.sync_api import Page, Route
from shop import Answer, Query

MARKUP = '<img src=x onerror="alert(1)">\\（甲）'
ATTRIBUTES = {
    "region": "text",
    "born": "date",
    "joined": "date",
    "customer_type": "text",
    "marketing": "consent",
    "name": "contact",
    "email": "contact",
}
VALUES = {
    "category": ["Shoes", "Coats", "Bags", "Socks", "Toys", MARKUP],
    "product": [f"White hanging heart lantern {n}" for n in range(14)],
    "channel": ["app", "web", "store"],
}
TAGS = {
    "registered_never_bought": "has(customer.joined) && orders_total == 0",
    "abandoned_cart": 'since("cart") >= 1h && since("cart") < 7d && (orders_total == 0 || since_order > since("cart"))',
    "coupon_dependent": "orders(365d) >= 3 && 3 * orders(365d, has(channel)) >= 2 * orders(365d)",
    "evening_shopper": "2 * orders(365d, hour >= 19 && weekday in [6, 7]) > orders(365d)",
    "senior": 'years(customer.born) >= 60 && customer.region in ["广东", "a \\" && (b"] && !customer.marketing',
    "fan": 'top(category, 90d) == "Shoes" && clicks(7d, "cart") >= 1 && customer.joined >= 2025-01-01',
}
PROVINCES = (
    "广东 Zhejiang 江苏省 上海市 CN-BJ 广东省 四川 Shandong 湖北 福建 河南 湖南 安徽 河北 重庆 Shaanxi Shanxi "
    "辽宁 天津 江西 云南 广西壮族自治区 黑龙江 吉林 贵州 内蒙古自治区 新疆维吾尔自治区 甘肃 海南 宁夏回族自治区 "
    "青海 西藏 香港特别行政区 澳门 台湾 海外"
).split()
STATES = (
    "California TX NY ca FL IL PA OH GA NC MI NJ VA WA AZ MA TN IN MO MD WI CO MN SC AL LA KY OR OK CT UT IA NV AR MS "
    "KS NM NE ID WV HI NH ME MT RI DE SD ND AK US-VT Wyoming D.C. Guam"
).split()


def quoted(text: str) -> str:
    """Returns a string literal of the rule language."""
    return json.dumps(text, ensure_ascii=False)


def cell(query: Query, customers: int, rule: str, **more: object) -> Answer:
    """Returns a count with the rule that selects its customers."""
    return {"customers": customers, "where": f"({query['where']}) && {rule}" if "where" in query else rule, **more}


def is_compared(query: Query) -> bool:
    """Returns whether the shop's orders cover two such windows."""
    return int(query.get("days", 365)) < 365


def sales(query: Query, orders: int, before: int, price: int | None) -> Answer:
    """Returns the orders and the revenue of both periods."""
    earlier = {"orders_before": before, "revenue_before": price and before * price}
    now = {"orders": orders, "revenue": price and orders * price}
    return now | (earlier if is_compared(query) else dict.fromkeys(earlier))


def undeclared(query: Query, total: int) -> Answer:
    """Returns the portraits of a shop that declares nothing."""
    times = []
    for weekday, hour in itertools.product(range(1, 8), range(24)):
        orders = max(0, 40 - 4 * abs(hour - 20), 22 - 4 * abs(hour - 12)) * (3 + weekday) // 4
        rule = f"orders(365d, weekday == {weekday} && hour == {hour}) > 0"
        times.append(cell(query, orders * 3 // 4, rule, weekday=weekday, hour=hour, orders=orders, untimed_orders=0))
    empty = {"attributes": [], "tags": [], "dimensions": [], "by_rung": None, "regions": None}
    first, last = query.get("period", "2025-10-03..2025-12-31").split("..")
    empty["sales_period"] = {"from": first, "to": last}
    empty["comparison"] = {"from": "2025-07-05", "to": "2025-10-02"} if is_compared(query) else None
    return {"total": total, "days": int(query.get("days", 365)), "by_time": times, **empty}


def region(query: Query, value: str | None, place: int) -> Answer:
    """Returns a row of the comparison. The first has 240 customers, and each later one has fewer."""
    customers = 240 // (place + 1)
    repeat = customers * (2 + place % 5) // 10
    measures = {"revenue": customers * 901, "repeat_rate": repeat / customers, "risk": 0.2 + place % 7 / 20}
    counts = {"buyers": {"customers": customers}, "repeat_buyers": {"customers": repeat}}
    counts["sales"] = sales(query, customers, 400 // (2 * place + 1), 900)
    return cell(query, customers, f"customer.region == {quoted(value or '')}", value=value, **measures, **counts)


def declared(query: Query, regions: list[str]) -> Answer:
    """Returns the parts of the portraits that need declarations."""
    bands = [(0, 25), (25, 35), (35, 50), (50, None)]
    groups = {
        "text": [{"value": value, "from": None, "to": None} for value in ("retail", "wholesale", MARKUP)],
        "date": [{"value": None, "from": start, "to": end} for start, end in bands],
        "consent": [{"value": value, "from": None, "to": None} for value in (True, False)],
    }
    attributes = [
        {
            "name": name,
            "type": kind,
            "values": [cell(query, 280 // (i + 1), f"has(customer.{name})", **x) for i, x in enumerate(groups[kind])],
            "other": None,
            "unknown": cell(query, 17, f"!has(customer.{name})"),
        }
        for name, kind in ATTRIBUTES.items()
        if kind != "contact"
    ]

    def ranked(name: str) -> list[Answer]:
        return [
            cell(query, 300 // i, f"orders(365d, {name} == {quoted(value)}) > 0", value=value)
            | {"sales": sales(query, 1400 // i, 2000 // i**2, 50 if name == "channel" else None)}
            for i, value in enumerate(VALUES[name], 1)
        ]

    rungs = ["lost", "high_value", "potential", "ordinary"]
    rows = [
        {"value": value, "cells": [cell(query, (30 + 31 * j) // i, f'tier == "{x}"') for j, x in enumerate(rungs)]}
        for i, value in enumerate(VALUES["category"], 1)
    ]
    return {
        "attributes": attributes,
        "tags": [cell(query, 20 + 9 * i, f'tagged("{name}")', name=name) for i, name in enumerate(TAGS)],
        "dimensions": [{"name": name, "by_sales": ranked(name), "by_customers": ranked(name)} for name in VALUES],
        "by_rung": {
            "dimension": "category",
            "ladder": "tier",
            "rungs": [{"rung": name, "customers": 150} for name in rungs],
            "rows": rows,
        },
        "regions": {
            "attribute": "region",
            "distinct": len(regions),
            "rows": [region(query, value, i) for i, value in enumerate(regions)],
            "unknown": region(query, None, 13),
            "all": region(query, None, 0),
        },
    }


def with_portrait(row: Answer) -> Answer:
    """Returns a customer's row with a name, attributes and tags."""
    return row | {
        "display_name": "Ann <b>Lee</b>",
        "contacts": {"name": "Ann <b>Lee</b>", "email": "ann@example.com"},
        "attributes": {"region": "广东", "born": "1980-05-17", "joined": "2025-03-01", "customer_type": None},
        "consents": {"marketing": True},
        "tags": ["fan", "registered_never_bought"],
    }


def portrait() -> Answer:
    """Returns what only a single customer's response has."""
    measured = [(None, None, "condition"), (3, 1, "number"), (20250301, 20250101, "number")]
    conditions = [
        {"condition": text, "value": value, "threshold": threshold, "unit": unit, "holds": True}
        for text, (value, threshold, unit) in zip(TAGS["fan"].split(" && "), measured, strict=True)
    ]
    return {
        "favourites": {name: [{"value": x, "orders": 4} for x in values[:2]] for name, values in VALUES.items()},
        "actions": {"cart": {"clicks_7d": 3, "clicks_30d": 5, "clicks_90d": 9, "last": "2026-03-02T08:00:00.000Z"}},
        "hours": [0] * 21 + [5, 1, 0],
        "busiest_hour": {"hour": 21, "orders": 5},
        "weekdays": [0, 1, 0, 0, 0, 5, 0],
        "indices": {"spending_power": 82, "activity": 40, "loyalty": None},
        "tag_rules": [{"tag": "fan", "active": True, "rule": TAGS["fan"], "holds": True, "conditions": conditions}],
    }


def restrict(path: str, body: Answer, where: str) -> None:
    """Makes a report look like a filtered one."""
    omitted = ["value_at_risk", "alerts"] if path == "overview" else []
    body.update(filter={"where": where, "customers": 40, "omitted": omitted})
    for rung in body.get("rungs", []):
        rung.update(where=f"({where}) && {rung['where']}")
    if path == "overview":
        body.update(alerts=[])


def declare(page: Page, regions: list[str]) -> dict[str, str | None]:
    """Lets the page see a shop with portraits. The result maps each route to the latest `where` that it was sent."""
    sent: dict[str, str | None] = {}

    def handle(route: Route) -> None:
        address = urllib.parse.urlsplit(route.request.url)
        path, query = address.path.removeprefix("/v1/"), dict(urllib.parse.parse_qsl(address.query))
        sent[path] = query.get("where")
        rest = urllib.parse.urlencode({key: value for key, value in query.items() if key != "where"})
        body = route.fetch(url=address._replace(query=rest).geturl()).json()
        if path == "names":
            body["attributes"] = [{"name": name, "type": kind} for name, kind in ATTRIBUTES.items()]
            body.update(dimensions=list(VALUES), actions=["cart"], tags=[{"name": name} for name in TAGS])
        elif path == "portraits":
            body |= undeclared(query, body["total"]) | declared(query, regions)
            body["selects_on_behaviour"] = "recency" in query.get("where", "")
        elif path == "customer":
            body = with_portrait(body) | {"portrait": portrait()}
            body["orders_kept"][0]["values"] = {"product": VALUES["product"], "channel": ["app"]}
            body["ahead"].append({"at": body["as_of"], "tag": "fan", "entered": False})
        elif path == "rules":
            body["tags"] = [cell({}, 12, f'tagged("{x}")', tag=x, expression=rule) for x, rule in TAGS.items()]
        elif path in ("customers", "follow-up"):
            body["rows"] = [with_portrait(row) for row in body["rows"]]
            body["without_consent"] = {"customers": 3, "yearly_spend": 800}
        elif "where" in query:
            restrict(path, body, query["where"])
        elif path == "overview":
            common = {"severity": "medium", "value": 31, "usual": 80, "unit": "count", "view": "customers"}
            body["alerts"] = [
                {"id": "clicks_without_orders", "ladder": "tier", "rung": "potential", "clicks_rise": 0.45, **common},
                {"id": "region_orders_fell", "attribute": "region", "region": MARKUP, **common},
            ]
        route.fulfill(json=body)

    paths = "names|portraits|customers?|follow-up|rules|overview|tiers|revenue|cohorts|trend|changes|campaigns"
    page.route(re.compile(rf"/v1/({paths})(\?.*)?$"), handle)
    return sent
