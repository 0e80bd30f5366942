"""Pulls a till's receipts from real PostgreSQL and MariaDB servers, and compares rfmd with the till's ledger."""

import dataclasses
import os
import random
import time
from pathlib import Path

from imports import expire
from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR, actions, cockpit, instant
from sql_till import (
    CHECK_THE_CONNECTION,
    TOPIC,
    Receipt,
    SQLTill,
    deletion,
    insertion,
    literal,
    on_both_servers,
    select_list,
)

# Counting


def interrupt_the_history(shop: Shop, till: SQLTill) -> None:
    """Kills rfmd and then the server, each in the middle of the result, and after rfmd's first batch."""
    database = till.database
    with database.closed_gate():
        till.start(query=till.gated_query(till.ledger[-1]))
        shop.wait_for("the first batch", lambda: till.written() and database.sessions_at_gate())
        shop.kill()
        abandoned = database.sessions_at_gate()
        shop.start()
        shop.wait_for("the second attempt", lambda: database.sessions_at_gate() - abandoned)
        database.crash()
    till.await_failure(CHECK_THE_CONNECTION)
    database.start()


def trade(till: SQLTill, receipts: list[Receipt], choices: random.Random) -> None:
    """The few receipts are edited again and again, often within one second."""
    for state in "paid", "unpaid":
        receipts += till.sell(choices.sample(range(1, 320), 3), state=state)
    refunds = [{"refunded": cents} for cents in (900, 250, 0)]
    states = [{"state": state} for state in ("voided", "unpaid", "paid")]
    for change in [*refunds, *states, {"card": None}, {"card": choices.randrange(1, 320)}]:
        till.edit(choices.sample(receipts, 6), **change)


@on_both_servers
def test_the_pull_equals_the_ledger(shop: Shop, till: SQLTill) -> None:
    choices, database = random.Random(int(os.environ.get("RFMD_TEST_SEED", 1))), till.database
    history = [till.note(choices.randrange(1, 300), choices.uniform(2, 300)) for _ in range(12_000)]
    database.run(insertion(history))
    interrupt_the_history(shop, till)
    till.check()
    # Archived rows keep counting.
    database.run(deletion(history[500:]))
    edited = history[:15]
    for crash, start in [(shop.kill, shop.start), (database.crash, database.start)] * 2:
        trade(till, edited, choices)
        crash()
        start()
        trade(till, edited, choices)
        till.check()
    with database.session() as run:
        run(f"BEGIN; {insertion([till.note(7)])}")
        till.await_polls(3)
        run("COMMIT")
    till.check()


@on_both_servers
def test_the_latest_row_decides(shop: Shop, till: SQLTill) -> None:
    unpaid, walk_in, voided = receipts = till.sell([1, 2, 3], days_ago=30)
    till.edit([walk_in], silently=True, card=None)
    till.start(query=till.query(customer_id="COALESCE(card, 99999)"))
    till.await_totals(till.totals() | {"99999": (1, walk_in.cents)})
    shop.stop()
    delete_the_pollers_file(shop)
    till.edit([unpaid], state="unpaid")
    till.edit([voided], state="voided", cents=-voided.cents)
    till.start(query=till.query())
    till.check()
    till.edit(receipts, state="paid", card=1, cents=2_500)
    till.check()


@on_both_servers
def test_a_reread_writes_only_silent_edits(shop: Shop, till: SQLTill) -> None:
    receipts = till.sell([1, 2, 3, 4, 5] * 2, days_ago=30)
    till.edit(receipts[:1], silently=True, refunded=500)
    # As with a SUM, a deleted refund leaves NULL.
    till.start(query=till.query(returned="NULLIF(refunded, 0)"), reread="1s")
    till.check()
    shop.rfmd("erase 5 --yes")
    till.erased_cards.add(5)
    till.await_rereads()
    before = till.written()
    changes = [{"refunded": 0}, {"cents": 77_700}, {"state": "voided"}, {"card": 6}, {"cents": 55_500}]
    for receipt, change in zip(receipts[:5], changes, strict=True):
        till.edit([receipt], silently=True, **change)
    till.await_rereads(3)
    # The fifth receipt is the erased person's.
    expect(till.written() - before, 4)
    till.check()


@on_both_servers
def test_only_orders_after_the_history_start_actions(shop: Shop, till: SQLTill) -> None:
    def pass_a_minute() -> None:
        shop.clock.skip(60)
        till.await_polls(1)

    shop.use_clock()
    shop.configure(playbooks=[{"name": "thanks", "trigger": {"ladder": "tier", "to": "second"}, "holdout": "0%"}])
    till.sell([1, 1, 2], days_ago=1)
    till.start()
    till.check()
    till.sell([2])
    shop.wait_for("the action", lambda: actions(shop) or pass_a_minute())
    expect({customer for customer, _ in actions(shop)}, {"2"})


@on_both_servers
def test_a_corrected_query_keeps_the_cursor(shop: Shop, till: SQLTill) -> None:
    shop.configure(destinations=[shop.destination("crm", shop.crm)])
    till.sell([1, 2], days_ago=30)
    till.start(query=till.query("card <> 2"))
    till.await_polls()
    till.database.run("ALTER TABLE receipts RENAME COLUMN total TO gross")
    till.await_failure("correct the query")
    till.sell([3])
    # The sale during the outage is live, and the old row that the new query adds is backfill.
    till.reload(query=till.query(amount="gross"))
    till.check()
    latest = str(till.ledger[-1].card)
    shop.wait_for("the latest event", lambda: {("3", "first"), (latest, "first")} <= set(shop.crm.moves()))
    expect({customer for customer, _ in shop.crm.moves()}, {"3", latest})


@on_both_servers
def test_an_archive_counts_once_and_outlives_a_recount(shop: Shop, till: SQLTill) -> None:
    archive = [till.note(card, days_ago=200 + card) for card in (1, 2, 3)]
    pulled = till.sell([1, 2, 4], days_ago=30)
    till.start()
    till.await_polls()
    expect_words(till.send_export(archive + pulled, "--shop till", status=1), "nothing was sent", "could count twice")
    till.send_export(archive, "--shop till")
    till.check()
    till.database.run(deletion(pulled[:2]))
    shop.stop()
    expire(shop, TOPIC, "rfm.requests", "rfm.events")
    expect_words(shop.rfmd("recount", status=1), "--keep-orders")
    shop.rfmd("recount --keep-orders")
    till.edit(pulled[2:], refunded=300)
    till.start(reread="1s")
    till.await_rereads()
    till.check()


def delete_the_pollers_file(shop: Shop) -> None:
    files = list(shop.data.glob(f"snapshots/.*-pull-{TOPIC}.db*"))
    assert files, "the poller has no file"
    for file in files:
        file.unlink()


@on_both_servers
def test_a_lost_file_doubles_no_rolled_up_order(shop: Shop, till: SQLTill) -> None:
    old = till.sell([1, 2], days_ago=480) + till.sell([1, 2], days_ago=460)
    shop.use_clock()
    shop.clock.set(int(time.time()) - 450 * DAY)
    shop.start()
    # The export has the wrong zone, so each customer's last row lies just outside their rolled-up range.
    till.send_export(dataclasses.replace(receipt, sold=receipt.sold - 2 * HOUR) for receipt in old)
    till.await_totals(till.totals())
    shop.stop()
    shop.clock.set(int(time.time()))
    shop.rfmd("resume --clock-is-right --yes")
    shop.start()
    till.send_export(till.sell([1, 2], days_ago=0.1))
    till.await_totals(till.totals())
    shop.stop()
    # Only a rolled-up order ignores this, so the ledger also shows that the test has reached its case.
    till.database.run(f"UPDATE receipts SET total = 999 WHERE id = {old[0].id}")
    till.start()
    till.check()
    shop.stop()
    before = till.written()
    delete_the_pollers_file(shop)
    shop.start()
    shop.wait_for("the reread", till.rereads)
    assert till.written() >= before + len(till.ledger), "the reread has not written every order"
    till.check()
    # Without the parameter, a poll writes every order before the reread can.
    rereads = till.rereads()
    till.reload(query=f"SELECT {select_list()} FROM receipts")
    shop.wait_for("the next reread", lambda: till.rereads() > rereads)
    till.check()


# Edits of a running pull


def await_order_time(shop: Shop, card: int, seconds: float) -> None:
    wanted, path = instant(seconds)[:19], f"customers/{card}"
    shop.wait_for(f"an order of {card} at {wanted}", lambda: wanted in (cockpit(shop, path).get("last_order") or ""))


def reload_and_reread(till: SQLTill, **changes: object) -> None:
    before = till.rereads()
    till.reload(**changes)
    till.shop.wait_for("the reread that confirms the history", lambda: till.rereads() > before)


@on_both_servers
def test_changed_ids_stop_the_pull(shop: Shop, till: SQLTill) -> None:
    till.sell([1], days_ago=30)
    till.start()
    till.await_polls()
    till.reload(query=till.query(order_id="CONCAT('T1-', id)"))
    till.await_failure("'1001' to 'T1-1001'")
    expect_words(shop.rfmd("status"), "would count twice", "fix what stops the pull")
    till.input["prefix"] = "T1-"
    till.reload(query=till.query())
    till.await_failure("the input's prefix")
    expect(till.written(), 1)
    del till.input["prefix"]
    till.reload()
    till.check()
    shop.stop()
    till.input["prefix"] = "T1-"
    till.configure()
    shop.rfmd("recount --accept-loss")
    till.sell([2])
    shop.start()
    till.await_totals(till.totals("T1-"))


@on_both_servers
def test_changed_ids_with_other_times_stop_the_pull(_shop: Shop, till: SQLTill) -> None:
    till.sell([1], days_ago=30)
    till.start()
    till.await_polls()
    till.reload(query=till.query(order_id="CONCAT('T1-', id)", occurred_at="sold + INTERVAL '2' HOUR"))
    till.await_failure("'1001' to 'T1-1001'")
    expect(till.written(), 1)
    till.reload(query=till.query())
    till.check()


@on_both_servers
def test_overlapping_ids_stop_the_pull(shop: Shop, till: SQLTill) -> None:
    till.database.run(insertion([till.note(card, days_ago=101 - card) for card in range(1, 101)]))
    till.start()
    till.check()
    written = till.written()
    till.reload(query=till.query(order_id="id + 30"))
    till.await_failure("have become other orders", "--old-orders drop")
    expect(till.written(), written)
    expect_words(shop.rfmd("resume --old-orders keep --yes", 1), "no answer to that")
    # Another zone moves every order too, but is no reason to ask.
    local = till.choose(postgres="CAST(sold AT TIME ZONE 'UTC' AS CHAR(19))", mysql="CAST(sold AS DATETIME)")
    for zone in "UTC", "Asia/Tokyo":
        reload_and_reread(till, query=till.query(occurred_at=local), zone=zone)
    till.reload(query=till.query(occurred_at="sold - INTERVAL '3' DAY"), zone="UTC")
    till.await_failure("have become other orders")
    shop.rfmd("resume --old-orders drop --yes")
    await_order_time(shop, 1, till.ledger[0].sold - 3 * DAY)
    till.check()


@on_both_servers
def test_a_till_that_reuses_its_numbers_stops_the_pull(_shop: Shop, till: SQLTill) -> None:
    till.database.run(insertion([till.note(card, days_ago=40 - card) for card in range(1, 31)]))
    till.start()
    till.check()
    till.edit(till.ledger[5:6], sold=time.time())
    till.check()
    written = till.written()
    till.database.run(f"DELETE FROM receipts; {insertion([Receipt(1_001, 99, 500, time.time(), time.time())])}")
    till.await_failure("'1001', have become other orders")
    expect(till.written(), written)


@on_both_servers
def test_ids_that_change_in_the_table_stop_the_pull(_shop: Shop, till: SQLTill) -> None:
    till.database.run(insertion([till.note(card, days_ago=90 - 2 * card) for card in range(1, 31)]))
    till.start(query=f"SELECT {select_list()} FROM receipts")
    till.check()
    written = till.written()
    till.database.run("UPDATE receipts SET id = id + 5000")
    till.await_failure("so the orders would count twice")
    expect(till.written(), written)


@on_both_servers
def test_a_wider_query_with_only_days_raises_no_question(_shop: Shop, till: SQLTill) -> None:
    receipts, day = till.sell([1, 2, 3], days_ago=9), "CAST(sold AS DATE)"
    till.start(query=till.query("card < 3", occurred_at=day))
    till.await_polls()
    till.database.run(deletion(receipts[:1]))
    reload_and_reread(till, query=till.query(occurred_at=day))
    till.check()


@on_both_servers
def test_a_post_dated_row_counts_when_its_time_has_come(shop: Shop, till: SQLTill) -> None:
    """The query compares only the time of change, so no poll lists the row when it is due."""
    shop.use_clock()
    till.start(query=f"SELECT {select_list()} FROM receipts WHERE changed >= {till.database.parameter}")
    till.check()
    before = till.totals()
    (invoice,) = till.sell([7], days_ago=-0.1)
    till.edit([invoice])
    shop.wait_for("the problem", lambda: f"1 order of '{TOPIC}' ({invoice.id}): the date is in the" in till.health())
    till.database.run(f"UPDATE receipts SET changed = {literal(time.time() - 3 * DAY)} WHERE id = {invoice.id}")
    till.await_totals(before)
    shop.clock.skip(3 * HOUR)
    till.await_totals(till.totals())
    shop.wait_for("the end of the problem", lambda: "orders_not_counted" not in till.health())
    expect(till.read_topic("rfm.dead-letters"), [])


@on_both_servers
def test_a_row_that_leaves_the_query_is_no_problem(shop: Shop, till: SQLTill) -> None:
    (returned,) = till.sell([7], days_ago=30)
    till.edit([returned], silently=True, cents=-500)
    till.start()
    shop.wait_for("the problem", lambda: "an amount of 0 or more" in till.health())
    till.reload(query=till.query("total >= 0"))
    shop.wait_for("the end of the problem", lambda: "orders_not_counted" not in till.health())


@on_both_servers
def test_the_manuals_query_repairs_doubled_orders(shop: Shop, till: SQLTill) -> None:
    manual = (Path(__file__).parents[2] / "docs/orders/sql.md").read_text()
    repair = manual.split("## Changing the order ids")[1].split("```")[1].removeprefix("sql")
    renamed = till.query(order_id="CONCAT('T1-', id)")
    till.sell([1, 2, 2], days_ago=30)
    till.start()
    till.check()
    shop.stop()
    delete_the_pollers_file(shop)
    till.start(query=renamed)
    till.await_failure("the source has changed the order ids")
    shop.rfmd("resume --old-orders keep --yes")
    shop.wait_for("the reread", till.rereads)
    till.await_totals({card: (2 * count, 2 * cents) for card, (count, cents) in till.totals().items()})
    for query in repair, renamed:
        reload_and_reread(till, query=query)
        till.check()
    shop.stop()
    shop.rfmd("recount --accept-loss")
    shop.start()
    till.check()


@on_both_servers
def test_an_edited_mapping_counts_the_rejected_rows(shop: Shop, till: SQLTill) -> None:
    (shipped,) = till.sell([1], days_ago=30, state="shipped")
    till.sell([2], days_ago=30, state="layaway")
    till.sell([3], days_ago=0.001)
    till.start()
    till.await_polls()
    till.input["fields"] = {"status": {"at": "/status", "counts": ["paid", "shipped"]}}
    reload_and_reread(till)
    till.await_polls()
    shipped.state = "paid"
    till.await_totals(till.totals())
    # Each of the two mappings has rejected this row once.
    expect(sum("layaway" in line for line in shop.rfmd("dlq list --json").splitlines()), 2)
    expect(till.read_topic("rfm.tier-changes"), [])
    expect_words(shop.rfmd("status"), "no live order yet")
