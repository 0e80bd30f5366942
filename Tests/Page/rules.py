"""rfmd's rule language, as far as the stand-in for the daemon needs it: docs/rules/language.md, without its exact numbers and its checks of types."""

import re
import typing

Value = float | str | None
DAY = 86_400_000
UNITS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": DAY, "w": 7 * DAY}
TOKEN = re.compile(
    r"\s*(?:(\d+(?:\.\d+)?)(ms|[smhdw]\b)?|(\w+)|(\"[^\"]*\"|'[^']*')|(&&|\|\||[<>=!]=|[-<>!+*/(),])|(\S))"
)
WINDOWED = {"orders": "number", "spend": "money", "average_order": "money", "activity": "number"}
PLAIN = {
    "orders_total": "number",
    "spend_total": "money",
    "recency": "number",
    "idle": "duration",
    "since_order": "duration",
    "typical_gap": "duration",
    "activity_trend": "number",
}


class Subject(typing.Protocol):
    """Whom a rule is asked about."""

    def feature(self, name: str, window: int | None) -> Value:
        """What a feature is worth; None: it is absent."""


class Problem(Exception):
    """A rule that cannot be read, and where, in bytes."""

    def __init__(self, rule: str, at: int, detail: str) -> None:
        super().__init__(detail)
        self.offset = len(rule[:at].encode())
        self.members: dict[str, object] = {}


class Node(typing.NamedTuple):
    """A part of a rule: where it stands, what it is worth, and in which unit."""

    start: int
    end: int
    unit: str
    worth: typing.Callable[[Subject], Value]
    depends: bool = False


class Condition(typing.NamedTuple):
    """A comparison, as it is written, with its two sides."""

    text: str
    left: Node
    right: Node
    holds: typing.Callable[[Subject], Value]

    def told(self, subject: Subject) -> dict[str, object]:
        """As the daemon tells it."""
        value, threshold = (self.left, self.right) if self.left.depends else (self.right, self.left)
        unit = value.unit
        return {
            "condition": self.text,
            "value": told(value.worth(subject), unit),
            "threshold": told(threshold.worth(subject), unit),
            "unit": unit,
            "holds": bool(self.holds(subject)),
        }


def told(value: Value, unit: str) -> object:
    """A value as it stands in an answer."""
    if value is None or isinstance(value, str):
        return value
    return f"{value:.2f}" if unit == "money" else round(value) if unit == "duration" else round(value, 6)


def both(operation: typing.Callable[[float, float], float]) -> typing.Callable[[Value, Value], Value]:
    """Of two values, absent where one is."""

    def worth(a: Value, b: Value) -> Value:
        return None if a is None or b is None or isinstance(a, str) or isinstance(b, str) else operation(a, b)

    return worth


ARITHMETIC = {
    "+": both(lambda a, b: a + b),
    "-": both(lambda a, b: a - b),
    "*": both(lambda a, b: a * b),
    "/": both(lambda a, b: a / b if b else float("nan")),
}
COMPARE: dict[str, typing.Callable[[Value, Value], bool]] = {
    "==": lambda a, b: a is not None and a == b,
    "!=": lambda a, b: None not in (a, b) and a != b,
    "<": lambda a, b: bool(both(lambda x, y: x < y)(a, b)),
    "<=": lambda a, b: bool(both(lambda x, y: x <= y)(a, b)),
    ">": lambda a, b: bool(both(lambda x, y: x > y)(a, b)),
    ">=": lambda a, b: bool(both(lambda x, y: x >= y)(a, b)),
}


class Rule:
    """A rule that was read: `holds` for a subject, and its comparisons."""

    def __init__(
        self, text: str, texts: typing.Collection[str] = (), isValue: bool = False
    ) -> None:  # pylint: disable=invalid-name
        self.text, self.texts, self.conditions = text, texts, list[Condition]()
        self.tokens = [match for match in TOKEN.finditer(text)] if text.strip() else []
        self.at = 0
        self.whole = self.sum() if isValue else self.either()
        if self.at < len(self.tokens):
            raise self.problem("nothing more was expected here")
        if not isValue and self.whole.unit != "condition":
            raise Problem(text, self.whole.start, "a rule is a condition, such as recency < 30")

    def holds(self, subject: Subject) -> bool:
        """Whether it does."""
        return bool(self.whole.worth(subject))

    def problem(self, detail: str) -> Problem:
        """One at the next word."""
        here = self.tokens[self.at] if self.at < len(self.tokens) else None
        return Problem(self.text, here.start(here.lastindex or 0) if here else len(self.text), detail)

    def take(self, *words: str) -> str | None:
        """The next word, if it is one of these."""
        if self.at < len(self.tokens) and self.tokens[self.at].group(5) in words:
            self.at += 1
            return str(self.tokens[self.at - 1].group(5))
        return None

    def joined(self, word: str, part: typing.Callable[[], Node], isAll: bool) -> Node:  # pylint: disable=invalid-name
        """Conditions with && or || between them."""
        parts = [part()]
        while self.take(word):
            parts.append(part())
        if len(parts) == 1:
            return parts[0]
        decide = all if isAll else any
        return Node(parts[0].start, parts[-1].end, "condition", lambda s: decide(p.worth(s) for p in parts), True)

    def either(self) -> Node:
        """A whole rule."""
        return self.joined("||", lambda: self.joined("&&", self.compared, True), False)

    def compared(self) -> Node:
        """A comparison, or what stands in its place."""
        left = self.sum()
        sign = self.take(*COMPARE)
        if not sign:
            return left
        right = self.sum()
        compare = COMPARE[sign]

        def holds(subject: Subject) -> bool:
            return compare(left.worth(subject), right.worth(subject))

        self.conditions.append(Condition(self.text[left.start : right.end], left, right, holds))
        return Node(left.start, right.end, "condition", holds, True)

    def sum(self) -> Node:
        """Parts that are added up."""
        return self.calculated(("+", "-"), lambda: self.calculated(("*", "/"), self.one))

    def calculated(self, signs: tuple[str, ...], part: typing.Callable[[], Node]) -> Node:
        """Arithmetic."""
        left = part()
        while sign := self.take(*signs):
            left = self.pair(left, part(), ARITHMETIC[sign])
        return left

    @staticmethod
    def pair(a: Node, b: Node, operation: typing.Callable[[Value, Value], Value]) -> Node:
        """Two parts as one."""
        unit = a.unit if a.unit != "number" else b.unit
        return Node(a.start, b.end, unit, lambda s: operation(a.worth(s), b.worth(s)), a.depends or b.depends)

    def one(self) -> Node:
        """A feature, a literal, or what stands in parentheses."""
        if self.take("!"):
            start, kid = self.tokens[self.at - 1].start(5), self.one()
            return Node(start, kid.end, "condition", lambda s: not kid.worth(s), True)
        if self.take("("):
            start, inner = self.tokens[self.at - 1].start(5), self.either()
            if not self.take(")"):
                raise self.problem("a ) is missing")
            return inner._replace(start=start, end=self.tokens[self.at - 1].end())
        if self.at == len(self.tokens) or self.tokens[self.at].group(5) or self.tokens[self.at].group(6):
            raise self.problem("a feature or a value is expected here")
        token = self.tokens[self.at]
        number, unit, name, text = token.group(1, 2, 3, 4)
        start, end = token.start(token.lastindex or 0), token.end()
        if number:
            start = token.start(1)
            amount = float(number) * (UNITS[unit] if unit else 1)
            self.at += 1
            return Node(start, end, "duration" if unit else "number", lambda s: amount)
        if text:
            self.at += 1
            return Node(start, end, "text", lambda s: text[1:-1])
        return self.named(name, start, end)

    def named(self, name: str, start: int, end: int) -> Node:
        """A feature."""
        if name in PLAIN or name in self.texts:
            self.at += 1
            return Node(start, end, PLAIN.get(name, "text"), lambda s: s.feature(name, None), True)
        if name not in WINDOWED and name != "warned":
            known = ", ".join([*WINDOWED, *PLAIN, *self.texts])
            problem = self.problem(f"there is no feature '{name}'; there are {known}")
            problem.members["cause"] = {"kind": "missing", "name": name}
            raise problem
        self.at += 1
        inside = self.tokens[self.at + 1] if self.take("(") and self.at < len(self.tokens) - 1 else None
        if not inside or inside.group(5) != ")":
            raise self.problem(f"'{name}' needs something in parentheses, such as orders(90d)")
        what = self.tokens[self.at]
        self.at += 2
        if name == "warned":
            warning = str(what.group(4) or "")[1:-1]
            return Node(start, inside.end(), "condition", lambda s: s.feature(name + warning, None), True)
        window = int(what.group(1) or 0)
        return Node(start, inside.end(), WINDOWED[name], lambda s: s.feature(name, window), True)
