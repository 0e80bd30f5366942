"""Compares rfm.profiles, the PostgreSQL table and the lookup with the ledger. Each check yields its disagreements."""

import json
import urllib.parse
from collections.abc import Iterator

from installation import Installation
from ledger import Ledger
from processes import request
from state_checks import compare_purchases


def compare(profiles: dict[str, dict], ledger: Ledger) -> Iterator[str]:
    yield from compare_purchases(profiles, ledger)
    for person in ledger.people:
        profile = profiles.pop(person.id, None)
        if profile and profile["contactable"] != ledger.may_contact(person):
            yield f"{person} has contactable: {profile['contactable']}"
    yield from (f"{name} has a profile, but is no customer" for name in profiles)


def topic(site: Installation, ledger: Ledger) -> Iterator[str]:
    latest = {(each.key().decode(), each.partition()): each.value() for each in site.topics.read(["rfm.profiles"])}
    profiles = {name: json.loads(value) for (name, _), value in latest.items() if value}
    if len({name for name, _ in latest}) != len(latest):
        yield "a customer is in two partitions"
    yield from compare(profiles, ledger)


def table(site: Installation, ledger: Ledger) -> Iterator[str]:
    rows = map(json.loads, site.sql("SELECT to_json(p) FROM rfm_profiles p").splitlines())
    yield from compare({row["customer_id"]: row for row in rows}, ledger)


def lookup(site: Installation, ledger: Ledger) -> Iterator[str]:
    headers, profiles = {"Authorization": f"Bearer {(site.folder / 'checkout.token').read_text().strip()}"}, {}
    for person in ledger.people + ledger.erased:
        status, text = request(site.ports["cockpit"], f"/v1/profiles/{urllib.parse.quote(person.id)}", None, headers)
        if status == 200:
            profiles[person.id] = json.loads(text)
        elif status != 404:
            raise LookupError(f"the lookup answered {status}: {text}")
    yield from compare(profiles, ledger)


ALL = [topic, table, lookup]
