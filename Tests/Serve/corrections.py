"""Sends a file again after a mistake, and checks the result and the advice."""

from conflicts import RECEIPTS, TAXED, conflicts
from served_shop import Shop, expect, expect_words
from uploader import Uploader, start_with_uploads
from weekly_files import ITEMS, ORDERS, await_totals, run

BOOK = (
    "Date,Particulars,Vch Type,Vch No.,Amount\n2025-03-13 10:11,ann,Sales,3,100\n2025-03-14 13:11,bo,Sales,4,50\n")
AS_BOOK = "--buyer Particulars --meaning 'Vch Type=Sales=sale'"


def test_a_corrected_zone_restores_the_order_that_the_wrong_file_cancelled(shop: Shop) -> None:
    shop.start()
    rows = [f"10{n},{n},2025-03-1{n} 10:07,10.00\n" for n in range(3, 8)]
    totals = dict.fromkeys("34567", (1, 1000))
    run(shop, RECEIPTS + "".join(rows))
    wrong = RECEIPTS + "".join(rows[:2] + rows[3:]).replace("10:07", "18:07")
    run(shop, wrong, "--send --earlier zone=same,missing=cancel")
    await_totals(shop, totals | {"5": (0, 0)})
    run(shop, RECEIPTS + "".join(rows), "--send --earlier zone=same")
    await_totals(shop, totals)


def test_a_later_export_time_restores_a_cancelled_order(shop: Shop) -> None:
    shop.start()
    kept, lost = RECEIPTS + "101,ann,2025-03-13,10.00\n", "102,bo,2025-03-14,20.00\n"
    run(shop, kept + lost)
    run(shop, kept + "103,ann,2025-03-15,5.00\n", "--send --earlier missing=cancel")
    await_totals(shop, {"ann": (2, 1500), "bo": (0, 0)})
    run(shop, RECEIPTS + lost, "--send --exported 2025-03-16T09:00:00Z")
    await_totals(shop, {"ann": (2, 1500), "bo": (1, 2000)})


def test_a_deducted_refund_that_is_now_left_out_raises_a_warning(shop: Shop) -> None:
    shop.start()
    table = BOOK + "2025-03-15 17:00,ann,Credit Note,1,10\n2025-03-15 17:00,ann,Receipt,1,90\n"
    options = f"{AS_BOOK} --meaning 'Vch Type=Receipt=nothing' --meaning 'Vch Type=Credit Note'="
    for _ in range(2):
        assert "stay deducted" not in run(shop, table, f"--send {options}refund")["report"]
    await_totals(shop, {"ann": (1, 9000), "bo": (1, 5000)})
    result = run(shop, table, f"--compare {options}nothing")
    for text in result["report"], " ".join(result["reading"]["warnings"]):
        expect_words(text, "'3' of ann", "stay deducted", "rfmd undo")


def test_a_configured_shop_without_data_starts_with_a_file(shop: Shop) -> None:
    export = shop.folder / "items.csv"
    export.write_text(ITEMS + "1001,7,2025-03-13,Tea,2,5.00\n1002,8,2025-03-14,Mug,1,18.00\n")
    shop.configure()
    shop.launch(f"{export} --zone UTC --currency EUR")
    shop.await_ready()
    await_totals(shop, {"7": (1, 1000), "8": (1, 1800)})


def test_a_row_without_an_amount_raises_no_conflict(shop: Shop) -> None:
    shop.start()
    run(shop, BOOK, f"--send {AS_BOOK}")
    table = BOOK.replace("bo,Sales,4,50", "(cancelled),Sales,4,") + "2025-03-15 09:00,cy,Sales,5,20\n"
    result = run(shop, table, f"--send {AS_BOOK}")
    expect(conflicts(result), [])
    expect([each["order_id"] for each in result["missing"]["examples"]], ["4"])
    await_totals(shop, {"ann": (1, 10_000), "bo": (1, 5000), "cy": (1, 2000)})


def test_the_advice_names_the_way_to_correct_a_file(shop: Shop) -> None:
    start_with_uploads(shop)
    mei = Uploader(shop)
    mei.send(mei.read(mei.store({"week.csv": TAXED}), ["amount=Total"]))
    report = run(shop, TAXED.replace("c1", "c9"), "--compare --amount Total")["report"]
    export = shop.folder / "till.csv"
    export.write_text(TAXED.replace("\n10", "\n20").replace("03-1", "03-2"))
    expect_words(shop.rfmd(f"import {export} --amount 'Total + Tax' --send", status=1), "count twice", "rfmd undo")
    expect_words(report, "first buyer", "--earlier buyer=same")
    shop.rfmd("undo --yes")
    shop.rfmd(f"import {export} --amount 'Total + Tax' --send")


def test_named_once_makes_a_new_import(shop: Shop) -> None:
    shop.start()
    table = RECEIPTS + "101,ann,2025-03-13,10.00\n102,,2025-03-14,20.00\n103,bo,2025-03-15,5.00\n"
    run(shop, table)
    run(shop, table, "--send --named-once")
    await_totals(shop, {"ann": (2, 3000), "bo": (1, 500)})
    shop.rfmd("undo --yes")
    expect(shop.totals(), {"ann": (1, 1000), "bo": (1, 500)})


def test_an_undo_raises_no_warning_about_live_records(shop: Shop) -> None:
    start_with_uploads(shop)
    table = ORDERS + "101,ann,2025-03-13,30.00,10.00,paid\n"
    run(shop, table)
    shop.rfmd("undo --yes")
    assert "Older live records" not in run(shop, table)["report"]
    run(shop, ORDERS + "102,bo,2025-03-14,20.00,0,paid\n")
    shop.rfmd("undo --yes")
    assert "Older live records" not in run(shop, table, "--compare")["report"]
