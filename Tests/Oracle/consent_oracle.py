"""Extends the identity oracle with refusals that travel between people and addresses (docs/consent.md)."""
from collections import defaultdict

from customer import Customer
from events import Event
from identity import address_of, plain
from identity_oracle import IdentityOracle
from ledger import Ledger
from portrait import Statement, latest_explicit

KEPT_ADDRESSES = 16


class ConsentOracle(IdentityOracle):
    def __init__(self, given: dict) -> None:
        super().__init__(given)
        # What a new customer begins with. Unlike `ledger`, it has no grant from before an erasure.
        self.inherited = Ledger()
        # The times of those grants, by id and consent. They still cancel the refusals before them.
        self.lifted_at: dict[tuple[str, str], int] = {}
        self.addresses: dict[str, list[str]] = defaultdict(list)

    def _addresses_in(self, texts: list) -> list[str]:
        found = [address for text in texts if text and (address := address_of(text))]
        return [address for address in dict.fromkeys(found) if not self.people.is_ignored(address)]

    def _given_by(self, event: Event) -> list[str]:
        return self._addresses_in([event.named_id, *event.also, *event.contacts])

    def _used_by(self, person: str) -> list[str]:
        names = self.people.ids(person)
        return self._addresses_in(names + [address for name in names for address in self.addresses.get(name, [])])

    def _users(self, address: str) -> set[str]:
        names = [address, *(name for name, own in self.addresses.items() if address in own)]
        names += [name for merge in self.people.merged_into.items() for name in merge if plain(name) == address]
        return set(map(self.people.survivor, names))

    def _read_feedback(self, record: dict) -> Event:
        event = super()._read_feedback(record)
        name, event.is_unsubscribe = event.customer_id, bool(event.attributes)
        # The spelling of an erased id is not new. Only the refusal of its record is kept (docs/erasure.md).
        is_erased = name in self.people.erasures and self.people.erasures[name].returned_at is None
        if event.attributes and name not in self.addresses and name not in self.people.merged_into and not is_erased:
            event.customer_id = plain(name)
            self.reached["unsubscribe in a new spelling"] += event.customer_id != name
        return event

    def _receive(self, event: Event, number: int) -> None:
        stated = self._explicit(event)
        if "identity" in self.config.given and (stated or event.kind != "pending"):
            self._spread(event, stated)
            self._learn_addresses(event)
        self._recall(event.customer_id)
        super()._receive(event, number)
        self.inherited.add(event.customer_id, stated)
        self._record(event.customer_id)

    def _drop(self, event: Event) -> None:
        super()._drop(event)
        refusals = {name: statement for name, statement in self._explicit(event).items() if not statement.value}
        event.customer_id = self.people.survivor(event.customer_id)
        self._spread(event, refusals)
        self._notify(event.customer_id, refusals, event, "refusal after an erasure")

    def _learn_addresses(self, event: Event) -> None:
        person, given = event.customer_id, self._given_by(event)
        if self.people.is_staff(event.named_id):
            self.reached["staff give a refused address"] += any(map(self.ledger.refusals, given))
            return
        if event.is_visit and event.kind == "click":
            return
        own = self.addresses[person]
        own += [address for address in given if address not in own]
        del own[:-KEPT_ADDRESSES]
        for address in given:
            refusals = {name: statement for name, statement in self.ledger.refusals(address).items()
                        if event.attributes.get(name) is not False or statement.time > event.time}
            self._notify(person, refusals, event, "refused address")

    def _spread(self, event: Event, stated: dict[str, Statement]) -> None:
        """Applies the statements to the addresses of the event and of its person, and to others who use them."""
        if not stated:
            return
        used = [] if self.people.is_staff(event.named_id) else self._used_by(event.customer_id)
        for address in dict.fromkeys(self._given_by(event) + used):
            self.ledger.add(address, stated)
            news = {name: each for name, each in stated.items() if not each.value}
            case = "shared address"
            if address == address_of(event.named_id):
                verb = "grant" if any(each.value for each in stated.values()) else "refusal"
                news, case = stated, f"{verb} by {'plain' if address == event.named_id else 'respelled'} address"
            for user in self._users(address) - {event.customer_id}:
                self._notify(user, news, event, case)
        self.ledger.add(event.customer_id, stated)

    def _notify(self, name: str, statements: dict[str, Statement], event: Event, case: str) -> None:
        if statements and isinstance(event, Event) and self._is_customer(name):
            self._move_clock(self.clock_after(event))
        self.ledger.add(name, statements)
        if not self._is_customer(name):
            statements = {consent: each for consent, each in statements.items()
                          if each.time >= self.lifted_at.get((plain(name), consent), each.time)}
        super()._notify(name, statements, event, case)
        self.inherited.add(name, statements)
        self._record(name)

    def _pass_on_refusals(self, old: str, survivor: str, record: object) -> None:
        for name in [old, *self.addresses.get(old, [])]:
            super()._pass_on_refusals(name, survivor, record)

    def _record(self, name: str) -> None:
        self.inherited.add(name, self.portraits[name].explicit_statements())

    def _recall(self, name: str) -> None:
        if name in self.customers:
            return
        for consent, statement in self.inherited.history(name).items():
            self.portraits[name].add_statement(consent, statement)

    def _unite(self, old: Customer, survivor: Customer) -> None:
        self._recall(survivor.id)
        super()._unite(old, survivor)
        self._record(survivor.id)

    def _refusals_after_erasure(self, names: list[str]) -> dict[str, Statement]:
        """docs/consent.md, "After an erasure": the latest refusal under any id stands, unless a later grant came from
        an id that had refused before."""
        said: dict[str, list[Statement]] = defaultdict(list)
        for name in names:
            for consent, statement in self.ledger.history(name).items():
                said[consent].append(statement)
        latest = {consent: latest_explicit(statements) for consent, statements in said.items()}
        return {consent: statement for consent, statement in latest.items() if not statement.value}

    def _erase_person(self, survivor: str, cutoff: int) -> None:
        names = self.people.ids(survivor)
        refusals = self._refusals_after_erasure(names)
        super()._erase_person(survivor, cutoff)
        self.reached["erasure of someone who refused"] += bool(refusals)
        for name in names:
            self.addresses.pop(name, None)
            self.ledger.add(name, refusals)
            self.inherited.add(name, refusals)
            self.lifted_at |= {(plain(name), consent): each.time
                               for consent, each in self.inherited.history(name).items() if each.value}
            self.inherited.histories[plain(name)] = self.inherited.refusals(name)
