"""One customer: what is kept of his events, and every feature at an instant, recomputed from it."""
import math
from copy import copy
from dataclasses import dataclass, field
from fractions import Fraction
from functools import lru_cache

from events import EXPONENTS, minor


@lru_cache(maxsize=256)
def click_rate(clicks: tuple[int, ...], half_life: int) -> float:
    """Returns the rate at the newest click. The search for a deadline asks for it at many instants."""
    newest = max(clicks)
    return math.fsum(2.0 ** -((newest - click) / half_life) for click in clicks) / half_life


def cancels(update) -> bool:
    """A `gone` without any amount only removes the order."""
    return update.gone and bool(update.amount or update.returned)


def revises(refund, time: int, amount, is_first_loss: bool) -> bool:
    """Returns whether a refund replaces the earlier one with its id, which had this time and amount."""
    if amount is None:
        return False
    if amount != 0 and refund.amount != 0:
        return is_first_loss
    return refund.time > time or refund.time == time and amount != 0


class Dispute:
    """The times of the records with one refund's id. Until it is reversed, an earlier record is only a duplicate."""

    def __init__(self) -> None:
        self.reversed_at: int | None = None
        self.losses: list[int] = []

    def add(self, event) -> bool:
        """Returns whether the record has become the first one with an amount since a reversal."""
        if event.amount == 0:
            self.reversed_at = max(event.time, self.reversed_at or event.time)
            self.losses = [time for time in self.losses if time > event.time]
            return False
        is_first = all(event.time < time for time in self.losses)
        if self.reversed_at is None:
            self.losses += [] if is_first and self.losses else [event.time]
            return False
        self.losses += [event.time] if event.time > self.reversed_at else []
        return is_first and event.time > self.reversed_at


class Order:
    """Lines and refunds of one order, in the currency in which its first line was paid, and what they come to in the base currency."""

    def __init__(self, config, event, clock):
        self.config, self.currency = config, event.currency
        self.time, self.day, self.read = None, None, clock
        # In minor units of the order's currency; and the lines in those of the base currency, converted one by one.
        self.lines, self.refunds, self.converted = 0, 0, 0
        self.all_back, self.refunded, self.last_refund = False, False, None
        # Every refund: when, and how much in this currency; None is all. And how the order stands, if that was told:
        # the latest event and when it was so; until when it was told what had gone back, and how much.
        self.taken, self.standing, self.updated_at, self.told = [], None, None, None
        self.positions = {}                        # where each refund's event id is in `taken`
        # The positions of the refunds that a total may lack, because it is an export's or only a lower bound.
        self.doubtful, self.is_lower_bound = frozenset(), False
        self.has_failed = True
        # Whether only imports have spoken of it since its last live update, and whether `updated_at` is an export's.
        self.is_imported = self.has_export_time = False
        self.live_at = None                        # the time of the newest live update

    def add_line(self, event, days):
        self.has_failed = False
        self.lines += self.own(event)
        self.converted += minor(event.amount, event.currency, self.config)
        self.time = event.time if self.time is None else min(self.time, event.time)
        self.day = days.day(self.time)

    def add_refund(self, event, has_waited=False):
        is_in_total = self.told is not None and event.time <= self.told[0]
        is_news = self.is_lower_bound or self.live_at is None or event.time > self.live_at
        is_doubtful = not event.backfill and (has_waited or is_in_total and is_news)
        # A refund that was certain at its first reading stays so when it is read again after a merge.
        if getattr(event, "is_doubtful", None) is None:
            event.is_doubtful = is_doubtful
        is_doubtful &= event.is_doubtful
        if is_doubtful:
            self.doubtful |= {len(self.taken)}
        self.refunded = True
        self.last_refund = event.time if self.last_refund is None else max(self.last_refund, event.time)
        self.positions[event.event_id] = len(self.taken)
        self.taken.append((event.time, None if event.amount is None else self.own(event)))
        if not event.backfill and (is_doubtful or not is_in_total):
            self.is_imported = False
        if self.standing is not None:
            self.restate()
        elif event.amount is None:
            self.all_back = True
        else:
            self.refunds += self.own(event)

    def revise_refund(self, event, repeated_at, is_first_loss):
        """Replaces the refund with this event's id, if `revises` says so. Returns whether it did. If the refund was
        repeated after this reversal, the first such repeat, at `repeated_at`, has deducted it again."""
        position = self.positions.get(event.event_id)
        if position is None:
            return False
        time, units = self.taken[position]
        if not revises(event, time, units, is_first_loss):
            return False
        if units and repeated_at > event.time:
            self.taken[position] = (repeated_at, units)
            if self.standing is not None:
                self.restate()
            return True
        self.taken[position] = (time, 0)
        self.refunds -= units
        self.add_refund(event)
        return True

    def updated(self, event, updated_at, days):
        """Returns the order after this update, or None for a duplicate
        (docs/development/details/inputs.md, "Which update wins")."""
        is_older = self.updated_at is not None and updated_at < self.updated_at
        is_comparable = self.time is not None and event.updated_at is not None and event.currency == self.currency
        after = copy(self)
        after.stand(event, updated_at, days)
        after.is_imported = after.has_export_time = event.backfill
        if self.time is None and self.doubtful:
            after.is_imported = False
        after.live_at = self.live_at if event.backfill else updated_at
        if not is_comparable:
            return None if is_older else after
        was_cancelled = self.standing is not None and cancels(self.standing) and not self.has_failed
        was_removed = self.all_back and self.standing is not None and not was_cancelled
        said = self.told[1] if self.told and self.told[0] >= self.updated_at else 0
        says = None if event.returned is None else after.told[1]
        if is_older:
            adds_news = cancels(event) or (says or 0) > said
            is_outdated = self.live_at is not None and updated_at < self.live_at
            if event.backfill or not self.has_export_time or is_outdated or not adds_news or after.left >= self.left:
                return None
        elif updated_at == self.updated_at and not (event.backfill and self.is_imported):
            if not event.gone and (was_cancelled or not self.all_back and says is not None and says < said):
                return None
            if says is not None:
                after.told = (after.told[0], max(says, said))
        elif updated_at == self.updated_at:
            return after
        after.restate()
        was_reduced_live = self.refunded and not self.is_imported and not was_removed
        if was_reduced_live and after.left == self.left:
            after.is_imported = False
        return None if event.backfill and was_reduced_live and after.left > self.left else after

    def note_outdated(self, event):
        """Keeps what an update says although it is older than the one in force."""
        if event.updated_at is None or event.updated_at >= self.updated_at:
            return
        if not event.backfill and (self.live_at is None or event.updated_at > self.live_at):
            self.live_at = event.updated_at
        if event.returned is None:
            return
        source = Order(self.config, event, None)
        late = copy(self)
        late.told = (event.updated_at, self.exchanged(round(event.returned * 10 ** EXPONENTS[event.currency]), source))
        if self.told is not None and late.told <= self.told:
            return
        late.doubtful = self.doubtful_after(event, None if event.backfill else event.updated_at)
        late.is_lower_bound = event.is_lower_bound
        if self.all_back and self.lines == 0:
            # An order of 0 that has stopped counting is taken to have been removed.
            late.standing = copy(self.standing)
            late.standing.gone = True
        late.restate()
        adds_refund = late.refunds > self.refunds and None not in self.not_in_total() + self.in_doubt()
        if event.backfill and not self.is_imported and not adds_refund:
            return
        late.has_failed &= not late.told[1]
        late.is_imported &= event.backfill or not adds_refund
        vars(self).update(vars(late))

    @property
    def left(self):
        """What remains, in the order's own currency."""
        return 0 if self.all_back else max(0, self.lines - self.refunds)

    def stand(self, event, updated_at, days):
        """It is told as it stands, perhaps in another currency than before."""
        before = Order(self.config, event, None)
        before.currency, self.currency = self.currency, event.currency
        self.taken = [(time, self.exchanged(units, before)) for time, units in self.taken]
        if event.returned is not None:
            # An export that brings the order may lack the refunds that have waited for it.
            self.doubtful = self.doubtful_after(event, None if event.backfill and self.time is None else updated_at)
            self.is_lower_bound = event.is_lower_bound
            times = [updated_at, self.updated_at, self.told and self.told[0]]
            self.told = (max(time for time in times if time is not None),
                         round(event.returned * 10 ** EXPONENTS[self.currency]))
        elif self.told is not None:
            self.told = (self.told[0], self.exchanged(self.told[1], before))
        self.standing, self.updated_at = event, updated_at
        self.time, self.day = event.time, days.day(event.time)
        self.has_failed &= event.gone and not event.returned and not self.taken
        self.restate()

    def doubtful_after(self, event, certain_until):
        """Returns the doubtful refunds once the total of `event` replaces the present one."""
        if event.is_lower_bound:
            return self.doubtful | {position for position, (time, _) in enumerate(self.taken)
                                    if self.told is None or time > self.told[0]}
        return frozenset(each for each in self.doubtful if certain_until is None or self.taken[each][0] > certain_until)

    def not_in_total(self):
        """Returns the amounts of the refunds that the stated total does not include."""
        return [units for time, units in self.taken if self.told is None or time > self.told[0]]

    def in_doubt(self):
        """Returns the amounts of the refunds that the stated total should include, but may lack."""
        return [self.taken[each][1] for each in self.doubtful if self.told and self.taken[each][0] <= self.told[0]]

    def restate(self):
        returned, younger = self.told[1] if self.told else 0, self.not_in_total()
        self.lines = self.own(self.standing)
        self.converted = minor(self.standing.amount, self.currency, self.config)
        doubtful = self.in_doubt()
        self.refunds = max(returned, sum(filter(None, doubtful))) + sum(filter(None, younger))
        self.all_back = self.standing.gone or None in younger + doubtful
        self.refunded = self.standing.gone or returned > 0 or bool(self.taken)

    def exchanged(self, units, before):
        """From the currency of `before` to this order's."""
        if units is None or before.currency == self.currency:
            return units
        base = minor(Fraction(units, 10 ** EXPONENTS[before.currency]), before.currency, self.config)
        return round(Fraction(base, 10 ** self.config.exponent) / self.rate * 10 ** EXPONENTS[self.currency])

    def own(self, event):
        """What the event says, in minor units of this order's currency; of other currencies by way of the base currency."""
        unit = 10 ** EXPONENTS[self.currency]
        if event.currency in (None, self.currency):
            return round(event.amount * unit)
        base = minor(event.amount, event.currency, self.config)
        return round(Fraction(base, 10 ** self.config.exponent) / self.rate * unit)

    @property
    def rate(self):
        return 1 if self.currency == self.config.currency else Fraction(self.config.rates[self.currency])

    @property
    def net(self):
        if self.all_back:
            return 0
        if not self.refunded:
            return self.converted
        left = Fraction(max(0, self.lines - self.refunds), 10 ** EXPONENTS[self.currency])
        return minor(left, self.currency, self.config)

    @property
    def counts(self):
        return not (self.refunded and self.net == 0)


@dataclass
class Episode:
    raised_at: int
    open: bool
    muted: bool = False
    order_day: int = None
    announced_at: int = None                       # when the cooldown began


@dataclass
class Customer:
    id: str
    first_seen: int = None
    last_event: int = None
    orders: dict = field(default_factory=dict)     # those that are known, by order id
    left: list = field(default_factory=list)       # those that are forgotten and count
    waiting: list = field(default_factory=list)    # refunds whose order is not known, and when each was read
    ids: set = field(default_factory=set)          # (kind, order, event) ids that were given
    disputes: dict = field(default_factory=dict)   # a `Dispute` for each refund
    clicks: list = field(default_factory=list)     # the instant from which each click's age runs
    click_ids: dict = field(default_factory=dict)  # when a click with this id was last accepted
    rungs: dict = field(default_factory=dict)
    episodes: dict = field(default_factory=dict)
    pending: dict = field(default_factory=dict)
    pending_order: object = None
    first_pending: int = None                      # when the earliest of the replaced pending orders was placed
    has_only_opt_out: bool = False                 # no other record has named them, so their moves are muted
    rolled_up_days: int = 0
    now: int = None                                # when the last decision was taken
    instants: list = field(default_factory=list)   # after it, when time alone may change something

    def become_known(self):
        """Somebody of whom only an opt-out was known is placed anew, like a new customer."""
        if self.has_only_opt_out:
            self.has_only_opt_out, self.rungs, self.pending = False, {}, {}

    def last_paid(self):
        """Returns when the latest order that was ever paid was placed, or None."""
        return max((o.time for o in [*self.orders.values(), *self.left] if not o.has_failed), default=None)

    def paid_last_for(self, order):
        """Returns whether only an order that no longer counts shows when the customer last paid."""
        counted = [each.time for each in [*self.orders.values(), *self.left] if each.counts]
        return order.time == self.last_paid() and order.time not in counted


class Facts:
    """Every feature of one customer at one instant: what the rules read."""

    def __init__(self, customer, t, day, config, days):
        self.customer, self.t, self.day, self.config, self.rungs = customer, t, day, config, dict(customer.rungs)
        self.window_day, self.days = day, days
        self.counted = [order for order in customer.orders.values() if order.counts]
        times = [order.time for order in self.counted + customer.left]
        self.count = len(times)
        self.first, self.last = (min(times), max(times)) if times else (None, None)
        self.last_day = days.day(self.last) if times else None

    def moved(self, t, day):
        """The same customer at another instant, with no order leaving a window."""
        other = object.__new__(Facts)
        other.__dict__.update(self.__dict__)
        other.t, other.day = t, day
        return other

    def inside(self, window):
        return [order for order in self.counted if self.window_day - order.day < window]

    def minor(self, window):
        return sum(order.net for order in self.inside(window))

    def total_minor(self):
        return sum(order.net for order in self.counted + self.customer.left)

    def orders(self, window):
        return len(self.inside(window))

    def spend(self, window):
        return Fraction(self.minor(window), 10 ** self.config.exponent)

    def average_order(self, window):
        return self.spend(window) / self.orders(window) if self.orders(window) else 0

    def spend_total(self):
        return Fraction(self.total_minor(), 10 ** self.config.exponent)

    def orders_total(self):
        return self.count

    def recency(self):
        return None if self.last is None else max(0, self.day - self.last_day)

    def idle(self):
        return max(0, self.t - self.customer.last_event)

    def since_order(self):
        return None if self.last is None else max(0, self.t - self.last)

    def typical_gap(self):
        return None if self.count < 2 else Fraction(self.last - self.first, self.count - 1)

    def usual_gap(self):
        days = sorted({order.day for order in self.counted + self.customer.left})[-6:]
        gaps = sorted(later - day for day, later in zip(days, days[1:])) or [0]
        return None if len(self.counted + self.customer.left) < 2 else min(gaps[len(gaps) // 2], 4095) * 86_400_000

    def activity(self, half_life):
        return math.fsum(2.0 ** -((self.t - click) / half_life) for click in self.customer.clicks)

    def activity_trend(self):
        if not self.customer.clicks:
            return None
        short, long = self.config.half_lives
        newest = max(self.customer.clicks)
        rates = [click_rate(tuple(self.customer.clicks), h) for h in (short, long)]
        return rates[0] / rates[1] * 2.0 ** -((self.t - newest) * (1 / short - 1 / long))
