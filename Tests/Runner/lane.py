"""Runs one job in a folder of its own, and reports how it ended."""

import os
import pathlib
import re
import shutil
import subprocess
import threading
import time
import typing
import xml.etree.ElementTree

import cores
from jobs import BROKER, TRANSPORT, Job, Kind
from processes import TIED

# An error or Ctrl-C sets this, which kills the jobs.
ABORTED = threading.Event()


class Result(typing.NamedTuple):
    """What became of one test."""

    suite: str
    seconds: float
    outcome: str
    skip_reason: str = ""
    # A Swift test's function.
    name: str = ""


class Lane:
    """The process of one job. Its folder holds its log, its report and any core files, until the job runs again."""

    def __init__(self, job: Job, logs: pathlib.Path) -> None:
        self.job, self.folder = job, logs / job.name
        self.log = self.folder / "log"
        self.results: list[Result] = []
        self.has_failed = False

    def run(self) -> None:
        job = self.job
        if job.needs and not os.environ.get(job.needs):
            self.results = [Result(job.name, 0, "skipped", job.needs)]
            return
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        command = TIED + (["nice", "-n", "5"] if job.kind == Kind.CALCULATES else []) + job.command
        began = time.monotonic()
        with open(self.log, "wb") as log:
            process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        while not (ended := os.wait4(process.pid, os.WNOHANG))[0]:
            if ABORTED.wait(0.1):
                process.kill()
                return
        _, status, usage = ended
        process.returncode = os.waitstatus_to_exitcode(status)
        seconds = time.monotonic() - began
        outcome = "failure" if process.returncode else "passed"
        self.results = self.read_report() if job.is_swift else [Result(job.name, seconds, outcome)]
        # A test may not notice a crash, for example of a daemon that it was about to kill.
        self.has_failed = bool(process.returncode or cores.files(self.folder)) or not self.results
        times = f"{seconds:.0f} s, and {usage.ru_utime + usage.ru_stime:.0f} s of processor time"
        print(f"{self.details()}{job.name}: exit code {process.returncode} after {times}", flush=True)

    def details(self) -> str:
        """Returns the log and the backtraces after a failure, and otherwise the scenes that a shop has left out."""
        text = self.log.read_text(errors="replace")
        if self.has_failed:
            # A mark begins each report of a Swift test: ◇ for a start, ✔ for a pass, and ━ for an expected failure.
            reports = re.split(r"(?m)^(?=[◇✔━✘])", text)
            # What a test has printed follows its start, so only that line is dropped.
            kept = (re.sub(r"\A[◇✔].*\n", "", report) for report in reports if not report.startswith("━"))
            return "".join(kept) + cores.describe(self.folder)
        return "".join(f"{self.job.name}: {scene}\n" for scene in re.findall(r"left out: .*", text))

    def summary(self) -> str:
        """Says after a failure where the log is, and how to run what has failed again."""
        names = [result.name for result in self.results if result.outcome == "failure" and result.name]
        return f"failed: {self.log}\n  to run it again: make test ONLY='{' '.join(names) or self.job.name}'"

    def read_report(self) -> list[Result]:
        """Returns nothing if the process died before its end."""
        try:
            report = xml.etree.ElementTree.parse(self.folder / "report.xml")
        except (OSError, xml.etree.ElementTree.ParseError):
            return []
        return [
            Result(
                case.get("classname", "").removeprefix(f"{BROKER}.").removeprefix(f"{TRANSPORT}."),
                float(case.get("time", "0")),
                next((child.tag for child in case if child.tag in ("failure", "skipped")), "passed"),
                case.findtext("skipped", ""), case.get("name", "").partition("(")[0])
            for case in report.iter("testcase")]
