"""The shop's machine: a database, the mock receivers, and whatever the page tells its reader to run.

A subclass decides where the topics are, and which processes run the services."""

import abc
import json
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import time
import typing

import broker
import yaml
from ledger import ZONE_NAME
from page import ROOT, Page
from processes import TIMEOUT, Service, free_ports, request, wait_for
from report import Report
from webhooks import SECRETS, Webhooks

KAFKA_HOME = os.environ.get("KAFKA_HOME")
ERP_SECRET = "whsec_cmVmZXJlbmNlLXNob3Atc2lnbmluZy1rZXk="
# The events that the shop's ERP gets by webhook, and their topics.
ERP_EVENTS = {
    "tier": "rfm.tier-changes", "lifecycle": "rfm.lifecycle-changes", "warnings": "rfm.churn-warnings",
    "tags": "rfm.tags", "identity": "rfm.identity",
}
SERVICES = {"receive": "receiver", "run": "daemon", "cockpit": "cockpit", "deliver": "sender", "serve": "serve"}
# The settings that name the services' files, and their defaults within a data folder.
FILES = {
    ("snapshots", "folder"): "snapshots", ("cockpit", "folder"): "cockpit", ("cockpit", "socket"): "cockpit.socket",
    ("deliver", "folder"): "deliver",
}


class Installation(abc.ABC):
    # The Reader of broker.py or of embedded_log.py.
    topics: typing.Any
    config = "shop.yaml"

    def __init__(self, folder: pathlib.Path, binary: pathlib.Path, report: Report, is_served: bool) -> None:
        self.folder, self.report, self.is_served = folder, report, is_served
        self.ports = free_ports([
            "broker", "controller", "sasl", "new-broker", "new-controller", "last-broker", "last-controller", "second",
            "webhooks", *SERVICES.values()])
        self.database = f"postgresql://admin@/postgres?host={folder}/database&port=5432"
        self.page = Page({
            "localhost:9092": self.address("broker"), "Europe/London": ZONE_NAME,
            "postgresql://rfmd@localhost/bi": self.database, "/srv/shop": str(folder)}, with_kafka=not is_served)
        # Overrides of the `snapshots` section.
        self.snapshots: dict[str, str] = {}
        self.partitions = 3
        # The seconds from the start of a scene to its cue, for each attempt.
        self.scene_leads = [10, 30, 90, 270]
        # The events of a cluster that the shop has left.
        self.former_events: list = []
        # The length of the ERP's log when the sender's queues went back to a backup.
        self.queues_restored_at = 0
        self.requests: dict[str, list[dict]] = {}
        self.services: dict[str, Service] = {}
        (folder / "rfmd").symlink_to(binary)
        path = [str(folder), os.path.dirname(sys.executable), os.environ["PATH"]]
        if KAFKA_HOME:
            path.insert(2, str(pathlib.Path(KAFKA_HOME, "bin").resolve()))
        self.environment = os.environ | {
            "PATH": ":".join(path), "LOG_DIR": str(folder / "broker-logs"), "KAFKA_HEAP_OPTS": "-Xms128m -Xmx512m",
        }

    def address(self, name: str) -> str:
        return f"127.0.0.1:{self.ports[name]}"

    def open(self) -> None:
        for name, secret in (SECRETS | {"klaviyo.key": "hush-key"}).items():
            (self.folder / name).touch(0o600)
            (self.folder / name).write_text(f"{secret}\n")
        # PostgreSQL may run as another user.
        self.folder.chmod(0o711)
        self.start("database", f"{shlex.quote(str(ROOT))}/Tests/postgres.sh {self.folder}/database")
        self.start_receivers()

    def start_receivers(self) -> None:
        self.start("receivers", f"python3 {shlex.quote(str(ROOT))}/Tests/Receivers/receivers.py . "
                   "erp=webhook crm=webhook klaviyo=klaviyo")
        self.set_webhook("erp")
        self.ports |= json.loads((self.folder / "ports").read_text())

    def start_broker(self, name: str, controller: str, overrides: str = "") -> None:
        properties = broker.PROPERTIES.format(name=name, broker=self.ports[name], controller=self.ports[controller])
        (self.folder / f"{name}.properties").write_text(properties + overrides)
        self.run(f"kafka-storage.sh format -t {broker.CLUSTER_IDS[name]} -c {name}.properties")
        self.start(name, f"kafka-server-start.sh {name}.properties")

    def close(self) -> None:
        for service in self.services.values():
            service.crash()

    # What differs between the installations

    @abc.abstractmethod
    def processes(self, *names: str) -> list[str]:
        """Returns the names of the processes that run these services."""

    @abc.abstractmethod
    def halt(self, how: signal.Signals) -> None:
        """Ends the daemon, the cockpit and the sender. Webhooks are still received."""

    @abc.abstractmethod
    def go_on(self) -> None:
        """Starts what `halt` has ended."""

    @abc.abstractmethod
    def change_cluster(self, name: str, mirrors: bool) -> None:
        """Points shop.yaml at another cluster or data folder, whose inputs are mirrored or empty."""

    @abc.abstractmethod
    def end_former_cluster(self) -> None:
        """Destroys what `change_cluster` has left."""

    @abc.abstractmethod
    def lose_cluster(self) -> None:
        """Destroys all topics, but spares the services' files."""

    @abc.abstractmethod
    def send_again(self, records: list, webhooks: Webhooks) -> None:
        """Brings the records of lost inputs into the present ones."""

    def leave_topics(self, successor: object) -> None:
        # The oldest cluster comes last, so that an event takes the place of its copies.
        self.former_events = self.topics.read(list(ERP_EVENTS.values())) + self.former_events
        self.topics = successor

    # The page

    def follow(self, step: str, settles: bool = True) -> None:
        self.report.begin(step)
        for language, text in self.page.blocks(step):
            if language == "yaml":
                self.configure(yaml.safe_load(text))
            else:
                for line in text.splitlines():
                    if line.endswith("&"):
                        self.start(SERVICES[line.split()[1]], line.removesuffix("&"))
                    else:
                        self.run(line)
                    if settles:
                        self.settle()
                    if line.startswith("rfmd import") and self.runs("cockpit"):
                        self.await_cockpit()

    @property
    def settings(self) -> dict:
        file = self.folder / self.config
        return yaml.safe_load(file.read_text()) if file.exists() else {}

    @property
    def data(self) -> pathlib.Path:
        return self.folder / self.settings["data"]

    def path(self, section: str, key: str) -> pathlib.Path:
        """Returns where one of FILES is."""
        name = self.settings[section].get(key)
        return self.folder / name if name else self.data / FILES[section, key]

    @property
    def inputs(self) -> list[str]:
        return sorted({each["topic"] for each in self.settings["inputs"]})

    def configure(self, keys: dict) -> None:
        """Replaces keys of shop.yaml. Everything in which the test's configuration differs from the page's is here."""
        settings = self.settings | keys | {"partitions": self.partitions, "http": {"listen": self.address("daemon")}}
        if "kafka" in settings:
            settings["kafka"]["properties"] = {"session.timeout.ms": 10_000}
        if "contact" in settings:
            # A slow intake would postpone a scene's actions by an hour. The second form tests this waiting.
            settings["contact"]["wait_for_orders"] = False
        settings.setdefault("snapshots", {}).update(self.snapshots)
        settings.setdefault("cockpit", {})["listen"] = self.address("cockpit")
        settings.setdefault("deliver", {})["listen"] = self.address("sender")
        settings["receive"] |= {"listen": self.address("webhooks"), "monitor": self.address("receiver")}
        if "destinations" in keys:
            settings["destinations"][0]["url"] = f"http://{self.address('klaviyo')}"
            settings["destinations"].append({
                "name": "erp", "kind": "webhook", "url": f"http://{self.address('erp')}/hook/hush-token",
                "secrets": [ERP_SECRET], "events": list(ERP_EVENTS), "start": "earliest",
            })
        self.write(settings)

    def write(self, settings: dict) -> None:
        (self.folder / self.config).write_text(yaml.safe_dump(settings, sort_keys=False))

    # Processes

    def run(self, command: str) -> str:
        result = subprocess.run(
            command, shell=True, cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT)
        self.report.note(f"$ {command}\n{result.stdout}")
        if result.returncode:
            self.report.add("commands", [f"{command} exited with {result.returncode}: {result.stdout[-600:]}"])
        return result.stdout

    def start(self, name: str, command: str) -> None:
        self.report.note(f"$ {command} &")
        self.services[name] = Service(name, command, self.folder, self.environment)

    def runs(self, name: str) -> bool:
        return self.processes(name)[0] in self.services

    def stop(self, *names: str) -> None:
        for process in self.processes(*names):
            self.services.pop(process).stop()

    def restart(self, *names: str) -> None:
        for process in self.processes(*names):
            self.services[process].stop()
            self.services[process].start()

    def wait(self, what: str, condition) -> None:
        def is_met() -> bool:
            for service in self.services.values():
                service.require_running()
            return condition()

        wait_for(what, is_met)

    def settle(self) -> None:
        """Waits until the daemons have applied every webhook, and the cockpit and the sender are ready."""
        if not self.runs("daemon"):
            return
        topics = self.inputs
        self.wait("the intake to catch up", lambda: self.topics.intake_has_read(topics))
        self.await_readiness()

    def await_readiness(self) -> None:
        for name, query in ("daemon", "?lag=0"), ("second", "?lag=0"), ("cockpit", "?behind=5"), ("sender", ""):
            if self.runs(name):
                where = self.ports[name], f"/readyz{query}"
                self.wait(f"the {name} to be ready", lambda where=where: request(*where)[0] == 200)

    def await_cockpit(self) -> None:
        """Waits until the cockpit shows everything that has been sent so far."""
        sent = time.time()

        def is_current() -> bool:
            waited, behind = time.time() - sent, json.loads(self.cockpit("/v1/status"))["behind_seconds"]
            return behind is not None and behind + 1 < waited

        self.wait("the cockpit to catch up", is_current)

    # What can be observed

    def cockpit(self, path: str) -> str:
        status, text = request(self.path("cockpit", "socket"), path)
        if status != 200:
            raise LookupError(f"{path} answered {status}: {text}")
        return text

    def sql(self, query: str) -> str:
        result = subprocess.run(
            ["psql", "-XAt", self.database, "-c", query], capture_output=True, text=True, timeout=TIMEOUT)
        if result.returncode:
            raise LookupError(result.stderr)
        return result.stdout

    def set_webhook(self, name: str, **mode: object) -> None:
        """Sets a webhook receiver's Mode (Tests/Receivers/receivers.py)."""
        (self.folder / f"{name}.new").write_text(json.dumps({"secrets": [ERP_SECRET]} | mode))
        file = (self.folder / f"{name}.new").rename(self.folder / f"{name}.mode")
        self.wait("the receivers", lambda: not file.exists())

    def received(self, name: str) -> list[dict]:
        """Returns the requests in a receiver's log. A log only grows, so each line is parsed once."""
        requests = self.requests.setdefault(name, [])
        requests += map(json.loads, (self.folder / f"{name}.log").read_bytes().split(b"\n")[len(requests):-1])
        return list(requests)
