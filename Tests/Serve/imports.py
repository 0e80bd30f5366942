"""Imports a WooCommerce shop's export and Stripe's into `rfmd serve`, before and after the same sales' webhooks."""

import contextlib
import datetime
import itertools
import json
import re
import shlex
import sqlite3
import time
import zipfile

from processes import request
from served_shop import Shop, expect, expect_words

DAY = datetime.datetime.now(datetime.UTC).replace(hour=10, minute=0, second=0, microsecond=0) - datetime.timedelta(5)
SOURCES = [{"topic": "shop.events"}, {"topic": "woo", "format": "woocommerce"}, {"topic": "stripe", "format": "stripe"}]
FIRST_MARK = 9_000
MARKS = itertools.count(FIRST_MARK)

# Advanced Order Export has the number, and not the id. Both sources know Ann's refund, and only Stripe knows Bo's.
ORDERS = f"""\
Order Number,Order Status,Order Date,Customer User ID,Email (Billing),Order Refund Amount,Order Total Amount
2502,Completed,{DAY:%F} 10:00,7,ann@example.org,5.00,40.00
2503,Completed,{DAY:%F} 11:00,0,bo@example.org,0,20.00
2504,Completed,{DAY:%F} 12:00,8,cy@example.org,0,30.00
"""
PAYMENTS = f"""\
id,Created date (UTC),Amount,Amount Refunded,Currency,Status,Customer ID,Customer Email,order_id (metadata)
ch_000000001,{DAY:%F} 10:00:30,40.00,5.00,eur,Paid,cus_Ann,,2502
ch_000000002,{DAY:%F} 11:00:30,20.00,8.00,eur,Paid,,bo@example.org,2503
ch_000000003,{DAY:%F} 13:00:00,9.00,0.00,eur,Paid,cus_Ann,,
ch_000000004,{DAY:%F} 14:00:00,9.00,0.00,eur,Paid,cus_Cy,cy@example.org,
ch_000000005,{DAY:%F} 15:00:00,9.00,0.00,eur,Paid,cus_Di,di@example.org,
"""
SHOP_TOTALS = {"7": (1, 3_500), "bo@example.org": (1, 2_000), "8": (1, 3_000)}
TOTALS = {"7": (2, 4_400), "bo@example.org": (1, 1_200), "8": (2, 3_900), "cus_Di": (1, 900)}


def at(hours: float) -> datetime.datetime:
    return DAY + datetime.timedelta(hours=hours)


def anns_order(refunds: list[str], hours: float, **more: object) -> dict:
    return {
        "id": 600195, "number": "2502", "order_key": "wc_order_1", "status": "completed", "currency": "EUR",
        "total": "40.00", "customer_id": 7, "billing": {"email": "ann@example.org"},
        "refunds": [{"total": f"-{amount}"} for amount in refunds],
        "date_created_gmt": f"{at(0):%FT%T}", "date_modified_gmt": f"{at(hours):%FT%T}",
    } | more


def anns_charge(refunded: int, hours: float) -> dict:
    charge = {
        "id": "ch_000000001", "amount": 4_000, "amount_captured": 4_000, "amount_refunded": refunded, "captured": True,
        "currency": "eur", "status": "succeeded", "customer": "cus_Ann", "created": int(at(0).timestamp()) + 30,
        "metadata": {"order_id": "2502"},
    }
    kind = "charge.refunded" if refunded else "charge.succeeded"
    created = int(at(hours).timestamp()) + 30
    return {"id": f"evt_{hours}", "type": kind, "livemode": True, "created": created, "data": {"object": charge}}


def append(shop: Shop, topic: str, record: dict) -> None:
    (shop.folder / "record").write_text(json.dumps(record) + "\n")
    shop.rfmd(f"topic append {topic} < {shlex.quote(str(shop.folder / 'record'))}")


def expire(shop: Shop, *topics: str) -> None:
    """Does to a stopped shop's topics what retention does after 14 days (docs/development/formats/log.md)."""
    with contextlib.closing(sqlite3.connect(shop.data / "log.db")) as database, database:
        database.executemany("UPDATE partitions SET first = next WHERE topic = ?", [(topic,) for topic in topics])


def await_intake(shop: Shop) -> None:
    shop.wait_for("the lag", lambda: re.search(r"\nlag +0 .*\nintake +lag 0 ", shop.rfmd("status", None), re.S))


def send(shop: Shop, *files: str, options: str = f"--exported {at(24):%FT%TZ}") -> str:
    paths = [shop.folder / f"export-{index}.csv" for index in range(len(files))]
    for path, text in zip(paths, files, strict=True):
        path.write_text(text)
    command = f"import {shlex.join(map(str, paths))} --send {options}"
    outputs = [""]
    # The import refuses while the intake is behind.
    shop.wait_for("the import", lambda: outputs.append(shop.rfmd(command, None)) or "unread record" not in outputs[-1])
    expect_words(outputs[-1], " sent to rfmd: ")
    return outputs[-1]


def check(shop: Shop, wanted: dict) -> None:
    """A new customer's order shows when rfmd has got through all earlier records."""
    await_intake(shop)
    mark = str(next(MARKS))
    order = {"type": "purchase", "event_id": mark, "customer_id": mark, "amount": "1", "occurred_at": f"{at(0):%FT%TZ}"}
    append(shop, "shop.events", order)
    shop.wait_for("the mark", lambda: mark in shop.totals())
    deadline = time.monotonic() + 10

    def found() -> dict:
        marks = set(map(str, range(FIRST_MARK, int(mark) + 1)))
        return {name: pair for name, pair in shop.totals().items() if name not in marks}

    # A merge takes a few more transactions.
    shop.wait_for("the merges", lambda: found() == wanted or time.monotonic() > deadline)
    expect(found(), wanted)


def test_both_exports_before_the_sources_are_added(shop: Shop) -> None:
    shop.start()
    expect_words(send(shop, ORDERS, PAYMENTS), "2 sales are in both")
    check(shop, TOTALS)
    shop.stop()
    shop.start(inputs=SOURCES)
    append(shop, "stripe", anns_charge(1_100, 48))
    append(shop, "woo", anns_order(["5.00", "6.00"], 48))
    check(shop, TOTALS | {"7": (2, 3_800)})


def test_an_import_points_to_the_rejected_refunds_of_its_orders(shop: Shop) -> None:
    shop.start(inputs=[{"topic": "shop.events", "fields": {"customer_id": ["/customer_id", {"of": "order"}]}}])
    for order in ("A1", "Ann's", "elsewhere"):
        refund = {"type": "refund", "event_id": order, "order_id": order, "amount": "5"}
        append(shop, "shop.events", refund | {"occurred_at": f"{at(48):%FT%TZ}"})
    shop.wait_for("the dead letters", lambda: "3 dead letters" in shop.rfmd("status"))
    orders = f"order_id,customer_id,date,amount\nA1,7,{DAY:%F},40.00\nAnn's,8,{DAY:%F},20.00\n"
    expect_words(send(shop, orders), "2 dead letters are refunds or changes of these orders")


def test_the_payments_of_another_business_stay_apart(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES[:2], SOURCES[2] | {"overlap": "none"}])
    send(shop, ORDERS, PAYMENTS)
    payers = {"cus_Ann": (2, 4_400), "bo@example.org": (2, 3_200), "cus_Cy": (1, 900), "cus_Di": (1, 900)}
    check(shop, SHOP_TOTALS | payers)


def test_the_shop_and_then_stripe(shop: Shop) -> None:
    shop.start()
    send(shop, ORDERS)
    expect_words(send(shop, PAYMENTS), "2 sales are already known")
    check(shop, TOTALS)


def test_stripe_and_then_the_shop_twice(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    for files in [PAYMENTS], [ORDERS]:
        send(shop, *files)
    check(shop, TOTALS)
    send(shop, ORDERS, PAYMENTS)
    check(shop, TOTALS)


def test_both_exports_after_the_webhooks(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    append(shop, "stripe", anns_charge(0, 0))
    append(shop, "woo", anns_order([], 1))
    send(shop, PAYMENTS, ORDERS)
    check(shop, TOTALS)


def test_exports_after_one_sources_webhook(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    append(shop, "stripe", anns_charge(0, 0))
    send(shop, ORDERS)
    check(shop, SHOP_TOTALS)


def test_repair_by_number_after_the_webhooks_have_expired(shop: Shop) -> None:
    shop.start(inputs=SOURCES[:2], erasure={"within": "30d"})
    append(shop, "woo", anns_order([], 1))
    # Another order has Cy's number as its id.
    append(shop, "woo", anns_order([], 1, id=2504, number="1400", order_key="wc_order_2", total="3.00"))
    check(shop, {"7": (2, 4_300)})
    shop.stop()
    expire(shop, "woo", "rfm.events")
    shop.start()
    expect_words(send(shop, ORDERS), "'2502' in the files is imported as '600195'")
    check(shop, SHOP_TOTALS | {"7": (2, 3_800)})
    cy = {"id": 600199, "number": "2504", "order_key": "wc_order_3", "customer_id": 8, "billing": {}, "total": "30.00"}
    append(shop, "woo", anns_order(["1.00"], 48, date_created_gmt=f"{at(2):%FT%T}", **cy))
    check(shop, SHOP_TOTALS | {"7": (2, 3_800), "8": (1, 2_900)})


# The shop's ids are just ahead of its numbers, so the first order's id is the second one's number.
CLOSE_ORDERS = f"""\
{ORDERS.splitlines()[0]}
1003,Completed,{DAY:%F} 10:00,7,ann@example.org,0,40.00
1005,Completed,{DAY:%F} 12:00,7,ann@example.org,0,20.00
"""


def test_a_webhook_finds_its_number_among_close_ids(shop: Shop) -> None:
    shop.start(inputs=SOURCES[:2])
    send(shop, CLOSE_ORDERS)
    append(shop, "woo", anns_order(["1.00"], 48, id=1005, number="1003"))
    check(shop, {"7": (2, 5_900)})


def test_a_repair_finds_its_number_among_close_ids(shop: Shop) -> None:
    shop.start(inputs=SOURCES[:2])
    append(shop, "woo", anns_order([], 1, id=1005, number="1003"))
    send(shop, CLOSE_ORDERS)
    check(shop, {"7": (2, 6_000)})


def test_repair_of_an_order_that_the_tracker_has_named_by_its_number(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment", "overlap": "all"}])
    append(shop, "segment", {
        "type": "track", "event": "Order Completed", "messageId": "m1", "userId": "7", "timestamp": f"{at(0):%FT%TZ}",
        "properties": {"order_id": "2502", "total": 40, "currency": "EUR"}})
    await_intake(shop)
    append(shop, "stripe", anns_charge(0, 0))
    check(shop, {"7": (1, 4_000)})
    assert "counted twice" not in send(shop, ORDERS)
    check(shop, SHOP_TOTALS)


def test_repair_of_an_order_that_the_tracker_has_named_by_its_id(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment"}])
    append(shop, "segment", {
        "type": "track", "event": "Order Completed", "messageId": "m1", "userId": "7", "timestamp": f"{at(0):%FT%TZ}",
        "properties": {"order_id": "600195", "total": 36, "currency": "EUR"}})
    expect_words(send(shop, ORDERS), "a tracker has reported 1 purchase", "'600195'")
    check(shop, SHOP_TOTALS | {"7": (2, 7_100)})
    ids = ["Order ID", "600195", "600197", "600199"]
    output = send(shop, "".join(f"{name},{row}\n" for name, row in zip(ids, ORDERS.splitlines(), strict=True)))
    expect_words(output, "1 sale has counted twice so far")
    check(shop, SHOP_TOTALS)


def anns_purchase(name: str, total: int) -> dict:
    return {
        "type": "track", "event": "Order Completed", "messageId": "m1", "anonymousId": "cookie",
        "timestamp": f"{at(0.01):%FT%TZ}", "properties": {"order_id": name, "total": total, "currency": "EUR"}}


def exports_of_anns_sale(names: str, values: str, number: str) -> tuple[str, str]:
    return (
        f"{names},Order Status,Order Date,Customer User ID,Email (Billing),Order Total Amount,Transaction ID\n"
        f"{values},processing,{DAY:%F} 10:00,7,ann@example.org,40.00,ch_000000001\n",
        "id,Created date (UTC),Amount,Amount Refunded,Currency,Status,Customer ID,Customer Email,order_id (metadata)\n"
        f"ch_000000001,{DAY:%F} 10:00:30,40.00,0.00,eur,Paid,cus_Ann,ann@example.org,{number}\n")


def test_both_exports_repair_a_charge_and_a_purchase_that_share_no_name(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment"}])
    charge = anns_charge(0, 0)
    del charge["data"]["object"]["metadata"]
    append(shop, "stripe", charge)
    append(shop, "segment", anns_purchase("2502", 36))
    check(shop, {"cus_Ann": (1, 4_000), "cookie": (1, 3_600)})
    send(shop, *exports_of_anns_sale("Order Number", "2502", ""))
    check(shop, {"7": (1, 4_000)})


def test_both_exports_repair_a_charge_and_a_purchase_that_count_once(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment"}])
    append(shop, "stripe", anns_charge(0, 0))
    await_intake(shop)
    append(shop, "segment", anns_purchase("2502", 40))
    check(shop, {"cus_Ann": (1, 4_000)})
    send(shop, *exports_of_anns_sale("Order ID,Order Number", "2509,2502", "2502"))
    check(shop, {"7": (1, 4_000)})


def test_a_repair_gives_a_cookies_purchase_to_its_buyer(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment"}])
    append(shop, "segment", anns_purchase("2502", 36))
    check(shop, {"cookie": (1, 3_600)})
    send(shop, ORDERS)
    check(shop, SHOP_TOTALS)


def test_a_repair_by_number_finds_an_order_that_had_failed(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    append(shop, "woo", anns_order([], 0, status="failed"))
    send(shop, ORDERS)
    append(shop, "woo", anns_order(["5.00"], 25))
    check(shop, SHOP_TOTALS)


def recount(shop: Shop) -> None:
    shop.stop()
    shop.rfmd("recount --keep-orders")
    shop.start()


def lost_dispute(cents: int) -> dict:
    dispute = {"id": "dp_1", "charge": "ch_000000001", "status": "lost", "amount": cents, "currency": "eur"}
    return {"type": "charge.dispute.closed", "created": int(at(48).timestamp()), "data": {"object": dispute}}


def test_a_provider_that_is_added_later_finds_the_earlier_orders(shop: Shop) -> None:
    shop.start(inputs=SOURCES[:2])
    append(shop, "woo", anns_order([], 1, transaction_id="ch_000000001"))
    check(shop, {"7": (1, 4_000)})
    shop.stop()
    shop.start(inputs=SOURCES)
    append(shop, "stripe", lost_dispute(1_000))
    check(shop, {"7": (1, 3_000)})


def test_a_recount_keeps_imported_orders_that_other_sources_have_refunded(shop: Shop) -> None:
    shop.start(inputs=[*SOURCES, {"topic": "segment", "format": "segment"}])
    send(shop, ORDERS, PAYMENTS)
    check(shop, TOTALS)
    append(shop, "stripe", lost_dispute(2_000))
    append(shop, "segment", {
        "type": "track", "event": "Order Refunded", "messageId": "m1", "userId": "8", "timestamp": f"{at(48):%FT%TZ}",
        "properties": {"order_id": "2504", "total": 10, "currency": "EUR"}})
    # A recount trusts the mapped events only from the time when every input has a record.
    append(shop, "stripe", lost_dispute(2_000))
    # The dispute takes 20 from the 35 that were left.
    wanted = TOTALS | {"7": (2, 2_400), "8": (2, 2_900)}
    check(shop, wanted)
    recount(shop)
    check(shop, wanted)


def test_a_recount_keeps_an_order_that_an_import_has_repaired(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    append(shop, "stripe", anns_charge(0, 0))
    send(shop, ORDERS)
    check(shop, SHOP_TOTALS)
    recount(shop)
    check(shop, SHOP_TOTALS)


def test_a_recount_keeps_a_dispute_that_has_expired(shop: Shop) -> None:
    shop.start(inputs=SOURCES, erasure={"within": "30d"})
    append(shop, "stripe", anns_charge(0, 0))
    append(shop, "woo", anns_order([], 1))
    append(shop, "stripe", lost_dispute(1_000))
    check(shop, {"7": (1, 3_000)})
    shop.stop()
    expire(shop, "woo", "stripe", "rfm.events")
    shop.start()
    append(shop, "woo", anns_order([], 72))
    check(shop, {"7": (1, 3_000)})
    recount(shop)
    check(shop, {"7": (1, 3_000)})


def test_a_recount_refuses_to_give_a_kept_sale_another_id(shop: Shop) -> None:
    shop.start(inputs=SOURCES)
    append(shop, "woo", anns_order([], 1))
    send(shop, PAYMENTS)
    await_intake(shop)
    shop.stop()
    shop.configure(inputs=[SOURCES[0], SOURCES[1] | {"fields": {"order_id": "/order_key"}}, SOURCES[2]])
    expect_words(shop.rfmd("recount --keep-orders", 1), "1 kept sale may count twice", "'600195' the id 'wc_order_1'")


def test_an_address_that_is_declared_later(shop: Shop) -> None:
    shop.start()
    expect_words(send(shop, ORDERS), "does not declare them: email")
    shop.configure(attributes={"email": "contact"})
    expect_words(send(shop, ORDERS), "that the running rfmd has accepted", "does not declare them: email")
    shop.rfmd("reload")
    assert "does not declare" not in send(shop, ORDERS)
    socket = shop.data / "cockpit.socket"
    shop.wait_for("the address", lambda: "cy@example.org" in request(socket, "/v1/customers/8")[1])
    check(shop, SHOP_TOTALS)


BY_ADDRESS = "Order Number,Order Date,Email (Billing),Order Total Amount\n" + "".join(
    f"{number},{DAY:%F} 08:00,{name}@example.org,10.00\n" for number, name in enumerate(["ann", "bo", "cy"], 2_400))


def test_an_export_by_address_after_the_webhooks_of_accounts(shop: Shop) -> None:
    shop.start(inputs=SOURCES[:2], identity={"link_accounts": False})
    # Until it is paid, an order links no address to its account.
    append(shop, "woo", anns_order([], 0, status="on-hold"))
    send(shop, BY_ADDRESS)
    append(shop, "woo", anns_order([], 1))
    wanted = {"7": (2, 5_000), "bo@example.org": (1, 1_000), "cy@example.org": (1, 1_000)}
    check(shop, wanted)
    send(shop, BY_ADDRESS)
    check(shop, wanted)


def test_opt_outs_silence_the_accounts_that_have_or_get_the_address(shop: Shop) -> None:
    def order(account: int, name: str) -> None:
        names = {"id": 700_000 + account, "number": str(3_000 + account), "order_key": f"wc_order_{account}"}
        append(shop, "woo", anns_order([], 1, customer_id=account, billing={"email": f"{name}@example.org"}, **names))

    def await_contactable(*ids: str) -> None:
        def found() -> set[str] | None:
            status, text = request(shop.data / "cockpit.socket", "/v1/customers.ndjson?contactable=1")
            return {json.loads(line)["customer_id"] for line in text.splitlines()} if status == 200 else None

        shop.wait_for(f"only {ids} to be contactable", lambda: found() == set(ids))

    shop.start(inputs=SOURCES[:2], attributes={"email": "contact", "marketing": "consent"})
    # Two accounts share Ann's address.
    for account, name in (7, "ann"), (8, "ann"), (9, "di"):
        order(account, name)
    await_contactable("7", "8", "9")
    (file := shop.folder / "unsubscribed.csv").write_bytes(b"\xef\xbb\xbfANN@example.org\r\n\r\neve@example.org\r\n")
    expect_words(send(shop, options=f"--opt-outs {file}"), "2 people have opted out")
    await_contactable("9")
    file.write_text("Email\nbo@example.org\n")
    send(shop, BY_ADDRESS, options=f"--opt-outs {file}")
    for account, name in (10, "Eve"), (11, "bo"), (12, "cy"):
        order(account, name)
    await_contactable("9", "12")
    with zipfile.ZipFile(archive := shop.folder / "audience.zip", "w") as lists:
        for name in "subscribed", "unsubscribed":
            lists.writestr(f"{name}.csv", f"Email Address,First Name\n{name}@example.org,Zoe\n")
    expect_words(shop.rfmd(f"import --opt-outs {archive} --send", 1), "has several lists")


def test_the_report_names_an_unread_time_of_day(shop: Shop) -> None:
    shop.configure()
    rows = "".join(f"{n},2025-03-1{n},2025-03-1{n} 09:07,5.00\n" for n in (3, 4, 5))
    (shop.folder / "week.csv").write_text("Customer ID,date,datetime,Amount\n" + rows)
    report = shop.rfmd(f"import {shop.folder}/week.csv --dry-run")
    expect_words(report, '"order_id":"3/2025-03-13T12:00:00.000Z/500"', "09:07; has the time of day")
