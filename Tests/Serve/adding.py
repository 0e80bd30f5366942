"""`rfmd add` on a running shop, which must take each change without losing or refusing a webhook."""

import base64
import contextlib
import hmac
import http.server
import json
import os
import pty
import shlex
import subprocess
import threading
import time
from collections.abc import Iterator

from first_start import Terminal
from ledger import Order
from processes import TIMEOUT, request
from served_shop import RFMD, Shop, expect, expect_words


@contextlib.contextmanager
def unrepeated_traffic(shop: Shop) -> Iterator[None]:
    """Like WooCommerce, this sends each webhook once."""
    with shop.traffic():
        shop.await_acknowledgements(3)
        yield
        shop.await_acknowledgements(3)
    expect(shop.ledger.unacknowledged, [])


def send_through_woocommerce(shop: Shop, order: Order) -> None:
    placed = order.placed_at[:19]
    body = json.dumps({
        "id": order.number + 1, "order_key": f"wc_{order.number}", "status": "processing", "currency": "EUR",
        "customer_id": order.customer, "total": f"{order.cents / 100:.2f}", "date_created_gmt": placed,
        "date_modified_gmt": placed, "billing": {"email": f"{order.customer}@example.org"},
    }).encode()
    secret = (shop.folder / "rfmd-woocommerce.secret").read_bytes().strip()
    headers = {"X-WC-Webhook-Signature": base64.b64encode(hmac.digest(secret, body, "sha256")).decode()}
    expect(request(shop.ports["webhooks"], "/woocommerce", body, headers)[0], 200)
    shop.ledger.acknowledged.add(order)


def ask_cockpit(shop: Shop, path: str, body: dict | None = None) -> dict:
    status, text = request(shop.data / "cockpit.socket", path, body and json.dumps(body).encode())
    assert status == 200, f"{path}: {status} {text}"
    return json.loads(text)


def test_sources_are_added_under_traffic(shop: Shop) -> None:
    shop.start()
    shop.check()
    with unrepeated_traffic(shop):
        expect_words(shop.rfmd("add source woocommerce"), "has applied", "rfmd now reads webhooks.woocommerce")
        shop.rfmd("add source segment")
    # Through another input, an order could overtake its customer's earlier ones.
    shop.check()
    send_through_woocommerce(shop, shop.ledger.new_order())
    shop.wait_for("the order", lambda: shop.totals() == shop.ledger.totals())
    shop.check()


def test_a_source_is_added_although_the_file_is_in_the_data_folder(shop: Shop) -> None:
    shop.data = shop.folder
    shop.start(data=".")
    shop.check()
    with unrepeated_traffic(shop):
        expect_words(shop.rfmd("add source segment"), "has applied")
    shop.check()


def test_a_rejected_input_leaves_the_daemon_running(shop: Shop) -> None:
    shop.start()
    shop.check()
    shop.configure(money={"currency": "USD"})
    expect_words(shop.rfmd("add source woocommerce", status=1), "has not applied it", "currency")
    assert "code=stopping" not in shop.log
    shop.check()


def test_a_setting_that_a_start_would_refuse_is_not_saved(shop: Shop) -> None:
    shop.start()
    shop.check()
    shop.stop()
    del shop.settings["identity"]
    shop.configure(inputs=[{"topic": "shop.events", "intake": True}], receive={})
    before = shop.config.read_text()
    expect_words(shop.rfmd("add source native --set intake=false", status=78), "went through the intake before")
    expect(shop.config.read_text(), before)


def test_a_copied_format_counts_as_its_original(shop: Shop) -> None:
    for kind in ["shopify", "stripe"]:
        shop.shell(f"{shlex.quote(RFMD)} formats {kind} > {shop.folder}/my-{kind}.yaml")
    secret = shop.folder / "issued"
    secret.write_text("a-secret-of-the-vendor\n")
    command = f"add source shopify --secret-file {secret}"
    for orders, payments in [("shopify", "stripe"), ("./my-shopify.yaml", "./my-stripe.yaml")]:
        shop.configure(inputs=[{"topic": "sold", "format": orders}, {"topic": "paid", "format": payments}], receive={})
        expect_words(shop.rfmd(command), "orders/create", "add source stripe --topic paid --set overlap=likely")
        expect_words(shop.config.read_text(), "path: /shopify, topic: sold")
        expect_words(shop.rfmd(f"{command} --name de"), "a shop of its own")
        expect_words(shop.config.read_text(), "shop: de, prefix: de-")


def test_a_mistyped_path_is_shown_whatever_else_arrives(shop: Shop) -> None:
    shop.start()
    for path in ["/odrers?token=hush", *(f"/scan/{number}" for number in range(20)), "/%1B[2J%0A" + "x" * 200]:
        expect(shop.post({}, path), 404)
    status = shop.rfmd("status")
    expect_words(status, "/odrers was refused", "(did you mean '/orders'?)", f" /??2J?{'x' * 58} was refused")
    expect((status.count("was refused"), shop.log.count("code=webhook_refused")), (2, 2))
    expect_words(shop.log, "path=/odrers")
    assert "hush" not in status + shop.log


def test_the_first_route_and_destination_need_no_restart(shop: Shop) -> None:
    """Without identity, the new input is also the first that needs the intake."""
    del shop.settings["identity"]
    cockpit = shop.settings["cockpit"] | {"editing": True}
    shop.start(receive=shop.settings["receive"] | {"routes": []}, destinations=[], cockpit=cockpit)
    expect(ask_cockpit(shop, "/v1/operations")["delivery"], None)
    shop.rfmd("add source woocommerce")
    shop.rfmd(f"add destination webhook --name crm --url {shop.crm.url} --set contact=email --set start=earliest")
    expect([json.loads(body)["type"] for body in shop.crm.bodies], ["rfm.test.v1"])
    shop.crm.received.clear()
    for _ in range(4):
        send_through_woocommerce(shop, shop.ledger.new_order())
    shop.wait_for("the events", lambda: shop.crm.moves() == shop.ledger.moves())
    expect(shop.totals(), shop.ledger.totals())
    addresses = {json.loads(body)["data"]["contacts"]["email"] for body in shop.crm.bodies}
    expect(addresses, {"customer-00000@example.org", "customer-00001@example.org"})
    assert '"crm"' in json.dumps(ask_cockpit(shop, "/v1/operations")["delivery"])

    shop.rfmd(f"add destination webhook --name mail --url {shop.crm.url}")
    playbook = {"trigger": {"ladder": "tier", "to": "third"}, "holdout": "10%", "to": "mail"}
    changes = [{"kind": "playbook", "name": "win_back", "definition": playbook}]
    # The new destination has the default events, so it hears of the holdout.
    draft = {"revision": ask_cockpit(shop, "/v1/edits")["revision"], "changes": changes, "confirm": True}
    ask_cockpit(shop, "/v1/edits", draft)
    expect_words(shop.rfmd("edits"), "win_back", "to: mail")


def test_a_terminal_is_asked_for_the_secret_after_the_instructions(shop: Shop) -> None:
    shop.start()
    ours, theirs = pty.openpty()
    process = subprocess.Popen(
        [RFMD, "add", "source", "stripe"], cwd=shop.folder, env=shop.environment,
        preexec_fn=lambda: os.login_tty(theirs))
    try:
        terminal = Terminal(ours)
        terminal.await_text(f"http://127.0.0.1:{shop.ports['webhooks']}/stripe")
        terminal.answer("Enter the endpoint's signing secret", "whsec_typed")
        expect(process.wait(TIMEOUT), 0)
    finally:
        process.kill()
    assert "whsec_typed" not in terminal.text + shop.log + shop.config.read_text()
    now, body = int(time.time()), b'{"type": "ping"}'
    signature = hmac.digest(b"whsec_typed", b"%d.%s" % (now, body), "sha256").hex()
    expect(request(shop.ports["webhooks"], "/stripe", body, {"Stripe-Signature": f"t={now},v1={signature}"})[0], 200)


class Vendor(http.server.BaseHTTPRequestHandler):
    """Answers as all chats and marketing systems do when they accept a request."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        body = b"ok" if "slack" in self.path else b'{"errcode": 0, "code": 0, "success": true, "message": "success"}'
        self.send_response(401 if "closed" in self.path else 202 if "klaviyo" in self.path else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments: object) -> None:
        pass


def test_every_kind_of_destination_is_tested_first(shop: Shop) -> None:
    vendor = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Vendor)
    threading.Thread(target=vendor.serve_forever, daemon=True).start()
    shop.configure(destinations=[])

    def add(kind: str, path: str, options: str, status: int) -> str:
        lines = f"http://127.0.0.1:{vendor.server_address[1]}/{path}\\nhush-one\\nhush-two\\n"
        command = f"{shlex.quote(RFMD)} add destination {kind} --url-file - {options} --config {shop.config}"
        return shop.shell(f"printf '{lines}' | {command}", status)

    key = "--secret-file -"
    kinds = {
        "webhook": "", "slack": "", "wecom": "", "dingtalk": key, "feishu": key, "klaviyo": key, "segment": key,
        "braze": key, "customerio": f"--site-id-file - {key}",
    }
    for kind, options in kinds.items():
        before = shop.config.read_text()
        refusal = add(kind, "closed", options, 1)
        expect_words(refusal, "has failed its test")
        expect(shop.config.read_text(), before)
        assert "hush" not in refusal + add(kind, kind, options, 0) + shop.config.read_text()
    expect_words(shop.config.read_text(), "kind: klaviyo, contact: email", "email: contact")
    assert "could not be checked" not in shop.rfmd("validate")
    advice = shop.rfmd("add source bearer --name orders")
    expect_words(advice, "no rule limits how often", " add destination klaviyo ")
    shop.shell(advice.partition("To set that, run:\n")[2].splitlines()[0])
    expect_words(shop.config.read_text(), "times: 2", "wait_for_orders: true")
    assert "no rule limits" not in shop.rfmd("validate")
