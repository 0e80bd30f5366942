"""Everything under `rfmd serve` runs with the configuration that it has accepted, whatever the file says meanwhile."""

import datetime
import json
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from inboxes import ask
from processes import request
from served_shop import RFMD, Shop, expect, expect_words
from supervision import await_retry, start_without
from undo import await_rules, publish
from uploader import Uploader, start_with_uploads
from uploads import TOTALS, WEEK, await_totals

BUYER = {"name": "buyer", "when": "orders_total >= 1"}


def start_with_editing(shop: Shop) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.check()


def rule_names(shop: Shop) -> list[str]:
    """Returns what the cockpit offers for editing."""
    return [each["name"] for each in json.loads(ask(shop, "/v1/edits"))["objects"]]


def is_tag_live(shop: Shop) -> bool:
    shop.check_totals()
    return '"buyer"' in ask(shop, f"/v1/customers/{shop.ledger.orders[-1].customer}")


def test_a_file_that_any_service_rejects_changes_nothing(shop: Shop) -> None:
    start_with_editing(shop)
    good = shop.settings | {"tags": [BUYER]}
    lost_secret = {"secrets": [{"file": str(shop.folder / "lost-secret")}]}
    slips = [(f"{name}.listen", {name: good[name] | {"listen": "127.0.0.1:1"}})
             for name in ("receive", "deliver", "cockpit")]
    slips += [("lost-secret", {"destinations": [good["destinations"][0] | lost_secret]}),
              ("lost-secret", {"receive": good["receive"] | {"routes": [shop.route | lost_secret]}}),
              ("currency", {"money": {"currency": "USD"}})]
    for reason, slip in slips:
        shop.write(good | slip)
        expect_words(shop.rfmd("reload", status=1), "the previous one stays active", reason)
        assert not is_tag_live(shop), f"the daemon has applied a file that was rejected for {reason}"
        assert "buyer" not in rule_names(shop), f"the cockpit has applied a file that was rejected for {reason}"
        expect_words(request(shop.ports["daemon"], "/metrics")[1], "rfmd_config_last_reload_successful 0")
    shop.write(good)
    with ThreadPoolExecutor() as pool:
        # While rfmd is frozen, the kernel would merge the three signals.
        shop.service.process.send_signal(signal.SIGSTOP)
        reloads = pool.map(shop.rfmd, ["reload"] * 3)
        time.sleep(1)
        shop.service.process.send_signal(signal.SIGCONT)
        list(reloads)
    assert is_tag_live(shop) and "buyer" in rule_names(shop)


def test_a_half_finished_edit_stops_neither_a_backup_nor_an_upload(shop: Shop) -> None:
    own_format = shop.folder / "till.yaml"
    own_format.write_text(shop.shell("rfmd formats woocommerce"))
    shop.use_clock()
    start_with_uploads(shop, inputs=shop.settings["inputs"] + [{"topic": "till", "format": "./till.yaml"}])
    mei = Uploader(shop)
    # The backup's folder comes with a reload, in a file that is larger than a socket's buffer.
    shop.configure(backup={"folder": "backups"})
    shop.config.write_text(shop.config.read_text() + f"\n#{' long' * 20}" * 4_000)
    shop.rfmd("reload")
    shop.configure(workrs=2)
    own_format.write_text("fields: [")
    expect_words(shop.rfmd("reload", status=1), "workrs")
    expect_words(shop.rfmd("status"), "the last reload was rejected")
    shop.config.unlink()
    shop.fast_forward("the backup", lambda: "job=backup" in shop.log)
    expect_words(shop.log, "code=job_done job=backup")
    expect(len(list(shop.folder.glob("backups/*.rfmbackup"))), 1)
    mei.upload({"week.csv": WEEK})
    await_totals(shop, TOTALS)


def test_commands_need_no_valid_file(shop: Shop) -> None:
    start_with_uploads(shop, backup={"folder": "backups"}, erasure={"within": "30d"})
    shop.check()
    good = shop.config.read_text()
    (shop.folder / "week.csv").write_text(WEEK)
    for number, spoil in enumerate((lambda: shop.config.write_text(good + "\nworkrs: ["), shop.config.unlink)):
        spoil()
        shop.wait_for("the problem", lambda: "missing or invalid" in shop.rfmd("status"))
        assert "workrs" not in request(shop.ports["daemon"], "/health")[1]
        expect_words(shop.rfmd("cockpit link"), "http://")
        expect_words(shop.shell(f"cd {shop.folder} && {RFMD} status --config {shop.config.name}"), "customers")
        shop.await_catch_up()
        expect_words(shop.rfmd("backup"), f"Saved to {shop.folder}/backups/")
        shop.rfmd(f"import {shop.folder}/week.csv --send")
        shop.rfmd("undo --yes")
        shop.rfmd(f"erase nobody-{number} --yes")
        shop.config.write_text(good)
        shop.wait_for("the end of the problem", lambda: "missing or invalid" not in shop.rfmd("status"))


def test_an_import_does_not_use_a_rejected_file(shop: Shop) -> None:
    start_with_uploads(shop)
    shop.configure(money={"currency": "USD"})
    shop.rfmd("reload", status=1)
    (shop.folder / "week.csv").write_text(WEEK)
    expect_words(shop.rfmd(f"import {shop.folder}/week.csv --send"), "that the running rfmd has accepted")
    await_totals(shop, TOTALS)


def test_a_service_starts_again_with_the_accepted_configuration(shop: Shop) -> None:
    shop.use_clock()
    with socket.create_server(("127.0.0.1", shop.ports["webhooks"])):
        start_without(shop, "receiver", "Address already in use")
        shop.configure(receive=shop.settings["receive"] | {"routes": [shop.route | {"path": "/draft"}]})
    await_retry(shop)
    expect((shop.post({}, "/draft"), shop.send()), (404, 200))


def test_the_report_follows_a_reload(shop: Shop) -> None:
    def named(name: str) -> dict:
        return {"deliver": shop.settings["deliver"] | {"cockpit_url": f"https://{name}.example"},
                "cockpit": shop.settings["cockpit"] | {"report": {"shop": f"The {name} shop"}}}

    def report() -> str:
        return request(shop.data / "cockpit.socket", "/v1/report")[1]

    shop.start(**named("old"))
    # Only a clear change in revenue has links, so last month's orders are ten times as large as the others.
    today = datetime.date.today()
    for age in range(150, 0, -1):
        day = today - datetime.timedelta(days=age)
        amount = "100" if (today.month - day.month) % 12 == 1 else "10"
        for number in range(3 * age, 3 * age + 3):
            order = {"type": "purchase", "event_id": str(number), "customer_id": f"c{number % 80}", "amount": amount}
            expect(shop.post(order | {"occurred_at": f"{day}T10:00:00Z"}), 200)
    shop.wait_for("a report with links", lambda: "https://old.example" in report())
    shop.configure(**named("new"))
    shop.rfmd("reload")
    expect([words for words in ("https://new.example", "The new shop") if words not in report()], [])


def send_campaign_to(shop: Shop, destination: str) -> None:
    definition = {"trigger": {"ladder": "tier", "to": "first"}, "wait": "2d", "to": destination}
    publish(shop, changes=[{"kind": "playbook", "name": "welcome", "definition": definition}])
    await_rules(shop)


def test_a_reload_keeps_the_destination_of_a_campaign(shop: Shop) -> None:
    start_with_editing(shop)
    send_campaign_to(shop, "crm")
    old, new = (shop.destination(name, shop.crm) for name in ("crm", "sales"))
    shop.configure(destinations=[new])
    expect_words(shop.rfmd("reload", status=1), "would end the campaign 'welcome'", "'crm'")
    assert "welcome" in rule_names(shop) and "unusable" not in ask(shop, "/v1/edits")
    # These are the steps of the manual.
    shop.configure(destinations=[old, new])
    shop.rfmd("reload")
    send_campaign_to(shop, "sales")
    shop.configure(destinations=[new])
    shop.rfmd("reload")
    assert "welcome" in rule_names(shop) and "unusable" not in ask(shop, "/v1/edits")


def test_the_status_believes_the_sender_and_not_the_file(shop: Shop) -> None:
    def waiting() -> int:
        return json.loads(request(shop.ports["sender"], "/status")[1])["destinations"][0]["counts"]["waiting"]

    shop.start()
    shop.check()
    shop.crm.shutdown()
    shop.crm.server_close()
    shop.stop()
    shop.start()
    shop.check_totals()
    shop.wait_for("a waiting message", waiting)
    shop.configure(destinations=[shop.destination("sales", shop.crm)])
    assert "--orphaned" not in shop.rfmd("status"), "the status offers to discard messages that are being delivered"
    shop.rfmd("reload")
    shop.wait_for("the orphaned messages", lambda: "--orphaned" in shop.rfmd("status"))


def test_a_start_keeps_the_destination_of_a_campaign(shop: Shop) -> None:
    start_with_editing(shop)
    send_campaign_to(shop, "crm")
    shop.stop()
    old, new = (shop.destination(name, shop.crm) for name in ("crm", "sales"))
    shop.configure(destinations=[new])
    start_without(shop, "daemon", "would end the campaign")
    expect_words(shop.rfmd("validate", status=1), "would end the campaign 'welcome'")
    shop.configure(destinations=[old, new])
    shop.rfmd("reload")
    shop.await_ready()
    await_rules(shop)
    assert "welcome" in rule_names(shop) and "unusable" not in ask(shop, "/v1/edits")


def test_a_campaign_that_no_longer_runs_stops_no_start(shop: Shop) -> None:
    start_with_editing(shop)
    send_campaign_to(shop, "crm")
    publish(shop, changes=[{"kind": "pause", "name": "welcome", "definition": {}}])
    await_rules(shop)
    # At the second start, the campaign has already been left out.
    for _ in range(2):
        shop.stop()
        shop.start(destinations=[shop.destination("sales", shop.crm)])
        shop.await_log("code=edit_unusable")


def test_a_reload_is_checked_against_the_state_while_the_daemon_is_down(shop: Shop) -> None:
    start_with_editing(shop)
    send_campaign_to(shop, "crm")
    shop.stop()
    good = shop.settings | {"receive": shop.settings["receive"] | {"routes": [shop.route | {"path": "/new"}]}}
    shop.configure(money={"currency": "USD"})
    start_without(shop, "daemon", "currency")
    slips = [("from EUR to GBP", {"money": {"currency": "GBP"}}),
             ("would not find the state", {"outputs": {"topics": {"journal": "other.journal"}}}),
             ("emit_from is fixed", {"emit_from": "2020-01-01T00:00:00Z"}),
             ("would end the campaign 'welcome'", {"destinations": [shop.destination("sales", shop.crm)]})]
    for reason, slip in slips:
        shop.write(good | slip)
        expect_words(shop.rfmd("reload", status=1), "the previous one stays active", reason)
        expect(shop.post({}, "/new"), 404)
    shop.write(good)
    shop.rfmd("reload")
    shop.await_ready()
    expect(shop.post({}), 404)
