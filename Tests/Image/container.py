"""The one container of a scenario, and the manual's commands for it."""

import contextlib
import http.client
import json
import re
import shlex
import time

from images import IMAGE
from ledger import Ledger
from podman import attempt, podman
from processes import ROOT, TIMEOUT, request, wait_for

NAME, COCKPIT, WEBHOOKS = "rfmd", 9470, 9472
# This publishes ports without a firewall rule.
PUBLISHING = ["--network", "slirp4netns:port_handler=slirp4netns"]
# These arguments run a command of rfmd on the volume, in a container of its own.
ON_VOLUME = ["run", "--rm", "-i", "--network", "none", "-v", "rfmd:/data", IMAGE]


def documented(start: str, phrase: str) -> list[str]:
    """Returns the words after `start` in the manual's only command that begins so and contains `phrase`."""
    lines = (ROOT / "docs/start/container.md").read_text().replace("\\\n", "").splitlines()
    (line,) = (line for line in lines if line.startswith(start) and phrase in line)
    return shlex.split(line.removeprefix(start))


def rfmd(command: str, stdin: str = "") -> str:
    return podman("exec", "-i", NAME, "rfmd", *command.split(), stdin=stdin)


def log() -> str:
    result = attempt("logs", NAME)
    return result.stdout + result.stderr


def state(field: str) -> str:
    return podman("container", "inspect", "--format", "{{.State." + field + "}}", NAME)


def is_healthy() -> bool:
    """Without systemd, Podman runs no health check by itself."""
    assert state("Running") == "true", "the container has ended"
    return attempt("healthcheck", "run", NAME).returncode == 0


def await_health(wanted: bool = True) -> None:
    wait_for(f"the health check to {'pass' if wanted else 'fail'}", lambda: is_healthy() == wanted, every=1)


def await_log(phrase: str) -> None:
    wait_for(f"{phrase!r} in the log", lambda: phrase in log(), every=1)


def stop(exit_code: int = 0) -> None:
    began = time.monotonic()
    podman("stop", NAME)
    assert time.monotonic() - began < 10, "the stop took longer than Docker waits by default"
    assert state("ExitCode") == str(exit_code), state("ExitCode")


def sign_in(output: str) -> dict[str, str]:
    """Checks that only the link in `output` opens the cockpit. Returns the session's headers."""
    path, token = re.search(rf"http://127\.0\.0\.1:{COCKPIT}(/enter\?token=)(\S+)", output).groups()

    def enter(token: str) -> dict[str, str]:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", COCKPIT, timeout=TIMEOUT)) as connection:
            connection.request("GET", path + token)
            return {"Cookie": connection.getresponse().getheader("Set-Cookie", "").partition(";")[0]}

    for stranger in {}, enter("0" * len(token)):
        response = request(COCKPIT, "/v1/overview", headers=stranger)
        assert response[0] == 401, response
    session = enter(token)
    wait_for("the overview", lambda: request(COCKPIT, "/v1/overview", headers=session)[0] == 200)
    return session


def await_totals(ledger: Ledger, link_command: str = "docker exec") -> None:
    session = sign_in(podman("exec", *documented(link_command, "cockpit link")))

    def totals() -> dict[str, tuple[int, int]]:
        status, text = request(COCKPIT, "/v1/customers.ndjson", headers=session)
        rows = map(json.loads, text.splitlines() if status == 200 else [])
        return {row["customer_id"]: (row["orders_total"], round(float(row["spend_total"]) * 100)) for row in rows}

    wait_for(f"the totals {ledger.totals()}", lambda: totals() == ledger.totals(), every=1)
