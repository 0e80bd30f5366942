"""The stand-in's responses for revenue by month and for cohorts."""

import datetime

from periods import ONE_DAY, Period
from shop import Answer, Shop, first_order_day, orders_in


def all_months(shop: Shop, end: datetime.date) -> list[Period]:
    """Returns the months from the shop's first order to `end`."""
    day = min(filter(None, map(first_order_day, shop.customers)), default=end + ONE_DAY)
    months = []
    while day <= end:
        months.append(Period.calendar("month", day, end)._replace(first=day))
        day = months[-1].last + ONE_DAY
    return months


def is_whole(month: Period) -> bool:
    return month.first.day == 1 and month.is_complete


def revenue(shop: Shop, end: datetime.date) -> Answer:
    """Returns the response of /v1/revenue."""
    months = all_months(shop, end)

    def spend(month: Period, query: dict[str, str]) -> float:
        return round(sum(order.amount for c in shop.found(query) for order in orders_in(c, month.range)), 2)

    def row(month: Period) -> Answer:
        moved, before = {"ordered": month.range}, month.comparison(is_year=True)
        previous = month.step(-1)
        earlier = is_whole(month) and previous.first >= months[0].first and spend(previous, {}) / previous.days
        return {
            "month": month.name,
            "growth": spend(month, moved) / month.days / earlier - 1 if earlier else None,
            **month.dates,
            "complete": is_whole(month),
            "revenue": spend(month, moved),
            "orders": sum(len(orders_in(customer, month.range)) for customer in shop.customers),
            "buyers": len(shop.found(moved)),
            "new_revenue": spend(month, {"first_ordered": month.range}),
            "year_before": spend(before, {}) if before.first >= months[0].first else None,
            "moved": moved,
        }

    return {"months": [row(month) for month in months]}


def cohorts(shop: Shop, end: datetime.date) -> Answer:
    """Returns the response of /v1/cohorts."""
    months = all_months(shop, end)

    def cohort(index: int) -> Answer:
        moved = {"first_ordered": months[index].range}
        members = shop.found(moved)
        counts = {month: sum(bool(orders_in(c, month.range)) for c in members) for month in months[index + 1 :]}
        return {
            "month": months[index].name,
            "customers": len(members),
            "includes_earlier": index == 0,
            "moved": moved,
            "retained": [
                {
                    "month": month.name,
                    "customers": count,
                    "share": round(count / len(members), 4) if members else None,
                    "complete": is_whole(month),
                    "moved": {**moved, "ordered": month.range},
                }
                for month, count in counts.items()
            ],
        }

    return {"cohorts": [cohort(index) for index in range(len(months))]}
