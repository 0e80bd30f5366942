"""The reference shop follows docs/development/shops/shopify.md, and rfmd must agree with its ledger after every step.

It needs RFMD_BINARY. With KAFKA_HOME it runs on Kafka, and otherwise under `rfmd serve`.
docs/development/testing.md describes it."""

import argparse
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

import call_checks
import crm
import delivery_checks
import disasters
import edit_checks
import history
import profile_checks
import rights
import scenes
import search_checks
import shopify
import state_checks
import trade
import upgrade
import woo_story
from audit import Audit
from installation import ERP_EVENTS, Installation
from kafka_broker import KAFKA_HOME
from kafka_installation import KafkaInstallation
from limited_installation import LimitedInstallation
from processes import request
from report import Report
from served_installation import ServedInstallation
from shop import Shop
from storm import empty_the_disk, kill_each, storm
from upload import upload
from webhooks import Webhooks
from woo_installation import WooInstallation

DAILY_WORK = [edit_checks.orders_so_far, call_checks.todays_calls, search_checks.search]


def export(site: Installation, shop: Shop) -> None:
    """The files still have the erased people, who must not come back."""
    # Shopify's times are whole seconds. The export must be later than every change so far, and earlier than the next.
    site.await_second_after(max(time.time(), shop.postdated_until))
    shopify.export(shop.ledger.people + shop.ledger.erased, site.folder)
    site.environment["EXPORTED"] = shopify.stamp(exported := time.time())
    site.await_second_after(exported)


def import_after_recount(site: Installation, audit: Audit) -> None:
    """The recount deletes the imported orders. The same files must then give the same tiers, and move no buyer."""

    def moves() -> set[bytes]:
        buyers = {person.id.encode() for person in audit.ledger.buyers()}
        return {record.value() for record in site.topics.read([ERP_EVENTS["tier"]]) if record.key() in buyers}

    def is_waiting() -> bool:
        return "wait for the import" in site.execute("rfmd status --config rfmd.yaml")[1]

    site.report.begin("Recount, and import again")
    before, services = moves(), [site.services[name] for name in site.processes("daemon")]
    for service in services:
        service.stop()
    site.run("rfmd recount --accept-loss --config rfmd.yaml")
    for service in services:
        service.start()
    site.settle()
    site.wait_for("the wait for the import", is_waiting)
    site.run('rfmd import orders_export.csv --customers customers_export.csv --exported "$EXPORTED" --send')
    site.wait_for("the end of that wait", lambda: not is_waiting())
    audit()
    site.report.add("recount", [f"the same files caused {event}" for event in moves() - before])


def read_topics_anew(site: Installation) -> None:
    """`rfmd init` must recognise the shop's own webhooks and calls, and have nothing to add to their formats."""
    if site.is_served:
        site.report.leave_out("rfmd init, which samples only topics on Kafka")
        return
    topics = "--topic webhooks.shopify --topic webhooks.segment"
    status, text = site.execute(f"rfmd init - --name anew --brokers {site.open_address} {topics}")
    formats = re.findall(r"(?m)^    (format: .*|fields:|events:|unfinished:)", text)
    is_right = status == 0 and formats == ["format: shopify", "format: segment"] and text.count("That makes") == 2
    site.report.add("init", [] if is_right else [text])


def go_live(site: Installation, shop: Shop, audit: Audit, size: int, is_brief: bool) -> None:
    site.follow("Configure")
    site.follow("Receive the webhooks")
    trade.orders(shop, size // 20)
    export(site, shop)
    shop.ledger.note_early_refunds()
    site.follow("Go live with your history")
    audit.checks += state_checks.ALL
    audit(state_checks.churn_rate)

    site.stop("daemon", "receiver")
    site.follow("Add the tracker")
    trade.earlier_clicks(shop, size)
    unsigned = {path: request(site.ports["webhooks"], path, b"{}")[0] for path in ("/shopify", "/segment")}
    site.report.add("unsigned", [f"{path} got {status}" for path, status in unsigned.items() if status != 401])
    audit.checks.append(state_checks.visitors)
    audit(state_checks.churn_rate)
    if not is_brief:
        import_after_recount(site, audit)
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    audit()

    site.follow("Add Klaviyo")
    audit.checks += delivery_checks.ALL
    audit()
    if site.is_served:
        site.report.leave_out("freezing only the cockpit, which has no process of its own")
        trade.orders(shop, size // 4)
    else:
        # A cockpit that wakes up must not tell the sender that the new customers are unknown.
        with site.services["cockpit"].frozen():
            trade.orders(shop, size // 4)
            time.sleep(2)
    audit()

    site.follow("Add campaigns")
    scenes.play(scenes.first_mails, site, shop)
    trade.clicks(shop, size // 2)
    audit()

    site.follow("Share the profiles")
    audit.checks += profile_checks.ALL
    audit()


def recount(site: Installation, shop: Shop, audit: Audit) -> None:
    """A rule changes together with the recount, so that subscribers need corrections."""
    site.stop("daemon")
    shop.ledger.note_early_refunds()
    corrections = delivery_checks.corrections_from_now(site, shop.ledger)
    site.run("sed -i 's/>= 120/>= 90/g' rfmd.yaml")
    shop.ledger.lost_after_days = 90
    site.follow("Recount")
    audit(corrections)
    site.follow("Change a rule")
    shop.ledger.lost_after_days = 120
    audit()


def repair_by_upload(site: Installation, shop: Shop, audit: Audit) -> None:
    """An upload is announced, so the destinations need no sync."""
    if not site.settings["cockpit"].get("uploads"):
        site.configure({"cockpit": site.settings["cockpit"] | {"uploads": True}})
        site.restart("daemon", "cockpit")
        site.settle()
    lost = trade.lost_orders(shop)
    export(site, shop)
    upload(site, "orders_export.csv", new_orders=lost)
    audit()


def change_and_repair(site: Installation, shop: Shop, audit: Audit, size: int) -> None:
    site.follow("Change a rule")
    shop.ledger.lost_after_days = 120
    trade.orders(shop, size // 10)
    audit()

    trade.lost_webhooks(shop)
    export(site, shop)
    site.follow("Repair")
    audit()

    recount(site, shop, audit)
    site.follow("Repair")
    audit()
    scenes.play(scenes.no_second_mail, site, shop)
    trade.orders(shop, size // 10)
    audit()
    repair_by_upload(site, shop, audit)


def upgrade_and_restore(
    site: Installation, shop: Shop, audit: Audit, size: int, called: call_checks.Called, release: upgrade.Release,
) -> None:
    """The old release makes the backup, and the new one restores it."""
    # This comes first, because a new destination that reads old actions holds its own for a minute.
    site.set_webhook("crm")
    delivered = crm.call(site, shop, audit, "delivered", 1)
    # The brief history has too few guests for the uploads and erasures that follow.
    trade.add_untouched_guests(shop, 10)
    upgrade.add_users(site, release)
    upgrade.raise_alert(site, shop)
    site.settle()
    audit.checks += [upgrade.passwords(release), upgrade.tokens, upgrade.alert]
    repair_by_upload(site, shop, audit)
    disasters.back_up_and_trade_on(site, shop, audit, called)
    upgrade.add_spool(site, shop)
    upgrade.upgrade(site, shop, audit, delivered)
    repair_by_upload(site, shop, audit)
    audit.only(*DAILY_WORK, upgrade.uploads(2))
    disasters.lose_disks(site, shop, size)
    audit(*DAILY_WORK, upgrade.uploads(1))


def tell(site: Installation, options: argparse.Namespace) -> None:
    size = 4_300 if options.long else 120 if options.brief else 400
    shop = Shop(Webhooks(site.ports["webhooks"], site.page.webhooks, site.folder), random.Random(options.seed))
    for orders in history.load(size, shop.chance, prefers_real=not options.brief):
        shop.add_history(orders)
    audit = Audit(site, shop.ledger, options.patience)
    site.overrides["attributes"] = {"phone": "contact"}
    if not options.long:
        # Erasure trims the events behind the snapshots, and even a short run must import after that.
        site.overrides["snapshots"] = {"every": "15s"}
    if options.brief:
        # This saves a restart.
        site.overrides["cockpit"] = {"editing": True}
        # Two shards are enough for a merge to cross from one to another.
        site.partitions = 2
    release = upgrade.RELEASES.get(options.upgrade)
    if release:
        upgrade.install_old_release(site, audit, release)
    has_rights = release is None or release.has_rights
    if has_rights:
        site.overrides["log"] = {"format": "json"}
        audit.checks.append(state_checks.json_logs)
        if not site.is_served:
            site.overrides.setdefault("cockpit", {})["rights"] = True
    site.open()
    go_live(site, shop, audit, size, options.brief)
    if not release:
        read_topics_anew(site)
        rights.hand_out_data(site, shop)
        rights.hear_from_strangers(site, shop, audit)
    if has_rights:
        rights.answer_requests(site, shop)
        audit()
    edit_checks.allow_edits(site)
    if not options.brief:
        edit_checks.undo_mistake(site, shop, audit)
    edit_checks.save_segment(site, shop)
    # The first group merges and is erased now, and the second after the backup.
    first, second = (call_checks.call(site, shop, audit) for _ in range(2))
    first.merge_and_erase(shop)
    audit.checks += [edit_checks.edits, edit_checks.offers, call_checks.notes]
    if not options.brief:
        crm.withdraw(site, shop, audit)
        crm.rename(site, shop, audit)
        audit.checks.append(crm.crm_messages)
    edit_checks.send_campaigns(site, shop, audit)
    call_checks.add_regulars(shop)
    search_checks.add_callers(site, shop, audit)
    if release:
        upgrade_and_restore(site, shop, audit, size, second, release)
        return
    if options.long:
        storm(site, shop)
    else:
        kill_each(site, shop, once_each=options.brief)
    if not site.is_served:
        empty_the_disk(site, shop)
    audit(*DAILY_WORK)
    if options.brief:
        disasters.back_up_and_trade_on(site, shop, audit, second)
        disasters.lose_disks(site, shop, size)
        audit(*DAILY_WORK)
    else:
        change_and_repair(site, shop, audit, size)
        disasters.survive(site, shop, audit, size, second)
        site.report.add("page", [f"the story leaves out '{step}'" for step in site.page.unread])
    site.report.begin(f"The end: {len(shop.ledger.buyers())} buyers, {len(site.received('erp'))} webhook requests")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    form = parser.add_mutually_exclusive_group()
    form.add_argument("--brief", action="store_true", help="few customers and one restore, without repairs or moves")
    form.add_argument("--long", action="store_true", help="ten times the customers, with more kills, and freezes")
    form.add_argument("--upgrade", choices=upgrade.RELEASES, help="begin the brief form with this release, and kill it")
    parser.add_argument("--serve", action="store_true", help="use `rfmd serve`, and KAFKA_HOME only for a move there")
    parser.add_argument("--woocommerce", action="store_true", help="run the second form, which has three sources")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--patience", type=float, default=180, help="the seconds for which an audit awaits agreement")
    options = parser.parse_args()
    options.brief |= bool(options.upgrade)
    binary = pathlib.Path(os.environ["RFMD_BINARY"]).resolve()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rfmd-shop-"))
    report = Report(folder)
    on_kafka = LimitedInstallation if options.upgrade else KafkaInstallation
    installation = ServedInstallation if options.serve or not KAFKA_HOME else on_kafka
    site = (WooInstallation if options.woocommerce else installation)(folder, binary, report)
    try:
        (woo_story.tell if options.woocommerce else tell)(site, options)
    except Exception:
        report.add("story", [traceback.format_exc()])
    finally:
        site.close()
    if report.disagreements:
        print(f"Failed: {', '.join(report.disagreements)}. See report.txt, the logs and all data in {folder}")
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
