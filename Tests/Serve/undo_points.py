"""Checks which import an undo takes back, when it begins, and what it says about lost records."""

import contextlib
import sqlite3
import time

from preload import build_library
from served_shop import Shop, expect, expect_words
from silence import HOUR, instant
from wrong_files import KNOWN, await_totals, interrupt_upload, matching, open_shop, send, table, undo, upload_wrong_file

LARGE = [f"stranger-{number % 500}" for number in range(8_000)]


def test_lists_of_refusals_leave_the_offer_and_survive_the_undo(shop: Shop) -> None:
    manager = open_shop(shop, attributes={"email": "contact", "marketing": "consent"})
    header, now = "Customer ID,Email,Marketing\n", int(time.time())
    rows = f"customer-00000,a@mail.example,subscribed\n{KNOWN},b@mail.example,subscribed\n"
    send(shop, header + rows, f"--exported {instant(now - HOUR)} --customers")
    upload_wrong_file(manager)
    offer = manager.call("GET", "")["undo"]
    send(shop, "a@mail.example\n", "--opt-outs")
    send(shop, f"{header}{KNOWN},b@mail.example,unsubscribed\n", f"--exported {instant(now)} --customers")
    expect(manager.call("GET", "")["undo"], offer)
    undo(shop)
    await_totals(shop, shop.ledger.totals())
    expect(matching(shop, "customer.marketing == false"), ["customer-00000", KNOWN])


def test_only_other_answers_make_a_new_import(shop: Shop) -> None:
    manager, text = open_shop(shop), table("stranger")
    send(shop, text)
    offer = manager.call("GET", "")["undo"]
    send(shop, text)
    expect(manager.call("GET", "")["undo"], offer)
    send(shop, text, "--earlier missing=cancel")
    assert manager.call("GET", "")["undo"]["id"] != offer["id"]
    undo(shop)
    expect(shop.totals(), shop.ledger.totals() | {"stranger": (1, 7_000)})


def test_other_answers_continue_an_unfinished_import(shop: Shop) -> None:
    text = interrupt_upload(open_shop(shop, destinations=[]))
    send(shop, text, "--earlier missing=cancel")
    undo(shop)
    expect(shop.totals(), shop.ledger.totals())


def test_an_undo_waits_until_the_import_is_read(shop: Shop) -> None:
    """The request is there before the daemon starts, as after a kill during that wait."""
    open_shop(shop, destinations=[])
    shop.stop()
    send(shop, table(*LARGE))
    (shop.data / "snapshots/undo/request").write_text("rfmd undo")
    shop.start()
    shop.wait_for("the undo", lambda: "code=import_undone" in shop.log or "code=undo_failed" in shop.log)
    assert "code=undo_failed" not in shop.log
    expect(shop.totals(), shop.ledger.totals())


def lose_an_order_during_an_undo(shop: Shop) -> None:
    library = build_library("Tests/Serve/undo_kill.c", shop.folder)
    shop.environment |= {"LD_PRELOAD": library, "RFMD_KILL_AT": "20", "RFMD_KILL_ONLY_CHILD": "1"}
    upload_wrong_file(open_shop(shop))
    shop.sell(1)
    shop.rfmd("undo --yes", status=1)
    shop.kill()
    del shop.environment["RFMD_KILL_AT"]
    with contextlib.closing(sqlite3.connect(shop.data / "log.db")) as log, log:
        log.execute("UPDATE partitions SET first = next WHERE topic = 'shop.events'")


def test_a_resumed_undo_prints_its_losses(shop: Shop) -> None:
    lose_an_order_during_an_undo(shop)
    expect_words(shop.rfmd("undo --yes"), "shop.events: records between", "rfmd resume")


def test_a_resumed_undo_logs_its_losses(shop: Shop) -> None:
    lose_an_order_during_an_undo(shop)
    shop.start()
    expect_words(shop.log, "code=undo_lost_records", "shop.events: records between")


def test_an_undo_loses_no_order_of_an_input_that_was_removed(shop: Shop) -> None:
    open_shop(shop)
    send(shop, table("stranger"))
    before = shop.settings.copy()
    with_till = before | {
        "inputs": before["inputs"] + [{"topic": "till"}],
        "receive": before["receive"] | {"routes": [shop.route | {"topic": "till"}]}}
    shop.configure(**with_till)
    shop.rfmd("reload")
    shop.sell(5)
    await_totals(shop, shop.ledger.totals() | {"stranger": (1, 7_000)})
    shop.stop()
    shop.start(**before)
    expect_words(shop.rfmd("undo --yes", status=1), "the input 'till'", "put that input back")
    shop.stop()
    shop.start(**with_till)
    undo(shop)
    await_totals(shop, shop.ledger.totals())
