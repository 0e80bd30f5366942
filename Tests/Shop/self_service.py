"""self_service.py BINARY [PICTURES]: a manager does their jobs in a browser, in English and in Chinese."""

import json
import pathlib
import shutil
import sys
import tempfile

import yaml
from managed_shop import BUYERS, REFUSERS, ManagedShop
from manager import Manager
from playwright.sync_api import Browser, expect, sync_playwright
from processes import TIMEOUT, request
from report import Report
from visit import Place

HOSTILE = '<img src=x onerror=alert(1)> "${HOME}": *a #贵宾'
TEMPLATES = ["win_back", "second_order", "downgrade_reminder", "top_tier_welcome", "abandoned_cart", "birthday"]


def expect_top_tier(user: Manager, customers: int) -> None:
    expect(user.main.locator(".rule-head > a").first).to_have_text(user.words("n.customers", n=customers))


def undo(shop: ManagedShop, user: Manager, moves_many: bool = False) -> None:
    user.pick("edit.undo", user.main, n=json.loads(shop.cockpit("/v1/edits"))["revision"])
    user.await_review()
    if moves_many:
        user.dialog.get_by_role("checkbox").check()
    user.confirm()


def change_threshold(shop: ManagedShop, user: Manager, rival: Manager, amount: int, victim: str) -> None:
    """A daemon dies between the edit's publication and its installation. The rival's older draft is refused."""
    original, events = shop.agreed_rules(), len(shop.delivered("changed"))
    moved = sum(amount < spend <= 1000 for spend in BUYERS.values())
    moves_many = moved > len(BUYERS) / 5
    rival.draft_threshold(1100)
    user.draft_threshold(amount)
    user.preview(user.button("edit.apply"))
    expect(user.dialog).to_contain_text(user.words("edit.events", name="erp", n=moved))
    expect(user.dialog.get_by_role("checkbox")).to_have_count(int(moves_many))
    user.inspect("review")
    if moves_many:
        user.dialog.get_by_role("checkbox").check()
    with shop.services[victim].frozen():
        user.confirm()
        expect(user.main).to_contain_text(user.words("edit.pending"))
        shop.services[victim].crash()
    shop.services[victim].start()
    assert shop.agreed_rules() != original
    expect_top_tier(user, 20 + moved)

    rival.page.reload()
    rival.button("edit.apply").click()
    expect(rival.page.locator("#note")).to_contain_text(rival.words("edit.conflict", name=rival.words("author.link")))

    undo(shop, user, moves_many)
    assert shop.agreed_rules() == original
    expect_top_tier(user, 20)
    shop.wait_for("an event for each move", lambda: len(shop.delivered("changed")) == events + 2 * moved)
    user.inspect("history")


def rename_tier(shop: ManagedShop, user: Manager) -> None:
    user.go("rules?edit=tier")
    user.button("edit.rename").click()
    user.dialog.get_by_label("English").fill(HOSTILE)
    user.preview(user.button("edit.next", user.dialog))
    user.dialog.get_by_label(user.words("edit.comment")).fill(HOSTILE)
    user.confirm()
    expect(user.main.locator(".rule-head h3").first).to_have_text(HOSTILE)
    expect(user.main.locator("img")).to_have_count(0)
    printed = yaml.safe_load(shop.run("rfmd edits --config rfmd.yaml"))
    # A configuration spells a dollar sign before a brace as $$.
    assert printed["ladders"][0]["rungs"][1]["label"] == {"en": HOSTILE.replace("${", "$${")}, printed
    shop.agreed_rules()


def override_and_restore(shop: ManagedShop, users: list[Manager]) -> None:
    """A mistake in the file replaces the renamed tier, and restoring the file brings it back. Once a manager has
    discarded it, only Undo does."""
    def change_threshold_in_file(old: int, new: int) -> None:
        shop.change_file(f"spend_total > {old}", f"spend_total > {new}")
        shop.wait_for("the changed file", lambda: ("> 1001" in shop.cockpit("/v1/edits")) == (new == 1001))

    edited = shop.agreed_rules()
    change_threshold_in_file(1000, 1001)
    change_threshold_in_file(1001, 1000)
    assert shop.agreed_rules() == edited
    change_threshold_in_file(1000, 1001)
    mistaken = shop.agreed_rules()
    for user in users:
        user.go("rules")
        expect(user.main).to_contain_text(user.words("edit.overridden", name=user.words("ladder.tier")))
        user.inspect("overridden")
    users[-1].button("edit.overridden.discard").click()
    users[-1].inspect("discard")
    users[-1].confirm()
    assert shop.agreed_rules() == mistaken
    for user in users:
        user.go("rules")
        expect(user.button("edit.overridden.discard")).to_have_count(0)
        user.pick("edit.undo", user.main, n=json.loads(shop.cockpit("/v1/edits"))["revision"])
        expect(user.page.locator("#note")).to_contain_text(user.words("refusal.file"))
    change_threshold_in_file(1001, 1000)
    assert shop.agreed_rules() != edited
    undo(shop, users[0])
    assert shop.agreed_rules() == edited
    expect(users[0].main.locator(".stack > .warning")).to_have_count(0)


def discard_left_out(shop: ManagedShop, users: list[Manager]) -> None:
    """The win-back loses its destination. A reload refuses that, but a start accepts it for paused campaigns."""
    edits = json.loads(shop.cockpit("/v1/edits"))
    pauses = [{"kind": "pause", "name": each["name"], "definition": {}}
              for each in edits["objects"] if each["kind"] == "playbook"]
    draft = {"revision": edits["revision"], "confirm": True, "changes": pauses}
    status, text = request(shop.folder / "socket", "/v1/edits", json.dumps(draft).encode())
    assert status == 200, text
    shop.agreed_rules()
    shop.change_file('"name": "erp"', '"name": "crm"', needs_restart=True)
    shop.wait_for("an edit that is left out", lambda: "unusable" in shop.cockpit("/v1/edits"))
    for user, view in zip(users, ["rules", "campaigns"], strict=True):
        user.go(view)
        expect(user.main).to_contain_text(user.words("refusal.destination", name="erp"))
        user.inspect("left-out")
    user = users[-1]
    notices = user.main.get_by_role("button", name=user.words("edit.discard"))
    count = notices.count()
    user.preview(notices.first)
    user.confirm()
    expect(notices).to_have_count(count - 1)


def preview_templates(user: Manager) -> None:
    user.open_form()
    for template in TEMPLATES:
        user.fill_form(template=template)
        user.preview_form()


def try_preset(shop: ManagedShop, user: Manager) -> None:
    """Every template compiles under the fitted rules too."""
    user.go("rules")
    user.pick("edit.preset", user.main)
    user.dialog.get_by_role("combobox").select_option("adaptive")
    user.preview(user.button("edit.next", user.dialog))
    user.picture("preset")
    user.confirm()
    shop.agreed_rules()
    preview_templates(user)
    user.go("rules")
    undo(shop, user)
    shop.agreed_rules()


def add_first_tag(shop: ManagedShop) -> None:
    token = shop.run("rfmd cockpit token create li --role manager --config rfmd.yaml").strip()
    draft = {"revision": json.loads(shop.cockpit("/v1/edits"))["revision"], "changes": [
        {"kind": "tag", "name": "whale", "definition": {"when": "spend_total >= 5000"}}]}
    headers = {"Authorization": f"Bearer {token}"}
    status, text = request(shop.ports["cockpit"], "/v1/edits", json.dumps(draft).encode(), headers)
    assert status == 200, text
    shop.agreed_rules()
    shop.order({"moby": 5000}, days_ago=1)
    shop.wait_for("the tag's event", lambda: [each["customer_id"] for each in shop.delivered("rfm.tag.")] == ["moby"])


def recipients(shop: ManagedShop, playbook: str) -> list[str]:
    return sorted(each["customer_id"] for each in shop.delivered("action.due") if each["playbook"] == playbook)


def send_campaign(shop: ManagedShop, user: Manager, name: str, victim: str) -> tuple[str, list[str]]:
    """Saves a segment and sends to it while a daemon dies. Returns the campaign's playbook and its recipients."""
    members = {customer for customer, spend in BUYERS.items() if spend >= 600}
    user.go("customers")
    user.button("segment.new", user.filter().locator("#bar")).click()
    user.dialog.locator("#field-0").select_option("spend_total")
    user.dialog.locator("[name=value-0]").fill("600")
    expect(user.dialog.locator(".matches b")).to_have_text(user.words("scope.count", n=len(members)))
    user.dialog.locator("#dialog-name").fill(name)
    user.confirm()
    user.answered("segment=")
    user.main.locator("#send-campaign").click()
    user.fill_form(name=name, to="erp")
    user.preview_form()
    user.inspect("campaign")
    earlier = {each["playbook"] for each in shop.entries()}
    user.submit_form()
    shop.services[victim].crash()
    shop.services[victim].start()

    def entries() -> list[dict]:
        return [each for each in shop.entries() if each["playbook"] not in earlier]

    shop.wait_for("the campaign's entries", lambda: len(entries()) >= len(members - REFUSERS))
    entered = entries()
    assert sorted(each["customer_id"] for each in entered) == sorted(members - REFUSERS)
    playbook, wanted = entered[0]["playbook"], sorted(one["customer_id"] for one in entered if one["arm"] != "holdout")
    assert 0 < len(wanted) < len(entered)
    shop.wait_for("the campaign's actions", lambda: recipients(shop, playbook) == wanted)
    shop.agreed_rules()
    shop.await_cockpit()
    user.go("campaigns")
    expect(user.main.locator(".campaign h2", has_text=name)).to_have_count(1)
    return playbook, wanted


def win_back(shop: ManagedShop, users: list[Manager]) -> None:
    for user, name in zip(users, ["Win-back", "Win-back 2"], strict=True):
        user.open_form(template="win_back", name=name, **{"code-0": HOSTILE})
        preview = user.preview_form()
        if user is not users[0]:
            expect(preview).to_contain_text(user.words("playbook.twin", name="Win-back"))
        user.inspect("reach")
        user.submit_form()
    shop.agreed_rules()
    # Each customer enters at their own offset into the hour. Of so many, one is due every few seconds.
    shop.order({f"late{number}": 5 for number in range(1500)}, days_ago=21)
    shop.wait_for("an action of each win-back", lambda: recipients(shop, "win_back") and recipients(shop, "win_back_2"))
    assert shop.delivered("action.due")[-1]["with"] == {"code": HOSTILE}


def pause_and_resume(shop: ManagedShop, manager: Manager, editor: Manager, viewer: Manager) -> None:
    running = shop.agreed_rules()
    for user in editor, viewer:
        user.go("rules?rung.tier.high_value=false")
        expect(user.button("rules.copy")).to_be_visible()
        expect(user.button("edit.apply")).to_have_count(0)
        user.go("campaigns")
        expect(user.main.locator("#launch")).to_have_count(0)
    expect(viewer.main.locator(".campaign .menu")).to_have_count(0)
    editor.pick("playbook.pause", editor.main.locator(".campaign", has_text="Win-back 2"))
    editor.confirm()
    assert shop.agreed_rules() != running
    expect(editor.main).to_contain_text(editor.words("playbook.paused"))
    expect(editor.button("playbook.resume")).to_have_count(0)
    manager.go("campaigns")
    manager.inspect("paused")
    for key, expected in ("playbook.resume", 2), ("playbook.end", 1):
        manager.pick(key, manager.main.locator(".campaign", has_text="Win-back 2"))
        manager.await_review()
        manager.accept_reaching_nobody(manager.dialog)
        manager.confirm()
        shop.agreed_rules()
        playbooks = json.loads(shop.cockpit("/v1/names"))["playbooks"]
        assert sum(each["name"].startswith("win_back") for each in playbooks) == expected, playbooks
        manager.go("campaigns")


def work(shop: ManagedShop, browser: Browser, pictures: pathlib.Path | None) -> None:
    def enter(role: str, language: str = "en", width: int = 1280) -> Manager:
        return Manager(Place(browser, shop.link(role), pictures=pictures), language, width)

    with enter("manager") as english, enter("manager", "zh-CN", width=390) as chinese:
        shop.report.begin("Change a threshold, and undo it")
        change_threshold(shop, english, chinese, 900, victim="second")
        change_threshold(shop, chinese, english, 500, victim="daemon")
        shop.report.begin("Save a segment, and send it a campaign")
        campaigns = [
            send_campaign(shop, english, "<b>Big</b> spenders", victim="second"),
            send_campaign(shop, chinese, "高消费客户", victim="daemon")]
        shop.report.begin("Labels, presets and templates")
        rename_tier(shop, english)
        override_and_restore(shop, [english, chinese])
        preview_templates(chinese)
        try_preset(shop, english)
        add_first_tag(shop)
        shop.report.begin("Start a win-back")
        win_back(shop, [english, chinese])
        pause_and_resume(shop, english, enter("editor"), enter("viewer"))
        discard_left_out(shop, [english, chinese])
        for user in english, chinese:
            user.quiet(isRefused=True)
    for playbook, wanted in campaigns:
        assert recipients(shop, playbook) == wanted, "a later edit or restart sent a campaign again"
    shop.check_acls()
    assert not shop.report.disagreements
    assert not [line for line in shop.received("erp") if line["violation"]]


def main() -> None:
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rfmd-self-service-"))
    shop = ManagedShop(folder, pathlib.Path(sys.argv[1]).resolve(), Report(folder))
    shop.report.begin(f"Start in {folder}, which is kept if the test fails")
    expect.set_options(timeout=TIMEOUT * 1000)
    try:
        shop.open()
        with sync_playwright() as playwright:
            browser = playwright.chromium.launch(
                executable_path=shutil.which("chromium-headless-shell"),
                args=["--no-sandbox", "--disable-dev-shm-usage"])
            work(shop, browser, pathlib.Path(sys.argv[2]) if sys.argv[2:] else None)
    finally:
        shop.close()
    shop.report.begin("Passed")
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
