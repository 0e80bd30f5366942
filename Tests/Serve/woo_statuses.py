"""A pull says which statuses it has counted, and asks about those that it does not know."""


from first_start import serving_at_terminal
from pulled_shop import ANN, BEN, PulledShop, buyer
from served_shop import WELCOME, Shop, empty_folder, expect_words
from woo_troubles import UNKNOWN, await_no_problem, follow_remedy
from woocommerce_orders import money


def fill_with_statuses(woo: PulledShop) -> None:
    """The quote is not among the newest hundred orders."""
    woo.place(BEN, 900, at=woo.ago(20), status="quote")
    ids = woo.fill(120)
    for id in ids[:80]:
        woo.change(id, None, moves_time=False, status="shipped")
    woo.change(ids[-1], None, moves_time=False, status="cancelled")
    woo.change(ids[-2], None, moves_time=False, refunds=((next(woo.ids), 300),))
    woo.change(ids[-3], None, moves_time=False, account=0, is_anonymised=True)
    # This guest has registered since.
    woo.place(buyer(2), 500, account=77, at=woo.ago(3))


def test_the_first_pull_says_what_it_counted(shop: Shop) -> None:
    with PulledShop(shop) as woo, empty_folder(shop):
        fill_with_statuses(woo)
        shop.launch(f"{woo.url} {woo.key_options}")
        shop.await_log(WELCOME)
        woo.await_ledger()
        orders, cents = map(sum, zip(*woo.ledger().values(), strict=True))
        expect_words(
            shop.log, "Fetched 122 orders", f"{orders} orders of 20 customers count: EUR {money(cents)} after refunds",
            "1 order does not count: cancelled", "1 order does not count: without a customer",
            "1 order does not count: unpaid and of an unknown status",
            "--status shipped=counts", "--status quote=counts")
        expect_words(shop.rfmd("status"), f"EUR {money(cents)} after refunds")
        shop.stop()


def test_an_unknown_status_is_named_until_it_is_confirmed(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        fill_with_statuses(woo)
        woo.start()
        woo.check()
        shop.kill()
        shop.start()
        for status in "quote", "shipped":
            woo.await_problem(f"unknown status '{status}'", kind=UNKNOWN)
        follow_remedy(woo, UNKNOWN, r"rfmd add [^(]* quote=counts")
        woo.exceptions[BEN] = (1, 900)
        woo.check()
        assert "quote" not in woo.problem(UNKNOWN) and "shipped" in woo.problem(UNKNOWN)
        shop.rfmd("add source woocommerce --status wc-quote=gone --status shipped=counts")
        woo.exceptions.clear()
        woo.check()
        await_no_problem(woo)
        expect_words(shop.rfmd("add source woocommerce --status shipped", 64), "shipped=counts")


def test_an_order_that_is_unpaid_again_stops_counting(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids, quote = woo.fill(10), woo.place(BEN, 900, at=woo.ago(20), status="quote")
        woo.start()
        shop.rfmd("add source woocommerce --status quote=counts")
        woo.exceptions[BEN] = (1, woo.orders[quote].cents)
        woo.check()
        shop.rfmd("add source woocommerce --status quote=pending")
        woo.exceptions.clear()
        for status in "on-hold", "completed":
            woo.edit(ids[0], status=status)
            woo.check()


def test_a_webhooks_unknown_status_is_named_too(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.place(ANN, 700, status="shipped")
        woo.start(pulls=False, webhooks=True)
        woo.deliver(woo.webhooks)
        woo.await_ledger()
        woo.await_problem("'shipped'", kind=UNKNOWN)
        follow_remedy(woo, UNKNOWN, r"rfmd add [^(]*=counts")
        await_no_problem(woo)


def test_setup_asks_about_each_status(shop: Shop) -> None:
    with PulledShop(shop) as woo, empty_folder(shop):
        fill_with_statuses(woo)
        with serving_at_terminal(shop, woo.url, *woo.key_options.split(), "--anonymised", "keep") as terminal:
            terminal.answer("the status 'quote'", "pending")
            terminal.answer("the status 'shipped'", "")
            terminal.await_text(WELCOME)
            assert "unknown status" not in terminal.text, terminal.text
            expect_words(shop.config.read_text(), "pending: [quote]", "counts: [shipped]")


def test_a_script_adds_a_shop_whose_orders_are_mostly_rejected(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        for currency in "USD", "USD", "EUR":
            woo.place(ANN, 700, currency=currency)
        woo.configure(pulls=False)
        expect_words(woo.add(), "2 of the latest 3 orders would be rejected", "Warning: most orders would be rejected")
