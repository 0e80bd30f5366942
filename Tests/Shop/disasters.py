"""Backs the shop up under load, and restores that one file three times: on new disks, partitions and brokers.

At last the cluster is lost, and only the snapshots have what followed the newest backup.
"""

import collections
import concurrent.futures
import json
import re
import shutil
import signal
import threading
from collections.abc import Iterator

import broker
import scenes
import trade
from audit import Audit
from delivery_checks import taken
from installation import Installation
from ledger import Ledger
from shop import Shop

SERVICES = {"daemon": "run", "cockpit": "cockpit", "sender": "deliver"}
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
            for _ in range(10):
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
        self.tiers = {person.id: ledger.tier(person) for person in ledger.buyers()}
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

        It must, because it cannot see whether subscribers have them (docs/tasks/back-up.md)."""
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
    for name in SERVICES:
        site.services.pop(name).stop(signal.SIGKILL)
    trade.orders(shop, size // 20)
    shop.unsubscribe(trade.someone(shop))
    trade.merges_and_erasures(shop)


def restore(site: Installation, options: str = "") -> None:
    site.run(f"rfmd restore shop.rfmbackup --config shop.yaml --yes {options}")
    for name, command in SERVICES.items():
        site.start(name, f"rfmd {command} --config shop.yaml")


def lose_cluster(site: Installation, shop: Shop, audit: Audit, subscriber: Subscriber, size: int) -> None:
    site.report.begin("Lose the cluster")
    site.run("rfmd backup shop.rfmbackup --config shop.yaml")
    saved, erased = {(each.topic(), each.offset()) for each in site.kafka.read(site.inputs)}, len(shop.ledger.erased)
    trade.orders(shop, size // 20)
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    audit()
    lost = [each for each in site.kafka.read(site.inputs) if (each.topic(), each.offset()) not in saved]
    subscriber.erased_since_backup = {name for each in shop.ledger.erased[erased:] for name in (each.id, each.email)}
    for name in SERVICES:
        site.stop(name)
    site.change_cluster("last", mirrors=False)
    site.services.pop("new-broker").stop(signal.SIGKILL)
    restore(site)
    site.run("rfmd resume --yes --config shop.yaml")
    audit()

    site.report.begin("Send the lost records again")
    broker.copy(lost, site.address("last-broker"))
    trade.orders(shop, size // 20)
    audit()


def survive(site: Installation, shop: Shop, audit: Audit, size: int) -> None:
    subscriber = Subscriber(site, shop.ledger)
    audit.checks += [subscriber.told_once, subscriber.erasures]
    back_up(site, shop)
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    shop.note_erasure(person := trade.someone(shop), "erased by command")
    site.run(f"rfmd erase {person.id} --yes --config shop.yaml")
    scenes.play(scenes.one_mail, site, shop)
    audit()

    site.report.begin("Lose the disks")
    outage(site, shop, size)
    for section in "snapshots", "cockpit", "deliver":
        shutil.rmtree(site.folder / site.settings[section]["folder"])
    site.queues_restored_at = len(site.received("erp"))
    restore(site, "--keep-access")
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

    site.report.begin("Move to another cluster")
    outage(site, shop, size)
    shutil.copy(site.folder / "shop.yaml", site.folder / "old.yaml")
    site.change_cluster("new", mirrors=True)
    restore(site, "--old-config old.yaml")
    site.services.pop("broker").stop(signal.SIGKILL)
    trade.orders(shop, size // 10)
    audit()
    scenes.play(scenes.one_mail, site, shop)
    audit()
    lose_cluster(site, shop, audit, subscriber, size)
