"""Invented risks and scores for the stand-in. They have the shape of the real ones, but come from no model."""

import math
import typing

from customers import LADDERS, NOW, Customer, Moment, day_of, instant
from rules import DAY

Answer = dict[str, typing.Any]
HORIZON = 90
FIT: Answer = {
    "state": "private",
    "as_of": instant(NOW - 12 * DAY),
    "customers": 560,
    "history_days": 140,
    "horizon": HORIZON,
    "provisional": True,
    "no_model": None,
}
NO_MODEL = {"reason": "the model needs 60 days of orders", "min_customers": 100, "min_history_days": 60}
LOST = ("lost", "churned")


def meaning(ladder: str, rung: str) -> Answer:
    """Returns a rung's rank, and whether its customers are lost."""
    ranking = sorted((name for name, _, _ in LADDERS[ladder]), key=lambda name: name in LOST)
    return {"rank": ranking.index(rung) + 1, "lost": rung in LOST}


def churn_risk(moment: Moment, recency: float | None = None) -> float | None:
    """Returns a risk that rises with the silence, or None without an order."""
    recency = moment.number("recency") if recency is None else recency
    orders = len(moment.customer.kept)
    return round(1 - (1 - 0.6 / orders) * math.exp(-recency / 80), 6) if orders and recency is not None else None


def scores(customer: Customer) -> Answer:
    """Returns the `scores` object of a customer."""
    now = customer.today
    risk = churn_risk(now)
    if risk is None:
        names = "churn_risk base_risk p_alive expected_orders expected_spend r_score f_score m_score value_score"
        return {**dict.fromkeys(names.split()), "horizon": HORIZON}
    r = 5 - min(4, int(now.number("recency") or 0) // 20)
    f, m = (1 + min(4, int((now.number(name, 365) or 0) // step)) for name, step in (("orders", 3), ("spend", 900)))
    return {
        "churn_risk": risk,
        "base_risk": churn_risk(now, 0),
        "p_alive": 1 - risk / 2,
        "expected_orders": 3 * (1 - risk),
        "expected_spend": f"{600 * (1 - risk):.2f}",
        "horizon": HORIZON,
        "r_score": r,
        "f_score": f,
        "m_score": m,
        "value_score": round((r + f + m - 3) * 100 / 12),
    }


def risk_over_time(customer: Customer) -> Answer | None:
    """Returns the risk on each day since the first order, and on the days ahead."""
    if not customer.kept:
        return None
    days = max(0, min(365, day_of(NOW) - day_of(customer.kept[0].at) - 1))
    return {
        "first_day": instant(NOW - days * DAY)[:10],
        "past": [churn_risk(customer.then(NOW - ago * DAY)) for ago in range(days, -1, -1)],
        "future": [churn_risk(customer.at(NOW + ahead * DAY)) for ahead in range(1, 2 * HORIZON + 1)],
    }


def without_model(answer: Answer) -> Answer:
    """Returns the same response for a shop that has too little history for a model."""
    changed = {
        "fit": FIT | {"history_days": 3, "horizon": None, "provisional": False, "no_model": NO_MODEL},
        "sorted_by": "yearly_spend",
        "risk_weighted_spend": None,
        "risk_over_time": None,
    }
    kept = {key: changed.get(key, value) for key, value in answer.items()}
    if "scores" in kept:
        kept["scores"] = {name: value if name.endswith("_score") else None for name, value in kept["scores"].items()}
    return kept | ({"rows": [without_model(row) for row in kept["rows"]]} if "rows" in kept else {})
