"""The values that a fit and the `scores` section add to a customer: the model's features and the R, F and M scores."""
import math
from fractions import Fraction
from functools import lru_cache

from churn_model import ChurnModel, History
from distance import shown

MODEL_FEATURES = ("churn_risk", "base_risk", "p_alive", "expected_orders", "expected_spend", "horizon")
DIMENSIONS = {"r_score": "recency", "f_score": "frequency", "m_score": "monetary"}
SCORES = (*MODEL_FEATURES, *DIMENSIONS, "value_score")
MAX_RECENCY = 4095


class Scorer:
    """Has one method for each name in SCORES. Each takes `Facts` and returns an exact number, or None if it is absent.

    `given["fit"]` has `statistics`, which maps names to decimal strings, and may have `model`, the fields of
    `ChurnModel` with `mean_spend` as a decimal string in the base currency."""

    def __init__(self, given, exponent):
        fit, self.settings = given.get("fit", {}), given.get("scores", {})
        self.is_configured = "fit" in given or "scores" in given
        self.unit = 10 ** exponent
        self.window = int(self.settings.get("window", "365d").removesuffix("d"))
        self.statistics = {name: Fraction(value) for name, value in fit.get("statistics", {}).items()}
        self.model = None
        if "model" in fit:
            mean_spend = float(Fraction(fit["model"]["mean_spend"]) * self.unit)
            self.model = ChurnModel(**{**fit["model"], "mean_spend": mean_spend})
        self.cuts = {dimension: self._cuts(dimension) for dimension in DIMENSIONS.values()}

    def quintile_names(self, dimension):
        """The statistics that supply the cut points of a dimension. There are none if the configuration gives them."""
        if "cuts" in self.settings.get(dimension, {}):
            return []
        measure = {"recency": "recency", "frequency": f"orders({self.window}d)", "monetary": f"spend({self.window}d)"}
        return [f"percentile({measure[dimension]}, {percent})" for percent in (20, 40, 60, 80)]

    def depends_on_fit(self, name):
        if name in MODEL_FEATURES:
            return True
        return any(self.quintile_names(DIMENSIONS[score]) for score in DIMENSIONS if name in (score, "value_score"))

    def report(self, facts):
        """The `scores` object of events and state lines."""
        exponent = facts.config.exponent
        return {name: shown(getattr(self, name)(facts), type_of(name), exponent) for name in SCORES}

    def horizon(self, facts):
        return self.model and self.model.horizon

    def churn_risk(self, facts):
        return self._predict(ChurnModel.churn_risk, facts)

    def base_risk(self, facts):
        return self._predict(ChurnModel.churn_risk, facts, max_recency=0)

    def p_alive(self, facts):
        return self._predict(ChurnModel.p_alive, facts)

    def expected_orders(self, facts):
        return self._predict(ChurnModel.expected_orders, facts)

    def expected_spend(self, facts):
        minor = self._predict(ChurnModel.expected_spend, facts, steps=1)
        return None if minor is None else minor / self.unit

    def r_score(self, facts):
        below = self._cuts_below("recency", min(facts.recency() or 0, MAX_RECENCY), facts)
        return None if below is None else 5 - below

    def f_score(self, facts):
        below = self._cuts_below("frequency", facts.orders(self.window), facts)
        return None if below is None else 1 + below

    def m_score(self, facts):
        below = self._cuts_below("monetary", facts.spend(self.window), facts)
        return None if below is None else 1 + below

    def value_score(self, facts):
        scores = [getattr(self, name)(facts) for name in DIMENSIONS]
        if None in scores:
            return None
        weights = [self.settings.get(dimension, {}).get("weight", 1) for dimension in DIMENSIONS.values()]
        points = sum(weight * (score - 1) for weight, score in zip(weights, scores, strict=True))
        return math.floor(Fraction(100 * points, 4 * sum(weights)) + Fraction(1, 2))

    def _predict(self, formula, facts, steps=10 ** 6, max_recency=MAX_RECENCY):
        if self.model is None or facts.count == 0:
            return None
        return predict(formula, self.model, history_of(facts), min(facts.recency(), max_recency), steps)

    def _cuts(self, dimension):
        cuts = [self.statistics.get(name) for name in self.quintile_names(dimension)]
        return None if None in cuts else cuts or [Fraction(cut) for cut in self.settings[dimension]["cuts"]]

    def _cuts_below(self, dimension, value, facts):
        cuts = self.cuts[dimension]
        return None if cuts is None or facts.count == 0 else sum(cut < value for cut in cuts)


@lru_cache
def predict(formula, model, history, recency, steps):
    """Returns the prediction, rounded half up to a multiple of 1 / `steps`."""
    return Fraction(math.floor(formula(model, history, recency) * steps + 0.5), steps)


def type_of(name):
    return "money" if name == "expected_spend" else "number"


def history_of(facts):
    """The customer's `History`. It is kept on `facts`, because time alone does not change it."""
    if not hasattr(facts, "history"):
        first = min(facts.counted + facts.customer.left, key=lambda order: order.time)
        span = max(0, facts.last_day - first.day)
        days = facts.customer.rolled_up_days + len({order.day for order in facts.counted})
        facts.history = History(min(max(days, 2 if span else 1), span + 1), span, facts.total_minor())
    return facts.history


def count_rolled_up_day(customer, order):
    """Adds the day of an order that has just been rolled up, unless another order of that day is still known."""
    if not any(other.counts and other.day == order.day for other in customer.orders.values()):
        customer.rolled_up_days += 1
