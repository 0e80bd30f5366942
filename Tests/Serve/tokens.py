"""Signs in to a real broker with tokens from a mock issuer, a file and a command, on machines with the file of
`rfmd init`. The broker checks each token's signature, and ends a connection whose token has expired."""

import collections
import contextlib
import json
import os
import pathlib
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "Harness"))

import group
from group import NEW_RULES, OLD_RULES, SHARDS
from issuer import Issuer
from kafka_broker import start_broker
from processes import is_listening, request, reserve_port, wait_for

SECRET = "hush-the-client-secret"
OAUTH = {"security.protocol": "sasl_plaintext", "sasl.mechanism": "OAUTHBEARER"}
PORTS = collections.defaultdict(reserve_port)
issuer = None


def sign_in(shop, properties, token=None, seconds=3_600):
    """With `debug`, librdkafka logs whatever it ever would about a sign-in."""
    issuer.seconds, issuer.is_down, issuer.tokens = seconds, False, []
    kafka = shop.settings["kafka"]
    kafka["bootstrap"] = f"127.0.0.1:{PORTS['broker-sasl']}"
    kafka["properties"] |= properties | OAUTH | {"debug": "security,conf"}
    if token:
        kafka["token"] = token


def problems(port):
    return [problem["kind"] for problem in json.loads(request(port, "/health")[1]).get("problems", [])]


def check_logs(shop):
    logs = "".join(path.read_text() for path in shop.folder.glob("*/*.out"))
    assert "OAUTHBEARER" in logs and issuer.tokens
    assert not any(secret in logs for secret in [SECRET, *issuer.tokens])


def one_token_lasts_through_snapshots_and_a_handover(shop):
    # With this protocol, a library that knows it would keep the shards of a stopped instance for the whole session.
    long_session = {"session.timeout.ms": 600_000, "max.poll.interval.ms": 600_000}
    sign_in(shop, issuer.client_properties | long_session | {"group.protocol": "consumer"})
    first, second = shop.add("rfmd-1"), shop.add("rfmd-2")
    for machine in shop.machines:
        machine.own["snapshots"]["every"] = "1s"
        machine.write(OLD_RULES | {"destinations": [group.webhook()]})
        machine.start()
    shop.await_balance()
    second.start("cockpit")
    second.start("deliver")
    assert "code=group_protocol_overridden" in first.services["run"].log
    producer, seen = shop.producer(), set()
    for _ in range(4):
        shop.send(producer, type="purchase", amount="10.00")
        wait_for("another snapshot", lambda: set((first.folder / "snapshots").rglob("*.snapshot")) - seen)
        seen.update((first.folder / "snapshots").rglob("*.snapshot"))
    shop.await_tiers("plain")
    second.await_health()
    assert len(issuer.tokens) == 4, len(issuer.tokens)

    issuer.is_down = True
    leaving = first.services["run"]
    first.stop()
    assert leaving.log.count("code=snapshot_copied") >= SHARDS // 2, leaving.log
    shop.await_balance()
    shop.send(producer, type="purchase", amount="60.00")
    shop.await_tiers("plain", "gold")
    assert issuer.refusals == 0 and problems(second.port) == []
    check_logs(shop)


def a_failed_renewal_is_a_problem_and_stops_nothing(shop):
    sign_in(shop, issuer.client_properties, seconds=75)
    machine, producer = shop.add("rfmd-1"), shop.producer()
    machine.start()
    expires_at = time.monotonic() + issuer.seconds
    shop.await_balance()
    issuer.is_down, issuer.seconds = True, 3_600
    machine.await_problem("the token for Kafka cannot be renewed, and expires at .*HTTP 503")
    shop.send(producer, type="purchase", amount="70.00")
    shop.await_tiers("plain")
    assert len(issuer.tokens) == 1 and "code=token_not_renewed" in machine.services["run"].log

    issuer.is_down = False
    machine.await_health()
    time.sleep(max(expires_at + 5 - time.monotonic(), 0))
    machine.reload(NEW_RULES)
    shop.await_tiers("plain", "gold")
    assert len(issuer.tokens) == 2
    check_logs(shop)


def a_daemon_waits_for_the_file_of_a_sidecar(shop):
    file = shop.folder / "token"
    sign_in(shop, {}, token={"file": str(file)})
    machine = shop.add("rfmd-1")
    machine.start()
    machine.await_problem("there is no valid token for Kafka.*No such file")
    assert request(machine.port, "/livez")[0] == 200 and not machine.is_ready
    file.touch(0o640)
    file.write_text(issuer.token()["access_token"] + "\n")
    shop.await_balance()
    shop.send(shop.producer(), type="purchase", amount="70.00")
    shop.await_tiers("plain")
    machine.await_health()
    check_logs(shop)


def a_command_runs_once_for_each_process_that_needs_kafka(shop):
    script = shop.folder / "token.sh"
    fetch = f'curl -s --noproxy "*" -u "rfmd:$1" -d grant_type=client_credentials {issuer.url}/token'
    script.write_text(f'#!/bin/sh\necho "$1" >&2\n{fetch}\n')
    script.chmod(0o755)
    sign_in(shop, {}, token={"command": [str(script), SECRET]})
    machine = shop.add("rfmd-1")
    assert machine.rfmd("validate", "--acls").returncode == 0 and issuer.tokens == []
    machine.start()
    shop.await_balance()
    shop.send(shop.producer(), type="purchase", amount="70.00")
    shop.await_tiers("plain")
    machine.await_health()
    assert len(issuer.tokens) == 1
    backup = machine.rfmd("backup", str(shop.folder / "shop.rfmbackup"))
    assert backup.returncode == 0 and len(issuer.tokens) == 2, backup.stderr

    issuer.is_down = True
    refused = machine.rfmd("fit", "--list")
    assert refused.returncode == 1 and "no new token for Kafka from the command" in refused.stderr, refused.stderr
    assert SECRET not in refused.stderr
    check_logs(shop)


SCENARIOS = [
    one_token_lasts_through_snapshots_and_a_handover, a_failed_renewal_is_a_problem_and_stops_nothing,
    a_daemon_waits_for_the_file_of_a_sidecar, a_command_runs_once_for_each_process_that_needs_kafka,
]


def main(names):
    global issuer
    with tempfile.TemporaryDirectory(prefix="rfmd-tokens-") as name, contextlib.ExitStack() as stack:
        root = pathlib.Path(name)
        issuer = stack.enter_context(Issuer(root, "rfmd", SECRET))
        environment = os.environ | {"KAFKA_HEAP_OPTS": "-Xms512m -Xmx1g", "KAFKA_OPTS": issuer.java_option}
        broker = start_broker(root, PORTS, environment, "broker", issuer.broker_overrides(PORTS, "broker"))
        stack.callback(broker.crash)
        wait_for("the broker", lambda: broker.require_running() or is_listening(PORTS["broker-sasl"]))
        group.run(SCENARIOS, names, root, f"127.0.0.1:{PORTS['broker']}")


if __name__ == "__main__":
    main(sys.argv[1:])
