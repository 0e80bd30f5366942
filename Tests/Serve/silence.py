"""Lets a shop's source stop, and looks at the status, the cockpit, the alerts and the win-backs."""

import datetime
import json
import time

from ledger import Destination
from processes import request
from served_shop import WELCOME, Shop, expect, expect_words

HOUR, DAY = 3600, 86_400
# A Monday. The shop sells every ten minutes, round the clock.
START = int(datetime.datetime(2025, 3, 3, tzinfo=datetime.UTC).timestamp())


def instant(seconds: float) -> str:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%FT%TZ")


def purchase(customer: str, seconds: int) -> dict:
    name = f"{customer}-{seconds}"
    return {
        "type": "purchase", "event_id": name, "order_id": name, "customer_id": customer, "amount": "10.00",
        "occurred_at": instant(seconds)}


def click(seconds: int) -> dict:
    return {"type": "click", "event_id": str(seconds), "customer_id": "browser", "occurred_at": instant(seconds)}


def start_with_win_back(shop: Shop) -> None:
    shop.start(
        time={"zone": "UTC", "clock": "event"}, contact={"wait_for_orders": True}, partitions=1, destinations=[],
        warnings=[{"name": "silent", "when": "since_order > 10d"}],
        playbooks=[{"name": "win_back", "trigger": {"warning": "silent"}, "holdout": "0%"}])


def actions(shop: Shop) -> list[tuple[str, str]]:
    lines = shop.rfmd("topic read rfm.actions").splitlines()
    return [(event["subject"], event["time"]) for event in map(json.loads, filter(lambda x: x[:1] == "{", lines))]


def append(shop: Shop, events: list[dict]) -> None:
    (shop.folder / "events.ndjson").write_text("".join(json.dumps(event) + "\n" for event in events))
    shop.rfmd(f"topic append shop.events < {shop.folder}/events.ndjson")


def cockpit(shop: Shop, path: str) -> dict:
    status, text = request(shop.data / "cockpit.socket", f"/v1/{path}")
    return json.loads(text) if status == 200 else {}


def problems(shop: Shop) -> list[str]:
    return json.loads(shop.rfmd("status --json").splitlines()[0])["problems"]


def source_alerts(shop: Shop) -> list[tuple]:
    return [(each["id"], each["input"]) for each in cockpit(shop, "overview").get("alerts", []) if "input" in each]


def test_a_quiet_shop_is_a_problem_until_it_is_accepted(shop: Shop) -> None:
    chat, now = Destination(), int(time.time())
    rows = [f"{n},c{n % 50},{instant(now - 6 * HOUR - 600 * n)},10.00" for n in range(2 * 7 * 144)]
    (shop.folder / "orders.csv").write_text("\n".join(["order_id,customer_id,date,amount", *rows]) + "\n")
    # The shop expects webhooks, which never come. Otherwise it would live on files, and its silence would be ordinary.
    shop.start(
        inputs=[*shop.settings["inputs"], {"topic": "shop.woocommerce", "format": "woocommerce"}],
        contact={"wait_for_orders": True}, cockpit=shop.settings["cockpit"] | {"alerts": True},
        destinations=[shop.destination("chat", chat, events=["alerts"])])
    expect(problems(shop), [])
    assert "shop.events" not in shop.rfmd("status"), "an input that nobody has used is listed"
    shop.rfmd(f"import {shop.folder}/orders.csv --send")
    complaint = f"rfmd knows of no order in the shop since {instant(now - 6 * HOUR)[:16]}"
    shop.wait_for("the problem in the status", lambda: complaint in "".join(problems(shop)))
    shop.wait_for("the problem on Overview", lambda: source_alerts(shop) == [("orders_stopped", None)])

    # The problem outlives a kill, and the alert is evaluated at a start.
    shop.kill()
    shop.launch()
    shop.await_ready()
    shop.wait_for("the problem in the status", lambda: problems(shop))
    expect_words(
        shop.rfmd("status"), complaint, "wait for the missing orders", "import a newer export",
        "rfmd resume --silence-is-real")
    shop.wait_for("the alert", lambda: chat.bodies)
    alert = json.loads(next(iter(chat.bodies)))["data"]
    expect((alert["alert"], alert["input"], alert["value"], alert["unit"]), ("orders_stopped", None, 6, "hours"))

    expect_words(shop.rfmd("resume --silence-is-real --yes"), complaint, "The silence is accepted")
    shop.wait_for("a status without problems", lambda: "actions" not in shop.rfmd("status") and not problems(shop))
    expect_words(shop.rfmd("resume --silence-is-real --yes"), "No source has gone quiet")


def test_operations_shows_the_latest_order_and_what_was_refused(shop: Shop) -> None:
    def source() -> dict:
        return (cockpit(shop, "operations").get("sources") or {"inputs": [{}]})["inputs"][0]

    shop.start()
    shop.wait_for("the source", source)
    expect(source(), {"topic": "shop.events", "last_order": None, "last_click": None, "refused": []})
    shop.sell(1)
    expect(request(shop.ports["webhooks"], "/orders", b"{}", {"Authorization": "Bearer wrong"})[0], 401)
    for number in range(3):
        expect(shop.post(purchase("ann", START + number) | {"amount": None}), 200)
    shop.wait_for("the problem on Overview", lambda: source_alerts(shop) == [("orders_unreadable", "shop.events")])
    expect(source()["refused"], [{"reason": "forged", "count": 1}, {"reason": "missing_field", "count": 3}])
    expect_words(
        shop.rfmd("status"), "should hold orders", "refused 1: the sender's secret", "refused 3: missing_field")
    shop.await_log("code=source_stopped")
    stopped = [each for each in cockpit(shop, "operations")["problems"] if each["kind"] == "source_stopped"]
    expect([each.get("about") for each in stopped], ["shop.events"])

    began = instant(time.time())
    shop.sell(1)
    shop.wait_for("the end of the problem", lambda: not problems(shop))
    shop.await_log("code=source_resumed")
    expect_words(shop.rfmd("status"), "'shop.events' delivered no order between", "import a new export")
    assert began <= source()["last_order"][:19] + "Z" <= instant(time.time()), source()


def test_the_cockpit_needs_no_address_of_the_daemon(shop: Shop) -> None:
    del shop.settings["http"]
    shop.configure()
    shop.launch()
    shop.await_log(WELCOME)
    append(shop, [purchase("ann", START + number) | {"amount": None} for number in range(3)])
    shop.wait_for("the problem on Overview", lambda: source_alerts(shop) == [("orders_unreadable", "shop.events")])
    expect([each["topic"] for each in cockpit(shop, "operations")["sources"]["inputs"]], ["shop.events"])


def test_the_cockpit_watches_a_first_source_that_is_added_while_it_runs(shop: Shop) -> None:
    del shop.settings["identity"]
    shop.settings["receive"]["routes"] = []
    shop.start(partitions=1)
    shop.rfmd("add source woocommerce")
    (shop.folder / "errors.ndjson").write_text('{"code":"woocommerce_rest_cannot_view","data":{"status":401}}\n' * 3)
    shop.rfmd(f"topic append webhooks.woocommerce < {shop.folder}/errors.ndjson")
    wanted = [("orders_unreadable", "webhooks.woocommerce")]
    shop.wait_for("the problem on Overview", lambda: source_alerts(shop) == wanted)


def test_a_shop_that_only_imports_gets_the_win_backs_that_its_file_confirms(shop: Shop) -> None:
    """Of three overdue customers, one has ordered, and one became due only after the second file's last order."""
    first, second = START + 14 * DAY, START + 16 * DAY

    def send(orders: list[tuple[str, int]]) -> None:
        rows = [f"{name}-{at},{name},{instant(at)},10.00\n" for name, at in orders]
        (shop.folder / "orders.csv").write_text("order_id,customer_id,date,amount\n" + "".join(rows))
        shop.wait_for("an idle intake", lambda: "lag 0 records" in shop.rfmd("status"))
        shop.rfmd(f"import {shop.folder}/orders.csv --send --announce")
        shop.wait_for("the import", lambda: sum(count for count, _ in shop.totals().values()) == len(orders))

    start_with_win_back(shop)
    orders = [("regular", at) for at in range(START, first, 600)]
    orders += [("buyer", first - 9 * DAY), ("gone", first - 9 * DAY), ("later", second - 10 * DAY + HOUR)]
    send(sorted(orders, key=lambda order: order[1]))
    append(shop, [click(second + DAY)])

    orders += [("buyer", first + HOUR)] + [("regular", at) for at in range(first, second, 600)]
    send(orders)
    append(shop, [click(second + DAY + 600), click(second + DAY + 2 * HOUR)])
    shop.wait_for("the win-back", lambda: actions(shop))
    shop.kill()
    shop.launch()
    shop.await_ready()
    append(shop, [click(second + 2 * DAY)])
    send([*orders, ("regular", second + 2 * DAY)])
    append(shop, [click(second + 3 * DAY)])
    shop.wait_for("the second win-back", lambda: len(actions(shop)) > 1)
    expect([(name, due > instant(second + 2 * DAY)) for name, due in actions(shop)], [("gone", False), ("later", True)])
    warned = [json.loads(line) for line in shop.rfmd("topic read rfm.churn-warnings").splitlines() if line[:1] == "{"]
    expect([event["subject"] for event in warned], ["gone", "later"])
    expect(problems(shop), [])


def stop_during_a_hold(shop: Shop) -> None:
    start_with_win_back(shop)
    unreadable = [purchase("bo", START + n) | {"amount": None} for n in range(3)]
    append(shop, [purchase("ann", START), *unreadable, click(START + 11 * DAY)])
    shop.wait_for("the warning", lambda: '"silent"' in shop.rfmd("topic read rfm.churn-warnings"))
    shop.stop()
    shop.configure(emit_from="first-start")


def recount_during_a_hold(shop: Shop, option: str) -> None:
    stop_during_a_hold(shop)
    shop.rfmd(f"recount {option}")
    shop.start()
    shop.await_catch_up()
    expect_words(shop.rfmd("status"), "wait for the missing orders")
    append(shop, [purchase("bo", START + 12 * DAY), click(START + 23 * DAY)])
    shop.wait_for("a later win-back", lambda: "bo" in dict(actions(shop)))
    assert "ann" in dict(actions(shop)), "the recount has dropped a waiting win-back"
    assert dict(actions(shop))["ann"] > instant(START + 12 * DAY), "the win-back has not waited for the orders"


def test_a_recount_with_the_orders_keeps_a_held_win_back(shop: Shop) -> None:
    recount_during_a_hold(shop, "--keep-orders")


def test_a_recount_without_the_orders_keeps_a_held_win_back(shop: Shop) -> None:
    recount_during_a_hold(shop, "--accept-loss")


def test_a_recount_from_scratch_warns_of_held_win_backs(shop: Shop) -> None:
    stop_during_a_hold(shop)
    before, _ = shop.rfmd("recount --from-scratch").split("deleted:", 1)
    expect_words(before, "actions are waiting for missing orders, and --from-scratch drops them")


def test_a_buyer_whose_order_is_missing_gets_no_win_back(shop: Shop) -> None:
    """Both customers become overdue during the outage. Only one of them has in fact ordered."""
    outage = START + 14 * DAY
    start_with_win_back(shop)
    orders = [purchase("regular", at) for at in range(START, outage, 600)]
    orders += [purchase(name, outage - 9 * DAY) for name in ("buyer", "gone")]
    append(shop, [*sorted(orders, key=lambda order: order["occurred_at"]), click(outage + DAY + 12 * HOUR)])
    shop.wait_for("the warnings", lambda: shop.rfmd("topic read rfm.churn-warnings").count('"silent"') >= 2)
    shop.kill()
    shop.launch()
    shop.await_ready()

    resumed = outage + 2 * DAY
    late = [purchase("regular", resumed), purchase("buyer", outage + HOUR), purchase("regular", resumed + 2 * HOUR)]
    append(shop, [click(resumed - HOUR), *late])
    shop.wait_for("the win-back", lambda: actions(shop))
    [(customer, due)] = actions(shop)
    expect(customer, "gone")
    assert instant(resumed + 600) < due < instant(resumed + 600 + HOUR), due
