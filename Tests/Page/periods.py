"""The stand-in's periods: a number of whole days, two dates, or a calendar month, quarter or year."""

import datetime
import re
import typing

from customers import NOW, ZONE
from shop import Answer, Refused

TODAY = datetime.datetime.fromtimestamp(NOW / 1000, ZONE).date()
ONE_DAY = datetime.timedelta(days=1)
MONTHS = {"month": 1, "quarter": 3, "year": 12}


def month_start(day: datetime.date, later: int = 0) -> datetime.date:
    """Returns the first day of a month that is `later` months after that of `day`."""
    year, month = divmod(day.year * 12 + day.month - 1 + later, 12)
    return datetime.date(year, month + 1, 1)


class Period(typing.NamedTuple):
    """The days from `first` to `last`, both included."""

    kind: str
    first: datetime.date
    last: datetime.date

    @staticmethod
    def calendar(kind: str, day: datetime.date, end: datetime.date) -> "Period":
        """Returns the calendar period that contains `day`, up to `end` at most."""
        first = month_start(day, -((day.month - 1) % MONTHS[kind]))
        return Period(kind, first, min(end, month_start(first, MONTHS[kind]) - ONE_DAY))

    @staticmethod
    def parse(text: str, begin: datetime.date, end: datetime.date) -> "Period":
        """Reads the `period` parameter for a shop whose whole days go from `begin` to `end`."""
        if text in ("7d", "30d", "90d"):
            return Period("days", end - (int(text[:-1]) - 1) * ONE_DAY, end)
        if text in MONTHS:
            return Period.calendar(text, end, end)
        if ".." in text:
            first, last = map(datetime.date.fromisoformat, text.split(".."))
            if max(first, begin) <= min(last, end):
                return Period("range", max(first, begin), min(last, end))
        if found := re.fullmatch(r"(\d{4})(?:-(0[1-9]|1[0-2])|-Q([1-4]))?", text):
            year, month, quarter = found.groups()
            day = datetime.date(int(year), int(month or 3 * int(quarter or 1)), 1)
            period = Period.calendar("month" if month else "quarter" if quarter else "year", day, end)
            if period.first <= end and period.last >= begin:
                return period
        raise Refused(400, f"period={text} has no data")

    @property
    def days(self) -> int:
        return (self.last - self.first).days + 1

    @property
    def ago(self) -> int:
        """How many days ago the period ended."""
        return (TODAY - self.last).days

    @property
    def is_complete(self) -> bool:
        return self.kind not in MONTHS or self.last + ONE_DAY == month_start(self.first, MONTHS[self.kind])

    @property
    def name(self) -> str:
        year, month = self.first.year, self.first.month
        names = {"month": f"{year}-{month:02}", "quarter": f"{year}-Q{month // 3 + 1}", "year": str(year)}
        return names.get(self.kind, self.range if self.kind == "range" else f"{self.days}d")

    @property
    def range(self) -> str:
        """The days as a parameter of /v1/customers."""
        return f"{self.first}..{self.last}"

    @property
    def dates(self) -> Answer:
        return {"from": str(self.first), "to": str(self.last)}

    def step(self, count: int) -> "Period":
        """Returns a whole period that is `count` steps later. A step is a week for a period of days."""
        if self.kind not in MONTHS:
            return Period("days", self.first + 7 * count * ONE_DAY, self.last + 7 * count * ONE_DAY)
        return Period.calendar(self.kind, month_start(self.first, count * MONTHS[self.kind]), datetime.date.max)

    def comparison(self, is_year: bool) -> "Period":
        """Returns the period before this one or a year earlier. It is cut short if this one is unfinished."""
        if self.kind not in MONTHS:
            shift = (365 if is_year else self.days) * ONE_DAY
            return Period("days", self.first - shift, self.last - shift)
        whole = self.step(-12 // MONTHS[self.kind] if is_year else -1)
        last = min(whole.last, whole.first + (self.days - 1) * ONE_DAY)
        return whole if self.is_complete else whole._replace(last=last)

    def describe(self, begin: datetime.date, end: datetime.date) -> Answer:
        """Returns the `period` object of a response."""
        earlier, later, has_steps = self.step(-1), self.step(1), self.kind in MONTHS
        return {
            "name": self.name,
            "kind": self.kind,
            **self.dates,
            "complete": self.is_complete,
            "current": self.last == end,
            "earlier": earlier.name if has_steps and earlier.last >= begin else None,
            "later": later.name if has_steps and later.first <= end else None,
        }
