"""Sends records that give no event, both through the intake and to an input that the shards read directly."""

import re
import time

from health import await_health
from processes import request
from served_shop import Shop, expect, expect_words
from silence import append, instant, problems, purchase

WITHOUT_EVENTS = "source_without_events"
NOW = int(time.time()) - 60
ORDERS = [purchase(f"c{number}", NOW) for number in range(100)]
FOREIGN = [order | {"type": "order_placed"} for order in ORDERS]


def inputs(**keys: object) -> list[dict]:
    """The receiver needs an input of the intake, which gets no records here."""
    return [{"topic": "shop.events"} | keys, {"topic": "shop.webhooks", "intake": True}]


def start(shop: Shop, is_direct: bool, **keys: object) -> None:
    shop.timeout = 60
    if is_direct:
        shop.settings.pop("identity", None)
    shop.route["topic"] = "shop.webhooks"
    shop.start(inputs=inputs(**keys), partitions=3, workers=2, destinations=[])


def read(shop: Shop, events: list[dict]) -> None:
    """Returns once the status counts these records."""
    name = "rfmd_intake_records_total" if "identity" in shop.settings else "rfmd_records_total"

    def count() -> int:
        return sum(map(int, re.findall(rf"(?m)^{name}{{.*}} (\d+)", request(shop.ports["daemon"], "/metrics")[1])))

    goal = count() + len(events)
    append(shop, events)
    shop.wait_for("the records to be read", lambda: count() >= goal)


def recount_what_matched_no_event(shop: Shop, is_direct: bool) -> None:
    start(shop, is_direct)
    # These neither count nor end the run. With `identity`, a profile is an event.
    left_out = [{"type": "order", "status": "pending"}, {"type": "feedback", "feedback": "opened", "campaign": "x"}]
    left_out += [{"type": "profile"}] * is_direct
    read(shop, FOREIGN[:99] + [order | kind for order in ORDERS for kind in left_out])
    expect(problems(shop), [])
    read(shop, FOREIGN[99:])
    await_health(shop, WITHOUT_EVENTS, "'shop.events' gave no event", "rfmd recount --keep-orders")
    shop.rfmd("status --check", status=1)
    shop.await_log("code=intake_no_events topic=shop.events records=100")
    shop.stop()
    start(shop, is_direct)
    await_health(shop, WITHOUT_EVENTS)
    shop.stop()
    shop.configure(inputs=inputs(kind={"purchase": ["order_placed"]}))
    shop.rfmd("recount --keep-orders")
    shop.start()
    shop.wait_for("the customers", lambda: shop.totals() == {f"c{number}": (1, 1000) for number in range(100)})
    await_health(shop, None)


def test_a_recount_reads_what_the_intake_could_not_match(shop: Shop) -> None:
    recount_what_matched_no_event(shop, is_direct=False)


def test_a_recount_reads_what_the_shards_could_not_match(shop: Shop) -> None:
    recount_what_matched_no_event(shop, is_direct=True)


def replay_what_was_rejected(shop: Shop, is_direct: bool) -> None:
    start(shop, is_direct, fields={"amount": "/total"})
    read(shop, ORDERS)
    expect_words(shop.rfmd("status --check", status=1), "were rejected", "rfmd dlq replay --input shop.events")
    shop.configure(inputs=inputs())
    shop.rfmd("reload")
    shop.rfmd("dlq replay --input shop.events")
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(ORDERS))
    await_health(shop, None)


def test_a_replay_reads_what_the_intake_rejected(shop: Shop) -> None:
    replay_what_was_rejected(shop, is_direct=False)


def test_a_replay_reads_what_the_shards_rejected(shop: Shop) -> None:
    replay_what_was_rejected(shop, is_direct=True)


def test_an_event_in_one_shard_ends_the_problem_of_all(shop: Shop) -> None:
    start(shop, is_direct=True)
    read(shop, ORDERS + 4 * FOREIGN)
    await_health(shop, WITHOUT_EVENTS)
    read(shop, [purchase("ann", NOW)])
    await_health(shop, None)


def test_a_recount_forgets_records_that_are_now_skipped(shop: Shop) -> None:
    start(shop, is_direct=False)
    read(shop, FOREIGN)
    shop.stop()
    # The corrected mapping alone does not bring the records back, so the problem stays.
    start(shop, is_direct=False, events=[{"type": "skip", "when": {"/type": "order_placed"}}])
    await_health(shop, WITHOUT_EVENTS)
    shop.stop()
    shop.rfmd("recount --keep-orders")
    shop.start()
    await_health(shop, None)


def leave_out_custom_calls(shop: Shop, is_direct: bool) -> None:
    call = {"type": "track", "event": "Video Played", "messageId": "m", "timestamp": instant(NOW)}
    calls = [call | {"userId": f"c{number}"} for number in range(100)]
    start(shop, is_direct, format="segment")
    read(shop, [calls[0] | {"event": "Product Viewed"}] + 15 * calls)
    expect(problems(shop), [])
    shop.stop()
    shop.start()
    read(shop, calls)
    expect(problems(shop), [])


def test_the_intake_leaves_out_a_trackers_other_calls(shop: Shop) -> None:
    leave_out_custom_calls(shop, is_direct=False)


def test_the_shards_leave_out_a_trackers_other_calls(shop: Shop) -> None:
    leave_out_custom_calls(shop, is_direct=True)


def test_a_vendors_format_that_has_never_fitted_is_a_problem(shop: Shop) -> None:
    start(shop, is_direct=False, format="stripe")
    read(shop, [{"object": "event", "type": "customer.updated", "data": {"object": {"id": "cus_1"}}}] * 100)
    expect(problems(shop), [])
    read(shop, FOREIGN)
    await_health(shop, WITHOUT_EVENTS)


def test_a_kind_that_the_mapping_has_renamed_is_unknown(shop: Shop) -> None:
    start(shop, is_direct=True, kind={"purchase": ["order_placed"]})
    read(shop, ORDERS)
    await_health(shop, WITHOUT_EVENTS)
