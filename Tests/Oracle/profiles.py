"""Keeps every state of each customer's profile while an oracle runs (docs/events/profiles.md)."""
from collections import defaultdict
from dataclasses import dataclass
from typing import NamedTuple

from customer import Customer, Facts
from events import Event
from oracle import stamp
from playbook import Contact
from scores import SCORES


class CountedOrder(NamedTuple):
    """An immutable copy of an order, with what `Facts` reads of it."""
    time: int
    day: int
    net: int
    counts: bool = True


@dataclass
class State:
    """A profile from one change to the next. A removed customer has only `since`."""
    since: int
    fields: dict | None = None
    consents: dict | None = None
    # The consents that are explicit, not implied.
    explicit: set | None = None
    buyer: Customer | None = None
    has_only_opt_out: bool = False


def copy_of_orders(facts: Facts) -> Customer:
    known, left = ([CountedOrder(order.time, order.day, order.net) for order in orders]
                   for orders in (facts.counted, facts.customer.left))
    return Customer(facts.customer.id, orders=dict(enumerate(known)), left=left,
                    rolled_up_days=facts.customer.rolled_up_days)


class ProfileRecorder:
    """A mixin that must precede the oracle's class, so that it sees each decision when it is complete."""

    def __init__(self, given: dict) -> None:
        super().__init__(given)
        self.states: dict[str, list[State]] = defaultdict(list)
        # The ids that get a new state even if it looks the same.
        self.touched: set[str] = set()
        # For each survivor, the clock before and after each record that linked or merged an id into them.
        self.merges: dict[str, list[tuple[int, int]]] = defaultdict(list)
        self.marketing = Contact(given, self.days.zone)

    def profile(self, state: State, as_of: int) -> dict:
        facts = Facts(state.buyer, as_of, self.days.day(as_of), self.config, self.days)
        return {"customer_id": state.buyer.id, **state.fields, "orders_total": facts.count,
                "spend_total": self._money(facts.total_minor()), "currency": self.config.currency,
                "first_order": stamp(facts.first), "last_order": stamp(facts.last),
                "contactable": self.marketing.allows(state.consents, self.marketing.consents), "as_of": stamp(as_of),
                **self._scores(facts).get("scores", dict.fromkeys(SCORES))}

    def apply(self, record: object, number: int) -> None:
        clock, aliases = self.clock, self._aliases()
        super().apply(record, number)
        for _, survivor in self._aliases() - aliases:
            self.merges[survivor].append((clock or self.clock, self.clock))

    def _aliases(self) -> set[tuple[str, str]]:
        return set(self.people.merged_into.items()) if hasattr(self, "people") else set()

    def _decide(self, customer: Customer, t: int, cause: dict, backfill: bool = False) -> tuple | None:
        decision = super()._decide(customer, t, cause, backfill)
        # A merge defers the decision, but the survivor's events already show in their profile, if they have one.
        if customer.rungs:
            self._note(decision[0] if decision else self._facts(customer, t))
        return decision

    def _decide_after(self, customer: Customer, event: Event) -> None:
        if event.kind in ("purchase", "refund", "order"):
            self.touched.add(customer.id)
        super()._decide_after(customer, event)

    def _decide_after_late_total(self, customer: Customer, event: Event) -> None:
        self.touched.add(customer.id)
        super()._decide_after_late_total(customer, event)

    def _unite(self, old: Customer, survivor: Customer) -> None:
        super()._unite(old, survivor)
        self.touched.add(survivor.id)

    def _note(self, facts: Facts) -> None:
        customer, portrait = facts.customer, getattr(facts, "portrait", None)
        states = self.states[customer.id]
        fields = {**customer.rungs, "warnings": [name for name, episode in self._episodes(customer) if episode.open],
                  "tags": [name for name in self.config.tags if name in portrait.tags]}
        consents, explicit = (portrait.consents(), set(portrait.explicit_statements())) if portrait else ({}, set())
        old = states[-1] if states else State(facts.t)
        # Somebody of whom only an opt-out was known is placed anew, which is a change even if the rung is the same.
        if old.has_only_opt_out and not customer.has_only_opt_out:
            self.touched.add(customer.id)
        if customer.id in self.touched or (fields, consents, explicit) != (old.fields, old.consents, old.explicit):
            states.append(State(facts.t, fields, consents, explicit, copy_of_orders(facts), customer.has_only_opt_out))
        self.touched.discard(customer.id)

    def _remove(self, name: str) -> None:
        # The identity oracle also removes the survivor of a merge, but only to read their records again.
        states = self.states[name]
        if states and states[-1].buyer and name != getattr(self, "suspended", None):
            states.append(State(self.clock))
        super()._remove(name)


def with_profiles(oracle: type) -> type:
    return type(oracle.__name__, (ProfileRecorder, oracle), {})
