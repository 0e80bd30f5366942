"""Extends the playbook oracle with links, merges, moved orders and erasure, as `rfmd replay` applies them.

It never unites two states. It keeps every record of a customer, and after a merge it reads the old id's records again,
followed by the survivor's. Its workloads must be shorter than 400 days, so that no order is rolled up."""
import json
from collections import defaultdict
from copy import copy
from dataclasses import dataclass, replace

from customer import Customer, Facts
from events import Event, Rejected, instant
from identity import People
from oracle import stamp
from playbook import Playbook
from playbook_oracle import SKIPPED, WITHDRAWN, PlaybookOracle, Progress
from portrait_oracle import PortraitEvent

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
    customer_id: str
    updated_at: int


class IdentityOracle(PlaybookOracle):
    def __init__(self, given: dict) -> None:
        super().__init__(given)
        self.people = People(given.get("identity", {}))
        self.owners: dict[str, Owner] = {}
        # For each customer, their records with the clock at which each was read.
        self.records: dict[str, list[tuple[Event, int]]] = defaultdict(list)
        self.suspended: str | None = None
        self.deferred_cause: dict | None = None
        self.is_merge_decision = False

    def read(self, line: bytes) -> object:
        record = json.loads(line)
        if record["type"] in ("merge", "erase"):
            time = instant(record["occurred_at"]) if "occurred_at" in record else None
            return Request(record["type"], record["customer_id"], record.get("into"), record.get("also", []),
                           record.get("person", False), time, record.get("imported", False))
        event = super().read(line)
        if isinstance(event, Event):
            event.also = record.get("also", [])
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
            event.customer_id = owner.customer_id
        if not self._admits(event.customer_id, event):
            return
        survivor = self.people.survivor(event.customer_id)
        self.reached["event for an alias"] += survivor != event.customer_id
        event.customer_id = survivor
        if event.kind == "pending":
            self.reached["unpaid order with another id"] += bool(event.also)
            self._deliver(event, number)
            return
        linked = [name for name in event.also if self._link(name, survivor, event)]
        known = [name for name in linked if name in self.customers]
        self.reached["link of an unknown id"] += len(linked) - len(known)
        self.reached["link of a customer"] += len(known)
        if event.kind == "order" and "identity" in self.config.given and not is_stale:
            self._move_order(event, number)
        if known:
            self._join(known, survivor, event.backfill, (event, number))
        else:
            self._deliver(event, number)

    def _admits(self, name: str, event: Event) -> bool:
        is_order = event.kind == "purchase" or event.kind == "order" and not event.gone
        is_admitted = self.people.admits(name, event.time, is_order)
        if erasure := self.people.erasures.get(name):
            side = "before" if event.time <= erasure.cutoff else "after"
            self.reached["return after an erasure" if is_admitted else f"dropped {side} the cutoff"] += 1
        return is_admitted

    def _link(self, weaker: str, survivor: str, event: Event) -> bool:
        reason = self.people.reason_not_to_link(weaker, survivor)
        if reason or not self._admits(weaker, event):
            self.reached[f"no link: {reason or 'erased'}"] += 1
            return False
        self.people.merged_into[weaker] = survivor
        return True

    def _move_order(self, event: Event, number: int) -> None:
        owner = self.owners.get(event.order_id)
        previous = owner and self.people.survivor(owner.customer_id)
        self.owners[event.order_id] = Owner(event.customer_id, event.updated_at)
        if owner and previous != event.customer_id:
            gone = copy(event)
            gone.customer_id, gone.gone, gone.attributes, gone.dimensions = previous, True, {}, {}
            gone.event_id = event.order_id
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
            if time <= people.erasures[request.into].cutoff:
                if request.customer_id in people.merged_into:
                    raise Rejected("erases_alias")
                self._erase_person(old, people.erasures[request.into].cutoff)
                self.reached["late merge into an erased customer"] += 1
            return
        if old == survivor:
            self.reached["repeated merge"] += 1
            return
        if people.are_too_many(old, survivor):
            raise Rejected("limit_ids")
        self.reached["chain"] += len(people.ids(old)) > 1
        people.merged_into[old] = survivor
        people.targets_of_merges.add(survivor)
        self.reached[f"merge of {'a customer' if old in self.customers else 'an unknown id'}"] += 1
        if old in self.customers:
            self._join([old], survivor, request.backfill, None)
        elif not request.backfill:
            self._announce_merge(Customer(old), survivor)

    def _join(self, olds: list[str], name: str, backfill: bool, linking: tuple[Event, int] | None) -> None:
        """Applies the linking record, if there is one, and then decides once."""
        self.reached["new survivor"] += name not in self.customers
        self.reached["merge in backfill"] += backfill
        for customer in (self.customers[each] for each in [*olds, name] if each in self.customers):
            self.advance(customer, self.clock)
        open_warnings = {warning for old in olds for warning, episode in self.customers[old].episodes.items()
                         if episode.open and not episode.muted}
        self.suspended, self.deferred_cause = name, None
        if linking:
            self._deliver(*linking)
        has_orders = any(self.customers[old].orders for old in olds)
        cause = MERGE if has_orders else self.deferred_cause or MERGE
        self.reached["link of a customer without orders"] += cause != MERGE
        for old in olds:
            self._announce_departure(self.customers[old], name, backfill)
            self._unite(self.customers[old], self.customers.get(name) or Customer(name))
        self.suspended, self.is_merge_decision = None, cause == MERGE
        self._decide(self.customers[name], self.clock, cause, backfill)
        self.is_merge_decision = False
        self._reopen(open_warnings, self.customers[name])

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
        name, tags = survivor.id, self.portraits[survivor.id].tags
        records = self.records[old.id] + self.records[name]
        records += [(event, self.clock) for event in self._ties(old, survivor) + self._refusals(old, survivor)]
        self.reached["order under both ids"] += bool(old.orders.keys() & survivor.orders.keys())
        self.reached["refund that finds its order"] += any(
            refund.order_id in other.orders for one, other in ((old, survivor), (survivor, old))
            for refund, _ in one.waiting)
        progress = self.progress[name]
        for playbook, own in self.progress[old.id].items():
            progress[playbook].entry_times += own.entry_times
        self._remove(old.id)
        self._remove(name)
        self._read_again(records, name)
        joined = self.customers[name]
        joined.rungs, joined.pending, joined.episodes = survivor.rungs, survivor.pending, survivor.episodes
        self.progress[name], self.portraits[name].tags = progress, tags
        for warning, theirs in old.episodes.items():
            ours = joined.episodes.get(warning)
            is_later = ours is None or not ours.open and (ours.muted or ours.raised_at < theirs.raised_at)
            if is_later and not theirs.muted:
                joined.episodes[warning] = replace(theirs, open=False)

    def _reopen(self, names: set[str], survivor: Customer) -> None:
        """Opens, without an event, those of the old id's warnings that still hold but may not be raised again."""
        facts = self._facts(survivor, self.clock)
        for warning in self.config.warnings:
            if warning.name in names and not survivor.episodes[warning.name].open and warning.rule.holds(facts):
                survivor.episodes[warning.name].open = survivor.episodes[warning.name].muted = True
                self.reached["warning that stays open without an event"] += 1

    def _ties(self, old: Customer, survivor: Customer) -> list[Event]:
        """Returns the old id's updates that count and are as late as a `gone` of the survivor's, since they win."""
        winners = [copy(order.standing) for order_id, order in old.orders.items()
                   if order.standing and not order.standing.gone and (other := survivor.orders.get(order_id))
                   and other.updated_at == order.updated_at and other.standing.gone]
        for event in winners:
            event.attributes = {}
            self.reached["moved order that returns by a merge"] += 1
        return winners

    def _refusals(self, old: Customer, survivor: Customer) -> list[Event]:
        refused = {name: False for customer in (old, survivor)
                   for name, value in self.portraits[customer.id].consents().items() if value is False}
        if not refused:
            return []
        self.reached["refusal dated to the merge"] += 1
        event = PortraitEvent()
        event.kind, event.event_id, event.time, event.backfill = "profile", "", self.clock, False
        event.attributes = refused
        return [event]

    def _read_again(self, records: list[tuple[Event, int]], name: str) -> None:
        clock = self.clock
        for original, read_at in records:
            event, self.clock = copy(original), read_at
            event.customer_id = name
            vars(event).pop("feedback", None)
            self._deliver(event, 0)
        self.clock = clock

    def _remove(self, name: str) -> None:
        for table in (self.customers, self.portraits, self.progress, self.records):
            table.pop(name, None)

    # Erasure
    def _erase(self, request: Request) -> None:
        people = self.people
        if request.customer_id in people.merged_into and not request.is_person:
            raise Rejected("erases_alias")
        cutoff = max(self.clock, request.time or self.clock)
        further = [name for name in request.also if name not in people.merged_into and not people.is_ignored(name)]
        survivor = people.survivor(request.customer_id)
        self.reached["someone else's alias is spared"] += any(
            name in people.merged_into and people.survivor(name) != survivor for name in request.also)
        for name in [survivor, *further]:
            self._erase_person(name, cutoff)

    def _erase_person(self, survivor: str, cutoff: int) -> None:
        earlier = self.people.erasures.get(survivor)
        if earlier and earlier.returned_at is not None and cutoff <= earlier.cutoff:
            return
        if customer := self.customers.get(survivor):
            self.advance(customer, self.clock)
            self._end_playbooks(self._facts(customer, self.clock), "erased")
        self._remove(survivor)
        names = self.people.erase(survivor, cutoff)
        self.reached[f"erasure of {'a customer' if customer else 'an unknown id' if names else 'an erased id'}"] += 1
        self.reached["erasure with aliases"] += len(names) > 1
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

    def _start_wait(self, playbook: Playbook, own: Progress, facts: Facts) -> None:
        if self.is_merge_decision:
            self.reached["trigger that a merge does not fire"] += 1
        else:
            super()._start_wait(playbook, own, facts)
