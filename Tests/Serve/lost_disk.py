"""A shop loses its disk, with its configuration and its secrets, and has only one backup file."""

import json
import os
import pathlib
import pty
import re
import shutil
import subprocess
import time

from accepted import send_campaign_to
from first_start import Terminal
from ledger import Destination
from processes import TIMEOUT, request
from pulled_shop import ERASURE, TOPIC, PulledShop
from served_shop import RFMD, TOKEN, Shop, expect, expect_words
from silence import HOUR, cockpit, instant

ROOT = pathlib.Path(__file__).resolve().parents[2]
STEP = 300
EARLY, AGAIN, ERASED, REFUSING, LATE = (f"{name}@example.org" for name in ("ann", "ben", "cy", "dan", "eve"))
THANKS = {"name": "thanks", "trigger": {"ladder": "tier", "to": "second"}, "holdout": "0%", "to": "crm"}


def newest_backup(shop: Shop) -> pathlib.Path:
    return max(shop.folder.glob("backups/*.rfmbackup"))


def lose_everything(shop: Shop) -> pathlib.Path:
    """Returns the newest backup, which lies elsewhere. The shop's folder is a new, empty one afterwards."""
    shop.kill()
    del shop.services["serve"]
    backup = newest_backup(shop).rename(shop.other_folder / "shop.rfmbackup")
    shutil.rmtree(shop.data)
    shop.config.unlink()
    shop.folder = shop.folder / "new"
    shop.folder.mkdir()
    shop.config, shop.data = shop.folder / "rfmd.yaml", shop.folder / "rfmd-data"
    return backup


def restore(shop: Shop, arguments: str, status: int = 0) -> str:
    return shop.shell(f"cd {shop.folder} && rfmd restore {arguments}", status)


def start(shop: Shop) -> None:
    shop.launch()
    shop.await_ready()


def health(shop: Shop) -> dict[str, str]:
    found: dict[str, str] = {}
    for each in cockpit(shop, "operations").get("problems", []):
        found[each["kind"]] = found.get(each["kind"], "") + f"{each['text']}: {each['remedy']}\n"
    return found


def events(destination: Destination, kind: str = "") -> list[dict]:
    return [event for event in map(json.loads, destination.bodies) if kind in event["type"]]


def thanked(shop: Shop) -> list[str]:
    return sorted(event["subject"] for event in events(shop.crm, "action.due"))


def buy_twice(woo: PulledShop, *people: str) -> None:
    for _ in range(2):
        for person in people:
            woo.place(person, 1_000)
        woo.pass_time(STEP)
    woo.await_ledger()


def opt_out(shop: Shop, person: str) -> None:
    (shop.other_folder / "unsubscribed.csv").write_text(f"{person}\n")
    shop.rfmd("import --opt-outs unsubscribed.csv --send")


def test_one_restore_its_secrets_and_one_resume(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        lose_the_disk_and_recover(shop, woo)


def lose_the_disk_and_recover(shop: Shop, woo: PulledShop) -> None:
    woo.fill(30)
    woo.pull["every"] = f"{STEP}s"
    staff = ["staff@example.org"]
    shop.settings["cockpit"] |= {"lists": [{"name": "everybody", "mail": staff}], "report": {"mail": staff}}
    woo.configure(
        erasure=ERASURE, playbooks=[THANKS], attributes={"email": "contact", "marketing": "consent"}, partitions=2,
        backup={"folder": str(shop.folder / "backups")})
    shop.start(destinations=[shop.destination("crm", shop.crm, events=["tier", "identity", "alerts"])])
    woo.await_ledger()
    buy_twice(woo, EARLY)
    woo.pass_time_until("the first message", lambda: thanked(shop), STEP)
    shop.rfmd("backup")
    # Depending on the time of day, a nightly backup follows. That one would already hold the later orders.
    backup = shutil.copy(newest_backup(shop), shop.other_folder / "early.rfmbackup")

    buy_twice(woo, AGAIN, ERASED)
    woo.pass_time_until("the later messages", lambda: len(thanked(shop)) == 3, STEP)
    opt_out(shop, REFUSING)
    shop.rfmd(f"erase {ERASED} --yes")
    shop.wait_for("the erasure", lambda: events(shop.crm, "erased"))
    secrets = {
        "rfmd-crm.url": shop.crm.url, "rfmd-crm.secrets": pathlib.Path(shop.key["file"]).read_text(),
        f"rfmd-{TOPIC}.key": woo.key, f"rfmd-{TOPIC}.secret": woo.keys[woo.key]}
    lose_everything(shop)
    shop.crm.received.clear()

    expect_words(restore(shop, f"{backup} --yes"), "HOLD all messages", *secrets)
    start(shop)
    shop.wait_for("the problems", lambda: {"secret_missing", "pull_failed", "actions_paused"} <= set(health(shop)))
    expect_words(health(shop)["secret_missing"], "the destination 'crm'", "rfmd-crm.url", "rfmd reload")
    expect_words(health(shop)["pull_failed"], f"rfmd-{TOPIC}.key", "rfmd reload")
    for name, value in secrets.items():
        shop.secret(name, value)
        shop.rfmd("reload")
    woo.pass_time_until("the missing orders", lambda: not woo.differences(shop.totals()), STEP)
    woo.pass_time_until("an alert", lambda: events(shop.crm, "alert"), STEP)
    for _ in range(HOUR // STEP):
        woo.pass_time(STEP)
    expect([event["type"] for event in events(shop.crm) if "alert" not in event["type"]], [])
    for command in "query --list everybody", "report":
        expect_words(shop.rfmd(f"{command} --deliver", status=1), "nothing was delivered", "rfmd resume")

    opt_out(shop, REFUSING)
    shop.rfmd(f"erase {ERASED} --yes")
    woo.exceptions[ERASED] = None
    expect_words(shop.rfmd("resume --yes"), "Dropped 1 wait and 0 unsent actions")
    buy_twice(woo, REFUSING, LATE)
    for _ in range(2 * HOUR // STEP):
        woo.pass_time(STEP)
    shop.wait_for("the new message", lambda: thanked(shop))
    expect(thanked(shop), [LATE])
    assert AGAIN in {event["subject"] for event in events(shop.crm, "tier")}, "the held events were not delivered"
    expect({event["type"] for event in events(shop.crm) if ERASED in json.dumps(event)}, {"rfm.customer.erased.v1"})
    expect(health(shop), {})


def back_up(shop: Shop, **settings: object) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")}, **settings)
    shop.check()
    shop.rfmd("backup")


def test_a_backup_holds_the_formats_but_no_secret(shop: Shop) -> None:
    (shop.other_folder / "till.yaml").write_text("# hush-old-key\n" + shop.shell("rfmd formats woocommerce"))
    query = "SELECT 'a # b', \"c\" -- $1\n  FROM orders WHERE changed >= $1\n"
    shop.environment["CRM_TOKEN"] = "hush-variable"
    shop.settings["receive"]["routes"][0]["secrets"] = TOKEN
    headers = {"Authorization": "Bearer ${CRM_TOKEN}", "X-Key": "hush-header"}
    back_up(
        shop, destinations=[shop.destination("crm", shop.crm, headers=headers)],
        inputs=shop.settings["inputs"] + [
            {"topic": "till", "format": f"{shop.other_folder}/till.yaml"}, {"topic": "erp", "format": "sql"}],
        pull=[{"topic": "erp", "kind": "postgres", "url": "postgresql://erp:hush@127.0.0.1:1/erp", "query": query}])
    shop.config.write_text(shop.config.read_text() + "# key: hush-comment\n")
    shop.rfmd("reload")
    shop.rfmd("backup")
    backup = lose_everything(shop)
    (shop.other_folder / "till.yaml").unlink()
    del shop.environment["CRM_TOKEN"]
    output = restore(shop, f"{backup} --yes")
    written = "".join(path.read_text() for path in shop.folder.glob("*.yaml"))
    assert "hush" not in output + written and shop.crm.url not in written, written
    assert "|\n" + "".join(f"      {line}\n" for line in query.splitlines()) in written, written
    expect(sorted(path.name for path in shop.folder.iterdir()), ["rfmd-data", "rfmd.yaml", "till.yaml"])

    start(shop)
    expect(shop.send(), 503)
    expect_words(health(shop)["secret_missing"], "the webhook at /orders", "rfmd-shop.events.secrets")
    assert "/orders" in [each.get("about") for each in cockpit(shop, "operations")["problems"]]
    shop.secret("rfmd-shop.events.secrets", TOKEN)
    shop.rfmd("reload")
    shop.check_totals()
    assert "/orders" not in health(shop)["secret_missing"]


def test_the_configuration_stays_in_its_folder_and_overwrites_nothing(shop: Shop) -> None:
    outside = shop.folder / "outside"
    outside.mkdir()
    cockpit = shop.settings["cockpit"] | {"lists": [{"name": "all", "folder": str(outside)}]}
    back_up(shop, cockpit=cockpit, snapshots={"folder": str(outside / "snapshots")},
            deliver=shop.settings["deliver"] | {"folder": str(outside / "queues")})
    backup = lose_everything(shop)
    shutil.rmtree(outside)
    expect_words(restore(shop, f"{backup} --dry-run"), "snapshots.folder", "is left out", "becomes rfmd-backups")
    expect(list(shop.folder.iterdir()), [])
    restore(shop, f"{backup} --yes")
    start(shop)
    shop.await_catch_up()
    expect_words(shop.rfmd("backup"), f"Saved to {shop.folder}/rfmd-backups/")
    assert not outside.exists() and str(outside) not in shop.config.read_text()
    shop.stop()
    own = shop.config.read_text() + "# mine\n"
    shop.config.write_text(own)
    restore(shop, f"{backup} --yes")
    expect(shop.config.read_text(), own)


def test_the_plan_fits_a_screen_and_asks_once(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")}, cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.check()
    for name in "bi", "erp":
        shop.rfmd(f"cockpit token create {name}")
    shop.rfmd("backup")
    backup = lose_everything(shop)
    ours, theirs = pty.openpty()
    process = subprocess.Popen(
        [RFMD, "restore", backup], cwd=shop.folder, env=shop.environment, preexec_fn=lambda: os.login_tty(theirs))
    try:
        terminal = Terminal(ours)
        terminal.await_text("Restore this backup?")
        shown, plan = terminal.text.split("The backup is intact")
        expect_words(shown, "currency")
        assert not shop.config.exists()
        assert sum(len(line) // 100 + 1 for line in plan.splitlines()) <= 24, plan
        os.write(ours, b"yes\n")
        expect(process.wait(TIMEOUT), 0)
    finally:
        process.kill()


def test_a_script_with_its_own_configuration_still_gets_its_webhooks(shop: Shop) -> None:
    back_up(shop)
    shop.stop()
    shutil.rmtree(shop.data)
    expect_words(shop.rfmd("restore --yes"), "PAUSE actions")
    shop.start()
    shop.check()


def test_resume_drops_an_action_that_never_left(shop: Shop) -> None:
    shop.use_clock()
    shop.crm.shutdown()
    shop.crm.server_close()
    shop.start(backup={"folder": str(shop.folder / "backups")}, playbooks=[THANKS])
    shop.sell(2)
    shop.wait_for("the orders", lambda: shop.totals() == shop.ledger.totals())
    shop.clock.skip(HOUR + 60)
    shop.wait_for("the action", lambda: '"waiting":1' in request(shop.ports["sender"], "/status")[1])
    shop.rfmd("backup")
    shop.stop()
    # The topics survive, but the restore skips any order since the backup.
    shop.config.unlink()
    shop.data.rename(shop.folder / "rfmd-data")
    shop.data = shop.folder / "rfmd-data"
    expect_words(restore(shop, f"{newest_backup(shop)} --yes --from latest"), "HOLD all messages")
    expect_words(shop.rfmd("resume --yes", status=1), "start it")
    shop.crm = Destination()
    shop.secret("rfmd-crm.url", shop.crm.url)
    shop.secret("rfmd-crm.secrets", pathlib.Path(shop.key["file"]).read_text())
    start(shop)
    expect_words(shop.rfmd("resume --yes"), "Dropped 0 waits and 1 unsent action")
    shop.wait_for("an empty queue", lambda: '"waiting":0' in request(shop.ports["sender"], "/status")[1])
    expect(thanked(shop), [])


def test_add_asks_for_a_lost_secret_instead_of_making_a_new_one(shop: Shop) -> None:
    back_up(shop)
    restore(shop, f"{lose_everything(shop)} --yes")
    start(shop)
    command = f"add destination webhook --name crm --url {shop.crm.url}"
    expect_words(shop.rfmd(command, None), "--secret-file")
    expect(list(shop.folder.glob("rfmd-crm.*")), [])
    expect_words(shop.rfmd(f"{command} --secret-file {shop.key['file']}"), "Saved the destination 'crm'")
    shop.wait_for("the destination", lambda: "'crm'" not in health(shop)["secret_missing"])


def test_the_plan_names_a_campaign_without_its_destination(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")}, cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.check()
    send_campaign_to(shop, "crm")
    shop.rfmd("backup")
    shop.stop()
    shop.configure(destinations=[])
    expect_words(shop.rfmd("restore --dry-run"), "will NOT START", "'welcome'", "'crm'", "in an empty folder")


def test_resume_does_not_repeat_a_one_off_campaign(shop: Shop) -> None:
    shop.use_clock()
    once = {"name": "sale", "trigger": {"once": instant(int(shop.clock.now()) + HOUR)}, "holdout": "0%", "to": "crm"}
    back_up(shop, playbooks=[once], destinations=[shop.destination("crm", shop.crm, events=["tier"])])
    shop.clock.skip(HOUR + 60)
    backup = lose_everything(shop)
    restore(shop, f"{backup} --yes")
    start(shop)
    expect_words(shop.rfmd("resume --yes", status=1), "'sale' may have been sent just before the restore")


def test_the_manuals_recipe_for_restic(shop: Shop) -> None:
    page = (ROOT / "docs/operate/recover.md").read_text()
    section = page.split("### Copy backups off the server")[1].split("\n### ")[0]
    _, nightly, fetch = (re.sub(r"(?m)^ +", "", block) for block in re.findall(r"(?s)```sh\n(.*?)```", section))
    repository = shop.other_folder / "repository"
    shop.environment |= {
        "RESTIC_REPOSITORY": str(repository), "RESTIC_PASSWORD": "hush", "RESTIC_CACHE_DIR": str(shop.folder / "cache")}
    back_up(shop)
    shop.shell("restic init")
    script = shop.other_folder / "nightly"
    nightly = nightly.replace("/var/lib/rfmd-serve", str(shop.folder)).replace(". /root/restic.env", "")
    script.write_text(nightly.replace("/root", str(shop.other_folder)))
    # A power cut ends an upload, and leaves its lock behind.
    upload = ["restic", "backup", "--quiet", "--stdin"]
    with subprocess.Popen(upload, stdin=subprocess.PIPE, env=shop.environment) as cut:
        try:
            shop.wait_for("restic's lock", lambda: shop.shell("restic list locks --quiet --no-lock").strip())
        finally:
            cut.kill()
    # A shutdown ends the script, which must not leave its unencrypted file behind.
    interrupted = shop.other_folder / "interrupted"
    interrupted.write_text(script.read_text().replace("restic unlock", "kill $$ #"))
    shop.shell(f"sh {interrupted}", status=1)
    assert not (shop.other_folder / "rfmd-restic.tmp").exists()
    expect(shop.shell(f"sh {script}"), "")
    (marker,) = shop.data.rglob("*last-copy")
    for hours, is_overdue in (29, False), (31, True):
        os.utime(marker, 2 * (time.time() - hours * 3_600,))
        expect("copied off the server" in shop.rfmd("status"), is_overdue)
    shop.shell(f"sh {script}")
    assert "copied off the server" not in shop.rfmd("status")
    shop.config.rename(shop.folder / "away")
    shop.stop()
    # A backup that fails must not become the latest one.
    shop.shell(f"sh {script}", status=78)
    (shop.folder / "away").rename(shop.config)
    shop.start()
    lose_everything(shop).unlink()
    shop.shell(fetch.replace(". /root/restic.env", "").replace("/root", str(shop.other_folder)))
    for option in "--dry-run", "--yes":
        expect_words(restore(shop, f"{shop.other_folder}/shop.rfmbackup {option}"), "on the same disk as the data")
    start(shop)
    shop.wait_for("the customers", lambda: shop.totals() == shop.ledger.totals())


def test_a_body_is_saved_as_written_and_every_command_says_so(shop: Shop) -> None:
    back_up(shop)
    api = {"name": "api", "kind": "webhook", "url": "https://api.example/", "body": {"key": "inline"}}
    shop.configure(destinations=[api | {"events": ["tier"]}])
    shop.rfmd("reload")
    warning = "a backup holds the body of the destination 'api' as it is written"
    for command in "validate", "backup":
        expect_words(shop.rfmd(command), warning)
    expect_words(restore(shop, f"{lose_everything(shop)} --yes"), warning)
