"""Runs the two examples of docs/events/apis.md against strict mocks, and looks at what each customer gets."""

import datetime
import http.server
import json
import re
import shlex
import sys
import textwrap
import threading

from adding import ask_cockpit
from processes import ROOT, TIMEOUT, request
from served_shop import Shop, expect, expect_words

# Tests/Receivers/vendors.py accepts this key.
KEY = "hush-key"
ODD_NAME = 'Bo","code":"FREE \\ {{ id }} 🙂'
CUSTOMERS = {
    "plain": {"email": "plain@example.org", "phone": "+12025550141", "name": "Ann"},
    "odd": {"email": "odd@example.org", "phone": "+12025550142", "name": ODD_NAME},
    "nameless": {"email": "nameless@example.org", "phone": "+12025550143"},
    "same-phone": {"email": "same-phone@example.org", "phone": "+12025550141", "name": "Ben"},
    "no-phone": {"email": "no-phone@example.org", "name": "Cy"},
    "refuses": {"email": "refuses@example.org", "phone": "+12025550144", "name": "Di", "marketing": False},
}
GREETINGS = {
    "plain@example.org": "Ann", "odd@example.org": ODD_NAME, "nameless@example.org": "there",
    "same-phone@example.org": "Ben", "no-phone@example.org": "Cy",
}


def example(language: str, port: int) -> str:
    """Returns the page's block in this language, with a loopback port in place of the vendor's host."""
    page = (ROOT / "docs/events/apis.md").read_text()
    [block] = re.findall(rf"```{language}\n(.*?)```", page, re.DOTALL)
    text = re.sub(r"https://[^/\s]+", f"http://127.0.0.1:{port}", textwrap.dedent(block))
    expect(re.findall(r"://([^/\s]+)", text), [f"127.0.0.1:{port}"])
    return text


def start_mock(shop: Shop, vendor: str, **mode: object) -> int:
    """Returns the port. `mode` is a Mode of Tests/Receivers/receivers.py."""
    (shop.folder / "api.mode").write_text(json.dumps(mode))
    program = str(ROOT / "Tests/Receivers/receivers.py")
    shop.spawn("receivers", shlex.join([sys.executable, "-B", program, ".", f"api={vendor}"]))
    shop.wait_for("the mock", (shop.folder / "api.applied").exists)
    return json.loads((shop.folder / "ports").read_text())["api"]


def requests(shop: Shop) -> list[dict]:
    return [json.loads(line) for line in (shop.folder / "api.log").read_text().splitlines()]


def messages(shop: Shop, since: int = 0) -> list[tuple[str, dict]]:
    """Returns the recipients and bodies of the requests from this index on, sorted by recipient."""
    found = requests(shop)[since:]
    expect([each["violation"] for each in found if each["violation"]], [])
    events = sorted((event for each in found for event in each["events"]), key=lambda event: event["customer"])
    return [(event["customer"], json.loads(event["body"])) for event in events]


def open_shop(shop: Shop, destinations: str = "") -> None:
    del shop.settings["destinations"]
    shop.secret("listmonk.header", f"token rfmd:{KEY}\n")
    shop.configure(
        attributes={"email": "contact", "phone": "contact", "name": "contact", "marketing": "consent"},
        cockpit=shop.settings["cockpit"] | {"editing": True})
    shop.config.write_text(shop.config.read_text() + destinations)
    shop.launch()
    shop.await_ready()
    now = datetime.datetime.now(datetime.UTC).isoformat()
    for name, attributes in CUSTOMERS.items():
        event = {"type": "purchase", "event_id": name, "customer_id": name, "amount": "60.00", "occurred_at": now}
        expect(shop.post(event | {"attributes": attributes}), 200)
    shop.wait_for("the customers", lambda: len(shop.totals()) == len(CUSTOMERS))


def campaign(shop: Shop, destination: str, **parameters: str) -> dict:
    """Returns the draft of a campaign to everybody."""
    arm = {"name": "offer", "to": destination} | ({"with": parameters} if parameters else {})
    definition = {"trigger": {"once": "now"}, "holdout": "0%", "arms": [arm]}
    changes = [{"kind": "playbook", "name": "spring", "definition": definition}]
    return {"revision": ask_cockpit(shop, "/v1/edits")["revision"], "changes": changes, "confirm": True}


def expect_outcomes(shop: Shop, **wanted: int) -> None:
    """Waits until the only destination has settled as many messages as are wanted, and has none left to send."""
    counts: dict[str, int] = {}

    def is_settled() -> bool:
        status, text = request(shop.ports["sender"], "/status")
        for destination in json.loads(text)["destinations"] if status == 200 else []:
            counts.update(destination["counts"])
        settled = sum(counts.get(state, 0) for state in ("done", "refused", "in_doubt", "skipped"))
        return settled >= sum(wanted.values()) and counts["waiting"] + counts["sending"] == 0

    shop.wait_for("the outcomes", is_settled)
    expect({state: counts[state] for state in wanted}, wanted)


def mail(address: str, name: str, variant: str, code: str) -> tuple[str, dict]:
    data = {"name": name, "variant": variant, "code": code}
    return address, {
        "subscriber_mode": "external", "subscriber_emails": [address], "template_id": 5, "data": data,
        "headers": [{"List-Unsubscribe": "<mailto:unsubscribe@shop.example>"}]}


def sms(number: str, code: str) -> tuple[str, dict]:
    return number, {"from": "+12025550100", "to": number, "text": f"We miss you. Your code: {code}"}


def add_sms(shop: Shop, port: int, key: str, status: int = 0) -> str:
    command = example("sh", port).strip()
    return shop.shell(f"echo 'Bearer {key}' | {command} --header-file - --config {shop.config}", status)


def test_the_mail_example(shop: Shop) -> None:
    open_shop(shop, example("yaml", start_mock(shop, "listmonk")))
    expect_words(shop.rfmd("deliver test mail"), "mail accepted a sample action for you@shop.example.")
    expect(messages(shop), [mail("you@shop.example", "there", "test", "")])
    ask_cockpit(shop, "/v1/edits", campaign(shop, "mail", code="007"))
    expect_outcomes(shop, done=len(GREETINGS))
    expect(messages(shop, since=1), [mail(*greeting, "offer", "007") for greeting in sorted(GREETINGS.items())])


def test_the_sms_example(shop: Shop) -> None:
    port = start_mock(shop, "telnyx")
    open_shop(shop)
    output = add_sms(shop, port, KEY)
    expect_words(output, "sms accepted a sample action for +12025550123.", "has applied")
    expect(messages(shop), [sms("+12025550123", "test")])
    [secret] = shop.folder.glob("*sms.authorization.header")
    expect((secret.read_text().strip(), secret.stat().st_mode & 0o777), (f"Bearer {KEY}", 0o600))

    _, refusal = request(shop.data / "cockpit.socket", "/v1/edits", json.dumps(campaign(shop, "sms")).encode())
    expect_words(refusal, "the body of 'sms' needs with.code")
    draft = campaign(shop, "sms", code="BACK10")
    ask_cockpit(shop, "/v1/edits/test", draft)
    expect(messages(shop, since=1), [sms("+12025550123", "BACK10")])

    ask_cockpit(shop, "/v1/edits", draft)
    expect_outcomes(shop, done=3, refused=1, skipped=1)
    numbers = ["+12025550141", "+12025550142", "+12025550143"]
    expect(messages(shop, since=2), [sms(number, "BACK10") for number in numbers])
    assert KEY not in output + shop.log + shop.config.read_text()


def test_a_sample_names_what_real_messages_may_lack(shop: Shop) -> None:
    shop.configure(destinations=[])
    fields = "{{ values.spend.33d }} {{ arm }} {{ rung ?? none }}"
    command = example("sh", start_mock(shop, "telnyx")).strip().replace("{{ with.code }}", fields)
    output = shop.shell(f"echo 'Bearer {KEY}' | {command} --header-file - --config {shop.config}")
    expect_words(output, "stand-ins for values.spend.33d.", "no values for 33d")
    expect_words(shop.rfmd("validate"), "no values for 33d")


def test_a_wrong_key_changes_nothing(shop: Shop) -> None:
    shop.configure(destinations=[])
    before = shop.config.read_text()
    output = add_sms(shop, start_mock(shop, "telnyx"), "hush-wrong", status=1)
    expect_words(output, "has failed its test")
    [attempt] = requests(shop)
    expect_words(attempt["violation"], "wrong key")
    expect((shop.config.read_text(), list(shop.folder.glob("*.header"))), (before, []))
    assert "hush" not in output


def test_an_unknown_outcome_is_not_repeated(shop: Shop) -> None:
    """The second request gets no response. The fourth gets status 500, with a page that quotes key and address."""
    open_shop(shop, example("yaml", start_mock(shop, "listmonk", faults=["drop_after", "fail"], every=2)))
    ask_cockpit(shop, "/v1/edits", campaign(shop, "mail"))
    expect_outcomes(shop, done=3, in_doubt=2)
    expect([address for address, _ in messages(shop)], sorted(GREETINGS))
    shown = shop.rfmd("deliver list mail") + shop.log
    expect_words(shown, "cannot serve")
    expect([secret for secret in [KEY, *GREETINGS] if secret in shown], [])


def test_a_proxys_503_is_not_repeated(shop: Shop) -> None:
    open_shop(shop, example("yaml", start_mock(shop, "listmonk", faults=["busy"], every=2)))
    ask_cockpit(shop, "/v1/edits", campaign(shop, "mail"))
    expect_outcomes(shop, done=3, in_doubt=2)
    expect([address for address, _ in messages(shop)], sorted(GREETINGS))


def test_a_put_that_a_kill_interrupts_is_not_repeated(shop: Shop) -> None:
    recipients: list[str] = []
    was_killed = threading.Event()

    class StallingAPI(http.server.BaseHTTPRequestHandler):
        def do_PUT(self) -> None:
            responds = was_killed.is_set()
            recipients.extend(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["subscriber_emails"])
            was_killed.wait(TIMEOUT)
            if responds:
                self.send_response_only(204)
                self.end_headers()

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), StallingAPI)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    open_shop(shop, example("yaml", server.server_address[1]) + "    method: PUT\n    concurrency: 1\n")
    ask_cockpit(shop, "/v1/edits", campaign(shop, "mail"))
    shop.wait_for("the first request", lambda: recipients)
    shop.kill()
    was_killed.set()
    shop.launch()
    shop.await_ready()
    expect_outcomes(shop, done=len(GREETINGS) - 1, in_doubt=1)
    expect(sorted(recipients), sorted(GREETINGS))
