"""The shop's CRM is a webhook that gets actions with the customer's address. It is renamed during an outage.

No later kill, recount or restore may send it anything again."""

import collections
import json
import re
import shlex
import time
from collections.abc import Iterator

import shopify
import state_checks
from audit import Audit
from delivery_checks import taken
from installation import ERP_SECRET, Installation
from ledger import Ledger, Person
from processes import ROOT, request
from shop import Shop

DUE, WITHDRAWN = "rfm.action.due.v1", "rfm.action.withdrawn.v1"
MOVE = "rfmd deliver move crm NEW_NAME"


def crm_messages(site: Installation, ledger: Ledger) -> Iterator[str]:
    """Each owed message arrives exactly once. A withdrawal follows its action, with the same trial, id and address."""
    found, trials = collections.Counter(), {}
    for event in (json.loads(each["body"]) for each in taken(site, "crm", "events")):
        data = event["data"]
        found[event["type"], data["customer_id"], data.get("contacts", {}).get("email")] += 1
        if event["type"] == DUE:
            trials[data["customer_id"]] = data["trial"]
        elif trials.get(data["customer_id"]) != data["trial"]:
            yield f"{event['id']} withdraws no action that has arrived"
    for message in found.keys() | ledger.crm_messages:
        if found[message] != (wanted := int(message in ledger.crm_messages)):
            yield f"{message} arrived {found[message]} times, not {wanted}"


def reload(site: Installation, name: str, *new_playbooks: dict) -> str:
    """Gives the CRM this name, in its destination and in its playbooks."""
    settings = site.settings
    crm = {"name": name, "kind": "webhook", "url": f"http://{site.address('crm')}/hook/hush-token",
           "secrets": [ERP_SECRET], "contact": "email", "start": "earliest"}
    site.configure({
        "destinations": [each for each in settings["destinations"] if each["kind"] != "webhook"] + [crm],
        "playbooks": [each | {"to": name} if each["to"] == "crm" else each
                      for each in [*settings["playbooks"], *new_playbooks]]})
    return site.run("rfmd reload --config rfmd.yaml")


def call(
    site: Installation, shop: Shop, audit: Audit, playbook: str, count: int, pounds: int = 1, delay: int = 0
) -> list[Person]:
    """Starts a playbook in `delay` seconds, for new customers who have spent `pounds` today. All others spend more."""
    people = [shop.register(shop.guest()) for _ in range(count)]
    for person in people:
        person.story.append("cast")
        shop.buy(person, at=time.time() - 60, pence=pounds * 100)
    audit.only(state_checks.purchases)
    reload(site, "crm", {
        "name": playbook, "trigger": {"once": shopify.stamp(time.time() + delay)},
        "when": f"recency == 0 && spend_total == {pounds}", "on_order": "end", "holdout": "0%", "to": "crm"})
    return people


def expect(shop: Shop, audit: Audit, kind: str, people: list[Person]) -> None:
    shop.ledger.crm_messages |= {(kind, person.id, person.email) for person in people}
    audit.only(crm_messages)


def order_and_merge(shop: Shop, audit: Audit, person: Person) -> None:
    """The survivor has another address, under which the CRM would not find the action."""
    survivor = shop.register(shop.guest())
    shop.buy(person)
    # The later order's address wins the merge.
    shop.buy(survivor)
    shop.merge(person, survivor)
    expect(shop, audit, WITHDRAWN, [person])


def check_alert(site: Installation, count: int) -> None:
    """promtool evaluates the shipped rules as if the sender's present metric had lasted for ten minutes."""
    def samples() -> list[tuple[str, str]]:
        return re.findall(r"(?m)^(rfmd_deliver_orphaned_messages.*) (.+)", request(site.ports["sender"], "/metrics")[1])

    site.wait_for("the metric of orphaned messages", samples)
    labels = {"severity": "warning", "problem": "messages_orphaned", "destination": "crm"}
    alert = {"exp_labels": labels, "exp_annotations": {
        "summary": "messages wait for a destination that is not configured",
        "description": f"Messages waiting for crm: {count}. Restore the name, or run {MOVE} "
                       "or rfmd deliver discard crm --orphaned.",
        "runbook_url": "file:///usr/share/doc/rfmd/operate/monitor.md#RfmdDeliveryOrphaned"}}
    (site.folder / "alert.json").write_text(json.dumps({
        "rule_files": [f"{ROOT}/docs/alerts/rfmd.rules.yml"], "tests": [{
            "interval": "1m", "input_series": [{"series": name, "values": f"{value}x10"} for name, value in samples()],
            "alert_rule_test": [{"eval_time": "10m", "alertname": "RfmdDeliveryOrphaned", "exp_alerts": [alert]}]}]}))
    site.run(f"{shlex.quote(str(ROOT))}/.build/promtool/promtool test rules alert.json")


def withdraw(site: Installation, shop: Shop, audit: Audit) -> None:
    site.report.begin("Withdraw the action of a merged customer")
    site.set_webhook("crm")
    people = call(site, shop, audit, "first_call", 1)
    expect(shop, audit, DUE, people)
    order_and_merge(shop, audit, people[0])


def rename(site: Installation, shop: Shop, audit: Audit) -> None:
    site.report.begin("Rename a destination while messages wait")
    site.set_webhook("crm", faults=["fail"])
    people = call(site, shop, audit, "second_call", 3)
    site.wait_for("the CRM to fail every action", lambda: {person.id for person in people} <= {
        event["customer"] for each in site.received("crm") for event in each["events"]})
    outputs = {"the reload": reload(site, "sales"), "rfmd status": site.run("rfmd status --config rfmd.yaml")}
    site.report.add("rename", [
        f"{source} does not say: {words}" for source, output in outputs.items()
        for words in (f"warning: {len(people)} messages wait for 'crm'", MOVE) if words not in output])
    site.set_webhook("crm")
    check_alert(site, len(people))
    # The CRM works again, but nothing may arrive before the move.
    audit.only(crm_messages)
    site.run(f"{MOVE.replace('NEW_NAME', 'sales')} --config rfmd.yaml")
    expect(shop, audit, DUE, people)
    order_and_merge(shop, audit, people[0])
