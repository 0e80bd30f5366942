"""The folder in which a test or a benchmark runs rfmd, with its configuration, its ports and its processes."""

import collections
import contextlib
import json
import os
import pathlib
import sqlite3
import subprocess
from collections.abc import Callable, Mapping
from typing import Any

from kafka_broker import start_broker
from processes import TIMEOUT, Service, keep_cores, request, reserve_port, wait_for


def query_log(data: pathlib.Path, sql: str, *values: str) -> list[Any]:
    """Reads the embedded log in a data folder, as docs/development/formats/log.md describes it."""
    with contextlib.closing(sqlite3.connect(f"file:{data}/log.db?mode=ro", TIMEOUT, uri=True)) as log:
        return log.execute(sql, values).fetchall()


class Host:
    config_name = "rfmd.yaml"
    # The seconds that a wait or a command may take.
    timeout = TIMEOUT

    def __init__(self, folder: pathlib.Path, binary: str | pathlib.Path, environment: Mapping[str, str]) -> None:
        self.folder, self.config = folder, folder / self.config_name
        # A name gets its port when it is first used.
        self.ports: dict[str, int] = collections.defaultdict(reserve_port)
        # Each of these is expected to run, so whoever stops one for good removes it.
        self.services: dict[str, Service] = {}
        # A shell finds the binary under its usual name, so that commands can be pasted from messages and the manual.
        (folder / "rfmd").symlink_to(os.path.abspath(binary))
        self.environment = {**environment, "PATH": f"{folder}:{environment['PATH']}"}

    def close(self) -> None:
        """Ends all processes, and saves their core files. The caller may then delete the folder."""
        try:
            for service in self.services.values():
                service.close()
        finally:
            keep_cores(self.folder)

    # The configuration

    def address(self, name: str) -> str:
        return f"127.0.0.1:{self.ports[name]}"

    def with_addresses(self, settings: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the settings with this host's port for each service, and for the webhooks."""
        sections = {
            "http": {"listen": self.address("daemon")}, "cockpit": {"listen": self.address("cockpit")},
            "deliver": {"listen": self.address("sender")},
            "receive": {"listen": self.address("webhooks"), "monitor": self.address("receiver")}}
        return {**settings, **{name: settings.get(name, {}) | keys for name, keys in sections.items()}}

    def write(self, settings: Mapping[str, Any], name: str | None = None) -> None:
        """Writes the configuration, or another one of this name. Each key gets a line, with its value as JSON."""
        lines = (f"{key}: {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items())
        (self.folder / name if name else self.config).write_text("".join(lines))

    def secret(self, name: str, text: str) -> dict[str, str]:
        """Writes a private file, and returns the setting that refers to it."""
        (self.folder / name).touch(0o600)
        (self.folder / name).write_text(text)
        return {"file": str(self.folder / name)}

    # Processes

    def execute(self, command: str, folder: pathlib.Path | None = None) -> tuple[int, str]:
        """Runs a shell command without input, and returns its exit code and all that it has printed."""
        result = subprocess.run(
            command, shell=True, cwd=folder or self.folder, env=self.environment, input="", text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=self.timeout)
        return result.returncode, result.stdout

    def spawn(self, name: str, command: str) -> Service:
        self.services[name] = Service(name, command, self.folder, self.environment)
        return self.services[name]

    def start_broker(self, name: str = "broker", overrides: str = "") -> None:
        self.services[name] = start_broker(self.folder, self.ports, self.environment, name, overrides)

    # Waiting

    def wait_for(self, what: str, condition: Callable[[], object], every: float = 0.2) -> None:
        """Fails at once if a service has ended."""

        def is_met() -> object:
            for service in self.services.values():
                service.require_running()
            return condition()

        wait_for(what, is_met, self.timeout, every)

    def await_readiness(self, name: str, query: str = "") -> None:
        self.wait_for(f"the {name} to be ready", lambda: request(self.ports[name], f"/readyz{query}")[0] == 200)
