"""Extends the consent oracle with the orders of guests in an account's browser (docs/development/details/identity.md,
"Orders of guests"). It knows only native events, and not the further rules for a tracker."""
import json
import re
from collections import defaultdict

from consent_oracle import KEPT_ADDRESSES, ConsentOracle
from events import Event
from identity import address_of
from portrait_values import PLACEHOLDER_CONTACT


class GuestOracle(ConsentOracle):
    def __init__(self, given: dict) -> None:
        super().__init__(given)
        # For each id, the addresses with which it has linked a browser.
        self.logins: dict[str, list[str]] = defaultdict(list)
        # The ids that have given an address which is not among their own ids.
        self.givers: set[str] = set()
        # The ids that have given their addresses anonymously, so that these may be a stranger's.
        self.browsers: set[str] = set()
        self.guests: set[str] = set()
        self.visits: set[tuple[str, str]] = set()
        # For each purchase, the id for which it was first counted.
        self.buyer_of: dict[str, str] = {}

    def read(self, line: bytes) -> object:
        event, record = super().read(line), json.loads(line)
        if isinstance(event, Event):
            given = self._addresses_in([record.get("attributes", {}).get("email"), *event.contacts])
            real = (address for address in given if not re.fullmatch(PLACEHOLDER_CONTACT, address))
            event.is_anonymous, event.own_address = record.get("anonymous"), next(real, None)
            event.is_guest = False
        return event

    def _route(self, event: Event, number: int) -> None:
        address, name = event.own_address, event.named_id
        buyer = self.buyer_of.get(getattr(event, "order_id", ""))
        if buyer in self.guests and event.kind == "refund":
            event.named_id = event.customer_id = buyer
        elif buyer in self.guests and event.is_anonymous:
            self._give_to_guest(event, buyer)
        elif "identity" in self.config.given and address and not self.people.is_staff(name):
            if not event.is_anonymous:
                self._log_in(event, address)
            elif event.kind == "purchase" and self._is_stranger(event, address):
                self._give_to_guest(event, address)
        if event.kind == "purchase":
            self.buyer_of.setdefault(event.order_id, event.named_id)
        super()._route(event, number)

    def _is_stranger(self, event: Event, address: str) -> bool:
        browser = event.named_id
        if (address, browser) in self.visits:
            return True
        if (erasure := self.people.erasure_of(browser)) and event.time <= erasure.cutoff:
            return False
        names = self.people.ids(self.people.survivor(browser))
        noted = [each for name in names if name not in self.browsers
                 for each in self.addresses.get(name, []) + self.logins.get(name, [])]
        known = self._addresses_in(names + noted)
        return browser in self.people.merged_into and bool(known) and address not in known

    def _give_to_guest(self, event: Event, address: str) -> None:
        browser = event.named_id
        event.named_id = event.customer_id = address
        event.also, event.is_guest = [], True
        if self._admits(address, event):
            self.visits.add((address, browser))
            self.guests.add(address)
            self.reached["order of a guest in an account's browser"] += 1
            if account := self._account_of(address):
                event.customer_id, event.also = account, [address]

    def _log_in(self, event: Event, address: str) -> None:
        name = event.named_id
        links_browser = any(not address_of(each) and not self.people.is_ignored(each) for each in event.also)
        if not links_browser or address_of(name) or event.kind == "refund":
            return
        if address in self.logins[name] or not self._admits(name, event):
            return
        self.logins[name] = [*self.logins[name], address][-KEPT_ADDRESSES:]
        if address in self.guests and self._account_of(address):
            event.also = [address, *event.also]
            self.reached["guest who logs in"] += 1

    def _account_of(self, address: str) -> str | None:
        """Returns the only account that has logged in with the address, if the guest can be linked to it."""
        accounts = {self.people.survivor(name) for name, own in self.logins.items() if address in own}
        if len(accounts) != 1 or self.people.reason_not_to_link(address, *accounts):
            return None
        return accounts.pop()

    def _learn_addresses(self, event: Event) -> None:
        super()._learn_addresses(event)
        person = event.customer_id
        if self.people.is_staff(event.named_id):
            return
        if any(self.people.survivor(address) != person for address in self._given_by(event)):
            self.givers.add(person)
        is_account = person in self.people.accounts and not self.people.links_accounts
        has_given = person in self.givers or self.logins.get(person)
        if event.call and event.kind != "feedback" and has_given and not event.is_guest and not is_account:
            self.browsers.add(person)

    def _erase_person(self, survivor: str, cutoff: int) -> None:
        names = self.people.ids(survivor)
        super()._erase_person(survivor, cutoff)
        for name in names:
            self.logins.pop(name, None)
        self.givers -= set(names)
        self.browsers -= set(names)
        self.guests -= set(names)
