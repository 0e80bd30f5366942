"""Runs a group of three machines on a real broker, with the file of `rfmd init`: a change of the rules that is rolled
out slowly and rolled back, services that die, and trouble that only the brokers show."""

import collections
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

import confluent_kafka
import yaml
from confluent_kafka import admin
from kafka_broker import running_broker
from ledger import Destination, now
from preload import Clock
from processes import TIMEOUT, Service, request, reserve_port, wait_for

BINARY = pathlib.Path(os.environ["RFMD_BINARY"]).resolve()
CUSTOMERS = [f"customer-{number:03}" for number in range(120)]
SHARDS = 12
SECRET = "whsec_" + "A" * 44


def rules(threshold, **attributes):
    rungs = [{"name": "gold", "when": f"spend_total >= {threshold}"}, {"name": "plain"}]
    return {"preset": "none", "ladders": [{"name": "tier", "rungs": rungs}], "attributes": attributes}


def webhook():
    return {"name": "crm", "kind": "webhook", "url": Destination().url, "secrets": [SECRET], "events": ["tier"]}


# Every customer has spent 70, so the change moves all of them. It also begins to collect another attribute.
OLD_RULES, NEW_RULES = rules(100, region="text"), rules(50, region="text", points="number")


class Machine:
    def __init__(self, shop, name):
        self.shop, self.name, self.folder = shop, name, shop.folder / name
        self.folder.mkdir()
        self.port, self.sender_port, self.services = reserve_port(), reserve_port(), {}
        self.own = {
            "instance": name, "http": {"listen": f"127.0.0.1:{self.port}"},
            "snapshots": {"folder": str(self.folder / "snapshots"), "in_kafka": True},
            "cockpit": {"listen": f"127.0.0.1:{reserve_port()}", "socket": str(self.folder / "socket"),
                        "folder": str(self.folder / "cockpit")},
            "deliver": shop.settings["deliver"] | {
                "listen": f"127.0.0.1:{self.sender_port}", "folder": str(self.folder / "queues")},
        }
        self.write(OLD_RULES)

    def write(self, keys):
        settings = {key: value for key, value in (self.shop.settings | self.own | keys).items() if value is not None}
        (self.folder / "rfmd.yaml").write_text(json.dumps(settings))

    def start(self, command="run"):
        environment = os.environ | self.shop.clock.environment
        service = Service(command, f"{BINARY} {command} --config rfmd.yaml", self.folder, environment)
        self.shop.stack.callback(service.close)
        self.services[command] = service
        return service

    def stop(self, command="run"):
        service = self.services.pop(command)
        service.stop()
        assert service.process.returncode == 0, service.log

    def rfmd(self, *arguments):
        return subprocess.run(
            [BINARY, *arguments, "--config", "rfmd.yaml"], cwd=self.folder, capture_output=True, text=True,
            timeout=TIMEOUT, env=os.environ | self.shop.clock.environment)

    def reload(self, keys):
        self.write(keys)
        subprocess.run([BINARY, "reload", str(self.services["run"].process.pid)], check=True, timeout=TIMEOUT)

    def metric(self, name):
        self.services["run"].require_running()
        values = re.findall(rf"(?m)^{name}(?:{{.*}})? (\S+)$", request(self.port, "/metrics")[1])
        return [float(value) for value in values]

    @property
    def is_ready(self):
        return request(self.port, "/readyz")[0] == 200

    @property
    def status(self):
        return json.loads(self.rfmd("status", "--json").stdout or "{}")

    def await_problem(self, text):
        wait_for(f"the problem '{text}' on {self.name}", lambda: re.search(text, self.rfmd("status").stdout), every=1)
        assert self.rfmd("status", "--check").returncode == 1

    def await_health(self):
        wait_for(f"no problem on {self.name}", lambda: self.rfmd("status", "--check").returncode == 0, every=1)


class Shop:
    def __init__(self, name, folder, broker, stack):
        self.name, self.folder, self.broker, self.stack, self.clock = name, folder, broker, stack, Clock(folder)
        self.topic, self.machines = f"{name}.orders", []
        init = [BINARY, "init", "-", "--name", name, "--brokers", broker, "--topic", self.topic, "--create-topic"]
        self.settings = yaml.safe_load(subprocess.run(init, check=True, capture_output=True).stdout)
        self.settings["kafka"]["properties"] = {"session.timeout.ms": 10_000}
        self.settings["receive"] = self.settings["backup"] = None
        self.sent = 0

    def add(self, name):
        self.machines.append(Machine(self, name))
        return self.machines[-1]

    @property
    def running(self):
        return [machine for machine in self.machines if "run" in machine.services]

    def await_balance(self):
        share = [SHARDS // len(self.running)]
        wait_for(
            "equal shares", lambda: all(each.metric("rfmd_shards") == share and each.is_ready for each in self.running))

    def await_rules(self, *numbers):
        """Waits until the shards of each running machine have the rules with this number."""
        self.await_balance()
        wanted = [{number} for number in numbers]
        wait_for(f"rules {numbers}", lambda: [set(each.metric("rfmd_rules_number")) for each in self.running] == wanted)

    def restart(self, machine, keys=None):
        """The others serve the machine's shards meanwhile."""
        machine.stop()
        self.await_balance()
        if keys:
            machine.write(keys)
        machine.start()
        self.await_balance()

    def skip_until(self, what, seconds, condition):
        """Lets time pass once more if a process has overlooked a skip, as it does during a request to the brokers."""
        for _ in range(4):
            self.clock.skip(seconds)
            with contextlib.suppress(TimeoutError):
                return wait_for(what, condition, seconds=25, every=1)
        raise TimeoutError(what)

    def producer(self, **settings):
        return confluent_kafka.Producer({"bootstrap.servers": self.broker, "enable.idempotence": True, **settings})

    def send(self, producer, **fields):
        for customer in CUSTOMERS:
            self.sent += 1
            ids = {"event_id": f"e{self.sent}", "customer_id": customer, "occurred_at": now()}
            order = {"order_id": f"o{self.sent}"} if fields["type"] == "purchase" else {}
            producer.produce(self.topic, json.dumps(ids | order | fields), customer)
        assert producer.flush(TIMEOUT) == 0

    def tiers(self):
        """Returns the tiers that each customer has been moved to so far."""
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.broker, "group.id": "test", "enable.partition.eof": True})
        topic, moves, ended = f"{self.name}.rfm.tier-changes", collections.defaultdict(list), set()
        consumer.assign([confluent_kafka.TopicPartition(topic, index, 0) for index in range(SHARDS)])
        with contextlib.closing(consumer):
            while len(ended) < SHARDS:
                message = consumer.poll(TIMEOUT)
                if message.error():
                    assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
                    ended.add(message.partition())
                else:
                    event = json.loads(message.value())
                    moves[event["subject"]].append(event["data"]["to"])
        return moves

    def await_tiers(self, *tiers):
        wait_for(f"the moves {tiers}", lambda: sum(map(len, self.tiers().values())) >= len(tiers) * len(CUSTOMERS))
        assert self.tiers() == dict.fromkeys(CUSTOMERS, list(tiers))

    def await_everybody(self, condition):
        """Waits until a fresh cockpit on the first machine finds that all customers meet the condition."""
        machine = self.machines[0]
        machine.start("cockpit")
        wait_for(condition, lambda: machine.rfmd("query", "--json", condition).stdout.count("\n") == len(CUSTOMERS))
        machine.stop("cockpit")

    def alter(self, topic, name, value):
        entry = admin.ConfigEntry(name, str(value), incremental_operation=admin.AlterConfigOpType.SET)
        client = admin.AdminClient({"bootstrap.servers": self.broker})
        resource = admin.ConfigResource("topic", topic, incremental_configs=[entry])
        client.incremental_alter_configs([resource])[resource].result(TIMEOUT)


def a_slow_rollout_and_its_rollback(shop):
    first, second, forgotten = (shop.add(f"rfmd-{number}") for number in (1, 2, 3))
    for machine in shop.machines:
        machine.start()
    shop.await_rules(1, 1, 1)
    producer = shop.producer()
    shop.send(producer, type="purchase", amount="70.00", attributes={"region": "north"})
    shop.await_tiers("plain")

    first.reload(NEW_RULES)
    shop.await_rules(2, 1, 1)
    shop.restart(second, NEW_RULES)
    shop.await_rules(2, 2, 1)
    # The forgotten machine's shards get the new rules while it is away, and keep them when it is back.
    shop.restart(forgotten)
    shop.await_rules(2, 2, 2)
    wait_for("the warning", lambda: "code=rules_outdated" in forgotten.services["run"].log)
    assert forgotten.metric("rfmd_file_rules_number") == [1]
    shop.await_tiers("plain", "gold")
    shop.send(producer, type="profile", attributes={"points": 5})
    for machine in first, second:
        shop.restart(machine)
    shop.await_everybody("customer.points == 5")
    # The forgotten machine even serves every shard alone, but leaves new records to a mapping that knows the attribute.
    for machine in first, second:
        machine.stop()
    shop.await_rules(2)
    shop.send(producer, type="profile", attributes={"points": 6})
    for machine in first, second:
        machine.start()
    shop.await_rules(2, 2, 2)
    shop.await_everybody('customer.points == 6 && customer.region == "north"')
    shop.await_tiers("plain", "gold")
    differ = "the rules have differed for ten minutes: rules 1 on rfmd-3; rules 2 on rfmd-1, rfmd-2"
    shop.skip_until("the problem", 600, lambda: all(differ in each.rfmd("status").stdout for each in shop.machines))

    # A rollback by restarts applies only when it is complete.
    shop.restart(first, OLD_RULES)
    shop.await_rules(2, 2, 2)
    shop.await_tiers("plain", "gold")
    shop.restart(second, OLD_RULES)
    shop.await_rules(3, 3, 3)
    shop.await_everybody('customer.region == "north"')
    for machine in shop.machines:
        machine.await_health()
    shop.await_tiers("plain", "gold", "plain")


def a_single_instance_follows_its_file(shop):
    machine = shop.add("rfmd-1")
    machine.start()
    shop.await_rules(1)
    shop.send(shop.producer(), type="purchase", amount="70.00")
    shop.await_tiers("plain")
    for number, keys in enumerate([NEW_RULES, OLD_RULES], start=2):
        machine.stop()
        machine.write(keys)
        machine.start()
        shop.await_rules(number)
    shop.await_tiers("plain", "gold", "plain")


def every_machine_knows_of_a_dead_service(shop):
    shop.settings["destinations"] = [webhook()]
    first, second, office, laptop = map(shop.add, ["rfmd-1", "rfmd-2", "office", "laptop"])
    for machine in first, second:
        machine.start()
    shop.await_balance()
    second.await_problem("no sender is running")
    sender = office.start("deliver")
    for machine in shop.machines:
        machine.await_health()
    instances = {(each["instance"], each["service"]): each["shards"] for each in laptop.status["instances"]}
    assert instances == {
        ("rfmd-1", "daemon"): [*range(6)], ("rfmd-2", "daemon"): [*range(6, 12)], ("office", "sender"): []}

    # A problem of one machine shows everywhere, but in the metrics and the readiness of no other.
    (second.folder / "rfmd.yaml").write_text("inputs: [")
    first.await_problem("on rfmd-2: the configuration file is missing or invalid")
    assert not any(first.metric("rfmd_health_problems"))
    second.write(OLD_RULES)

    second.stop()
    shop.await_balance()
    first.await_health()
    second.start()
    shop.await_balance()
    for service in sender, second.services.pop("run"):
        service.crash()
    for machine in first, laptop:
        machine.await_problem("no sender is running: the sender on office has not reported since")
        machine.await_problem("the daemon on rfmd-2 has not reported since")
    shop.await_balance()
    assert sum(first.metric("rfmd_group_problems")) == 2
    office.start("deliver")
    shop.add("rfmd-4").start()
    first.await_health()


def a_reload_reaches_every_service_of_one_process(shop):
    shop.settings["services"] = ["cockpit"]
    shop.settings["destinations"] = [webhook()]
    machine = shop.add("rfmd-1")
    machine.services["run"] = machine.start("serve")
    shop.await_rules(1)
    machine.await_health()
    machine.reload(NEW_RULES)
    wanted = [("daemon", "ready", 2), ("cockpit", "ready", 2), ("sender", "ready", 2)]
    wait_for("the reports", lambda: [
        (each["service"], each["state"], each["rules"]) for each in machine.status["instances"]] == wanted)
    (machine.folder / "rfmd.yaml").write_text("inputs: [")
    wait_for("the daemon's own problem", lambda: "configuration_invalid" in [
        each["kind"] for each in json.loads(request(machine.port, "/health")[1]).get("problems", [])])


def trouble_at_the_brokers_shows_without_the_key(shop):
    shop.settings["services"] = None
    machine = shop.add("rfmd-1")
    machine.start()
    shop.await_balance()
    upstream = shop.producer(**{"transactional.id": "upstream", "transaction.timeout.ms": 600_000})
    upstream.init_transactions(TIMEOUT)
    for end in upstream.commit_transaction, upstream.abort_transaction, None:
        upstream.begin_transaction()
        shop.send(upstream, type="purchase", amount="10.00")
        if end:
            end(TIMEOUT)
    shop.await_tiers("plain")
    hidden = rf"records of '{shop.topic}' have been waiting for over five minutes, behind an open transaction at offset"
    shop.skip_until("the problem", 300, lambda: hidden in machine.rfmd("status").stdout)
    wait_for("win-backs to be held", lambda: machine.metric("rfmd_sources_hold_actions") == [1])
    upstream.abort_transaction(TIMEOUT)
    machine.await_health()
    wait_for("the hold to end", lambda: machine.metric("rfmd_sources_hold_actions") == [0])

    tiers = f"{shop.name}.rfm.tier-changes"
    shop.alter(tiers, "retention.ms", 35 * 86_400_000)
    machine.await_problem(rf"(?s)the topics would keep rfmd from starting again.*{tiers}")
    shop.alter(tiers, "retention.ms", 14 * 86_400_000)
    machine.await_health()

    machine.write(OLD_RULES | {"kafka": shop.settings["kafka"] | {"properties": {"sesion.timeout.ms": 1}}})
    machine.await_problem("rfmd would not start again")
    machine.write(OLD_RULES | {"money": {"currency": "JPY"}})
    machine.await_problem("rfmd would not start again with the file as it is now: .*currency")
    client = admin.AdminClient({"bootstrap.servers": shop.broker})
    assert f"{shop.name}.rfm.health" not in client.list_topics(timeout=TIMEOUT).topics


SCENARIOS = [
    a_slow_rollout_and_its_rollback, a_single_instance_follows_its_file, every_machine_knows_of_a_dead_service,
    a_reload_reaches_every_service_of_one_process, trouble_at_the_brokers_shows_without_the_key,
]


def run(scenarios, names, root, broker):
    for number, scenario in enumerate(scenarios):
        if names and scenario.__name__ not in names:
            continue
        print(now(), scenario.__name__, flush=True)
        folder = root / f"shop{number}"
        folder.mkdir()
        with contextlib.ExitStack() as stack:
            shop = Shop(folder.name, folder, broker, stack)
            try:
                scenario(shop)
            except BaseException:
                for machine in shop.machines:
                    print(f"{machine.name}:\n{machine.rfmd('status').stdout}")
                for log in sorted(folder.glob("*/*.out")):
                    print(f"{log.relative_to(folder)}:\n{log.read_text()[-4_000:]}")
                raise


def main(names):
    with tempfile.TemporaryDirectory(prefix="rfmd-group-") as name:
        root = pathlib.Path(name)
        with running_broker(root / "kafka.log") as port:
            run(SCENARIOS, names, root, f"127.0.0.1:{port}")


if __name__ == "__main__":
    main(sys.argv[1:])
