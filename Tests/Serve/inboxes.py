"""Sends campaigns to accounts that share their addresses, and looks at what each inbox gets."""

import collections
import datetime
import json
import shutil

from ledger import Destination
from processes import request
from served_shop import Shop, expect, expect_words

INBOXES = 20


def inbox(account: str) -> str:
    return f"ann{int(account[1:]) // 2}@example.org"


def open_shop(shop: Shop, mailer: Destination, **settings: object) -> None:
    """Two accounts share each address. One lives in the north, and the other spells it with a capital."""
    destinations = [shop.destination(name, server, contact="email", events=["warnings"])
                    for name, server in (("crm", shop.crm), ("mailer", mailer))]
    shop.start(
        attributes={"email": "contact", "region": "text"}, destinations=destinations,
        cockpit=shop.settings["cockpit"] | {"editing": True}, **settings)
    now = datetime.datetime.now(datetime.UTC).isoformat()
    for number in range(2 * INBOXES):
        address = inbox(f"c{number}")
        attributes = [{"email": address, "region": "north"}, {"email": address.capitalize(), "region": "south"}]
        event = {"type": "purchase", "event_id": f"e{number}", "customer_id": f"c{number}", "amount": "60.00"}
        expect(shop.post(event | {"occurred_at": now, "attributes": attributes[number % 2]}), 200)
    shop.wait_for("the customers", lambda: len(shop.totals()) == 2 * INBOXES)


def ask(shop: Shop, path: str, body: bytes | None = None) -> str:
    status, text = request(shop.data / "cockpit.socket", path, body)
    assert status == 200, text
    return text


def send(shop: Shop, query: str) -> dict:
    return json.loads(ask(shop, f"/v1/campaigns?{query}", b"{}"))


def outcomes(shop: Shop) -> collections.Counter:
    status, text = request(shop.ports["sender"], "/status")
    destinations = json.loads(text)["destinations"] if status == 200 else []
    found = collections.Counter()
    for arm in (arm for each in destinations for arm in each.get("actions", [])):
        found.update({key: arm[key] for key in ("delivered", "skipped_again", "skipped_cap")})
    return +found


def reached(destination: Destination) -> list[str]:
    return sorted(inbox(json.loads(body)["subject"]) for body in destination.bodies)


def test_a_campaign_with_a_holdout(shop: Shop) -> None:
    open_shop(shop, Destination(), backup={"folder": str(shop.folder / "backups")})
    shop.rfmd("backup --scheduled")
    counts = send(shop, "name=spring&to=crm&holdout=0.5")
    recipients = counts["recipients"]
    shop.wait_for("all actions", lambda: outcomes(shop).total() == recipients)
    got = reached(shop.crm)
    expect(got, sorted(set(got)))
    expect(outcomes(shop), {"delivered": len(got), "skipped_again": recipients - len(got)})
    expect((counts["reached"], counts["sharing_inbox"]), (len(got), recipients - len(got)))

    # Of the two accounts of each inbox that was reached, those that are no recipients are held out.
    sharing = 2 * len(got) - recipients
    assert 0 < sharing < len(got)
    shop.wait_for("the count", lambda: f'"held_out_sharing_inbox":{sharing},' in ask(shop, "/v1/campaigns"))
    expect_words(shop.rfmd("campaigns"), f"{sharing} held-out accounts share an inbox with a recipient")
    rows = ask(shop, "/v1/campaigns/spring/recipients?columns=mail").splitlines()[1:]
    expect(sorted(inbox(row.split(",")[0]) for row in rows), got)

    shop.stop()
    for queue in shop.data.rglob("crm.db*"):
        shutil.move(queue, shop.folder)
    expect_words(
        shop.rfmd("restore --yes"), "These may be sent AGAIN: crm: every request since the backup, including actions",
        "to an inbox that several accounts share")


def test_the_cap_outlives_a_kill_and_spans_destinations(shop: Shop) -> None:
    mailer = Destination()
    open_shop(shop, mailer, contact={"at_most": {"times": 1, "in": "7d"}})
    send(shop, "name=north&to=crm&holdout=0&where=customer.region==%22north%22")
    shop.wait_for("the first campaign", lambda: len(shop.crm.bodies) == INBOXES)

    def everybody() -> list[int]:
        counts = send(shop, "name=all&to=crm&holdout=0&preview=1")
        return [counts["capped"], counts["capped_by_sender"], counts["reached"]]

    shop.wait_for("a preview that counts the cap", lambda: everybody() == [INBOXES, INBOXES, 0])
    # An export ignores the cap, and the two groups of a campaign that is sent are counted in the same way.
    sent, exported = (send(shop, f"name=all&holdout=0.5&preview=1{to}") for to in ("&to=crm", ""))
    expect((sent["recipients"], sent["held_out"]), (exported["recipients"], exported["held_out"]))
    expect(sent["recipients"] - sent["capped"] + sent["capped_held_out"], sent["capped_by_sender"])
    shop.kill()
    shop.start()
    send(shop, "name=south&to=mailer&holdout=0&where=customer.region==%22south%22")
    shop.wait_for("the second campaign", lambda: outcomes(shop).total() == 2 * INBOXES)
    expect(outcomes(shop), {"delivered": INBOXES, "skipped_cap": INBOXES})
    expect(reached(mailer), [])
    metric = f'rfmd_deliver_inbox_skipped_total{{destination="mailer",reason="cap"}} {INBOXES}'
    expect_words(request(shop.ports["sender"], "/metrics")[1], metric)
    expect_words(shop.rfmd("deliver status"), "mailer: skipped because accounts share an inbox", f"{INBOXES} for the")


def test_no_account_agrees_for_the_customer_whose_id_is_its_address(shop: Shop) -> None:
    def tell(kind: str, customer: str, hours_ago: int, **attributes: object) -> None:
        at = datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=hours_ago)
        event = {"type": kind, "event_id": f"{customer}-{hours_ago}", "customer_id": customer, "amount": "10"}
        expect(shop.post(event | {"occurred_at": at.isoformat(), "attributes": attributes}), 200)

    def consents() -> dict[str, bool | None]:
        rows = map(json.loads, ask(shop, "/v1/customers.ndjson").splitlines())
        return {row["customer_id"]: row.get("consents", {}).get("marketing") for row in rows}

    shop.start(attributes={"email": "contact", "marketing": "consent"}, erasure={"within": "30d"})
    for customer, address in ("ann", "family@example.org"), ("bea@example.org", "bea@example.org"):
        tell("purchase", customer, 9, email=address)
        tell("profile", customer, 8, email=address, marketing=False)
        tell("profile", customer, 7, email=address, marketing=True)
    wanted = {"ann": True, "bea@example.org": True}
    shop.wait_for("the opt-ins", lambda: consents() == wanted)
    shop.kill()
    shop.start()
    tell("purchase", "family@example.org", 1)
    wanted["family@example.org"] = False
    shop.wait_for("the new customer", lambda: len(consents()) == 3)
    expect(consents(), wanted)
    shop.stop()
    shop.rfmd("recount --accept-loss")
    shop.start()
    shop.wait_for("the recount", lambda: consents() == wanted)
    shop.rfmd("erase family@example.org --yes")
    shop.wait_for("the erasure", lambda: len(consents()) == 2)
    shop.kill()
    shop.start()
    tell("purchase", "family@example.org", 0, marketing=True)
    shop.wait_for("the return", lambda: len(consents()) == 3)
    expect(consents(), wanted)
