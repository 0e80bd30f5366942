"""Compares `rfmd replay` with the oracle on random portraits and tags, and checks that it prints no contact.

    compare_portraits.py --seed N [--seeds COUNT] [--keep FOLDER]

It exits with code 1 if they differ, and prints the first difference of each seed."""
import argparse
import json
import os
import sys
import tempfile
from pathlib import Path

from compare import Case, Difference, compare_decisions, compare_records
from events import instant
from portrait_oracle import PortraitOracle
from profiles import with_profiles
from random_portraits import CONTACT_MARK, PortraitWorkload

TAG_FIELDS = {"customer_id", "tag", "consents", "values", "cause", "rule", "rules_version", "decided_at"}


def run_oracle(workload):
    oracle = with_profiles(PortraitOracle)(workload.given)
    for number, line in enumerate(workload.lines, 1):
        oracle.apply(oracle.read(line), number)
    oracle.advance_all(instant(workload.until[-1]))
    return oracle


def convert_to_debezium(case):
    """Rewrites the case's files, so that rfmd reads each record as a table row, and backfill as a snapshot read."""
    document = json.loads(Path(case.config).read_bytes())
    document["inputs"] = [{"topic": "events", "format": "debezium", "kind": {"order": ["order"]},
                           "same_order": case.given["same_order"], "click_dedup": case.given["click_dedup"]}]
    Path(case.config).write_text(json.dumps(document, indent=1, ensure_ascii=False), encoding="utf-8")
    Path(case.events).write_bytes(b"".join(
        b'{"op":"%s","after":%s}\n' % (b"r" if json.loads(line)["imported"] else b"c", line.rstrip())
        for line in case.lines))


def compare(workload, folder):
    """Returns the oracle if rfmd agrees with it."""
    case, state = Case(folder, workload.given, workload.lines, workload.until), Path(folder, "state.ndjson")
    if workload.given["route"] == "debezium":
        convert_to_debezium(case)
    run = case.replay(workload.until[-1], "--state", state, case.events)
    states = state.read_bytes()
    for name, output in (("standard output", run.stdout), ("standard error", run.stderr), ("the state file", states)):
        if CONTACT_MARK.encode() in output:
            raise Difference(f"{name} contains a contact")
    oracle, events = run_oracle(workload), [json.loads(line) for line in run.stdout.splitlines()]
    compare_records(oracle, run.stderr.decode().splitlines())
    compare_decisions(oracle, events)
    for event in events:
        if "tag" in event["data"] and event["data"].keys() != TAG_FIELDS:
            raise Difference(f"a tag event has the wrong fields: {json.dumps(event)}")
    compare_states(oracle.state_lines(), states.splitlines())
    case.compare_profiles(oracle)
    return oracle


def compare_states(expected, found):
    """Compares only the fields that the oracle writes. The events already show every change of a tag."""
    if len(expected) != len(found):
        raise Difference(f"state: the oracle has {len(expected)} customers, and rfmd has {len(found)}")
    for ours, theirs in zip(map(json.loads, expected), map(json.loads, found), strict=True):
        if not ours.items() <= theirs.items():
            raise Difference(f"state\n  oracle {json.dumps(ours)}\n  rfmd   {json.dumps(theirs)}")


def agrees(seed, keep):
    workload = PortraitWorkload(seed)
    with tempfile.TemporaryDirectory(prefix="rfmd-oracle-") as scratch:
        os.makedirs(keep or scratch, exist_ok=True)
        try:
            oracle = compare(workload, keep or scratch)
        except Difference as difference:
            print(f"seed {seed}: {difference}\nto see it again: python3 Tests/Oracle/compare_portraits.py "
                  f"--seed {seed} --keep FOLDER", file=sys.stderr)
            return False
    print(f"seed {seed}: {len(workload.lines)} lines, {len(oracle.decisions)} equal events, of which "
          f"{len(oracle.triggers)} are tag events")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--binary", help="rfmd (default: RFMD_BINARY, or else the release build)")
    parser.add_argument("--keep", help="work in this folder and keep its files")
    arguments = parser.parse_args()
    if arguments.binary:
        os.environ["RFMD_BINARY"] = arguments.binary
    results = [agrees(arguments.seed + offset, arguments.keep) for offset in range(arguments.seeds)]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
