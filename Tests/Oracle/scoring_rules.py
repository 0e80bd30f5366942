"""Extends the rule language with scores, statistics, `fitted` and `today`, and loosens thresholds by a margin."""
import re
from datetime import date
from fractions import Fraction

from business_days import EPOCH_ORDINAL, NEVER
from rules import Node, Rule, RuleError
from scores import SCORES, type_of

DAILY = frozenset(["daily"])
DATE = re.compile(r"""(["']?)((?:\d{4}-)?\d\d-\d\d)\1""")


class ScoringRule(Rule):
    """A rule that also knows which `statistics` (name to expression), `scores` and `named_ladders` it reads.

    With a `margin`, a Fraction, every threshold is loosened by that factor."""

    def __init__(self, text, ladders, scorer, margin=None):
        self.scorer, self.margin = scorer, margin
        self.statistics, self.scores, self.named_ladders = {}, set(), set()
        self.reads_fitted = self.is_negated = False
        super().__init__(text, ladders)

    @property
    def reads_fit(self):
        return self.reads_fitted or bool(self.statistics) or any(map(self.scorer.depends_on_fit, self.scores))

    def _unary(self):
        if self.tokens[self.at:self.at + 1] != [("op", "!")]:
            return super()._unary()
        self.is_negated = not self.is_negated
        node = super()._unary()
        self.is_negated = not self.is_negated
        return node

    def _name(self, name):
        if name == "fitted":
            self.reads_fitted = True
            return Node("bool", lambda facts: self.scorer.model is not None, fixed=True)
        if name in SCORES:
            self.scores.add(name)
            timed = frozenset() if name in ("horizon", "base_risk") else DAILY
            return Node(type_of(name), getattr(self.scorer, name), timed, fixed=name == "horizon")
        if name in ("percentile", "mean"):
            return self._statistic(name)
        if name in self.ladders:
            self.named_ladders.add(name)
        return super()._name(name)

    def _statistic(self, kind):
        """The statistic's name is its text, so rules must spell it the way a fit does."""
        start, outer = self.at - 1, (self.windows, self.scores)
        # The expression is evaluated by the fit, so this rule reads neither its windows nor its scores.
        self.windows, self.scores = set(), set()
        self._expect("(")
        expression = self._sum()
        self.windows, self.scores = outer
        if kind == "percentile":
            self._expect(",")
            self._primary()
        self._expect(")")
        name = self.text[self.places[start][0]:self.places[self.at - 1][1]]
        self.statistics[name] = expression
        return Node(expression.type, lambda facts: self.scorer.statistics.get(name), fixed=True)

    def _sum(self):
        """Reads `today` and the date that it is compared with as the numbers YYYYMMDD or MMDD."""
        if self.tokens[self.at:self.at + 1] == [("name", "today")]:
            self.at += 1
            has_year = len(self._date(self.at + 1)[2]) > 5
            return Node("number", lambda facts: date_number(facts.day, has_year), DAILY | {"date"})
        if self.at >= 2 and self.tokens[self.at - 2] == ("name", "today"):
            written = self._date(self.at)
            self.at += 1 if written[1] else 2 * written[2].count("-") + 1
            number = int(written[2].replace("-", ""))
            return Node("number", lambda facts: number, fixed=True)
        return super()._sum()

    def _date(self, token):
        written = DATE.match(self.text, self.places[token][0]) if token < len(self.places) else None
        if not written:
            raise RuleError("today must be compared with a date")
        return written

    def _sides(self, operator, left, right):
        if "date" in left.timed:
            return Node(left.type, left.value, DAILY), right
        if self.margin is None or operator in ("==", "!=") or "ms" in left.timed & right.timed:
            return left, right
        if left.fixed and not right.fixed:
            return self._loosened(left, is_upper_bound=operator in (">", ">=")), right
        return left, self._loosened(right, is_upper_bound=operator in ("<", "<="))

    def _loosened(self, threshold, is_upper_bound):
        multiplies = is_upper_bound != self.is_negated

        def value(facts):
            bound = threshold.value(facts)
            if bound is None:
                return None
            is_negative_constant = threshold.fixed and bound < 0
            return bound * (self.margin if multiplies != is_negative_constant else Fraction(1) / self.margin)
        return Node(threshold.type, value, threshold.timed, threshold.literal, threshold.fixed)


def date_number(day, has_year):
    today = date.fromordinal(EPOCH_ORDINAL + day)
    return (today.year * 10_000 if has_year else 0) + today.month * 100 + today.day


def next_daily_change(facts, days, limit):
    """Tries one day after the other, up to `limit`, and returns the first on which one of the daily rules changes."""
    before, t = [rule.holds(facts) for rule in facts.config.daily_rules], facts.t
    while (t := days.next_change(t)) <= limit:
        later = facts.moved(t, days.day(t))
        later.window_day = later.day
        if [rule.holds(later) for rule in facts.config.daily_rules] != before:
            return t
    return NEVER
