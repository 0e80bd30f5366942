"""Customers ring the shop, and whoever answers types their name or number in another spelling than Shopify's."""

import json
import time
import urllib.parse
from collections.abc import Iterator

import delivery_checks
import state_checks
from audit import Audit
from installation import Installation
from ledger import Ledger, Person
from shop import Shop


def caller(shop: Shop, name: tuple[str, str], phone: str, *spellings: str) -> Person:
    person = shop.guest()
    person.name, person.phone, person.spellings = name, phone, [*spellings, str(person.number)]
    person.story.append("cast")
    shop.buy(shop.register(person))
    return person


def add_callers(site: Installation, shop: Shop, audit: Audit) -> None:
    """Each caller is found once before the merge and the erasure."""
    caller(shop, ("José María", "Núñez"), "+442079460101", "jose nunez", "Nunez, Maria", "020 7946 0101")
    leaver = caller(shop, ("Søren", "Bækgaard"), "(020) 7946-0102", "soren", "+44 20 7946 0102")
    # After a merge, the later name and number win (docs/people/identity.md). Here they are those of the deleted
    # account.
    kept = caller(shop, ("Renée", "Martin"), "+442079460104")
    site.await_second_after(time.time())
    duplicate = caller(shop, ("Renée", "D'Arcy"), "+442079460103", "renee darcy", "0044 20 7946 0103")
    # The later address wins too, so Klaviyo must get the kept account's tier before the merge.
    audit.only(state_checks.purchases, search, delivery_checks.profiles)
    kept.name, kept.phone = duplicate.name, duplicate.phone
    shop.merge(duplicate, kept)
    shop.redact(leaver)


def search(site: Installation, ledger: Ledger) -> Iterator[str]:
    for person in ledger.people + ledger.erased:
        for text in person.spellings:
            rows = json.loads(site.cockpit(f"/v1/customers?q={urllib.parse.quote(text)}"))["rows"]
            found, wanted = [row["customer_id"] for row in rows], [] if person in ledger.erased else [person.id]
            if found != wanted:
                yield f"'{text}' finds {found}, not {wanted}"
