"""Extends the rule language with attributes, `top`, order filters, actions and `in` (docs/rules/portraits.md)."""
import re
from fractions import Fraction

import portrait
from business_days import DAY
from rules import COMPARE, Condition, Node, RuleError, constant, parse_duration
from scoring_rules import DAILY, ScoringRule


def absent(facts):
    return None


class PortraitRule(ScoringRule):
    """`given` is the configuration, which declares the attributes."""

    def __init__(self, text, ladders, scorer, margin, given):
        self.kinds = given.get("attributes", {})
        # The functions that read a text from the portrait. Events never show their values.
        self.hidden = set()
        super().__init__(text, ladders, scorer, margin)

    def _comparison(self):
        start, count = self.at, len(self.conditions)
        node = super()._comparison()
        if self._take_name("in"):
            node = self._membership(start, node)
        for condition in self.conditions[count:]:
            if condition.value in self.hidden or condition.threshold in self.hidden:
                condition.unit, condition.value, condition.threshold = "condition", absent, absent
        return node

    def _membership(self, start, left):
        self._want(left, "text")
        names = self._list(self._string)
        node = self._condition(start, lambda facts: left.value(facts) in names)
        if len(names) == 1:
            only = self.conditions[-1]
            only.unit, only.value, only.threshold = "text", left.value, lambda facts: names[0]
        return node

    def _condition(self, start, holds, unit="condition", value=absent, threshold=absent):
        """Records the tokens from `start` on as one condition of `distance`."""
        text = self.text[self.places[start][0]:self.places[self.at - 1][1]]
        self.conditions.append(Condition(text, unit, value, threshold, holds))
        return Node("bool", holds)

    def _primary(self):
        if self.at < len(self.tokens) and self.tokens[self.at][0] == "text":
            return constant("text", self._string())
        return super()._primary()

    def _name(self, name):
        start = self.at - 1
        if name.startswith("customer."):
            self.at = start
            return self._attribute_expression(start)
        if name in ("orders", "spend", "average_order") and self.tokens[self.at + 2:self.at + 3] == [("op", ",")]:
            window, matches = self._arguments(self._order_window, self._filter)
            return filtered(name, window, matches)
        if name == "has":
            [(_, read)] = self._arguments(self._attribute)
            return self._condition(start, lambda facts: read(facts) is not None)
        if name == "years":
            [(_, read)] = self._arguments(self._attribute)
            return Node("number", lambda facts: portrait.years(facts, read(facts)), DAILY)
        if name == "anniversary":
            return self._anniversary(start)
        if name == "warned":
            [warning] = self._arguments(self._string)
            return Node("bool", lambda facts: getattr(facts.customer.episodes.get(warning), "open", False))
        if name == "tagged":
            [tag] = self._arguments(self._string)
            return self._condition(start, lambda facts: tag in facts.portrait.tags)
        if name == "ordered_since":
            [action] = self._arguments(self._string)
            return self._condition(start, lambda facts: portrait.ordered_since(facts, action))
        if name == "top":
            dimension, window = self._arguments(lambda: self._next("name"), self._order_window)
            return self._hidden_text(lambda facts: portrait.top(facts, dimension, window))
        if name == "clicks":
            window, action = self._arguments(self._window, self._string)
            return Node("number", lambda facts: portrait.clicks(facts, action, window), DAILY)
        if name == "since":
            [action] = self._arguments(self._string)
            return Node("duration", lambda facts: portrait.since(facts, action), frozenset(["ms"]))
        return super()._name(name)

    def _anniversary(self, start):
        self._expect("(")
        _, read = self._attribute()
        before, after = (self._window() if self._take(",") else 0 for _ in range(2))
        self._expect(")")
        node = self._condition(start, lambda facts: portrait.is_near_anniversary(facts, read(facts), before, after))
        self.comparisons.append((DAILY, node.value, absent))
        return node

    def _attribute_expression(self, start):
        kind, read = self._attribute()
        if kind == "text":
            return self._hidden_text(read)
        if kind == "number":
            return Node("number", read)
        if kind == "date":
            return self._date_comparison(start, read)
        wanted = self._next("name") == "true" if self._take("==") else True
        return self._condition(start, lambda facts: read(facts) is wanted)

    def _date_comparison(self, start, read):
        operator, written = self._next("op"), self._date(self.at)
        self.at += 1 if written[1] else 5
        left = Node("number", lambda facts: read(facts) and int(read(facts).strftime("%Y%m%d")))
        right = constant("number", int(written[2].replace("-", "")))
        return self._condition(start, self._compare(operator, left, right).value, "number", left.value, right.value)

    def _hidden_text(self, read):
        self.hidden.add(read)
        return Node("text", read)

    # Each part of a filter is a function of the facts and one order.
    def _filter(self):
        parts = [self._filter_conjunction()]
        while self._take("||"):
            parts.append(self._filter_conjunction())
        return lambda facts, order: any(part(facts, order) for part in parts)

    def _filter_conjunction(self):
        parts = [self._filter_condition()]
        while self._take("&&"):
            parts.append(self._filter_condition())
        return lambda facts, order: all(part(facts, order) for part in parts)

    def _filter_condition(self):
        if self._take("!"):
            inner = self._filter_condition()
            return lambda facts, order: not inner(facts, order)
        if self.tokens[self.at] == ("op", "("):
            return self._arguments(self._filter)[0]
        name = self._next("name")
        if name == "has":
            [dimension] = self._arguments(lambda: self._next("name"))
            return lambda facts, order: bool(portrait.values_of(facts, order, dimension))
        is_time = name in ("hour", "weekday")
        item = (lambda: int(self._next("number"))) if is_time else self._string
        operator, items = ("==", self._list(item)) if self._take_name("in") else (self._next("op"), [item()])
        if is_time:
            read, test = getattr(portrait, name), COMPARE[operator]
            return lambda facts, order: any(test(read(facts, order), number) for number in items)
        test = {"==": has_one_of, "!=": has_only_others}[operator]
        return lambda facts, order: test(portrait.values_of(facts, order, name), items)

    def _arguments(self, *parsers):
        found = []
        for parse in parsers:
            self._expect("," if found else "(")
            found.append(parse())
        self._expect(")")
        return found

    def _list(self, parse):
        self._expect("[")
        items = [parse()]
        while self._take(","):
            items.append(parse())
        self._expect("]")
        return items

    def _attribute(self):
        """Returns the attribute's type, and a function that reads its value from the facts."""
        name = self._next("name").removeprefix("customer.")
        if self.kinds.get(name) in (None, "contact"):
            raise RuleError(f"rules cannot read the attribute {name}")
        return self.kinds[name], lambda facts: facts.portrait.attributes.get(name)

    def _window(self):
        return parse_duration(self._next("duration")) // DAY

    def _order_window(self):
        window = self._window()
        self.windows.add(window)
        return window

    def _string(self):
        return re.sub(r"\\(.)", r"\1", self._next("text")[1:-1])

    def _take_name(self, name):
        return self.tokens[self.at:self.at + 1] == [("name", name)] and self._next("name")

    def _next(self, kind):
        if self.at == len(self.tokens) or self.tokens[self.at][0] != kind:
            raise RuleError(f"expected a {kind} in: {self.text}")
        self.at += 1
        return self.tokens[self.at - 1][1]


def has_one_of(values, names):
    return not values.isdisjoint(names)


def has_only_others(values, names):
    return bool(values) and values.isdisjoint(names)


def filtered(feature, window, matches):
    def value(facts):
        orders = [order for order in facts.inside(window) if matches(facts, order)]
        if feature == "orders" or not orders:
            return len(orders)
        spend = Fraction(sum(order.net for order in orders), 10 ** facts.config.exponent)
        return spend if feature == "spend" else spend / len(orders)
    return Node("number" if feature == "orders" else "money", value)
