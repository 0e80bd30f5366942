"""Kills and freezes the shop's processes while it keeps trading."""

import concurrent.futures
import contextlib
import random
import shutil
import threading
import time
from collections.abc import Iterator

import trade
from installation import Installation
from shop import Shop

SERVICES = ["receiver", "daemon", "cockpit", "database", "sender"]


def faults(site: Installation) -> list[tuple[str, int]]:
    """Returns each victim with the seconds of its freeze, or with 0 for a kill."""
    victims = site.processes(*SERVICES) + ([] if site.is_served else ["second", "broker"])
    (sender,) = site.processes("sender")
    # The long freeze outlasts the daemons' session and the sender's timeout.
    return [(name, seconds) for name in victims for seconds in (0, 22)] + [(sender, 0), (sender, 2)] * 5


def strike(site: Installation, name: str, frozen_seconds: int) -> None:
    site.report.note(f"freezing the {name} for {frozen_seconds} s" if frozen_seconds else f"killing the {name}")
    service = site.services[name]
    service.require_running()
    if frozen_seconds:
        with service.frozen():
            time.sleep(frozen_seconds)
    else:
        service.crash()
        service.start()
    site.wait_for("the broker", site.topics.is_up)


@contextlib.contextmanager
def trading(shop: Shop, orders: int, every: float) -> Iterator[None]:
    def keep_trading() -> None:
        while not calm.wait(every):
            trade.orders(shop, orders)
            trade.clicks(shop, orders // 5)

    calm = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        thread = pool.submit(keep_trading)
        try:
            yield
        finally:
            calm.set()
        thread.result()


def kill_each(site: Installation, shop: Shop, once_each: bool) -> None:
    """Under `rfmd serve`, one process is killed for each of its services, unless `once_each` is set."""
    site.report.begin("Kill every service")
    victims = [process for name in SERVICES for process in site.processes(name)]
    trade.merges_and_erasures(shop)
    with trading(shop, orders=1, every=0.03):
        for name in dict.fromkeys(victims) if once_each else victims:
            time.sleep(1)
            strike(site, name, 0)


def empty_the_disk(site: Installation, shop: Shop) -> None:
    """Erasure has trimmed the events by now, so only the copies in Kafka can bring the customers back."""
    site.report.begin("The daemon returns with an empty disk")
    with trading(shop, orders=1, every=0.03):
        site.services["daemon"].crash()
        shutil.rmtree(site.path("snapshots", "folder"))
        site.services["daemon"].start()
        site.await_readiness("daemon", "")


def start_second_daemon(site: Installation) -> None:
    own = {"instance": "second", "http": {"listen": site.address("second")}}
    own["snapshots"] = site.settings["snapshots"] | {"folder": "second-snapshots"}
    site.write(site.settings | own, "second.yaml")
    site.spawn("second", "rfmd run --config second.yaml")
    site.settle()


def storm(site: Installation, shop: Shop) -> None:
    site.report.begin("Kills and freezes")
    if site.is_served:
        site.report.leave_out("a second daemon, and outages of the broker")
    else:
        start_second_daemon(site)
    site.set_webhook("erp", faults=["fail", "stall", "drop_before", "drop_after"], every=100)
    chance = random.Random(shop.chance.random())
    trade.opt_outs(shop)
    trade.merges_and_erasures(shop)
    with trading(shop, orders=50, every=0.5):
        for fault in chance.sample(faults(site), len(faults(site))):
            strike(site, *fault)
            time.sleep(chance.uniform(2, 8))
    site.set_webhook("erp")
    site.settle()
    if site.runs("second"):
        site.stop("second")
