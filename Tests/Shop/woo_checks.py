"""Compares the WooCommerce shop's mails, problems and inputs with its ledger. Each check yields its disagreements."""

import collections
import json
import math
from collections.abc import Callable, Iterator

import delivery_checks
import profile_checks
import state_checks
from audit import Check
from woo_installation import WooInstallation
from woo_ledger import WooLedger

SOURCE, TILL = "webhooks.woocommerce", "shop.till"
PULLED = [SOURCE, TILL]
OPERATOR = "operator@shop.example"
TOP_TENTH = "spend_total > percentile(spend_total, 90)"


def win_backs(site: WooInstallation, ledger: WooLedger) -> Iterator[str]:
    """Every request is a mail, even if it repeats an id. The only other mail is the test of `rfmd add`."""
    mails = delivery_checks.taken(site, "mail", "events")
    found = collections.Counter(
        (json.loads(each["body"])["data"]["playbook"], each["customer"].lower()) for each in mails)
    if (tests := found.pop(("test", OPERATOR), 0)) != 1:
        yield f"the operator got {tests} tests, not 1"
    people = {person.email: person for person in ledger.people + ledger.erased}
    for mail in found.keys() | ledger.mails:
        if found[mail] != (wanted := int(mail in ledger.mails)):
            yield f"{people.get(mail[1], mail[1])} got {found[mail]} win-backs, not {wanted}"


def problem(alert: str | None) -> Callable[[WooInstallation, WooLedger], Iterator[str]]:
    """Returns a check that WooCommerce has this problem, or none, and that no other source has one."""

    def problems(site: WooInstallation, _: WooLedger) -> Iterator[str]:
        found = json.loads(site.run("rfmd status --json --config rfmd.yaml").splitlines()[0])["problems"]
        # Time passes only while rfmd is stopped, so each step of the story is an outage of its webhooks.
        outages = [each for each in found if each.startswith("rfmd may have missed webhooks")]
        if bool(outages) != site.has_missed_webhooks:
            yield f"at {site.time_of_day}, the status has the outages {outages}"
        found = [each for each in found if each not in outages]
        if [SOURCE in each for each in found] != ([True] if alert else []):
            yield f"at {site.time_of_day}, the status has the problems {found}"
        alerts = [each for each in json.loads(site.cockpit("/v1/overview"))["alerts"] if "input" in each]
        found = [(each["id"], each["input"]) for each in alerts]
        if found != ([(alert, SOURCE)] if alert else []):
            yield f"at {site.time_of_day}, Overview has {found}, not {alert}"

    return problems


def failing_pull(topic: str) -> Check:
    """Returns a check that this input's pull fails, and that the other one does not."""

    def failing_pulls(site: WooInstallation, _: WooLedger) -> Iterator[str]:
        status = site.execute("rfmd status --json --config rfmd.yaml")[1]
        if [each for each in PULLED if f"cannot fetch the orders of '{each}'" in status] != [topic]:
            yield f"at {site.time_of_day}, the status is {status}"

    return failing_pulls


def named_problems(*phrases: str) -> Check:
    """Returns a check that the status has these words."""

    def named(site: WooInstallation, _: WooLedger) -> Iterator[str]:
        status = site.execute("rfmd status --json --config rfmd.yaml")[1]
        yield from (f"the status lacks {phrase!r}: {status}" for phrase in phrases if phrase not in status)

    return named


def erased_from_now(site: WooInstallation) -> Check:
    """Returns a check that the pulled inputs get no further record of an erased person."""
    earlier = {(record.topic(), record.partition(), record.offset()) for record in site.topics.read(PULLED)}

    def erased_orders(site: WooInstallation, ledger: WooLedger) -> Iterator[str]:
        for record in site.topics.read(PULLED):
            if (record.topic(), record.partition(), record.offset()) not in earlier:
                text = record.value().decode().lower()
                yield from (f"an order of {each} is stored again" for each in ledger.erased if each.email in text)

    return erased_orders


TOTALS = [state_checks.purchases, state_checks.strangers, state_checks.consents, profile_checks.table]


def top_tenth(site: WooInstallation, ledger: WooLedger) -> Iterator[str]:
    """The tag with TOP_TENTH has the buyers who have spent more than nine tenths of the last year's buyers."""
    spend = {person.id: sum(sale.kept for sale in person.sales()) for person in ledger.buyers()}
    recent = sorted(spend[each.id] for each in ledger.buyers() if any(sale.days_ago < 365 for sale in each.sales()))
    threshold = recent[math.ceil(len(recent) * 9 / 10) - 1]
    tagged = {name for name, row in state_checks.customers(site).items() if "big" in row.get("tags", [])}
    for name in tagged ^ {name for name in spend if spend[name] > threshold}:
        yield f"{name} has spent {spend.get(name)} of {threshold}, and has the tag: {name in tagged}"


def tiers_from_now(site: WooInstallation) -> Check:
    """Returns a check that nobody's tier has changed, and that no downgrade has begun."""

    def announced() -> set[bytes]:
        return {record.value() for record in site.topics.read(["rfm.tier-changes", "rfm.pending-downgrades"])}

    before = announced()

    def same_tiers(*_: object) -> Iterator[str]:
        yield from (f"the reload caused {event}" for event in announced() - before if b'"kind":"version"' in event)

    return same_tiers
