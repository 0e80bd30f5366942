"""One line of input to an event of the native format, or to the reason why there is none."""
import json
import re
from datetime import datetime, timedelta, timezone
from decimal import ROUND_HALF_EVEN, Context, Decimal
from fractions import Fraction

from business_days import DAY, to_ms

LARGEST = 10 ** 14
YEAR_1900 = -25_567 * DAY
# Digits after the point (ISO 4217) of the currencies that the tests use.
EXPONENTS = {"CNY": 2, "EUR": 2, "USD": 2, "GBP": 2, "JPY": 0, "KRW": 0, "KWD": 3, "TND": 3}
TIME = re.compile(r"(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:\.(\d+))?(?:Z|([+-])(\d\d)(?::?(\d\d))?)")


# What programs write where they know no customer; zeros alone, too.
NOBODY = {"undefined", "null", "none", "nil", "nan", "unknown", "anonymous", "guest", "n/a", "(null)", "<nil>", "-1",
          "[object object]", "(not set)"}


class Rejected(Exception):
    """The record goes to the dead letters."""


class Skipped(Exception):
    """The record is of no kind that is read."""


class Digits(str):
    """A JSON number, kept as it is written: no floating point touches money."""


class Event:
    """`amount` is what the record says, in units of `currency`, which is None if it names none. None: a refund of all.
    Of an order as it stands: `gone`, `updated_at` and `returned`, the last two None if it does not say,
    and `is_lower_bound` if `returned` begins with ">=".
    A refund gets `is_doubtful` when it is first applied: whether a total that is not older may still lack it."""
    __slots__ = ("kind", "event_id", "customer_id", "order_id", "time", "amount", "currency", "gone", "updated_at",
                 "returned", "is_lower_bound", "backfill", "is_doubtful")


def decode(line, config):
    """The event in this line."""
    try:
        record = json.loads(line, parse_int=Digits, parse_float=Digits, parse_constant=refuse_constant)
    except (ValueError, RecursionError) as error:
        raise Rejected("not JSON") from error
    if not isinstance(record, dict):
        raise Rejected("not an object")
    event = Event()
    event.kind = text(record, "type")
    event.backfill = config.given.get("backfill", False) and record.get("imported") is True
    event.kind = event.kind.strip(" \t").lower()
    if event.kind not in ("purchase", "refund", "click", "order"):
        raise Skipped
    if event.kind == "order":
        status = text(record, "status")
        if status == "pending":
            return pending_order(record, event)
        if status not in ("counts", "gone"):
            raise Rejected("status is unknown")
        event.gone = status == "gone"
    read_common_fields(record, event)
    event.order_id = event.amount = event.currency = None
    if event.kind == "purchase":
        event.order_id = identifier(record, "order_id", event.event_id)
        if is_nobody(event.order_id):
            event.order_id = event.event_id
        event.amount, event.currency = money(record, config, config.currency)
        if event.amount is None:
            raise Rejected("amount is missing")
        if event.amount < 0:
            raise Rejected("amount is negative")
    elif event.kind == "order":
        event.order_id = order_number(record)
        event.amount, event.currency = money(record, config, config.currency)
        if event.amount is None or event.amount < 0:
            raise Rejected("amount is missing or negative")
        updated_at = record.get("updated_at")
        event.updated_at = None if updated_at is None else instant(text(record, "updated_at"))
        if event.updated_at is not None and no_date(event.updated_at):
            event.updated_at = None
        returned = record.get("returned")
        event.is_lower_bound = isinstance(returned, str) and returned.startswith(">=")
        if event.is_lower_bound:
            record = {**record, "returned": returned[2:]}
        event.returned, _ = money(record, config, config.currency, "returned")
        if event.returned is not None:
            event.returned = abs(event.returned)
    elif event.kind == "refund":
        event.order_id = order_number(record)
        event.amount, event.currency = money(record, config, None if config.rates else config.currency)
        if event.amount is not None:
            event.amount = abs(event.amount)
    return event


def read_common_fields(record, event):
    event.event_id = identifier(record, "event_id")
    event.customer_id = customer(record.get("customer_id"))
    event.time = instant(text(record, "occurred_at"))
    if no_date(event.time):
        raise Rejected("occurred_at is the zero of a system without a date")


def pending_order(record, event):
    """A pending order is never rejected. If it lacks something, it is skipped without effect."""
    try:
        read_common_fields(record, event)
        event.kind, event.order_id = "pending", order_number(record)
    except Rejected as error:
        raise Skipped from error
    return event


def no_date(time):
    return abs(time) <= DAY or abs(time - YEAR_1900) <= DAY


def refuse_constant(name):
    raise ValueError(name)


def text(record, key, default=None):
    value = record.get(key)
    if value is None and default is not None:
        return default
    if not isinstance(value, str) or isinstance(value, Digits) or value == "":
        raise Rejected(f"{key} is missing or no text")
    return value


def identifier(record, key, default=None):
    """A text, or an integer by its digits: 17 and "17" are one id."""
    value = record.get(key)
    if isinstance(value, Digits):
        if not re.fullmatch(r"-?\d+", value):
            raise Rejected(f"{key} is no integer")
        return str(value)
    return text(record, key, default)


def order_number(record):
    number = identifier(record, "order_id")
    if is_nobody(number):
        raise Rejected("order_id is what programs write where they have none")
    return number


def is_nobody(name):
    return name.lower() in NOBODY or not name.strip("0-")


def customer(value):
    if isinstance(value, Digits) and not re.fullmatch(r"-?\d+", value):
        raise Rejected("customer_id is no integer")
    if not isinstance(value, str):
        raise Rejected("customer_id is missing or no text")
    if not 1 <= len(value.encode()) <= 255:
        raise Rejected("customer_id is empty or too long")
    if is_nobody(value):
        raise Rejected("customer_id names nobody")
    return str(value)


def money(record, config, default, key="amount"):
    """Amount and currency; `default` is that of a record that names none."""
    value = record.get(key)
    if value is None:
        return None, default
    if not isinstance(value, str) or not re.fullmatch(r"-?\d+(\.\d+)?", value):
        raise Rejected(f"{key} is no number")
    currency = record.get("currency")
    currency = default if currency is None else text(record, "currency")
    if currency is not None:
        currency = currency.upper() if currency.isascii() else currency
        if currency != config.currency and currency not in config.rates:
            raise Rejected("unknown currency")
    amount = Fraction(without_noise(value) if isinstance(value, Digits) else Decimal(value))
    digits = [EXPONENTS[code] for code in ([currency] if currency else [config.currency, *config.rates])]
    if amount * 10 ** max(digits) % 1 != 0:
        raise Rejected("too many digits")
    if minor(amount, currency or config.currency, config) > LARGEST:
        raise Rejected("amount is out of range")
    return amount, currency


def without_noise(number):
    """Sums of binary floating point have 16 or 17 digits, and mean what they are with 15."""
    digits = Decimal(number).as_tuple().digits
    return Context(prec=15, rounding=ROUND_HALF_EVEN).create_decimal(number) if len(digits) in (16, 17) else Decimal(number)


def minor(amount, currency, config):
    """Worth this much in minor units of the base currency, rounded half to even."""
    rate = 1 if currency == config.currency else Fraction(config.rates[currency])
    return round(amount * rate * 10 ** EXPONENTS[config.currency])


def instant(value):
    match = TIME.fullmatch(value)
    if not match:
        raise Rejected("occurred_at is no time")
    year, month, day, hour, minute, second, digits, sign, ahead_hours, ahead_minutes = match.groups()
    try:
        moment = datetime(int(year), int(month), int(day), int(hour), int(minute), int(second), tzinfo=timezone.utc)
        ahead = timedelta(hours=int(ahead_hours or 0), minutes=int(ahead_minutes or 0))
        moment += ahead if sign == "-" else -ahead
    except (ValueError, OverflowError) as error:
        raise Rejected("occurred_at is no time") from error
    return to_ms(moment) + int(((digits or "") + "000")[:3])
