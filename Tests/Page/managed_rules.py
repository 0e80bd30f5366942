"""A manager's jobs in Customers and Rules, for managed.py. They need a shop with a past and a grace period."""

import datetime
import json

from manager import Manager
from playwright.sync_api import expect
from processes import request
from served_shop import Shop

RUNGS = [{"name": "high_value", "when": "spend_total > 1000"}, {"name": "potential"}]
LADDER = {"name": "tier", "grace": "30d", "rungs": RUNGS}
# The days since each order of a customer, and its amount. There are three clear kinds of customers.
KINDS = {"loyal": ([300, 200, 100, 10], 400), "casual": ([280, 40], 60), "gone": ([320], 15)}
EACH = 40


def rows(shop: Shop) -> list[dict]:
    return list(map(json.loads, request(shop.data / "cockpit.socket", "/v1/customers.ndjson")[1].splitlines()))


def top_tier(shop: Shop) -> int:
    return sum(row["tier"] == "high_value" for row in rows(shop))


def open_shop(shop: Shop) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"editing": True}, ladders=[LADDER])
    now = datetime.datetime.now(datetime.UTC)
    for kind, (days, amount) in KINDS.items():
        for number in range(EACH):
            for ago in days:
                at = now - datetime.timedelta(days=ago + number % 7)
                event = {"type": "purchase", "event_id": f"{kind}{number}-{ago}", "customer_id": f"{kind}{number}"}
                assert shop.post(event | {"occurred_at": at.isoformat(), "amount": str(amount + number % 5)}) == 200
    orders = EACH * sum(len(days) for days, _ in KINDS.values())
    shop.wait_for("the orders", lambda: sum(count for count, _ in shop.totals().values()) == orders)


def save_group(shop: Shop, user: Manager, name: str, place: int) -> None:
    """The segment holds the customers whom the card has counted. explored.py checks the cards themselves."""
    user.go("customers")
    user.filter().get_by_role("link", name=user.words("groups")).click()
    card = user.main.locator(".proposed").nth(place)
    size = card.get_by_role("link").inner_text()
    user.inspect("groups")
    card.get_by_role("button").click()
    user.dialog.locator("[name=name]").fill(name)
    user.confirm()
    expect(user.main.locator("h1")).to_have_text(size)
    saved = json.loads(request(shop.data / "cockpit.socket", "/v1/segments")[1])["segments"]
    members = shop.shell(f"exec rfmd query --csv --config {shop.config} '{rule(saved, name)}'").splitlines()[1:]
    assert user.words("n.customers", n=len(members)).split() == size.split(), (len(members), size)
    assert 0 < len(members) < len(KINDS) * EACH


def rule(segments: list[dict], name: str) -> str:
    return next(segment["where"] for segment in segments if segment["name"] == name)


def undo_threshold(shop: Shop, user: Manager) -> None:
    """A missing zero lifts the casual customers. Without a restoring undo, the grace period would keep them there."""
    user.draft_threshold(100)
    user.preview(user.button("edit.apply"))
    user.dialog.get_by_role("checkbox").check()
    user.confirm()
    shop.wait_for("the mistake", lambda: top_tier(shop) == 2 * EACH)
    user.go("rules")
    user.preview(user.button("edit.undo.last"))
    for key in "edit.undo.restores", "edit.undo.sent":
        expect(user.dialog).to_contain_text(user.words(key))
    expect(user.dialog).to_contain_text(user.words("rules.draft", n=EACH, all=len(KINDS) * EACH))
    user.inspect("undo")
    for box in user.dialog.get_by_role("checkbox").all():
        box.check()
    user.confirm()
    shop.wait_for("the undo", lambda: top_tier(shop) == EACH)
