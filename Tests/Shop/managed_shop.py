"""A shop with editing turned on: a broker with ACLs, two daemons, the cockpit, the sender and a mock receiver."""

import datetime
import json
import re

import acls
import confluent_kafka as kafka
import yaml
from confluent_kafka import admin
from installation import ERP_SECRET
from kafka_installation import KafkaInstallation
from processes import request

DAEMONS = ("daemon", "second")
PARTITIONS = 2
# Each has spent their number times 10, in one order. Every tenth has refused marketing.
BUYERS = {f"c{number}": number * 10 for number in range(1, 121)}
REFUSERS = {customer for customer in BUYERS if customer.endswith("0")}
CONFIGURATION = """
inputs: [{ topic: orders }]
snapshots: { folder: snapshots }
attributes: { marketing: consent, email: contact, born: date }
actions: [cart]
ladders:
  - name: tier
    rungs:
      - { name: lost, rank: 3, lost: true, when: "recency >= 90" }
      - { name: high_value, rank: 1, when: "spend_total > 1000" }
      - { name: potential, rank: 2 }
warnings: [{ name: overdue, when: "since_order > 20d" }]
"""


class ManagedShop(KafkaInstallation):
    def open(self) -> None:
        acls.start_broker(self)
        self.start_receivers()
        self.wait_for("the broker", self.topics.is_up)
        client = {"bootstrap.servers": self.address("broker"), "log_level": 0}
        administrator = admin.AdminClient(client)
        administrator.create_topics([admin.NewTopic("orders", PARTITIONS, 1)])["orders"].result()
        self.producer = kafka.Producer(client | {"partitioner": "murmur2"})
        for name in DAEMONS:
            self.write(self.settings_of(name), f"{name}.yaml")
        acls.grant(administrator, self.run("rfmd validate --acls --config daemon.yaml"))
        self.order(BUYERS, days_ago=5)
        for name in DAEMONS:
            self.spawn(name, f"rfmd run --config {name}.yaml")
        self.wait_for("a shard on each daemon", lambda: self.metric("rfmd_shards") == [1, 1])
        (self.folder / "rfmd.yaml").symlink_to("daemon.yaml")
        self.spawn("cockpit", "rfmd cockpit --config rfmd.yaml")
        self.spawn("sender", "rfmd deliver --config rfmd.yaml")
        self.await_services()
        self.await_cockpit()

    def settings_of(self, daemon: str) -> dict:
        destination = {
            "name": "erp", "kind": "webhook", "url": f"http://{self.address('erp')}/hook/hush-token",
            "secrets": [ERP_SECRET], "events": ["tier", "tags"], "start": "earliest"}
        return yaml.safe_load(CONFIGURATION) | {
            "kafka": {"bootstrap": self.address("sasl"), "properties": acls.CLIENT_PROPERTIES}, "instance": daemon,
            "http": {"listen": self.address(daemon)}, "destinations": [destination],
            "cockpit": {"editing": True, "listen": self.address("cockpit"), "socket": "socket", "folder": "cockpit"},
            "deliver": {"listen": self.address("sender"), "folder": "queues"}}

    def change_file(self, old: str, new: str, needs_restart: bool = False) -> None:
        for name in DAEMONS:
            file = self.folder / f"{name}.yaml"
            file.write_text(file.read_text().replace(old, new))
            status, output = self.execute(f"rfmd reload --config {file.name}")
            assert bool(status) == needs_restart, output
            if needs_restart:
                self.restart(name)

    def order(self, amounts: dict[str, int], days_ago: int) -> None:
        time = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days_ago)
        for customer, amount in amounts.items():
            event = {
                "type": "purchase", "event_id": customer, "customer_id": customer, "order_id": customer,
                "occurred_at": time.isoformat(), "amount": str(amount),
                "attributes": {"marketing": customer not in REFUSERS, "email": f"{customer}@example.com"}}
            self.producer.produce("orders", json.dumps(event), customer)
        self.producer.flush()

    def check_acls(self) -> None:
        assert not (denied := acls.denied_to_rfmd(self)), denied

    def link(self, role: str) -> str:
        return re.search(r"http://\S+", self.run(f"rfmd cockpit link --role {role} --config rfmd.yaml"))[0]

    def metric(self, name: str) -> list[float | None]:
        """Returns its value on each daemon."""
        found = [re.search(rf"(?m)^{name} (\S+)", request(self.ports[each], "/metrics")[1]) for each in DAEMONS]
        return [match and float(match[1]) for match in found]

    def agreed_rules(self) -> str:
        """Waits until both daemons have a shard that runs the last revision, and returns their rules version."""
        def activated(daemon: str) -> list[str]:
            lines = re.findall(r".*rules_version_activated.*", (self.folder / f"{daemon}.out").read_text())
            return [re.search(r"\bversion\W+([0-9a-f]{8,})", line)[1] for line in lines[-1:]]

        def agree() -> bool:
            edits = json.loads(self.cockpit("/v1/edits"))
            return (edits["settled"] and self.metric("rfmd_edits_revision") == [edits["revision"]] * 2
                    and self.metric("rfmd_shards") == [1, 1] and activated("daemon") == activated("second"))

        self.wait_for("the daemons to run the same rules", agree)
        return json.loads(self.cockpit("/v1/rules"))["rules_version"]

    def delivered(self, kind: str) -> list[dict]:
        """Returns the data of each event that the receiver took, and whose type contains `kind`."""
        events = [json.loads(each["body"]) for line in self.received("erp") if line["taken"] for each in line["events"]]
        return [event["data"] for event in events if kind in event["type"]]

    def entries(self) -> list[dict]:
        events = [json.loads(record.value()) for record in self.topics.read(["rfm.trials"])]
        return [event["data"] for event in events if event["type"] == "rfm.trial.entered.v1"]
