"""What owners do with users and with a customer's rights, and what everybody else may not."""

import datetime
import json
import re

from browser_client import PASSWORD, Client, add_user, opted_out, token_of
from processes import request
from served_shop import Shop, expect, expect_words
from silence import DAY
from uploader import Uploader, start_with_uploads

ROLES = "viewer", "editor", "manager", "owner"
ANN = "ann@example.org"
SETTINGS = {"erasure": {"within": "30d"}, "attributes": {"email": "contact", "marketing": "consent", "city": "text"}}


def invite(owner: Client, name: str, role: str = "editor") -> str:
    return token_of(owner.confirm("people/invite", name=name, role=role)["link"])


def join(shop: Shop, token: str, password: str = PASSWORD) -> Client:
    client = Client(shop.ports["cockpit"], password)
    client.call("join", {"token": token, "new_password": password})
    return client


def is_dead(shop: Shop, token: str) -> bool:
    stranger = Client(shop.ports["cockpit"])
    codes = [stranger.refusal(path, token=token, new_password=PASSWORD) for path in ("join/check", "join")]
    return codes == ["link_expired"] * 2


def logged(shop: Shop, person: str, action: str) -> None:
    shop.wait_for(f"{action} in the log", lambda: re.search(f"person={person} action={action}", shop.log))


def test_a_link_works_once_and_expires(shop: Shop) -> None:
    shop.use_clock()
    shop.start()
    ada = add_user(shop, "ada", "owner")
    token, late = invite(ada, "梅 Li", "manager"), invite(ada, "late")
    stranger = Client(shop.ports["cockpit"])
    expect(stranger.call("join/check", {"token": token}), {"kind": "invitation", "name": "梅 Li"})
    expect(stranger.refusal("join", token=token, new_password="short"), "short_password")
    session = join(shop, token).call("session")
    expect((session["name"], session["can_manage"], session["is_owner"]), ("梅 Li", True, False))
    assert is_dead(shop, token) and is_dead(shop, "0" * 64)
    expect(ada.refusal("people/invite", name="梅 Li", role="viewer"), "name_taken")
    expect(ada.refusal("people/invite", name="a\tb", role="viewer"), "bad_name")
    expect(ada.refusal("people/invite", name="x", role="administrator"), "invalid")
    expect([(each["name"], each["state"]) for each in ada.call("people")["people"]],
           [("ada", "active"), ("梅 Li", "active"), ("late", "invited")])
    logged(shop, "ada", "user_invited")
    shop.clock.skip(3 * DAY - 60)
    stranger.call("join/check", {"token": late})
    shop.clock.skip(61)
    assert is_dead(shop, late)


def test_a_change_of_a_user_ends_their_former_access(shop: Shop) -> None:
    shop.start()
    ada, bo, mei = (add_user(shop, *each) for each in (("ada", "owner"), ("bo", "owner"), ("mei", "editor")))
    first, second = (token_of(ada.confirm("people/reset", name="mei")["link"]) for _ in range(2))
    assert is_dead(shop, first)
    mei.call("session")
    renewed = join(shop, second, "hush-second-password")
    expect((mei.status("session"), mei.status("session", {"name": "mei", "password": PASSWORD})), (401, 401))

    other_browser = Client(shop.ports["cockpit"], renewed.password).sign_in("mei")
    expect(renewed.refusal("password", password="wrong", new_password=PASSWORD), "wrong_password")
    renewed.confirm("password", new_password=PASSWORD)
    expect((renewed.status("session"), other_browser.status("session")), (200, 401))

    way_back = invite(bo, "bo-again", "owner")
    ada.confirm("people/role", name="bo", role="viewer")
    assert is_dead(shop, way_back)
    expect((bo.status("people"), bo.sign_in("bo").status("people")), (401, 403))
    withdrawn = invite(ada, "cy")
    for name in "cy", "mei":
        ada.confirm("people/remove", name=name)
    assert is_dead(shop, withdrawn)
    expect(renewed.status("session"), 401)
    for path in "role", "remove", "reset":
        expect(ada.refusal(f"people/{path}", name="ada", role="viewer"), "own_account")
    for action in "password_reset_begun", "role_changed", "user_removed":
        logged(shop, "ada", action)
    shop.kill()
    shop.start()
    expect([(each["name"], each["role"]) for each in ada.sign_in("ada").call("people")["people"]],
           [("ada", "owner"), ("bo", "viewer")])


def test_every_route_needs_its_role_and_the_password(shop: Shop) -> None:
    shop.start(**SETTINGS)
    users = {role: add_user(shop, role, role) for role in ROLES}
    guarded = ["customer/erase", *(f"people/{word}" for word in ("invite", "reset", "role", "remove"))]
    guarded += [f"settings/{word}" for word in ("connect", "secrets", "test-to", "disconnect", "resume", "backup")]
    posted = guarded + [f"settings/{word}" for word in ("test", "cap", "quiet-hours")]
    program = Client(shop.ports["cockpit"])
    program.headers |= Uploader(shop).headers
    body = {"password": PASSWORD, "id": "x", "name": "x"}
    for client, status in [(Client(shop.ports["cockpit"]), 401), (program, 403), *((users[r], 403) for r in ROLES[:3])]:
        expect({client.status(path, body) for path in posted}, {status})
        expect({client.status(path) for path in ("people", "settings", "customer/data?id=x")}, {status})
    expect([users[role].status("customer/opt-out", {"id": "x"}) for role in ROLES], [403, 404, 404, 404])
    expect(program.refusal("password", new_password=PASSWORD), "wrong_password")
    for command in "link", "token create other":
        expect_words(shop.rfmd(f"cockpit {command} --role owner", status=64), "owner for a user")

    owner = users["owner"]
    for path in guarded:
        expect([owner.refusal(path, password=word) for word in ("", "wrong")], ["missing", "wrong_password"])
        owner.sign_in("owner")
    codes = [owner.refusal("settings/backup", password="wrong") for _ in range(5)] + [owner.refusal("settings/backup")]
    expect(codes[-2:], ["wrong_password", "locked_out"])


def order(shop: Shop, customer: str, number: int, **more: object) -> None:
    at = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=2, hours=number)
    event = {"type": "purchase", "event_id": f"{customer}-{number}", "customer_id": customer, "amount": "10.50"}
    expect(shop.post(event | {"occurred_at": at.isoformat()} | more), 200)


def test_a_customer_opts_out_gets_their_data_and_is_erased(shop: Shop) -> None:
    shop.start(**SETTINGS)
    for number in range(120):
        order(shop, "c-ann", number, attributes={"email": ANN, "city": "Ulm"})
    order(shop, "c-ben", 0, attributes={"email": "ben@example.org"})
    shop.wait_for("the orders", lambda: shop.totals() == {"c-ann": (120, 126_000), "c-ben": (1, 1_050)})
    ada, mei = add_user(shop, "ada", "owner"), add_user(shop, "mei", "editor")
    mei.call("calls?id=c-ann", {"done": False, "note": "Prefers <b>mornings</b>"})
    mei.call("customer/opt-out", {"id": "c-ann"})
    shop.wait_for("the opt-out", lambda: opted_out(shop) == {"c-ann"})

    shop.wait_for("the history", lambda: ada.call("customer/data?id=c-ann")["history"])
    data = ada.call("customer/data?id=c-ann")
    expect((len(data["orders"]), data["state"]["spend_total"]), (120, "1260.00"))
    expect([data["profile"][kind] for kind in ("contacts", "consents", "attributes")],
           [{"email": ANN}, {"marketing": False}, {"city": "Ulm"}])
    expect([call["note"] for call in data["calls"]], ["Prefers <b>mornings</b>"])
    assert "older_orders" in data["omitted"] and not re.search(r"mei|c-ben|ben@|orders_total >", json.dumps(data))

    expect(ada.refusal("customer/erase", id="c-anne"), "gone")
    deadline = datetime.datetime.fromisoformat(ada.confirm("customer/erase", id="c-ann")["deadline"])
    expect(round((deadline - datetime.datetime.now(datetime.UTC)).total_seconds() / DAY), 30)
    shop.wait_for("the erasure", lambda: set(shop.totals()) == {"c-ben"})
    logged(shop, "ada", "erasure_requested")
    assert "c-ann" not in shop.log and ANN not in shop.log


def test_the_key_turns_the_rights_off(shop: Shop) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"rights": False}, **SETTINGS)
    ada = add_user(shop, "ada", "owner")
    expect({ada.refusal(f"customer/{path}", id="x") for path in ("opt-out", "erase")}, {"turned_off"})
    expect((ada.status("customer/data?id=x"), ada.call("session")["rights"]), (409, False))


def test_an_upload_recognises_a_list_of_opt_outs(shop: Shop) -> None:
    start_with_uploads(shop, **SETTINGS)
    for name in "ann", "ben", "cy":
        order(shop, f"c-{name}", 0, attributes={"email": f"{name}@example.org"})
    shop.wait_for("the orders", lambda: len(shop.totals()) == 3)
    mei = Uploader(shop)
    customers = mei.read(mei.store({"customers.csv": f"email,unsubscribed\n{ANN},yes\ncy@example.org,no\n"}))
    assert customers["state"] != "ready", customers
    if customers["state"] == "asking":
        mei.cancel(customers)
    upload = mei.read(mei.store({"list.txt": "\ufeffAnn@Example.org\r\nben@example.org\r\n"}))
    expect(upload["result"]["opt_outs"], {"people": 2, "examples": [ANN, "ben@example.org"], "rows_left_out": 0})
    expect(upload["result"]["comparison"]["opt_outs"], {"matching": 2, "customers": 3})
    expect(opted_out(shop), set())
    mei.send(upload)
    shop.wait_for("the opt-outs", lambda: {"c-ann", "c-ben"} <= opted_out(shop))
    assert "c-cy" not in opted_out(shop)
    expect(mei.call("GET", "")["latest"][0]["opt_outs"], 2)


def test_somebody_with_only_an_opt_out_is_findable_but_not_announced(shop: Shop) -> None:
    start_with_uploads(shop, **SETTINGS)
    order(shop, "c-ben", 0)
    shop.wait_for("the order", shop.totals)
    refusal = {"type": "profile", "event_id": "no", "customer_id": ANN, "attributes": {"marketing": False}}
    expect(shop.post(refusal | {"occurred_at": datetime.datetime.now(datetime.UTC).isoformat()}), 200)
    shop.wait_for("the opt-out", lambda: opted_out(shop) == {ANN})
    mei = Uploader(shop)
    upload = mei.read(mei.store({"list.txt": f"{ANN}\n"}))
    expect(upload["result"]["comparison"]["opt_outs"], {"matching": 0, "customers": 1})
    for end in shop.kill, shop.stop:
        end()
        shop.start()
    order(shop, "c-cy", 0)
    shop.wait_for("a later event", lambda: ("c-cy", "first") in shop.crm.moves())
    assert not any(ANN.encode() in body for body in shop.crm.bodies)
    order(shop, ANN, 0)
    shop.wait_for("her first event", lambda: (ANN, "first") in shop.crm.moves())
    expect([event["data"]["from"] for event in map(json.loads, shop.crm.bodies) if event["subject"] == ANN], [None])


def test_the_search_and_the_download_cover_every_linked_id(shop: Shop) -> None:
    shop.start(**SETTINGS)
    order(shop, "c-ann", 2, also=["cookie-77"], attributes={"email": "Earlier@example.org"})
    order(shop, "c-ann", 1, attributes={"email": ANN})
    order(shop, "c-ben", 0, also=["cookie-88"], attributes={"email": "ben@example.org"})
    ada, viewer = add_user(shop, "ada", "owner"), add_user(shop, "vi", "viewer")

    def found(user: Client, text: str) -> list[str]:
        return [row["customer_id"] for row in user.call(f"customers?q={text}")["rows"]]

    shop.wait_for("the orders", lambda: len(shop.totals()) == 2)
    for text in "EARLIER@example.org", "cookie-77":
        shop.wait_for(f"a search for {text}", lambda text=text: found(ada, text) == ["c-ann"])
    expect(found(viewer, "earlier@example.org"), [])
    data = json.dumps(ada.call("customer/data?id=c-ann"))
    assert "earlier@example.org" in data and "cookie-77" in data and not re.search("cookie-88|ben@", data), data


def test_a_name_may_differ_in_case_only_if_that_is_unambiguous(shop: Shop) -> None:
    shop.start()
    ada = add_user(shop, "Ada", "owner")
    expect(Client(shop.ports["cockpit"]).sign_in("ADA").call("session")["name"], "Ada")
    invite(ada, "Bo")
    expect([ada.refusal("people/invite", name=name, role="editor") for name in ("ada", "bo")], 2 * ["name_taken"])
    expect(add_user(shop, "ada", "viewer").call("session")["name"], "ada")
    expect(ada.status("session", {"name": "ADA", "password": PASSWORD}), 401)


def test_the_page_never_takes_the_last_owner_away(shop: Shop) -> None:
    """The socket has no account of its own, just like an owner whom the other has demoted during her request."""
    shop.start()
    ada = add_user(shop, "ada", "owner")
    for path in "role", "remove":
        status, text = request(shop.data / "cockpit.socket", f"/v1/people/{path}", b'{"name":"ada","role":"viewer"}')
        assert status >= 400 and "the last owner" in text, text
    expect([each["role"] for each in ada.sign_in("ada").call("people")["people"]], ["owner"])
