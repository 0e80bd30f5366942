"""Backs the shop up under load, and restores that one file three times: on new disks, partitions and brokers.

At last the cluster is lost, and only the snapshots have what followed the newest backup. Under `rfmd serve`, the
embedded log stands for the cluster, and in the end the whole data folder is lost too.
"""

import collections
import concurrent.futures
import json
import re
import shutil
import signal
import threading
from collections.abc import Iterator

import moves
import scenes
import state_checks
import trade
from audit import Audit
from call_checks import Called
from delivery_checks import taken
from installation import Installation
from kafka_broker import KAFKA_HOME
from ledger import Ledger
from served_installation import ServedInstallation
from shop import Shop

ERASED = "rfm.customer.erased.v1"


def keep_merging(shop: Shop, done: threading.Event) -> None:
    while not done.wait(0.02):
        shop.buy(guest := shop.guest())
        shop.register(guest)


def back_up(site: Installation, shop: Shop) -> None:
    """Repeats the backup until it has caught a merge halfway."""
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        merging = pool.submit(keep_merging, shop, done)
        try:
            for _ in range(40):
                site.follow("Back up", settles=False)
                if re.search(r"open merges +[1-9]", site.run("rfmd backup --verify shop.rfmbackup")):
                    break
            else:
                site.report.add("backup", ["no backup has an open merge"])
        finally:
            done.set()
        merging.result()


class Subscriber:
    """Knows everyone's tier now, and from then on only what the webhook brings. It drops a repeated id."""

    def __init__(self, site: Installation, ledger: Ledger) -> None:
        # A customer without a sale has a tier too, which the ledger does not know. A payment may leave it unchanged.
        self.tiers = {name: row["tier"] for name, row in state_checks.customers(site).items()}
        self.tiers |= {person.id: ledger.tier(person) for person in ledger.buyers()}
        self.known_ids = {event["id"] for event in taken(site, "erp", "events")}
        # The ids that were erased between the last backup and the loss of the cluster.
        self.erased_since_backup: set[str] = set()

    def told_once(self, site: Installation, ledger: Ledger) -> Iterator[str]:
        told = {(name, "rfm.tier.changed.v1"): tier for name, tier in self.tiers.items()}
        events = {each["id"]: json.loads(each["body"]) for each in taken(site, "erp", "events")}
        for name, event in events.items():
            if name in self.known_ids or event["type"] == ERASED:
                continue
            data = event["data"]
            subject = data["customer_id"], data.get("warning") or data.get("tag") or event["type"]
            news = data.get("to", event["type"])
            if subject in told and (told[subject] == news or data.get("from", told[subject]) != told[subject]):
                yield f"{name} says {data.get('from')} -> {news} about {subject}, after {told[subject]}"
            told[subject] = news
        for person in ledger.buyers():
            if (tier := told.get((person.id, "rfm.tier.changed.v1"))) != ledger.tier(person):
                yield f"{person} was last announced as {tier}, not {ledger.tier(person)}"

    def erasures(self, site: Installation, _: Ledger) -> Iterator[str]:
        """No erasure is announced twice, except that a lost cluster's successor repeats each one since the backup.

        It must, because it cannot see whether subscribers have them (docs/operate/recover.md)."""
        events = {each["id"]: json.loads(each["body"]) for each in taken(site, "erp", "events")}
        clusters = collections.defaultdict(list)
        for event in events.values():
            if event["type"] == ERASED:
                clusters[event["data"]["customer_id"]].append(event["source"])
        for name in clusters.keys() | self.erased_since_backup:
            wanted = 2 if name in self.erased_since_backup else 1
            if not len(clusters[name]) == len(set(clusters[name])) == wanted:
                yield f"the erasure of {name} came from {clusters[name]}, not once each from {wanted} of the clusters"


def outage(site: Installation, shop: Shop, size: int) -> None:
    trade.orders(shop, size // 20)
    site.halt(signal.SIGKILL)
    trade.orders(shop, size // 20)
    shop.unsubscribe(trade.someone(shop))
    trade.merges_and_erasures(shop)


def restore(site: Installation, options: str = "") -> None:
    site.run(f"rfmd restore shop.rfmbackup --config rfmd.yaml --yes {options}")
    site.go_on()


def input_positions(site: Installation) -> set[tuple[str, int, int]]:
    return {(each.topic(), each.partition(), each.offset()) for each in site.topics.read(site.inputs)}


def inputs_since(site: Installation, positions: set[tuple[str, int, int]]) -> list:
    records = site.topics.read(site.inputs)
    return [each for each in records if (each.topic(), each.partition(), each.offset()) not in positions]


def lose_cluster(site: Installation, shop: Shop, audit: Audit, subscriber: Subscriber, size: int) -> None:
    site.report.begin("Lose the log" if site.is_served else "Lose the cluster")
    site.run("rfmd backup shop.rfmbackup --config rfmd.yaml")
    saved, erased = input_positions(site), len(shop.ledger.erased)
    trade.orders(shop, size // 20)
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    audit()
    lost = inputs_since(site, saved)
    subscriber.erased_since_backup = {name for each in shop.ledger.erased[erased:] for name in (each.id, each.email)}
    site.halt(signal.SIGTERM)
    site.lose_cluster()
    restore(site)
    site.run("rfmd resume --yes --config rfmd.yaml")
    audit()

    site.report.begin("Send the lost records again")
    site.send_again(lost, shop.webhooks)
    trade.orders(shop, size // 20)
    audit()


def lose_data_folder(site: ServedInstallation, shop: Shop, audit: Audit, size: int) -> None:
    """Only the newest file in `backup.folder` is left. The webhooks that it lacks are sent again."""
    site.report.begin("Lose the data folder")
    site.halt(signal.SIGKILL)
    site.run("rfmd backup --config rfmd.yaml")
    saved = input_positions(site)
    trade.orders(shop, size // 20)
    trade.merges_and_erasures(shop)
    lost = inputs_since(site, saved)
    site.lose_data_folder()
    site.run("rfmd restore --config rfmd.yaml --yes --keep-access")
    site.go_on()
    site.send_again(lost, shop.webhooks)
    site.settle()
    site.run("rfmd resume --yes --config rfmd.yaml")
    trade.orders(shop, size // 20)
    audit()


def back_up_and_trade_on(site: Installation, shop: Shop, audit: Audit, called: Called) -> Subscriber:
    """Every restore of this backup must keep the refusals, merges and erasures that follow it."""
    subscriber = Subscriber(site, shop.ledger)
    audit.checks += [subscriber.told_once, subscriber.erasures]
    trade.first_payments(shop)
    back_up(site, shop)
    called.merge_and_erase(shop)
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    shop.note_erasure(person := trade.someone(shop), "erased by command")
    site.run(f"rfmd erase {person.id} --yes --config rfmd.yaml")
    scenes.play(scenes.one_mail, site, shop)
    audit()
    return subscriber


def lose_disks(site: Installation, shop: Shop, size: int) -> None:
    site.report.begin("Lose the disks")
    outage(site, shop, size)
    for section in "snapshots", "cockpit", "deliver":
        shutil.rmtree(site.path(section, "folder"))
    site.queues_restored_at = len(site.received("erp"))
    restore(site, "--keep-access")


def survive(site: Installation, shop: Shop, audit: Audit, size: int, called: Called) -> None:
    subscriber = back_up_and_trade_on(site, shop, audit, called)
    lose_disks(site, shop, size)
    # These change their stage after each of two restores, so the third must find the later event.
    regulars = [shop.register(shop.guest()) for _ in range(20)]
    for person in regulars:
        shop.buy(person)
    audit()

    site.report.begin("Turn 3 partitions into 8")
    outage(site, shop, size)
    site.partitions = 8
    site.configure({})
    restore(site)
    for person in regulars:
        shop.buy(person)
    audit()

    site.report.begin("Move to another data folder" if site.is_served else "Move to another cluster")
    outage(site, shop, size)
    shutil.copy(site.folder / "rfmd.yaml", site.folder / "old.yaml")
    site.change_cluster("new", mirrors=True)
    restore(site, "--old-config old.yaml")
    site.end_former_cluster()
    trade.orders(shop, size // 10)
    audit()
    if site.is_served and KAFKA_HOME:
        moves.to_kafka_and_back(site, shop, audit, size)
    elif site.is_served:
        site.report.leave_out("the move to Kafka and back, which needs KAFKA_HOME")
    scenes.play(scenes.one_mail, site, shop)
    audit()
    lose_cluster(site, shop, audit, subscriber, size)
    if site.is_served:
        lose_data_folder(site, shop, audit, size)
