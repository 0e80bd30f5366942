"""Moves the shop from its data folder to Kafka, and back to a new folder, as docs/operate/move.md says."""

import shutil
import signal
from collections.abc import Callable, Iterator

import scenes
import trade
from audit import Audit, Check
from delivery_checks import taken
from installation import Installation
from ledger import Ledger
from served_installation import ServedInstallation
from shop import Shop
from storm import trading

RECEIVERS = "erp", "crm", "klaviyo"
PROMISE = "Nothing will be missing, and no event will be repeated under a new id."


def no_repeats_from_now(site: Installation) -> Check:
    """A kill may repeat a request under the same id. A move may not."""
    lengths = {receiver: len(site.received(receiver)) for receiver in RECEIVERS}

    def no_repeats(site: Installation, _: Ledger) -> Iterator[str]:
        for receiver, length in lengths.items():
            first_lines: dict[str, int] = {}
            for event in taken(site, receiver, "events"):
                if first_lines.setdefault(event["id"], event["line"]) != event["line"] > length:
                    yield f"{receiver}.log:{event['line']} repeats {event['id']}"

    return no_repeats


def move(site: ServedInstallation, shop: Shop, size: int, change_configuration: Callable[[], None]) -> None:
    """Leaves as much under way as it can: messages that wait for the ERP, and webhooks that are unread."""
    site.set_webhook("erp", faults=["fail"])
    trade.orders(shop, size // 20)
    site.wait_for("the ERP to fail", lambda: not site.received("erp")[-1]["taken"])
    with trading(shop, orders=1, every=0.03):
        site.halt(signal.SIGTERM)
    site.set_webhook("erp")
    site.run("rfmd backup move.rfmbackup --config rfmd.yaml")
    trade.orders(shop, size // 20)
    shop.unsubscribe(trade.someone(shop))
    trade.merges_and_erasures(shop)
    shutil.copy(site.folder / "rfmd.yaml", site.folder / "old.yaml")
    change_configuration()
    plan = site.run("rfmd restore move.rfmbackup --old-config old.yaml --config rfmd.yaml --yes")
    site.report.add("move", [] if PROMISE in plan else [f"the plan does not say '{PROMISE}': {plan}"])
    site.end_former_cluster()
    site.go_on()
    trade.orders(shop, size // 20)


def to_kafka_and_back(site: ServedInstallation, shop: Shop, audit: Audit, size: int) -> None:
    no_repeats = no_repeats_from_now(site)
    site.report.begin("Move to Kafka")
    site.start_broker()
    move(site, shop, size, site.change_to_kafka)
    audit(no_repeats)
    scenes.play(scenes.one_mail, site, shop)
    audit(no_repeats)

    site.report.begin("Move back to a new data folder")
    move(site, shop, size, lambda: site.change_cluster("last", mirrors=False))
    audit(no_repeats)
