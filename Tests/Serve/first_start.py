"""Starts `rfmd serve` in a folder without a configuration, as a new user does."""

import contextlib
import http.client
import json
import os
import pty
import re
import shlex
import signal
import socket
import subprocess
import threading
import urllib.parse
from collections.abc import Iterator

from processes import TIED, TIMEOUT, default_ports, request, wait_for
from served_shop import RFMD, WELCOME, Shop, expect, expect_words
from silence import START, append, purchase

LINK = re.compile(r"http://\S+\?\S+")
EXPORT = """\
order_id,customer_id,date,amount
1001,ann,2024-03-01,12.50
1002,bob,2024-03-02,99.00
1003,ann,2024-04-20,7.25
"""
EXPORT_TOTALS = {"ann": (2, 1_975), "bob": (1, 9_900)}


class Terminal:
    def __init__(self, descriptor: int) -> None:
        self.descriptor, self.bytes = descriptor, b""
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        with contextlib.suppress(OSError):
            while chunk := os.read(self.descriptor, 4096):
                self.bytes += chunk

    @property
    def text(self) -> str:
        return self.bytes.decode(errors="replace")

    def await_text(self, phrase: str) -> None:
        try:
            wait_for(f"{phrase!r} on the terminal", lambda: phrase in self.text)
        except TimeoutError as error:
            raise TimeoutError(f"{error}, which shows:\n{self.text}") from None

    def answer(self, question: str, answer: str) -> None:
        self.await_text(question)
        os.write(self.descriptor, f"{answer}\n".encode())


@contextlib.contextmanager
def serving_at_terminal(shop: Shop, *arguments: str, **environment: str) -> Iterator[Terminal]:
    """Ends with Ctrl-C."""
    ours, theirs = pty.openpty()

    def prepare() -> None:
        os.login_tty(theirs)
        signal.signal(signal.SIGINT, signal.SIG_DFL)

    process = subprocess.Popen(
        [*TIED, RFMD, "serve", *arguments], cwd=shop.folder, env=shop.environment | environment, preexec_fn=prepare)
    os.close(theirs)
    try:
        yield Terminal(ours)
        os.write(ours, b"\x03")
        expect(process.wait(TIMEOUT), 0)
    finally:
        process.kill()


def get(link: urllib.parse.ParseResult, path: str, cookie: str = "") -> tuple[http.client.HTTPResponse, bytes]:
    with contextlib.closing(http.client.HTTPConnection(link.netloc, timeout=TIMEOUT)) as connection:
        connection.request("GET", path, headers={"Cookie": cookie})
        response = connection.getresponse()
        return response, response.read()


def answer_the_questions_and_sign_in(shop: Shop) -> None:
    with serving_at_terminal(shop) as terminal:
        terminal.answer("currency", "GBP")
        terminal.answer("zone", "Europe/London")
        terminal.await_text(WELCOME)
        expect_words(shop.config.read_text(), 'currency: "GBP"', 'zone: "Europe/London"')
        links = LINK.findall(terminal.text)
        expect(len(links), 1)
        # A shop that started empty keeps what `rfmd serve FILE` would.
        (shop.folder / "items.csv").write_text("Date,Customer ID,Amount,Product,Country\n2024-03-01,7,9.50,Cup,Spain\n")
        report = shop.rfmd(f"import {shop.folder}/items.csv --dry-run")
        expect_words(report, "country 'Country'", "product 'Product'", "No column found for region, city, born")
        link = urllib.parse.urlparse(links[0])
        expect(get(link, "/v1/operations")[0].status, 401)
        cookie = get(link, f"{link.path}?{link.query}")[0].getheader("Set-Cookie").split(";")[0]
        expect(json.loads(get(link, "/v1/session", cookie)[1])["can_manage"], True)
        expect(get(link, "/v1/operations", cookie)[0].status, 200)


def import_twice(shop: Shop) -> None:
    (shop.folder / "orders.csv").write_text(EXPORT)
    shop.data = shop.folder / "rfmd-data"
    for is_first in True, False:
        shop.launch("orders.csv --currency EUR --zone Europe/Berlin")
        shop.await_log(WELCOME)
        assert "not imported" not in shop.log and not LINK.search(shop.log)
        # The commands in the welcome work from any folder.
        commands = re.findall(rf"^  ({re.escape(shlex.quote(RFMD))} .*)$", shop.log.split("For a link")[1], re.M)
        shop.wait_for("readiness", lambda commands=commands: "\nready\n" in shop.shell(commands[1]))
        assert LINK.search(shop.shell(commands[0]))
        shop.wait_for("the import", lambda: "ann" in shop.totals() and "bob" in shop.totals())
        shop.wait_for("the lag", lambda: re.search(r"\nlag +0 .*\nintake +lag 0 ", shop.rfmd("status"), re.S))
        if is_first:
            # The import takes the intake's place for a moment, so the intake maps some of its records twice.
            shop.wait_for("the intake's count", lambda: re.search(r"\nintake .*; 3 records", shop.rfmd("status")))
        shop.stop()
        # Without a cockpit, the query rebuilds the state from all that was committed.
        rows = [json.loads(line) for line in shop.rfmd("query --json").splitlines() if line.startswith("{")]
        found = {row["customer_id"]: (row["orders_total"], round(float(row["spend_total"]) * 100)) for row in rows}
        expect(found, EXPORT_TOTALS)
    text = shop.config.read_text()
    expect_words(text, 'currency: "EUR"', 'zone: "Europe/Berlin"', "identity:", "erasure:", "editing: true", "backup:")
    expect_words(text, "uploads: true")
    assert "kafka" not in text.lower() and len(text.splitlines()) < 45
    expect(shop.data.stat().st_mode & 0o777, 0o700)
    expect_words(shop.rfmd("serve --currency USD", status=64), "--currency differs from money.currency")


def test_the_first_command_outlasts_a_change_of_zone(shop: Shop) -> None:
    shop.configure(time={"zone": "Europe/London"})
    shop.launch("--currency EUR --zone Europe/Berlin")
    shop.await_ready()
    expect_words(shop.log, "--zone differs from time.zone", "which is Europe/London: the option is ignored")


def test_a_new_shop_is_set_up(shop: Shop) -> None:
    (shop.folder / "second").mkdir()
    second = Shop(shop.folder / "second")
    # If one of the default ports is taken, rfmd leaves all five alone. Other tests rely on that here.
    with default_ports(), socket.socket() as squatter:
        with contextlib.suppress(OSError):
            squatter.bind(("127.0.0.1", 9473))
        answer_the_questions_and_sign_in(shop)
        assert ":9469" not in shop.config.read_text()
        try:
            import_twice(second)
        except Exception as error:
            raise AssertionError(f"the second shop has printed:\n{second.log}") from error
        finally:
            second.close()


def test_the_first_file_is_read_in_the_zone_that_was_typed(shop: Shop) -> None:
    (export := shop.folder / "days.csv").write_text("customer_id,date,amount,status\nann,2024-03-01,12.50,paid\n")
    with default_ports(), socket.socket() as squatter:
        with contextlib.suppress(OSError):
            squatter.bind(("127.0.0.1", 9473))
        with serving_at_terminal(shop, str(export), "--currency", "USD") as terminal:
            terminal.answer("Is this right?", "yes")
            terminal.answer("zone", "America/Chicago")
            terminal.await_text(WELCOME)
            expect(terminal.text.count("Is this right?"), 1)
            expect_words(shop.rfmd(f"import {export} --compare"), "1 order is already known")


def test_a_file_that_waits_for_an_earlier_import_is_confirmed_too(shop: Shop) -> None:
    shop.start()
    shop.stop()
    (export := shop.folder / "days.csv").write_text(EXPORT)
    shop.rfmd(f"import {export} --send")
    export.write_text("customer_id,date,amount,status\nann,2024-05-01,12.50,paid\n")
    with serving_at_terminal(shop, str(export), "--config", str(shop.config)) as terminal:
        terminal.answer("Is this right?", "yes")
        terminal.await_text(WELCOME)
        expect_words(terminal.text, "sent to rfmd: 1 order")


def test_a_script_must_name_the_currency(shop: Shop) -> None:
    expect_words(shop.rfmd("serve", status=64), "does not exist yet", "--currency")
    assert not shop.config.exists()


def test_a_unit_with_a_terminal_gets_no_link(shop: Shop) -> None:
    shop.configure()
    with serving_at_terminal(shop, NOTIFY_SOCKET=str(shop.folder / "notify")) as terminal:
        terminal.await_text(WELCOME)
        expect(request(shop.ports["daemon"], "/livez")[0], 200)
        expect(LINK.findall(terminal.text), [])


def test_the_same_export_is_not_read_by_other_columns(shop: Shop) -> None:
    """The rows have no order numbers, so another time would make them other orders."""
    export, later = shop.folder / "till.csv", shop.folder / "later.csv"
    rows = ["ann,2024-03-01,2024-03-01 09:10,12.50", "bob,2024-03-02,2024-03-02 15:20,99.00"]
    export.write_text("\n".join(["customer_id,date,datetime,amount", *rows, ""]))
    later.write_text(export.read_text().replace("2024-03", "2024-04"))
    totals = {"ann": (1, 1_250), "bob": (1, 9_900)}
    shop.configure(cockpit=shop.settings["cockpit"] | {"uploads": True})
    shop.launch(f"{export} --time date")
    shop.await_ready()
    shop.wait_for("the orders", lambda: shop.totals() == totals)
    shop.stop()
    shop.launch(f"{export} --time datetime")
    shop.await_ready()
    expect_words(shop.log, "was imported with --time date, so its orders could count twice")
    for options in "--time datetime", "--time datetime --earlier ask", "--time date --quantity none":
        expect_words(shop.rfmd(f"import {later} {options} --send", status=1), "could count twice")
    expect_words(shop.rfmd(f"import {export} --time date --send"), " sent to rfmd: ")
    shop.wait_for("the same orders", lambda: shop.totals() == totals)


def test_the_same_export_in_another_zone(shop: Shop) -> None:
    export = shop.folder / "till.csv"
    export.write_text("customer_id,time,amount\nann,2024-03-01 09:10,12.50\n")
    shop.configure(cockpit=shop.settings["cockpit"] | {"uploads": True}, partitions=1)
    for zone in "Europe/Berlin", "Asia/Tokyo":
        shop.launch(f"{export} --zone {zone}")
        shop.await_ready()
        append(shop, [purchase(zone, START)])
        shop.wait_for("the later order", lambda zone=zone: zone in shop.totals())
        orders = shop.totals()["ann"]
        shop.stop()
    assert orders == (1, 1_250), f"the order counts twice: {orders}"


def test_an_export_right_after_an_import_has_every_address(shop: Shop) -> None:
    shop.start(attributes={"email": "contact"})
    rows = [f"{1000 + n},c{n},p{n}@shop.example,2025-03-{13 + n % 15},10.00\n" for n in range(5_000)]
    export = shop.folder / "orders.csv"
    export.write_text("Order ID,Customer ID,Email,Date,Total\n" + "".join(rows))
    report = shop.rfmd(f"import {export} --send")
    expect(shop.rfmd("query --csv").count("@shop.example"), 5_000)
    assert "still reading" not in report, report
