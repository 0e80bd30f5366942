"""The machine's clock leaps by months, rightly or wrongly. A customer is lost after 45 days without an order."""

import pathlib
import re

from health import kinds
from host import query_log
from processes import request
from served_shop import Shop, expect, expect_words
from silence import instant

DAY = 86_400
START = 1_740_000_000
NAMES = ["ann", "ben", "cat", "dan", "eve", "fay"]
LADDER = [{"name": "tier", "rungs": [{"name": "active", "when": "recency < 45"}, {"name": "lost"}]}]


def order(shop: Shop, name: str, seconds: int) -> None:
    event = {"type": "purchase", "event_id": name, "occurred_at": instant(seconds), "customer_id": name, "amount": "5"}
    expect(shop.post(event | {"order_id": name}), 200)
    shop.wait_for(f"the order of {name}", lambda: name in shop.totals())


def open_shop(shop: Shop, **settings: object) -> None:
    shop.use_clock()
    shop.clock.set(START)
    shop.start(ladders=LADDER, partitions=3, **settings)
    for name in NAMES:
        order(shop, name, START)


def restart_on(shop: Shop, day: int) -> None:
    shop.stop()
    shop.clock.set(START + day * DAY)
    shop.start()


def lost(shop: Shop) -> list[str]:
    return sorted(name for name, rung in shop.crm.moves() if rung == "lost")


def has_problem(shop: Shop, kind: str) -> bool:
    return kind in (kinds(shop, "operations") or [])


def await_hold(shop: Shop) -> None:
    shop.wait_for("the held leap", lambda: has_problem(shop, "clock_leapt"))
    expect_words(shop.rfmd("status", None), "rfmd resume --clock-is-right")
    shop.wait_for("the sender's report", lambda: "clock_leapt" in request(shop.ports["sender"], "/health")[1])
    expect(request(shop.ports["sender"], "/readyz")[0], 200)


def test_a_wrong_clock_at_a_start_costs_no_customer_and_no_backup(shop: Shop) -> None:
    backups = shop.folder / "backups"
    open_shop(shop, erasure={"within": "30d"}, backup={"folder": str(backups)})
    shop.rfmd("backup")
    earlier = set(backups.iterdir())
    restart_on(shop, 400)
    shop.rfmd("backup")
    assert earlier < set(backups.iterdir()), "a backup was deleted"
    expect([path.name for path in backups.iterdir() if "2025-02" not in path.name], [])
    order(shop, "gus", START + 3 * DAY)
    await_hold(shop)
    restart_on(shop, 4)
    order(shop, "hal", START + 4 * DAY)
    shop.wait_for("the latest event", lambda: ("hal", "active") in shop.crm.moves())
    expect(lost(shop), [])
    assert not has_problem(shop, "clock_leapt") and not has_problem(shop, "state_ahead")


def back_up(shop: Shop, day: int) -> pathlib.Path:
    """Makes a backup of the stopped shop on that day, and returns its file."""
    shop.clock.set(START + day * DAY)
    earlier = set(shop.folder.glob("backups/*"))
    shop.rfmd("backup")
    (file,) = set(shop.folder.glob("backups/*")) - earlier
    return file


def test_a_backup_from_a_hold_outlasts_the_confirmation(shop: Shop) -> None:
    open_shop(shop, erasure={"within": "30d"}, backup={"folder": str(shop.folder / "backups")})
    shop.stop()
    old, held = back_up(shop, 1), back_up(shop, 60)
    shop.rfmd("resume --clock-is-right --yes")
    back_up(shop, 61)
    expect((old.exists(), held.exists()), (False, True))
    back_up(shop, 89)
    assert not held.exists(), "the backup outlasts erasure.within"


def test_a_backup_under_a_wrong_clock_expires_by_the_right_one(shop: Shop) -> None:
    open_shop(shop, erasure={"within": "30d"}, backup={"folder": str(shop.folder / "backups")})
    shop.stop()
    held = back_up(shop, 400)
    back_up(shop, 1)
    assert held.exists(), "the backup was deleted early"
    back_up(shop, 29)
    assert not held.exists(), "the backup outlasts erasure.within"


def test_a_wrong_clock_at_a_start_costs_no_owner_of_an_order(shop: Shop) -> None:
    open_shop(shop, inputs=[{"topic": "shop.events", "fields": {"customer_id": ["/customer_id", {"of": "order"}]}}])
    restart_on(shop, 500)
    order(shop, "gus", START)
    restart_on(shop, 1)
    refund = {"type": "refund", "event_id": "r", "order_id": "ann", "amount": "2", "occurred_at": instant(START + DAY)}
    expect(shop.post(refund), 200)
    shop.wait_for("the refund", lambda: shop.totals().get("ann") == (1, 300))


def test_an_operator_confirms_a_leap_of_a_running_clock(shop: Shop) -> None:
    open_shop(shop)
    shop.clock.set(START + 60 * DAY)
    shop.fast_forward("the leap", lambda: lost(shop) or "clock has leapt" in shop.rfmd("status", None))
    expect(lost(shop), [])
    await_hold(shop)
    expect_words(shop.rfmd("resume --clock-is-right --yes"), "from 2025-02-19", "to 2025-04-20")
    shop.wait_for("the timers", lambda: lost(shop) == NAMES)


def test_one_order_ends_the_hold_of_all_shards(shop: Shop) -> None:
    open_shop(shop)
    restart_on(shop, 60)
    await_hold(shop)
    order(shop, "gus", START + 60 * DAY)
    shop.wait_for("the timers", lambda: lost(shop) == NAMES)


def test_a_click_with_the_new_date_holds_up_no_order(shop: Shop) -> None:
    open_shop(shop, erasure={"within": "30d"})
    restart_on(shop, 400)
    click = {"type": "click", "event_id": "c", "customer_id": "ann", "occurred_at": instant(START + 400 * DAY)}
    expect(shop.post(click), 200)
    purchase = {"type": "purchase", "event_id": "p", "order_id": "p", "amount": "5", "occurred_at": instant(START)}
    expect(shop.post(click | purchase), 200)
    shop.wait_for("the order behind the click", lambda: shop.totals().get("ann") == (2, 1000))
    await_hold(shop)
    restart_on(shop, 1)
    order(shop, "gus", START + DAY)
    shop.wait_for("the latest event", lambda: ("gus", "active") in shop.crm.moves())
    expect(lost(shop), [])
    assert not has_problem(shop, "state_ahead")


def test_a_grant_with_the_new_date_overrides_no_later_refusal(shop: Shop) -> None:
    def say(name: str, day: int, **attributes: object) -> None:
        event = {"type": "profile", "event_id": str(day), "customer_id": name, "attributes": attributes}
        expect(shop.post(event | {"occurred_at": instant(START + day * DAY)}), 200)

    def matches(condition: str) -> bool:
        return '"customer_id":"ann"' in shop.rfmd(f"query --json '{condition}'", None)

    open_shop(shop, identity={}, attributes={"email": "contact", "marketing": "consent"})
    say("ann", -1, email="home@shop.example", marketing=False)
    restart_on(shop, 400)
    # The intake passes an address's grant on to the customers who use that address.
    say("home@shop.example", 400, marketing=True)
    shop.wait_for("the grant", lambda: matches("customer.marketing"))
    order(shop, "home@shop.example", START)
    restart_on(shop, 1)
    say("ann", 1, marketing=False)
    shop.wait_for("the refusal", lambda: matches("customer.marketing == false"))


def test_a_wrong_clock_dates_no_erasure(shop: Shop) -> None:
    open_shop(shop, erasure={"within": "30d"})
    restart_on(shop, 400)
    order(shop, "gus", START)
    expect_words(shop.rfmd("erase ann --yes", 1), "nobody was erased", "--clock-is-right")
    restart_on(shop, 1)
    shop.rfmd("erase ann --yes")
    # After a move, an erasure drops all records up to the latest timestamp that it has stored.
    query = "SELECT bytes FROM batches WHERE id >> 44 IN (SELECT id FROM partitions WHERE topic = 'rfm.erased')"
    stamps = [int(each) for (batch,) in query_log(shop.data, query) for each in re.findall(rb"@=(\d{10})", batch)]
    expect([(each - START) // DAY for each in stamps], [1])


def test_a_quiet_shop_needs_no_confirmation(shop: Shop) -> None:
    open_shop(shop)
    for day in 25, 50:
        restart_on(shop, day)
    shop.wait_for("the timers", lambda: lost(shop) == NAMES)


def test_a_state_ahead_of_the_clock_names_its_repair(shop: Shop) -> None:
    open_shop(shop)
    restart_on(shop, 2)
    order(shop, "gus", START)
    restart_on(shop, 1)
    shop.wait_for("the problem", lambda: has_problem(shop, "state_ahead"))
    expect_words(shop.rfmd("status", None), "rfmd recount --keep-orders")
    shop.stop()
    shop.rfmd("recount --keep-orders --accept-loss")
    shop.start()
    shop.fast_forward("the customers", lambda: "gus" in shop.totals())
    assert not has_problem(shop, "state_ahead")


def test_a_held_leap_leaves_no_lasting_date(shop: Shop) -> None:
    open_shop(shop, backup={"folder": str(shop.folder / "backups")})
    shop.rfmd("backup")
    restart_on(shop, 365)
    await_hold(shop)
    (shop.folder / "orders.csv").write_text("order_id,customer_id,date,amount\n1,gus,2025-02-18,10.00\n")
    shop.rfmd(f"import {shop.folder}/orders.csv --send")
    expect_words(shop.rfmd("undo --yes", status=1), "the clock has leapt")
    shop.stop()
    for repair in "restore --yes", "recount --keep-orders":
        expect_words(shop.rfmd(repair, status=1), "the clock has leapt")
    shop.clock.set(START + 20 * DAY)
    shop.start()
    assert "2026" not in request(shop.ports["receiver"], "/health")[1]
    expect_words(shop.rfmd("undo --yes", status=1), "there is no import to take back")
