#!/usr/bin/env python3
"""managed.py [PICTURES]: a manager does their jobs in a browser against the real `rfmd serve`, in English and Chinese.

Each job is one function. `make test ONLY=PageManaged` runs it.
"""

import ctypes
import datetime
import itertools
import json
import pathlib
import re
import shutil
import sys
import time

from managed_rules import open_shop, save_group, undo_threshold
from manager import Manager
from playwright.sync_api import expect, sync_playwright
from processes import TIMEOUT, request
from served_shop import Shop, temporary_shop
from visit import Place

TOP_TIER = 'tier == "high_value" && orders_total > 0'
TIERS = [{"name": "high_value", "when": "spend_total > 1000"}, {"name": "potential"}]
SETTINGS = {
    "ladders": [{"name": "tier", "rungs": TIERS}], "warnings": [{"name": "overdue", "when": "since_order > 20d"}],
    "attributes": {"marketing": "consent"}, "contact": {"at_most": {"times": 1, "in": "7d"}}}
# Each has spent their number times 100, in one order. Every fifth has refused marketing.
BUYERS = {f"c{number}": number * 100 for number in range(1, 31)}
OFFERS = {"A": "BACK10", "B": "免运费 ${HOME}"}
NUMBERS = itertools.count()
XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes, XXH3.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64


def order(shop: Shop, customer: str, amount: int, days_ago: int, agrees: bool = True) -> None:
    at = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days_ago)
    event = {"type": "purchase", "event_id": customer, "customer_id": customer, "occurred_at": at.isoformat()}
    assert shop.post(event | {"amount": str(amount), "attributes": {"marketing": agrees}}) == 200


def cockpit(shop: Shop, path: str) -> dict:
    return json.loads(request(shop.data / "cockpit.socket", f"/v1/{path}")[1])


def actions(shop: Shop, playbook: str, is_test: bool = False) -> list[dict]:
    found = [event["data"] for event in map(json.loads, shop.crm.bodies) if event["type"] == "rfm.action.due.v1"]
    return [each for each in found if each["playbook"] == playbook and each.get("test", False) == is_test]


def offers(sent: list[dict]) -> dict[str, str]:
    return {each["arm"]: each["with"]["code"] for each in sent}


def seconds_until_entry(playbook: str, customer: str) -> float:
    """Each customer enters at their own offset into the hour (docs/cockpit/campaigns.md)."""
    key = f"spread\0{playbook}\0{customer}".encode()
    return ((XXH3(key, len(key)) * 10_000 >> 64) * 0.36 - time.time()) % 3600


def lapse(shop: Shop, playbook: str) -> None:
    """One customer of each tier becomes overdue, a moment before their turn."""
    for prefix, amount in ("top", 2000), ("small", 10):
        ids = (f"{prefix}{number}" for number in NUMBERS)
        order(shop, next(one for one in ids if 1 < seconds_until_entry(playbook, one) < 2), amount, days_ago=21)


def start_win_back(shop: Shop, user: Manager, name: str, playbook: str) -> None:
    """It has two offers for the top tier. The destination has the default events, so it hears of the holdout."""
    user.open_form(template="win_back", audience=TOP_TIER, name=name, wait="0")
    user.fill_form(**{"code-0": OFFERS["A"]})
    user.button("form.variant.add").click()
    user.fill_form(**{"code-1": OFFERS["B"], "cost-1": "0,5"})
    user.button("form.test").click()
    expect(user.main).to_contain_text(user.words("form.test.sent", n=2, to="crm"))
    tests = actions(shop, playbook, is_test=True)
    assert offers(tests) == OFFERS and {each["customer_id"] for each in tests} == {"rfmd-test"}, tests
    preview = user.preview_form()
    expect(preview).to_contain_text(user.words("edit.holdout.remedy", name="crm", events="warnings"))
    user.inspect("form")
    preview.locator("[name=confirm]").check()
    user.accept_reaching_nobody(preview)
    user.submit_form()
    shop.wait_for("the playbook", lambda: cockpit(shop, "edits")["settled"])
    shop.wait_for("both offers", lambda: offers(actions(shop, playbook)) == OFFERS or lapse(shop, playbook))
    assert all(each["customer_id"].startswith("top") for each in actions(shop, playbook))


def change_win_back(shop: Shop, user: Manager, name: str, playbook: str) -> None:
    """A new name keeps the phase and the rest of the definition. A new holdout begins a phase."""
    def definition() -> dict:
        return next(each["definition"] for each in cockpit(shop, "edits")["objects"] if each["name"] == playbook)

    before = definition()
    user.change_form(name, holdout="30")
    expect(user.preview_form()).to_contain_text(user.words("playbook.phase"))
    user.fill_form(holdout="20", name=f"{name}!")
    expect(user.preview_form()).not_to_contain_text(user.words("playbook.phase"))
    user.submit_form()
    assert definition() == before | {"label": f"{name}!"}
    expect(user.card(f"{name}!")).to_contain_text(OFFERS["B"])
    user.inspect("cards")


def send_campaign(shop: Shop, user: Manager, name: str) -> None:
    """It is begun in Campaigns without a segment, scheduled for the top tier, and then sent at once.

    The preview states the shop's cap, and its rows add up to those who get it."""
    user.open_form(audience=TOP_TIER, name=name, holdout="0", trigger="later", time="2099-01-02T09:30")
    user.preview_form()
    user.submit_form()
    expect(user.card(name)).to_contain_text("09:30")
    # The server names it, as it does a campaign that is sent through the API.
    (playbook,) = (each["playbook"] for each in cockpit(shop, "names")["campaigns"] if each["name"] == name)
    assert re.fullmatch(name.replace(" ", "_") + "-[0-9a-f]+", playbook), playbook
    user.change_form(name, trigger="now")
    expect(user.preview_form().locator("dd")).to_have_text(["20", "− 4", "− 0", "− 0", "16"])
    expect(user.main.locator(".outcome")).to_contain_text("Your shop contacts a customer at most once in 7 days.")
    user.inspect("send")
    user.submit_form()
    wanted = {customer for customer, spend in BUYERS.items() if spend > 1000 and spend % 500}
    shop.wait_for("the campaign", lambda: {each["customer_id"] for each in actions(shop, playbook)} == wanted)
    expect(user.card(name).locator(".status.sent")).to_be_visible()


def cancel_campaign(shop: Shop, user: Manager, name: str) -> None:
    """Those who have just had a campaign are over the cap today, but not on the day for which this one is scheduled."""
    user.open_form(audience="", name=name, holdout="0")
    expect(user.preview_form().locator("dd")).to_have_text(["30", "− 6", "− 16", "− 0", "8"])
    user.fill_form(trigger="later", time="2099-01-02T09:30")
    expect(user.preview_form().locator("dd")).to_have_text(["30", "− 6", "− 0", "− 0", "24"])
    user.submit_form()
    user.pick("playbook.cancel", user.card(name))
    user.confirm()
    expect(user.card(name)).to_have_count(0)
    assert name not in [each["name"] for each in cockpit(shop, "names")["campaigns"]]


def enter(shop: Shop, place: Place, language: str, width: int) -> Manager:
    link = re.search(r"http://\S+", shop.rfmd("cockpit link --role manager"))[0]
    return Manager(place._replace(url=link), language, width)


def change_rules(shop: Shop, place: Place) -> None:
    open_shop(shop)
    for index, (language, width, name) in enumerate([("en", 1280, "Our best"), ("zh-CN", 390, "老客户")]):
        with enter(shop, place, language, width) as user:
            save_group(shop, user, name, place=index)
            undo_threshold(shop, user)
            user.quiet()
    shop.stop()


def run_campaigns(shop: Shop, place: Place) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"editing": True}, **SETTINGS)
    for customer, amount in BUYERS.items():
        order(shop, customer, amount, days_ago=5, agrees=amount % 500 > 0)
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(BUYERS))
    with enter(shop, place, "en", 1280) as english, enter(shop, place, "zh-CN", 390) as chinese:
        send_campaign(shop, english, "Spring sale")
        cancel_campaign(shop, chinese, "双11")
        for user, name, playbook in (english, "VIP come back", "vip_come_back"), (chinese, "贵宾挽回", "gbwh"):
            start_win_back(shop, user, name, playbook)
            change_win_back(shop, user, name, playbook)
            user.quiet()
    shop.stop()


def main() -> None:
    expect.set_options(timeout=TIMEOUT * 1000)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium-headless-shell"), args=["--no-sandbox", "--disable-dev-shm-usage"])
        for work in change_rules, run_campaigns:
            with temporary_shop() as shop:
                work(shop, Place(browser, "", pictures=pathlib.Path(sys.argv[1]) if sys.argv[1:] else None))


if __name__ == "__main__":
    main()
