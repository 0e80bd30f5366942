"""An independent, slow and obvious rfmd: events in, every customer's state and every decision out.

It knows only the documents (docs/rules/language.md, docs/orders/inputs.md, docs/concepts/guarantees.md, and their
pages in docs/development/details), not the program. Each decision
recomputes every feature from the orders and clicks of the customer.
Event clock, one input, as `rfmd replay` runs."""
import argparse
import json
import sys
from collections import Counter
from copy import copy
from math import inf

from business_days import DAY, days_of, to_datetime
from configuration import configure
from customer import Customer, Dispute, Episode, Facts, Order, revises
from distance import distance, money
from events import Event, Rejected, Skipped, decode, instant
from holds import drop_settled_order, remember_pending_order
from instants import instants
from scores import count_rolled_up_day
from scoring_rules import next_daily_change
from stability import Muting

UNPAID_KEEP = 400 * DAY


class Oracle:
    """`apply` each line in order, then `advance_all`; `decisions` are what rfmd would have sent, in order."""

    def __init__(self, given):
        self.config = configure(given)
        self.days = days_of(self.config.zone)
        self.customers, self.clock = {}, None
        # For each id in `customers` that is only a visitor, the time at which it is forgotten.
        self.visitors = {}
        # Counts the cases that have occurred, so that a comparison can check what its workloads cover.
        self.reached = Counter()
        self.decisions = []
        # Whether the present record has changed its order although it is a duplicate.
        self.has_changed_order = False
        self.rejected, self.skipped, self.duplicates, self.accepted = [], [], [], 0

    def read(self, line):
        """An Event, or the Rejected or Skipped that came of it; None for an empty line."""
        try:
            return decode(line, self.config) if line.strip() else None
        except (Rejected, Skipped) as outcome:
            return outcome

    def clock_after(self, record):
        """The clock that this record will bring about; None while no record was accepted."""
        has_effect = isinstance(record, Event) and (record.kind != "pending" or self._keeps_pending(record))
        time = record.time if has_effect else self.clock
        return time if self.clock is None else max(self.clock, time)

    def apply(self, record, number):
        """What `read` made of line `number`, at its turn."""
        if isinstance(record, Rejected):
            self.rejected.append((number, str(record)))
        elif isinstance(record, Skipped):
            self.skipped.append(number)
        elif record is not None and record.kind == "pending":
            self.skipped.append(number)
            self._apply_pending_order(record)
        elif record is not None:
            self._apply_event(record, number)

    def _keeps_pending(self, event):
        return self._is_customer(event.customer_id) or bool(self.config.given.get("actions"))

    def _apply_pending_order(self, event):
        if not self._keeps_pending(event):
            return
        customer = self._look_up(event)
        if event.order_id not in customer.orders:
            remember_pending_order(customer, event)
            self._store(customer, event)
            self._decide_after(customer, event)
        self._keep_visitor(customer)

    def _look_up(self, event):
        """Moves the clock to the event, and returns its customer or visitor as of then, or a new one."""
        self._move_clock(self.clock_after(event))
        customer = self.customers.get(event.customer_id)
        if customer is None:
            return Customer(event.customer_id)
        self.advance(customer, self.clock)
        self._forget(customer)
        return customer

    def _move_clock(self, t):
        self.clock = t
        for name in [name for name, end in self.visitors.items() if end <= t]:
            self.reached["forgotten visitor"] += 1
            self._remove(name)

    def _remove(self, name):
        self.customers.pop(name, None)
        self.visitors.pop(name, None)

    def _is_customer(self, name):
        return name in self.customers and name not in self.visitors

    def _creates_customer(self, event):
        return not (event.kind == "pending" or event.kind == "order" and event.gone and not event.returned)

    def _store(self, customer, event):
        if self._creates_customer(event):
            self.reached["visitor who becomes a customer"] += self.visitors.pop(customer.id, None) is not None
        elif customer.id not in self.customers:
            self.visitors[customer.id] = None
            self.reached[f"new visitor: {event.kind}"] += 1
        self.customers[customer.id] = customer
        self._keep_visitor(customer)

    def _keep_visitor(self, customer):
        if customer.id in self.visitors:
            is_unpaid = customer.orders or customer.pending_order
            self.visitors[customer.id] = self.clock + (UNPAID_KEEP if is_unpaid else self.config.visitor_keep)

    def _apply_event(self, event, number):
        customer = self._look_up(event)
        only_refunds = bool(customer.waiting) and not (customer.orders or customer.left or customer.clicks)
        self.has_changed_order = False
        if not getattr(self, "_" + event.kind)(customer, event):
            self.duplicates.append(number)
            if customer.id in self.visitors and self._creates_customer(event):
                self._store(customer, event)
                self._decide_now(customer, event.event_id, event.backfill)
            if self.has_changed_order:
                self._decide_after_late_total(customer, event)
            self._keep_visitor(customer)
            return
        self.accepted += 1
        self._store(customer, event)
        drop_settled_order(customer)
        if only_refunds and event.kind in ("purchase", "order"):
            customer.last_event = event.time
        self._decide_after(customer, event)

    def _decide_after(self, customer, event):
        if customer.first_seen is None:
            customer.first_seen = customer.last_event = event.time
        customer.first_seen = min(customer.first_seen, event.time)
        if event.kind != "refund":
            customer.last_event = max(customer.last_event, event.time)
        self._decide_now(customer, event.event_id, event.backfill)

    def _decide_after_late_total(self, customer, event):
        self.reached["late refunded total"] += 1
        drop_settled_order(customer)
        self._decide_now(customer, event.event_id, event.backfill)

    def _decide_now(self, customer, event_id, backfill):
        if customer.id not in self.visitors:
            self._decide(customer, self.clock, {"kind": "event", "event_id": event_id}, backfill)

    def advance_all(self, t):
        self.clock = t
        for customer in self.customers.values():
            self.advance(customer, self.clock)

    def advance(self, customer, t):
        """Decides at every instant up to `t` at which anything of this customer can change."""
        while customer.id not in self.visitors and (due := self._next_instant(customer, t)) <= t:
            self._decide(customer, due, {"kind": "deadline", "due": stamp(due)})

    # What an event does. Each says whether it was no duplicate.
    def _forget(self, customer):
        """At the clock: 400 days after an order was placed and read last only what it came to is kept; refunds wait as long."""
        for order_id in [i for i, o in customer.orders.items() if not self._is_known(max(o.time, o.read))]:
            if self.config.given.get("actions") and customer.paid_last_for(customer.orders[order_id]):
                continue
            order = customer.orders.pop(order_id)
            if order.counts:
                customer.left.append(order)
                count_rolled_up_day(customer, order)
        customer.waiting = [(r, read) for r, read in customer.waiting if self._is_known(max(r.time, read))]
        known = customer.orders.keys() | {refund.order_id for refund, _ in customer.waiting}
        customer.ids = {key for key in customer.ids if key[1] in known}

    def _is_known(self, since):
        """Days are those of UTC; where a window is longer, orders are known for three days longer than that."""
        return self.clock // DAY - since // DAY < max(400, self.config.longest_window + 3)

    def _again(self, customer, event):
        """Was this id given to this order before?"""
        key = (event.kind, event.order_id, event.event_id)
        if key in customer.ids:
            return True
        customer.ids.add(key)
        return False

    def _purchase(self, customer, event):
        order = customer.orders.get(event.order_id)
        if order is None:
            return self._new_order(customer, event)
        order.read = self.clock
        if self.config.add_lines and self._again(customer, event) or order.standing is not None:
            return False
        is_new = (order.all_back if self.config.add_lines
                  else event.event_id != event.order_id and event.time > order.time)
        if not order.counts and is_new and event.time > order.last_refund:
            # All of it went back, and it was paid again.
            order = customer.orders[event.order_id] = Order(self.config, event, self.clock)
        elif not self.config.add_lines:
            return False
        order.add_line(event, self.days)
        return True

    def _new_order(self, customer, event):
        if self._was_forgotten(customer, event):
            return False
        if self.config.add_lines:
            self._again(customer, event)
        order = customer.orders[event.order_id] = Order(self.config, event, self.clock)
        order.add_line(event, self.days)
        self._end_waiting(customer, order, event.order_id)
        return True

    @staticmethod
    def _was_forgotten(customer, event):
        """It lies among those that were forgotten, and so is one of them that is told once more."""
        times = [order.time for order in customer.left]
        return bool(times) and not event.backfill and min(times) <= event.time <= max(times)

    @staticmethod
    def _end_waiting(customer, order, order_id):
        for refund in [r for r, _ in customer.waiting if r.order_id == order_id]:
            order.add_refund(refund, has_waited=True)
        customer.waiting = [(r, read) for r, read in customer.waiting if r.order_id != order_id]

    def _order(self, customer, event):
        order = customer.orders.get(event.order_id)
        if order is None:
            if self._was_forgotten(customer, event):
                return False
            order = customer.orders[event.order_id] = Order(self.config, event, self.clock)
            self._end_waiting(customer, order, event.order_id)
        order.read = self.clock
        before = order.updated_at
        updated_at = event.updated_at
        if updated_at is None:
            updated_at = self.clock if before is None else max(self.clock, before)
        after = order.updated(event, updated_at, self.days)
        if after is not None:
            vars(order).update(vars(after))
        elif order.updated_at is not None:
            was = (order.net, order.counts, order.has_failed)
            order.note_outdated(event)
            self.has_changed_order = was != (order.net, order.counts, order.has_failed)
        return after is not None

    def _refund(self, customer, event):
        order = customer.orders.get(event.order_id)
        key, is_known = (event.order_id, event.event_id), self._again(customer, event)
        dispute = customer.disputes[key] = customer.disputes[key] if is_known else Dispute()
        is_first_loss = dispute.add(event)
        repeated_at = min(dispute.losses, default=-inf) if event.amount == 0 else -inf
        if is_known:
            if order is not None:
                return order.revise_refund(event, repeated_at, is_first_loss)
            revised = [(r, read) for r, read in customer.waiting if revises(event, r.time, r.amount, is_first_loss)
                       and (r.order_id, r.event_id) == (event.order_id, event.event_id)]
            if not revised:
                return False
            if revised[0][0].amount and repeated_at > event.time:
                again = copy(revised[0][0])
                again.time = repeated_at
                customer.waiting[customer.waiting.index(revised[0])] = (again, revised[0][1])
                return True
            customer.waiting.remove(revised[0])
        if order is not None:
            order.add_refund(event)
        else:
            event.is_doubtful = not event.backfill
            customer.waiting.append((event, self.clock))
        return True

    def _click(self, customer, event):
        if self.config.click_dedup:
            before = customer.click_ids.get(event.event_id)
            if before is not None and self.clock - before < self.config.click_dedup:
                return False
            customer.click_ids[event.event_id] = self.clock
        customer.clicks.append(min(event.time, self.clock))
        return True

    # Decisions
    def _facts(self, customer, t):
        return Facts(customer, t, self.days.day(t), self.config, self.days)

    def _decide(self, customer, t, cause, backfill=False):
        facts, muting = self._facts(customer, t), Muting(backfill)

        def announce(verb, effective_at, fields):
            what = {"type": f"rfm.downgrade.{verb}.v1", **fields, "effective_at": stamp(effective_at)}
            self._emit(customer, facts, cause, None, what, None)

        for ladder in self.config.ladders:
            place, muted = ladder.stability.settle(customer, facts, muting, announce)
            rung, rule = ladder.rungs[place]
            if customer.rungs.get(ladder.name) != rung and not muted:
                left = customer.rungs.get(ladder.name)
                from_rule = next((r and r.text for name, r in ladder.rungs if name == left), None)
                what = {"type": f"rfm.{ladder.name}.changed.v1", "from": left, "to": rung, "from_rule": from_rule,
                        "distance": distance(facts, ladder.rungs, place), **ladder.stability.fields(place)}
                self._emit(customer, facts, cause, rule, what, {"ladder": ladder.name, "rung": rung})
            customer.rungs[ladder.name] = facts.rungs[ladder.name] = rung
        for warning in self.config.warnings:
            holds, episode = warning.rule.holds(facts), customer.episodes.get(warning.name)
            is_open = episode is not None and episode.open
            muted = muting.covers(warning.rule.named_ladders)
            is_due = holds and not is_open and not warning.hold.ends(facts)
            if is_due and (episode is None or self._may_raise_again(warning, episode, facts)):
                customer.episodes[warning.name] = episode = Episode(t, True, muted, self._paid_day(facts))
                if not muted:
                    episode.announced_at = t
                    self._emit_warning(customer, facts, cause, warning, "raised", episode)
            elif is_open and not holds:
                episode.open = False
                if muted and episode.announced_at is None:
                    del customer.episodes[warning.name]
                elif not (muted or episode.muted):
                    self._emit_warning(customer, facts, cause, warning, "resolved", episode)
        customer.now = t
        customer.instants = [] if cause["kind"] == "event" else [i for i in customer.instants if i > t]
        return facts, muting

    @staticmethod
    def _paid_day(facts):
        paid = facts.customer.last_paid()
        return None if paid is None else facts.days.day(paid)

    def _may_raise_again(self, warning, episode, facts):
        day = self._paid_day(facts)
        has_ordered = day is not None and (episode.order_day is None or day > episode.order_day)
        if warning.once_per_silence and not has_ordered:
            return False
        return episode.announced_at is None or facts.t >= episode.announced_at + warning.cooldown

    def _emit_warning(self, customer, facts, cause, warning, verb, episode):
        what = {"type": f"rfm.churn.warning.{verb}.v1", "warning": warning.name, "severity": warning.severity,
                "raised_at": stamp(episode.raised_at)}
        self._emit(customer, facts, cause, warning.rule, what, {"warning": warning.name})

    def _emit(self, customer, facts, cause, rule, what, place):
        values = {"recency": facts.recency(), **self._windows(facts)}
        self.decisions.append({
            "customer_id": customer.id, **what, **self._scores(facts), "values": values, "cause": cause,
            **({"rule": {**place, "expression": rule and rule.text}} if place else {}), "decided_at": stamp(facts.t)})

    def _next_instant(self, customer, limit):
        if not customer.instants:
            views = self._views(customer)
            found = {i for facts in views for i in instants(facts, self.config, self.days)}
            ends = [end for hold in self.config.holds for end in hold.ends(views[0]) if end < max(found)]
            customer.instants = sorted(found.union(ends))
        ends = [(episode.announced_at or episode.raised_at) + warning.cooldown for warning in self.config.warnings
                if (episode := customer.episodes.get(warning.name)) is not None and not episode.open]
        ends += [pending.effective_at for pending in customer.pending.values()]
        due = min([end for end in ends if end > customer.now] + customer.instants)
        if not self.config.daily_rules:
            return due
        return min(due, *(next_daily_change(facts, self.days, min(due, limit)) for facts in self._views(customer)))

    def _views(self, customer):
        """The real facts, followed by those of the second evaluation if a refunded order holds a ladder."""
        facts = self._facts(customer, customer.now)
        longest = max((ladder.stability.hold for ladder in self.config.ladders), key=lambda hold: hold.length)
        second = longest.second_facts(facts)
        return [facts, second] if second else [facts]

    # What is written
    def state_lines(self):
        """The state file: every customer at the clock, sorted by the bytes of his id."""
        ordered = sorted(self.customers.values(), key=lambda customer: customer.id.encode())
        return [json.dumps(self._state(c), ensure_ascii=False, separators=(",", ":")) for c in ordered
                if c.id not in self.visitors]

    def _state(self, customer):
        facts = self._facts(customer, self.clock)
        pending = {ladder.name: stamp(customer.pending[ladder.name].effective_at) for ladder in self.config.ladders
                   if ladder.name in customer.pending}
        return {
            "customer_id": customer.id, **customer.rungs, "recency": facts.recency(),
            "orders_total": facts.orders_total(), "spend_total": self._money(facts.total_minor()),
            **self._windows(facts), "first_seen": stamp(customer.first_seen),
            "last_event": stamp(customer.last_event), "last_order": stamp(facts.last),
            "warnings": [name for name, episode in self._episodes(customer) if episode.open], **self._scores(facts),
            **({"pending_downgrades": pending} if any(x.stability.grace for x in self.config.ladders) else {})}

    def _scores(self, facts):
        return {"scores": self.config.scorer.report(facts)} if self.config.has_scores else {}

    def _episodes(self, customer):
        return [(w.name, customer.episodes[w.name]) for w in self.config.warnings if w.name in customer.episodes]

    def _windows(self, facts):
        windows = self.config.windows
        return {"orders": {f"{w}d": facts.orders(w) for w in windows},
                "spend": {f"{w}d": self._money(facts.minor(w)) for w in windows}}

    def _money(self, minor):
        return money(minor, self.config.exponent)


def stamp(ms):
    """RFC 3339 UTC with milliseconds; None stays None."""
    return None if ms is None else to_datetime(ms).strftime("%Y-%m-%dT%H:%M:%S.") + f"{ms % 1000:03}Z"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--config", required=True, help="JSON, see configuration.py")
    parser.add_argument("--until", help="an RFC 3339 time")
    parser.add_argument("--state", help="write the state of every customer here")
    parser.add_argument("events", help="NDJSON in the native format")
    arguments = parser.parse_args()
    with open(arguments.config, encoding="utf-8") as file:
        oracle = Oracle(json.load(file))
    with open(arguments.events, "rb") as file:
        for number, line in enumerate(file, 1):
            oracle.apply(oracle.read(line), number)
    if oracle.clock is not None:
        oracle.advance_all(max(oracle.clock, instant(arguments.until) if arguments.until else oracle.clock))
    for decision in oracle.decisions:
        print(json.dumps(decision, ensure_ascii=False))
    for number, reason in oracle.rejected:
        print(json.dumps({"line": number, "reason": reason}), file=sys.stderr)
    if arguments.state:
        with open(arguments.state, "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in oracle.state_lines())


if __name__ == "__main__":
    main()
