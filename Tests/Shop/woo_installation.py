"""The WooCommerce shop's machine. It runs the commands of docs/development/shops/woocommerce.md,
and has a clock that the story sets.

An outage takes hours, and rfmd distrusts a clock that jumps while it runs. So rfmd is stopped while time passes, and
clock.c shows it the story's time. Its configuration keeps the wall clock, as a real shop's does."""

import json
import pathlib
import shlex
import signal

from page import sections
from preload import Clock
from processes import ROOT, Service, request
from report import Report
from served_installation import ServedInstallation
from woo_ledger import at

STRIPE_SECRET = "whsec_hush-stripe-endpoint"
POLL_SECONDS = 300


class WooInstallation(ServedInstallation):
    def __init__(self, folder: pathlib.Path, binary: pathlib.Path, report: Report) -> None:
        super().__init__(folder, binary, report)
        steps = sections((ROOT / "docs/development/shops/woocommerce.md").read_text(), "##").values()
        # The page's commands that the story has not run yet.
        self.commands = [
            line for blocks in steps for language, text in blocks if language == "sh" for line in text.splitlines()]
        self.has_missed_webhooks = False
        self.has_pull = False
        self.clock = Clock(folder)
        self.set_clock("06:00")
        self.environment |= self.clock.environment

    def set_clock(self, time_of_day: str) -> None:
        self.time_of_day = time_of_day
        self.clock.set(at(time_of_day))

    def now(self) -> int:
        return int(self.clock.now())

    def spawn(self, name: str, command: str) -> Service:
        """The database needs no clock, and may run as a user who cannot read the story's."""
        return super().spawn(name, f"env -u LD_PRELOAD {command}" if name == "database" else command)

    def next_command(self, beginning: str) -> str:
        if not self.commands[0].startswith(beginning):
            raise LookupError(f"the page's next command is '{self.commands[0]}', and not '{beginning}'")
        return self.commands.pop(0)

    def enter(self, beginning: str, options: str = "") -> str:
        """Runs the page's next command. The options supply what a reader would type or add."""
        return self.run(f"{self.next_command(beginning)} {options}")

    def set_up(self) -> None:
        """A new shop takes the default ports, so it first starts in a network of its own, and is then given others."""
        self.open()
        for name, secret in {"stripe.secret": STRIPE_SECRET, "bi.url": self.database}.items():
            (self.folder / name).write_text(f"{secret}\n")
        command = self.next_command("rfmd serve")
        self.spawn("serve", f"unshare --map-root-user --net sh -c {shlex.quote(f'ip link set lo up; exec {command}')}")
        self.wait_for("the configuration", lambda: "Wrote" in self.services["serve"].log)
        self.stop("daemon")
        text = self.config.read_text().replace("127.0.0.1:9469", self.address("daemon"))
        self.config.write_text(
            text.replace("127.0.0.1:9470", self.address("cockpit"))
            + f'deliver: {{ listen: "{self.address("sender")}" }}\n'
            + f'receive: {{ listen: "{self.address("webhooks")}", monitor: "{self.address("receiver")}" }}\n')
        self.spawn("serve", command)
        self.await_readiness("daemon")

    def pass_time(self, time_of_day: str, step: str, how: signal.Signals = signal.SIGTERM) -> None:
        self.report.begin(f"{time_of_day} {step}")
        self.services["serve"].stop(how)
        self.set_clock(time_of_day)
        # A pull makes up for the orders of WooCommerce and of its tracker.
        self.has_missed_webhooks = not self.has_pull
        self.services["serve"].start()
        self.settle()

    def await_actions(self, time_of_day: str, later: str, step: str) -> None:
        """The sender holds actions for a minute if the daemon has caught up on them
        (docs/development/details/delivery.md)."""
        self.pass_time(time_of_day, step)
        self.pass_time(later, "The sender's wait is over")

    def restore(self) -> None:
        self.services["serve"].stop()
        self.run("rfmd restore --yes --config rfmd.yaml")
        self.services["serve"].start()
        self.settle()

    def polled_at(self) -> float:
        status, text = request(self.ports["daemon"], "/health")
        pulls = json.loads(text).get("pulls", []) if status else []
        return min(((each.get("polled_at") or 0) / 1_000 for each in pulls), default=0)

    def skip_to_poll(self) -> None:
        """rfmd keeps running meanwhile, because a stop would make the poll late, and so hold the win-backs."""
        due = self.now() + POLL_SECONDS
        self.clock.skip(POLL_SECONDS)
        self.wait_for("the next poll", lambda: self.polled_at() >= due)
        self.settle()

    def edit(self, *changes: dict) -> None:
        draft = {"revision": json.loads(self.cockpit("/v1/edits"))["revision"], "confirm": True, "changes": changes}
        status, text = request(self.path("cockpit", "socket"), "/v1/edits", json.dumps(draft).encode())
        if status != 200:
            raise LookupError(f"the edit got {status}: {text}")
