"""0.7.0 pulls a WooCommerce and is killed. Today's rfmd must continue from its file and its mark in the log."""

import shlex

from processes import ROOT
from pulled_shop import PulledShop
from served_shop import Shop, expect

OLD_BINARY = ROOT / ".build/released/rfmd-0.7.0"


def pull_with_old_release(woo: PulledShop) -> list[int]:
    ids = woo.fill(40)
    woo.configure()
    woo.shop.service = woo.shop.spawn("serve", f"{shlex.quote(str(OLD_BINARY))} serve")
    woo.shop.await_ready()
    woo.check()
    return ids


def test_only_what_has_changed_is_written(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.pull["reread"] = "1s"
        ids = pull_with_old_release(woo)
        woo.check_reread_writes_nothing()
        shop.kill()
        written = woo.written()
        woo.edit(ids[-1], cents=7_700)
        shop.start()
        woo.await_reread()
        woo.check()
        # The check has added one order.
        expect(woo.written(), written + 2)
        expect(woo.problem(), "")


def test_an_open_question_still_stands(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.pull["reread"] = "1s"
        pull_with_old_release(woo)
        woo.pruned, woo.orders = list(woo.orders.values()), {}
        woo.await_problem("have vanished")
        shop.kill()
        shop.start()
        woo.await_problem("have vanished", "--old-orders keep")
        shop.rfmd("resume --old-orders keep --yes")
        woo.await_reread()
        woo.check()
