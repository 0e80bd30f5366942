"""Extends the oracle with profile events, portraits, tags and the `consents` field (docs/rules/portraits.md)."""
import json
from contextlib import suppress
from copy import copy

import events
import portrait
from events import Digits, Event, Rejected, read_common_fields
from identity import plain
from oracle import Oracle
from portrait_values import IMPLIED, UNUSABLE, attribute_value, dimension_values

# The event id in the cause of a change that a refusal brings about apart from its record.
NO_EVENT = "unknown"


class PortraitEvent(Event):
    """An event that also has `attributes`, `dimensions` and an `action`. All hold only declared and usable values."""
    is_visit = False
    # The plain spelling of its `email`.
    address = None
    # With `identity`, the first address among the ids in its record.
    named_address = None
    # For an anonymous call with contacts or consents: "own", "alias" or "stranger".
    call = None


class PortraitOracle(Oracle):
    def __init__(self, given):
        super().__init__(given)
        self.kinds = given.get("attributes", {})
        self.portraits = portrait.Portraits(self.kinds)
        # For each tag event, the kind of input that caused it.
        self.triggers, self.trigger = [], None

    def read(self, line):
        outcome = super().read(line)
        if outcome is None:
            return None
        record, event = json.loads(line, parse_int=Digits, parse_float=Digits), PortraitEvent()
        given = self.config.given
        if isinstance(outcome, Event):
            for name in Event.__slots__:
                setattr(event, name, getattr(outcome, name, None))
        elif record["type"] == "profile" and self.kinds:
            event.kind, event.backfill = "profile", given.get("backfill", False) and record.get("imported") is True
            try:
                read_common_fields(record, event)
            except Rejected as rejection:
                return self._with_refusals(rejection, record)
        else:
            return self._with_refusals(outcome, record) if isinstance(outcome, Rejected) else outcome
        event.attributes = self._attributes(record)
        event.address = (email := event.attributes.get("email")) and plain(email)
        event.dimensions = {name: values for name in given.get("dimensions", [])
                            if (values := dimension_values(record.get(name)))}
        event.action = self._declared_action(record.get("action"))
        return event

    def _attributes(self, record):
        values = {name: attribute_value(name, self.kinds[name], raw)
                  for name, raw in record.get("attributes", {}).items() if name in self.kinds}
        only_implies = self.config.given.get("route") == "debezium"
        return {name: IMPLIED if value is True and only_implies and self.kinds[name] == "consent" else value
                for name, value in values.items() if value is not UNUSABLE}

    def _with_refusals(self, rejection, record):
        """Attaches the record's refusals, which count if it names a customer."""
        event = PortraitEvent()
        event.kind, event.time, event.attributes = "refusal", self.clock, self._attributes(record)
        event.backfill = self.config.given.get("backfill", False) and record.get("imported") is True
        with suppress(Rejected):
            event.customer_id = events.customer(record.get("customer_id"))
            rejection.refusal = event
            event.time = events.instant(events.text(record, "occurred_at"))
        return rejection

    def apply(self, record, number):
        super().apply(record, number)
        if (event := getattr(record, "refusal", None)) and event.time is not None:
            self._notify(event.customer_id, self._explicit(event), event, "refusal in a rejected record")

    def _declared_action(self, action):
        names = self.config.given.get("actions", [])
        return next((name for name in names if isinstance(action, str) and name.lower() == action.lower()), None)

    def _for_orders(self, event):
        """A directly read Debezium snapshot row emits no events, but changes its order as a live record does."""
        if self.config.given.get("route") == "debezium":
            event = copy(event)
            event.backfill = False
        return event

    def _creates_customer(self, event):
        """A visit under an alias counts for the survivor, which is not anonymous."""
        is_visitor = event.is_visit and event.named_id == event.customer_id
        return not is_visitor and super()._creates_customer(event)

    def _remove(self, name):
        """Keeps the id's refusals."""
        super()._remove(name)
        refusals = self.portraits[name].refusals()
        del self.portraits[name]
        for consent, statement in refusals.items():
            self.portraits[name].add_statement(consent, statement)

    def _statements(self, event):
        """Returns what the event says about each attribute. A grant that is not explicit counts like backfill."""
        said = {}
        for name, value in event.attributes.items():
            said[name] = own = portrait.Statement(value, event.time, event.kind == "profile", event.backfill)
            if self.kinds[name] != "consent" or value is False:
                continue
            own.address = getattr(event, "address", None)
            if value == portrait.PENDING:
                own.value, own.opt_in = None, value
                continue
            if name == portrait.CONSENT_BY_EMAIL:
                own.address = own.address or getattr(event, "named_address", None)
            if value is IMPLIED or value == portrait.CONFIRMED:
                own.value, own.is_backfill, own.opt_in = True, True, None if value is IMPLIED else value
            if value == portrait.CONFIRMED and event.kind == "order" and not event.backfill:
                own.time = max(own.time, event.updated_at or own.time)
        return said

    def _explicit(self, event):
        """Returns the event's explicit statements about consents."""
        return {name: statement for name, statement in self._statements(event).items()
                if self.kinds[name] == "consent" and statement.value is not None and portrait.is_explicit(statement)}

    def _apply_pending_order(self, event):
        super()._apply_pending_order(event)
        self._notify(event.customer_id, self._explicit(event), event, "refusal in an unpaid order")

    def _notify(self, name, statements, event, case):
        """Applies refusals, and grants that lift one, without creating a customer."""
        if not statements:
            return
        self.trigger = "refusal"
        customer, own = self.customers.get(name), self.portraits[name]
        if customer:
            self.advance(customer, self.clock)
        before = own.consents()
        for consent, statement in statements.items():
            if not statement.value or before[consent] is False:
                own.add_statement(consent, statement)
        if own.consents() != before:
            whom = "a visitor" if name in self.visitors else "a customer" if customer else "an unknown id"
            self.reached[f"{case}: {whom}"] += 1
            if customer:
                self._decide_now(customer, NO_EVENT, event.backfill)

    def _store(self, customer, event):
        values = {name: value for name, value in event.attributes.items() if value is not None and name != "email"}
        says_only_no = event.kind == "profile" and values and all(
            self.kinds[name] == "consent" and value is False for name, value in values.items())
        if not says_only_no:
            self.reached["record after only an opt-out"] += customer.has_only_opt_out
            customer.become_known()
        elif customer.id not in self.customers:
            customer.has_only_opt_out = True
        super()._store(customer, event)

    # Each handler returns whether the event was new, like the one that it overrides.
    def _profile(self, customer, event):
        return self._collect(customer, event, True)

    def _refund(self, customer, event):
        return self._collect(customer, event, super()._refund(customer, self._for_orders(event)))

    def _click(self, customer, event):
        is_new = super()._click(customer, event)
        if is_new and event.action:
            self.portraits[customer.id].clicks[event.action].append(event.time)
        return self._collect(customer, event, is_new)

    def _purchase(self, customer, event):
        previous = customer.orders.get(event.order_id)
        is_new = super()._purchase(customer, self._for_orders(event))
        if customer.orders.get(event.order_id) is not previous:
            # The order is new, or it was refunded and is paid again.
            merge = portrait.replace_values
        else:
            merge = portrait.add_values if self.config.add_lines else portrait.fill_in_values
        return self._collect(customer, event, is_new, self._merge_dimensions(customer, event, previous, merge))

    def _order(self, customer, event):
        previous = customer.orders.get(event.order_id)
        is_new = super()._order(customer, self._for_orders(event))
        merge = portrait.replace_values if is_new else portrait.fill_in_values
        return self._collect(customer, event, is_new, self._merge_dimensions(customer, event, previous, merge))

    def _merge_dimensions(self, customer, event, previous, merge):
        """Returns whether the order's values changed. An order that is rolled up has none."""
        order, dimensions = customer.orders.get(event.order_id), self.portraits[customer.id].dimensions
        if order is None:
            return False
        stored = dimensions.pop(previous, {})
        dimensions[order] = merge(stored, event.dimensions)
        return dimensions[order] != stored

    def _collect(self, customer, event, is_new, has_new_dimensions=False):
        """Applies the event's attributes. A duplicate that changes the portrait leads to a decision."""
        own = self.portraits[customer.id]
        before = dict(own.attributes)
        for name, statement in self._statements(event).items():
            if self.kinds[name] == "consent" and statement.value and not getattr(event, "address", None):
                statement.address = statement.address or own.address_in_id
                statement.has_stand_in = bool(statement.address) and not getattr(event, "call", None)
            own.add_statement(name, statement)
        self._count_consent_cases(event, own, before)
        if not is_new and (has_new_dimensions or any(before.get(n) != v for n, v in own.attributes.items())):
            self._decide_after_duplicate(customer, event)
        return is_new

    def _count_consent_cases(self, event, own, before):
        name = portrait.CONSENT_BY_EMAIL
        was, said = before.get(name), event.attributes.get(name)
        if (was, own.attributes.get(name)) == (True, None):
            self.reached["pending opt-in ends a grant" if said == portrait.PENDING else "new address ends a grant"] += 1
        elif was is None and own.attributes.get(name):
            self.reached["former address brings its grant back"] += said is None
            self.reached["confirmed opt-in"] += any(s.opt_in == portrait.PENDING for s in own.statements[name])

    def _decide_after_duplicate(self, customer, event):
        self.trigger = "duplicate"
        self._decide_now(customer, event.event_id, event.backfill)

    def _decide_after(self, customer, event):
        self.trigger = event.kind
        if event.kind != "profile":
            super()._decide_after(customer, event)
            return
        self._start_idle(customer, event)
        self._decide_now(customer, event.event_id, event.backfill)

    def _start_idle(self, customer, profile):
        """`first_seen` stays None until the customer's first other event, which then sets `last_event` afresh."""
        if customer.first_seen is None:
            customer.last_event = min(profile.time, customer.last_event or profile.time)

    def _facts(self, customer, t):
        facts = super()._facts(customer, t)
        facts.portrait = self.portraits[customer.id]
        return facts

    def _decide(self, customer, t, cause, backfill=False):
        facts, muting = super()._decide(customer, t, cause, backfill)
        tags = facts.portrait.tags
        for name, rule in self.config.tags.items():
            if rule.holds(facts) == (name in tags):
                continue
            tags ^= {name}
            if not self._is_muted(rule, muting):
                what = {"type": f"rfm.tag.{'entered' if name in tags else 'left'}.v1", "tag": name}
                self._emit(customer, facts, cause, rule, what, {"tag": name})
                self.triggers.append(self.trigger if cause["kind"] == "event" else "deadline")
        return facts, muting

    def _is_muted(self, rule, muting):
        return muting.covers(rule.named_ladders)

    def _emit(self, customer, facts, cause, rule, what, place):
        consents = facts.portrait.consents()
        super()._emit(customer, facts, cause, rule, {**what, "consents": consents} if consents else what, place)

    def _state(self, customer):
        """Leaves out the two times, because the docs do not say how a profile affects them in the state file."""
        state = super()._state(customer)
        del state["first_seen"]
        if customer.first_seen is None:
            del state["last_event"]
        return state
