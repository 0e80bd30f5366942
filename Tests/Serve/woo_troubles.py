"""A pull loses no order to a shop's troubles: it counts each one, or the health names what is missing."""

import dataclasses
import os
import random
import re

from adding import ask_cockpit
from pulled_shop import ANN, BEN, CY, TOPIC, PulledShop, buyer
from pulling import run_until_killed
from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR
from woocommerce import STRAY_OUTPUT

NOT_COUNTED, UNKNOWN = "orders_not_counted", "status_unknown"
RATES = {"currency": "EUR", "rates": {"USD": "1"}}


def await_no_problem(woo: PulledShop) -> None:
    kinds = "pull_failed", NOT_COUNTED, UNKNOWN
    woo.shop.wait_for("the end of the pull's problems", lambda: woo.health() and not any(map(woo.problem, kinds)))


def follow_remedy(woo: PulledShop, kind: str, pattern: str, options: str = "") -> None:
    woo.shop.rfmd(f"{re.search(pattern, woo.problem(kind))[0].removeprefix('rfmd ')} {options}")


# Rejected orders


def test_a_new_rate_counts_the_foreign_orders(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(200)
        woo.missing = {woo.place(ANN, 700, at=woo.ago(days), currency="USD") for days in (200, 201, 202)}
        woo.start()
        woo.await_problem("cannot count 3 orders", "no rate for USD", NOT_COUNTED)
        woo.await_ledger()
        assert "missing_orders" not in ask_cockpit(shop, "/v1/overview")
        woo.missing |= {woo.place(BEN, 900, at=woo.ago(9), modified=woo.clock(), currency="USD") for _ in range(2)}
        shop.wait_for("the headline", lambda: ask_cockpit(shop, "/v1/overview").get("missing_orders") == 2)
        expect(ask_cockpit(shop, "/v1/overview")["change"], None)
        # A retry that fails again makes no further dead letter.
        shop.rfmd("reload")
        shop.wait_for("the retry", woo.rereads)
        woo.check(dead_letters=5)
        woo.configure(money=RATES)
        shop.rfmd("reload")
        woo.missing.clear()
        woo.check(dead_letters=5)
        await_no_problem(woo)
        assert "missing_orders" not in ask_cockpit(shop, "/v1/overview")
        assert ANN not in str(woo.records("rfm.tier-changes"))


def test_a_clock_that_is_behind_loses_no_order(shop: Shop) -> None:
    shop.use_clock()
    real = shop.clock.now()
    with PulledShop(shop, clock=lambda: max(real + 3 * HOUR, shop.clock.now())) as woo:
        woo.fill(5)
        woo.missing = {woo.place(buyer(number), 700, at=real + HOUR + number * 600) for number in range(10)}
        woo.start()
        woo.await_problem("cannot count 10 orders", "this machine's clock", NOT_COUNTED)
        woo.await_ledger()
        shop.clock.skip(3 * HOUR)
        woo.missing.clear()
        woo.check()
        await_no_problem(woo)


def test_a_post_dated_order_is_looked_up_when_it_is_due(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        woo.fill(5)
        woo.place(ANN, 700, at=woo.ago(-1), modified=woo.ago(1))
        woo.place(BEN, 700, at=woo.ago(-9), modified=woo.ago(1), status="cancelled")
        woo.start()
        woo.await_problem("cannot count 1 order", "in the future", NOT_COUNTED)
        shop.clock.skip(DAY)
        woo.check()
        expect(woo.rereads(), 0)


def test_a_migrated_order_without_key_and_currency_counts(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        document = woo.document
        woo.document = lambda order: document(order) | {"order_key": "", "currency": ""}
        woo.fill(10)
        woo.start()
        woo.check()


def test_a_raised_limit_counts_the_refused_orders(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(10)
        woo.start(partitions=1, limits={"customers_per_shard": 4})
        shop.wait_for("the dead letters", lambda: len(woo.records("rfm.dead-letters")) == 6)
        shop.stop()
        woo.start(limits={"customers_per_shard": 100})
        woo.await_ledger()


# Orders that vanish


def test_pruned_orders_keep_counting(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        old = [woo.sell_to(number % 26, 1_000, 900 - 15 * number) for number in range(54)]
        recent = woo.fill(40)
        woo.pull["reread"] = "1s"
        woo.start()
        woo.check()
        for id in old:
            woo.prune(id)
        woo.delete(recent[-1])
        woo.await_reread()
        woo.check()
        assert "code=pull_failed" not in shop.log
        orders = sum(count for count, _ in woo.ledger().values())
        shop.wait_for("the tally", lambda: f"{orders} orders count" in shop.rfmd("status", None))


def lose_all_orders(woo: PulledShop) -> dict:
    """Returns the orders that the shop had."""
    woo.fill(40)
    woo.pull["reread"] = "1s"
    woo.start()
    woo.check()
    written, (orders, woo.orders) = woo.written(), (woo.orders, {})
    woo.await_problem("recent orders have vanished", "--old-orders keep")
    expect(woo.written(), written)
    return orders


def test_a_shop_that_comes_back_needs_no_answer(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.orders = lose_all_orders(woo)
        await_no_problem(woo)
        expect_words(shop.rfmd("resume --old-orders drop --yes"), "No pull waits")
        woo.check()


def test_vanished_orders_are_kept(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.pruned = list(lose_all_orders(woo).values())
        shop.kill()
        shop.start()
        woo.await_problem("have vanished")
        follow_remedy(woo, "pull_failed", "rfmd resume --old-orders keep", "--yes")
        woo.await_reread()
        woo.check()
        await_no_problem(woo)


def test_vanished_orders_are_dropped(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.pruned = [order for order in lose_all_orders(woo).values() if order.placed <= woo.ago(90)]
        shop.rfmd("resume --old-orders drop --yes")
        woo.check()
        await_no_problem(woo)


def test_a_relaunch_overwrites_no_order(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids = woo.fill(40)
        woo.start(pulls=False)
        woo.add()
        # A corrected date is no relaunch.
        woo.edit(ids[3], placed=woo.ago(2))
        woo.check()
        written, old_totals = woo.written(), woo.ledger()
        woo.relaunch()
        woo.place(CY, 700)
        woo.await_problem("such as '11', have become other orders", "docs/orders/pull.md")
        expect(woo.written(), written)
        # These are the manual's steps.
        shop.config.write_text(re.sub(r"(?m)^pull:.*\n(?:[ -].*\n)*", "", shop.config.read_text()))
        woo.add("--name new")
        woo.exceptions = old_totals
        woo.await_ledger()
        await_no_problem(woo)


def test_another_installation_overwrites_no_order(shop: Shop) -> None:
    with PulledShop(shop) as woo, PulledShop(shop) as other:
        woo.fill(45)
        other.fill(20, customers=3)
        woo.start(pulls=False)
        woo.add()
        woo.check()
        written = woo.written()
        other.add(f"--topic {TOPIC}")
        woo.await_problem("have become other orders")
        expect(woo.written(), written)


def test_migrated_orders_do_not_count_twice(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(30)
        woo.start()
        woo.check()
        written = woo.written()
        woo.orders = {
            id + 500: dataclasses.replace(order, id=id + 500, placed=order.placed + HOUR, modified=int(woo.clock()))
            for id, order in woo.orders.items()}
        woo.await_problem("'11' to '511', so the orders would count twice")
        expect(woo.written(), written)


def test_no_cache_undoes_a_refund(shop: Shop) -> None:
    with PulledShop(shop, tls=True) as woo:
        ids, woo.cache = woo.fill(30), {}
        woo.pull |= {"certificates": str(woo.certificate), "reread": "1s"}
        woo.start()
        woo.check()
        woo.refund(ids[0], 300)
        woo.await_reread()
        woo.check()
        expect(len({request.target for request in woo.requests}), len(woo.requests))


# Broken orders


def await_named(woo: PulledShop) -> None:
    def named() -> set[int]:
        lists = re.findall(r"\(([\d, ]+)\): the shop answers", woo.problem(NOT_COUNTED))
        return {int(id) for ids in lists for id in ids.split(",")}

    woo.shop.wait_for(f"the names of {woo.broken}", lambda: named() == woo.broken)


def skip_and_repair(woo: PulledShop) -> None:
    ids = woo.fill(250)
    woo.broken = woo.missing = {ids[0], ids[99], ids[150], ids[151], ids[-1]}
    woo.start(pulls=False)
    expect_words(woo.add(), "5 orders do not count: unreadable")
    woo.check()
    await_named(woo)
    with woo.lock:
        woo.broken.add(woo.place(ANN, 700))
    woo.check()
    await_named(woo)
    woo.broken.clear()
    woo.check()
    await_no_problem(woo)


def test_broken_orders_are_skipped_named_and_retried(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        skip_and_repair(woo)


def test_broken_items_are_skipped_named_and_retried(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fails_only_on_items, woo.fault = True, "forced_notice"
        woo.ids = iter(range(11, 10**6, 1_000))
        skip_and_repair(woo)


def test_a_second_broken_order_is_not_taken_for_the_first(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        woo.fill(5)
        woo.start()
        woo.check()
        for email in ANN, BEN:
            shop.clock.skip(2 * HOUR)
            woo.await_poll()
            with woo.lock:
                woo.broken.add(woo.place(email, 700))
            await_named(woo)
        start = len(woo.requests)
        for _ in range(5):
            woo.await_poll()
        assert len(woo.requests) - start < 30, "the polls have halved their page again"


def test_deleting_broken_orders_lets_the_pull_continue(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.broken = woo.missing = set(woo.fill(120)[10:115:5])
        woo.start()
        woo.await_problem("fails on more than 20 orders")
        for id in sorted(woo.broken)[:20]:
            woo.delete(id)
            woo.broken.remove(id)
        woo.check()
        await_named(woo)


def test_a_broken_order_far_from_others_is_still_reported(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.ids = iter(range(11, 10**6, 1_000))
        woo.broken = woo.missing = {woo.fill(10)[4]}
        woo.start()
        woo.await_problem("cannot count 1 order", "error log", NOT_COUNTED)
        woo.check()
        woo.broken.clear()
        shop.rfmd("reload")
        woo.check()
        await_no_problem(woo)


def test_21_broken_orders_are_an_outage(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.broken = woo.missing = set(woo.fill(120)[10:115:5])
        woo.start()
        woo.await_problem("fails on more than 20 orders")
        woo.broken.remove(min(woo.broken))
        woo.check()
        await_named(woo)


def test_an_outage_skips_nothing(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(5)
        woo.start()
        woo.check()
        woo.fault = "fatal_error"
        woo.await_problem("HTTP 500")
        assert "code=pull_order_skipped" not in shop.log


def test_a_slow_host_gets_small_pages(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(700)
        woo.largest_page = 40
        woo.start(pulls=False)
        woo.add()
        woo.check()
        assert "code=pull_failed" not in shop.log


# Connecting


def test_each_correct_setup_connects(shop: Shop) -> None:
    with PulledShop(shop, tls=True) as woo:
        woo.fill(5)
        woo.start(pulls=False)
        hosts = [
            ("plain", woo.url, None), ("no_rewrite", woo.url, "strips_authorization"),
            ("pretty", woo.url, "token_plugin"),
            ("pretty", "https://shop.example", "strips_authorization"), ("no_rewrite", "http://shop.example/de", None),
            *(("pretty", woo.url, fault) for fault in STRAY_OUTPUT)]
        for woo.permalinks, woo.home, woo.fault in hosts:
            woo.add(f"--set pull.certificates={woo.certificate}")
            woo.check()
        woo.fault = "forced_notice"
        woo.keys[woo.key] = "cs_renewed"
        woo.await_problem("refuses the key (HTTP 401)")


def test_a_poll_finds_an_order_that_is_stamped_an_hour_early(shop: Shop) -> None:
    """WooCommerce does that in the hour that New York repeats, which is no such hour in Europe."""
    with PulledShop(shop, moves_time=True, zone="America/New_York") as woo:
        shop.clock.set(1_793_514_060)
        woo.start()
        woo.check()
        woo.place(ANN, 700, modified=woo.clock() - HOUR)
        woo.check()


# All of it, with kills


def make_trouble(woo: PulledShop, choose: random.Random) -> None:
    with woo.lock:
        for _ in range(choose.randrange(3, 12)):
            woo.place(
                buyer(2 * choose.randrange(15)), choose.randrange(500, 9_000), modified=woo.clock(),
                at=woo.clock() + choose.choice([0, 0, 0, 2 * HOUR, -5 * DAY]) - choose.randrange(60),
                status=choose.choice(["completed", "shipped", "quote"]), currency=choose.choice(["EUR"] * 4 + ["USD"]))
        if len(woo.broken) < 12:
            woo.broken.add(choose.choice(list(woo.orders)[-6:]))
        if choose.random() < 0.3:
            woo.broken.remove(choose.choice(sorted(woo.broken)))
        intact = [order for order in woo.orders.values() if order.id not in woo.broken and order.currency == "EUR"]
        old, recent = [each.id for each in intact if each.placed < woo.ago(100)], [
            each.id for each in intact if woo.ago(80) < each.placed < woo.ago(6)]
        woo.refund(choose.choice(recent), 10)
        woo.trash(choose.choice(recent))
        if woo.polled_at() or woo.pruned:
            woo.prune(choose.choice(old))
        woo.largest_page = choose.choice([100, 100, 30])
        woo.fault = choose.choice([None, "forced_notice", "comment"])


def test_troubles_and_kills(shop: Shop) -> None:
    choose = random.Random(int(os.environ.get("RFMD_TEST_SEED", "1")))
    with PulledShop(shop, moves_time=True) as woo:
        for number in range(260):
            woo.sell_to(2 * choose.randrange(15), 1_000 + number, 400 - 1.5 * number)
        woo.broken = set(choose.sample(sorted(woo.orders), 2))
        woo.permalinks, woo.fails_only_on_items = choose.choice(["pretty", "plain"]), choose.random() < 0.5
        woo.pull["reread"] = "2s"
        woo.configure()
        for lap in range(10):
            if lap == 3:
                # Only what rfmd has read can outlive the pruning.
                shop.start()
                woo.await_poll()
                make_trouble(woo, choose)
                shop.kill()
            make_trouble(woo, choose)
            run_until_killed(woo, choose.randrange(3, 60), choose.uniform(0, 0.1))
        shop.start()
        sales = [order for order in woo.orders.values() if order.status != "quote"]
        early = {order.id for order in woo.orders.values() if order.placed > woo.clock() + HOUR}
        foreign = {order.id for order in woo.orders.values() if order.currency == "USD"}
        woo.missing = early | foreign | woo.broken

        def is_accounted_for() -> bool:
            """A broken order keeps what rfmd had of it before, so its buyer may differ."""
            excused = {order.email for order in sales if order.id in woo.broken}
            named = sum(map(int, re.findall(r"cannot count (\d+)", woo.problem(NOT_COUNTED))))
            return named == len(woo.missing) and woo.differences(shop.totals()).keys() <= excused

        shop.wait_for("the ledger or the names of the missing orders", is_accounted_for)
        await_named(woo)
        woo.broken.clear()
        woo.missing.clear()
        shop.clock.skip(3 * HOUR)
        woo.configure(money=RATES)
        shop.rfmd("add source woocommerce --status shipped=counts --status quote=pending")
        woo.await_ledger()
        await_no_problem(woo)
