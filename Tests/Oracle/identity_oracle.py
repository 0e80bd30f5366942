"""Extends the playbook oracle with links, merges, moved orders and erasure, as `rfmd replay` applies them.

It never unites two states. It keeps every record of a customer, and after a merge it reads the old id's records again,
followed by the survivor's. Its workloads must be shorter than 400 days, so that no order is rolled up."""
import json
from collections import defaultdict
from collections.abc import Callable
from copy import copy
from dataclasses import dataclass, replace

from contact_ledger import Ledger
from customer import Customer, Facts, cancels
from events import Event, Rejected, instant
from identity import People, address_of, plain
from oracle import UNPAID_KEEP, stamp
from playbook_oracle import SKIPPED, WITHDRAWN, PlaybookOracle

MERGED, ERASED = "rfm.customer.merged.v1", "rfm.customer.erased.v1"
MERGE = {"kind": "merge"}


@dataclass
class Request:
    """A `merge` or an `erase` event."""
    kind: str
    customer_id: str
    into: str | None
    also: list[str]
    is_person: bool
    time: int | None
    backfill: bool


@dataclass
class Owner:
    """The id that an order's newest update has named. It may be an alias, whose survivor has an erasure of its own."""
    customer_id: str
    updated_at: int


def is_order(event: Event) -> bool:
    return event.kind == "purchase" or event.kind == "order" and not event.gone


class IdentityOracle(PlaybookOracle):
    def __init__(self, given: dict) -> None:
        super().__init__(given)
        self.people = People(given.get("identity", {}), "visitors" in given)
        self.ledger = Ledger()
        self.owners: dict[str, Owner] = {}
        self.order_ids: set[str] = set()
        # The ids under which orders were placed.
        self.buyers: set[str] = set()
        # For each customer, their records with the clock at which each was read.
        self.records: dict[str, list[tuple[Event, int]]] = defaultdict(list)
        self.suspended: str | None = None
        self.deferred_cause: dict | None = None

    def read(self, line: bytes) -> object:
        record = json.loads(line)
        if record["type"] in ("merge", "erase"):
            time = instant(record["occurred_at"]) if "occurred_at" in record else None
            return Request(record["type"], record["customer_id"], record.get("into"), record.get("also", []),
                           record.get("person", False), time, record.get("imported", False))
        event = super().read(line)
        if isinstance(event, Event):
            event.named_id, event.also = event.customer_id, record.get("also", [])
            if "identity" in self.config.given and self.kinds.get("email") == "contact":
                names = [name for name in [event.named_id, *event.also] if not self.people.is_ignored(name)]
                event.named_address = next(filter(None, map(address_of, names)), None)
            event.contacts = [value for name, value in event.attributes.items() if self.kinds[name] == "contact"]
            is_personal = {"contact", "consent"} & {self.kinds[name] for name in event.attributes}
            if record.get("anonymous") and (is_personal or any(map(address_of, event.also))):
                event.call = "own"
            if record.get("anonymous") and self.people.has_visitors and event.kind in ("click", "profile"):
                event.is_visit, event.also = True, []
                event.attributes = {name: value for name, value in event.attributes.items()
                                    if event.kind != "click" or self.kinds[name] != "contact"}
        return event

    def apply(self, record: object, number: int) -> None:
        if isinstance(record, Request):
            try:
                (self._merge if record.kind == "merge" else self._erase)(record)
            except Rejected as rejection:
                self.rejected.append((number, str(rejection)))
                self.reached[str(rejection)] += 1
        elif isinstance(record, Event):
            self._route(record, number)
        else:
            super().apply(record, number)

    # Events
    def _route(self, event: Event, number: int) -> None:
        owner = self.owners.get(event.order_id) if event.kind in ("order", "refund") else None
        if event.kind == "order" and event.updated_at is None and "identity" in self.config.given:
            event.updated_at = max(self.clock or event.time, event.time, owner.updated_at + 1 if owner else event.time)
            self.reached["update without a time"] += 1
        is_stale = owner is not None and event.kind == "order" and event.updated_at < owner.updated_at
        if is_stale:
            named, owning = self.people.survivor(event.customer_id), self.people.survivor(owner.customer_id)
            self.reached["stale update for another owner"] += named != owning
        if owner and (is_stale or event.kind == "refund"):
            event.named_id = event.customer_id = owner.customer_id
        if not self._admits(event.customer_id, event):
            self._drop(event)
            return
        names_owner = event.kind == "order" and not is_stale
        if event.kind == "purchase":
            names_owner = event.order_id not in self.order_ids
            self.order_ids.add(event.order_id)
        if names_owner:
            self.buyers.add(event.named_id)
        survivor = self.people.survivor(event.customer_id)
        self.reached["event for an alias"] += survivor != event.customer_id
        event.customer_id = survivor
        self._move_clock(self.clock_after(event))
        if is_order(event) and self.people.erasure_of(event.named_id):
            self._pass_on_refusals(event.named_id, survivor, event)
        self.reached["visit of a customer"] += event.is_visit and self._is_customer(survivor)
        if event.kind == "pending":
            self.reached["unpaid order with another id"] += bool(event.also)
            self._share_with_guests(event, number)
            self._receive(event, number)
            return
        if is_order(event) and not address_of(event.named_id) and event.named_id not in event.also:
            self.people.accounts.add(event.named_id)
        linked = [name for name in event.also if self._link(name, survivor, event)]
        known = [name for name in linked if name in self.customers]
        self.reached["link of an unknown id"] += len(linked) - len(known)
        self.reached["link of a customer"] += len(known)
        if event.kind == "order" and "identity" in self.config.given and not is_stale:
            self._move_order(event, number)
        if linked:
            self._join(known, survivor, event, lambda: self._receive_after_links(event, number, linked))
        else:
            self._receive(event, number)

    def _share_with_guests(self, event: Event, number: int) -> None:
        for name in event.also:
            is_guest = address_of(name) and name in self.buyers and name not in self.people.merged_into
            if is_guest and name != event.customer_id and not self.people.is_erased(name, event.time):
                shared = copy(event)
                shared.customer_id, shared.attributes = name, {}
                self._deliver(shared, number)
                self.reached["unpaid order of a guest's account"] += 1

    def _drop(self, event: Event) -> None:
        is_before = event.time <= self.people.erasure_of(event.customer_id).cutoff
        self.reached[f"dropped {'before' if is_before else 'after'} the cutoff"] += 1

    def _receive_after_links(self, event: Event, number: int, linked: list[str]) -> None:
        """The refusals of the linked ids come first, so that a grant in the event can lift them."""
        for name in linked:
            self._pass_on_refusals(name, event.customer_id, event)
        self._receive(event, number)

    def _receive(self, event: Event, number: int) -> None:
        self._deliver(event, number)

    def _admits(self, name: str, event: Event) -> bool:
        time = self.clock_after(event) if getattr(event, "is_unsubscribe", False) else event.time
        is_admitted = self.people.admits(name, time, is_order(event))
        self.reached["return after an erasure"] += is_admitted and name in self.people.erasures
        return is_admitted

    def _pass_on_refusals(self, old: str, survivor: str, record: Event | Request) -> None:
        self._notify(survivor, self.ledger.refusals(old), record, "refusal of an alias")

    def _link(self, weaker: str, survivor: str, event: Event) -> bool:
        reason = "staff" if self.people.is_staff(event.named_id) else self.people.reason_not_to_link(weaker, survivor)
        if reason or not self._admits(weaker, event):
            self.reached[f"no link: {reason or 'erased'}"] += 1
            return False
        self.people.merged_into[weaker] = survivor
        return True

    def _move_order(self, event: Event, number: int) -> None:
        owner = self.owners.get(event.order_id)
        previous = owner and self.people.survivor(owner.customer_id)
        self.owners[event.order_id] = Owner(event.named_id, event.updated_at)
        if owner and previous != event.customer_id:
            gone = copy(event)
            gone.customer_id, gone.gone, gone.attributes, gone.dimensions = previous, True, {}, {}
            gone.event_id, gone.amount, gone.returned = event.order_id, 0, None
            self._deliver(gone, number)
            self.reached["moved order"] += 1

    def _deliver(self, event: Event, number: int) -> None:
        super().apply(event, number)
        if event.customer_id in self.customers:
            self.records[event.customer_id].append((event, self.clock))

    # Merges
    def _merge(self, request: Request) -> None:
        people, time = self.people, self.clock if request.time is None else request.time
        if people.is_erased(request.customer_id, time):
            self.reached["merge of an erased id"] += 1
            return
        old, survivor = people.survivor(request.customer_id), people.survivor(request.into)
        if people.is_erased(request.into, time):
            if time <= (cutoff := people.erasure_of(request.into).cutoff):
                if request.customer_id in people.merged_into:
                    raise Rejected("erases_alias")
                self._erase_spellings([old], max(cutoff, self.clock))
                self.reached["late merge into an erased customer"] += 1
            return
        if old == survivor:
            self.reached["repeated merge"] += 1
            return
        if people.are_too_many(old, survivor, is_explicit=True):
            raise Rejected("limit_ids")
        self.reached["chain"] += len(people.ids(old)) > 1
        people.merged_into[old] = survivor
        people.targets_of_merges.add(survivor)
        people.explicit_aliases.add(old)
        self.reached[f"merge of {'a customer' if old in self.customers else 'an unknown id'}"] += 1
        if old in self.customers:
            if old in self.visitors and not request.backfill:
                self._announce_merge(Customer(old), survivor)
            self._join([old], survivor, request, lambda: self._pass_on_refusals(old, survivor, request))
            return
        self._pass_on_refusals(old, survivor, request)
        if not request.backfill:
            self._announce_merge(Customer(old), survivor)

    def _join(self, olds: list[str], name: str, record: Event | Request, meanwhile: Callable[[], None]) -> None:
        """Calls `meanwhile` while the survivor is suspended, and then decides once."""
        backfill = record.backfill
        self.reached["new survivor"] += bool(olds) and name not in self.customers
        self.reached["merge in backfill"] += bool(olds) and backfill
        for customer in (self.customers[each] for each in [*olds, name] if each in self.customers):
            self.advance(customer, self.clock)
        open_warnings = {warning for old in olds for warning, episode in self.customers[old].episodes.items()
                         if episode.open and episode.announced_at}
        self.suspended, self.deferred_cause = name, None
        meanwhile()
        customers = [old for old in olds if old not in self.visitors]
        cause = self.deferred_cause or (MERGE if customers else {"kind": "event", "event_id": "unknown"})
        if any(not order.has_failed for old in customers for order in self.customers[old].orders.values()):
            cause = MERGE
        self.reached["link of a customer without orders"] += bool(customers) and cause != MERGE
        self.reached["visitor who logs in"] += len(olds) - len(customers)
        for old in olds:
            if old in customers:
                self._announce_departure(self.customers[old], name, backfill)
            self._unite(self.customers[old], self.customers.get(name) or Customer(name))
        self.suspended = None
        if name not in self.visitors:
            self._reopen(open_warnings, self.customers[name])
            self.reason_not_to_fire = "merge" if cause == MERGE else getattr(record, "reason_not_to_fire", None)
            self._decide(self.customers[name], self.clock, cause, backfill)
            self.reason_not_to_fire = None

    def _announce_departure(self, old: Customer, into: str, backfill: bool) -> None:
        facts = self._facts(old, self.clock)
        self._end_playbooks(facts, "merged")
        if backfill:
            return
        for ladder, pending in old.pending.items():
            if not pending.is_muted:
                fields = {"ladder": ladder, "from": old.rungs[ladder], "to": old.rungs[ladder],
                          "effective_at": stamp(pending.effective_at)}
                self._report(facts, MERGE, "rfm.downgrade.withdrawn.v1", fields, "merge")
        for warning in self.config.warnings:
            episode = old.episodes.get(warning.name)
            if episode and episode.open and not episode.muted:
                self._emit_warning(old, facts, MERGE, warning, "resolved", episode)
                self.reached["warning resolved by a merge"] += 1
        for tag in facts.portrait.tags:
            what = {"type": "rfm.tag.left.v1", "tag": tag}
            self._emit(old, facts, MERGE, self.config.tags[tag], what, {"tag": tag})
        self._announce_merge(old, into)

    def _announce_merge(self, old: Customer, into: str) -> None:
        self.decisions.append({"type": MERGED, "customer_id": old.id, "into": into, "rungs": dict(old.rungs),
                               "decided_at": stamp(self.clock)})

    def _end_playbooks(self, facts: Facts, reason: str) -> None:
        for name, own in self.progress[facts.customer.id].items():
            if own.action and own.action.arm and facts.t < own.action.expires_at:
                fields = {"playbook": name, "arm": own.action.arm.name, "reason": reason}
                self._report(facts, MERGE, WITHDRAWN, fields, reason)
            if own.wait and reason == "merged":
                fields = {"playbook": name, "reason": reason, "triggered_at": stamp(own.wait.triggered_at)}
                self._report(facts, MERGE, SKIPPED, fields, reason)

    def _unite(self, old: Customer, survivor: Customer) -> None:
        survivor.become_known()
        name, tags = survivor.id, self.portraits[survivor.id].tags
        records = self.records[old.id] + self.records[name]
        records += [(event, self.clock) for event in self._ties(old, survivor)]
        personal, is_anonymous = self._contacts_and_consents(old, survivor), self.portraits[name].is_anonymous
        self.reached["order under both ids"] += bool(old.orders.keys() & survivor.orders.keys())
        self.reached["refund that finds its order"] += any(
            refund.order_id in other.orders for one, other in ((old, survivor), (survivor, old))
            for refund, _ in one.waiting)
        progress = self.progress[name]
        for playbook, own in self.progress[old.id].items():
            progress[playbook].entry_times = sorted({*progress[playbook].entry_times, *own.entry_times})
            self.reached["wait that is taken over"] += bool(own.wait and not progress[playbook].wait)
            progress[playbook].wait = progress[playbook].wait or own.wait
        is_unpaid_visitor = old.id in self.visitors and (old.orders or old.pending_order) and not old.clicks
        stays_visitor = is_unpaid_visitor and not self._is_customer(name)
        self._remove(old.id)
        self._remove(name)
        self._read_again(records, name)
        for attribute, statements in personal.items():
            self.portraits[name].replace_statements(attribute, statements)
        self.portraits[name].is_anonymous = is_anonymous
        joined = self.customers[name]
        if stays_visitor:
            self.visitors[name] = self.clock + UNPAID_KEEP
        last = self._facts(joined, self.clock).last
        for wait in (own.wait for own in progress.values() if own.wait):
            if last is not None and last <= wait.triggered_at:
                wait.last_order = last
        joined.rungs, joined.pending, joined.episodes = survivor.rungs, survivor.pending, survivor.episodes
        self.progress[name], self.portraits[name].tags = progress, tags
        for warning, theirs in old.episodes.items():
            ours = joined.episodes.get(warning)
            if theirs.announced_at is None or ours and (ours.announced_at or 0) >= theirs.announced_at:
                continue
            if ours and ours.open:
                ours.announced_at, ours.order_day = theirs.announced_at, theirs.order_day
                self.reached["cooldown that an open warning takes over"] += 1
            else:
                joined.episodes[warning] = replace(theirs, open=False)

    def _contacts_and_consents(self, old: Customer, survivor: Customer) -> dict[str, list]:
        """Returns the survivor's statements about them after the merge."""
        return {name: self._handed_over(name, old, survivor) + self.portraits[survivor.id].statements[name]
                for name, kind in self.kinds.items() if kind in ("contact", "consent")}

    def _handed_over(self, name: str, old: Customer, _survivor: Customer) -> list:
        return self.portraits[old.id].statements[name]

    def _reopen(self, names: set[str], survivor: Customer) -> None:
        """Opens, without an event, those of the old id's warnings that still hold but may not be raised again."""
        facts = self._facts(survivor, self.clock)
        for warning in self.config.warnings:
            episode = survivor.episodes.get(warning.name)
            is_due = warning.name in names and not episode.open and warning.rule.holds(facts)
            if is_due and not self._may_raise_again(warning, episode, facts):
                episode.open = episode.muted = True
                self.reached["warning that stays open without an event"] += 1

    def _ties(self, old: Customer, survivor: Customer) -> list[Event]:
        """Returns the old id's updates that count and are as late as a removal from the survivor, since they win."""
        winners = [copy(order.standing) for order_id, order in old.orders.items()
                   if order.standing and not order.standing.gone and (other := survivor.orders.get(order_id))
                   and other.updated_at == order.updated_at and other.standing.gone and not cancels(other.standing)]
        for event in winners:
            event.attributes = {}
            self.reached["moved order that returns by a merge"] += 1
        return winners

    def _read_again(self, records: list[tuple[Event, int]], name: str) -> None:
        clock, reached = self.clock, self.reached.copy()
        for original, read_at in records:
            event, self.clock = copy(original), read_at
            event.customer_id = name
            # `_unite` hands the consents over. Read again, a lifted refusal would reach the survivor's address.
            event.attributes = {key: value for key, value in event.attributes.items() if self.kinds[key] != "consent"}
            vars(event).pop("feedback", None)
            self._deliver(event, 0)
            self.visitors.pop(name, None)
        self.clock, self.reached = clock, reached

    def _remove(self, name: str) -> None:
        super()._remove(name)
        self.records.pop(name, None)

    # Erasure
    def _erase(self, request: Request) -> None:
        people = self.people
        if people.aliases_spelled_like(request.customer_id) and not request.is_person:
            raise Rejected("erases_alias")
        cutoff = max(self.clock, request.time or self.clock)
        further = [name for name in request.also if name not in people.merged_into and not people.is_ignored(name)]
        survivor = people.survivor(request.customer_id)
        self.reached["someone else's alias is spared"] += any(
            name in people.merged_into and people.survivor(name) != survivor for name in request.also)
        named = map(people.survivor, people.aliases_spelled_like(request.customer_id))
        spelled = [name for name in people.merged_into.values() if plain(name) == plain(request.customer_id)]
        self._erase_spellings([survivor, *named, *map(people.survivor, spelled), *further], cutoff)

    def _erase_spellings(self, survivors: list[str], cutoff: int) -> None:
        """Erases these people, and then the other spellings of their addresses that are nobody's alias."""
        addresses = {address_of(name) for survivor in survivors for name in self.people.ids(survivor)} - {None}
        for name in dict.fromkeys(survivors):
            self._erase_person(name, cutoff)
        for name in sorted(addresses | {name for name in self.customers if plain(name) in addresses}):
            if name not in self.people.merged_into:
                self.reached["erasure of another spelling"] += name in self.customers
                self._erase_person(name, cutoff)

    def _erase_person(self, survivor: str, cutoff: int) -> None:
        earlier = self.people.erasures.get(survivor)
        if earlier and earlier.returned_at is not None and cutoff <= earlier.cutoff:
            return
        if customer := self.customers.get(survivor):
            self.advance(customer, self.clock)
            self._end_playbooks(self._facts(customer, self.clock), "erased")
        self.reached["erasure of a visitor"] += survivor in self.visitors
        self._remove(survivor)
        names = self.people.erase(survivor, cutoff)
        self.reached[f"erasure of {'a customer' if customer else 'an unknown id' if names else 'an erased id'}"] += 1
        self.reached["erasure with aliases"] += len(names) > 1
        self.buyers -= set(names)
        self.owners = {order: owner for order, owner in self.owners.items() if owner.customer_id not in names}
        self.decisions += [{"type": ERASED, "customer_id": name, "decided_at": stamp(self.clock)} for name in names]

    # Decisions
    def advance(self, customer: Customer, t: int) -> None:
        if customer.id != self.suspended:
            super().advance(customer, t)

    def _decide(self, customer: Customer, t: int, cause: dict, backfill: bool = False) -> tuple | None:
        if customer.id == self.suspended:
            self.deferred_cause = cause
            return None
        return super()._decide(customer, t, cause, backfill)
