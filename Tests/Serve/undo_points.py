"""Checks which import an undo takes back, when it begins, and what it says about lost records."""

import contextlib
import sqlite3
import time

from host import query_log
from preload import build_library
from served_shop import Shop, expect, expect_words
from silence import HOUR, instant
from wrong_files import KNOWN, await_totals, matching, open_shop, send, table, undo, upload_wrong_file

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
    manager, text = open_shop(shop, destinations=[]), table(*LARGE * 3)
    manager.confirm(manager.read(manager.store({"wrong.csv": text})))
    requests = "SELECT 1 FROM partitions WHERE topic = 'rfm.requests' AND next > 0"
    shop.wait_for("the first records", lambda: query_log(shop.data, requests), every=0.002)
    shop.kill()
    shop.start()
    send(shop, text, "--earlier missing=cancel")
    undo(shop)
    expect(shop.totals(), shop.ledger.totals())
