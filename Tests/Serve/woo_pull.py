"""Pulls a WooCommerce through the traps of its API and the faults of its host."""

import datetime
import time

from pulled_shop import ANN, BEN, CY, TOPIC, PulledShop
from served_shop import Shop, expect, expect_words
from silence import HOUR
from woocommerce import API, BODY_TEXT, Request, WooCommerce
from woocommerce_orders import BASKET

# Words of each fault's problem, and of its remedy.
PROBLEMS = {
    "wrong_key": ("refuses the key (HTTP 401)", "the permission Read"),
    "firewall": ("a firewall refuses", "security plugin"),
    "rate_limit": ("limits the requests", "waits and tries again"),
    "maintenance": ("in maintenance", "catches up"),
    "maintenance_200": ("a page instead of orders", "end the maintenance mode"),
    "fatal_error": ("HTTP 500", "error log"),
    "no_route": ("no WooCommerce API", "WooCommerce is active"),
    "html_404": ("no WooCommerce API", "check the address"),
    "redirect": ("redirects to http://127.0.0.1:", "follows no redirect"),
    "cut_off": ("cannot fetch", "can reach the shop"),
    "down": ("cannot fetch", "can reach the shop"),
}


def test_350_orders_in_one_second(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids = woo.fill(350)
        woo.start()
        woo.check()
        with woo.lock:
            now = int(woo.clock())
            for id in ids:
                woo.edit(id, cents=5_000 + id, modified=now)
        woo.check()
        # Each order was written twice, and each check has added one.
        expect(woo.written(), 2 * 350 + 2)


def test_changes_between_pages(shop: Shop) -> None:
    """Each trashing moves unread orders onto a page that rfmd has read. No reread makes up for a loss here."""
    with PulledShop(shop) as woo:
        ids, trashings = woo.fill(450), [1, 120, 5]

        def change(request: Request) -> None:
            if trashings and request.query.get("status") == "any" and int(request.query.get("offset", 0)) > 0:
                for _ in range(trashings.pop(0)):
                    woo.trash(ids.pop(0))
                woo.refund(ids[0], 100)
                woo.place(ANN, 700)

        woo.before_request = change
        woo.start()
        woo.check()
        with woo.lock:
            for id in ids:
                woo.edit(id, cents=5_000 + id)
            trashings += [2, 101]
        woo.check()
        expect((trashings, woo.rereads()), ([], 0))


def test_a_cached_or_short_page_ends_no_history(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        for id in woo.fill(350)[5::40]:
            woo.change(id, None, moves_time=False, status=BASKET)
        woo.fault = "cached_page"
        woo.start()
        woo.await_problem("ignores the paging", "caches")
        # The first page ends two months ago, which does not mean that the shop has gone quiet.
        expect([each["kind"] for each in woo.health()["problems"]], ["pull_failed"])
        for fault in "short_page", "byte_order_mark":
            woo.fault = fault
            woo.check()


def test_the_night_of_summer_time(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        shop.clock.set(int(datetime.datetime(2026, 3, 29, 2, 40, tzinfo=datetime.UTC).timestamp()))
        woo.fill(5)
        woo.start()
        woo.check()


def test_a_late_commit_in_a_shop_whose_clock_is_behind(shop: Shop) -> None:
    with PulledShop(shop, zone="America/Los_Angeles", tls=True, clock=lambda: time.time() - HOUR) as woo:
        woo.pull["certificates"] = str(woo.certificate)
        woo.start()
        woo.check()
        woo.place(ANN, 700, at=woo.clock() - 8 * 60)
        woo.check()


def test_trash_restore_and_deletion(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.number_offset = 5_000
        ids = woo.fill(30)
        woo.trash(ids[0])
        woo.start()
        woo.check()
        woo.restore(ids[0])
        for change in woo.trash, woo.restore, woo.trash:
            change(ids[1])
            woo.check()
        shop.stop()
        for id in ids[1], ids[2], ids[15]:
            woo.delete(id)
        woo.pull["reread"] = "1s"
        woo.start()
        woo.check()
        woo.check_reread_writes_nothing()


def await_look_up(woo: PulledShop, id: int) -> None:
    start, path = len(woo.requests), f"{API}/orders/{id}"
    woo.shop.wait_for(f"the look-up of {id}", lambda: any(each.path == path for each in woo.requests[start:]))


def test_no_other_404_removes(shop: Shop) -> None:
    """One order's look-up always fails. That neither removes it, nor hides the deletion of the next."""
    with PulledShop(shop) as woo:
        broken, deleted, present = (woo.place(email, 700, at=woo.ago(9)) for email in (ANN, BEN, CY))
        woo.pull["reread"] = "1s"
        woo.start()
        woo.check()
        woo.look_up_faults[broken], woo.exceptions[ANN] = "fatal_error", (1, 700)
        woo.delete(broken)
        woo.delete(deleted)
        for fault in "fatal_error", "no_route", "html_404", "empty_list", "maintenance_200":
            woo.look_up_faults[broken] = fault
            await_look_up(woo, broken)
            woo.check()
        woo.fault = "empty_list"
        await_look_up(woo, present)
        woo.fault = None
        woo.check()
        expect([each["id"] for each in woo.records(TOPIC) if each["status"] == "trash"], [deleted])


def test_silent_edits(shop: Shop) -> None:
    with PulledShop(shop, posts_storage=True) as woo:
        ids = woo.fill(30)
        woo.change(ids[0], None, moves_time=False, refunds=((next(woo.ids), 300),))
        woo.pull["reread"] = "1s"
        woo.start()
        woo.check()
        before = woo.written()
        woo.delete_refund(ids[0])
        woo.edit(ids[1], cents=9_900)
        woo.edit(ids[3], email=ANN, account=0)
        woo.place(BEN, 700, at=woo.ago(2))
        woo.await_ledger()
        woo.check_reread_writes_nothing()
        expect(woo.written(), before + 4)
        assert "customer_ip_address" not in str(woo.records(TOPIC))


def test_each_fault_has_a_remedy(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo, WooCommerce(shop.folder) as elsewhere:
        woo.moved_to, shown = elsewhere, ""
        woo.start()
        woo.check()
        for fault, (text, remedy) in PROBLEMS.items():
            woo.fault = fault
            woo.place(ANN, 700)
            woo.await_problem(text, remedy)
            requests = len(woo.requests)
            status = shop.rfmd("status")
            expect_words(status, text, remedy)
            shown += status + str(woo.health())
            if fault in ("rate_limit", "maintenance"):
                goal = woo.clock() + 20
                shop.fast_forward("a part of Retry-After", lambda goal=goal: woo.clock() > goal)
                expect(len(woo.requests), requests)
                woo.fault = None
                shop.clock.skip(600)
            else:
                woo.fault = None
            shop.wait_for(f"the end of {fault}", lambda: not woo.problem())
            woo.await_ledger()
        expect(elsewhere.requests, [])
        expect([word for word in (woo.key, woo.secret, BODY_TEXT, "oauth_") if word in shown + shop.log], [])


def test_a_shop_that_hangs_is_a_problem_and_delays_no_stop(shop: Shop) -> None:
    with PulledShop(shop, moves_time=True) as woo:
        woo.fill(5)
        woo.fault = "hang"
        woo.start()
        shop.wait_for("the time limit", lambda: woo.problem() or shop.clock.skip(5))
        shop.await_readiness("daemon")
        requests = len(woo.requests)
        shop.fast_forward("the next request", lambda: len(woo.requests) > requests)
        began = time.monotonic()
        shop.stop()
        assert time.monotonic() - began < 45, "the stop has waited for the request's time limit"
        woo.fault = None
        shop.start()
        woo.check()


def test_basic_and_its_fallback(shop: Shop) -> None:
    with PulledShop(shop, tls=True) as woo:
        woo.fill(5)
        woo.start(pulls=False)
        expect_words(woo.add(status=1), "nothing was changed", "certificate")
        expect(woo.requests, [])
        woo.add(f"--set pull.certificates={woo.certificate}")
        woo.check()
        assert not any("oauth_signature" in request.query for request in woo.requests)
        woo.fault = "strips_authorization"
        woo.check()
        assert "code=pull_failed" not in shop.log


def test_a_renewed_secret_needs_no_reload(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.start()
        woo.check()
        woo.keys[woo.key] = "cs_renewed"
        woo.await_problem("refuses the key")
        woo.write_key_files(woo.key)
        woo.check()
