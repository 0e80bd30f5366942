"""Kills rfmd while customers wait for a playbook or a campaign. They must enter when the oracle says, or not at all."""

import json

from served_shop import Shop, expect, expect_words
from silence import DAY, HOUR, START, instant, purchase
from undo import DUE, SEED, EditableShop, PlaybookOracle, Story, await_rules, publish, rules, summaries


def trials(events: list[dict]) -> list[dict]:
    return [event for event in events if "playbook" in event]


def expect_trials(story: EditableShop, oracle: PlaybookOracle) -> None:
    found, wanted = (summaries(trials(side), "") for side in (story.decisions(), oracle.decisions))
    assert found == wanted, f"missing: {list(wanted - found)[:5]}; extra: {list(found - wanted)[:5]}"


def test_a_campaign_is_sent_only_within_an_hour_of_its_time(shop: Shop) -> None:
    """rfmd is off from Monday 00:10 until Tuesday 09:50. The quiet hours postpone both nights' campaigns to 09:00."""
    times = {"monday_night": 300, "monday_noon": 12 * HOUR, "tuesday_night": DAY + HOUR, "tuesday": DAY + 9 * HOUR}
    given = rules(gold=300, silence=5) | {"contact": {"quiet": "21:00-09:00"}, "playbooks": [
        {"name": name, "trigger": {"once": instant(START + time)}, "holdout": "0%"} for name, time in times.items()]}
    oracle = PlaybookOracle(given | {"currency": "EUR"})
    story = EditableShop(shop, starts_at=START, **given)
    for order in (purchase(f"c{number}", START) for number in range(10)):
        expect(shop.post(order), 200)
        oracle.apply(oracle.read(json.dumps(order)), None)
    shop.wait_for("the customers", lambda: len(shop.totals()) == 10)

    # The last start replays batches whose timers were on time, and would now be late.
    for start in (START + 600, START + DAY + 9 * HOUR + 3000, START + DAY + 10 * HOUR, START + 3 * DAY):
        shop.kill()
        story.till.go_to(start)
        oracle.started_at = start * 1000
        oracle.advance_all(start * 1000)
        shop.wait_for("the timers", lambda: len(trials(story.decisions())) >= len(trials(oracle.decisions)))
    expect({event["playbook"] for event in story.decisions() if event["type"] == DUE}, {"tuesday_night", "tuesday"})
    expect_trials(story, oracle)


def test_resumed_actions_send_no_campaign_that_is_hours_late(shop: Shop) -> None:
    """Actions are paused until 02:30. rfmd is never off for an hour, which would skip the campaigns by itself."""
    times = {"old": 600, "recent": 2 * HOUR}
    story = EditableShop(shop, starts_at=START, backup={"folder": str(shop.folder / "backups")}, playbooks=[
        {"name": name, "trigger": {"once": instant(START + time)}, "holdout": "0%"} for name, time in times.items()])

    def sell_at(minute: int) -> None:
        shop.kill()
        story.till.go_to(START + minute * 60)
        expect(shop.post(purchase(f"c{minute}", START + minute * 60)), 200)
        shop.wait_for("the order", lambda: f"c{minute}" in shop.totals())

    def outcomes() -> dict[str, str]:
        own = [event for event in trials(story.decisions()) if event["customer_id"] == "c1"]
        return {event["playbook"]: event.get("reason", "sent") for event in own}

    sell_at(1)
    shop.rfmd("backup --scheduled")
    shop.stop()
    shop.data.rename(shop.folder / "lost")
    shop.rfmd("restore --yes")
    story.till.start()
    shop.await_log("code=actions_paused")
    shop.await_catch_up()
    for minute in 50, 100, 150:
        sell_at(minute)
    shop.rfmd("resume --yes")
    for minute in 180, 215:
        sell_at(minute)
    shop.wait_for("both campaigns", lambda: len(outcomes()) == 2)
    expect(outcomes(), {"old": "ended", "recent": "sent"})


def test_a_changed_wait_reaches_those_who_are_waiting(shop: Shop) -> None:
    story = Story(shop, SEED)
    story.trade(12 * DAY, 80)
    hours = {"win_back": 120, "survey": 20}
    publish(shop, changes=[
        {"kind": "playbook", "name": each["name"], "definition": each | {"wait": f"{hours[each['name']]}h"}}
        for each in rules(gold=300, silence=5)["playbooks"]])
    for name, wait in hours.items():
        story.oracle.change_wait(name, wait * HOUR * 1000)
    assert story.oracle.reached["changed wait"] > 0
    await_rules(shop)
    for _ in range(2):
        story.crash()
        story.trade(3 * DAY, 10)
    expect_trials(story, story.oracle)


def test_a_recount_keeps_the_waits(shop: Shop) -> None:
    """The oracle never hears of the recount."""
    story = Story(shop, SEED)
    story.trade(12 * DAY, 80)
    assert any(own.wait for progress in story.oracle.progress.values() for own in progress.values())
    shop.kill()
    shop.configure(emit_from="first-start")
    shop.rfmd("recount --keep-orders")
    story.till.start()
    shop.await_catch_up()
    await_rules(shop)
    story.trade(HOUR, 1)
    story.crash()
    story.trade(4 * DAY, 10)
    expect_trials(story, story.oracle)


def test_a_reload_reports_a_changed_wait(shop: Shop) -> None:
    given = rules(gold=300, silence=5)
    shop.start(destinations=[], **given)
    shop.configure(playbooks=[each | {"wait": "7h"} for each in given["playbooks"]])
    expect_words(shop.rfmd("reload"), "Changed: the campaign 'win_back' has a new wait")
