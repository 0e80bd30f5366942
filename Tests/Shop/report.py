"""Collects the disagreements of a run. It prints the first few of each check, and writes all to report.txt."""

import pathlib
import time


class Report:
    def __init__(self, folder: pathlib.Path) -> None:
        self.file = open(folder / "report.txt", "w", buffering=1)
        self.began = time.monotonic()
        self.disagreements: dict[str, set[str]] = {}

    def note(self, text: str) -> None:
        print(time.strftime("%T", time.gmtime()), text, file=self.file)

    def begin(self, step: str) -> None:
        self.note(f"== {step}")
        print(f"{time.monotonic() - self.began:4.0f} s  {step}", flush=True)

    def leave_out(self, what: str) -> None:
        self.note(f"left out: {what}")
        print(f"        left out: {what}", flush=True)

    def unreported(self, check: str, lines: list[str]) -> list[str]:
        return [line for line in lines if line not in self.disagreements.get(check, ())]

    def add(self, check: str, lines: list[str]) -> None:
        if lines := self.unreported(check, lines):
            self.disagreements.setdefault(check, set()).update(lines)
            self.note("\n".join(f"FAILED {check}: {line}" for line in lines))
            print(f"        FAILED {check}: {len(lines)}", *lines[:5], sep="\n          ", flush=True)
