"""The shop on Kafka, with a process for each service. The services sign in with tokens."""

import pathlib
import signal

import broker
from installation import Installation
from issuer import Issuer
from report import Report
from webhooks import Webhooks

COMMANDS = {"daemon": "run", "cockpit": "cockpit", "sender": "deliver"}


class KafkaInstallation(Installation):
    def __init__(self, folder: pathlib.Path, binary: pathlib.Path, report: Report) -> None:
        super().__init__(folder, binary, report, is_served=False)
        self.topics = broker.Reader(self.ports["broker"])
        self.running_brokers = ["broker"]
        self.issuer = Issuer(folder, "rfmd", "hush-client-secret")
        # The story outlasts several tokens.
        self.issuer.seconds = 120
        self.environment["KAFKA_OPTS"] = self.issuer.java_option

    def open(self) -> None:
        self.start_secured_broker("broker")
        super().open()
        self.wait_for("the broker", self.topics.is_up)

    def start_secured_broker(self, name: str) -> None:
        self.start_broker(name, self.issuer.broker_overrides(self.ports, name))

    @property
    def open_address(self) -> str:
        """The address of the present cluster for the story's own clients, which need no token."""
        return self.address(self.running_brokers[-1])

    def kafka_settings(self, kafka: dict) -> dict:
        kafka = super().kafka_settings(kafka) | {"bootstrap": self.address(f"{self.running_brokers[-1]}-sasl")}
        kafka["properties"] |= self.issuer.client_properties
        return kafka

    def processes(self, *names: str) -> list[str]:
        return list(names)

    def halt(self, how: signal.Signals) -> None:
        for name in COMMANDS:
            self.services.pop(name).stop(how)

    def go_on(self) -> None:
        for name, command in COMMANDS.items():
            self.spawn(name, f"rfmd {command} --config rfmd.yaml")

    def change_cluster(self, name: str, mirrors: bool) -> None:
        self.start_secured_broker(f"{name}-broker")
        self.running_brokers.append(f"{name}-broker")
        address, topics = self.open_address, self.inputs
        # Each topic's first record is left out, so that the offsets differ.
        records = [each for each in self.topics.read(topics) if mirrors and each.offset() > 0]
        self.leave_topics(broker.Reader(self.ports[f"{name}-broker"]))
        self.wait_for("the new broker", self.topics.is_up)
        broker.create(topics, address)
        broker.copy(records, address)
        self.configure({})
        self.restart("receiver")

    def lose_cluster(self) -> None:
        self.change_cluster("last", mirrors=False)
        self.end_former_cluster()

    def end_former_cluster(self) -> None:
        self.services.pop(self.running_brokers.pop(0)).stop(signal.SIGKILL)

    def send_again(self, records: list, webhooks: Webhooks) -> None:
        broker.copy(records, self.open_address)
