"""The stand-in's response to /v1/backtest. The state `young` has too little history, and `ill` a model that fails."""

from customers import LADDERS, WARNINGS
from shop import Answer, Query

CUSTOMERS = (12, 30, 41, 55, 62, 70, 68, 64, 48, 0)
GAPS = (0.03, -0.02, 0.04, 0.01, -0.05, 0.02, -0.01, 0.03, -0.04, 0.0)


def calibration_bin(index: int) -> Answer:
    """Returns one tenth of the range of risks."""
    predicted = (index + 0.5) / 10 if CUSTOMERS[index] else None
    return {
        "from": index / 10,
        "to": (index + 1) / 10,
        "customers": CUSTOMERS[index],
        "predicted": predicted,
        "observed": predicted and predicted + GAPS[index],
    }


def ladder(name: str) -> Answer:
    """Returns a ladder whose rungs hold equal numbers of customers, and each half the revenue of the one above."""
    count = len(LADDERS[name])
    rungs = [
        {
            "name": rung[0],
            "customers": sum(CUSTOMERS) // count,
            "customer_share": 1 / count,
            "revenue_share": 2 ** (count - 1 - index) / (2**count - 1),
        }
        for index, rung in enumerate(LADDERS[name])
    ]
    return {"name": name, "separation": 0.612, "rungs": rungs, "estimated": []}


def backtest(_: Query, state: str) -> Answer:
    """Returns a backtest in which the first warning is an estimate."""
    score = {"raised": 80, "precision": 0.7, "baseline": 0.41, "better_than_baseline": True, "early_recall": 0.58}
    return {
        "cut": "2026-07-01",
        "horizon": 63,
        "customers": 0 if state == "young" else sum(CUSTOMERS),
        "sampled_share": 1,
        "estimated": [],
        "churned": 240,
        "provisional": False,
        "no_model_reason": None,
        "auc": {"churn_risk": 0.741 if state == "ill" else 0.812, "recency": 0.744, "frequency": 0.701},
        "better_than_recency": state != "ill",
        "better_than_guessing": True,
        "last_year": {
            "auc": {"churn_risk": 0.733, "recency": 0.652, "frequency": 0.640},
            "better_than_guessing": True,
            "better_than_recency": True,
            "calibration_error": 0.044,
        },
        "expected_loss": 7216.3,
        "actual_loss": 6309.74,
        "any_warning": score | {"early_recall": 0.66, "misses_most": False, "mostly_late": False},
        "call_list": {"names": 100, "days": 63, "list": {"spend_share": 0.75}, "top_spenders": {"spend_share": 0.62}},
        "brier": 0.171,
        "calibration_error": 0.027,
        "calibration": [calibration_bin(index) for index in range(10)],
        "warning_period": {"from": "2026-04-03", "to": "2026-07-01", "no_model_reason": None},
        "warnings": [
            score | {"name": name, "estimated": [] if index else ["clicks"]}
            for index, name in enumerate(WARNINGS)
        ],
        "ladders": [ladder(name) for name in LADDERS],
    }
