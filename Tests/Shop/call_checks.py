"""A manager calls customers and writes notes, before these customers register, merge or are erased.

Every restart and restore must keep the notes with their person, and none may bring back those of an erased one."""

import json
import urllib.parse
from collections.abc import Iterator
from typing import NamedTuple

import state_checks
from audit import Audit
from edit_checks import AUTHOR, post
from installation import Installation
from ledger import Ledger, Person
from shop import Shop


class Called(NamedTuple):
    guest: Person
    duplicate: Person
    kept: Person
    leaver: Person

    def merge_and_erase(self, shop: Shop) -> None:
        """The leaver's notes are stored under a former id by the time of the erasure."""
        shop.register(self.guest)
        shop.merge(self.duplicate, self.kept)
        shop.redact(shop.register(self.leaver))


def call(site: Installation, shop: Shop, audit: Audit) -> Called:
    site.report.begin("Call customers")
    called = Called(shop.guest(), shop.register(shop.guest()), shop.register(shop.guest()), shop.guest())
    for person in called:
        person.story.append("cast")
        shop.buy(person)
    audit.only(state_checks.purchases)
    for person in called:
        for outcome in "no_answer", "will_order":
            person.notes.append(f"备注 {person.number}: {outcome}")
            post(site, "/v1/calls", {"done": True, "outcome": outcome, "note": person.notes[-1]}, id=person.id)
    return called


def notes(site: Installation, ledger: Ledger) -> Iterator[str]:
    for person in filter(lambda each: each.notes, ledger.people):
        calls = json.loads(site.cockpit(f"/v1/calls?id={urllib.parse.quote(person.id)}"))["calls"]
        found = sorted((each["note"], each["by"]) for each in calls)
        if found != [(note, AUTHOR) for note in sorted(person.notes)]:
            yield f"{person} has the calls {found}"
    stored = (site.path("cockpit", "folder") / "ticks.db").read_bytes()
    for person in ledger.erased:
        yield from (f"ticks.db still has '{note}' of {person}" for note in person.notes if note.encode() in stored)
