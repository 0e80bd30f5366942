#!/usr/bin/env python3
"""Runs tests side by side, and ends with a table of the slowest suites. The Makefile calls this.

docs/development/testing.md describes the parts and the names."""
import argparse
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import sys
import typing

sys.path += [str(pathlib.Path(__file__).resolve().parent / name) for name in ("Runner", "Harness")]

import cores
import jobs
from jobs import IS_LONG, Kind
from kafka_broker import KAFKA_HOME, running_broker
from lane import ABORTED, Lane, Result

# How many jobs of a kind run at once. The long forms put more load on the machine.
AT_ONCE = {Kind.CALCULATES: 2 if IS_LONG else 3, Kind.SHOP: 2, Kind.WAITS: 3 if IS_LONG else 6, Kind.ALONE: 1}

# How many suites the table shows.
LONGEST = 20

# Brokers and Kafka's tools live for so short that optimizing them costs more than it saves.
# Some distributions read only KAFKA_OPTS.
NO_C2 = "-XX:TieredStopAtLevel=1"
JAVA = f"{NO_C2} -XX:+UseSerialGC -Djava.awt.headless=true"


# A test that is skipped names one of these in its reason.
NEEDS = {
    "KAFKA_HOME": "need a Kafka broker (set KAFKA_HOME)",
    "RFMD_TEST_DATA": "need real shops' data (set RFMD_TEST_DATA)",
    "make long": "are slow (make long)",
    "make test-release": "need the release build (make test-release)",
}


def why_skipped(result: Result) -> str:
    """Completes a phrase that begins with a number of tests."""
    otherwise = f"because {result.skip_reason}" if result.skip_reason else "state no reason"
    return next((text for word, text in NEEDS.items() if word in result.skip_reason), otherwise)


def skips(results: list[Result]) -> str:
    """One line that says how many tests were skipped, and why."""
    reasons = collections.Counter(why_skipped(result) for result in results if result.outcome == "skipped")
    return "Skipped tests: " + ("; ".join(f"{count} {reason}" for reason, count in reasons.most_common()) or "none") + "."


def table(results: list[Result]) -> None:
    """The longest suites, and how many tests passed."""
    suites: dict[str, list[Result]] = collections.defaultdict(list)
    for result in results:
        suites[result.suite].append(result)
    print("seconds  tests  suite")
    for name, tests in sorted(suites.items(), key=lambda suite: -sum(test.seconds for test in suite[1]))[:LONGEST]:
        print(f"{sum(test.seconds for test in tests):7.1f}  {len(tests):5}  {name}")
    print(skips(results))
    count = collections.Counter(result.outcome for result in results)
    print(f"{count['passed']} passed, {count['failure']} failed, {count['skipped']} skipped")


def run_all(lanes: list[Lane], logs: pathlib.Path) -> None:
    """The shops, the daemons and the lone jobs follow each other. The jobs that calculate fill the gaps of the first two."""
    with contextlib.ExitStack() as stack:
        def start(kind: Kind) -> typing.Iterator[None]:
            pool = concurrent.futures.ThreadPoolExecutor(AT_ONCE[kind])
            stack.callback(pool.shutdown, cancel_futures=True)
            return pool.map(Lane.run, [lane for lane in lanes if lane.job.kind == kind])

        try:
            calculating = start(Kind.CALCULATES)
            list(start(Kind.SHOP))
            if KAFKA_HOME and any(lane.job.uses_shared_broker for lane in lanes):
                os.environ["RFMD_TEST_BROKER_PORT"] = str(stack.enter_context(running_broker(logs / "kafka.log")))
            list(start(Kind.WAITS))
            list(calculating)
            list(start(Kind.ALONE))
        except BaseException:
            ABORTED.set()
            raise


def main() -> int:
    """0 if every job ended well."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, help="the folder with the test program")
    parser.add_argument("--parts", nargs="*", default=[])
    parser.add_argument("--only", nargs="*", default=[], help="run what has these names, instead of the parts")
    options = parser.parse_args()
    logs = jobs.ROOT / ".build/test-logs"
    logs.mkdir(exist_ok=True)
    # Under nohup it would be ignored by all that the tests start, and one of them waits for a daemon to hear it.
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    os.environ.setdefault("KAFKA_JVM_PERFORMANCE_OPTS", JAVA)
    os.environ.setdefault("KAFKA_OPTS", NO_C2)
    # The jobs run in other folders.
    for name in "RFMD_BINARY", "KAFKA_HOME", "RFMD_TEST_DATA":
        if os.environ.get(name):
            os.environ[name] = os.path.abspath(os.environ[name])
        else:
            os.environ.pop(name, None)
    cores.allow()
    lanes = [Lane(job, logs) for job in jobs.choose(options.build.resolve(), options.parts, options.only)]
    run_all(lanes, logs)
    results = [result for lane in lanes for result in lane.results]
    table(results)
    failed = [lane for lane in lanes if lane.has_failed]
    for lane in failed:
        print(lane.summary())
    return int(bool(failed) or not results)


if __name__ == "__main__":
    sys.exit(main())
