"""An earlier release runs the shop and is killed at work. Today's rfmd must continue from its setup and state."""

import contextlib
import dataclasses
import json
import re
import subprocess
import time
from collections.abc import Iterator

import crm
import shopify
import state_checks
import trade
from audit import Audit, Check
from delivery_checks import taken
from installation import Installation
from ledger import Ledger, Order, Person
from limited_installation import LimitedInstallation
from processes import ROOT, request
from shop import Shop
from storm import trading


@dataclasses.dataclass(frozen=True)
class Release:
    number: str
    # The Makefile builds the binary from the same commit.
    commit: str
    # These ask what the release cannot answer.
    new_checks: list[Check]
    # Each user's role, and the word with which `rfmd cockpit user` lists it.
    users: dict[str, tuple[str, str]]
    # Whether it has JSON logs, and opts out and erases in the cockpit.
    has_rights: bool


STAFF = {"bo": ("viewer", "look"), "mei": ("manager", "manage")}
RELEASES = {each.number: each for each in [
    Release("0.6.0", "d3f04dfe", [state_checks.sales], STAFF, has_rights=False),
    Release("0.7.0", "bc0140c3", [], STAFF | {"ola": ("owner", "own")}, has_rights=True),
]}
SERVICES = ["receiver", "daemon", "cockpit", "sender"]
RECEIVERS = ["erp", "crm", "klaviyo"]
PASSWORD = "a long password"


def install_old_release(site: Installation, audit: Audit, release: Release) -> None:
    """The shop follows that release's own page."""
    binary = ROOT / f".build/released/rfmd-{release.number}"
    if not binary.exists():
        raise FileNotFoundError(f"{binary} is missing: run 'make released'")
    site.install(binary)
    site.begins_with_old_release = True
    page = f"{release.commit}:docs/development/shops/shopify.md"
    site.read_page(subprocess.check_output(["git", "-C", ROOT, "show", page], text=True))
    site.overrides["cockpit"] |= {"uploads": True, "alerts": True}
    audit.skipped = release.new_checks


def samples(site: Installation, service: str, metric: str) -> dict[str, float]:
    text = request(site.ports[service], "/metrics")[1]
    return {labels: float(value) for labels, value in re.findall(rf"(?m)^{metric}({{.*}}) (.+)", text)}


# What the old release stores, beyond the usual story


def add_users(site: Installation, release: Release) -> None:
    for name, (role, _) in release.users.items():
        site.run(f"echo {PASSWORD} | rfmd cockpit user {name} --role {role} --config rfmd.yaml")


def passwords(release: Release) -> Check:
    def users(site: Installation, _: Ledger) -> Iterator[str]:
        """The users' passwords work, and they have their roles."""
        headers = {"Origin": f"http://{site.address('cockpit')}", "Content-Type": "application/json"}
        for name in release.users:
            body = json.dumps({"name": name, "password": PASSWORD}).encode()
            status, text = request(site.ports["cockpit"], "/v1/session", body, headers)
            if status != 204:
                yield f"{name} cannot sign in: {status} {text}"
        listed = " ".join(site.execute("rfmd cockpit user --config rfmd.yaml")[1].split())
        if " ".join(f"{name} {word}" for name, (_, word) in release.users.items()) not in listed:
            yield f"the users are: {listed}"

    return users


def tokens(site: Installation, _: Ledger) -> Iterator[str]:
    """The tokens work, and have their roles."""
    port = site.ports["cockpit"]
    for name, can_manage in ("li", True), ("checkout", False):
        token = (site.folder / f"{name}.token").read_text().strip()
        status, text = request(port, "/v1/session", headers={"Authorization": f"Bearer {token}"})
        if status != 200 or json.loads(text)["can_manage"] != can_manage:
            yield f"the token {name} got {status}: {text}"


def raise_alert(site: Installation, shop: Shop) -> None:
    """Refunds of unknown orders are rejected. The cockpit evaluates its alerts when it starts, and then hourly."""
    site.report.begin("Raise an alert")
    for _ in range(10):
        order = Order(next(shop.order_numbers), int(time.time()), int(time.time()), 9_00, "refunded", 9_00)
        shop.ledger.early_refunds.add(order.number)
        shop.webhooks.shopify("refunds/create", shopify.refund(order))
    site.settle()
    site.await_cockpit()
    site.restart("cockpit")


def alert(site: Installation, _: Ledger) -> Iterator[str]:
    """The alert is raised once, and stays open."""
    events = [json.loads(record.value()) for record in site.topics.read(["rfm.alerts"])]
    found = {event["id"]: event["type"] for event in events if event["subject"] == "rejected"}
    if list(found.values()) != ["rfm.alert.raised.v1"]:
        yield f"the alert has the events {found}"


def uploads(count: int) -> Check:
    def listed_uploads(site: Installation, _: Ledger) -> Iterator[str]:
        latest = json.loads(site.cockpit("/v1/uploads"))["latest"]
        found = [(each["files"], each["state"], each["new"]) for each in latest]
        if found != [(["orders_export.csv"], "sent", 2)] * count:
            yield f"the uploads are {found}"

    return listed_uploads


def spooled(site: Installation) -> float:
    return sum(samples(site, "receiver", "rfmd_receive_spool_records").values())


def add_spool(site: Installation, shop: Shop) -> None:
    """This follows the last scene, because with a spool a slow restart would hold the win-backs."""
    if site.is_served:
        site.report.leave_out("the spool, which only Kafka needs")
        return
    site.configure({"receive": site.settings["receive"] | {"spool": {"folder": str(site.folder / "spool")}}})
    site.restart("receiver", "daemon")
    site.settle()
    shop.webhooks.await_forwarding = lambda: site.wait_for("an empty spool", lambda: spooled(site) == 0)


# The upgrade


def setup_from_now(site: Installation) -> Check:
    """Returns a check that the configuration, the list of topics and the fit in force stay as they are."""

    def describe() -> dict[str, object]:
        fit = samples(site, "daemon", "rfmd_fit_info")
        return {"configuration": site.config.read_text(), "list of topics": site.topics.names(), "fit": fit}

    def same_setup(*_: object) -> Iterator[str]:
        for name, found in describe().items():
            if not found or found != before[name]:
                yield f"the {name} is {found}, and was {before[name]}"

    before = describe()
    return same_setup


def interfaces_from_now(site: Installation) -> Check:
    """Returns a check that no metric goes, no problem comes, and the export of people to contact keeps its columns."""

    def metrics() -> set[str]:
        texts = (request(site.ports[service], "/metrics")[1] for service in SERVICES)
        return {name for text in texts for name in re.findall(r"(?m)^# TYPE (.+)", text)}

    def problems() -> set[str]:
        return {each["kind"] for each in json.loads(site.cockpit("/v1/operations")).get("problems", [])}

    def columns() -> str:
        return site.cockpit("/v1/customers.csv?contactable=1").splitlines()[0]

    def same_interfaces(*_: object) -> Iterator[str]:
        yield from (f"the metric {name} is gone" for name in old_metrics - metrics())
        yield from (f"the problem {kind} is new" for kind in problems() - old_problems)
        if (found := columns()) != old_columns:
            yield f"the export has the columns {found}, and had {old_columns}"

    old_metrics, old_problems, old_columns = metrics(), problems(), columns()
    return same_interfaces


def no_repeats_from_now(site: Installation) -> Check:
    """The destinations are down during the kill, so the sender is in no doubt about what they have accepted."""
    lengths = {name: len(site.received(name)) for name in RECEIVERS}

    def no_repeats(site: Installation, _: Ledger) -> Iterator[str]:
        for name, length in lengths.items():
            seen = set()
            for event in taken(site, name, "events"):
                if event["id"] in seen and event["line"] > length:
                    yield f"{name}.log:{event['line']} repeats {event['id']}"
                seen.add(event["id"])

    return no_repeats


@contextlib.contextmanager
def filled_spool(site: Installation) -> Iterator[None]:
    with site.services["broker"].frozen():
        site.wait_for("webhooks in the spool", lambda: spooled(site) > 20)
        yield


def remove_snapshots(site: Installation) -> None:
    """Only the old release's copies in Kafka can then bring the customers back. The folder's other notes stay."""
    files = list(site.path("snapshots", "folder").rglob("*.snapshot"))
    assert files, "the old release has written no snapshot"
    for file in files:
        file.unlink()


def kill_and_replace(site: Installation, shop: Shop) -> None:
    """The shop trades throughout, and the vendors repeat the webhooks that get no response."""
    services = [site.services[name] for name in site.processes(*SERVICES)]
    trade.merges_and_erasures(shop)
    with trading(shop, orders=1, every=0.1):
        site.wait_for("a failed message in each queue", lambda: all(
            any(each["fault"] for each in site.received(name)) for name in RECEIVERS))
        time.sleep(2)
        with contextlib.nullcontext() if site.is_served else filled_spool(site):
            site.report.begin("Kill the old release")
            for service in services:
                service.require_running()
                service.crash()
        if site.settings["snapshots"].get("in_kafka"):
            remove_snapshots(site)
        site.install(site.binary)
        for service in services:
            service.start()
        for name in RECEIVERS:
            site.set_webhook(name)
        site.await_readiness("receiver")


def upgrade(site: Installation, shop: Shop, audit: Audit, delivered: list[Person]) -> None:
    """At the kill, the CRM has one campaign's action. Another's actions are queued, and a third is only scheduled."""
    site.report.begin("Fill the queues")
    crm.expect(shop, audit, crm.DUE, delivered)
    same_interfaces = interfaces_from_now(site)
    for name in RECEIVERS:
        site.set_webhook(name, faults=["fail"])
    queued = crm.call(site, shop, audit, "queued", 3, pounds=2)
    scheduled = crm.call(site, shop, audit, "scheduled", 3, pounds=3, delay=20)
    audit.checks.append(setup_from_now(site))
    no_repeats = no_repeats_from_now(site)

    with site.printed_acls() if isinstance(site, LimitedInstallation) else contextlib.nullcontext():
        kill_and_replace(site, shop)
        site.report.begin("Go on with the new release")
        audit.skipped = []
        trade.orders(shop, 20)
        audit()
        crm.expect(shop, audit, crm.DUE, queued + scheduled)
        crm.order_and_merge(shop, audit, delivered[0])
        audit.only(no_repeats, same_interfaces)
