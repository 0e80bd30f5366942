"""A tracker's anonymous orders beside imported members, whose addresses only the file has."""

import json

from between_files import tier_changes
from imports import append
from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR, START, instant
from till import Till

LADDER = [{"name": "tier", "rungs": [{"name": "top", "when": "spend_total >= 100"}, {"name": "rest"}]}]
# Each member's id, and the name in their address.
MEMBERS = {"c1": "c1", "c2": "c2", "c3": "c3"}


def open_shop(shop: Shop) -> Till:
    till = Till(
        shop, ladders=LADDER, emit_from="first-start", identity={"link_accounts": False}, visitors={"keep": "30d"},
        inputs=[{"topic": "shop.events"}, {"topic": "segment", "format": "segment"}], erasure={"within": "30d"},
        attributes={"email": "contact", "marketing": "consent"})
    till.go_to(START)
    send_file(till, MEMBERS)
    return till


def send_file(till: Till, members: dict[str, str]) -> None:
    rows = [f"o-{member},{member},{name}@shop.example,{instant(START - DAY)},10.00" for member, name in members.items()]
    (path := till.shop.folder / "orders.csv").write_text("\n".join(["order_id,customer_id,email,date,total", *rows]))
    till.send(f"import {path} --exported {instant(START)} --send")


def call(shop: Shop, browser: str, **members: object) -> None:
    append(shop, "segment", {"anonymousId": browser, "timestamp": instant(int(shop.clock.now()))} | members)


def log_in(shop: Shop, browser: str, member: str, **traits: str) -> None:
    call(shop, browser, type="identify", messageId=f"{browser}-{member}", userId=member, traits=traits)


def order(shop: Shop, browser: str, name: str, **traits: str) -> None:
    properties = {"order_id": f"{browser}-{name}", "total": 200, "email": f"{name}@shop.example"}
    call(shop, browser, type="track", event="Order Completed", messageId=properties["order_id"], properties=properties,
         context={"traits": traits})


def expect_orders(shop: Shop, wanted: dict[str, int]) -> None:
    def found() -> dict[str, int]:
        return {name: orders for name, (orders, _) in shop.totals().items()}

    shop.wait_for("the orders", lambda: sum(found().values()) == sum(wanted.values()))
    expect(found(), wanted)


def test_a_known_address_finds_its_customer_in_a_fresh_browser(shop: Shop) -> None:
    open_shop(shop)
    log_in(shop, "laptop", "c4", email="c4@shop.example")
    order(shop, "laptop", "eve")
    for name in "c1", "c4", "eve":
        order(shop, f"phone-of-{name}", name)
    order(shop, "phone-of-c1", "bea")
    expect_orders(shop, {"c1": 2, "c2": 1, "c3": 1, "c4": 1, "eve@shop.example": 2, "bea@shop.example": 1})


def test_the_checkouts_address_is_the_guests_contact(shop: Shop) -> None:
    open_shop(shop)
    log_in(shop, "tablet", "c1", email="c1@shop.example")
    order(shop, "phone", "eve")
    order(shop, "tablet", "bea")
    order(shop, "tablet", "cy", email="c1@shop.example")
    names = {"c1": "c1", "phone": "eve", "bea@shop.example": "bea", "cy@shop.example": "cy"}
    expect_orders(shop, dict.fromkeys(MEMBERS | names, 1))
    for customer, name in names.items():
        details, _ = json.JSONDecoder().raw_decode(shop.rfmd(f"explain {customer} --json"))
        expect((customer, details["contacts"].get("email")), (customer, f"{name}@shop.example"))


def recount(till: Till, options: str = "") -> None:
    till.shop.stop()
    till.shop.rfmd(f"recount --accept-loss {options}")
    till.start()
    till.shop.await_catch_up()


def check_that_recounts_change_nothing(till: Till, orders: dict[str, int], buyer: str) -> None:
    expect_orders(till.shop, orders)
    # The second recount begins with what the first has kept.
    for _ in range(2):
        recount(till)
    send_file(till, MEMBERS)
    till.go_to(START + HOUR)
    expect_orders(till.shop, orders)
    till.shop.wait_for("the corrections", lambda: "wait for the import" not in till.shop.rfmd("status", None))
    expect(tier_changes(till), [buyer])


def test_a_recount_keeps_a_guest_apart_from_an_imported_member(shop: Shop) -> None:
    till = open_shop(shop)
    order(shop, "tablet", "eve")
    log_in(shop, "tablet", "c1")
    check_that_recounts_change_nothing(till, {"c1": 1, "c2": 1, "c3": 1, "tablet": 1}, "tablet")


def test_a_recount_makes_no_customer_of_an_imported_address(shop: Shop) -> None:
    till = open_shop(shop)
    log_in(shop, "tablet", "c1")
    order(shop, "tablet", "c2")
    check_that_recounts_change_nothing(till, {"c1": 1, "c2": 2, "c3": 1}, "c2")


def test_a_corrected_file_moves_an_address(shop: Shop) -> None:
    till = open_shop(shop)
    recount(till)
    send_file(till, MEMBERS | {"c2": "c3", "c3": "c2"})
    log_in(shop, "tablet", "c1")
    order(shop, "tablet", "c2")
    expect_orders(shop, {"c1": 1, "c2": 1, "c3": 2})
    # An order has now relied on the file's address.
    recount(till, "--undo-merges")
    send_file(till, MEMBERS)
    shop.wait_for("the order to move", lambda: shop.totals().get("c2") == (2, 21_000))


def test_the_report_says_why_cash_sales_do_not_count(shop: Shop) -> None:
    shop.configure()
    rows = "".join(f"2025-03-1{n},card,c{n},5.00\n2025-03-1{n},cash,,2.00\n" for n in (3, 4, 5))
    (shop.folder / "week.csv").write_text("date,cash_type,card,money\n" + rows)
    report = shop.rfmd(f"import {shop.folder}/week.csv --dry-run --buyer card --amount money")
    expect_words(report, "card: 3 rows, EUR 15.00 nothing cash: 3 rows, EUR 6.00, because the customer is missing")
