"""Runs two senders on three real brokers, with the file of `rfmd init`. They are killed, paused and replaced at random,
while their destinations fail now and then. RFMD_TEST_SEED repeats the choices of a run."""

import collections
import http.server
import json
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

from group import CUSTOMERS, SECRET, run
from kafka_broker import running_cluster
from ledger import LADDER, RUNGS, Ledger, now
from processes import ROOT, TIMEOUT, Service, request, wait_for
from rolling_upgrade import saved, trading

RULES = {
    "preset": "none", "ladders": LADDER, "warnings": [{"name": "loyal", "when": "orders_total >= 3"}],
    "attributes": {"email": "contact"},
}
SESSION_SECONDS = 6


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps the bodies that it has accepted, in order. While `refusal` is a status, it answers with that."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.bodies, self.refusal = f"http://127.0.0.1:{self.server_address[1]}/", [], None
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def events(self):
        return [event for event in map(json.loads, self.bodies[:]) if event["type"] != "rfm.test.v1"]

    def handle_error(self, request, client_address):
        """A sender that is killed breaks its connections."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        length = int(self.headers["Content-Length"])
        body, refusal = self.rfile.read(length), self.server.refusal
        if not refusal and len(body) == length:
            self.server.bodies.append(body.decode())
        # A slow answer lets many kills fall between a request and its outcome.
        time.sleep(0.02)
        self.send_response(refusal or 200)
        self.send_header("Retry-After", "1")
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"ok")

    def log_message(self, *arguments):
        pass


def webhook(name, receiver, *events, **more):
    return {"name": name, "kind": "webhook", "url": receiver.url, "secrets": [SECRET], "events": events, **more}


def start_shop(shop, destinations, *offices):
    """Starts a daemon, and returns the machines for the senders."""
    shop.settings["kafka"]["properties"] = {"session.timeout.ms": SESSION_SECONDS * 1_000}
    shop.settings["destinations"] = destinations
    for name in "rfmd-1", *offices:
        shop.add(name).write(RULES)
    shop.machines[0].start()
    shop.await_balance()
    return shop.machines[1:]


def report(machine):
    status, text = request(machine.sender_port, "/status")
    return json.loads(text) if status == 200 else {}


def await_active(offices):
    def active():
        return [each for each in offices if report(each).get("is_active") and is_ready(each)]

    wait_for("one active sender", lambda: len(active()) == 1)
    return next(iter(active()), None) or await_active(offices)


def is_ready(machine):
    return request(machine.sender_port, "/readyz")[0] == 200


def counts(machine):
    return {each["name"]: each["counts"] for each in report(machine).get("destinations", [])}


def empty(machine):
    machine.services["deliver"].crash()
    shutil.rmtree(machine.folder / "queues")


def produce(shop, *events):
    producer = shop.producer()
    for event in events:
        shop.sent += 1
        ids = {"event_id": f"e{shop.sent}", "occurred_at": now()}
        producer.produce(shop.topic, json.dumps(ids | event), event["customer_id"])
    assert producer.flush(TIMEOUT) == 0


def orders(customer, count=1):
    order = {"type": "purchase", "customer_id": customer, "amount": "900.00"}
    return [order | {"order_id": f"{customer}-{number}"} for number in range(count)]


def disturb(victim, fault):
    """The sender is back when this returns. All but a brief pause last until the other has had time to take over."""
    sender = victim.services["deliver"]
    if "pause" in fault:
        with sender.frozen():
            time.sleep(1 if fault == "brief pause" else SESSION_SECONDS + 4)
        return
    if fault == "stop":
        sender.stop()
        assert sender.process.returncode == 0, sender.log
    elif "empty" in fault:
        empty(victim)
    else:
        sender.crash()
    time.sleep({"stop": 3, "kill": SESSION_SECONDS + 4, "empty": SESSION_SECONDS + 4}.get(fault, 0))
    sender.start()


def two_senders_are_killed_paused_and_emptied(shop):
    seed = int(os.environ.get("RFMD_TEST_SEED") or random.randrange(1 << 32))
    print("seed", seed, flush=True)
    dice, ledger = random.Random(seed), Ledger()
    crm, mail, chat = receivers = Receiver(), Receiver(), Receiver()
    offices = start_shop(shop, [
        webhook("crm", crm, "tier", "warnings"),
        webhook("mail", mail, "warnings", body={"to": "{{ customer_id }}"}),
        {"name": "chat", "kind": "slack", "url": chat.url, "events": ["warnings"], "digest": "1s"},
    ], "office-1", "office-2")
    for office in offices:
        office.start("deliver")
    await_active(offices)

    faults = ["kill", "empty", "stop", "pause", "brief pause", "quick restart", "quick empty"]
    with trading(shop.broker, ledger, shop.topic, every=0.15):
        for fault in dice.sample(faults, len(faults)) + dice.choices(faults, k=3):
            victim = await_active(offices)
            time.sleep(dice.uniform(0.5, 2))
            # The webhook's backlog must survive. The others cannot tell after a 503 whether they have acted.
            crm.refusal = dice.choice([None, None, 503])
            mail.refusal = chat.refusal = dice.choice([None, None, 429])
            time.sleep(dice.uniform(0, 1.5))
            print(now(), fault, victim.name, flush=True)
            disturb(victim, fault)
            crm.refusal = mail.refusal = chat.refusal = None

    def is_settled():
        tiers = {(event["subject"], event["data"].get("to")) for event in crm.events}
        found = counts(await_active(offices)).values()
        return tiers >= set(ledger.moves()) and all(each["waiting"] + each["sending"] == 0 for each in found)

    wait_for("every message", is_settled, every=1)

    # A person is erased while their messages wait, and both senders lose their disks.
    for receiver in receivers:
        receiver.refusal = 429
    produce(shop, *orders("gone", 3))
    active = await_active(offices)
    wait_for("the backlog", lambda: [each["waiting"] for each in counts(active).values()] == [4, 1, 1])
    time.sleep(2)
    for office in offices:
        empty(office)
    erasure = shop.machines[0].rfmd("erase", "gone", "--yes")
    assert erasure.returncode == 0, erasure
    for receiver in receivers:
        receiver.refusal = None
    for office in offices:
        office.start("deliver")
    wait_for("the backlog to go", is_settled, every=1)
    assert not [body for each in receivers for body in each.bodies if "gone" in body]

    firsts = {}
    for event in crm.events:
        assert firsts.setdefault(event["id"], event) == event
    heard = collections.defaultdict(list)
    for event in firsts.values():
        heard[event["subject"], event["type"]].append(event["data"].get("to") or event["data"]["warning"])
    totals = ledger.totals()
    loyal = {customer for customer, (count, _) in totals.items() if count == 3}
    assert heard == {
        **{(customer, "rfm.tier.changed.v1"): RUNGS[:count] for customer, (count, _) in totals.items()},
        **{(customer, "rfm.churn.warning.raised.v1"): ["loyal"] for customer in loyal}}
    repeats, final = len(crm.events) - len(firsts), counts(await_active(offices))
    print(len(firsts), "events,", repeats, "repeats,", final, flush=True)
    assert repeats < len(firsts) / 4 and final["crm"]["in_doubt"] == 0

    mails, named = (collections.Counter(re.findall(r"customer\W\d{5}", "".join(each.bodies))) for each in (mail, chat))
    assert max(mails.values()) == max(named.values()) == 1, (mails.most_common(3), named.most_common(3))
    assert len(loyal) - len(mails) <= final["mail"]["in_doubt"] < len(loyal) / 2
    assert all(each["lost"] == each["refused"] == 0 for each in final.values())


def only_a_sender_with_a_cockpit_becomes_active(shop):
    crm = Receiver()
    first, second = start_shop(shop, [webhook("crm", crm, "tier", contact="email")], "office-1", "office-2")
    for command in "cockpit", "deliver":
        first.start(command)
    await_active([first])
    second.start("deliver")
    wait_for("the reason", lambda: "a destination needs contacts" in second.rfmd("deliver", "status").stdout)
    second.start("cockpit")
    wait_for("a standby", lambda: "standby" in second.rfmd("deliver", "status").stdout)
    first.await_health()
    for machine in shop.machines[0], second:
        wait_for("a referral", lambda each=machine: "run this on office-1" in each.rfmd("deliver", "list").stderr)
    second.write(RULES | {"cockpit": second.own["cockpit"] | {"report": {"mail": ["ann@shop.example"]}}})
    report_run = second.rfmd("report", "--deliver")
    assert report_run.returncode == 0 and "Nothing was delivered" in report_run.stderr, report_run

    first.services["cockpit"].crash()
    produce(shop, orders("ann")[0] | {"attributes": {"email": "ann@shop.example"}})
    wait_for("the event", lambda: crm.events)
    assert crm.events[0]["data"]["contacts"] == {"email": "ann@shop.example"}
    assert await_active([first, second]) is second


def a_sole_sender_restarts_without_its_cockpit(shop):
    crm, erp = Receiver(), Receiver()
    destinations = [webhook("crm", crm, "tier", contact="email"), webhook("erp", erp, "tier")]
    [office] = start_shop(shop, destinations, "office-1")
    for command in "cockpit", "deliver":
        office.start(command)
    await_active([office])
    for command in "cockpit", "deliver":
        office.services[command].crash()

    office.start("deliver")
    produce(shop, orders("ann")[0] | {"attributes": {"email": "ann@shop.example"}})
    wait_for("the event that needs no contact", lambda: erp.events)
    assert not crm.events
    office.start("cockpit")
    wait_for("the event that needs one", lambda: crm.events)
    assert crm.events[0]["data"]["contacts"] == {"email": "ann@shop.example"}


def a_sender_without_the_key_reports_the_gap(shop):
    crm = Receiver()
    del shop.settings["deliver"]["failover"]
    first, second = start_shop(shop, [webhook("crm", crm, "tier")], "office-1", "office-2")
    first.start("deliver")
    wait_for("the sender", lambda: is_ready(first))
    produce(shop, *orders("before"))
    wait_for("the first event", lambda: crm.events)
    first.await_health()
    first.stop("deliver")
    produce(shop, *orders("gap"))
    wait_for("the event of the gap", lambda: "gap" in shop.tiers())
    second.start("deliver")
    second.await_problem(r"(?s)'crm' may lack events.*delete \S+crm.db\*, and start it with 'start: earliest'")

    second.stop("deliver")
    for path in second.folder.glob("queues/crm.db*"):
        path.unlink()
    second.write(RULES | {"destinations": [webhook("crm", crm, "tier", start="earliest")]})
    second.start("deliver")
    wait_for("the gap", lambda: {event["subject"] for event in crm.events} == {"before", "gap"})
    second.await_health()


def the_subscribers_of_the_manual_know_everybody(shop):
    shop.send(shop.producer(), type="purchase", amount="10.00")
    start_shop(shop, [])
    manual = (ROOT / "docs/events/subscribe.md").read_text().replace('["rfm.', f'["{shop.name}.rfm.')
    tiers, ending = re.findall(r"(?s)```python\n(.*?)```", manual)
    programs = {"crm": tiers, "desk": tiers.partition("consumer.subscribe")[0].replace("crm", "desk") + ending}
    for name, program in programs.items():
        (shop.folder / f"{name}.py").write_text(program)
        service = Service(name, f"{sys.executable} {name}.py {shop.broker}", shop.folder, os.environ)
        shop.stack.callback(service.close)
    produce(shop, *orders("ann", 3))
    wait_for("the warning", lambda: service.require_running() or "ann loyal" in service.log)
    expected = dict.fromkeys(CUSTOMERS, "first")
    wait_for("all tiers", lambda: dict(saved(shop.folder, "SELECT * FROM tiers")) == expected | {"ann": "third"})
    assert shop.tiers().keys() == {"ann"}
    assert shop.machines[0].rfmd("erase", "ann", "--yes").returncode == 0
    wait_for("the erasure", lambda: dict(saved(shop.folder, "SELECT * FROM tiers")) == expected)


SCENARIOS = [
    the_subscribers_of_the_manual_know_everybody, a_sender_without_the_key_reports_the_gap,
    only_a_sender_with_a_cockpit_becomes_active, a_sole_sender_restarts_without_its_cockpit,
    two_senders_are_killed_paused_and_emptied,
]

if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="rfmd-senders-") as root, running_cluster(pathlib.Path(root)) as brokers:
        run(SCENARIOS, sys.argv[1:], pathlib.Path(root), brokers)
