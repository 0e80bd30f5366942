"""A problem reaches somebody who is not looking: a destination, an outside service, or a cron job."""

import http.server
import threading
import time

from clock_leaps import DAY, START, await_hold, open_shop, order, restart_on
from ledger import Destination
from lost_disk import events, health
from served_shop import Shop, expect, expect_words
from silence import cockpit


def test_three_messages_show_a_dead_destination(shop: Shop) -> None:
    shop.use_clock()
    shop.crm.shutdown()
    shop.crm.server_close()
    shop.start()
    shop.sell(3)
    shop.wait_for("a failure", lambda: "connect" in shop.rfmd("deliver status", None))
    shop.rfmd("status --check")
    expect(cockpit(shop, "status")["needs_attention"], False)
    shop.clock.skip(61)
    shop.wait_for("the problem", lambda: "destination_paused" in health(shop))
    expect_words(shop.rfmd("status --check", status=1), "the destination 'crm' is failing")
    shop.rfmd("status")
    shop.wait_for("the page's status", lambda: cockpit(shop, "status")["needs_attention"])
    shop.crm = Destination()
    shop.configure(destinations=[shop.destination("crm", shop.crm)])
    shop.rfmd("reload")
    shop.wait_for("the end of the problem", lambda: not health(shop))


def test_only_alerts_are_sent_during_a_leap(shop: Shop) -> None:
    open_shop(shop, destinations=[shop.destination("crm", shop.crm, events=["tier", "alerts"])])
    restart_on(shop, 400)
    order(shop, "gus", START + 3 * DAY)
    await_hold(shop)
    shop.wait_for(
        "the alert", lambda: "clock_leapt" in str(events(shop.crm, "alert")) or shop.clock.skip(10), every=1)
    assert "gus" not in str(events(shop.crm, "tier"))
    restart_on(shop, 4)
    shop.wait_for("the event that has waited", lambda: "gus" in str(events(shop.crm, "tier")))


class Watchman(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.calls.append(self.path)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *arguments: object) -> None:
        pass


def test_the_problem_of_a_missing_format_ends_when_its_file_arrives(shop: Shop) -> None:
    shop.start()
    till = shop.other_folder / "till.yaml"
    shop.configure(inputs=shop.settings["inputs"] + [{"topic": "till", "format": str(till)}])
    shop.wait_for("the problem", lambda: "configuration_invalid" in health(shop))
    till.write_text(shop.shell("rfmd formats woocommerce"))
    shop.wait_for("the end of the problem", lambda: "configuration_invalid" not in health(shop))


def test_the_heartbeat_stops_while_there_is_a_problem(shop: Shop) -> None:
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Watchman)
    server.calls = []
    threading.Thread(target=server.serve_forever, daemon=True).start()
    shop.start()
    shop.configure(heartbeat={"url": f"http://127.0.0.1:{server.server_port}/hush-ping", "every": "1s"})
    shop.rfmd("reload")
    shop.wait_for("two calls", lambda: server.calls[:2] == ["/hush-ping"] * 2)
    good = shop.config.read_text()
    shop.config.write_text(good.replace('"every"', '"evry"'))
    assert "hush" not in shop.rfmd("validate", status=78)
    shop.wait_for("the problem", lambda: "configuration_invalid" in health(shop))
    shop.check()
    before = len(server.calls)
    time.sleep(4)
    assert len(server.calls) <= before + 1, "the heartbeat goes on in spite of a problem"
    shop.config.write_text(good)
    shop.wait_for("further calls", lambda: len(server.calls) > before + 1)
    server.shutdown()
    server.server_close()
    shop.await_log("code=heartbeat_failed")
    assert "hush" not in shop.log
