"""What was, as rfmd's history tells it: the overview, half a year of each ladder, the newest changes, and who moved from where to where."""

import collections
import datetime
import functools
import itertools
import statistics
import typing

from customers import LADDERS, MIDNIGHT, NOW, WARNINGS, ZONE, Customer, Moment, instant
from periods import ONE_DAY, TODAY, Period
from risks import meaning
from rules import DAY
from shop import Answer, Query, Refused, Shop, end_of, orders_in, risk

# So many days ago the history of orders and that of changes begin.
BEGINS = {"orders": 400, "changes": 150}
RECENCY: list[tuple[int, int | None]] = [(0, 7), (8, 30), (31, 60), (61, 90), (91, None)]


def day(ago: int) -> str:
    """The calendar day so many days ago."""
    return str((datetime.datetime.fromtimestamp(NOW / 1000, ZONE) - datetime.timedelta(days=ago)).date())


def chosen(query: Query, parameter: str, allowed: typing.Iterable[str]) -> str:
    """What a parameter says; the first if it says nothing."""
    known = list(allowed)
    value = query.get(parameter) or known[0]
    if value not in known:
        raise Refused(400, f"{parameter}={value} is unknown", detail=f"there are {', '.join(known)}")
    return value


class Past:
    """The history of a shop. `begins`: so many days ago, by what it is of."""

    def __init__(self, shop: Shop, begins: dict[str, int], state: str) -> None:
        self.shop, self.begins = shop, begins
        self.whole_days = (TODAY - BEGINS["orders"] * ONE_DAY, TODAY if state == "files" else TODAY - ONE_DAY)
        self.reconstruction: Answer | None = None
        if state == "reconstructing":
            self.reconstruction = {"running": True, "from": None, "until": None, "estimates": []}
        elif state in ("imported", "files"):
            estimates = [{"reason": "clicks", "until": day(150)}] if state == "imported" else []
            self.reconstruction = {"running": False, "from": day(400), "until": day(1), "estimates": estimates}

    def origin(self, date: str) -> Answer:
        """Returns the flags of a point or a change on that day."""
        known = self.reconstruction or {}
        return {
            "reconstructed": date <= (known.get("until") or ""),
            "estimated": any(date <= estimate["until"] for estimate in known.get("estimates", [])),
        }

    def period(self, query: Query) -> tuple[Period, Answer]:
        """Returns the requested period, and the members that describe it and the reconstruction."""
        period = Period.parse(query.get("period", "30d"), *self.whole_days)
        described = period.describe(*self.whole_days)
        return period, {"period_days": period.days, "period": described, "reconstruction": self.reconstruction}

    def knows(self, of: str, ago: int) -> bool:
        """Whether the history reaches back so far."""
        return ago == 0 or ago <= self.begins[of]

    def since(self, of: str) -> str:
        """The day of its beginning."""
        return day(self.begins[of])

    def all(self, ago: int) -> dict[str, Moment]:
        """Everybody who was known so many days ago, as he stood."""
        return self.shop.then(end_of(ago))

    def sizes(self, ladder: str, ago: int) -> collections.Counter[str]:
        """How many stood on each rung."""
        return collections.Counter(one.rung(ladder) for one in self.all(ago).values())

    def spent(self, customer: Customer, days: int, ago: int = 0) -> float:
        """Within a period that ended so many days ago."""
        return sum(order.amount for order in customer.kept if end_of(ago + days) < order.at <= end_of(ago))

    # The five figures, as they were so many days ago

    def revenue(self, days: int, ago: int) -> float | None:
        """Orders less refunds in the period."""
        if not self.knows("orders", ago + days):
            return None
        return round(sum(self.spent(customer, days, ago) for customer in self.shop.customers), 2)

    def best(self, _: int, ago: int) -> float | None:
        """Who stood on the first rung."""
        ladder = next(iter(LADDERS))
        return self.sizes(ladder, ago)[LADDERS[ladder][0][0]] if self.knows("changes", ago) else None

    def repeat_rate(self, days: int, ago: int) -> float | None:
        """Of those who ordered in the period, who did so twice."""
        if not self.knows("orders", ago + days):
            return None
        counts = [len(one.inside(days)) for one in self.all(ago).values()]
        return round(sum(n > 1 for n in counts) / max(1, sum(n > 0 for n in counts)), 4)

    def churn_rate(self, days: int, ago: int) -> float | None:
        """Of those who were not lost at the beginning of the period, who was at its end."""
        if not self.knows("changes", ago + days):
            return None
        last, after = LADDERS["lifecycle"][-1][0], self.all(ago)
        there = [name for name, one in self.all(ago + days).items() if one.rung("lifecycle") != last]
        return round(sum(after[name].rung("lifecycle") == last for name in there) / max(1, len(there)), 4)

    def value_at_risk(self, _: int, ago: int) -> float | None:
        """Of everybody who is to be followed up. Of the past only the warnings are looked at."""

        def warned(days: int) -> float:
            return sum(risk(one) or 0 for one in self.all(days).values() if one.warnings)

        if not self.knows("changes", ago):
            return None
        queue = sum(float(r["value_at_risk"] or 0) for r in self.shop.queue if not r["done"])
        return round(queue * warned(ago) / (warned(0) or 1), 2)

    def by_day(self, period: Period) -> list[float] | None:
        """The revenue of each day, if all are known."""
        days = [self.revenue(1, period.ago + later) for later in reversed(range(period.days))]
        return None if None in days else days

    # The answers

    def overview(self, query: Query) -> Answer:
        """How it goes, and what is unusual."""
        (period, members), main = self.period(query), next(iter(LADDERS))
        before = period.comparison(chosen(query, "compare", ("previous", "year")) == "year")
        end = 0 if members["period"]["current"] else period.ago
        moved = {"moved": period.range, "on": "lifecycle", "to": LADDERS["lifecycle"][-1][0]}
        kpis = [
            ("revenue", "money", "up", self.revenue, None, {"ordered": period.range}),
            ("best", "count", "up", self.best, f'{main} == "{LADDERS[main][0][0]}"', None),
            ("repeat_rate", "share", "up", self.repeat_rate, None, {"ordered": period.range, "min_orders": "2"}),
            ("churn_rate", "share", "down", self.churn_rate, None, moved),
            ("value_at_risk", "money", "down", self.value_at_risk, None, None),
            ("revenue_at_risk", "money", "down", self.value_at_risk, None, None),
        ]
        counts = ("best", "value_at_risk", "revenue_at_risk")
        return {
            **members,
            "comparison": before.dates,
            "change": None,
            "guests": {"statement": "unknown", "revenue": None, "revenue_before": None, "total": None,
                       "growth": None, "per_day": False},
            "revenue_by_day": self.by_day(period),
            "revenue_by_day_before": self.by_day(before),
            "risk_horizon_days": 90,
            "since": {of: self.since(of) for of in self.begins},
            "kpis": [
                {
                    "id": name,
                    "unit": unit,
                    "better": better,
                    "value": at(period.days, end if name in counts else period.ago),
                    "at": day(end) if name in counts else None,
                    "previous": at(before.days, before.ago),
                    "series": [at(one.days, one.ago) for one in [*map(period.step, range(-11, 0)), period]],
                    "where": where,
                    "moved": moved,
                }
                for name, unit, better, at, where, moved in kpis
            ],
            "ladders": [
                {"name": ladder, "rungs": [self.rung(ladder, rung, period, end, before.ago) for rung, *_ in rungs]}
                for ladder, rungs in LADDERS.items()
            ],
            "alerts": self.alerts(main),
        }

    def rung(self, ladder: str, name: str, period: Period, end: int, before: int) -> Answer:
        """Who stands there, how many did before, and what they spent."""
        there = [customer for customer in self.shop.customers if customer.today.rung(ladder) == name]
        return {
            "rung": name,
            **meaning(ladder, name),
            "customers": len(there),
            "customers_before": self.sizes(ladder, before)[name] if self.knows("changes", before) else None,
            "customers_at_end": self.sizes(ladder, end)[name] if self.knows("changes", end) else None,
            "spend": round(sum(self.spent(customer, period.days, period.ago) for customer in there), 2),
            "where": f'{ladder} == "{name}"',
        }

    def alerts(self, main: str) -> list[Answer]:
        """What differs from the usual."""
        best = LADDERS[main][0][0]
        short = "orders(90d) == 4 && average_order(90d) >= 100"
        left = {"moved": "7d", "on": main, "from": best}
        found: list[Answer] = [
            {
                **{"id": "left_best", "severity": "high", "since": day(2), "usual": 2, "view": "customers"},
                **{"value": len(self.shop.found(left)), "moved": left},
            },
            {"id": "rejected", "severity": "medium", "since": day(1), "value": 96, "view": "operations"},
            {
                **{"id": "one_order_short", "severity": "opportunity", "view": "customers"},
                **{"value": len(self.shop.found({"where": short})), "where": short},
            },
        ]
        rest = {"since": None, "usual": None, "unit": "count", "where": None, "moved": None}
        return [rest | alert for alert in found if self.knows("changes", 7) or "moved" not in alert]

    def trend(self, query: Query) -> Answer:
        """A point a week."""
        ladder = chosen(query, "ladder", LADDERS)
        rungs = [name for name, *_ in LADDERS[ladder]]
        points = []
        for ago in range(int(query.get("days", 182)) // 7 * 7, -1, -7):
            sizes = self.sizes(ladder, ago) if self.knows("changes", ago) else None
            counts = {name: sizes[name] if sizes else None for name in rungs}
            points.append({"day": day(ago), "customers": counts, **self.origin(day(ago))})
        versions = [{"version": "bb1c6d6fb4b0", "day": day(66)}] if self.knows("changes", 66) else []
        return {
            "ladder": ladder,
            "since": self.since("changes"),
            "points": points,
            "versions": [] if self.reconstruction else versions,
            "reconstruction": self.reconstruction,
        }

    def changes(self, query: Query) -> Answer:
        """The newest first: of everybody those of two days, of one customer all."""
        one = self.shop.by_name.get(query.get("customer", ""))
        rows = changed(one, self.begins["changes"]) if one else self.newest
        wanted = [(key, query[key]) for key in ("ladder", "from", "to", "warning") if query.get(key)]
        rows = [r for r in rows if all(r.get(key) == value for key, value in wanted)]
        return {
            "since": instant(NOW - self.begins["changes"] * DAY),
            "rows": [r | self.origin(r["at"][:10]) for r in rows[: int(query.get("limit", 100))]],
            "reconstruction": self.reconstruction,
        }

    @functools.cached_property
    def newest(self) -> list[Answer]:
        """Those of everybody."""
        found = itertools.chain.from_iterable(changed(customer, 2) for customer in self.shop.customers)
        return sorted(found, key=lambda r: str(r["at"]), reverse=True)

    def tiers(self, query: Query) -> Answer:
        """Who brings the money, and who moves."""
        (period, members), ladder = self.period(query), chosen(query, "ladder", LADDERS)
        days = period.range
        isKnown = self.knows("changes", period.ago + period.days)  # pylint: disable=invalid-name
        moves = collections.Counter(self.shop.moves(ladder, days).values()) if isKnown else collections.Counter()
        rungs = []
        for name, *_ in LADDERS[ladder]:
            there = [customer.today for customer in self.shop.customers if customer.today.rung(ladder) == name]
            orders = [order.amount for one in there for order in orders_in(one.customer, days)]
            recencies = [x for one in there if (x := one.number("recency")) is not None]
            rungs.append(
                {
                    "rung": name,
                    **meaning(ladder, name),
                    "customers": len(there),
                    "spend": round(sum(orders), 2),
                    "average_order": round(statistics.mean(orders), 2) if orders else None,
                    "orders_per_customer": round(len(orders) / len(there), 3) if there else None,
                    "mean_recency": round(statistics.mean(recencies), 1) if recencies else None,
                    "entered": sum(n for (_, to), n in moves.items() if to == name) if isKnown else None,
                    "left": sum(n for (come, _), n in moves.items() if come == name) if isKnown else None,
                    "where": f'{ladder} == "{name}"',
                }
            )
        flows = [
            {
                "from": come,
                "to": to,
                "customers": n,
                "moved": {"moved": days, "on": ladder, "from": come or "none", "to": to},
            }
            for (come, to), n in moves.items()
        ]
        return {
            **members,
            "ladder": ladder,
            "since": self.since("changes"),
            "rungs": rungs,
            "at_start": self.at_start(ladder, period) if isKnown else None,
            "moves_period": period.dates,
            "flows": flows if isKnown else None,
            "matrix": self.matrix(ladder),
            "funnel": self.funnel(),
        }

    def at_start(self, ladder: str, period: Period) -> list[Answer]:
        """Returns the period's revenue by the rung that each customer had before it."""
        before = {id(one.customer): one.rung(ladder) for one in self.shop.then(end_of(period.ago + period.days)).values()}
        rows = []
        for name in (*(rung[0] for rung in LADDERS[ladder]), None):
            baskets = [orders_in(one, period.range) for one in self.shop.customers if before.get(id(one)) == name]
            amounts = [order.amount for basket in baskets for order in basket]
            if customers := sum(bool(name or basket) for basket in baskets):
                average = statistics.mean(amounts) if amounts else None
                means = {"average_order": average, "orders_per_customer": len(amounts) / customers}
                rows.append({"rung": name, "customers": customers, "spend": sum(amounts), **means})
        return rows

    def matrix(self, ladder: str) -> Answer:
        """Those who ordered, by how long ago and by how much."""
        people = [(c.today, x) for c in self.shop.customers if (x := c.today.number("recency")) is not None]
        if not people:
            return {"recency": RECENCY, "spend": [], "cells": []}
        spends = sorted(one.number("spend_total") or 0 for one, _ in people)
        cuts = [int(float(f"{spends[len(spends) * fifth // 5]:.2g}")) for fifth in range(1, 5)]
        bounds = [list(pair) for pair in zip([None, *cuts], [*cuts, None])]
        cells = []
        for (column, (first, last)), (row, (low, high)) in itertools.product(enumerate(RECENCY), enumerate(bounds)):
            there = [
                one
                for one, silent in people
                if first <= silent <= (last or 1e9) and (low or 0) <= (one.number("spend_total") or 0) < (high or 1e12)
            ]
            rule = [f"recency >= {first}", f"recency <= {last}" if last else ""]
            rule += [f"spend_total >= {low}" if low else "", f"spend_total < {high}" if high else ""]
            cells.append(
                {
                    "recency": column,
                    "spend": row,
                    "customers": len(there),
                    "value": round(sum(one.number("spend_total") or 0 for one in there), 2),
                    "main_rung": statistics.mode(one.rung(ladder) for one in there) if there else None,
                    "where": " && ".join(filter(None, rule)),
                }
            )
        return {"recency": RECENCY, "spend": bounds, "cells": cells}

    def funnel(self) -> list[Answer]:
        """From the first visit to the best rung."""
        main = next(iter(LADDERS))
        steps = {
            "seen": "orders_total >= 0",
            "ordered": "orders_total >= 1",
            "ordered_again": "orders_total >= 2",
            "best": f'{main} == "{LADDERS[main][0][0]}"',
        }
        return [
            {"step": step, "customers": len(self.shop.found({"where": rule})), "where": rule}
            for step, rule in steps.items()
        ]


def changed(customer: Customer, days: int) -> list[Answer]:
    """What changed about somebody within so many days, the newest first: looked for at midnight and where he did something."""
    begin = NOW - days * DAY
    instants = {at: "deadline" for at in range(MIDNIGHT - DAY, begin, -DAY)}
    instants |= {at: "event" for at in [*(order.at for order in customer.orders), *customer.clicks] if at > begin}
    found: list[Answer] = []
    for at, kind in sorted(instants.items()):
        before, after = customer.then(at - 1), customer.then(at)
        if not after.isKnown:
            continue
        cause = {"kind": kind} | ({"due": instant(at)} if kind == "deadline" else {"event_id": f"e{at}"})
        same = {"at": instant(at), "customer_id": customer.name, "cause": cause}
        for ladder in LADDERS:
            come = before.rung(ladder) if before.isKnown else None
            if come != after.rung(ladder):
                found.append({**same, "ladder": ladder, "from": come, "to": after.rung(ladder)})
        for warning, (severity, _) in WARNINGS.items():
            wasRaised = before.isKnown and warning in before.warnings  # pylint: disable=invalid-name
            if wasRaised != (warning in after.warnings):
                found.append({**same, "warning": warning, "severity": severity, "resolved": wasRaised})
    return found[::-1]
