#!/usr/bin/env python3
"""run.py BUNDLE: runs all tests of a build side by side, and ends with a table of how long each suite took (`make test`).

A lane is a process that runs one suite of real daemons, or one target's other tests. When a lane ends, the next starts.
The suites share one broker, and without it only those run that can use the embedded log. They wait most of their time, so there
are more lanes for them, and the tests that calculate give way to them."""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import typing
import xml.etree.ElementTree


class Share(typing.NamedTuple):
    """What a lane runs: every test whose name, as `swift test list` prints it, matches `wanted`."""

    name: str
    wanted: str
    gives_way: bool = False


# The suites in these get a lane each. The first needs a broker, and the second also runs on the embedded log.
BROKER, TRANSPORT = "BrokerTests.BrokerTests", "BrokerTests.TransportTests"
KAFKA_SHOP, SERVED_SHOP = Share("ReferenceShop", ""), Share("ServedShop", "--serve")
WOO_SHOP = Share("WooCommerceShop", "--woocommerce")
IS_LONG = os.environ.get("RFMD_TEST_LONG") == "1"
# The long forms put more load on the machine.
BROKER_LANES = 3 if IS_LONG else 6
CALCULATING_LANES = 2 if IS_LONG else 3
# These start first, so that the lanes end together. Add what the table shows to be slow.
SLOW = {
    "IntakePipeline", "IdentityCommands", "DeliverFaults", "IdentityKills", "BrokerOutages", "OrderImport", "ContactLedgerRecovery",
    "WallClockTime", "TransactionFailures", "StartupErrors", "RandomKills", "Tutorial", "Repairs",
    "RecountCommand", "RestoreCommand", "RulesChanges", "CrashPoints", "BrokerContract",
    "ServeTests", "DaemonTests", "CockpitTests", "OracleTests", "DemoTests", "EngineTests", "SimulatorTests",
}
# These run one at a time, after all others: they list everything on the broker, measure speed, or need the whole machine.
ALONE = {"ValidateAndReplay", "EndToEndBench", "Chaos"}
# The kernel kills a process that starts with this if run.py dies.
TIED = ["setpriv", "--pdeathsig", "KILL", "--"]
# An error or Ctrl-C sets this, which kills the lanes.
ABORTED = threading.Event()


# Brokers and Kafka's tools live for so short that optimizing them costs more than it saves.
# Some distributions read only KAFKA_OPTS.
NO_C2 = "-XX:TieredStopAtLevel=1"
JAVA = f"{NO_C2} -XX:+UseSerialGC -Djava.awt.headless=true"


class Result(typing.NamedTuple):
    """What became of one test."""

    suite: str
    seconds: float
    outcome: str
    skip_reason: str = ""


class Lane:
    """A process that runs its share of the tests."""

    def __init__(self, bundle: str, folder: pathlib.Path, share: Share) -> None:
        self.share, self.began, self.seconds = share, time.monotonic(), 0.0
        self.processor_seconds = 0.0
        self.log, self.report = folder / f"{share.name}.log", folder / f"{share.name}.xml"
        command = self.command(bundle)
        if share.gives_way:
            command = ["nice", "-n", "5"] + command
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(TIED + command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)

    def command(self, bundle: str) -> list[str]:
        command = [bundle, "--testing-library", "swift-testing", "--no-parallel", "--xunit-output", str(self.report)]
        return command + ["--filter", self.share.wanted]

    def finish(self) -> "Lane":
        """Waits for its process, and reports how it ended."""
        while not (ended := os.wait4(self.process.pid, os.WNOHANG))[0]:
            if ABORTED.wait(0.1):
                self.process.kill()
                return self
        _, status, usage = ended
        self.process.returncode = os.waitstatus_to_exitcode(status)
        self.seconds, self.processor_seconds = time.monotonic() - self.began, usage.ru_utime + usage.ru_stime
        self.tell()
        return self

    def tell(self) -> None:
        """Its log, if something failed; or a line."""
        if self.process.returncode:
            lines = self.log.read_text(errors="replace").splitlines()
            print("\n".join(line for line in lines if not line.startswith("◇")))
        times = f"{self.seconds:.0f} s, and {self.processor_seconds:.0f} s of processor time"
        print(f"{self.share.name}: exit code {self.process.returncode} after {times}", flush=True)

    def results(self) -> list[Result]:
        """Of every test that it ran; none if it died before its end."""
        try:
            report = xml.etree.ElementTree.parse(self.report)
        except (OSError, xml.etree.ElementTree.ParseError):
            return []
        return [
            Result(
                case.get("classname", "").removeprefix(f"{BROKER}.").removeprefix(f"{TRANSPORT}."), float(case.get("time", "0")),
                next((child.tag for child in case if child.tag in ("failure", "skipped")), "passed"),
                case.findtext("skipped", ""))
            for case in report.iter("testcase")]


class ShopLane(Lane):
    """The reference shop, which is a single test in Python. Its share's `wanted` holds the options."""

    def command(self, bundle: str) -> list[str]:
        options = self.share.wanted.split() + (["--long"] if IS_LONG else [])
        return [".build/receivers/bin/python", "-B", "Tests/Shop/story.py", *options]

    def tell(self) -> None:
        """Also says which scenes it has left out."""
        super().tell()
        if not self.process.returncode:
            for scene in re.findall(r"left out: .*", self.log.read_text()):
                print(f"{self.share.name}: {scene}", flush=True)

    def results(self) -> list[Result]:
        return [Result(self.share.name, self.seconds, "failure" if self.process.returncode else "passed")]


# A test that is skipped names one of these in its reason.
NEEDS = {
    "KAFKA_HOME": "need a Kafka broker (set KAFKA_HOME)",
    "RFMD_TEST_DATA": "need real shops' data (set RFMD_TEST_DATA)",
    "make long": "are slow (make long)",
    "make test-release": "need the release build (make test-release)",
}


def skips(results: list[Result]) -> str:
    """One line that says how many tests were skipped, and why."""
    reasons = collections.Counter(
        next((text for word, text in NEEDS.items() if word in result.skip_reason), f"because {result.skip_reason}")
        for result in results if result.outcome == "skipped")
    return "Skipped tests: " + ("; ".join(f"{count} {reason}" for reason, count in reasons.most_common()) or "none") + "."


def table(results: list[Result]) -> None:
    """The suites, the longest first, and how many tests passed."""
    suites: dict[str, list[Result]] = collections.defaultdict(list)
    for result in results:
        suites[result.suite].append(result)
    print("seconds  tests  suite")
    for name, tests in sorted(suites.items(), key=lambda suite: -sum(test.seconds for test in suite[1])):
        print(f"{sum(test.seconds for test in tests):7.1f}  {len(tests):5}  {name}")
    print(skips(results))
    count = collections.Counter(result.outcome for result in results)
    print(f"{count['passed']} passed, {count['failure']} failed, {count['skipped']} skipped")


def shares(bundle: str) -> list[Share]:
    """Divides all tests of the bundle, and puts the slow shares first."""
    tests = subprocess.check_output([bundle, "--testing-library", "swift-testing", "--list-tests"], text=True).splitlines()
    divided = [BROKER, TRANSPORT] if os.environ.get("KAFKA_HOME") else [TRANSPORT]
    others = f"(?!({'|'.join(map(re.escape, divided))})(/|$))"
    found = set()
    for test in tests:
        parent, _, rest = test.partition("/")
        if parent in divided:
            suite = rest.split("/")[0]
            found.add(Share(suite, f"^{re.escape(parent)}/{suite}/"))
        else:
            target = test.split(".")[0]
            found.add(Share(target, f"^{others}{target}[.]", gives_way=True))
    return sorted(found, key=lambda share: (share.name not in SLOW, share.name))


@contextlib.contextmanager
def shared_broker(folder: pathlib.Path) -> typing.Iterator[None]:
    """Runs a broker on loopback, and passes its port to the tests."""
    tools = pathlib.Path(os.environ["KAFKA_HOME"], "bin")
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        port, controller = one.getsockname()[1], other.getsockname()[1]
    with tempfile.TemporaryDirectory(prefix="rfmd-broker-") as data, open(folder / "kafka.log", "wb") as log:
        properties = pathlib.Path(data, "broker.properties")
        properties.write_text(
            pathlib.Path(__file__).with_name("broker.properties").read_text()
            + f"node.id=1\nlog.dirs={data}/data\ncontroller.quorum.voters=1@127.0.0.1:{controller}\n"
            + f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}\n"
            + f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}\n")
        environment = os.environ | {"LOG_DIR": f"{data}/logs", "KAFKA_HEAP_OPTS": "-Xms512m -Xmx1g"}
        subprocess.run(
            [tools / "kafka-storage.sh", "format", "-t", "cmZtZC10ZXN0LWJyb2tlcg", "-c", properties], stdout=log, env=environment, check=True)
        with subprocess.Popen(TIED + [tools / "kafka-server-start.sh", properties], stdout=log, stderr=log, env=environment) as broker:
            try:
                deadline = time.monotonic() + 180
                while not is_listening(port):
                    if broker.poll() is not None or time.monotonic() > deadline:
                        sys.exit(f"the broker did not start: see {log.name}")
                    time.sleep(0.2)
                os.environ["RFMD_TEST_BROKER_PORT"] = str(port)
                yield
            finally:
                broker.kill()


def is_listening(port: int) -> bool:
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


def run_all(bundle: str, folder: pathlib.Path, queue: list[Share]) -> list[Lane]:
    def run(share: Share) -> Lane:
        return (ShopLane if share in (SERVED_SHOP, KAFKA_SHOP, WOO_SHOP) else Lane)(bundle, folder, share).finish()

    with contextlib.ExitStack() as stack:
        def start(lanes: int, chosen: list[Share]) -> typing.Iterator[Lane]:
            pool = concurrent.futures.ThreadPoolExecutor(lanes)
            stack.callback(pool.shutdown, cancel_futures=True)
            return pool.map(run, chosen)

        try:
            calculating = start(CALCULATING_LANES, [share for share in queue if share.gives_way])
            waiting = [WOO_SHOP] + [share for share in queue if not share.gives_way and share.name not in ALONE]
            if not os.environ.get("KAFKA_HOME"):
                return [*start(BROKER_LANES, [SERVED_SHOP, *waiting]), *calculating]
            # The shops have brokers and processes of their own, which would starve the suites that need a broker.
            shops = list(start(2, [KAFKA_SHOP, SERVED_SHOP]))
            stack.enter_context(shared_broker(folder))
            together = start(BROKER_LANES, waiting)
            return [*shops, *together, *calculating, *(run(share) for share in queue if share.name in ALONE)]
        except BaseException:
            ABORTED.set()
            raise


def main() -> int:
    """0 if every lane ended well."""
    bundle = sys.argv[1]
    folder = pathlib.Path(bundle).parent / "test-logs"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    # Under nohup it would be ignored by all that the tests start, and one of them waits for a daemon to hear it.
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    os.environ.setdefault("KAFKA_JVM_PERFORMANCE_OPTS", JAVA)
    os.environ.setdefault("KAFKA_OPTS", NO_C2)
    lanes = run_all(bundle, folder, shares(bundle))
    results = [result for lane in lanes for result in lane.results()]
    table(results)
    failed = [lane for lane in lanes if lane.process.returncode or not lane.results()]
    for lane in failed:
        print(f"failed: {lane.log}")
    return int(bool(failed) or not results)


if __name__ == "__main__":
    sys.exit(main())
