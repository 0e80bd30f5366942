"""Starts Kafka brokers from KAFKA_HOME, with the settings of Tests/broker.properties."""

import base64
import collections
import contextlib
import os
import pathlib
import shlex
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence

from processes import ROOT, TIMEOUT, Service, is_listening, reserve_port, wait_for

KAFKA_HOME = os.environ.get("KAFKA_HOME")
KAFKA_TOOLS = pathlib.Path(KAFKA_HOME or "", "bin").resolve()


def start_broker(
    folder: pathlib.Path, ports: Mapping[str, int], environment: Mapping[str, str], name: str, overrides: str = "",
    cluster: Sequence[str] = (),
) -> Service:
    """Starts a new broker in NAME-data, on the ports NAME and NAME-controller. It does not wait for the broker.

    It is alone, unless `cluster` names all brokers of its cluster."""
    cluster = cluster or [name]
    voters = ",".join(f"{node}@127.0.0.1:{ports[f'{each}-controller']}" for node, each in enumerate(cluster, start=1))
    address, controller = f"127.0.0.1:{ports[name]}", f"127.0.0.1:{ports[f'{name}-controller']}"
    (folder / f"{name}.properties").write_text("\n".join([
        (ROOT / "Tests/broker.properties").read_text(), f"node.id={cluster.index(name) + 1}", f"log.dirs={name}-data",
        f"listeners=PLAINTEXT://{address},CONTROLLER://{controller}", f"advertised.listeners=PLAINTEXT://{address}",
        f"controller.quorum.voters={voters}", overrides]))
    environment = {**environment, "LOG_DIR": str(folder / "broker-logs")}
    cluster_id = base64.urlsafe_b64encode(f"{cluster[0]:.<16.16}".encode()).decode().rstrip("=")
    formatting = subprocess.run(
        [str(KAFKA_TOOLS / "kafka-storage.sh"), "format", "-t", cluster_id, "-c", f"{name}.properties"],
        cwd=folder, env=environment, capture_output=True, text=True, timeout=TIMEOUT)
    if formatting.returncode:
        raise RuntimeError(f"cannot format the storage of the {name}:\n{formatting.stdout}{formatting.stderr}")
    command = f"{shlex.quote(str(KAFKA_TOOLS))}/kafka-server-start.sh {name}.properties"
    return Service(name, command, folder, environment)


@contextlib.contextmanager
def running_broker(log: pathlib.Path, heap: str = "-Xms512m -Xmx1g") -> Iterator[int]:
    """Runs a broker in a temporary folder, and yields its port once it listens."""
    ports: dict[str, int] = collections.defaultdict(reserve_port)
    with tempfile.TemporaryDirectory(prefix="rfmd-broker-") as folder:
        pathlib.Path(folder, "broker.out").symlink_to(log.absolute())
        broker = start_broker(pathlib.Path(folder), ports, os.environ | {"KAFKA_HEAP_OPTS": heap}, "broker")

        def is_up() -> bool:
            broker.require_running()
            return is_listening(ports["broker"])

        try:
            wait_for("the broker", is_up)
            yield ports["broker"]
        finally:
            broker.crash()


@contextlib.contextmanager
def running_cluster(folder: pathlib.Path) -> Iterator[str]:
    """Runs three brokers that replicate as docs/operate/kafka.md asks, and yields their addresses once they listen."""
    ports: dict[str, int] = collections.defaultdict(reserve_port)
    names, environment = ["broker-1", "broker-2", "broker-3"], os.environ | {"KAFKA_HEAP_OPTS": "-Xms256m -Xmx512m"}
    replication = "\n".join([
        "default.replication.factor=3", "offsets.topic.replication.factor=3", "min.insync.replicas=2",
        "transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2"])
    with contextlib.ExitStack() as stack:
        brokers = []
        for name in names:
            brokers.append(start_broker(folder, ports, environment, name, replication, names))
            stack.callback(brokers[-1].crash)

        def is_up(broker: Service) -> bool:
            broker.require_running()
            return is_listening(ports[broker.name])

        wait_for("the brokers", lambda: all(map(is_up, brokers)))
        yield ",".join(f"127.0.0.1:{ports[name]}" for name in names)
