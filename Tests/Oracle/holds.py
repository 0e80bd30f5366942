"""Holds (docs/development/details/language.md): an order that does not count keeps back downgrades and warnings
for a while."""
from dataclasses import dataclass

from scores import history_of


@dataclass
class PendingOrder:
    order_id: str
    time: int


def remember_pending_order(customer, event):
    """Keeps only the pending order that was placed last. On a tie, the later record wins."""
    earlier, latest = customer.pending_order, PendingOrder(event.order_id, event.time)
    if earlier and earlier.time > latest.time:
        earlier, latest = latest, earlier
    customer.pending_order = latest
    if earlier:
        customer.first_pending = first_after_payment(customer, [customer.first_pending, earlier.time])


def first_after_payment(customer, times):
    paid = customer.last_paid()
    return min((time for time in times if time is not None and (paid is None or time > paid)), default=None)


def first_unpaid(customer):
    """Returns when the first pending or failed order after the last paid one was placed, or None."""
    pending = [customer.first_pending, customer.pending_order and customer.pending_order.time]
    return first_after_payment(customer, pending + [o.time for o in customer.orders.values() if o.has_failed])


def drop_settled_order(customer):
    """Forgets the pending order once it is paid or cancelled."""
    if customer.pending_order and customer.pending_order.order_id in customer.orders:
        customer.pending_order = None


class Hold:
    """The `hold` of one ladder or warning. Its `length` is in milliseconds, and 0 holds nothing."""

    def __init__(self, length):
        self.length = length

    def pending_time(self, facts):
        """Returns when the pending order was placed, or None if it does not hold."""
        order = facts.customer.pending_order
        return self._if_holding(order and order.time, facts)

    def refunded_time(self, facts):
        """Returns when the latest cancelled or fully refunded order was placed, or None if it does not hold."""
        times = [order.time for order in facts.customer.orders.values() if not order.counts]
        return self._if_holding(max(times, default=None), facts)

    def ends(self, facts):
        """Returns the instants at which the orders that now hold stop doing so. It is empty if none holds."""
        times = (self.pending_time(facts), self.refunded_time(facts))
        return [self._end(time, facts) for time in times if time is not None]

    def second_facts(self, facts):
        """Returns the facts as if the last counted order had the date of the refunded one.

        Returns None if no refunded order holds, or if there is no counted order whose date could change."""
        time = self.refunded_time(facts)
        if time is None or facts.count == 0:
            return None
        other = facts.moved(facts.t, facts.day)
        # The model keeps the real order history, and sees only the shorter recency.
        other.history = history_of(facts)
        other.last, other.last_day = time, facts.days.day(time)
        return other

    def _if_holding(self, time, facts):
        if time is None or facts.last is not None and time <= facts.last:
            return None
        return time if self.length and facts.t < self._end(time, facts) else None

    def _end(self, time, facts):
        first = first_unpaid(facts.customer)
        return (time if first is None else min(time, first + self.length)) + self.length
