"""Imports files that disagree with earlier ones. The page asks, a script is warned, and each answer has its totals."""

from imports import await_intake, expire
from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR, START, instant
from till import Till
from uploader import Uploader, start_with_uploads
from weekly_files import ITEMS, ORDERS, await_totals, counts, run

ROWS = "Customer ID,Date,Amount\n"
RECEIPTS = "Receipt No,Customer ID,Date,Total\n"
TAXED = "Order,Customer,Date,Total,Tax\n" + "".join(f"10{n},c{n},2025-03-1{n} 10:07,100,20\n" for n in (1, 2, 3))


def conflicts(result: dict) -> list[str]:
    return [question["kind"] for question in result["conflicts"]]


def answer(mei: Uploader, table: str, kind: str, choice: str, *given: str) -> None:
    upload = mei.read(mei.store({"week.csv": table}), list(given))
    expect((upload["state"], conflicts(upload["result"])[0]), ("ready", kind))
    upload = mei.wait(mei.call("POST", f"/{upload['id']}/read?conflicts=ask", {"answers": given}))
    expect(upload["state"], "asking")
    (question,) = upload["result"]["questions"]
    expect((question["option"], question["kind"]), ("earlier", kind))
    (answers,) = [each["answers"] for each in question["choices"] if each["name"] == choice]
    upload = mei.read(upload, [*given, *answers])
    expect(conflicts(upload["result"]), [])
    assert "earlier" not in str(mei.send(upload)["result"]["remember"])


def expect_known(shop: Shop, table: str, options: str = "") -> None:
    result = run(shop, table, f"--compare {options}")
    expect((counts(result)[:2], conflicts(result)), ([(0, "0.00")] * 2, []))


def test_a_corrected_zone_moves_numbered_orders_both_ways(shop: Shop) -> None:
    shop.start()
    table = RECEIPTS + "".join(f"{100 + n},c{n},2025-03-1{n} 10:07,{n}0.00\n" for n in range(3, 7))
    run(shop, table)
    for zone, hour in ("Asia/Shanghai", "02"), ("America/Chicago", "15"):
        result = run(shop, table, f"--compare --send --zone {zone}")
        changed = result["comparison"]["changed"]
        expect(changed["dates"], 4)
        expect((changed["examples"][0]["after_time"][:16], conflicts(result)), (f"2025-03-13T{hour}:07", ["zone"]))
        expect_known(shop, table, f"--zone {zone}")


def test_a_file_can_be_corrected_again_after_moving_east(shop: Shop) -> None:
    shop.start()
    table = ORDERS + "".join(f"{100 + n},{n},2025-03-1{n} 10:07,{n}0.00,0,paid\n" for n in range(3, 6))
    run(shop, table)
    for zone in "Asia/Shanghai", "Asia/Tokyo":
        expect(run(shop, table, f"--compare --send --zone {zone}")["comparison"]["changed"]["dates"], 3)
    run(shop, table.replace("30.00", "33.00").replace("40.00,0,paid", "40.00,0,cancelled"), "--send --zone Asia/Tokyo")
    await_totals(shop, {"3": (1, 3300), "4": (0, 0), "5": (1, 5000)})
    # This export is one hour older.
    expect_known(shop, table, "--zone Asia/Tokyo --exported 2025-03-15T00:07:00Z")
    # This one is newer, although the first reading ended later still.
    newer = ORDERS + "105,5,2025-03-15 10:07,55.00,0,paid\n"
    run(shop, newer, "--send --zone Asia/Tokyo --exported 2025-03-15T03:00:00Z")
    await_totals(shop, {"3": (1, 3300), "4": (0, 0), "5": (1, 5500)})


def test_a_corrected_zone_repeats_no_sale_and_no_refund_without_a_number(shop: Shop) -> None:
    start_with_uploads(shop)
    rows = ["7,2025-03-13,50.00\n", "8,2025-03-14,20.00\n", "9,2025-03-15,25.00\n", "7,2025-03-17,-10.00\n"]
    run(shop, ROWS + "".join(rows))
    answer(Uploader(shop), ROWS + "".join(rows), "zone", "same", "zone=Asia/Tokyo")
    result = run(shop, ROWS + "".join(rows[1:]) + "8,2025-03-18,5.00\n", "--send --zone Asia/Tokyo")
    expect(conflicts(result), [])
    await_totals(shop, {"7": (1, 4000), "8": (2, 2500), "9": (1, 2500)})


def test_a_daily_purchase_is_no_change_of_the_zone(shop: Shop) -> None:
    shop.start()
    # The clocks go forward on 30 March.
    for day in 28, 29, 30:
        table = ROWS + "".join(f"{name},2025-03-{day},3.50\n" for name in "789")
        expect(conflicts(run(shop, table, "--send --zone Europe/Berlin")), [])
    await_totals(shop, dict.fromkeys("789", (3, 1050)))


def test_regulars_end_one_file_and_begin_the_next(shop: Shop) -> None:
    shop.start()
    weeks = [(["15 18", "16 18"], "16 19"), (["17 09", "18 09"], "17 10")]
    for visits, refund in weeks:
        rows = "".join(f"{name},2025-03-{visit}:00,12.00\n" for visit in visits for name in "789")
        run(shop, f"{ROWS}{rows}7,2025-03-{refund}:00,-2.00\n", "--send --earlier ask")
    await_totals(shop, {"7": (4, 4400), "8": (4, 4800), "9": (4, 4800)})


def test_overlapping_files_of_two_tills_raise_no_question(shop: Shop) -> None:
    shop.start()
    for days in (13, 14), (14, 15):
        for names in "123", "789":
            rows = "".join(f"{name},2025-03-{day},3.50\n" for day in days for name in names)
            run(shop, ROWS + rows, "--send --earlier ask")
    await_totals(shop, dict.fromkeys("123789", (3, 1050)))


def test_a_till_that_restarts_is_asked_about_once(shop: Shop) -> None:
    shop.start()
    for day, options, wanted in (13, "", []), (14, "", ["number"]), (15, "--earlier ask", ["number"]):
        rows = "".join(f"{n},c{n},2025-03-{day} 1{n}:{day},3.50\n" for n in (1, 2, 3))
        expect(conflicts(run(shop, RECEIPTS + rows, f"--send {options}")), wanted)
    await_totals(shop, dict.fromkeys(["c1", "c2", "c3"], (3, 1050)))


def test_renumbered_vouchers_count_once(shop: Shop) -> None:
    def book(sales: list[tuple[str, int, int]]) -> str:
        rows = [f"{n},{name},2025-03-{day},{total}.00\n" for n, (name, day, total) in enumerate(sales, 1)]
        return RECEIPTS + "".join(rows)

    start_with_uploads(shop)
    # After the insertion, the second sale of "a" has the number that the third had.
    sales = [("a", 11, 10), ("b", 12, 20), ("a", 13, 30), ("a", 13, 40), ("c", 14, 50)]
    run(shop, book(sales))
    sales = [*sales[:2], ("a", 12, 7), *sales[2:], ("b", 15, 60)]
    expect_words(str(run(shop, book(sales), "--send", status=1)), "--earlier 'renumbered=same'")
    mei = Uploader(shop)
    upload = mei.read(mei.store({"week.csv": book(sales)}))
    (question,) = upload["result"]["questions"]
    mei.send(mei.read(upload, question["choices"][0]["answers"]))
    await_totals(shop, {"a": (4, 8700), "b": (2, 8000), "c": (1, 5000)})
    del sales[1]
    run(shop, book([*sales, ("c", 16, 1)]), "--send --earlier renumbered=same,missing=cancel")
    await_totals(shop, {"a": (4, 8700), "b": (1, 6000), "c": (2, 5100)})
    # One voucher is corrected, and gets another number too.
    sales = [("d", 11, 2), *sales[:-2], ("c", 14, 55), sales[-1], ("c", 16, 1), ("d", 17, 3)]
    run(shop, book(sales), "--send --earlier renumbered=same")
    await_totals(shop, {"a": (4, 8700), "b": (1, 6000), "c": (2, 5600), "d": (2, 500)})


def test_a_customer_who_is_stored_with_a_no_break_space_keeps_that_id(shop: Shop) -> None:
    shop.start()
    event = {"type": "purchase", "event_id": "1", "order_id": "1", "customer_id": "Ann\u00a0Lee", "amount": "10.00"}
    expect(shop.post(event | {"occurred_at": "2025-03-11T12:00:00Z"}), 200)
    await_totals(shop, {"Ann\u00a0Lee": (1, 1000)})
    run(shop, RECEIPTS + "2,Ann\u00a0Lee,2025-03-12,20.00\n3,Ann Lee,2025-03-13,30.00\n")
    await_totals(shop, {"Ann\u00a0Lee": (3, 6000)})


def test_rows_are_grouped_by_day_and_back(shop: Shop) -> None:
    shop.start()
    table = ROWS + "7,2025-03-13,10.00\n7,2025-03-13,20.00\n9,2025-03-13,4.00\n8,2025-03-14,5.00\n"
    run(shop, table, "--send --order customer-day")
    for order, count in [("none", 2), ("customer-day", 1)] * 2:
        expect(conflicts(run(shop, table, f"--send --order {order}")), ["grouping"])
        await_totals(shop, {"7": (count, 3000), "8": (1, 500), "9": (1, 400)})
        expect_known(shop, table, f"--order {order}")


def test_a_regrouped_day_can_grow(shop: Shop) -> None:
    shop.start()
    table = ROWS + "8,2025-03-13,5.00\n7,2025-03-14,10.00\n7,2025-03-14,20.00\n"
    run(shop, table, "--send --order none")
    run(shop, table, "--send --order customer-day")
    run(shop, table + "7,2025-03-14,1.00\n", "--send --order customer-day --earlier ask")
    await_totals(shop, {"7": (1, 3100), "8": (1, 500)})


def test_a_mapping_holds_no_answer_about_earlier_orders(shop: Shop) -> None:
    shop.start()
    mapping, table = shop.folder / "till.mapping", ROWS + "7,2025-03-13,10.00\n"
    run(shop, table, f"--compare --earlier missing=cancel --answer earlier=zone=same --save-mapping {mapping}")
    assert "earlier" not in mapping.read_text()
    mapping.write_text("earlier=missing=cancel\n")
    expect_words(str(run(shop, table, f"--send --mapping {mapping}", status=1)), "one import only")


def test_another_grouping_replaces_the_orders(shop: Shop) -> None:
    shop.start()
    table = RECEIPTS + "101,7,2025-03-13,10.00\n101,7,2025-03-13,20.00\n102,8,2025-03-14,5.00\n"
    run(shop, table, "--send --order none")
    result = run(shop, table)
    expect(counts(result)[0], (0, "0.00"))
    expect_words(result["report"], "--earlier grouping=separate")
    await_totals(shop, {"7": (1, 3000), "8": (1, 500)})
    expect_known(shop, table)


def test_two_tills_keep_their_receipts_after_the_topics_have_expired(shop: Shop) -> None:
    start_with_uploads(shop, erasure={"within": "30d"})
    first = RECEIPTS + "1,ann,2025-03-13 10:01,10.00\n2,bo,2025-03-13 11:02,20.00\n"
    second = RECEIPTS + "1,cy,2025-03-13 10:33,10.00\n2,di,2025-03-13 12:04,40.00\n"
    third = RECEIPTS + "1,ann,2025-03-14 09:05,7.00\n2,eve,2025-03-14 09:26,8.00\n"
    run(shop, first)
    answer(Uploader(shop), second, "number", "separate")
    await_totals(shop, {"ann": (1, 1000), "bo": (1, 2000), "cy": (1, 1000), "di": (1, 4000)})
    await_intake(shop)
    shop.stop()
    expire(shop, "rfm.events", "rfm.requests")
    shop.start()
    expect(conflicts(run(shop, third, "--send")), ["number"])
    await_totals(shop, {"ann": (2, 1700), "bo": (1, 2000), "cy": (1, 1000), "di": (1, 4000), "eve": (1, 800)})
    for table in first, second, third:
        expect_known(shop, table)


def test_a_corrected_buyer_gets_the_order(shop: Shop) -> None:
    start_with_uploads(shop)
    table = RECEIPTS + "1,ann,2025-03-13 10:01,10.00\n2,bo,2025-03-13 11:02,20.00\n"
    run(shop, table)
    answer(Uploader(shop), table.replace("ann", "cy"), "buyer", "same")
    await_totals(shop, {"ann": (0, 0), "bo": (1, 2000), "cy": (1, 1000)})
    expect_known(shop, table.replace("ann", "cy"))


def test_only_this_layouts_missing_orders_are_named_and_cancelled(shop: Shop) -> None:
    start_with_uploads(shop)
    first = RECEIPTS + "100,8,2025-03-12,5.00\n101,7,2025-03-13,7000.00\n102,8,2025-03-14,20.00\n"
    run(shop, first)
    run(shop, ROWS + "8,2025-03-13,3.00\n9,2025-03-14,4.00\n")
    table = RECEIPTS + "103,7,2025-03-13,700.00\n102,8,2025-03-14,20.00\n104,9,2025-03-15,1.00\n"
    result = run(shop, table)
    expect_words(result["report"], "101 of 7", "It keeps counting", "--earlier missing=cancel")
    expect([(each["order_id"], each["amount"]) for each in result["missing"]["examples"]], [("101", "7000.00")])
    await_totals(shop, {"7": (2, 770_000), "8": (3, 2800), "9": (2, 500)})
    mei = Uploader(shop)
    mei.send(mei.read(mei.store({"week.csv": table}), result["missing"]["answers_to_cancel"]))
    await_totals(shop, {"7": (1, 70_000), "8": (3, 2800), "9": (2, 500)})
    expect_known(shop, first)


def test_a_second_credit_note_without_a_number(shop: Shop) -> None:
    """The files do not overlap, but two equal returns of one customer and day are divided between them."""
    start_with_uploads(shop)
    refund = "7,2025-03-17,-10.00\n"
    run(shop, ROWS + "7,2025-03-13,50.00\n8,2025-03-14,20.00\n" + refund)
    second = refund + "8,2025-03-18,30.00\n9,2025-03-19,30.00\n"
    answer(Uploader(shop), ROWS + second, "repeated", "separate")
    await_totals(shop, {"7": (1, 3000), "8": (2, 5000), "9": (1, 3000)})
    for rows in second, refund + second:
        expect_known(shop, ROWS + rows)


def test_a_second_sale_without_a_number(shop: Shop) -> None:
    start_with_uploads(shop)
    run(shop, ROWS + "8,2025-03-17,20.00\n7,2025-03-17,10.00\n")
    second = "7,2025-03-17,10.00\n9,2025-03-18,30.00\n"
    answer(Uploader(shop), ROWS + second, "repeated", "separate")
    await_totals(shop, {"7": (2, 2000), "8": (1, 2000), "9": (1, 3000)})
    expect_known(shop, ROWS + "7,2025-03-17,10.00\n" + second)


def test_new_columns_without_a_known_customer_raise_a_warning(shop: Shop) -> None:
    start_with_uploads(shop)

    def is_unfamiliar(table: str, options: str = "") -> bool:
        return run(shop, table, f"--compare {options}")["comparison"]["is_unfamiliar"]

    expect(is_unfamiliar(RECEIPTS + "1,ann,2025-03-13,10.00\n", "--send"), False)
    expect(is_unfamiliar(RECEIPTS + "2,bo,2025-03-14,10.00\n"), False)
    expect(is_unfamiliar(ROWS + "ann,2025-03-14,12.00\nmill,2025-03-15,900.00\n"), False)
    expect(is_unfamiliar(ROWS + "mill,2025-03-14,800.00\nmill,2025-03-15,900.00\ndairy,2025-03-15,70.00\n"), True)


def test_a_mapping_may_have_any_encoding_of_a_table(shop: Shop) -> None:
    shop.start()
    mapping, table = shop.folder / "till.mapping", "Kunde,Datum,Summe,Gebühr\nann,2025-03-13,10.00,2.00\n"
    for encoding in "utf-8-sig", "utf-16", "cp1252":
        mapping.write_text("amount=Summe + Gebühr\r\n", encoding)
        expect(counts(run(shop, table, f"--compare --mapping {mapping}"))[0], (1, "12.00"))


def test_expired_imports_are_not_taken_for_live_records(shop: Shop) -> None:
    start_with_uploads(shop, erasure={"within": "30d"})
    run(shop, RECEIPTS + "1,ann,2025-03-13,10.00\n")
    await_totals(shop, {"ann": (1, 1000)})
    await_intake(shop)
    shop.stop()
    expire(shop, "rfm.events", "rfm.requests")
    shop.start()
    expect_words(run(shop, ROWS + "12431,2025-03-14,800.00\n", "--send")["report"], "no known customer")


def test_a_till_misses_only_its_own_orders(shop: Shop) -> None:
    shop.start()
    kept = RECEIPTS + "101,ann,2025-03-13,10.00\n104,bo,2025-03-14,20.00\n"
    run(shop, kept + "102,ann,2025-03-13,1.00\n103,bo,2025-03-14,2.00\n")
    expect(run(shop, RECEIPTS + "901,cy,2025-03-13,30.00\n902,ann,2025-03-14,40.00\n")["missing"]["orders"], 0)
    for options in "--send", "--send --earlier missing=cancel":
        expect([each["order_id"] for each in run(shop, kept, options)["missing"]["examples"]], ["102", "103"])
    await_totals(shop, {"ann": (2, 5000), "bo": (1, 2000), "cy": (1, 3000)})


def sell_live(till: Till, customer: str) -> None:
    event = {"type": "purchase", "event_id": "e1", "order_id": "web-1", "customer_id": customer, "amount": "10.00"}
    expect(till.shop.post(event | {"occurred_at": instant(START - HOUR)}), 200)
    await_totals(till.shop, {customer: (1, 1000)})


def test_the_ids_of_a_quiet_source_are_still_checked(shop: Shop) -> None:
    till = Till(shop, erasure={"within": "30d"}, cockpit=shop.settings["cockpit"] | {"uploads": True})
    till.go_to(START)
    sell_live(till, "ann@example.com")
    await_intake(shop)
    shop.stop()
    expire(shop, "rfm.events")
    till.go_to(START + 20 * DAY)
    await_intake(shop)
    refusal = run(shop, f"{ROWS}12431,{instant(START + DAY)},8.00\n", "--send", status=1)
    expect_words(refusal["message"], "would become two customers")


def test_a_file_is_announced_in_the_shards_without_orders(shop: Shop) -> None:
    till, names = Till(shop), [f"buyer{letter}" for letter in "abcdefghijkl"]
    till.go_to(START)
    sell_live(till, "ann")
    rows = [(f"{name}-{n}", name, START - 60 * n, 10, "paid") for name in names for n in (1, 2)]
    till.send(till.export(rows, START, announces=True))
    # The replay of the journal must come to the same events.
    shop.kill()
    till.start()
    await_totals(shop, {"ann": (1, 1000)} | dict.fromkeys(names, (2, 2000)))
    expect(sorted(event["subject"] for event in till.events() if event["data"]["to"] == "second"), names)


def test_the_zone_and_the_amount_are_corrected_together(shop: Shop) -> None:
    shop.start()
    run(shop, TAXED, "--send --amount Total")
    mapping = shop.folder / "till.mapping"
    mapping.write_text("amount=Total + Tax\n")
    options = f"--mapping {mapping} --zone Asia/Shanghai"
    expect(conflicts(run(shop, TAXED, f"--compare {options}")), ["zone"])
    run(shop, TAXED, f"--send --earlier zone=same {options}")
    await_totals(shop, dict.fromkeys(["c1", "c2", "c3"], (1, 12_000)))
    expect_known(shop, TAXED, options)


def test_the_zone_and_the_grouping_are_corrected_together(shop: Shop) -> None:
    shop.start()
    table = ROWS + "".join(f"{n},2025-03-1{n} 21:11,{amount}.00\n" for n in "345" for amount in (11, 18))
    run(shop, table, "--send --order none")
    for zone, order, wanted in [
        ("America/New_York", "none", ["zone"]),
        ("America/New_York", "customer-day", ["grouping"]),
        ("Asia/Shanghai", "none", ["zone", "grouping"]),
        ("UTC", "customer-day", ["zone", "grouping"]),
        ("Asia/Shanghai", "none", ["zone", "grouping"]),
    ]:
        expect(conflicts(run(shop, table, f"--send --zone {zone} --order {order}")), wanted)
        await_totals(shop, dict.fromkeys("345", (2 if order == "none" else 1, 2900)))


def test_other_headers_zone_and_grouping_raise_a_question(shop: Shop) -> None:
    shop.start()
    rows = "".join(f"{n},2025-03-1{n} 10:07,{amount}.00\n" for n in "345" for amount in (11, 18))
    run(shop, ROWS + rows, "--send --order none")
    table = RECEIPTS + "".join(f"10{n},{n},2025-03-1{n} 10:07,29.00\n" for n in "345")
    unanswered = run(shop, table, "--compare --zone Asia/Tokyo")
    run(shop, table, "--send --zone Asia/Tokyo --earlier grouping=same")
    await_totals(shop, dict.fromkeys("345", (1, 2900)))
    expect(conflicts(unanswered), ["grouping"])


def test_a_receipt_with_another_day_and_amount_is_a_question(shop: Shop) -> None:
    start_with_uploads(shop)
    run(shop, RECEIPTS + "20,ann,2025-03-05 18:19,119.00\n")
    result = run(shop, RECEIPTS + "20,ann,2025-03-14 10:00,55.00\n")
    expect_words(result["report"], "--earlier rewritten=separate", "rfmd undo")
    await_totals(shop, {"ann": (1, 5500)})
    table = RECEIPTS + "20,ann,2025-03-18 11:00,7.00\n"
    answer(Uploader(shop), table, "rewritten", "separate")
    await_totals(shop, {"ann": (2, 6200)})
    expect_known(shop, table)


def test_a_file_that_is_missing_as_a_whole_can_be_cancelled(shop: Shop) -> None:
    shop.start()
    run(shop, RECEIPTS + "102,ann,2025-03-14,1.00\n103,bo,2025-03-14,2.00\n")
    table = RECEIPTS + "101,ann,2025-03-13,10.00\n104,bo,2025-03-15,20.00\n"
    result = run(shop, table)
    expect_words(result["report"], "102 of ann", "103 of bo", "--earlier missing-files=cancel")
    await_totals(shop, {"ann": (2, 1100), "bo": (2, 2200)})
    run(shop, table, f"--send --answer {result['missing_files']['answers_to_cancel'][0]}")
    await_totals(shop, {"ann": (1, 1000), "bo": (1, 2000)})


def test_the_latest_sent_reading_counts(shop: Shop) -> None:
    start_with_uploads(shop)
    mei, export = Uploader(shop), shop.folder / "till.csv"
    mei.send(mei.read(mei.store({"week.csv": TAXED}), ["amount=Total"]))
    for table in TAXED, TAXED.replace("\n10", "\n20").replace("03-1", "03-2"):
        export.write_text(table)
        shop.rfmd(f"import {export} --amount 'Total + Tax' --send")
    await_totals(shop, dict.fromkeys(["c1", "c2", "c3"], (2, 24_000)))
    upload = mei.read(mei.store({"week.csv": TAXED}))
    expect(counts(upload["result"])[2], (3, "360.00"))
    mei.send(mei.read(upload, ["amount=Total"]))
    assert "amount=Total" in mei.read(mei.store({"week.csv": TAXED}))["answers"]


def test_a_week_is_known_although_older_orders_have_its_numbers(shop: Shop) -> None:
    shop.start(dimensions=["product"], identity={}, erasure={"within": "30d"})
    older = [(f"2026-{3 + n % 8:02}-{13 + n % 15}", 100 + n, f"f{n % 20}", "Cup", 10 + n) for n in range(80)]
    week = [(f"2026-12-{13 + n % 5}", 300 + n, f"f{n % 20}", "Cup", 10 + n) for n in range(20)]
    # The number returns for another buyer and for the same one in turn.
    for n, day in enumerate(["2025-02-14"] * 2 + ["2026-06-14"] * 2 + ["2026-11-24"] * 2 + ["2026-12-15"]):
        older.append((day, 900 + n, f"a{n}", "Tray", 7))
        week.append(("2026-12-15", 900 + n, f"a{n}" if n % 2 else f"b{n}", "Pot", 1000 * 2**n))

    def table(rows: list[tuple]) -> str:
        return ITEMS + "".join(f"{n},{who},{day},{item},1,{price}.00\n" for day, n, who, item, price in sorted(rows))

    run(shop, table(older + week))
    result = run(shop, table(week))
    expect((counts(result), conflicts(result)), ([(0, "0.00"), (0, "0.00"), (27, "127390.00")], []))
    totals: dict[str, tuple[int, int]] = {}
    for _, _, buyer, _, price in older + week:
        orders, cents = totals.get(buyer, (0, 0))
        totals[buyer] = (orders + 1, cents + 100 * price)
    await_intake(shop)
    await_totals(shop, totals)


def test_another_time_column_repeats_no_sale_and_no_refund(shop: Shop) -> None:
    shop.start()
    sales = [(7, 13, "09:07", 30), (7, 13, "16:41", 30), (8, 13, "10:15", 20), (9, 14, "18:22", 25),
             (8, 14, "11:03", -5), (9, 14, "19:10", 4)]
    rows = [f"{name},2025-03-{day},2025-03-{day} {time},{amount}.00\n" for name, day, time, amount in sales]
    header = "Customer ID,date,datetime,Amount\n"
    run(shop, header + "".join(rows[:-1]), "--send --zone Asia/Tokyo")
    for column in "datetime", "date":
        table, options = header + "".join(rows), f"--zone Asia/Tokyo --time {column}"
        expect(conflicts(run(shop, table, f"--send {options}")), ["zone"])
        expect_known(shop, table, options)
        await_totals(shop, {"7": (2, 6000), "8": (1, 1500), "9": (2, 2900)})
