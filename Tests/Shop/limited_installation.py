"""The shop on a broker with ACLs. It signs in with a password, because releases before 0.8.0 lack OIDC on Debian 12."""

import contextlib
from collections.abc import Iterator

import acls
from confluent_kafka import admin
from installation import Installation
from kafka_installation import KafkaInstallation

# This lets rfmd do everything.
ALL_ACLS = """--allow-principal User:rfmd
    acls --operation All --topic '*' --group '*' --transactional-id '*' --cluster"""


class LimitedInstallation(KafkaInstallation):
    def open(self) -> None:
        super().open()
        self.administrator = admin.AdminClient({"bootstrap.servers": self.open_address, "log_level": 0})
        acls.grant(self.administrator, ALL_ACLS)

    def start_secured_broker(self, name: str) -> None:
        acls.start_broker(self, name)

    def kafka_settings(self, kafka: dict) -> dict:
        kafka = Installation.kafka_settings(self, kafka)
        return kafka | {"bootstrap": self.address("sasl"), "properties": kafka["properties"] | acls.CLIENT_PROPERTIES}

    @contextlib.contextmanager
    def printed_acls(self) -> Iterator[None]:
        """Leaves rfmd only the ACLs that the release now installed prints. The broker must deny it nothing."""
        # The receiver's ACL is in docs/operate/secure.md, because it should have a user of its own.
        for_receiver = "\n    acls --operation Write" + "".join(f" --topic {topic}" for topic in self.inputs)
        acls.grant(self.administrator, self.run("rfmd validate --acls --config rfmd.yaml") + for_receiver)
        acls.revoke(self.administrator, ALL_ACLS)
        yield
        self.report.add("ACLs", [f"rfmd was denied {each}" for each in acls.denied_to_rfmd(self)])
        acls.grant(self.administrator, ALL_ACLS)
