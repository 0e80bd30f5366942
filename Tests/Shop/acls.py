"""Limits the Kafka user `rfmd` to the ACLs that `rfmd validate --acls` prints. The test's own clients have no limit."""

import argparse
import re
import shlex
from collections.abc import Iterator

from confluent_kafka import admin
from host import Host

CLIENT_PROPERTIES = {
    "security.protocol": "sasl_plaintext", "sasl.mechanism": "PLAIN", "sasl.username": "rfmd", "sasl.password": "hush"}
BROKER_PROPERTIES = """
listeners=PLAINTEXT://127.0.0.1:{broker},SASL_PLAINTEXT://127.0.0.1:{sasl},CONTROLLER://127.0.0.1:{broker-controller}
advertised.listeners=PLAINTEXT://127.0.0.1:{broker},SASL_PLAINTEXT://127.0.0.1:{sasl}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=\
    org.apache.kafka.common.security.plain.PlainLoginModule required user_rfmd="hush";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
"""
# The broker then logs each denial, even one that rfmd would ignore.
LOG_PROPERTIES = """
appender.out.type=Console
appender.out.name=out
rootLogger=WARN, out
logger.acls.name=kafka.authorizer.logger
logger.acls.level=INFO
"""


def start_broker(host: Host, name: str = "broker") -> None:
    (host.folder / "log.properties").write_text(LOG_PROPERTIES)
    host.environment["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1 -Dlog4j2.configurationFile=log.properties"
    host.start_broker(name, BROKER_PROPERTIES.format_map(host.ports))


def bindings(printed: str) -> Iterator[admin.AclBinding]:
    """Reads the commands as kafka-acls.sh does, which would start a JVM for each."""
    parser = argparse.ArgumentParser()
    for option in "--operation", "--topic", "--group", "--transactional-id":
        parser.add_argument(option, action="append", default=[])
    parser.add_argument("--cluster", dest="broker", action="append_const", const="kafka-cluster", default=[])
    parser.add_argument("--resource-pattern-type", dest="pattern", default="literal")
    principal = re.search(r"--allow-principal (\S+)", printed)[1]
    for command in re.findall(r"(?m)^ +acls (.*)", printed.replace("\\\n", "")):
        resources = vars(parser.parse_args(shlex.split(command, comments=True)))
        pattern = resources.pop("pattern")
        operations = [each.replace("Configs", "_Configs") for each in resources.pop("operation")]
        yield from (
            admin.AclBinding(kind, name, pattern, principal, "*", operation, "allow")
            for kind, names in resources.items() for name in names for operation in operations)


def grant(administrator: admin.AdminClient, printed: str) -> None:
    for creation in administrator.create_acls(list(set(bindings(printed)))).values():
        creation.result()


def revoke(administrator: admin.AdminClient, printed: str) -> None:
    filters = [
        admin.AclBindingFilter(
            each.restype, each.name, each.resource_pattern_type, each.principal, each.host, each.operation, "allow")
        for each in bindings(printed)]
    for deletion in administrator.delete_acls(filters).values():
        deletion.result()


def denied_to_rfmd(host: Host) -> set[tuple[str, str]]:
    """One request for a foreign topic shows that the broker logs what it denies."""
    foreign = "DESCRIBE", "Topic:LITERAL:payroll"
    client = admin.AdminClient(CLIENT_PROPERTIES | {"bootstrap.servers": host.address("sasl"), "log_level": 0})
    assert client.list_topics("payroll").topics["payroll"].error
    host.wait_for("a denial", lambda: foreign in denials(host.services["broker"].log))
    return denials(host.services["broker"].log) - {foreign}


def denials(log: str) -> set[tuple[str, str]]:
    """Returns the operations and their resources."""
    return set(re.findall(r"is Denied operation = (\w+) .* on resource = (\S+)", log))
