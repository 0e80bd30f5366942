"""Compares `rfmd replay` with an oracle of docs/orders/sources.md, on shops whose orders stop now and then.

    compare_silence.py --binary RFMD --seed N [--seeds COUNT]

It fails if they differ, or if the runs never reach one of the cases."""
import argparse
import json
import os
import sys
from collections import Counter
from itertools import count, pairwise
from random import Random
from statistics import median_high

from business_days import DAY
from compare_playbooks import agrees
from events import Event, Rejected, instant
from oracle import stamp
from playbook import HOUR
from playbook_oracle import PlaybookOracle
from profiles import with_profiles
from random_playbooks import PlaybookWorkload

SLOT, WEEK = 300_000, 2016
PLAYBOOKS = {
    "warning": ({"warning": "silent"}, True), "cart": ({"tag": "left_cart"}, True),
    "click": ({"tag": "in_cart"}, False), "drifting": ({"tag": "drifting"}, True),
    "away": ({"ladder": "pace", "to": "away"}, True), "eager": ({"ladder": "pace", "to": "eager"}, False)}
REQUIRED_CASES = ["quiet", "unreadable", "not held: click", "not held: eager",
                  *(f"held: {name}" for name, (_, waits) in PLAYBOOKS.items() if waits)]


def overdue_slot(slots, before):
    """Returns the first slot, up to `before`, at whose start the silence after `slots` is too long."""
    last = max(slots)
    known = sorted(slot for slot in slots if slot > last - 8 * WEEK)
    if len(known) < 18 or last - known[0] < 4 * WEEK // 7:
        return None
    weeks = [{(slot - last) % WEEK for slot in known if (last - slot) // WEEK == number}
             for number in range((last - known[0]) // WEEK + 1)]
    usual = weeks[:1 + max(number for number, week in enumerate(weeks) if 8 * len(week) > len(weeks[0]))]
    usual = [week for week in usual if 3 * len(week) > median_high(map(len, usual))]
    if len(usual) > 1 and len(weeks) < 8:
        usual.pop()
    if 2 * sum(b - a for a, b in pairwise(known) if b - a > WEEK) >= last - known[0]:
        usual = []
    longest = max(b - a for a, b in pairwise(known)) if last - known[0] >= 2 * WEEK else None
    missed = [0] * len(usual)
    for length in range(1, before - last):
        missed = [number + (length % WEEK in week) for number, week in zip(missed, usual, strict=True)]
        if 2 * sum(number >= 18 for number in missed) > len(usual) or longest and length >= max(18, 3 * longest):
            return last + length + 1
    return None


class SilenceOracle(PlaybookOracle):
    """The workloads have one source, with live records in order."""

    def __init__(self, given):
        super().__init__(given)
        self.slots, self.rejected_in_a_row, self.periods = set(), 0, []

    def apply(self, record, number):
        if isinstance(record, Rejected):
            self.rejected_in_a_row += 1
            if self.rejected_in_a_row == 3:
                self._begin((self.clock // SLOT + 1) * SLOT, "unreadable")
        elif isinstance(record, Event):
            self._pass_time(record.time)
            if record.kind == "purchase":
                self.rejected_in_a_row = 0
            # An unpaid order ends a silence, but does not show that the paid ones can be read.
            if record.kind in ("purchase", "order") and self.rejected_in_a_row < 3:
                self.slots.add(record.time // SLOT)
                self._end(record.time)
        super().apply(record, number)

    def advance_all(self, t):
        self._pass_time(t)
        super().advance_all(t)

    def _pass_time(self, t):
        if self.slots and t // SLOT > max(self.slots) + 18 and (slot := overdue_slot(self.slots, t // SLOT)):
            self._begin(max(slot * SLOT, self.clock + 1), "quiet")

    def _end(self, t):
        if self.periods and self.periods[-1][1] is None:
            self.periods[-1][1] = (t // SLOT + 2) * SLOT

    def _begin(self, t, case):
        if not self.periods or self.periods[-1][1] is not None:
            self.periods.append([t, None])
            self.reached[case] += 1

    def _decide_wait(self, playbook, own, facts, cause):
        is_due = facts.t >= own.wait.enters_at and self._reason_to_stop(playbook, own.wait, facts) is None
        if is_due and any(start <= facts.t <= (end or facts.t) for start, end in self.periods):
            waits = PLAYBOOKS[playbook.name][1]
            self.reached[f"{'held' if waits else 'not held'}: {playbook.name}"] += 1
            if waits:
                own.wait.enters_at = playbook.entry_times(facts.customer.id, facts.t, 1)[-1]
                return
        super()._decide_wait(playbook, own, facts, cause)


class SilenceWorkload:
    """A shop that sells by day for five weeks. On some days its orders are lost, or arrive without an amount.
    Unpaid orders, which need none, then arrive between them."""

    def __init__(self, seed):
        random, start = Random(seed), instant("2024-03-04T00:00:00Z")
        self.given = PlaybookWorkload(seed).given | {"route": "intake", "same_order": "ignore", "backfill": True}
        self.given.pop("click_dedup", None)
        self.given["contact"] = {"wait_for_orders": True} | ({"quiet": "21:00-09:00"} if seed % 2 else {})
        self.given["playbooks"] = [
            {"name": name, "trigger": trigger, "wait": random.choice(["5h", "14h"]), "again": "1d", "holdout": "20%"}
            for name, (trigger, _) in PLAYBOOKS.items()]
        self.lines, numbers = [], count()
        for day in range(35):
            fault = random.choice([None] * 5 + ["lost", "unreadable"]) if day > 7 else None
            begins = random.randrange(8, 14) * HOUR
            for time in sorted(random.randrange(8 * HOUR, 18 * HOUR) for _ in range(45)):
                event = {"event_id": f"e{next(numbers)}", "customer_id": f"c{int(40 * random.random() ** 3)}",
                         "occurred_at": stamp(start + day * DAY + time), "imported": False}
                if random.random() < 0.15:
                    event |= {"type": "click", "action": "cart"}
                elif fault == "lost" and time > begins:
                    continue
                else:
                    event |= {"type": "purchase"} | ({} if fault and time > begins else {"amount": "20"})
                self.lines.append(json.dumps(event).encode() + b"\n")
                if event["type"] == "purchase" and "amount" not in event:
                    unpaid = event | {"type": "order", "order_id": event["event_id"], "status": "pending"}
                    self.lines.append(json.dumps(unpaid).encode() + b"\n")
        self.until = [stamp(start + 37 * DAY)]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seeds", type=int, default=1)
    arguments = parser.parse_args()
    os.environ["RFMD_BINARY"] = arguments.binary
    results, reached = [], Counter()
    for seed in range(arguments.seed, arguments.seed + arguments.seeds):
        workload = SilenceWorkload(seed)
        oracle = with_profiles(SilenceOracle)(workload.given)
        for line_number, line in enumerate(workload.lines, 1):
            oracle.apply(oracle.read(line), line_number)
        oracle.advance_all(instant(workload.until[-1]))
        reached += oracle.reached
        results.append(agrees(seed, workload, oracle, None))
    if unreached := [case for case in REQUIRED_CASES if not reached[case]]:
        sys.exit(f"no seed reached {unreached}")
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
