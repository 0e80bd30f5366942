"""Invented customers of a shop, and what rfmd would know of them. The same at every start, but for the day."""

import datetime
import functools
import math
import random
import typing

from rules import DAY, Rule, Value

ZONE = datetime.timezone(datetime.timedelta(hours=8))
NOW = int(datetime.datetime.now(ZONE).replace(hour=14, minute=32, second=7, microsecond=0).timestamp() * 1000)
SIZES = {"gold": 6000, "silver": 3500, "bronze": 1800, "iron": 900, "tin": 400}


def bought(name: str, low: int) -> tuple[str, dict[str, str], str | None]:
    """A rung for whoever spent so much."""
    labels = {"zh": "受邀加入的第一批金卡会员", "en": "Gold members of the first hour"} if name == "gold" else {}
    return name, labels, f"spend_total >= {low}"


LADDERS: dict[str, list[tuple[str, dict[str, str], str | None]]] = {
    "tier": [
        ("high_value", {"zh": "高价值", "en": "High value"}, "orders(90d) >= 5 && average_order(90d) >= 100"),
        ("potential", {"zh": "潜力", "en": "Potential"}, "recency < 30 || (orders_total == 0 && idle < 30d)"),
        ("lost", {"zh": "流失", "en": "Lost"}, "recency >= 90 || (orders_total == 0 && idle >= 90d)"),
        ("ordinary", {"zh": "普通", "en": "Ordinary"}, None),
    ],
    "lifecycle": [
        ("prospect", {"zh": "潜客", "en": "Prospect"}, "orders_total == 0"),
        ("new", {"zh": "新客", "en": "New"}, "orders_total == 1 && recency < 30"),
        ("active", {"zh": "活跃", "en": "Active"}, "recency < 90"),
        ("dormant", {"zh": "沉睡", "en": "Dormant"}, "recency < 180"),
        ("churned", {"zh": "流失", "en": "Churned"}, None),
    ],
    # One of a shop's own, without labels, as long as one may be, with a rule that the page has no words for.
    "size": [
        ("big_spender", {}, "spend_total / 2 > 5000"),
        *(bought(name, low) for name, low in SIZES.items()),
        ("paper", {}, "orders_total >= 1"),
        ("everybody", {}, None),
    ],
}
WARNINGS = {
    "slipping": ("low", "activity_trend < 0.5 && recency >= 14 && recency < 90 && typical_gap >= 1d && since_order > 1.5 * typical_gap"),
    "overdue": (
        "medium",
        "orders_total >= 3 && typical_gap >= 1d && since_order > 14d && since_order > 3 * typical_gap",
    ),
}
RUNGS = {
    name: [(rung, Rule(rule, LADDERS) if rule else None) for rung, _, rule in rungs] for name, rungs in LADDERS.items()
}
RAISED = {name: Rule(rule, LADDERS) for name, (_, rule) in WARNINGS.items()}


def day_of(at: int) -> int:
    """The calendar day, as a number."""
    return (at + 8 * 3_600_000) // DAY


def instant(at: int) -> str:
    """As answers write it."""
    return (
        datetime.datetime.fromtimestamp(at / 1000, datetime.timezone.utc)
        .isoformat(timespec="milliseconds")
        .replace("+00:00", "Z")
    )


MIDNIGHT = (day_of(NOW) + 1) * DAY - 8 * 3_600_000


class Order(typing.NamedTuple):
    """What somebody bought."""

    at: int
    amount: float
    refunded: bool = False


class Customer:
    """What is known of one, and what follows from it at an instant."""

    def __init__(self, name: str, orders: list[Order], clicks: list[int]) -> None:
        self.name, self.orders, self.clicks = name, sorted(orders), sorted(clicks)
        self.kept = [order for order in self.orders if not order.refunded]

    def at(self, instant_: int) -> "Moment":
        """How he stands then, if nothing happens until then."""
        return Moment(self, instant_)

    def then(self, instant_: int) -> "Moment":
        """How he stood at an instant of the past."""
        orders, clicks = [o for o in self.orders if o.at <= instant_], [c for c in self.clicks if c <= instant_]
        return Customer(self.name, orders, clicks).at(instant_)

    @functools.cached_property
    def today(self) -> "Moment":
        """How he stands."""
        return self.at(NOW)

    @functools.cached_property
    def move(self) -> tuple[int, str] | None:
        """When silence alone moves him to another rung of the first ladder, and to which."""
        ladder = next(iter(LADDERS))
        for at in range(MIDNIGHT, MIDNIGHT + 100 * DAY, DAY):
            if (rung := self.at(at).rung(ladder)) != self.today.rung(ladder):
                return at, rung
        return None

    @functools.cached_property
    def ahead(self) -> list[dict[str, object]]:
        """What happens if he stays silent, looked at once a day."""
        found: list[dict[str, object]] = []
        before = self.today
        for at in range(MIDNIGHT, MIDNIGHT + 185 * DAY, DAY):
            after = self.at(at)
            for ladder in LADDERS:
                if before.rung(ladder) != after.rung(ladder):
                    found.append(
                        {"at": instant(at), "ladder": ladder, "from": before.rung(ladder), "to": after.rung(ladder)}
                    )
            for warning in WARNINGS:
                if (warning in before.warnings) != (warning in after.warnings):
                    found.append({"at": instant(at), "warning": warning, "resolved": warning in before.warnings})
            before = after
        return found[:20]


class Moment:
    """A customer at an instant: what rules ask for."""

    def __init__(self, customer: Customer, now: int) -> None:
        self.customer, self.now = customer, now
        self.isKnown = bool(customer.orders or customer.clicks)  # pylint: disable=invalid-name
        self.rungs: dict[str, str] = {}

    def inside(self, window: int) -> list[Order]:
        """The orders of a window."""
        return [order for order in self.customer.kept if day_of(self.now) - day_of(order.at) < window]

    def activity(self, days: int) -> float:
        """Clicks, the older the less."""
        return sum(math.pow(2, (click - self.now) / (days * DAY)) for click in self.customer.clicks)

    def rung(self, ladder: str) -> str:
        """The first whose rule holds."""
        if ladder not in self.rungs:
            self.rungs[ladder] = next(rung for rung, rule in RUNGS[ladder] if not rule or rule.holds(self))
        return self.rungs[ladder]

    @functools.cached_property
    def warnings(self) -> list[str]:
        """Those that are raised."""
        return [name for name, rule in RAISED.items() if rule.holds(self)]

    def feature(self, name: str, window: int | None) -> Value:  # pylint: disable=too-many-return-statements
        """docs/rules/language.md."""
        kept, days = self.customer.kept, window or 0
        if name in LADDERS:
            return self.rung(name)
        if name.startswith("warned"):
            return name[6:] in self.warnings
        if name == "activity":
            return self.activity(days)
        if name == "activity_trend":
            long = self.activity(28) / 28
            return self.activity(7) / 7 / long if long else None
        if name in ("orders", "spend", "average_order"):
            inside = self.inside(days)
            spend = sum(order.amount for order in inside)
            return (
                len(inside)
                if name == "orders"
                else spend if name == "spend" else spend / len(inside) if inside else None
            )
        if name == "orders_total":
            return len(kept)
        if name == "spend_total":
            return sum(order.amount for order in kept)
        if name == "idle":
            return self.now - max([order.at for order in self.customer.orders] + self.customer.clicks)
        if not kept or (name == "typical_gap" and len(kept) < 2):
            return None
        return {
            "recency": day_of(self.now) - day_of(kept[-1].at),
            "since_order": self.now - kept[-1].at,
            "typical_gap": (kept[-1].at - kept[0].at) / max(1, len(kept) - 1),
        }[name]

    def number(self, name: str, window: int | None = None) -> float | None:
        """A feature that is no text."""
        value = self.feature(name, window)
        return None if value is None else float(value)


def invented(count: int) -> list[Customer]:
    """Regulars, some of whom have fallen silent, occasional buyers, and people who only look."""
    dice = random.Random(7)
    # What a page could take for markup, a formula, an address or another direction of reading.
    names = [
        "<img src=x onerror=alert(1)>",
        "=1+1",
        "张伟 88",
        "a/b?c#d%41&e",
        "\u202ereversed",
        "long-" + "x" * 90,
        "..",
    ]
    names += [f"c-{number}" for number in dice.sample(range(10_000, 99_999), count)]
    found = []
    for index, name in enumerate(names):
        isRegular = index < 6 or dice.random() < 0.45  # pylint: disable=invalid-name
        gap, size = (
            (dice.uniform(6, 28), dice.uniform(110, 520))
            if isRegular
            else (dice.uniform(40, 160), dice.uniform(30, 260))
        )
        silent = (
            36.0
            if index < 6
            else dice.choice([dice.uniform(0, gap), dice.uniform(0, gap * 1.4), dice.uniform(gap, 110)])
        )
        begin = NOW - int(dice.uniform(60 if index < 8 else 4, 420) * DAY)
        orders, clicks = list[Order](), [begin]
        at = NOW - int(silent * DAY)
        while at > begin and dice.random() > 0.03 and not (index > 6 and index % 17 == 0):
            orders.append(Order(at, round(size * dice.uniform(0.5, 1.6), 2), dice.random() < 0.04))
            at -= int(gap * dice.uniform(0.6, 1.4) * DAY)
        quiet = silent * dice.uniform(0, 0.9)
        clicks += [NOW - int((quiet + dice.expovariate(1 / 30)) * DAY) for _ in range(dice.randint(0, 30))]
        found.append(Customer(name, orders, [click for click in clicks if click >= begin]))
    return found
