"""A SQL source reads each type of column rightly, and a bad row harms no other, on PostgreSQL and MariaDB."""

import datetime
import itertools
import json
import time
import zoneinfo

from served_shop import Shop, expect, expect_words
from silence import HOUR
from sql_pull import await_order_time, delete_the_pollers_file
from sql_till import (
    SQLTill,
    insertion,
    literal,
    on_both_servers,
    select_list,
)


def utc_offset(zone: str, seconds: float) -> float:
    return datetime.datetime.fromtimestamp(seconds, zoneinfo.ZoneInfo(zone)).utcoffset().total_seconds()


@on_both_servers
def test_times(shop: Shop, till: SQLTill) -> None:
    """Only a poll can find the second sale of each case, because a reread comes only after the history."""
    database, since = till.database, till.database.parameter
    database.create_table("sales", (
        f"id INT, moment {database.instant_type}, wall {database.local_time_type}, utc {database.local_time_type}, "
        "seconds BIGINT"))
    epoch = till.choose(postgres="extract(epoch FROM $1)", mysql="UNIX_TIMESTAMP(?)")

    def pull(column: str, zone: str, first_card: int) -> None:
        rereads = till.rereads()
        till.reload(zone=zone, query=(
            f"SELECT id AS order_id, id AS customer_id, 5 AS amount, 'paid' AS status, {column} AS occurred_at "
            f"FROM sales WHERE id >= {first_card} AND {column} >= {epoch if column == 'seconds' else since}"))
        shop.wait_for("the reread that confirms the history", lambda: till.rereads() > rereads)

    def sell(card: int, zone: str, seconds: int) -> None:
        utc, wall = literal(seconds), literal(seconds + utc_offset(zone, seconds))
        database.run(f"INSERT INTO sales VALUES ({card}, {utc}, {wall}, {utc}, {seconds})")

    till.start()
    till.check()
    summer = int(datetime.datetime(2024, 7, 1, 10, tzinfo=datetime.UTC).timestamp())
    # A query that returns none of the known orders would look as if it had renamed them.
    sell(till.ledger[0].id, "UTC", summer)
    cases = itertools.product(["Europe/Berlin", "America/New_York"], ["moment", "wall", "seconds"])
    for number, (zone, column) in enumerate(cases, start=1):
        card = 10 * number
        # With the time of the previous case, the sale would look like that one under a new id.
        sell(card, zone, summer + card)
        pull(column, zone, card)
        await_order_time(shop, card, summer + card)
        sell(card + 1, zone, int(time.time()))
        shop.wait_for(f"a new sale by {column} in {zone}", lambda card=card: str(card + 1) in shop.totals())

    # A table in UTC under the wrong zone still yields its new rows, and the right zone then moves them.
    sell(90, "UTC", summer)
    pull("utc", "Europe/Berlin", 90)
    await_order_time(shop, 90, summer - 2 * HOUR)
    sell(91, "UTC", sold := int(time.time()))
    shop.wait_for("the new sale", lambda: "91" in shop.totals())
    pull("utc", "UTC", 90)
    await_order_time(shop, 91, sold)


@on_both_servers
def test_a_column_with_only_a_day(shop: Shop, till: SQLTill) -> None:
    """No reread is due, so only a poll can find today's sale."""
    day = "CAST(sold AS DATE)"
    till.sell([1], days_ago=3)
    columns = select_list(occurred_at=day, updated_at=day)
    till.start(query=f"SELECT {columns} FROM receipts WHERE {day} >= {till.database.parameter}")
    till.check()
    expect(till.rereads(), 0)


@on_both_servers
def test_types(shop: Shop, till: SQLTill) -> None:
    till.note(7, days_ago=3).id = 2**63 - 1
    till.database.run(insertion(till.ledger))
    token = "00ff7c9e667942e5944be07fc1f90ae7"
    columns = {"greeting": "'\"Hi\" 🎁'", "remark": "REPEAT('é', 50000)", "nothing_here": "NULL"} | till.choose(
        postgres={
            "town": "'Köln'", "product": "json_build_array('Tea', 'Cup')", "marketing": "FALSE",
            "token": f"replace('{token}'::uuid::text, '-', '')", "updated_at": "timestamp '0001-01-01'"},
        mysql={
            "town": "CONVERT('Köln' USING latin1)", "product": "JSON_ARRAY('Tea', 'Cup')", "marketing": "b'0' + 0",
            "token": f"LOWER(HEX(x'{token}'))", "updated_at": "CAST('0000-00-00' AS DATETIME)"})
    shop.configure(attributes={"marketing": "consent"}, dimensions=["product"])
    till.start(query=till.query(**columns) + "; -- with a comment")
    till.check()
    wanted = {
        "order_id": "9223372036854775807", "greeting": '"Hi" 🎁', "remark": "é" * 50_000, "town": "Köln",
        "product": ["Tea", "Cup"], "token": token, "updated_at": None, "nothing_here": None}
    record = till.read_topic()[0]
    expect({name: record.get(name) for name in wanted}, wanted)
    expect_words(shop.rfmd("query --json 'customer.marketing == false'"), '"customer_id":"7"')


@on_both_servers
def test_a_bad_row_is_one_dead_letter(shop: Shop, till: SQLTill) -> None:
    till.start(query=till.query(order_id="NULLIF(id, 0)"), reread="1s")
    till.check()
    faults = ["total = -5", "total = 12.505", "state = NULL", "state = 'layaway'", "id = 0"]
    receipts = [till.note(card) for card in range(1, len(faults) + 1)]
    updates = (f"UPDATE receipts SET {fault} WHERE card = {card}" for card, fault in enumerate(faults, start=1))
    till.database.run(f"BEGIN; {insertion(receipts)}; {'; '.join(updates)}; COMMIT")
    till.await_rereads()
    till.await_polls(3)
    letters = [json.loads(line)["message"] for line in shop.rfmd("dlq list --json").splitlines()]
    assert len(letters) == len(faults), letters
    expect_words(" ".join(letters), "an amount of 0 or more", "let the query return", "layaway", "order_id")
    till.edit(receipts)
    till.check()


@on_both_servers
def test_only_new_bad_rows_make_the_source_unreadable(shop: Shop, till: SQLTill) -> None:
    def expect_a_harmless_reread() -> None:
        shop.wait_for("the reread", till.rereads)
        till.await_polls()
        assert "unreadable" not in till.health(), till.health()

    till.sell([1, 2, 3], days_ago=30, state="layaway")
    # These are within the overlap, so a poll writes them again before the reread does.
    till.sell([4, 5, 6], days_ago=0.01, state="layaway")
    till.start()
    till.await_polls()
    till.reload(query=till.query("card > 0"))
    expect_a_harmless_reread()
    shop.stop()
    delete_the_pollers_file(shop)
    shop.start()
    expect_a_harmless_reread()
    till.sell([7, 8, 9], state="layaway")
    shop.wait_for("the problem", lambda: "unreadable" in till.health())
