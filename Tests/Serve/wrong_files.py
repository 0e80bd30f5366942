"""Takes back a wrong file. The ledger and the oracle never hear of that file."""

import contextlib
import itertools
import json
import socket
import sqlite3
import time
from collections.abc import Iterable

import between_files
import first_fit
from between_files import END
from host import query_log
from preload import build_library
from processes import request
from random_files import CUSTOMERS, SEED, STEP, Story
from served_shop import WELCOME, Shop, expect, expect_words
from silence import DAY, HOUR, START, instant
from till import Till
from uploader import Uploader, start_with_uploads

HEADER = "Order ID,Customer ID,Date,Total,Status\n"
ABSENT = "there is no import to take back"
# After four sales, this customer has one order.
KNOWN = "customer-00001"


def table(*customers: str) -> str:
    day = instant(int(time.time()) - HOUR)
    return HEADER + "".join(f"W{number},{name},{day},70.00,paid\n" for number, name in enumerate(customers))


def send(shop: Shop, text: str, options: str = "") -> None:
    (shop.folder / "wrong.csv").write_text(text)
    shop.rfmd(f"import {options} {shop.folder}/wrong.csv --send")


def await_totals(shop: Shop, wanted: dict[str, tuple[int, int]]) -> None:
    def agrees() -> bool:
        return request(shop.data / "cockpit.socket", "/v1/customers.ndjson")[0] == 200 and shop.totals() == wanted

    shop.wait_for(f"the totals {wanted}", agrees)


def undo(shop: Shop) -> None:
    output = shop.rfmd("undo --yes")
    expect_words(output, "Messages that were sent cannot be taken back", "The import is taken back")
    assert "are missing" not in output, output


def matching(shop: Shop, rule: str) -> list[str]:
    lines = shop.rfmd(f"query --json '{rule}'", None).splitlines()
    return sorted(json.loads(line)["customer_id"] for line in lines if line.startswith("{"))


def open_shop(shop: Shop, **changes: object) -> Uploader:
    start_with_uploads(shop, **changes)
    shop.sell(4)
    await_totals(shop, shop.ledger.totals())
    return Uploader(shop)


def interrupt_upload(manager: Uploader) -> str:
    """Kills and restarts rfmd when it has sent part of a file, and returns that file. A late kill is tried again."""
    shop, rows = manager.shop, 32_000
    text = table(*(f"stranger-{number % 500}" for number in range(rows)))

    def sent() -> int:
        return query_log(shop.data, "SELECT total(next) FROM partitions WHERE topic = 'rfm.requests'")[0][0]

    for _ in range(10):
        before = sent()
        manager.confirm(manager.read(manager.store({"wrong.csv": text})))
        shop.wait_for("the first records", lambda before=before: sent() > before, every=0.002)
        shop.kill()
        shop.start()
        if sent() - before < rows:
            return text
        undo(shop)
    raise AssertionError("every kill came after the last row")


def upload_wrong_file(manager: Uploader) -> None:
    manager.upload({"wrong.csv": table(KNOWN, "stranger", "stranger")})
    manager.shop.wait_for("the wrong tiers", lambda: {(KNOWN, "second"), ("stranger", "second")} <= set(
        manager.shop.crm.moves()))


def check_corrections(shop: Shop) -> None:
    """Each of the two went up once and came down once, and nobody else has heard anything twice."""
    wanted = shop.ledger.moves()
    wanted.update([(KNOWN, "second"), (KNOWN, "first"), ("stranger", "second")] + 2 * [("stranger", "first")])
    await_totals(shop, shop.ledger.totals())
    shop.wait_for("the corrections", lambda: shop.crm.moves().total() >= wanted.total())
    expect(shop.crm.moves(), wanted)


def stored(shop: Shop, name: str, sql: str) -> list[tuple]:
    with contextlib.closing(sqlite3.connect(shop.data / "cockpit" / name)) as database:
        return database.execute(sql).fetchall()


def test_a_manager_takes_back_an_upload_without_a_grace_period(shop: Shop) -> None:
    manager = open_shop(shop, ladders=[shop.settings["ladders"][0] | {"grace": "30d"}])
    upload_wrong_file(manager)
    offer = manager.call("GET", "")["undo"]
    expect((offer["files"], offer["running"]), (["wrong.csv"], False))
    Uploader(shop, "eve", "editor").call("POST", f"/{offer['id']}/undo", status=403)
    expect(manager.call("POST", "/another/undo", status=409)["code"], "stale")
    manager.call("POST", f"/{offer['id']}/undo")
    shop.await_log("code=import_undone person=token:mei")
    check_corrections(shop)
    listed = manager.call("GET", "")
    expect((listed["undo"], listed["current"], listed["latest"]), (None, None, []))
    trail = "SELECT 1 FROM changes JOIN customers ON id = customer WHERE CAST(name AS TEXT) = 'stranger'"
    expect(stored(shop, "history.db", trail), [])
    expect_words(shop.rfmd("undo --yes", status=1), ABSENT)


def test_the_cockpit_is_right_as_soon_as_the_undo_ends(shop: Shop) -> None:
    """The later pages of a list come from a result that is kept for minutes."""
    def listed() -> int | None:
        return json.loads(request(shop.data / "cockpit.socket", "/v1/customers?page=2")[1]).get("total")

    upload_wrong_file(open_shop(shop))
    shop.wait_for("the file", lambda: "stranger" in shop.totals())
    expect(listed(), 3)
    undo(shop)
    expect((listed(), shop.totals()), (2, shop.ledger.totals()))


def test_the_command_reports_a_daemon_that_does_not_start(shop: Shop) -> None:
    upload_wrong_file(open_shop(shop))
    shop.stop()
    with socket.create_server(("127.0.0.1", shop.ports["daemon"])):
        shop.launch()
        shop.await_log(WELCOME)
        expect_words(shop.rfmd("undo --yes", status=1), "is not finished", "the daemon is not running")
        shop.kill()
    shop.start()
    shop.await_log("code=import_undone")
    check_corrections(shop)


def test_the_command_reports_an_undo_that_fails_halfway(shop: Shop) -> None:
    """The undo has about 35 steps, and has changed the shop by the twelfth."""
    library = build_library("Tests/Serve/undo_kill.c", shop.folder)
    shop.environment |= {"LD_PRELOAD": library, "RFMD_KILL_AT": "20", "RFMD_KILL_ONLY_CHILD": "1"}
    manager = open_shop(shop)
    upload_wrong_file(manager)
    expect_words(shop.rfmd("undo --yes", status=1), "is not finished")
    manager.call("POST", "/another/undo", status=409)
    offer = manager.call("GET", "")["undo"]
    assert offer["running"] and offer["problem"], offer
    shop.kill()
    undo(shop)
    shop.start()
    check_corrections(shop)


def test_no_webhook_is_refused_and_live_orders_stay(shop: Shop) -> None:
    open_shop(shop)
    send(shop, table("stranger"))
    shop.wait_for("the file", lambda: "stranger" in shop.totals())
    shop.sell(5)
    with shop.traffic():
        undo(shop)
    expect(shop.ledger.unacknowledged, [])
    shop.check_totals()


def test_a_kill_at_each_step(shop: Shop) -> None:
    """Each start finds what the last kill has left, and gets one step further."""
    shop.environment |= {"LD_PRELOAD": build_library("Tests/Serve/undo_kill.c", shop.folder), "RFMD_KILL_AT": "1"}
    manager = open_shop(shop)
    upload_wrong_file(manager)
    manager.call("POST", f"/{manager.call('GET', '')['undo']['id']}/undo")
    shop.service.process.wait(shop.timeout)
    for step in itertools.count(2):
        shop.environment["RFMD_KILL_AT"] = str(step)
        shop.launch()
        deadline = time.monotonic() + shop.timeout
        while shop.service.process.poll() is None and WELCOME not in shop.log:
            assert time.monotonic() < deadline, f"step {step} does not end"
            time.sleep(0.05)
        if shop.service.process.poll() is None:
            break
        expect(shop.service.process.returncode, -9)
    assert step > 10, f"the undo had only {step} steps"
    check_corrections(shop)


def test_the_shop_equals_the_oracle_that_never_had_the_file(shop: Shop) -> None:
    """The wrong file changes and cancels known orders, brings strangers, and moves the files' time by a week."""
    story = Story(shop, SEED, kills=False, playbooks=[])
    for days in 40, 7:
        rows = story.next_rows(days)
        story.go_to(story.end + 8 * HOUR)
        story.send_file(rows, announces=days == 7)
    story.check()
    before = {event["id"] for event in story.till.events()}
    wrong = [(*row[:3], 500, story.random.choice(["paid", "cancelled"])) for row in list(story.sent.values())[-12:]]
    wrong += [(f"9{n:04}", name, story.end + n % 7 * DAY + STEP, 200, "paid") for n, name in enumerate(CUSTOMERS[::3])]
    story.go_to(story.now + 7 * DAY)
    story.till.send(story.till.export(wrong, story.end + 7 * DAY, announces=True))
    shop.wait_for("the wrong file", lambda: shop.totals().keys() - story.oracle.customers.keys())
    story.go_to(story.now + DAY)
    story.send_live(story.clicks_and_birthdays())
    undo(shop)

    def check() -> None:
        shop.wait_for("the oracle's states", lambda: not story.wrong_states())
        tiers = {state["customer_id"]: state["tier"] for state in map(json.loads, story.oracle.state_lines())}
        expect(shop.totals().keys(), tiers.keys())
        moves = [each for each in story.till.events() if each["type"] == "rfm.tier.changed.v1"]
        heard = {each["subject"]: each["data"]["to"] for each in moves if each["id"] not in before}
        assert heard, "the wrong file has moved nobody"
        expect(heard, {name: tiers.get(name, "low") for name in heard})

    check()
    story.go_to(story.now + 2 * HOUR)
    story.send_file(story.next_rows(7), announces=True)
    check()


def repeat_a_file(shop: Shop, again: str) -> None:
    """The wrong file shows that Ben is overdue, and so does the right one a day later."""
    till = between_files.open_shop(shop, between_files.FIRST)
    shop.configure(playbooks=[shop.settings["playbooks"][0] | {"again": again}])

    def actions() -> list[tuple[str, str]]:
        return [(each["subject"], each["type"].split(".")[2]) for each in till.events() if ".action." in each["type"]]

    for day in 8, 9:
        till.go_to(END + day * DAY)
        till.send(between_files.export(till, between_files.SECOND, today=day))
        till.go_to(END + day * DAY + 2 * HOUR)
        if day == 8:
            shop.wait_for("the win-back", actions)
            undo(shop)
    shop.wait_for(
        "the skip", lambda: actions()[2:] or any(each["data"].get("reason") == "again" for each in till.events()))
    expect(actions(), [("ben", "due"), ("ben", "withdrawn")])


def test_actions_are_withdrawn_and_never_repeated(shop: Shop) -> None:
    repeat_a_file(shop, again="30d")


def test_a_short_again_repeats_no_action(shop: Shop) -> None:
    repeat_a_file(shop, again="1h")


def correct_a_file(shop: Shop, is_reached: bool) -> None:
    """Both files show that Ben is overdue. He gets one win-back, whether or not the first one could be sent."""
    till = between_files.open_shop(shop, between_files.FIRST)
    playbook = shop.settings["playbooks"][0] | {"to": "crm"}
    shop.configure(cockpit=shop.settings["cockpit"] | {"editing": True}, playbooks=[playbook])

    def due(events: Iterable[dict]) -> list[str]:
        return [each["subject"] for each in events if each["type"] == "rfm.action.due.v1"]

    def is_drained(count: int) -> bool:
        with contextlib.closing(sqlite3.connect(next(shop.data.rglob("crm.db")))) as queue:
            return queue.execute("SELECT sum(count + skipped_again) FROM delivered").fetchone() == (count,)

    def send_file(day: int, url: str, actions: int) -> None:
        shop.configure(destinations=[shop.destination("crm", shop.crm, url=url)])
        till.go_to(END + day * DAY - HOUR)
        till.go_to(END + day * DAY)
        till.send(between_files.export(till, between_files.SECOND, today=day))
        till.go_to(END + day * DAY + 2 * HOUR)
        shop.wait_for("the win-back", lambda: due(till.events()) == ["ben"] * actions)

    shop.timeout += 120  # The sender holds a late action for a minute.
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        send_file(8, shop.crm.url if is_reached else f"http://127.0.0.1:{closed.getsockname()[1]}/", actions=1)
        shop.fast_forward("the first attempt", lambda: is_drained(int(is_reached)))
        undo(shop)
        send_file(9, shop.crm.url, actions=2)
    shop.fast_forward("the second attempt", lambda: is_drained(1 + is_reached))
    expect(due(map(json.loads, shop.crm.bodies)), ["ben"])


def test_the_right_file_sends_the_action_that_never_left(shop: Shop) -> None:
    correct_a_file(shop, is_reached=False)


def test_the_right_file_does_not_repeat_the_action_that_was_sent(shop: Shop) -> None:
    correct_a_file(shop, is_reached=True)


def test_a_wait_that_the_file_ended_goes_on(shop: Shop) -> None:
    """The wrong file lifts Ann off the rung for which she is about to be thanked."""
    trigger = {"ladder": "tier", "to": "second"}
    till = Till(shop, playbooks=[{"name": "thanks", "trigger": trigger, "holdout": "0%", "wait": "3h"}])
    for hour in range(3):
        till.go_to(now := START + hour * HOUR)
        till.send(till.export([(f"o{hour}", "ann", now - 60, 10, "paid")], now, announces=True))
    shop.wait_for("the skip", lambda: any(each["data"].get("reason") == "ended" for each in till.events()))
    undo(shop)
    till.go_to(START + 8 * HOUR)
    shop.wait_for("the action", lambda: till.records("rfm.actions") == 1)


def test_an_action_is_withdrawn_although_its_trigger_stands(shop: Shop) -> None:
    """Without the file, Ann is not on the second rung either. Ben's action comes from the file before."""
    trigger = {"ladder": "tier", "from": "second"}
    till = Till(shop, playbooks=[{"name": "thanks", "trigger": trigger, "holdout": "0%", "wait": "3h"}])
    for hour, names in enumerate([["ann", "ben", "ben"], ["ben"], ["ann", "ann"]]):
        till.go_to(now := START + hour * HOUR)
        rows = [(f"{hour}-{n}", name, now - 60 - n, 10, "paid") for n, name in enumerate(names)]
        till.send(till.export(rows, now, announces=True))
    till.go_to(START + 8 * HOUR)
    shop.wait_for("the actions", lambda: till.records("rfm.actions") == 2)
    undo(shop)
    expect([each["subject"] for each in till.events() if each["type"] == "rfm.action.withdrawn.v1"], ["ann"])


def test_campaign_results_lose_the_files_orders(shop: Shop) -> None:
    """Only the wrong file says that Ann ordered on the day after she was thanked."""
    trigger = {"ladder": "tier", "to": "second"}
    till = Till(shop, playbooks=[{"name": "thanks", "trigger": trigger, "holdout": "0%", "measure": {"for": "1d"}}])
    for hour in range(2):
        till.go_to(now := START + hour * HOUR)
        till.send(till.export([(f"o{hour}", "ann", now - 60, 10, "paid")], now, announces=True))
    till.go_to(now := START + 12 * HOUR)
    shop.wait_for("the action", lambda: till.records("rfm.actions") == 1)
    till.send(till.export([("wrong", "ann", now - 60, 70, "paid")], now, announces=True))
    till.go_to(START + 3 * DAY)
    outcomes = "campaigns.db", "SELECT orders, spend FROM members"
    shop.wait_for("the store", (shop.data / "cockpit/campaigns.created").exists)
    shop.wait_for("the wrong result", lambda: stored(shop, *outcomes) == [(1, 7_000)])
    undo(shop)
    shop.wait_for("the right result", lambda: stored(shop, *outcomes) == [(0, 0)])


def test_contacts_and_grants_go_but_opt_outs_stay(shop: Shop) -> None:
    open_shop(shop, attributes={"email": "contact", "marketing": "consent"})
    rows = f"customer-00000,a@mail.example,subscribed\n{KNOWN},b@mail.example,unsubscribed\n"
    send(shop, "Customer ID,Email,Marketing\n" + rows, f"--exported {instant(int(time.time()))} --customers")
    shop.wait_for("the grant", lambda: matching(shop, "customer.marketing") == ["customer-00000"])
    expect_words(shop.rfmd("explain customer-00000"), "a@mail.example")
    undo(shop)
    expect(matching(shop, "customer.marketing == false"), [KNOWN])
    expect(matching(shop, "customer.marketing"), [])
    assert "a@mail.example" not in shop.rfmd("explain customer-00000")


def test_the_files_links_go(shop: Shop) -> None:
    shop.start(attributes={"email": "contact"})
    send(shop, table("ann@mail.example"))
    await_totals(shop, {"ann@mail.example": (1, 7_000)})
    send(shop, f"Order ID,Customer ID,Email,Date,Total\nX1,4711,ann@mail.example,{instant(int(time.time()))},5.00\n")
    await_totals(shop, {"4711": (2, 7_500)})
    undo(shop)
    await_totals(shop, {"ann@mail.example": (1, 7_000)})


def test_later_erasures_merges_and_rules_stay(shop: Shop) -> None:
    upload_wrong_file(open_shop(shop, erasure={"within": "30d"}))
    shop.sell(3)
    shop.rfmd("erase customer-00000 --yes")
    shop.rfmd(f"merge customer-00002 {KNOWN} --yes")
    shop.configure(ladders=[{"name": "tier", "rungs": [{"name": "four", "when": "orders_total == 4"}, {"name": "x"}]}])
    shop.rfmd("reload")
    expect_words(shop.rfmd("erase --verify customer-00000", None), "undo/before.rfmbackup")
    undo(shop)
    await_totals(shop, {KNOWN: (4, 1_003 + 1_004 + 1_005 + 1_006)})
    shop.wait_for("the new tier", lambda: (KNOWN, "four") in shop.crm.moves())


def test_an_erased_id_that_the_file_brought_back_is_erased_again(shop: Shop) -> None:
    playbook = {"name": "thanks", "trigger": {"ladder": "tier", "to": "second"}, "holdout": "0%"}
    till = Till(shop, erasure={"within": "30d"}, playbooks=[playbook])
    till.go_to(START)
    others = {f"other-{number}": (1, 1_000) for number in range(12)}
    till.send(till.export([(name, name, START - 60, 10, "paid") for name in ("ann", *others)], START, announces=True))
    shop.rfmd("erase ann --yes")
    till.go_to(now := START + HOUR)
    till.send(till.export([(f"w{n}", "ann", now - 60 * n, 10, "paid") for n in (1, 2)], now, announces=True))
    till.go_to(START + 4 * HOUR)
    shop.wait_for("the action", lambda: till.records("rfm.actions") == 1)
    undo(shop)
    await_totals(shop, others)
    has_returned = "created a new customer" in shop.rfmd("erase --verify ann", None)
    expect((has_returned, till.records("rfm.identity"), till.records("rfm.actions")), (False, 2, 2))


def test_the_first_file_and_its_fit(shop: Shop) -> None:
    """With the wrong file's fit, nobody in the right one would reach the top."""
    till = Till(shop, ladders=first_fit.LADDER, cockpit=shop.settings["cockpit"] | {"uploads": True})
    shop.clock.set(START)
    till.export([(n, f"w{n}", START - HOUR, 1_000 + n, "paid") for n in range(1, 101)], START, announces=False)
    shop.launch("week.csv")
    shop.await_ready()
    shop.wait_for("the file", lambda: len(shop.totals()) == 100)
    undo(shop)
    await_totals(shop, {})
    expect(Uploader(shop).call("GET", "")["latest"], [])
    till.send(till.export(first_fit.HISTORY, START, announces=False) + " --fit")
    first_fit.await_fitted_tiers(shop)
    expect(len(shop.totals()), 100)


def test_answers_and_sales_without_a_customer_are_forgotten(shop: Shop) -> None:
    manager = open_shop(shop)
    files = {"wrong.csv": table("stranger", "other", "third", "")}
    manager.send(manager.read(manager.store(files), ["amount=Total"]))
    shop.wait_for("the file", lambda: "third" in shop.totals())
    expect(stored(shop, "uploads.db", "SELECT sum(amount) FROM guests"), [(7_000,)])
    undo(shop)
    expect(stored(shop, "uploads.db", "SELECT * FROM guests"), [])
    again = manager.read(manager.store(files))
    expect((again["remembered"], again["result"]["comparison"]["new"]["orders"]), (False, 3))
    manager.send(again)
    shop.wait_for("the same file", lambda: shop.totals().get("third") == (1, 7_000))


def test_a_sending_that_broke_off_and_its_repetition_go_together(shop: Shop) -> None:
    manager = open_shop(shop, destinations=[])
    manager.upload({"wrong.csv": interrupt_upload(manager)})
    undo(shop)
    expect(manager.call("GET", "")["undo"], None)
    await_totals(shop, shop.ledger.totals())


def test_no_repair_brings_the_file_back(shop: Shop) -> None:
    manager = open_shop(shop, emit_from="first-start", backup={"folder": str(shop.folder / "backups")})
    shop.rfmd("backup")
    upload_wrong_file(manager)
    shop.rfmd("backup")
    shop.rfmd(f"backup {shop.folder}/between")
    shop.stop()
    shop.rfmd("undo --yes")
    shop.start()
    shop.await_catch_up()
    for repair in "restore --yes", f"restore {shop.folder}/afterwards --yes", "recount --keep-orders":
        shop.stop()
        expect_words(shop.rfmd(f"restore {shop.folder}/between --yes", status=1), "an import that was taken back")
        shop.rfmd(repair)
        shop.start()
        shop.await_catch_up()
        check_corrections(shop)


def test_a_recount_ends_the_offer(shop: Shop) -> None:
    upload_wrong_file(open_shop(shop, emit_from="first-start"))
    shop.stop()
    shop.rfmd("recount --keep-orders")
    expect_words(shop.rfmd("undo --yes", status=1), ABSENT)


def test_a_refused_undo_leaves_the_shop_running(shop: Shop) -> None:
    manager = open_shop(shop)
    upload_wrong_file(manager)
    (shop.data / "snapshots/undo/before.rfmbackup").write_text("damaged")
    expect_words(shop.rfmd("undo --yes", status=1), "nothing was changed")
    assert manager.call("GET", "")["undo"]["problem"]
    shop.sell(3)
    shop.wait_for("the next order", lambda: {"customer-00002", "stranger"} <= shop.totals().keys())


def expire(shop: Shop, days: int, **settings: object) -> None:
    till, copy = Till(shop, **settings), shop.data / "snapshots/undo/before.rfmbackup"
    till.go_to(START)
    till.send(till.export(first_fit.HISTORY, START, announces=False))
    till.go_to(START + days * DAY - HOUR)
    prompt = shop.rfmd("undo", status=64)
    expect_words(prompt, "The latest import is week.csv", "stay withdrawn", "its results", "taking it back changes")
    till.go_to(START + days * DAY + HOUR)
    expect_words(shop.rfmd("undo --yes", status=1), ABSENT)
    shop.wait_for("the deletion", lambda: not copy.exists())


def test_the_offer_lasts_a_week(shop: Shop) -> None:
    expire(shop, 7)


def test_the_copy_meets_the_deadline_of_erasures(shop: Shop) -> None:
    expire(shop, 3, erasure={"within": "6d"})


def test_an_undo_names_standard_input(shop: Shop) -> None:
    shop.start()
    (shop.folder / "week.csv").write_text("Customer ID,Date,Amount\n7,2025-03-13,50.00\n")
    shop.rfmd(f"import - --send < {shop.folder}/week.csv")
    expect_words(shop.rfmd("undo", status=64), "The latest import is standard input, from")
