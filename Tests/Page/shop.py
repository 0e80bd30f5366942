"""What rfmd would answer about invented customers: lists of them, one by himself, and whom to follow up."""

import csv
import datetime
import io
import itertools
import statistics
import typing

from customers import LADDERS, MIDNIGHT, NOW, RAISED, RUNGS, WARNINGS, Customer, Moment, Order, day_of
from customers import instant, invented
from risks import churn_risk, risk_over_time, scores
from rules import DAY, Problem, Rule

Answer = dict[str, typing.Any]
Query = dict[str, str]


class Refused(Exception):
    """A question that gets a problem for an answer."""

    def __init__(self, status: int, title: str, **more: object) -> None:
        super().__init__(title)
        self.status, self.body = status, {"type": "about:blank", "title": title, "status": status, **more}


def rule_of(query: Query, parameter: str, isValue: bool = False) -> Rule | None:  # pylint: disable=invalid-name
    """A rule, or a value to sort or sum by."""
    text = query.get(parameter, "").removeprefix("-" if parameter == "sort" else "")
    try:
        return Rule(text, LADDERS, isValue) if text else None
    except Problem as problem:
        raise Refused(
            422,
            "the rule cannot be read",
            parameter=parameter,
            offset=problem.offset,
            detail=str(problem),
            **problem.members,
        ) from problem


def day_number(text: str) -> int:
    """Returns an ISO date as `day_of` counts it."""
    return (datetime.date.fromisoformat(text) - datetime.date(1970, 1, 1)).days


def orders_in(customer: Customer, days: str) -> list[Order]:
    """Returns the orders in a range of days, written as FROM..TO."""
    first, last = map(day_number, days.split(".."))
    return [order for order in customer.kept if first <= day_of(order.at) <= last]


def first_order_day(customer: Customer) -> datetime.date | None:
    """Returns the day of the customer's first order."""
    return datetime.date(1970, 1, 1) + datetime.timedelta(day_of(customer.kept[0].at)) if customer.kept else None


def end_of(ago: int) -> int:
    """Returns the end of the day so many days ago, or now for today."""
    return MIDNIGHT - ago * DAY - 1 if ago else NOW


def row(customer: Customer) -> Answer:
    """A customer in a list."""
    now, orders = customer.today, customer.orders
    return {
        "customer_id": customer.name,
        **{ladder: now.rung(ladder) for ladder in LADDERS},
        "recency": now.feature("recency", None),
        "orders_total": now.feature("orders_total", None),
        "spend_total": f"{now.number('spend_total') or 0:.2f}",
        "orders": {"90d": now.feature("orders", 90)},
        "spend": {"90d": f"{now.number('spend', 90) or 0:.2f}"},
        "first_seen": instant(min([order.at for order in orders] + customer.clicks)),
        "last_event": instant(max([order.at for order in orders] + customer.clicks)),
        "last_order": instant(customer.kept[-1].at) if customer.kept else None,
        "warnings": now.warnings,
        "scores": scores(customer),
    }


def risk(now: Moment) -> float | None:
    """Average order x 90 days / usual days between orders."""
    average, gap = now.number("average_order", 90), now.number("typical_gap")
    return round(average * 90 * DAY / gap, 2) if average and gap else None


def rhythm(customer: Customer) -> Answer:
    """Returns the fields that say how often a customer orders."""
    days = sorted({day_of(order.at) for order in customer.kept})
    gaps = [later - earlier for earlier, later in itertools.pairwise(days[-6:])]
    return {"purchase_days": len(days), "usual_gap_days": statistics.median_high(gaps) if gaps else None}


def one(customer: Customer) -> Answer:
    """A customer by himself."""
    now = customer.today
    average, gap, trend, value = (
        now.number("average_order", 90),
        now.number("typical_gap"),
        now.number("activity_trend"),
        risk(now),
    )

    def told(rule: Rule | None) -> Answer:
        return {
            "rule": rule and rule.text,
            "holds": not rule or rule.holds(now),
            "conditions": [c.told(now) for c in rule.conditions] if rule else [],
        }

    return {
        **row(customer),
        **rhythm(customer),
        "average_order": {"90d": None if average is None else f"{average:.2f}"},
        "typical_gap_days": gap and round(gap / DAY, 1),
        "activity_trend": trend and round(trend, 6),
        "value_at_risk": None if value is None else f"{value:.2f}",
        "ladders": [
            {
                "ladder": ladder,
                "rung": now.rung(ladder),
                "pending_downgrade": None,
                "held_until": None,
                "rungs": [{"rung": name, **told(rule)} for name, rule in rungs],
            }
            for ladder, rungs in RUNGS.items()
        ],
        "alerts": [
            {
                "warning": name,
                "severity": WARNINGS[name][0],
                "active": name in now.warnings,
                "since": instant(NOW - 3 * DAY) if name in now.warnings else None,
                "held_until": None,
                **told(rule),
            }
            for name, rule in RAISED.items()
        ],
        "risk_over_time": risk_over_time(customer),
        "ahead": customer.ahead,
        "orders_kept": [
            {"at": instant(o.at), "amount": f"{o.amount:.2f}", "refunded": o.refunded}
            for o in reversed(customer.orders)
            if NOW - o.at < 90 * DAY
        ][:100],
    }


class Shop:
    """What the daemon holds."""

    def __init__(self, count: int) -> None:
        self.customers = invented(count) if count else []
        self.by_name = {customer.name: customer for customer in self.customers}
        self.queue = [found for found in map(self.waiting, self.customers) if found]
        self.known: dict[int, dict[str, Moment]] = {}

    def then(self, at: int) -> dict[str, Moment]:
        """Everybody who was known at an instant, as he stood."""
        if at not in self.known:
            everybody = {customer.name: customer.then(at) for customer in self.customers}
            self.known[at] = {name: moment for name, moment in everybody.items() if moment.isKnown}
        return self.known[at]

    def moves(self, ladder: str, days: str) -> dict[str, tuple[str | None, str]]:
        """Who changed rung within the last days (30d) or a range (FROM..TO), and from which; None: nobody knew him."""
        if ".." in days:
            first, last = (day_of(NOW) - day_number(day) for day in days.split(".."))
        else:
            first, last = int(days.rstrip("d")) - 1, 0
        before, after = self.then(end_of(first + 1)), self.then(end_of(last))
        rungs = {n: (before[n].rung(ladder) if n in before else None, one.rung(ladder)) for n, one in after.items()}
        return {n: (come, to) for n, (come, to) in rungs.items() if come != to}

    @staticmethod
    def waiting(customer: Customer) -> Answer | None:
        """His line in the list of those to follow up, if he belongs there. Who ordered within a week, or is lost, is not."""
        now, (ladder, rungs) = customer.today, next(iter(LADDERS.items()))
        recency = now.number("recency")
        isFirst = now.rung(ladder) == rungs[0][0]  # pylint: disable=invalid-name
        if recency is None or recency < 7 or now.rung(ladder) == "lost" or not (now.warnings or isFirst):
            return None
        move = customer.move
        isSoon = bool(move and move[0] <= NOW + 7 * DAY)  # pylint: disable=invalid-name
        falling = "falling" if isFirst and isSoon else ""
        reason = next((name for name in ("overdue", "slipping") if name in now.warnings), falling)
        trend, gap, value = now.number("activity_trend"), now.number("typical_gap"), risk(now)
        spend = now.number("spend", 365) or 0
        if not reason:
            return None
        return {
            **row(customer),
            **rhythm(customer),
            "reason": reason,
            "urgency": "today" if now.warnings else "this_week",
            "put_off": None,
            "due": instant(move[0]) if move else None,
            "then": move[1] if move else None,
            "value_at_risk": None if value is None else f"{value:.2f}",
            "typical_gap_days": gap and round(gap / DAY, 1),
            "activity_trend": trend and round(trend, 6),
            "soon": isSoon,
            "yearly_spend": f"{spend:.2f}",
            "risk_weighted_spend": f"{spend * (churn_risk(now) or 0):.2f}",
            "done": None,
        }

    def found(self, query: Query) -> list[Customer]:
        """Those of a filter, in order."""
        by_name = ["customer_id", "split_change"] if "split" in query else ["customer_id"]
        where, sort, text = (
            rule_of(query, "where"),
            rule_of(query, "sort", True) if query.get("sort", "").strip("-") not in by_name else None,
            query.get("q", "").lower(),
        )
        found = [c for c in self.customers if text in c.name.lower() and (not where or where.holds(c.today))]
        if "moved" in query:
            moves = self.moves(query.get("on", next(iter(LADDERS))), query["moved"])
            come, to = query.get("from"), query.get("to")
            found = [
                c
                for c in found
                if c.name in moves and come in (None, moves[c.name][0] or "none") and to in (None, moves[c.name][1])
            ]
        if "ordered" in query:
            found = [c for c in found if len(orders_in(c, query["ordered"])) >= int(query.get("min_orders", 1))]
        if "first_ordered" in query:
            found = [c for c in found if c.kept and c.kept[0] in orders_in(c, query["first_ordered"])]
        found.sort(key=lambda c: c.name)
        if sort:
            isDown = query["sort"].startswith("-")  # pylint: disable=invalid-name
            known = [(float(x), c) for c in found if (x := sort.whole.worth(c.today)) is not None]
            found = [c for _, c in sorted(known, key=lambda pair: pair[0], reverse=isDown)] + [
                c for c in found if sort.whole.worth(c.today) is None
            ]
        return found

    def follow_up(self, query: Query) -> tuple[Answer, list[Answer]]:
        """Returns the totals of the call lists, and the rows of one. There are no rising customers."""
        ranked = sorted(self.queue, key=lambda r: -float(r["risk_weighted_spend"]))
        lists = {
            "regular": [r for r in ranked if not r["done"] and r["purchase_days"] > 1],
            "one-time": [r for r in ranked if not r["done"] and r["purchase_days"] == 1],
            "put-off": [],
            "done": [r for r in ranked if r["done"]],
        }
        rows = ranked[:10] if query.get("list") == "today" else lists.get(query.get("list", ""), [])

        def total(part: list[Answer]) -> Answer:
            return {"customers": len(part), "yearly_spend": round(sum(float(r["yearly_spend"]) for r in part), 2)}

        sums = {"shown": total(rows), "lists": {name: total(part) for name, part in lists.items()}}
        return sums, [r | {"urgency": None} if r["done"] else r for r in rows]

    def calls(self, query: Query, body: Answer | None, by: str | None) -> Answer:
        """Records or deletes a customer's call, and returns their calls. It keeps only one for each customer."""
        found = next((r for r in self.queue if r["customer_id"] == query["id"]), {"done": None})
        if body:
            found["done"] = {"by": by, "at": instant(NOW), **{key: body.get(key) for key in ("outcome", "note")}}
        elif "at" in query:
            found["done"] = None
        return {"calls": [found["done"]] if found["done"] else [], "returns_on": None, "may_call_back": True}


def paged(rows: list[typing.Any], query: Query) -> tuple[Answer, list[typing.Any]]:
    """One page of them."""
    page, limit = int(query.get("page", 1)), int(query.get("limit", 20))
    pages = max(1, -(-len(rows) // limit))
    return {"page": page, "pages": pages, "pages_kept": min(pages, 30)}, rows[
        (page - 1) * limit : min(page, 30) * limit
    ]


def table(rows: list[Answer]) -> str:
    """For a spreadsheet: a text that it would take for a formula gets an apostrophe."""
    text = io.StringIO()
    writer = csv.writer(text)
    flat = [{k: v for k, v in r.items() if not isinstance(v, (dict, list))} for r in rows]
    writer.writerow(flat[0] if flat else ["customer_id"])
    writer.writerows(
        [f"'{v}" if isinstance(v, str) and v[:1] in "=+-@\t\r" and v else v for v in r.values()] for r in flat
    )
    return "\ufeff" + text.getvalue()
