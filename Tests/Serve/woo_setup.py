"""Connects a WooCommerce by its address: with `rfmd serve` in an empty folder, and with `rfmd add` to a shop."""

import random
import re
import time
from datetime import datetime

from adding import ask_cockpit
from first_start import LINK, serving_at_terminal
from health import await_health
from processes import request
from pulled_shop import ANN, BEN, CY, ERASURE, TOPIC, PulledShop, buyer, fill_for_a_fit
from served_shop import TOKEN, WELCOME, Shop, empty_folder, expect, expect_words, temporary_shop
from silence import actions, instant
from undo import await_rules
from woocommerce_orders import BASKET

EXPORTS = "webtoffee", "advanced", "analytics"
# This customer buys only at the till.
TILL_CUSTOMER = "dee@example.org"


def one_command_reaches_the_ledger(shop: Shop) -> None:
    """This is a quick test, which runs apart from the module's slow ones."""
    with PulledShop(shop) as woo, empty_folder(shop):
        ids = woo.fill(120)
        woo.refund(ids[0], 300)
        woo.trash(ids[1])
        woo.anonymise(buyer(3))
        woo.place(ANN, 700, status=BASKET)
        shop.launch(f"{woo.url} {woo.key_options}")
        shop.await_log(WELCOME)
        expect_words(shop.log, "the currency EUR and the time zone Europe/Berlin", "rfmd erase")
        woo.await_ledger()
        shop.stop()


def test_one_command_fits_the_model_and_can_be_repeated(shop: Shop) -> None:
    with PulledShop(shop) as woo, empty_folder(shop):
        fill_for_a_fit(woo)
        for is_first in True, False:
            shop.launch(f"{woo.url}/wp-admin/ {woo.key_options}")
            shop.await_log(WELCOME)
            expect(len(re.findall(r"^\{", shop.rfmd("fit --list --json"), re.M)), 1)
            woo.await_ledger()
            expect(woo.written(), len(woo.orders))
            if is_first:
                expect(woo.records("rfm.tier-changes") + woo.records("rfm.churn-warnings"), [])
            shop.stop()
            assert woo.secret not in shop.log + shop.config.read_text()
            woo.place(ANN, 700)
        expect([path.stat().st_mode & 0o777 for path in shop.folder.glob("*.consumer-*")], [0o600, 0o600])


def test_a_wrong_key_writes_nothing(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.keys.clear()
        before = set(shop.folder.iterdir())
        output = shop.rfmd(f"serve {woo.url} {woo.key_options}", 1)
        expect_words(output, "refuses the key", "the permission Read", f"give it to 'rfmd serve {woo.url}'")
        expect(set(shop.folder.iterdir()), before)
        woo.configure(pulls=False)
        text = shop.config.read_text()
        expect_words(woo.add(status=1), "nothing was changed", "refuses the key")
        expect((shop.config.read_text(), list(shop.folder.glob("*.consumer-*"))), (text, []))
        expect_words(shop.rfmd(f"serve {woo.url}", 64), "exists already", "add source woocommerce --url")


def test_an_untrusted_certificate_names_the_system_store(shop: Shop) -> None:
    with PulledShop(shop, tls=True) as woo:
        expect_words(shop.rfmd(f"serve {woo.url} {woo.key_options}", 1), "update-ca-certificates")


def test_a_reload_ends_the_wait_that_the_health_names(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.start()
        woo.await_poll()
        began, woo.fault = woo.clock(), "maintenance"
        woo.await_problem("HTTP 503")
        problem, woo.fault = woo.problem(), None
        shop.rfmd("reload")
        woo.await_poll()
        expect_words(problem, "rfmd reload")
        attempt = datetime.fromisoformat(re.search(r"next attempt is at (\S+),", problem)[1])
        assert began - 1 <= attempt.timestamp() - 600 <= woo.clock(), problem


def test_a_swapped_key_and_secret_are_not_sent(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.pull["key"], woo.pull["secret"] = woo.pull["secret"], woo.pull["key"]
        expect_words(shop.rfmd(f"serve {woo.url} {woo.key_options}", 1), "mixed up")
        woo.configure(pulls=False)
        expect_words(woo.add(status=1), "mixed up")
        expect(woo.requests, [])


def test_an_address_without_a_scheme_gets_a_hint(shop: Shop) -> None:
    for address in "shop.example", "www.shop.example:8443/wp-admin/":
        expect_words(shop.rfmd(f"serve {address}", 1), f"https://{address}")
    for file in "orders.CSV", "exports/orders.dat":
        assert "https://" not in shop.rfmd(f"serve {file}", 1)


def test_an_unfinished_history_misses_no_fit(shop: Shop) -> None:
    with PulledShop(shop) as woo, empty_folder(shop):
        fill_for_a_fit(woo)
        list_orders = woo.list_orders

        def list_slowly(query: dict[str, str]) -> object:
            """The daemon must look at its fits while it has only some of the customers."""
            time.sleep(0.5)
            return list_orders(query)

        woo.list_orders = list_slowly
        shop.launch(f"{woo.url} {woo.key_options}")
        shop.await_log("code=fit_in_force")
        shop.stop()
        assert "no fit for these rules" not in shop.log, shop.log


def test_a_setting_of_the_pull_names_its_prefix(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.configure(pulls=False)
        for key, value in ("certificates", "ca.pem"), ("every", "5m"), ("reread", "1d"):
            expect_words(woo.add(f"--set {key}={value}", 64), f"--set pull.{key}=")


def test_a_padded_key_starts_a_shop(shop: Shop) -> None:
    with PulledShop(shop) as woo, empty_folder(shop):
        key, secret = shop.secret("padded-key", f"\ufeff{woo.key}"), shop.secret("padded-secret", f"{woo.secret} ")
        woo.fill(5)
        shop.launch(f"{woo.url} --key-file {key['file']} --secret-file {secret['file']}")
        shop.await_log(WELCOME)
        shop.stop()


def win_back_through_klaviyo(woo: PulledShop, command: str) -> None:
    """Starts the page's win-back, and makes the regular customers overdue by cancelling their latest orders."""
    shop = woo.shop
    shop.rfmd(f"{command} --url {shop.crm.url} --secret-file {shop.token['file']}")
    playbook = {"trigger": {"warning": "overdue"}, "again": "60d", "holdout": "10%", "to": "klaviyo"}
    changes = [{"kind": "playbook", "name": "win_back", "definition": playbook}]
    revision = ask_cockpit(shop, "/v1/edits")["revision"]
    ask_cockpit(shop, "/v1/edits", {"revision": revision, "changes": changes, "confirm": True})
    await_rules(shop)
    woo.pass_time(120)
    expect(actions(shop), [])
    regulars = [buyer(number) for number in range(30)]
    for email in regulars:
        for id in woo.ids_of(email)[:3]:
            woo.edit(id, status="cancelled")

    def has_arrived() -> bool:
        return any(email.encode() in body for body in shop.crm.bodies if b"action_due" in body for email in regulars)

    woo.pass_time_until("a win-back", has_arrived, step=120)


def test_a_terminal_reaches_a_win_back(shop: Shop) -> None:
    """Tests/Page/owned.py takes the README's way, through the browser."""
    with PulledShop(shop, moves_time=True) as woo, empty_folder(shop):
        fill_for_a_fit(woo)
        with serving_at_terminal(shop, woo.url) as terminal:
            terminal.answer("Enter the consumer key", woo.key)
            terminal.answer("Enter the consumer secret", woo.secret)
            terminal.answer("only on request?", "yes")
            terminal.await_text(WELCOME)
            assert LINK.search(terminal.text) and woo.secret not in terminal.text, terminal.text
            expect_words(shop.config.read_text(), "trashed_orders: remove", "anonymised_orders: erase")
            shop.ports["daemon"] = int(re.search(r"^http: .*:(\d+)", shop.config.read_text(), re.M)[1])
            woo.await_ledger()
            win_back_through_klaviyo(woo, "add destination klaviyo --set events=tier")


def test_beside_webhooks(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        ids = woo.fill(30)
        woo.refund(ids[0], 300)
        woo.start(pulls=False, webhooks=True)
        woo.deliver(woo.webhooks)
        woo.await_ledger()
        # No webhook reports this, and backfill cannot raise an order that a live record has refunded.
        woo.delete_refund(ids[0])
        woo.place(ANN, 700, at=woo.ago(200))
        expect_words(woo.add(), "beside the webhooks")
        woo.check()

        woo.webhooks.clear()
        for id in ids[1:6]:
            woo.refund(id, 100)
            woo.place(BEN, 900 + id)
        woo.edit(ids[6], status="cancelled")
        woo.trash(ids[7])
        # The first copies race with the poll, and the second ones come after it.
        for seed in 1, 2:
            woo.deliver(random.Random(seed).sample(woo.webhooks, len(woo.webhooks)))
            woo.check()


def test_the_api_corrects_late_webhooks_about_the_trash(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        restored, trashed, purged, broken = woo.fill(4)
        # No poll lists these orders, and no reread is due.
        woo.change(restored, "order.deleted", moves_time=False)
        woo.change(trashed, "order.restored", moves_time=False)
        woo.change(trashed, None, moves_time=False, is_trashed=True)
        late = woo.webhooks[-2:]
        woo.start(webhooks=True)
        woo.check()
        woo.deliver(late)
        woo.check()

        # These arrive during an outage, so only the next process can look their orders up.
        woo.fault, woo.look_up_faults[broken] = "fatal_error", "fatal_error"
        woo.trash(purged)
        woo.delete(purged)
        woo.change(broken, "order.deleted", moves_time=False, is_trashed=True)
        woo.deliver(late + woo.webhooks[-2:])
        shop.stop()
        woo.fault = None
        shop.launch()
        woo.check()
        expect(woo.problem(), "")


def test_a_new_pull_ends_the_problem_of_missed_webhooks(shop: Shop) -> None:
    """Like every new shop, this one also has a route that nobody uses."""
    with PulledShop(shop, moves_time=True) as woo:
        woo.configure(pulls=False, webhooks=True)
        shop.rfmd(f"add source stripe --secret-file {shop.secret('stripe', 'whsec_hush-stripe-endpoint')['file']}")
        shop.launch()
        shop.await_log(WELCOME)
        woo.place(ANN, 700)
        woo.deliver(woo.webhooks)
        shop.stop()
        woo.place(BEN, 900)
        shop.clock.skip(600)
        shop.launch()
        await_health(shop, "webhooks_missed")
        woo.add()
        woo.await_ledger()
        await_health(shop, None)


def test_a_tracker_beside_a_pull_misses_only_its_own_sales(shop: Shop) -> None:
    def start(**keys: str) -> None:
        route = {"path": "/segment", "topic": "segment", "kind": "bearer", "secrets": [shop.token]}
        shop.configure(
            inputs=[woo.input, {"topic": "segment", "format": "segment", **keys}], pull=[woo.pull], destinations=[],
            receive=shop.settings["receive"] | {"routes": [route]})
        shop.start()
        woo.await_poll()

    with PulledShop(shop, moves_time=True) as woo:
        woo.fill(2)
        start()
        call = b'{"type":"identify","userId":"9001"}'
        expect(request(shop.ports["webhooks"], "/segment", call, {"Authorization": f"Bearer {TOKEN}"})[0], 200)
        shop.stop()
        shop.clock.skip(600)
        start(overlap="none")
        await_health(shop, "webhooks_missed", "--announce --shop NAME")
        # This order is from before the outage, so its import does not end the problem.
        woo.send_file(f"order_id,customer_id,date,amount\nA1,dee,{instant(woo.ago(2))},10.00\n", "--shop none")
        shop.stop()
        start()
        await_health(shop, None)


def pull_after_export(shop: Shop, kind: str, number_offset: int) -> None:
    with PulledShop(shop) as woo:
        woo.number_offset = number_offset
        ids = woo.fill(40)
        woo.start(pulls=False, erasure=ERASURE)
        woo.send_file(woo.export(kind))
        shop.wait_for("the export", lambda: sum(count for count, _ in shop.totals().values()) == 40)
        woo.refund(ids[0], 300)
        woo.trash(ids[1])
        output = woo.add("--anonymised erase")
        expect_words(output, "Orders that you have imported count once")
        assert "recount" not in output
        woo.check()
        for email in buyer(2), buyer(3):
            woo.anonymise(email)
            woo.exceptions[email] = None
        woo.check()


def test_after_each_export(_: Shop) -> None:
    for kind, number_offset in [*((kind, 0) for kind in EXPORTS), ("webtoffee", 5_000), ("advanced", 5_000)]:
        print(f"the export {kind}, with numbers that are {number_offset} above the ids", flush=True)
        with temporary_shop() as shop:
            pull_after_export(shop, kind, number_offset)


def till_export(id: object, seconds: int) -> str:
    return f"order_id,customer_id,date,amount\n{id},{TILL_CUSTOMER},{instant(seconds)},70.00\n"


def test_an_export_after_the_pull_is_refused(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(40)
        woo.start()
        woo.await_poll()
        for kind in EXPORTS:
            expect_words(woo.send_file(woo.export(kind), status=1), "nothing was sent", "count twice", "--shop none")
        woo.check()
        expect(len(shop.totals()), len(woo.ledger()))
        for count, days, options in (1, 200, ""), (2, 3, "--shop none"):
            woo.send_file(till_export(f"T{count}", woo.ago(days)), options)
            woo.exceptions[TILL_CUSTOMER] = (count, count * 7_000)
            woo.check()


def test_an_export_can_be_compared_with_the_pull(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        woo.fill(40)
        woo.start()
        woo.check()
        (path := shop.folder / "export.csv").write_text(woo.export("advanced"))
        expect_words(shop.rfmd(f"import {path} --compare"), "These orders cannot be sent", "count twice")
        expect_words(shop.rfmd(f"import {path} --compare --send", status=1), "nothing was sent")
        woo.check()


def anonymise_two_customers(woo: PulledShop, options: str, note: str) -> None:
    """Ann has an account, and Ben is a guest. Cy was anonymised before rfmd could know them."""
    for email, account in [(ANN, 7), (BEN, 0), (CY, 8)] * 2:
        woo.place(email, 1_000, account=account, at=woo.ago(20 - len(woo.orders)))
    woo.anonymise(CY)
    woo.start(pulls=False, erasure=ERASURE)
    expect_words(woo.add(options), note)
    woo.check()
    woo.anonymise(ANN)
    woo.anonymise(BEN)


def test_anonymised_orders_erase_nobody_by_default(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        anonymise_two_customers(woo, "", "rfmd erase")
        woo.exceptions = {ANN: (2, 2_000), BEN: (2, 2_000)}
        woo.check()


def test_anonymised_orders_erase_on_request(shop: Shop) -> None:
    """In the older storage, only a reread finds them."""
    with PulledShop(shop, posts_storage=True) as woo:
        anonymise_two_customers(woo, "--anonymised erase --set pull.reread=1s", "erases its customer")
        woo.exceptions = {ANN: None, BEN: None}
        woo.check()


def test_an_anonymised_order_erases_no_customer_of_a_till(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        id = woo.place(ANN, 1_000, at=woo.ago(10))
        woo.anonymise(ANN)
        woo.start(pulls=False, erasure=ERASURE)
        woo.send_file(till_export(id, woo.ago(9.3)))
        woo.exceptions[TILL_CUSTOMER] = (1, 7_000)
        woo.await_ledger()
        woo.add("--anonymised erase")
        woo.check()


def test_an_anonymised_order_erases_no_clerk(shop: Shop) -> None:
    with PulledShop(shop) as woo:
        for email in ANN, BEN:
            woo.place(email, 1_000, account=5, at=woo.ago(10))
        woo.input["anonymised_orders"] = "erase"
        woo.start(erasure=ERASURE, identity={"staff": ["5"]})
        woo.await_poll()
        woo.anonymise(ANN)
        shop.wait_for("the dead letter", lambda: woo.records("rfm.dead-letters"))
        expect_words(shop.rfmd("dlq list"), "rfmd erase")
        woo.exceptions = {"5": (2, 2_000), BEN: None}
        woo.accounts.clear()
        woo.check(dead_letters=1)


def test_a_second_shop(shop: Shop) -> None:
    """Both shops have the same order id and the same account, for different people."""
    with PulledShop(shop) as woo, PulledShop(shop) as second:
        woo.place(ANN, 1_000, account=7, at=woo.ago(10))
        id = second.place(BEN, 2_000, account=7, at=woo.ago(10))
        woo.start()
        expect_words(woo.add("--name again", 64), "already fetches this shop")
        expect_words(second.add(status=64), "fetches another address", "--name")
        second.add("--name de --set pull.reread=1s")
        woo.exceptions["de-7"] = (1, 2_000)
        woo.check()
        second.delete(id)
        woo.exceptions.clear()
        woo.check()


def test_a_new_address_needs_the_key(shop: Shop) -> None:
    with PulledShop(shop) as woo, PulledShop(shop) as moved:
        woo.fill(10)
        woo.start(pulls=False)
        woo.add()
        woo.check()
        before = shop.config.read_text()
        expect_words(shop.rfmd(f"add source woocommerce --url {moved.url} --topic {TOPIC}", 64), "--key-file")
        expect((moved.requests, shop.config.read_text()), ([], before))
        moved.orders, moved.ids, moved.accounts = dict(woo.orders), woo.ids, woo.accounts
        moved.add(f"--topic {TOPIC}")
        moved.check()
        assert woo.key not in str(moved.requests) and moved.key not in str(woo.requests)
