"""Divides the tests into jobs, each of which is one process, and the jobs into the parts that PART can name."""

import enum
import os
import pathlib
import re
import subprocess
import sys
import typing

from processes import ROOT

IS_LONG = os.environ.get("RFMD_TEST_LONG") == "1"


class Kind(enum.Enum):
    """Decides what a job may run beside."""

    # It keeps a core busy, and gives way to the others.
    CALCULATES = enum.auto()
    # It has brokers, services or a browser of its own, which would starve the tests on the shared broker.
    SHOP = enum.auto()
    # It runs real daemons, on the embedded log or on the shared broker, and waits most of its time.
    WAITS = enum.auto()
    # It lists everything on the shared broker, measures speed, or needs the whole machine.
    ALONE = enum.auto()


class Job(typing.NamedTuple):
    name: str
    part: str
    kind: Kind
    command: list[str]
    is_swift: bool = False
    # The variable without which the job is skipped.
    needs: str = ""

    @property
    def uses_shared_broker(self) -> bool:
        return self.is_swift and self.part in (PART_OF[BROKER], PART_OF[TRANSPORT])


# Each suite within these two is a job. The first needs a broker, and the second also runs on the embedded log.
BROKER, TRANSPORT = "BrokerTests.BrokerTests", "BrokerTests.TransportTests"
# The part of each target or parent suite that is not in the part "code".
PART_OF = {
    BROKER: "kafka", TRANSPORT: "log", "OracleTests": "oracle", "SimulatorTests": "simulator", "ServeTests": "serve",
}
ALONE = {"ValidateAndReplay", "EndToEndBench", "Chaos", "WallClockTime", "EmptyDiskKills"}
# These start first, so that the jobs end together. Add what the table shows to be slow.
SLOW = {
    "IntakePipeline", "IdentityCommands", "DeliverFaults", "IdentityKills", "BrokerOutages", "OrderImport",
    "ContactLedgerRecovery", "TransactionFailures", "StartupErrors", "RandomKills", "Tutorial", "Failover",
    "Repairs", "RecountCommand", "RestoreCommand", "RulesChanges", "CrashPoints", "BrokerContract", "ServeTests",
    "DaemonTests", "CockpitTests", "OracleTests", "DemoTests", "EngineTests", "SimulatorTests",
}
SEEDS = 5_000


def swift_jobs(bundle: pathlib.Path, names: list[str]) -> list[Job]:
    """Divides the bundle's tests, or only those whose target, suite or function has one of the names."""
    run = [str(bundle), "--testing-library", "swift-testing"]
    tests = subprocess.check_output([*run, "--list-tests"], text=True).splitlines() if bundle.exists() else []
    if unknown := set(names).difference(*map(words, tests)):
        sys.exit(f"there is no target, suite or test with the name {', '.join(sorted(unknown))}")
    groups: dict[tuple[str, str], set[str]] = {}
    for test in tests:
        if names and not set(names) & set(words(test)):
            continue
        parent, _, rest = test.partition("/")
        if parent in (BROKER, TRANSPORT):
            name = rest.split("/")[0]
            key, suite = (name, parent), f"{parent}/{name}"
        else:
            target = test.split(".")[0]
            key, suite = (target, target), parent
        groups.setdefault(key, set()).add(test if names else suite)
    jobs = []
    for (name, parent), wanted in groups.items():
        kind = Kind.ALONE if name in ALONE else Kind.CALCULATES if name == parent else Kind.WAITS
        # A test's full name continues with its source location.
        pattern = f"^({'|'.join(map(re.escape, sorted(wanted)))})(/|$)"
        command = [*run, "--no-parallel", "--xunit-output", "report.xml", "--filter", pattern]
        jobs.append(Job(name, PART_OF.get(parent, "code"), kind, command, is_swift=True))
    return sorted(jobs, key=lambda job: (job.name not in SLOW, job.name))


def words(test: str) -> list[str]:
    """Returns the names of a test's target, suites and function."""
    return re.split(r"[./]", test.partition("(")[0])


def shop_jobs() -> list[Job]:
    story = [f"{ROOT}/.build/receivers/bin/python", "-B", f"{ROOT}/Tests/Shop/story.py"]
    whole = story + (["--long"] if IS_LONG else [])
    return [
        Job("KafkaShop", "kafka-shop", Kind.SHOP, whole, needs="KAFKA_HOME"),
        Job("ServedShop", "served-shop", Kind.SHOP, [*whole, "--serve"]),
        Job("WooCommerceShop", "woo-shop", Kind.WAITS, [*whole, "--woocommerce"]),
        Job("BriefKafkaShop", "kafka-shop", Kind.SHOP, [*story, "--brief"], needs="KAFKA_HOME"),
        Job("KafkaRights", "kafka-shop", Kind.SHOP, [*story[:2], f"{ROOT}/Tests/Shop/kafka_rights.py"],
            needs="KAFKA_HOME"),
        Job("Group", "kafka-shop", Kind.SHOP, [*story[:2], f"{ROOT}/Tests/Serve/group.py"], needs="KAFKA_HOME"),
        Job("Senders", "kafka-shop", Kind.SHOP, [*story[:2], f"{ROOT}/Tests/Serve/senders.py"], needs="KAFKA_HOME"),
        Job("Tokens", "kafka-shop", Kind.SHOP, [*story[:2], f"{ROOT}/Tests/Serve/tokens.py"], needs="KAFKA_HOME"),
        Job("BriefServedShop", "serve", Kind.SHOP, [*story, "--brief", "--serve"]),
        Job("UpgradedKafkaShop", "upgrade", Kind.SHOP, [*story, "--upgrade", "0.7.0"], needs="KAFKA_HOME"),
        Job("UpgradedServedShop", "upgrade", Kind.SHOP, [*story, "--upgrade", "0.7.0", "--serve"]),
        Job("UpgradedOlderKafkaShop", "upgrade", Kind.SHOP, [*story, "--upgrade", "0.6.0"], needs="KAFKA_HOME"),
        Job("UpgradedOlderServedShop", "upgrade", Kind.SHOP, [*story, "--upgrade", "0.6.0", "--serve"]),
        Job("UpgradedPull", "upgrade", Kind.WAITS, [*story[:2], f"{ROOT}/Tests/Serve/scenarios.py", "upgraded_pull"]),
        Job("UpgradedInstances", "upgrade", Kind.SHOP, [*story[:2], f"{ROOT}/Tests/Serve/rolling_upgrade.py"],
            needs="KAFKA_HOME"),
    ]


def browser_jobs() -> list[Job]:
    binary, pictures = os.environ["RFMD_BINARY"], os.environ.get("PICTURES")
    folders = [ROOT / "Tests" / name for name in ("Serve", "Shop", "Page", "Harness")]
    folders += ROOT.glob(".build/receivers/lib/*/site-packages")
    python = ["env", f"PYTHONPATH={':'.join(map(str, folders))}", f"{ROOT}/.build/browser/bin/python", "-B"]

    def job(name: str, script: str, *arguments: str, needs: str = "") -> Job:
        command = [*python, f"{ROOT}/Tests/{script}", *arguments, *([str(ROOT / pictures)] if pictures else [])]
        return Job(name, "browser", Kind.SHOP, command, needs=needs)

    return [
        job("PageUploaded", "Page/uploaded.py", needs="RFMD_TEST_DATA"),
        Job("PageViews", "browser", Kind.SHOP, [*python, f"{ROOT}/Tests/Page/views.py"]),
        job("PageDemo", "Page/demo.py", binary),
        job("PageSelfService", "Shop/self_service.py", binary, needs="KAFKA_HOME"),
        job("PageDayBook", "Page/day_book.py"),
        job("PageManaged", "Page/managed.py"),
        job("PageOwned", "Page/owned.py"),
        job("PageExplored", "Page/explored.py", binary),
        job("PageManual", "Page/manual.py", binary),
        Job("PageTemplates", "browser", Kind.SHOP, ["node", f"{ROOT}/Tests/Page/templates.mjs", binary]),
    ]


def seeds_job(build: pathlib.Path) -> Job:
    """Each commit gets seeds of its own, and the same ones in every run."""
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "HEAD"], stdout=subprocess.PIPE, text=True)
    if commit.returncode:
        sys.exit("the commit chooses the simulator's seeds, so this needs a git checkout")
    first = int(commit.stdout[:8], 16) * SEEDS + 1
    command = [str(build / "rfmd-simulate"), "--first", str(first), "--seeds", str(SEEDS)]
    return Job("Seeds", "seeds", Kind.ALONE, command)


def choose(build: pathlib.Path, parts: list[str], names: list[str]) -> list[Job]:
    """Returns the jobs of these parts, or, if there are names, what has those names."""
    bundle = build / "rfmdPackageTests.xctest"
    scripts = shop_jobs() + browser_jobs() + ([seeds_job(build)] if "seeds" in parts or "Seeds" in names else [])
    if not names:
        return [job for job in scripts + swift_jobs(bundle, []) if job.part in parts]
    jobs = [job for job in scripts if job.name in names]
    swift_names = [name for name in names if name not in {job.name for job in jobs}]
    return jobs + (swift_jobs(bundle, swift_names) if swift_names else [])
