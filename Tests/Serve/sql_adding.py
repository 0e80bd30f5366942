"""`rfmd add source postgres` and `rfmd add source mysql` against real servers."""

import dataclasses
import datetime
import os
import pty
import re
import shlex
import subprocess

from adding import send_through_woocommerce
from databases import Postgres, running
from first_start import Terminal
from ledger import Order, now
from processes import TIMEOUT
from served_shop import RFMD, Shop, expect, expect_words
from silence import DAY
from sql_till import SQLTill, on_both_servers


@on_both_servers
def test_add_shows_the_rows_and_asks(shop: Shop, till: SQLTill) -> None:
    sold = datetime.datetime(2025, 3, 2, 9, 15, tzinfo=datetime.UTC).timestamp()
    till.edit(till.sell([7]), sold=sold, cents=8_000, refunded=1_500)
    till.sell([8], state="layaway")
    shop.configure(time={"zone": "Europe/Berlin"})
    before, command = shop.config.read_text(), till.add_command(till.query(curency="'EUR'"))
    for answer, status in ("no", 1), ("yes", 0):
        expect(shop.config.read_text(), before)
        ours, theirs = pty.openpty()
        process = subprocess.Popen(
            [RFMD, *shlex.split(command)], cwd=shop.folder, env=shop.environment,
            preexec_fn=lambda theirs=theirs: os.login_tty(theirs))
        try:
            terminal = Terminal(ours)
            terminal.answer("Enter the database's URL", till.database.url())
            terminal.answer("Add this source?", answer)
            expect(process.wait(TIMEOUT), status)
        finally:
            process.kill()
        expect_words(
            terminal.text, "1001 7 2025-03-02 10:15 80.00 EUR 15.00 EUR counts", "would be rejected",
            "curency (did you mean 'currency'?)", "pull.zone=UTC")
        assert "hush" not in terminal.text + shop.config.read_text()
    expect((shop.folder / "rfmd-till.source-url").stat().st_mode & 0o777, 0o600)
    shop.launch()
    till.check()


@on_both_servers
def test_add_refuses_a_query_that_would_miscount(shop: Shop, till: SQLTill) -> None:
    till.sell([1, 2], days_ago=3)
    till.database.run("ALTER TABLE receipts ADD flag BIT(1)")
    unreadable = till.choose(
        postgres=[{"amount": "total::real"}, {"returned": "refunded::money"}],
        mysql=[{"amount": "CAST(total AS FLOAT)"}, {"order_id": "CAST(id AS BINARY(16))"}, {"marketing": "flag"}])
    unreadable.append({"customer_id": till.choose(postgres="card::real", mysql="CAST(card AS FLOAT)")})
    for columns, phrase in [
        ({"status": None}, "add 'counts' AS status"), ({"AMOUNT": "refunded"}, "two columns named 'amount'"),
        ({"order_id": "1"}, "the order '1' twice"),
        ({"amount": "-total"}, "every row would be rejected"),
        *((columns, "has a type that rfmd cannot read exactly") for columns in unreadable),
    ]:
        expect_words(till.add(query=till.query(**columns), status=1), "nothing was changed", phrase)
    expect_words(till.add(query=till.query("FALSE")), "The query returns no rows yet")


@on_both_servers
def test_add_after_an_import_of_the_same_rows(shop: Shop, till: SQLTill) -> None:
    shop.start()
    till.send_export(till.sell([7, 7, 8], days_ago=3))
    # A live shop beside the till is no reason for a prefix.
    shop.rfmd("add source woocommerce")
    expect_words(till.add(status=64), "--ids same", "--ids own")
    till.add("--ids same")
    till.check()


@on_both_servers
def test_add_beside_an_imported_shop_with_the_same_ids(shop: Shop, till: SQLTill) -> None:
    (receipt,) = till.sell([7], days_ago=3)
    shop.start()
    till.send_export([dataclasses.replace(receipt, cents=500, sold=receipt.sold - 9 * DAY)])
    expect_words(till.add(status=64), "--ids same", "--ids own")
    till.add("--ids own")
    # The web shop gets no prefix when it goes live, because its export has none.
    shop.rfmd("add source woocommerce")
    send_through_woocommerce(shop, Order(2_000, "7", 250, now()))
    till.await_totals(till.totals("till-") | {"7": (2, 750)})


def test_add_to_a_new_shop_with_woocommerce_and_a_postgres_destination(shop: Shop) -> None:
    with running(Postgres) as database:
        till = SQLTill(shop, database)
        (receipt,) = till.sell([7], days_ago=3)
        shop.rfmd("add source woocommerce")
        shop.rfmd(f"add destination postgres --url-file {shop.secret('writer-url', database.url('admin'))['file']}")
        # Both have the default name, and the source's user cannot write the destination's table.
        shop.rfmd(f"{till.add_command().replace('--name till', '')} --url-file {till.pull['url']['file']}")
        shop.launch()
        shop.await_ready()
        send_through_woocommerce(shop, Order(receipt.id - 1, "7", 250, now()))
        till.await_totals(till.totals("postgres-") | {"7": (1, 250)})
        shop.wait_for("the profiles", lambda: database.attempt("SELECT count(*) FROM rfm_profiles").stdout == "2\n")


@on_both_servers
def test_add_points_out_slips_in_the_query(_shop: Shop, till: SQLTill) -> None:
    till.sell([7, 8, 9])
    query = till.query(
        returned=None, refunded="refunded", customer_id=None, customer="card", stage="state",
        email="CASE WHEN card = 7 THEN 'ann@example.org' END")
    expect_words(
        till.add("--set 'fields.status={ at: /stage, counts: [paid] }'", query + " limit 100 -- for now\n"),
        "does not read them: refunded, customer (did you mean 'customer_id'?).",
        "2 of the first 3 orders would be skipped", "Remove the query's LIMIT")
    query = till.query("id > (SELECT 0 LIMIT 1)", stage="state", amount="total + 0.001 * (card - 7)")
    output = till.add("--yes", query + " -- LIMIT 100\n")
    expect_words(output, "round it")
    assert "LIMIT" not in output, output
    assert "its parameter" not in till.add(query=till.query(amount="totl"), status=1)
    expect_words(till.add(query=till.query(till.choose(postgres="sold > ?", mysql="sold > $1")), status=1), "is $1")


@on_both_servers
def test_add_shows_the_case_for_unknown_statuses(shop: Shop, till: SQLTill) -> None:
    shipped = till.sell([1, 2, 2], days_ago=3, state="Shipped")
    till.sell([3], days_ago=3, state="Cancelled")
    till.sell([4], days_ago=3, state="On Hold")
    shop.configure()
    output = till.add("--ids same")
    expect_words(output, "3 of the first 5 orders would be rejected", "Warning: most orders would be rejected")
    # The start writes the file anew, without that source.
    shop.start()
    case = re.search(r"CASE CONCAT.*? END", output, re.S)[0].replace("COLUMN", "state")
    output = till.add("--ids same", till.query(status=case))
    cents = sum(receipt.cents for receipt in shipped)
    expect_words(
        output, "Fetched 5 orders", f"3 orders of 2 customers count: EUR {cents / 100:.2f} after refunds",
        "1 order does not count: cancelled", "1 order does not count: unpaid")


def test_add_says_how_postgres_rounds(shop: Shop) -> None:
    with running(Postgres) as database:
        till = SQLTill(shop, database)
        expect_words(till.add(query=till.query(amount="ROUND(total::real, 2)"), status=1), "total::numeric")
