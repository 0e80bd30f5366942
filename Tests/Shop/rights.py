"""Customers write to the shop, whose owner answers in the cockpit, through the routes that the page uses."""

import json
import urllib.parse
from collections.abc import Iterator

import trade
from audit import Audit
from delivery_checks import taken
from installation import Installation
from ledger import Ledger
from processes import request
from shop import Shop


def call(site: Installation, path: str, body: dict | None = None) -> dict:
    """A client of the socket may do what an owner may."""
    data = None if body is None else json.dumps(body).encode()
    status, text = request(site.path("cockpit", "socket"), f"/v1/customer/{path}", data)
    if status not in (200, 204):
        raise LookupError(f"{path} got {status}: {text}")
    return json.loads(text or "{}")


def search(site: Installation, text: str) -> list[str]:
    answer = json.loads(site.cockpit("/v1/customers?" + urllib.parse.urlencode({"q": text})))
    return [row["customer_id"] for row in answer["rows"]]


def hear_from_strangers(site: Installation, shop: Shop, audit: Audit) -> None:
    """Two people opt out before the shop knows anything else of them. Only one of them orders later."""
    site.report.begin("Two strangers opt out")
    stranger, buyer = shop.guest(), shop.guest()
    for person in stranger, buyer:
        person.registered = True
        person.story.append("cast")
        shop.opt_out_by_trait(person)
    site.wait_for("the search to find them", lambda: all(search(site, each.id) for each in (stranger, buyer)))
    shop.buy(buyer)

    def silence_about_strangers(site: Installation, _: Ledger) -> Iterator[str]:
        events = (json.loads(each["body"]) for each in taken(site, "erp", "events"))
        moved = {each["data"]["customer_id"] for each in events if each["type"] == "rfm.tier.changed.v1"}
        if stranger.id in moved:
            yield f"the webhook got a tier of {stranger}"
        if buyer.id not in moved:
            yield f"the webhook got no tier of {buyer}"

    audit.checks.append(silence_about_strangers)


def hand_out_data(site: Installation, shop: Shop) -> None:
    site.report.begin("A download in the cockpit")
    shop.log_in(person := trade.someone(shop), cookie := shop.browse())
    site.wait_for("the search to find the cookie's owner", lambda: search(site, cookie) == [person.id])
    data = call(site, "data?" + urllib.parse.urlencode({"id": person.id}))
    found = data["state"]["orders_total"], data["profile"]["contacts"]["email"], cookie in str(data["linked_ids"])
    if found != (len(person.sales()), person.email, True):
        site.report.add("download", [f"the data of {person.id} has the orders, the address and the cookie {found}"])


def answer_requests(site: Installation, shop: Shop) -> None:
    """The audits after every later kill, recount and restore must still find the opt-out and the erasure."""
    site.report.begin("An opt-out and an erasure in the cockpit")
    shop.note_refusal(person := trade.someone(shop), "opted out in the cockpit")
    call(site, "opt-out", {"id": person.id})
    shop.note_erasure(person := trade.someone(shop), "erased in the cockpit")
    call(site, "erase", {"id": person.id})
