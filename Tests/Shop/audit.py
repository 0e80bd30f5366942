"""Runs the checks between the steps of the story."""

import time
from collections.abc import Callable, Iterator

from delivery_checks import taken
from installation import Installation
from ledger import Ledger

Check = Callable[[Installation, Ledger], Iterator[str]]


class Audit:
    def __init__(self, site: Installation, ledger: Ledger, patience: float) -> None:
        self.site, self.ledger, self.patience = site, ledger, patience
        self.checks: list[Check] = [self.left_alone]
        # The checks that need a newer release than the running one.
        self.skipped: list[Check] = []
        # For each barred address, the length of Klaviyo's log at the first audit after the refusal or the erasure.
        self.barred_since: dict[str, int] = {}

    def __call__(self, *once: Check) -> None:
        """Reports whatever still disagrees when the patience ends, and lets the story continue."""
        self.site.settle()
        self.only(*self.checks, *once)
        length = len(self.site.received("klaviyo"))
        self.barred_since = {each: self.barred_since.get(each, length) for each in self.ledger.barred_addresses()}

    def only(self, *checks: Check) -> None:
        """Runs just these checks, for a step within a scene."""
        end = time.monotonic() + self.patience
        for check in checks:
            if check in self.skipped:
                continue
            began = time.monotonic()
            while (lines := self.disagreements(check)) and time.monotonic() < end:
                time.sleep(1)
            if (seconds := time.monotonic() - began) > 1:
                self.site.report.note(f"{check.__name__} took {seconds:.1f} s")
            self.site.report.add(check.__name__, lines)

    def disagreements(self, check: Check) -> list[str]:
        try:
            lines = sorted(set(check(self.site, self.ledger)))
        except LookupError as error:
            lines = [repr(error)]
        return self.site.report.unreported(check.__name__, lines)

    def left_alone(self, site: Installation, ledger: Ledger) -> Iterator[str]:
        """Klaviyo hears nothing more of someone who has refused or was erased."""
        barred = ledger.barred_addresses() & self.barred_since.keys()
        for item in taken(site, "klaviyo", "events") + taken(site, "klaviyo", "profiles"):
            address = item["customer"].lower()
            if address in barred and item["line"] > self.barred_since[address]:
                yield f"klaviyo.log:{item['line']} names {address}"
