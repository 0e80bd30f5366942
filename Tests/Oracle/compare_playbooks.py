"""Compares `rfmd replay` with the oracle on random playbooks and feedback.

    compare_playbooks.py --seed N [--seeds COUNT] [--keep FOLDER] [--oracle-only]

It exits with code 1 if they differ, and prints the first difference of each seed. A run of six or more seeds also
fails if it never reaches some event type, reason or trigger."""
import argparse
import json
import os
import sys
import tempfile
from collections import Counter
from itertools import zip_longest
from pathlib import Path

from compare import Case, Difference, by_customer, compare_records, simple
from compare_portraits import compare_states
from events import instant
from playbook import bucket
from playbook_oracle import DUE, ENTERED, FEEDBACK, FEEDBACK_KINDS, SKIPPED, WITHDRAWN, PlaybookOracle
from profiles import with_profiles
from random_playbooks import PlaybookWorkload
from random_portraits import CONTACT_MARK

# The buckets that docs/development/details/campaigns.md lists for the salt `win_back`.
VECTORS = {"holdout": {"c7": 2351, "c8": 6307, "客7": 3564}, "arm": {"c7": 2053, "c8": 7957, "客7": 756}}
OPAQUE_FIELDS = {"trial", "phase", "rules_version"}
SEEDS_FOR_COVERAGE = 6
# A replay has a single rules version, so the reason `removed` cannot occur.
REQUIRED_CASES = [
    *(f"{ENTERED}: {case}" for case in ("warning", "tag", "ladder from", "ladder to", "ladder from to", "holdout",
                                        "action", "arm_0", "arm_1", "once")),
    *(f"{SKIPPED}: {reason}" for reason in ("ordered", "ended", "condition", "consent", "again", "cap")),
    *(f"{WITHDRAWN}: {case}" for case in ("ordered", "ended", "consent", "backfill")),
    *(f"{FEEDBACK}: {kind}" for kind in FEEDBACK_KINDS),
    "no trigger: old order", "no trigger: lost without an order", "old order that was pending", "postponed entry",
    "entry that is postponed no further", "action withdrawn by a pending order", "order that ends nothing: continue",
    "order that ends nothing: upgrade", "refusal in an unpaid order: a customer", "no trigger: refunded cart",
    DUE, "expiry", "a favourite", "no favourite", "quiet hours across a change of the clocks"]


def check_vectors():
    for purpose, buckets in VECTORS.items():
        for customer, expected in buckets.items():
            if (found := bucket(purpose, "win_back", customer)) != expected:
                sys.exit(f"the oracle's {purpose} bucket of {customer} is {found}, but the docs say {expected}")


def run_oracle(workload):
    oracle = with_profiles(PlaybookOracle)(workload.given)
    for number, line in enumerate(workload.lines, 1):
        oracle.apply(oracle.read(line), number)
    oracle.advance_all(instant(workload.until[-1]))
    return oracle


def compare(workload, oracle, folder):
    case, state = Case(folder, workload.given, workload.lines, workload.until), Path(folder, "state.ndjson")
    document = json.loads(Path(case.config).read_bytes())
    document.update({key: workload.given[key] for key in ("playbooks", "contact", "campaigns") if workload.given[key]})
    Path(case.config).write_text(json.dumps(document, indent=1, ensure_ascii=False), encoding="utf-8")
    run = case.replay(workload.until[-1], "--state", state, case.events)
    if CONTACT_MARK.encode() in run.stdout + run.stderr:
        raise Difference("the output contains a contact")
    events = [json.loads(line) for line in run.stdout.splitlines()]
    compare_records(oracle, run.stderr.decode().splitlines())
    compare_events(oracle.decisions, events)
    check_trials(events)
    compare_states(oracle.state_lines(), state.read_bytes().splitlines())
    case.compare_profiles(oracle)


def comparable(event, episodes):
    """Returns rfmd's event in the oracle's form. Actions and trials keep every field that is not opaque."""
    result = simple(event, episodes)
    if event["type"] in (ENTERED, SKIPPED, FEEDBACK, DUE, WITHDRAWN):
        result.update({key: value for key, value in event["data"].items() if key not in OPAQUE_FIELDS})
    return result


def compare_events(expected, events):
    """Compares feedback separately, because the docs do not order it among the other events of its record."""
    episodes = {}
    found = [comparable(event, episodes) for event in events]
    for name, is_feedback in (("event", False), ("feedback event", True)):
        ours, theirs = (by_customer(event for event in side if (event["type"] == FEEDBACK) == is_feedback)
                        for side in (expected, found))
        for customer in sorted(ours.keys() | theirs.keys()):
            for number, (a, b) in enumerate(zip_longest(ours.get(customer, []), theirs.get(customer, [])), 1):
                if a != b:
                    raise Difference(f"{name} {number} of customer {customer!r}\n"
                                     f"  oracle {json.dumps(a, sort_keys=True)}\n"
                                     f"  rfmd   {json.dumps(b, sort_keys=True)}")


def check_trials(events):
    """Checks that each entry has a new trial id, which its action and its withdrawal repeat.

    `compare_events` has already shown that an entry is followed by at most one of each."""
    used, latest = set(), {}
    for event in events:
        if event["type"] not in (ENTERED, DUE, WITHDRAWN):
            continue
        data = event["data"]
        key = (data["customer_id"], data["playbook"])
        if event["type"] == ENTERED:
            if data["trial"] in used:
                raise Difference(f"two entries have the same trial id: {json.dumps(event)}")
            used.add(data["trial"])
            latest[key] = data
        elif data["trial"] != latest[key]["trial"] or event["type"] == DUE and data["phase"] != latest[key]["phase"]:
            raise Difference(f"the trial or the phase differs from that of the entry: {json.dumps(event)}")


def agrees(seed, workload, oracle, keep):
    with tempfile.TemporaryDirectory(prefix="rfmd-oracle-") as scratch:
        os.makedirs(keep or scratch, exist_ok=True)
        try:
            compare(workload, oracle, keep or scratch)
        except Difference as difference:
            print(f"seed {seed}: {difference}\nto see it again: python3 Tests/Oracle/compare_playbooks.py "
                  f"--seed {seed} --keep FOLDER", file=sys.stderr)
            return False
    print(f"seed {seed}: {len(workload.lines)} lines, {len(oracle.decisions)} equal events, of which "
          f"{oracle.reached[ENTERED]} are entries")
    return True


def covers_everything(reached):
    for case in REQUIRED_CASES:
        if reached[case]:
            print(f"{reached[case]:6} {case}")
        else:
            print(f"no seed reached this case: {case}", file=sys.stderr)
    return all(reached[case] for case in REQUIRED_CASES)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--binary", help="rfmd (default: RFMD_BINARY, or else the release build)")
    parser.add_argument("--keep", help="work in this folder and keep its files")
    parser.add_argument("--oracle-only", action="store_true", help="check what the workloads reach, without rfmd")
    arguments = parser.parse_args()
    if arguments.binary:
        os.environ["RFMD_BINARY"] = arguments.binary
    check_vectors()
    results, reached = [], Counter()
    for seed in range(arguments.seed, arguments.seed + arguments.seeds):
        workload = PlaybookWorkload(seed)
        oracle = run_oracle(workload)
        reached += oracle.reached
        if not arguments.oracle_only:
            results.append(agrees(seed, workload, oracle, arguments.keep))
    if arguments.oracle_only or arguments.seeds >= SEEDS_FOR_COVERAGE:
        results.append(covers_everything(reached))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
