"""The poller equals a mock WooCommerce's ledger through kills, lost files, restores, recounts and outages."""

import datetime
import itertools
import json
import os
import random
import subprocess
import threading

from imports import expire
from kafka_broker import KAFKA_TOOLS, running_broker
from pulled_shop import ANN, BEN, CY, ERASURE, TOPIC, PulledShop
from served_shop import Shop, expect, expect_words
from silence import HOUR, actions
from woo_setup import TILL_CUSTOMER, till_export
from woocommerce import Request
from woocommerce_orders import BASKET

SEED = int(os.environ.get("RFMD_TEST_SEED", "1"))
# The pause between two polls in the scenarios that skip hours.
STEP = 600


def run_until_killed(woo: PulledShop, requests: int, delay: float) -> None:
    """Kills rfmd this many seconds after that many requests, while it reads or writes a page."""
    count = itertools.count(1)

    def kill_later(_: Request) -> None:
        if next(count) == requests:
            threading.Timer(delay, woo.shop.service.process.kill).start()

    with woo.lock:
        woo.before_request = kill_later
        woo.shop.launch()
    expect(woo.shop.service.process.wait(woo.shop.timeout), -9)


def test_kills_in_the_history_and_in_polls(shop: Shop) -> None:
    choose = random.Random(SEED)
    with PulledShop(shop) as woo:
        ids = woo.fill(450)
        woo.configure()
        for requests in 3, 4, 3:
            run_until_killed(woo, requests, choose.uniform(0, 0.1))
            woo.trash(ids.pop(0))
        shop.start()
        woo.check()
        shop.kill()
        for requests in 2, 3, 4:
            for id in choose.sample(ids, 150):
                woo.refund(id, 10)
            run_until_killed(woo, requests, choose.uniform(0, 0.1))
        shop.start()
        woo.check()


def test_kills_in_rereads(shop: Shop) -> None:
    """Each silent edit is reverted after the kill, whether or not rfmd has written it."""
    choose = random.Random(SEED)
    with PulledShop(shop, posts_storage=True) as woo:
        ids = woo.fill(120)
        woo.pull["reread"] = "1s"
        woo.start()
        woo.check()
        shop.kill()
        for requests in 4, 5, 7, 9:
            woo.delete(ids.pop(choose.randrange(len(ids))))
            totals = {id: woo.orders[id].cents for id in choose.sample(ids, 20)}
            for id in totals:
                woo.edit(id, cents=9_900)
            run_until_killed(woo, requests, choose.uniform(0, 0.1))
            for id, cents in totals.items():
                woo.edit(id, cents=cents)
        shop.start()
        woo.await_ledger()
        woo.check_reread_writes_nothing()
        woo.check()


def test_the_file_is_old_truncated_or_deleted(shop: Shop) -> None:
    """Each time, a silent edit gives an order the total that the old copy remembers."""
    folder, pattern = shop.data / "snapshots", f".*-pull-{TOPIC}.db*"
    with PulledShop(shop, posts_storage=True) as woo:
        ids = woo.fill(30)
        originals = dict(woo.orders)
        woo.start()
        woo.check()
        shop.stop()
        old_copy = {path: path.read_bytes() for path in folder.glob(pattern)}
        truncated = {path: content[:1_000] for path, content in old_copy.items() if path.suffix == ".db"}
        expect(len(truncated), 1)
        shop.start()
        for id, files in zip(ids, [old_copy, truncated, {}], strict=False):
            woo.refund(id, 300)
            woo.check()
            woo.await_poll()
            shop.stop()
            for path in list(folder.glob(pattern)):
                path.unlink()
            for path, content in files.items():
                path.write_bytes(content)
            woo.orders[id] = originals[id]
            shop.start()
            shop.wait_for("the reread", woo.rereads)
            woo.check()


def test_a_restore_onto_an_empty_log(shop: Shop) -> None:
    """The poller's file survives, and the lost changes are older than the overlap."""
    with PulledShop(shop, moves_time=True) as woo:
        ids = woo.fill(30)
        woo.start(snapshots={"folder": str(shop.folder / "snapshots")})
        woo.check()
        shop.rfmd(f"backup {shop.folder}/nightly")
        woo.refund(ids[0], 300)
        woo.trash(ids[1])
        woo.check()
        shop.stop()
        shop.clock.skip(HOUR)
        shop.start()
        woo.check()
        shop.stop()
        shop.data.rename(shop.folder / "lost")
        shop.rfmd(f"restore {shop.folder}/nightly --exact --yes")
        shop.start()
        woo.check()


def test_an_undo_keeps_what_was_pulled_since(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids = woo.fill(30)
        woo.start(cockpit=shop.settings["cockpit"] | {"uploads": True})
        woo.check()
        woo.send_file(till_export("T1", woo.ago(1)), "--shop none")
        woo.exceptions[TILL_CUSTOMER] = (1, 7_000)
        woo.refund(ids[0], 300)
        woo.check()
        expect_words(shop.rfmd("undo --yes"), "The import is taken back")
        woo.exceptions[TILL_CUSTOMER] = None
        woo.check()


def test_both_recounts_and_a_deletion_just_before(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids = woo.fill(30)
        woo.start()
        woo.check()
        # The input still has the deleted order, so the recount counts it again.
        for option, change in ("--keep-orders", woo.trash), ("--accept-loss", woo.delete):
            shop.stop()
            change(ids.pop())
            shop.rfmd(f"recount {option}")
            shop.start()
            woo.check()
            shop.await_catch_up()


def test_a_reread_writes_nothing_of_an_erased_person(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True, posts_storage=True) as woo:
        ids = [woo.place(ANN, 700, account=7, at=woo.ago(9), status=status) for status in ("completed", BASKET)]
        woo.pull["reread"] = "1s"
        woo.start(erasure={"within": "1m"}, snapshots={"every": "1s"}, attributes={"email": "contact"})
        woo.check()
        shop.rfmd(f"erase {ANN} --yes")
        before = woo.written()
        for id in ids:
            woo.edit(id, cents=900)
        woo.await_reread()
        expect(woo.written(), before)
        deadline = woo.clock() + 60
        shop.wait_for("the erasure's deadline", lambda: woo.clock() > deadline or shop.clock.skip(1))
        woo.await_reread()
        shop.rfmd(f"erase --verify {ANN}")
        woo.place(ANN, 1_100, account=7)
        woo.exceptions[ANN] = (1, 1_100)
        woo.check()


def test_an_erased_address_does_not_return_with_its_account(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(5)
        woo.place(ANN, 700, account=7, at=woo.ago(9))
        woo.start(pulls=False, erasure=ERASURE)
        woo.send_file(woo.export("advanced"))
        woo.await_ledger()
        shop.rfmd(f"erase {ANN} --yes")
        woo.exceptions[ANN] = None
        woo.add()
        woo.check()
        assert ANN not in str(woo.records(TOPIC))


def switch_to_erase_after_retention(woo: PulledShop, **settings: object) -> None:
    """A retention period has anonymised one of Ben's two orders. It leaves the shop stopped."""
    old, *_ = (woo.place(email, 700, at=woo.ago(days)) for email, days in [(BEN, 90), (BEN, 9), (ANN, 8), (CY, 7)])
    woo.start(webhooks=True, **settings)
    woo.await_ledger()
    woo.edit(old, is_anonymised=True)
    woo.deliver(woo.webhooks[-1:])
    woo.exceptions[BEN] = (2, 1_400)
    woo.check()
    woo.shop.stop()
    woo.input["anonymised_orders"] = "erase"
    woo.configure(webhooks=True, erasure=ERASURE)


def start_and_expect_erasure(woo: PulledShop, email: str, dead_letters: int = 0) -> None:
    """Deletes the poller's file, so that a reread writes the old anonymised order together with the new request."""
    woo.shop.start()
    woo.await_poll()
    woo.place("latest@example.org", 500)
    woo.await_ledger()
    woo.shop.stop()
    for path in list(woo.shop.data.glob(f"snapshots/.*-pull-{TOPIC}.db*")):
        path.unlink()
    woo.anonymise(email)
    woo.exceptions[email] = None
    woo.shop.start()
    woo.check(dead_letters)


def test_a_lost_file_erases_nobody_for_an_earlier_anonymisation(shop: Shop) -> None:
    with PulledShop(shop, posts_storage=True) as woo:
        switch_to_erase_after_retention(woo)
        start_and_expect_erasure(woo, ANN)
        shop.stop()
        start_and_expect_erasure(woo, BEN)


def test_a_recount_erases_nobody_for_an_earlier_anonymisation(shop: Shop) -> None:
    with PulledShop(shop, posts_storage=True) as woo:
        switch_to_erase_after_retention(woo, erasure=ERASURE)
        shop.rfmd("recount --accept-loss")
        start_and_expect_erasure(woo, ANN)
        shop.await_catch_up()
        shop.stop()
        expire(shop, TOPIC)
        shop.rfmd("recount --keep-orders")
        # Ann's order was erased and has expired, so it is unknown by now.
        start_and_expect_erasure(woo, CY, dead_letters=1)


def test_a_record_from_before_the_switch_erases_nobody(shop: Shop) -> None:
    """This recount leaves no note about the order, just like an older release."""
    with PulledShop(shop, posts_storage=True) as woo:
        switch_to_erase_after_retention(woo, erasure=ERASURE)
        shop.rfmd("recount --from-scratch")
        start_and_expect_erasure(woo, ANN, dead_letters=1)


def expect_only_a_later_request_to_erase(woo: PulledShop) -> None:
    """Ben's old order makes one dead letter, and Ann then asks to be erased."""
    woo.exceptions[BEN] = (2, 1_400)
    woo.check(dead_letters=1)
    expect_words(woo.shop.rfmd("dlq list"), "retention period", "rfmd erase")
    woo.anonymise(ANN)
    woo.deliver(woo.webhooks[-1:])
    woo.exceptions[ANN] = None
    woo.check(dead_letters=1)


def start_before_retention(woo: PulledShop, **options: object) -> int:
    """Returns the older of Ben's two orders."""
    old, *_ = (woo.place(email, 700, at=woo.ago(days)) for email, days in [(BEN, 90), (BEN, 9), (ANN, 8)])
    woo.start(webhooks=True, erasure=ERASURE, **options)
    woo.deliver(woo.webhooks)
    woo.await_ledger()
    return old


def test_an_unseen_anonymisation_erases_nobody(shop: Shop) -> None:
    with PulledShop(shop, posts_storage=True) as woo:
        old = start_before_retention(woo)
        woo.check()
        shop.stop()
        woo.edit(old, is_anonymised=True)
        woo.input["anonymised_orders"] = "erase"
        woo.pull["reread"] = "1s"
        woo.start(webhooks=True)
        woo.await_reread()
        expect_only_a_later_request_to_erase(woo)


def test_a_reload_with_erase_reads_the_history_again(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        start_before_retention(woo)
        woo.check()
        woo.add("--anonymised erase")
        shop.wait_for("the second history", lambda: shop.log.count("pass=history") == 2)
        woo.check()
        woo.anonymise(ANN)
        woo.exceptions[ANN] = None
        woo.check()


def test_a_restore_erases_nobody_for_a_lost_anonymisation(shop: Shop) -> None:
    """The backup cannot know whether the input has kept anonymised orders since."""
    with PulledShop(shop) as woo:
        woo.input["anonymised_orders"] = "erase"
        old = start_before_retention(woo)
        woo.check()
        shop.rfmd(f"backup {shop.folder}/nightly")
        shop.stop()
        woo.edit(old, is_anonymised=True)
        shop.data.rename(shop.folder / "lost")
        shop.rfmd(f"restore {shop.folder}/nightly --exact --yes")
        shop.start()
        expect_only_a_later_request_to_erase(woo)


def test_a_restore_keeps_the_spared_orders(shop: Shop) -> None:
    with PulledShop(shop, posts_storage=True) as woo:
        switch_to_erase_after_retention(woo, erasure=ERASURE)
        shop.start()
        woo.check()
        shop.rfmd(f"backup {shop.folder}/nightly")
        shop.stop()
        shop.data.rename(shop.folder / "lost")
        shop.rfmd(f"restore {shop.folder}/nightly --exact --yes")
        start_and_expect_erasure(woo, ANN)


def test_without_a_pull_only_a_later_order_erases(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.input["anonymised_orders"] = "erase"
        old = start_before_retention(woo, pulls=False)
        woo.place(CY, 700, at=woo.clock() + 1)
        woo.deliver(woo.webhooks[-1:])
        woo.await_ledger()
        woo.edit(old, is_anonymised=True)
        woo.anonymise(CY)
        woo.deliver(woo.webhooks[-2:])
        woo.exceptions = {BEN: (2, 1_400), CY: None}
        woo.await_ledger()
        shop.wait_for("the dead letter", lambda: woo.records("rfm.dead-letters"))


# Actions


def start_with_win_back(woo: PulledShop, minutes_left: dict[str, int], **options: object) -> None:
    """Each of these customers becomes due for the win-back after that many minutes."""
    for email, minutes in minutes_left.items():
        woo.place(email, 700, at=woo.ago(10) + minutes * 60)
    woo.pull["every"] = f"{STEP}s"
    woo.start(
        contact={"wait_for_orders": True}, warnings=[{"name": "silent", "when": "since_order > 10d"}], partitions=1,
        playbooks=[
            {"name": "win_back", "trigger": {"warning": "silent"}, "holdout": "0%"},
            {"name": "loyal", "trigger": {"ladder": "tier", "to": "third"}, "holdout": "0%"}],
        **options)


def let_polls_fail(woo: PulledShop, overdue: set[str]) -> None:
    """Lets two hours pass, in which these customers would have got their win-backs."""
    woo.fault = "fatal_error"
    for _ in range(2 * HOUR // STEP):
        woo.pass_time(STEP)
    woo.await_problem("HTTP 500")
    woo.shop.wait_for(
        "the warnings", lambda: {each["subject"] for each in woo.records("rfm.churn-warnings")} == overdue)
    expect(actions(woo.shop), [])


def expect_only_win_back(woo: PulledShop, email: str) -> None:
    """Lets the hold end, and then the whole hour over which the entries are spread."""
    began = woo.clock()
    for _ in range(90 * 60 // STEP):
        woo.pass_time(STEP)
    woo.shop.wait_for("the win-back", lambda: actions(woo.shop))
    found = [(subject, datetime.datetime.fromisoformat(time).timestamp()) for subject, time in actions(woo.shop)]
    expect([(subject, time >= began) for subject, time in found], [(email, True)])


def test_the_history_starts_no_action(shop: Shop) -> None:
    """Ann's latest order is on a later page than her first. Cy's third order is shipped during the history."""
    with PulledShop(shop, moves_time=True) as woo:
        woo.place(ANN, 700, at=woo.ago(10) + 5 * 60)
        for number in range(120):
            woo.sell_to(number % 20, 1_000, 200 - number)
        woo.place(ANN, 700, at=woo.ago(1))
        unshipped = [woo.place(CY, 700, at=woo.ago(days), status="processing") for days in (4, 3, 2)][-1]

        def ship(request: Request) -> None:
            if int(request.query.get("offset", 0)) > 0 and woo.orders[unshipped].status == "processing":
                woo.edit(unshipped, status="completed", modified=int(woo.clock()) + 1)

        woo.before_request = ship
        start_with_win_back(woo, {BEN: 5})
        shop.wait_for("the history", woo.polled_at)
        woo.await_ledger()
        expect(woo.records("rfm.tier-changes"), [])
        expect_only_win_back(woo, BEN)


def test_after_an_outage_only_the_silent_customer_is_won_back(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        start_with_win_back(woo, {ANN: 30, BEN: 30})
        shop.wait_for("the history", woo.polled_at)
        woo.place(ANN, 900)
        let_polls_fail(woo, {ANN, BEN})
        shop.kill()
        woo.fault = None
        shop.start()
        shop.wait_for("the first poll", lambda: woo.polled_at() > woo.clock() - STEP)
        woo.await_ledger()
        expect_only_win_back(woo, BEN)


def accept_the_outage(woo: PulledShop) -> None:
    let_polls_fail(woo, {BEN})
    expect_words(woo.shop.rfmd("resume --silence-is-real --yes"), f"has not fetched the latest orders of '{TOPIC}'")

    def has_hold_ended() -> bool:
        # The health has no sources while the intake restarts.
        return woo.health().get("sources", {}).get("actions_waiting") is False

    woo.shop.wait_for("the end of the hold", lambda: has_hold_ended() or woo.shop.clock.skip(60))
    woo.pass_time_until("the win-back", lambda: actions(woo.shop), STEP)
    expect([subject for subject, _ in actions(woo.shop)], [BEN])


def test_an_accepted_outage_holds_no_action(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        start_with_win_back(woo, {BEN: 30})
        shop.wait_for("the history", woo.polled_at)
        accept_the_outage(woo)


def test_an_accepted_lack_of_history_holds_no_action(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        woo.fault = "fatal_error"
        start_with_win_back(woo, {BEN: 30}, webhooks=True)
        woo.deliver(woo.webhooks)
        woo.await_ledger()
        accept_the_outage(woo)


# Kafka


def await_ledger_without_cockpit(woo: PulledShop) -> None:
    def agrees() -> bool:
        rows = [json.loads(line) for line in woo.shop.rfmd("query --json", None).splitlines() if line.startswith("{")]
        return not woo.differences(
            {row["customer_id"]: (row["orders_total"], round(float(row["spend_total"]) * 100)) for row in rows})

    woo.shop.wait_for("the ledger's totals", agrees, every=2)


def one_of_two_daemons_polls(shop: Shop) -> None:
    """This needs KAFKA_HOME. Each daemon has its own key, which shows who has sent a request."""
    with PulledShop(shop) as woo, running_broker(shop.folder / "kafka.log", "-Xms128m -Xmx512m") as port:
        ids, address = woo.fill(250), f"127.0.0.1:{port}"
        create = [KAFKA_TOOLS / "kafka-topics.sh", "--bootstrap-server", address, "--create", "--topic", TOPIC]
        subprocess.run([*create, "--partitions", "2"], check=True, capture_output=True, timeout=shop.timeout)
        settings = {name: shop.settings[name] for name in ("money", "time", "identity", "ladders", "warnings")} | {
            "kafka": {"bootstrap": address, "properties": {"session.timeout.ms": 10_000}}, "inputs": [woo.input],
            "partitions": 2, "snapshots": {"folder": str(shop.folder / "snapshots")}, "pull": [woo.pull],
            "cockpit": {"folder": str(shop.folder / "cockpit"), "socket": str(shop.folder / "cockpit.socket")}}
        shop.write(settings)
        daemons = {woo.add_key()[0]: name for name in ("first", "second")}
        for key, name in daemons.items():
            pull = woo.pull | woo.write_key_files(key)
            own = {"instance": name, "http": {"listen": shop.address(name)}, "pull": [pull]}
            shop.write(settings | own, f"{name}.yaml")
            shop.service = shop.spawn(name, f"rfmd run --config {name}.yaml")
            shop.await_readiness(name)
        await_ledger_without_cockpit(woo)

        start = len(woo.requests)
        shop.wait_for("some polls", lambda: len(woo.requests) > start + 10)
        with woo.lock:
            pollers = {daemons[request.key] for request in woo.requests[start:]}
            expect(len(pollers), 1)
            for id in ids:
                woo.refund(id, 10)
            start = len(woo.requests)
        shop.wait_for("the middle of a poll", lambda: len(woo.requests) > start + 1, every=0.005)
        shop.services.pop(pollers.pop()).crash()
        (shop.service,) = shop.services.values()
        woo.trash(ids[0])
        woo.place(ANN, 700)
        await_ledger_without_cockpit(woo)
