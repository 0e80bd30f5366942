"""Customers write to the shop, whose owner answers in the cockpit, through the routes that the page uses."""

import json
import urllib.parse

import trade
from installation import Installation
from processes import request
from shop import Shop


def call(site: Installation, path: str, body: dict | None = None) -> dict:
    """A client of the socket may do what an owner may."""
    data = None if body is None else json.dumps(body).encode()
    status, text = request(site.path("cockpit", "socket"), f"/v1/customer/{path}", data)
    if status not in (200, 204):
        raise LookupError(f"{path} got {status}: {text}")
    return json.loads(text or "{}")


def answer_requests(site: Installation, shop: Shop) -> None:
    """The audits after every later kill, recount and restore must still find the opt-out and the erasure."""
    site.report.begin("An opt-out, a download and an erasure in the cockpit")
    shop.note_refusal(person := trade.someone(shop), "opted out in the cockpit")
    call(site, "opt-out", {"id": person.id})

    person = trade.someone(shop)
    data = call(site, "data?" + urllib.parse.urlencode({"id": person.id}))
    found = data["state"]["orders_total"], data["profile"]["contacts"]["email"]
    if found != (len(person.sales()), person.email):
        site.report.add("download", [f"the data of {person.id} has the orders and the address {found}"])
    shop.note_erasure(person, "erased in the cockpit")
    call(site, "erase", {"id": person.id})
