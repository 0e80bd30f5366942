"""The Compose example, SCRAM and OIDC, with a broker from KAFKA_HOME. The "host" network is the scenarios' own."""

import contextlib
import json
import os
import pathlib
import subprocess
import tempfile
import time
from collections.abc import Iterator

import yaml
from images import IMAGE
from issuer import Issuer, documented_properties
from kafka_broker import KAFKA_TOOLS, start_broker
from ledger import LADDER, Ledger
from podman import podman
from processes import ROOT, TIMEOUT, Service, is_listening, wait_for

import container
from container import NAME, documented

COMPOSE = ROOT / "container/compose.yaml"
PORTS = {"broker": 9092, "broker-controller": 9093}
PASSWORD, WRONG_PASSWORD = "hush-the-right-one", "hush-the-wrong-one"
MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
SASL_ADDRESS = "127.0.0.1:9094"
SASL_LISTENER = {
    "listeners": f"PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,SASL_PLAINTEXT://{SASL_ADDRESS}",
    "advertised.listeners": f"PLAINTEXT://127.0.0.1:9092,SASL_PLAINTEXT://{SASL_ADDRESS}",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
}
SCRAM_SETTINGS = SASL_LISTENER | {"sasl.enabled.mechanisms": ",".join(MECHANISMS)} | {
    f"listener.name.sasl_plaintext.{mechanism.lower()}.sasl.jaas.config":
        "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    for mechanism in MECHANISMS
}


@contextlib.contextmanager
def broker_with(settings: dict[str, str], java_options: str = "") -> Iterator[Service]:
    with tempfile.TemporaryDirectory(prefix="rfmd-image-") as name:
        folder = pathlib.Path(name)
        (folder / "hosts").write_text(f"127.0.0.1 localhost kafka {os.uname().nodename}\n")
        environment = os.environ | {"KAFKA_OPTS": f"-Djdk.net.hosts.file={folder}/hosts {java_options}"}
        overrides = "\n".join(f"{key}={value}" for key, value in settings.items())
        broker = start_broker(folder, PORTS, environment, "broker", overrides)
        try:
            wait_for("the broker", lambda: broker.require_running() or is_listening(PORTS["broker"]))
            yield broker
        finally:
            broker.crash()


def tool(broker: Service, name: str, options: str, stdin: str = "") -> str:
    command = [KAFKA_TOOLS / f"kafka-{name}.sh", "--bootstrap-server", "kafka:9092", *options.split()]
    return subprocess.check_output(command, input=stdin, env=broker.environment, text=True, timeout=TIMEOUT)


def sell(broker: Service, ledger: Ledger) -> None:
    orders = [ledger.new_order() for _ in range(3)]
    lines = "".join(f"{order.customer}\t{json.dumps(order.event)}\n" for order in orders)
    tool(broker, "console-producer", "--topic shop.events --reader-property parse.key=true", lines)
    ledger.acknowledged.update(orders)


def test_compose_file_is_valid() -> None:
    with tempfile.TemporaryDirectory(prefix="rfmd-image-") as folder:
        # The socket does not exist, so that no Docker of this machine is contacted.
        environment = os.environ | {"DOCKER_HOST": f"unix://{folder}/missing"}
        subprocess.run(["docker-compose", "-f", COMPOSE, "config", "-q"], env=environment, check=True, timeout=TIMEOUT)


def test_compose_services_count_orders() -> None:
    services, ledger = yaml.safe_load(COMPOSE.read_text())["services"], Ledger()
    settings = {
        name.removeprefix("KAFKA_").lower().replace("_", "."): value
        for name, value in services["kafka"]["environment"].items() if name not in ("KAFKA_LOG_DIRS", "CLUSTER_ID")
    }
    rfmd = services["rfmd"]
    options = [
        "--network", "host", "--add-host", "kafka:127.0.0.1", "--hostname", rfmd["hostname"], "-v", *rfmd["volumes"],
        rfmd["image"],
    ]
    with broker_with(settings) as broker:
        podman("run", "--rm", *options, *documented("docker compose run --rm rfmd", "init"))
        podman("run", "-d", "--name", NAME, *options, rfmd["command"])
        container.await_health()
        sell(broker, ledger)
        container.await_totals(ledger, "docker compose exec")
        broker.stop()
        container.await_health(False)
        broker.start()
        container.await_health()
        sell(broker, ledger)
        container.await_totals(ledger, "docker compose exec")
        container.stop()


def scram(mechanism: str) -> dict[str, object]:
    return {"sasl.mechanism": mechanism, "sasl.username": "rfmd", "sasl.password": {"file": "/data/password"}}


@contextlib.contextmanager
def daemon_with(properties: dict[str, object], password: str) -> Iterator[None]:
    properties = properties | {"security.protocol": "sasl_plaintext"}
    settings = {
        "kafka": {"bootstrap": SASL_ADDRESS, "properties": properties}, "inputs": [{"topic": "shop.events"}],
        "money": {"currency": "EUR"}, "ladders": LADDER, "warnings": [], "outputs": {"topics": {"tier": "tiers"}},
        "http": {"listen": "127.0.0.1:9469"}, "snapshots": {"folder": "/data/snapshots"},
    }
    options = ["--network", "host", "--hostname", NAME, "-v", "rfmd:/data", IMAGE]
    for name, text in ("rfmd.yaml", json.dumps(settings)), ("password", password):
        podman("run", "--rm", "-i", "--entrypoint", "sh", *options, "-c", f"umask 077; cat > {name}", stdin=text)
    podman("run", "-d", "--name", NAME, *options, "run", "--config", "rfmd.yaml")
    yield
    podman("stop", NAME)
    assert password not in container.log() and "scram_unsupported" not in container.log()
    podman("rm", NAME)


def check_committed_moves(broker: Service, ledger: Ledger) -> None:
    wanted = sorted(ledger.moves().elements())
    options = f"--topic tiers --from-beginning --isolation-level read_committed --max-messages {len(wanted)}"
    events = [json.loads(line) for line in tool(broker, "console-consumer", options).splitlines() if line[:1] == "{"]
    assert sorted((event["subject"], event["data"]["to"]) for event in events) == wanted, events


def test_scram() -> None:
    ledger = Ledger()
    with broker_with(SCRAM_SETTINGS) as broker:
        tool(broker, "topics", "--create --topic shop.events")
        for mechanism in MECHANISMS:
            tool(broker, "configs", f"--alter --user rfmd --add-config {mechanism}=[password={PASSWORD}]")
            with daemon_with(scram(mechanism), PASSWORD):
                container.await_health()
                sell(broker, ledger)
                check_committed_moves(broker, ledger)
        with daemon_with(scram(MECHANISMS[0]), WRONG_PASSWORD):
            container.await_log("uthentication failed")
            assert not container.is_healthy()


def oidc(issuer: Issuer) -> dict[str, object]:
    """Returns the manual's properties, with this issuer and the secret in a file."""
    return documented_properties() | {
        "sasl.oauthbearer.token.endpoint.url": f"{issuer.url}/token",
        "sasl.oauthbearer.client.secret": {"file": "/data/password"},
    }


def test_oidc() -> None:
    ledger = Ledger()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rfmd-image-")))
        issuer = stack.enter_context(Issuer(folder, "rfmd", PASSWORD))
        stack.callback(issuer.shutdown)
        broker = stack.enter_context(broker_with(SASL_LISTENER | issuer.broker_settings, issuer.java_option))
        tool(broker, "topics", "--create --topic shop.events")
        with daemon_with(oidc(issuer), PASSWORD):
            container.await_health()
            sell(broker, ledger)
            check_committed_moves(broker, ledger)
            # The daemon must have renewed its token twice by then.
            time.sleep(2 * issuer.seconds)
            sell(broker, ledger)
            check_committed_moves(broker, ledger)
            assert len(container.rfmd("query --json").splitlines()) == len(ledger.totals())
        assert issuer.refusals == 0
        with daemon_with(oidc(issuer), WRONG_PASSWORD):
            container.await_log("401")
            assert issuer.refusals > 0 and not container.is_healthy()
