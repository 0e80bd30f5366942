"""Extends the identity oracle with refusals that travel between people and addresses (docs/people/consent.md), and with
anonymous calls (docs/people/identity.md)."""
from collections import defaultdict
from dataclasses import replace

from contact_ledger import Ledger
from customer import Customer
from events import Event
from identity import address_of, plain
from identity_oracle import IdentityOracle
from portrait import Portrait, Statement, latest, latest_explicit, weakened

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
        # The spelling of an erased id is not new. Only the refusal of its record is kept (docs/people/erasure.md).
        # That ends when the person orders again, also under another spelling.
        is_erased = name in self.people.erasures and self.people.erasure_of(name).returned_at is None
        if event.attributes and name not in self.addresses and name not in self.people.merged_into and not is_erased:
            event.customer_id = plain(name)
            event.is_respelled = event.customer_id != name
            self.reached["unsubscribe in a new spelling"] += event.is_respelled
        return event

    def _admits(self, name: str, event: Event) -> bool:
        """An id that returns does not begin with a refusal that has been lifted. An address does, because the grant
        may be that of another account, which cannot agree for it."""
        erasure = self.people.erasure_of(name)
        is_return = erasure is not None and erasure.returned_at is None
        is_admitted = super()._admits(name, event)
        if is_admitted and is_return and name == event.customer_id and not address_of(name):
            for consent, grant in self.ledger.history(name).items():
                if grant.value and consent in self.inherited.history(name):
                    self.inherited.add(name, {consent: grant})
            self._erase_grants(name, erasure.cutoff)
        return is_admitted

    def _link(self, weaker: str, survivor: str, event: Event) -> bool:
        is_from_alias = getattr(event, "call", None) and event.named_id != survivor
        if is_from_alias and address_of(weaker) and address_of(weaker) not in self._used_by(survivor):
            self.reached["no link: address in an anonymous call"] += 1
            return False
        return super()._link(weaker, survivor, event)

    def _receive(self, event: Event, number: int) -> None:
        stated = self._explicit(event)
        if getattr(event, "call", None) and event.named_id != event.customer_id:
            stated = self._receive_from_alias(event, {name: each for name, each in stated.items() if not each.value})
        elif "identity" in self.config.given and (stated or event.kind != "pending"):
            self._spread(event, stated)
            self._learn_addresses(event)
        self._recall(event.customer_id)
        super()._receive(event, number)
        self.inherited.add(event.customer_id, stated)
        if getattr(event, "is_respelled", False):
            self.inherited.add(event.named_id, stated)
        self._record(event.customer_id)

    def _receive_from_alias(self, event: Event, refusals: dict[str, Statement]) -> dict[str, Statement]:
        """Returns the refusals that count for the account."""
        given = self._given_by(event)
        used = [] if self.people.is_staff(event.customer_id) else self._used_by(event.customer_id)
        event.call = "stranger" if given and used and not set(given) & set(used) else "alias"
        self.reached[f"anonymous call: {event.call}"] += 1
        if event.call == "alias":
            self._spread(event, refusals)
            return refusals
        for address in given:
            self._share(event, refusals, address)
        return {}

    def _statements(self, event: Event) -> dict[str, Statement]:
        said, call = super()._statements(event), getattr(event, "call", None)
        if call not in ("alias", "stranger"):
            return said
        if call == "stranger" and event.address != self.portraits[event.customer_id].address():
            return {}
        return {name: weakened(each) if self.kinds[name] == "consent" else each for name, each in said.items()
                if self.kinds[name] != "contact" and (self.kinds[name] != "consent" or each.value is False
                                                      or event.address)}

    def _collect(self, customer: Customer, event: Event, *outcome: bool) -> bool:
        call = getattr(event, "call", None)
        # A bare unsubscribe gives no contact or grant that could be a stranger's.
        gives_data = call == "own" and not getattr(event, "is_unsubscribe", False)
        if gives_data or call is None and any(getattr(event, "contacts", [])):
            self.portraits[customer.id].is_anonymous = call == "own"
        return super()._collect(customer, event, *outcome)

    def _handed_over(self, name: str, old: Customer, survivor: Customer) -> list[Statement]:
        theirs, own = self.portraits[old.id], self.portraits[survivor.id].address()
        if not theirs.is_anonymous:
            return theirs.statements[name]
        if self.kinds[name] == "contact":
            case = "no address" if not own else "the same address" if own == theirs.address() else "another address"
            self.reached[f"anonymous id joins an account with {case}"] += 1
            fills_gap = theirs.address() and (own == theirs.address() if own else self._is_newer(survivor, theirs))
            return [Statement(theirs.attributes[name], 0, False, False)] if fills_gap else []
        if own and own == theirs.address():
            return theirs.statements[name]
        return [*(each for consent, each in theirs.refusals().items() if consent == name),
                *(weakened(replace(each, address=each.address or theirs.address()))
                  for each in theirs.statements[name] if each.value is not False)]

    def _is_newer(self, account: Customer, visitor: Portrait) -> bool:
        """Returns whether the account has no order from before the visitor gave their address."""
        given_at = latest([each for each in visitor.statements["email"] if each.value]).time
        is_newer = not self._is_customer(account.id) or all(each.time >= given_at for each in account.orders.values())
        self.reached["sign-up that is newer than an account's order"] += not is_newer
        return is_newer

    def _drop(self, event: Event) -> None:
        super()._drop(event)
        refusals = {name: statement for name, statement in self._explicit(event).items() if not statement.value}
        event.customer_id = self.people.survivor(event.customer_id)
        if event.customer_id not in self.customers and refusals.keys() - self.ledger.refusals(event.customer_id).keys():
            self.reached["refusal after an erasure: an unknown id"] += 1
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
        given = self._given_by(event)
        for address in dict.fromkeys(given + used):
            self._share(event, {name: each for name, each in stated.items() if address in given or not each.address},
                        address)
        self._add_to_ledger(event.customer_id, stated, event, event.customer_id)

    def _share(self, event: Event, stated: dict[str, Statement], address: str) -> None:
        self.ledger.add(address, stated, is_own=self.people.survivor(address) == event.customer_id)
        news = {name: each for name, each in stated.items() if not each.value}
        case = "shared address"
        if address == address_of(event.named_id):
            verb = "grant" if any(each.value for each in stated.values()) else "refusal"
            news = {name: replace(each, address=address) if each.value else each for name, each in stated.items()}
            case = f"{verb} by {'plain' if address == event.named_id else 'respelled'} address"
        for user in sorted(self._users(address) - {event.customer_id}):
            self._notify(user, news, event, case, event.customer_id)

    def _add_to_ledger(self, name: str, statements: dict[str, Statement], event: Event, author: str) -> None:
        """Adds to the ledger. An address that refuses because it is someone's id makes its users refuse."""
        before = self.ledger.refusals(name)
        self.ledger.add(name, statements)
        news = {consent: each for consent, each in self.ledger.refusals(name).items()
                if consent not in before or each.time != before[consent].time}
        for address in self._addresses_in([name] if news else []):
            for user in sorted(self._users(address) - {name, author}):
                self._notify(user, news, event, "address that is a refuser's id", author)

    def _notify(self, name: str, statements: dict[str, Statement], event: Event, case: str,
                author: str | None = None) -> None:
        if statements and isinstance(event, Event) and self._is_customer(name):
            self._move_clock(self.clock_after(event))
        self._add_to_ledger(name, statements, event, author or name)
        if (erasure := self.people.erasure_of(name)) and erasure.returned_at is None:
            # If the id orders again, it begins with what the ledger holds then.
            return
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
        """The portrait of an id that is no customer may be out of date."""
        if name in self.customers:
            self.inherited.add(name, self.portraits[name].explicit_statements())

    def _recall(self, name: str) -> None:
        if name in self.customers:
            return
        history = self.inherited.history(name)
        for consent in self.portraits[name].consents():
            said = [history[consent]] if consent in history else []
            if said and said[0].value and (plain(name), consent) not in self.lifted_at:
                # The grant has lifted a refusal, so the person has opted out before.
                said.insert(0, Statement(False, 0, True, False))
            self.portraits[name].replace_statements(consent, said)

    def _unite(self, old: Customer, survivor: Customer) -> None:
        self._recall(survivor.id)
        super()._unite(old, survivor)
        self._record(survivor.id)

    def _statements_after_erasure(self, names: list[str]) -> dict[str, Statement]:
        """docs/development/details/consent.md, "After an erasure": the latest refusal under any id stands, unless
        a later grant came from an id that had refused before."""
        said: dict[str, list[Statement]] = defaultdict(list)
        for name in names:
            for consent, statement in self.ledger.own_history(name).items():
                said[consent].append(statement)
        return {consent: latest_explicit(statements) for consent, statements in said.items()}

    def _erase_person(self, survivor: str, cutoff: int) -> None:
        names = self.people.ids(survivor)
        kept = self._statements_after_erasure(names)
        refusals = {consent: statement for consent, statement in kept.items() if not statement.value}
        super()._erase_person(survivor, cutoff)
        self.reached["erasure of someone who refused"] += bool(refusals)
        for name in names:
            self.addresses.pop(name, None)
            self.ledger.add(name, kept)
            self.inherited.add(name, refusals)
            self._erase_grants(name, cutoff)

    def _erase_grants(self, name: str, cutoff: int) -> None:
        history = self.inherited.history(name)
        for consent, each in list(history.items()):
            if each.value and each.time <= cutoff:
                self.lifted_at[plain(name), consent] = history.pop(consent).time
