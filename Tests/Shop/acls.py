"""Limits the Kafka user `rfmd` to the ACLs that `rfmd validate --acls` prints. The test's own clients have no limit."""

import argparse
import re
import shlex
from collections.abc import Iterator

from confluent_kafka import admin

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


def denials(log: str) -> set[tuple[str, str]]:
    """Returns the operations and their resources."""
    return set(re.findall(r"is Denied operation = (\w+) .* on resource = (\S+)", log))
