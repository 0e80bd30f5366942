"""Makes a mistaken edit and undoes it, with kills in between. The oracle never hears of the edit, and must still agree
on every customer after the undo, and on every later event. RFMD_TEST_SEED chooses the shop."""

import collections
import itertools
import json
import os
import pathlib
import random
import shutil
import sys

from inboxes import ask, outcomes, send
from processes import request
from served_shop import Shop, expect
from silence import DAY, HOUR, START, instant
from till import Till

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Oracle"))

from playbook_oracle import DUE, SKIPPED, PlaybookOracle  # noqa: E402

SEED = int(os.environ.get("RFMD_TEST_SEED", 1))


def rules(gold: int, silence: int) -> dict:
    return {
        "ladders": [{"name": "tier", "margin": "1.25", "grace": "4d", "rungs": [
            {"name": "gold", "when": f"spend(10d) >= {gold}"}, {"name": "member"}]}],
        "warnings": [{"name": "silent", "severity": "low", "when": f"since_order > {silence}d"}],
        "tags": [{"name": "quiet", "when": f"recency >= {silence}"}],
        "playbooks": [
            {"name": name, "trigger": trigger, "wait": "2d", "holdout": "20%"}
            for name, trigger in {"win_back": {"warning": "silent"}, "survey": {"tag": "quiet"}}.items()]}


def changes(given: dict) -> list[dict]:
    return [
        {"kind": kind, "name": definition["name"], "definition": definition}
        for kind in ("ladder", "warning", "tag") for definition in given[f"{kind}s"]]


def edits(shop: Shop) -> dict:
    return json.loads(ask(shop, "/v1/edits"))


def publish(shop: Shop, **draft: object) -> None:
    ask(shop, "/v1/edits", json.dumps(draft | {"revision": edits(shop)["revision"], "confirm": True}).encode())


def await_rules(shop: Shop) -> None:
    """A cockpit that has just started answers 503."""
    shop.wait_for("the new rules", lambda: '"settled":true' in request(shop.data / "cockpit.socket", "/v1/edits")[1])


def by_id(lines: list[str]) -> dict[str, dict]:
    return {row["customer_id"]: row for row in map(json.loads, lines)}


class EditableShop:
    """A running shop whose rules a manager may edit."""

    def __init__(self, shop: Shop, starts_at: int | None = None, **settings: object) -> None:
        self.shop = shop
        self.till = Till(shop, **settings, cockpit=shop.settings["cockpit"] | {"editing": True})
        # One shard has one clock, as the oracle does.
        shop.configure(partitions=1)
        if starts_at:
            shop.clock.set(starts_at)
        self.till.start()
        await_rules(shop)

    def crash(self) -> None:
        self.shop.kill()
        self.till.start()
        await_rules(self.shop)

    def customers(self) -> dict[str, dict]:
        return by_id(ask(self.shop, "/v1/customers.ndjson").splitlines())

    def decisions(self) -> list[dict]:
        """Returns the published events in the form of the oracle's decisions."""
        return [event["data"] | {"type": event["type"]} for event in self.till.events()]


class Story(EditableShop):
    def __init__(self, shop: Shop, seed: int) -> None:
        self.random, self.now, self.numbers = random.Random(seed), START, itertools.count()
        given = rules(gold=300, silence=5)
        self.oracle = PlaybookOracle(given | {"currency": "EUR", "contact": {}})
        super().__init__(shop, **given, time={"zone": "UTC", "clock": "event"})

    def trade(self, seconds: int, orders: int) -> None:
        for _ in range(orders):
            self.now += seconds // orders
            event = {
                "type": "purchase", "event_id": f"e{next(self.numbers)}", "occurred_at": instant(self.now),
                "customer_id": f"c{self.random.randrange(40)}", "amount": str(self.random.randrange(20, 250))}
            expect(self.shop.post(event), 200)
            self.oracle.apply(self.oracle.read(json.dumps(event)), None)
        self.oracle.advance_all(self.now * 1000)
        self.shop.wait_for("the orders", lambda: self.states("orders_total") == self.wanted("orders_total"))

    def states(self, *keys: str) -> dict:
        return {name: [row[key] for key in keys] for name, row in self.customers().items()}

    def wanted(self, *keys: str) -> dict:
        return {name: [row[key] for key in keys] for name, row in by_id(self.oracle.state_lines()).items()}

    def edit(self, mistake: dict) -> None:
        self.trade(15 * DAY + 7 * HOUR, 130)
        publish(self.shop, changes=changes(mistake))
        await_rules(self.shop)

    def run(self, mistake: dict) -> None:
        self.edit(mistake)
        self.trade(11 * HOUR, 8)
        self.crash()
        self.trade(11 * HOUR, 8)
        found, wanted = self.states("tier"), self.wanted("tier")
        moved = sum(found[name] != wanted[name] for name in wanted)
        preview = json.loads(ask(self.shop, "/v1/edits/preview", b'{"revision": 1, "undo": 1}'))
        assert moved > 0
        expect((preview["undo"]["restores"], preview["moved"]), (True, moved))
        publish(self.shop, undo=1)
        self.crash()
        expect(self.states("tier", "warnings"), self.wanted("tier", "warnings"))
        # An entry that the edit has held up follows within an hour.
        self.trade(2 * HOUR, 1)
        since = instant(self.now)
        self.trade(12 * DAY, 40)
        found, wanted = (summaries(side, since) for side in (self.decisions(), self.oracle.decisions))
        assert sum(kind == DUE for _, kind, *_ in wanted) > 5
        assert found == wanted, f"missing: {list(wanted - found)[:5]}; extra: {list(found - wanted)[:5]}"


def summaries(events: list[dict], since: str) -> collections.Counter:
    """A restored warning or grace period begins 1 ms later, so times are compared to the second."""
    return collections.Counter(
        (event["customer_id"], event["type"], event["decided_at"][:19], *map(event.get, ("to", "playbook", "reason")))
        for event in events if event["decided_at"][:19] > since[:19])


def test_undo_of_thresholds_that_were_too_generous(shop: Shop) -> None:
    Story(shop, 2 * SEED).run(rules(gold=30, silence=500))


def test_undo_of_thresholds_that_were_too_strict(shop: Shop) -> None:
    mistake = rules(gold=3000, silence=3)
    mistake["ladders"][0]["grace"] = "1h"
    Story(shop, 2 * SEED + 1).run(mistake)


def undo_after_a_backup(shop: Shop) -> Story:
    story = Story(shop, seed=1)
    story.edit(rules(gold=30, silence=500))
    shop.rfmd(f"backup {shop.folder}/nightly")
    story.trade(5 * HOUR, 8)
    publish(shop, undo=1)
    await_rules(shop)
    shop.stop()
    return story


def catch_up(story: Story) -> None:
    """The restored shard finds the undo while it catches up. Subscribers have already had all of its events."""
    published = {event["id"] for event in story.till.events()}
    story.till.start()
    story.shop.await_catch_up()
    await_rules(story.shop)
    expect(story.states("tier", "warnings"), story.wanted("tier", "warnings"))
    # The undo now precedes the orders since the backup, which therefore end some of the waits that it has restored.
    expect({event["type"] for event in story.till.events() if event["id"] not in published} - {SKIPPED}, set())
    skips = collections.Counter(
        tuple(map(event.get, ("customer_id", "playbook", "triggered_at", "reason")))
        for event in story.decisions() if event["type"] == SKIPPED)
    expect(set(skips.values()), {1})


def test_a_backup_from_between_an_edit_and_its_undo_is_restored(shop: Shop) -> None:
    story = undo_after_a_backup(shop)
    shop.rfmd(f"restore {shop.folder}/nightly --exact --yes")
    catch_up(story)


def test_the_state_on_which_an_earlier_release_kept_crashing_opens(shop: Shop) -> None:
    """The archive has the log and the snapshots that the scenario above leaves with 0.5.0, after two starts."""
    story = undo_after_a_backup(shop)
    shutil.rmtree(shop.data)
    shutil.unpack_archive(pathlib.Path(__file__).with_name("crashed-0.5.0.tar.xz"), shop.data)
    shop.clock.set(int((shop.data / "log.db").stat().st_mtime) + 60)
    story.till.batches.clear()
    catch_up(story)


def test_an_undo_in_a_quiet_shop(shop: Shop) -> None:
    """Neither an order nor a timer has moved the shard's clock since Ann's order. The undo follows the edit at once."""
    quiet = EditableShop(shop, **rules(gold=300, silence=5))
    now = int(shop.clock.now())
    order = {"type": "purchase", "event_id": "e1", "occurred_at": instant(now), "customer_id": "ann", "amount": "50"}
    expect(shop.post(order), 200)
    shop.wait_for("the order", quiet.customers)
    quiet.till.go_to(now + 2 * DAY)
    await_rules(shop)
    publish(shop, changes=changes(rules(gold=30, silence=5)))
    await_rules(shop)
    expect(quiet.customers()["ann"]["tier"], "gold")
    expect(shop.post(order | {"event_id": "e2", "customer_id": "ben"}), 200)
    shop.wait_for("the second order", lambda: "ben" in quiet.customers())
    preview = json.loads(ask(shop, "/v1/edits/preview", b'{"revision": 1, "undo": 1}'))
    assert preview["undo"]["restores"], "the undo comes too late"
    publish(shop, undo=1)
    await_rules(shop)
    expect(quiet.customers()["ann"]["tier"], "member")


def test_a_correction_reaches_those_whom_a_paused_campaign_missed(shop: Shop) -> None:
    def reached(playbook: str) -> list[str]:
        events = map(json.loads, shop.crm.bodies)
        return [event["subject"] for event in events if (event["type"], event["data"]["playbook"]) == (DUE, playbook)]

    shop.start(
        destinations=[shop.destination("crm", shop.crm, rate=3, events=["warnings"])],
        contact={"at_most": {"times": 1, "in": "7d"}}, cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.sell(90)
    shop.wait_for("the customers", lambda: len(shop.totals()) == 30)
    send(shop, "name=spring&to=crm&holdout=0")
    shop.wait_for("some messages", lambda: len(reached("spring")) >= 3)
    publish(shop, changes=[{"kind": "pause", "name": "spring", "definition": {}}])
    await_rules(shop)
    # A request that the kill cut short would count as arrived.
    shop.wait_for("the withdrawals", lambda: '"waiting":0' in request(shop.ports["sender"], "/status")[1])
    shop.kill()
    shop.start(destinations=[shop.destination("crm", shop.crm, events=["warnings"])])
    await_rules(shop)
    counts = send(shop, "name=corrected&to=crm&holdout=0")
    shop.wait_for("everybody", lambda: len(reached("spring")) + len(reached("corrected")) >= 30)
    shop.wait_for("the skips", lambda: outcomes(shop)["skipped_cap"] >= len(reached("spring")))
    assert reached("corrected")
    customer = json.loads(ask(shop, f"/v1/customer?id={reached('spring')[0]}"))
    expect([entry["playbook"] for entry in customer["playbooks_past"]], ["spring"])
    expect((counts["reached"], counts["capped_by_sender"]), (len(reached("corrected")), len(reached("spring"))))
    expect(sorted(reached("spring") + reached("corrected")), sorted(shop.totals()))
