"""Causes the problems that a shop meets over the years, and looks for each wherever the health is shown."""

import base64
import hmac
import json
import pathlib
import re
import shlex
import shutil
import tempfile

from damage import PAGE, close_shop
from host import query_log
from ledger import Destination
from preload import build_library
from processes import request
from served_shop import RFMD, TOKEN, WELCOME, Shop, expect, expect_words
from silence import cockpit, problems


def kinds(shop: Shop, view: str) -> list[str] | None:
    reply = cockpit(shop, view)
    return [each["kind"] for each in reply.get("problems", [])] if reply else None


def await_health(shop: Shop, kind: str | None, *words: str) -> None:
    """Waits until this is the only problem, or there is none. Neither /readyz nor the exit code may change."""
    wanted = [kind] if kind else []
    shop.wait_for(f"the problems {wanted}", lambda: kinds(shop, "overview") == kinds(shop, "operations") == wanted)
    # An import makes the intake start again, which is a failed check for a moment.
    shop.wait_for("a ready shop", lambda: shop.readiness()[0] == 200 and len(problems(shop)) == len(wanted))
    expect_words(shop.rfmd("status"), *words)
    metrics = "".join(request(shop.ports[name], "/metrics")[1] for name in ("daemon", "receiver", "sender"))
    expect(re.findall(r'rfmd_health_problems{kind="(\w+)"} [^0]', metrics), wanted)


def test_a_failed_backup_is_a_problem_until_one_succeeds(shop: Shop) -> None:
    def await_alerts(count: int) -> dict:
        shop.wait_for("an alert", lambda: len(chat.bodies) == count or shop.clock.skip(5), every=0.5)
        return max(map(json.loads, chat.bodies), key=lambda event: event["time"])

    chat, obstacle = Destination(), shop.folder / "backups"
    obstacle.touch()
    shop.use_clock()
    shop.start(
        backup={"folder": str(obstacle / "rfmd")}, cockpit=shop.settings["cockpit"] | {"alerts": True},
        destinations=[shop.destination("chat", chat, events=["alerts"])])
    shop.fast_forward("the backup", lambda: "job_failed" in shop.log)
    await_health(shop, "backup_failed", "the last backup failed", str(obstacle), "run 'rfmd backup'")
    raised = await_alerts(1)["data"]
    expect((raised["alert"], raised["problem"]), ("problem", "backup_failed"))
    expect_words(raised["remedy"], "rfmd backup")
    shop.stop()
    shop.start()
    await_health(shop, "backup_failed")
    obstacle.unlink()
    shop.rfmd("backup")
    await_health(shop, None)
    expect(await_alerts(2)["id"], raised["episode"] + "-resolved")


def test_a_failed_manual_backup_is_a_problem_unless_it_names_a_file(shop: Shop) -> None:
    obstacle = shop.folder / "backups"
    obstacle.touch()
    shop.start(backup={"folder": str(obstacle / "rfmd")})
    shop.rfmd(f"backup {obstacle}/copy.rfmbackup", status=1)
    assert "copy.rfmbackup" not in shop.rfmd("status")
    shop.rfmd("backup", status=1)
    # Waiting for the problem would let the nightly backup raise it.
    expect_words(shop.rfmd("status"), "backup failed", str(obstacle))


def test_a_backup_from_outside_the_sandbox_hides_no_problem(shop: Shop) -> None:
    disk = shop.folder / "read-only"
    disk.mkdir()
    shop.configure(backup={"folder": str(disk / "rfmd")})
    script = f"mount --bind -o ro {disk} {disk} && exec {shlex.quote(RFMD)} serve"
    shop.service = shop.spawn("serve", f"unshare --map-root-user --mount sh -c {shlex.quote(script)}")
    shop.await_ready()
    words = "Read-only file system", "sandbox", "/var/backups"
    expect_words(shop.rfmd("status"), *words)
    shop.rfmd("backup")
    await_health(shop, "backup_failed", *words)
    shop.configure(backup={"folder": "backups"})
    shop.rfmd("reload")
    await_health(shop, None)


def test_a_backup_disk_that_is_no_longer_mounted(shop: Shop) -> None:
    mount_point = shop.folder / "usb"
    with tempfile.TemporaryDirectory(dir="/dev/shm") as disk:
        mount_point.symlink_to(disk)
        shop.start(backup={"folder": str(mount_point / "rfmd")})
        shop.rfmd("backup --scheduled")
        await_health(shop, None)
        shop.stop()
    mount_point.unlink()
    mount_point.mkdir()
    shop.start()
    shop.rfmd("backup --scheduled")
    await_health(shop, "backup_unmounted", "on the same disk as the data", "mount that disk")
    shop.configure(backup={"folder": "backups"})
    shop.rfmd("reload")
    await_health(shop, None)


def hang_share(shop: Shop) -> pathlib.Path:
    """From the next start, the backup folder hangs until the returned file is deleted."""
    outage = shop.folder / "outage"
    outage.touch()
    shop.use_clock()
    shop.environment["LD_PRELOAD"] += " " + build_library("Tests/Serve/share.c", shop.folder)
    shop.environment |= {"SHARE_PATH": shop.settings["backup"]["folder"], "SHARE_OUTAGE": str(outage)}
    return outage


def test_a_share_that_hangs_stops_nothing_else(shop: Shop) -> None:
    close_shop(shop)
    outage = hang_share(shop)
    shop.start(cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.fast_forward("the other nightly job", lambda: "job=fit" in shop.log)
    shop.rfmd("reload")
    shop.check()
    assert "backup_unreachable" in kinds(shop, "operations")
    expect_words(shop.rfmd("status"), "does not respond")
    expect(shop.readiness()[0], 200)
    status, text = request(shop.data / "cockpit.socket", "/v1/settings/backup", b"{}")
    assert status >= 400 and "does not respond" in text, text
    outage.unlink()
    shop.wait_for("the end of the problem", lambda: "does not respond" not in shop.rfmd("status"))


def test_a_start_from_the_journal_needs_no_share(shop: Shop) -> None:
    shop.start(backup={"folder": str(shop.folder / "backups")})
    shop.check()
    shop.kill()
    shutil.rmtree(shop.data / "snapshots")
    hang_share(shop)
    shop.start()
    shop.check_totals()


def refuse_until_the_share_responds(shop: Shop, reason: str) -> None:
    outage = hang_share(shop)
    shop.launch()
    shop.await_log(WELCOME)
    expect_words(shop.log, "The daemon is not running", reason, "backup.folder, which does not respond")
    assert "repair=" not in shop.log
    outage.unlink()
    shop.wait_for("the repair", lambda: re.search("repair=.* restore", shop.log))


def test_a_lost_shop_does_not_start_empty_while_its_share_hangs(shop: Shop) -> None:
    close_shop(shop)
    shutil.rmtree(shop.data)
    refuse_until_the_share_responds(shop, "no journal and no snapshot")


def test_a_lost_log_is_reported_while_the_share_hangs(shop: Shop) -> None:
    close_shop(shop)
    for file in shop.data.glob("log.db*"):
        file.unlink()
    refuse_until_the_share_responds(shop, "the log is lost")


def test_a_disk_that_is_nearly_full(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.start()
    await_health(shop, None)
    shop.disk.set_space(190 << 20, 190 << 20)
    await_health(shop, "disk_nearly_full", "190 MiB is free", "free some space")


def test_a_log_that_opens_but_has_a_damaged_table(shop: Shop) -> None:
    close_shop(shop)
    [(page,)] = query_log(shop.data, "SELECT rootpage FROM sqlite_master WHERE name = 'batches'")
    with open(shop.data / "log.db", "r+b") as file:
        file.seek((page - 1) * PAGE)
        file.write(b"\xa5" * PAGE)
    shop.launch()
    shop.await_log("is damaged")
    expect_words(shop.rfmd("status", status=None), "log.db is damaged", "rfmd restore")
    shop.wait_for("the problem", lambda: "log_damaged" in (kinds(shop, "operations") or []))


def test_an_outage_is_a_problem_until_an_import(shop: Shop) -> None:
    def restart_after(seconds: int) -> None:
        shop.stop()
        shop.clock.skip(seconds)
        shop.start()

    shop.use_clock()
    shop.clock.set(1_740_000_000)
    shop.start()
    # A shop that has never sent a webhook has missed none.
    restart_after(600)
    await_health(shop, None)
    shop.sell(1)
    restart_after(86_400)
    await_health(shop, "webhooks_missed", "between 2025-02-19T21:", "and 2025-02-20T21:", "import a new export")
    restart_after(86_400)
    await_health(shop, "webhooks_missed", "between 2025-02-19T21:", "and 2025-02-21T21:")
    for day, problem in ("2025-02-18", "webhooks_missed"), ("2025-02-20", None):
        (shop.folder / "orders.csv").write_text(f"order_id,customer_id,date,amount\n{day[-2:]},ann,{day},10.00\n")
        shop.rfmd(f"import {shop.folder}/orders.csv --send")
        await_health(shop, problem)


def test_orders_that_are_created_but_never_updated(shop: Shop) -> None:
    def report(topic: str, number: int) -> None:
        order = {"id": number, "order_key": "k", "status": "on-hold", "total": "5.00", "currency": "EUR"}
        body = json.dumps(order | {"customer_id": 1, "date_created_gmt": "2025-02-20T10:00:00"}).encode()
        signature = base64.b64encode(hmac.digest(TOKEN.encode(), body, "sha256")).decode()
        headers = {"X-WC-Webhook-Topic": topic, "X-WC-Webhook-Signature": signature}
        expect(request(shop.ports["webhooks"], "/orders", body, headers)[0], 200)

    shop.route |= {"kind": "woocommerce"}
    shop.use_clock()
    shop.start(inputs=[{"topic": "shop.events", "format": "woocommerce"}])
    for number in range(1, 10):
        report("order.created", number)
    await_health(shop, None)
    stopped_at = int(shop.clock.now())
    shop.stop()
    # However slow this machine is, the restart must not count as an outage.
    shop.clock.set(stopped_at - 30)
    shop.start()
    report("order.created", 10)
    await_health(shop, "orders_not_updated", "10 new orders but no update", "order.updated")
    report("order.updated", 1)
    await_health(shop, None)
