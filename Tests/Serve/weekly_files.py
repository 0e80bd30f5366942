"""Imports overlapping weekly exports into `rfmd serve`, and compares them with it beforehand."""

import json

from imports import await_intake, expire
from processes import request
from served_shop import Shop, expect, expect_words

ITEMS = "Invoice,Customer ID,Date,Product,Quantity,Unit price\n"
ORDERS = "Order ID,Customer ID,Order date,Total,Refunded amount,Status\n"


def run(shop: Shop, table: str, options: str = "--compare --send", status: int = 0) -> dict:
    """Returns the result of `rfmd import --json`."""
    (shop.folder / "week.csv").write_text(table)
    lines = shop.rfmd(f"import {shop.folder}/week.csv --json {options}", status).splitlines()
    return [json.loads(line) for line in lines if line.startswith("{")][-1]


def counts(result: dict) -> list[tuple[int, str]]:
    return [(part["orders"], part["amount"]) for part in map(result["comparison"].get, ["new", "changed", "known"])]


def await_totals(shop: Shop, wanted: dict[str, tuple[int, int]]) -> None:
    try:
        shop.wait_for("the totals", lambda: shop.totals() == wanted)
    finally:
        expect(shop.totals(), wanted)


def test_comparison_names_each_change_and_writes_nothing(shop: Shop) -> None:
    shop.start()
    first = "".join(f"{1000 + n},{n},2025-03-1{n} 10:00,{n}0.00,0,paid\n" for n in range(1, 6))
    expect(counts(run(shop, ORDERS + first)), [(5, "150.00"), (0, "0.00"), (0, "0.00")])
    second = (
        "1002,2,2025-03-12 10:00,25.00,0,paid\n1003,3,2025-03-13 10:00,30.00,12.00,paid\n"
        "1004,4,2025-03-14 10:00,40.00,0,cancelled\n1005,5,2025-03-15 10:00,50.00,0,paid\n"
        "1006,6,2025-03-20 10:00,60.00,0,paid\n")
    for _ in range(2):
        result = run(shop, ORDERS + second, "--compare")
        expect(counts(result), [(1, "60.00"), (3, "-47.00"), (1, "50.00")])
    examples = [list(each.values())[:5] for each in result["comparison"]["changed"]["examples"]]
    expect(examples, [
        ["1002", "2", "amount", "20.00", "25.00"], ["1003", "3", "refund", "30.00", "18.00"],
        ["1004", "4", "cancellation", "40.00", "0.00"]])
    expect_words(
        shop.rfmd(f"import {shop.folder}/week.csv --compare"), "1 order is new: EUR 60.00",
        "3 orders have changed by EUR -47.00: 1 amount, 1 refund, 1 cancellation", "Nothing was written")
    run(shop, ORDERS + second)
    await_totals(shop, {"1": (1, 1000), "2": (1, 2500), "3": (1, 1800), "4": (0, 0), "5": (1, 5000), "6": (1, 6000)})
    result = run(shop, ORDERS + "1006,6,2025-03-21 11:30,60.00,0,paid\n", "--compare")
    (moved,) = result["comparison"]["changed"]["examples"]
    expect([moved[key][:16] for key in ("before_time", "after_time")], ["2025-03-20T10:00", "2025-03-21T11:30"])
    # The older file no longer changes anything, and the state can be compared while rfmd is stopped.
    shop.stop()
    expect(counts(run(shop, ORDERS + first, "--compare")), [(0, "0.00"), (0, "0.00"), (5, "103.00")])


def test_credit_notes_reach_the_orders_of_earlier_files(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    rows = [
        "501,7,2025-03-13 10:00,Teapot,1,30.00\n", "502,8,2025-03-14 10:00,Cup,4,5.00\n",
        "503,7,2025-03-17 10:00,Tray,2,25.00\n", "C504,7,2025-03-18 10:00,Teapot,-1,30.00\n",
        "505,9,2025-03-19 10:00,Cup,2,5.00\n", "C506,8,2025-03-24 10:00,Cup,-1,5.00\n",
        "C507,8,2025-03-25 10:00,Cup,-2,5.00\n"]
    run(shop, ITEMS + "".join(rows[:2]))
    # The teapot goes back to the earlier file's order, although this file has a later order of the same customer.
    expect(counts(run(shop, ITEMS + "".join(rows[2:5]))), [(2, "60.00"), (1, "-30.00"), (0, "0.00")])
    expect(counts(run(shop, ITEMS + "".join(rows[2:6]))), [(0, "0.00"), (1, "-5.00"), (2, "60.00")])
    # This week has only credit notes, and the second time it has nothing new.
    expect(counts(run(shop, ITEMS + "".join(rows[5:]))), [(0, "0.00"), (1, "-10.00"), (0, "0.00")])
    expect(counts(run(shop, ITEMS + "".join(rows[5:]))), [(0, "0.00")] * 3)
    await_totals(shop, {"7": (1, 5000), "8": (1, 500), "9": (1, 1000)})


def test_earlier_files_count_after_the_topics_have_expired(shop: Shop) -> None:
    shop.start(dimensions=["product"], erasure={"within": "30d"})
    rows = [
        "501,7,2025-03-13 10:00,Teapot,1,30.00\n", "502,7,2025-03-14 10:00,Cup,4,5.00\n",
        "C503,7,2025-03-15 10:00,Cup,-1,5.00\n", "C504,7,2025-03-20 10:00,Teapot,-1,30.00\n",
        "505,8,2025-03-21 10:00,Tray,1,25.00\n"]
    run(shop, ITEMS + "".join(rows[:3]))
    await_totals(shop, {"7": (2, 4500)})
    await_intake(shop)
    shop.stop()
    expire(shop, "rfm.events", "rfm.requests")
    shop.start()
    expect(counts(run(shop, ITEMS + "".join(rows[1:]))), [(1, "25.00"), (1, "-30.00"), (1, "15.00")])
    await_totals(shop, {"7": (1, 1500), "8": (1, 2500)})


def test_an_order_that_was_rolled_up_is_known(shop: Shop) -> None:
    shop.start(time={"zone": "UTC", "clock": "event"})
    old, recent = "1001,7,2023-03-13 10:00,30.00,4.00,paid\n", "1002,7,2025-03-14 10:00,20.00,0,paid\n"
    run(shop, ORDERS + old + recent)
    # rfmd has only the customer's totals for 2023, so it cannot apply the larger amount.
    result = run(shop, ORDERS + old.replace("30.00", "34.00") + recent + "1000,7,2022-03-13 10:00,5.00,0,paid\n")
    expect(counts(result), [(1, "5.00"), (0, "0.00"), (2, "50.00")])
    await_totals(shop, {"7": (3, 5100)})


def test_a_files_edge_may_cut_an_invoice_or_a_credit_note(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    rows = [
        "501,7,2025-03-13 10:00,Teapot,1,30.00\n", "501,7,2025-03-13 10:00,Cup,4,5.00\n",
        "501,7,2025-03-13 10:00,Tray,2,25.00\n", "502,8,2025-03-14 10:00,Cup,3,5.00\n",
        "C503,7,2025-03-15 10:00,Cup,-1,5.00\n", "C503,7,2025-03-15 10:00,Tray,-1,25.00\n",
        "504,9,2025-03-16 10:00,Cup,2,5.00\n"]
    for start, end in [(0, 2), (0, 4), (2, 5), (3, 7), (5, 7)]:
        run(shop, ITEMS + "".join(rows[start:end]))
    await_totals(shop, {"7": (1, 7000), "8": (1, 1500), "9": (1, 1000)})


def test_orders_without_a_number_of_their_own_count_once(shop: Shop) -> None:
    shop.start()
    rows = [f"{customer},2025-03-{day},{customer}.50\n" for day in range(13, 19) for customer in (7, 7, 8)]
    for start, end in [(0, 12), (6, 18)]:
        run(shop, "Customer ID,Date,Amount\n" + "".join(rows[start:end]))
    # This till begins with the receipt 1 every morning.
    rows = [
        f"{number},{21 + (day + number) % 4},2025-04-{day} 1{number}:00,10.00\n"
        for day in range(13, 25) for number in (1, 2, 3)]
    for start, end in [(0, 21), (15, 36)]:
        run(shop, "Receipt No,Customer ID,Date,Total\n" + "".join(rows[start:end]))
    await_totals(shop, {"7": (12, 9000), "8": (6, 5100)} | {str(customer): (9, 9000) for customer in range(21, 25)})


def test_remembered_answers_settle_only_what_the_next_file_leaves_open(shop: Shop) -> None:
    shop.start()
    header = "Order ID,Customer ID,Order date,Total,Status\n"

    def week(days: range, status: str) -> str:
        rows = [f"{day},{day % 3 + 1},{day:02}/03/2025,10.00,{'paid' if day % 2 else status}\n" for day in days]
        return header + "".join(rows)

    def options(answers: list[str]) -> str:
        return " ".join(f"'--answer={answer}'" for answer in answers)

    (question,) = run(shop, week(range(10, 17), "Zebra"), "", status=1)["questions"]
    expect([question[key] for key in ["option", "column", "takes_list"]], ["no-sales", "Status", True])
    first = run(shop, week(range(10, 17), "Zebra"), options(question["choices"][0]["answers"]))
    expect(first["orders"], 3)
    refusal = run(shop, week(range(1, 8), "paid"), "", status=1)
    expect((refusal["layout"], refusal["questions"][0]["option"]), (first["layout"], "dates"))
    remembered = options(first["remember"])
    second = run(shop, week(range(1, 8), "Zebra"), remembered)
    expect([second[key] for key in ["orders", "first_order", "last_order"]], [4, "2025-03-01", "2025-03-07"])
    # Nobody has judged this status, and this file proves that its month comes first.
    (question,) = run(shop, week(range(1, 8), "Yak"), remembered, status=1)["questions"]
    expect([choice["name"] for choice in question["choices"]], ["Yak"])
    american = header + "1,1,03/04/2025,10.00,paid\n2,2,03/14/2025,10.00,paid\n"
    expect(run(shop, american, remembered)["first_order"], "2025-03-04")
    expect_words(shop.rfmd(f"import {shop.folder}/week.csv --answer output=x", 64), "is not NAME=VALUE")


def test_a_remembered_answer_beats_a_word_that_rfmd_has_learnt_since(shop: Shop) -> None:
    """0.5.0 asked about this type, and remembered these answers."""
    shop.start()
    rows = "Invoice,2025-03-14,1,ann,30.00\nSales Receipt,2025-03-15,2,bo,20.00\nInvoice,2025-03-16,3,cy,7.00\n"
    answers = "'--answer=no-sales=Sales Receipt' '--answer=statuses=Sales Receipt'"
    expect(run(shop, "Type,Date,Num,Customer,Amount\n" + rows, answers)["orders"], 2)


def test_a_file_given_to_serve_is_listed_as_an_upload_with_its_doubt(shop: Shop) -> None:
    rows = [f"{100 + n},{n % 5 + 1},2025-03-{13 + n},{10 + n}.00,{n % 3 * 2}.00\n" for n in range(12)]
    net = [f"{200 + n},{n % 5 + 1},2025-03-{13 + n},0.00,{20 + n}.00\n" for n in range(6)]
    (shop.folder / "first.csv").write_text("Order ID,Customer ID,Date,Amount paid,Refunded\n" + "".join(rows + net))
    shop.configure(cockpit=shop.settings["cockpit"] | {"uploads": True})
    shop.launch("first.csv --refunded Refunded")
    shop.await_ready()
    expect_words(shop.log, "Warning: 'Refunded' seems to be already deducted")
    (entry,) = json.loads(request(shop.data / "cockpit.socket", "/v1/uploads")[1])["latest"]
    expect([entry[key] for key in ["files", "state", "new", "doubts_amount"]], [["first.csv"], "sent", 18, True])


def test_comparison_says_whether_a_file_is_announced_and_leaves_a_gap(shop: Shop) -> None:
    shop.start(cockpit=shop.settings["cockpit"] | {"uploads": True})

    def outlook(day: int, options: str) -> list:
        result = run(shop, f"{ORDERS}10{day},7,2025-03-{day} 10:00,30.00,0,paid\n", f"--compare {options}")
        return [result["comparison"][key] for key in ["is_announced", "known_until", "has_gap"]]

    expect(outlook(13, "--announce --send"), [False, None, False])
    expect(outlook(15, "--announce"), [True, "2025-03-13", False])
    expect(outlook(20, ""), [False, "2025-03-13", True])


def test_an_older_week_that_is_exported_again_keeps_later_credit_notes(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    first = ITEMS + (
        "500,6,2025-03-13 09:00,Cup,1,5.00\n501,7,2025-03-13 10:00,Cup,4,5.00\n502,8,2025-03-14 10:00,Tray,3,25.00\n"
        "C503,8,2025-03-15 10:00,Tray,-1,25.00\n")
    run(shop, first)
    run(shop, ITEMS + (
        "504,9,2025-03-19 10:00,Cup,1,5.00\nC505,7,2025-03-20 10:00,Cup,-2,5.00\n"
        "C506,8,2025-03-20 11:00,Tray,-1,25.00\n"))
    await_totals(shop, {"6": (1, 500), "7": (1, 1000), "8": (1, 2500), "9": (1, 500)})
    expect(counts(run(shop, first, "--compare --exported 2025-04-01T00:00:00Z"))[1], (0, "0.00"))
    # The week's own credit note can still be corrected.
    run(shop, first.replace("-1,25.00", "-1,20.00"), "--send --exported 2025-04-01T00:00:00Z")
    await_totals(shop, {"6": (1, 500), "7": (1, 1000), "8": (1, 3000), "9": (1, 500)})


def test_a_discount_in_an_overlapping_file_keeps_the_refunds_of_other_files(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    sale = "501,7,2025-03-13 10:00,Cup,4,5.00\n"
    run(shop, ITEMS + sale)
    run(shop, ITEMS + "C502,7,2025-03-14 10:00,Cup,-1,5.00\n")
    run(shop, ITEMS + sale + "503,8,2025-03-18 10:00,Tray,1,25.00\n503,8,2025-03-18 10:00,Discount,-1,5.00\n")
    await_totals(shop, {"7": (1, 1500), "8": (1, 2000)})


def test_a_new_return_passes_over_an_order_that_other_files_have_refunded(shop: Shop) -> None:
    shop.start()
    header, refunds = "Order ID,Customer ID,Order date,Total\n", "Customer ID,Refund date,Refund amount\n"
    (shop.folder / "orders.csv").write_text(header + "1,7,2025-03-03 10:00,50.00\n2,7,2025-03-04 10:00,50.00\n")
    for day in 5, 12:
        (shop.folder / "refunds.csv").write_text(f"{refunds}7,2025-03-{day:02} 10:00,50.00\n")
        files = f"{shop.folder}/orders.csv {shop.folder}/refunds.csv"
        shop.rfmd(f"import {files} --send --exported 2025-03-{day:02}T12:00:00Z")
    await_totals(shop, {"7": (0, 0)})


def test_serve_continues_an_import_that_the_stopped_shop_has_not_read(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    shop.stop()
    run(shop, ITEMS + "501,7,2025-03-13 10:00,Cup,4,5.00\n", "--send")
    (shop.folder / "next.csv").write_text(ITEMS + "C502,7,2025-03-14 10:00,Cup,-1,5.00\n")
    shop.launch("next.csv")
    await_totals(shop, {"7": (1, 1500)})


def test_credit_notes_of_one_day_are_told_apart_by_their_numbers(shop: Shop) -> None:
    shop.start(dimensions=["product"])
    rows = [
        "501,7,2025-03-13,Cup,6,5.00\n", "502,7,2025-03-14,Tray,2,25.00\n", "C503,7,2025-03-17,Cup,-2,5.00\n",
        "C504,7,2025-03-17,Tray,-1,25.00\n", "C505,7,2025-03-17,Cup,-2,5.00\n", "506,8,2025-03-18,Cup,1,5.00\n"]
    run(shop, ITEMS + "".join(rows[:3]))
    expect(counts(run(shop, ITEMS + "".join(rows[3:])))[1], (2, "-35.00"))
    for start in (0, 2, 4):
        expect(counts(run(shop, ITEMS + "".join(rows[start:])))[1], (0, "0.00"))
    await_totals(shop, {"7": (2, 3500), "8": (1, 500)})


def test_a_single_week_publishes_no_fit_for_the_rules_that_serve_writes(shop: Shop) -> None:
    del shop.settings["ladders"], shop.settings["warnings"]
    shop.start(preset="adaptive", cockpit=shop.settings["cockpit"] | {"uploads": True})
    rows = [f"{1000 + n},{n % 150 + 1},2025-03-{13 + n // 30},{10 + n}.00,0,paid\n" for n in range(210)]
    expect_words(run(shop, ORDERS + "".join(rows), "--send --fit")["report"], "without a fit", "60 days of orders")
    expect_words(shop.rfmd("fit --list"), "No fit has been published")


def test_a_file_with_a_stray_row_can_be_corrected(shop: Shop) -> None:
    shop.start()
    week = "".join(f"{1000 + n},{n},2025-03-1{n} 10:00,{n}0.00,0,paid\n" for n in range(1, 6))
    run(shop, ORDERS + week + "1006,6,2025-12-16 10:00,5.00,0,paid\n")
    later = "1005,5,2025-03-15 10:00,38.00,0,paid\n1007,7,2025-03-20 10:00,5.00,0,paid\n"
    expect(counts(run(shop, ORDERS + later))[1], (1, "-12.00"))


def test_a_price_beside_tax_loses_no_quantity_silently(shop: Shop) -> None:
    shop.start()
    header = "Order,Customer ID,Date,Product,Price,Quantity,Tax,Shipping\n"
    table = header + "101,7,2025-03-13,Tea,9.99,2,1.00,4.00\n102,8,2025-03-14,Mug,5.00,1,0.50,4.00\n"
    totals = {"--amount Price --quantity Quantity": "32.98", "--amount 'Price + Tax + Shipping'": "24.49"}
    for options, total in totals.items():
        result = run(shop, table, f"--compare {options}")
        expect((counts(result)[0], "may be a unit price" in result["report"]), ((2, total), False))
    # Two units may well cost 9.99 together, so a script that imports such files must not stop.
    expect_words(run(shop, table, "--compare")["report"], "'Price' may be a unit price")


def test_a_count_of_items_beside_a_fixed_price_raises_a_warning(shop: Shop) -> None:
    shop.start()
    rows = "".join(f"{100 + n},c{n % 5},2025-03-{n + 1:02},Tea,9.99,{n % 3 + 1}\n" for n in range(12))
    result = run(shop, "Order,Customer ID,Date,Product,Price,Items\n" + rows, "--compare")
    expect_words(result["report"], "'Price' does not rise with 'Items'")


def test_an_abbreviated_discount_raises_a_warning(shop: Shop) -> None:
    shop.start()
    table = "Order,Customer ID,Date,Price,Qty,Disc Amt\n101,7,2025-03-13,20.00,2,3.50\n102,8,2025-03-14,5.00,1,0\n"
    expect(counts(run(shop, table.replace("Disc", "Discount"), "--compare"))[0], (2, "41.50"))
    expect_words(run(shop, table, "--compare")["report"], "'Disc Amt' may be a discount")
