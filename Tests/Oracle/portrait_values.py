"""Converts the JSON values of attributes and dimensions to their declared types (docs/rules/portraits.md)."""
import re
from datetime import date
from fractions import Fraction

from events import is_nobody
from portrait import CONFIRMED, PENDING

# A conversion returns this for a value that is dropped. It returns None for `null`.
UNUSABLE = object()
# A grant that is never explicit.
IMPLIED = object()
WHITE_SPACE = " \t\n\v\f\r"
TRUE = {"true", "yes", "y", "1", "on", "subscribed", "granted", "是", "同意"}
FALSE = {"false", "no", "n", "0", "off", "unsubscribed", "denied", "否", "拒绝"}
OPT = [verb + separator for verb in ("opt", "opted") for separator in ("_", "-", " ", "")]
TRUE |= {prefix + "in" for prefix in OPT}
FALSE |= {prefix + "out" for prefix in OPT}
PLACEHOLDER_DATES = {date(1900, 1, 1), date(1970, 1, 1)}
PLACEHOLDER_CONTACT = r"\[.*\]|[0 +\-()./]+|.*@.*\.invalid|(noemail|no-reply|none|anonymous|redacted|guest)@.*"
DATES = [r"(\d{4})-(\d\d)-(\d\d)", r"(\d{4})/(\d\d?)/(\d\d?)", r"(\d{4})\.(\d\d?)\.(\d\d?)", r"(\d{4})(\d\d)(\d\d)"]


def convert(kind, value):
    """`value` comes from JSON in which numbers were kept as strings of their digits."""
    if value is None:
        return None
    if isinstance(value, bool):
        value = str(value).lower()
    if not isinstance(value, str):
        return UNUSABLE
    text = trim(value)
    if not text:
        return None
    if kind == "consent" and text.lower() == "implied":
        return IMPLIED
    if kind == "consent" and text.lower() in (PENDING, CONFIRMED):
        return text.lower()
    return {"text": to_text, "contact": to_text, "date": to_date, "number": to_number, "flag": to_flag,
            "consent": to_flag}[kind](text)


def attribute_value(name, kind, raw):
    value = convert(kind, raw)
    return None if is_placeholder(name, kind, value) else value


def is_placeholder(name, kind, value):
    if kind != "contact" or not isinstance(value, str):
        return value in PLACEHOLDER_DATES or value == "[deleted]"
    return bool(re.fullmatch(PLACEHOLDER_CONTACT, value.lower()) or "**" in value and name != "name"
                or is_nobody(value) and value not in ("Nan", "Nil"))


def dimension_values(value):
    """Returns the set of usable values in one value or in a list."""
    return {convert("text", item) for item in (value if isinstance(value, list) else [value])} - {None, UNUSABLE}


def trim(text):
    return text.strip(WHITE_SPACE)


def to_text(text):
    return text if len(text.encode()) <= 255 else UNUSABLE


def to_date(text):
    for pattern in DATES:
        if (match := re.fullmatch(pattern + "(?:[T ].*)?", text)) and 1900 <= int(match[1]) <= 2199:
            try:
                return date(*map(int, match.groups()))
            except ValueError:
                break
    return UNUSABLE


def to_number(text):
    if not re.fullmatch(r"-?\d+(\.\d+)?([eE][+-]?\d+)?", text) or abs(Fraction(text)) >= 10 ** 12:
        return UNUSABLE
    return round(Fraction(text), 6)


def to_flag(text):
    return True if text.lower() in TRUE else False if text.lower() in FALSE else UNUSABLE
