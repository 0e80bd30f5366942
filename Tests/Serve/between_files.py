"""Maintains or kills a shop that lives on files. That warns of nobody, and the next file still finds who is overdue."""

import contextlib
import json
import shutil
import sqlite3
from collections.abc import Callable

from host import query_log
from imports import expire
from served_shop import Shop, expect
from silence import DAY, HOUR, START, instant
from till import Till

END = START + 21 * DAY
# Each becomes overdue after 10 days: Old before the first file ends, Ann and Ben after it, and Cy after the second.
FIRST = [("old", -15), ("ann", -8), ("ben", -8), ("cy", -1), ("regular", 0)]
SECOND = [("ann", 3), ("regular", 7)]
WIN_BACK = ["rfm.action.due.v1", "rfm.churn.warning.raised.v1"]


def export(till: Till, orders: list[tuple[str, int]], today: int) -> str:
    rows = [(f"{name}/{day}", name, END + day * DAY, 10, "paid") for name, day in orders]
    return till.export(rows, END + today * DAY, announces=True)


def warnings_and_actions(till: Till) -> list[tuple[str, str]]:
    return sorted((each["subject"], each["type"]) for each in till.events() if each["type"] in WIN_BACK)


def await_win_backs(till: Till, *names: str) -> None:
    wanted = [(name, kind) for name in sorted(names) for kind in WIN_BACK]
    till.shop.wait_for("the win-backs", lambda: len(warnings_and_actions(till)) >= len(wanted))
    expect(warnings_and_actions(till), wanted)


def open_shop(shop: Shop, orders: list[tuple[str, int]]) -> Till:
    till = Till(
        shop, contact={"wait_for_orders": True}, emit_from="first-start",
        backup={"folder": str(shop.folder / "backups")}, warnings=[{"name": "silent", "when": "since_order > 10d"}],
        playbooks=[{"name": "win_back", "trigger": {"warning": "silent"}, "holdout": "0%"}])
    till.go_to(END + DAY)
    till.send(export(till, orders, today=1))
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(orders))
    return till


def maintain(shop: Shop, chore: Callable[[], object]) -> Till:
    """By the clock, Ann and Ben are overdue at the time of the chore."""
    till = open_shop(shop, FIRST)
    till.go_to(END + 5 * DAY)
    chore()
    if shop.service.process.poll() is not None:
        till.start()
    till.go_to(END + 5 * DAY + 2 * HOUR)
    expect(warnings_and_actions(till), [])
    return till


def check_next_file(till: Till) -> None:
    till.go_to(END + 8 * DAY)
    till.send(export(till, SECOND, today=8))
    till.go_to(END + 13 * DAY)
    await_win_backs(till, "ben")


def test_a_restart(shop: Shop) -> None:
    check_next_file(maintain(shop, shop.stop))


def restore(shop: Shop) -> None:
    shop.rfmd("backup --scheduled")
    if shop.service.process.poll() is None:
        shop.stop()
    shop.data.rename(shop.folder / "lost")
    shop.rfmd("restore --yes")
    shop.launch()
    shop.await_log("code=actions_paused")
    shop.await_ready()
    shop.rfmd("resume --yes")


def test_a_restore(shop: Shop) -> None:
    check_next_file(maintain(shop, lambda: restore(shop)))


def tier_changes(till: Till) -> list[str]:
    return sorted(each["subject"] for each in till.events() if each["type"] == "rfm.tier.changed.v1")


def test_a_restore_announces_two_unread_files_that_end_at_the_same_time(shop: Shop) -> None:
    till = open_shop(shop, FIRST)
    till.go_to(END + 2 * DAY)
    shop.stop()
    for name in ("dan", "eve"):
        shop.rfmd(export(till, [(name, 1)], today=2))
    restore(shop)
    shop.wait_for("the tier changes", lambda: tier_changes(till) == ["dan", "eve"])


def test_a_restore_announces_a_file_that_only_the_intake_has_read(shop: Shop) -> None:
    till = open_shop(shop, FIRST)
    till.go_to(END + 8 * DAY)
    shop.stop()
    others = "topic NOT IN ('rfm.requests', 'rfm.events', 'rfm.intake')"
    ends = query_log(till.shop.data, f"SELECT id, next FROM partitions WHERE {others}")
    shutil.copytree(shop.data / "snapshots", shop.folder / "snapshots")
    till.start()
    till.send(export(till, SECOND, today=8))
    shop.stop()
    # The shards return to where they were before the file.
    shutil.rmtree(shop.data / "snapshots")
    (shop.folder / "snapshots").rename(shop.data / "snapshots")
    with contextlib.closing(sqlite3.connect(shop.data / "log.db")) as database, database:
        for partition, end in ends:
            database.execute("DELETE FROM batches WHERE id >> 44 = ? AND id >= ?", [partition, (partition << 44) + end])
            database.execute("UPDATE partitions SET next = ? WHERE id = ?", [end, partition])
    restore(shop)
    shop.wait_for("the lag", till.is_idle)
    till.go_to(END + 13 * DAY)
    await_win_backs(till, "ben")


def test_a_stray_row_of_today_warns_of_nobody(shop: Shop) -> None:
    till = open_shop(shop, FIRST)
    till.go_to(END + 20 * DAY)
    till.send(export(till, [("ann", 1), ("regular", 2), ("regular", 3), ("test", 20)], today=20))
    till.go_to(END + 21 * DAY)
    # Only Ben was overdue at the file's real end, which is too long ago for a win-back.
    expect(warnings_and_actions(till), [("ben", "rfm.churn.warning.raised.v1")])


def test_a_recount_after_the_inputs_have_expired(shop: Shop) -> None:
    def recount() -> None:
        shop.stop()
        expire(shop, "rfm.requests", "rfm.events")
        shop.rfmd("recount --keep-orders")

    check_next_file(maintain(shop, recount))


def test_a_recount_that_reads_the_file_again(shop: Shop) -> None:
    def recount() -> None:
        shop.stop()
        shop.rfmd("recount --keep-orders")

    check_next_file(maintain(shop, recount))


def test_after_a_source_is_added_the_time_follows_the_clock(shop: Shop) -> None:
    till = maintain(shop, lambda: shop.rfmd("add source woocommerce"))
    till.go_to(END + 9 * DAY + 2 * HOUR)
    await_win_backs(till, "cy")


def test_an_old_order_in_an_input_does_not_start_the_clock(shop: Shop) -> None:
    till = open_shop(shop, FIRST)
    till.go_to(END + 20 * DAY)
    for name, day, stands_still in ("forgotten", 1, True), ("recent", 19, False):
        order = {"type": "purchase", "event_id": name, "customer_id": name, "order_id": name, "amount": "10"}
        (path := shop.folder / "order.ndjson").write_text(json.dumps(order | {"occurred_at": instant(END + day * DAY)}))
        shop.rfmd(f"topic append shop.events < {path}")
        shop.wait_for("the order", lambda name=name: name in shop.totals() and till.is_idle())
        shop.stop()
        till.start()
        shop.wait_for("the lag", till.is_idle)
        expect("wait for the next file" in shop.rfmd("status", None), stands_still)


def test_the_file_that_confirms_a_leap_moves_the_time(shop: Shop) -> None:
    till = open_shop(shop, [("ann", -1), ("regular", 0)])
    shop.stop()
    shop.clock.set(END + 36 * DAY)
    shop.start()
    till.send(export(till, [("regular", day) for day in range(7, 36, 7)], today=36))
    shop.wait_for("the warning", lambda: ("ann", "rfm.churn.warning.raised.v1") in warnings_and_actions(till))


def drop_last_batch(shop: Shop) -> None:
    """Leaves `rfm.requests` as an import does that is killed before its last commit."""
    with contextlib.closing(sqlite3.connect(shop.data / "log.db")) as database, database:
        [(partition,)] = database.execute("SELECT id FROM partitions WHERE topic = 'rfm.requests'")
        *_, (kept,), (last,) = database.execute("SELECT id FROM batches WHERE id >> 44 = ? ORDER BY id", [partition])
        database.execute("DELETE FROM batches WHERE id = ?", [last])
        database.execute("UPDATE partitions SET next = ? WHERE id = ?", [kept % 2**44 + 1, partition])


def test_a_file_that_breaks_off_and_is_sent_again(shop: Shop) -> None:
    """Ann's order comes last, so a shop that took the first part for the whole file would warn of her."""
    till = open_shop(shop, FIRST)
    newcomers = [f"new{number}" for number in range(300)]
    command = export(till, [(name, 3) for name in newcomers] + [("ann", 6), ("regular", 7)], today=8)
    till.go_to(END + 8 * DAY)
    shop.stop()
    shop.rfmd(command)
    drop_last_batch(shop)
    till.start()
    shop.wait_for("the first part", lambda: "new0" in shop.totals() and till.is_idle())
    shop.kill()
    till.go_to(END + 9 * DAY)
    shop.wait_for("Ann", lambda: "ann" in shop.totals())
    expect(shop.totals()["ann"], (1, 1_000))
    till.send(command)
    till.go_to(END + 10 * DAY)
    await_win_backs(till, "ben")
    # Each order moves its customer up one rung.
    expect(tier_changes(till), sorted([*newcomers, "ann", "regular"]))


def test_a_first_file_that_breaks_off_is_silent_when_it_is_sent_again(shop: Shop) -> None:
    till = Till(shop, contact={"wait_for_orders": True}, emit_from="first-start")
    till.go_to(END + DAY)
    command = export(till, [(f"old{number}", -1) for number in range(300)] + [("regular", 0)], today=1)
    shop.stop()
    shop.rfmd(command)
    drop_last_batch(shop)
    till.start()
    shop.wait_for("the first part", lambda: "old0" in shop.totals() and till.is_idle())
    expect("regular" in shop.totals(), False)
    till.send(command)
    shop.wait_for("the rest", lambda: "regular" in shop.totals())
    expect(till.events(), [])
