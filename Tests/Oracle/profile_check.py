"""Checks the records of `rfmd replay --profiles` against the states that profiles.py has kept.

A batch may combine several changes, so a customer's records must be a subsequence of their states. A state that
outlasts a batch must not be left out, and neither may the last one."""
import json
import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise

from events import instant
from oracle import stamp
from profiles import ProfileRecorder, State

# Rules on activity use doubles, so rfmd and the oracle may decide this many milliseconds apart.
TOLERANCE = 1


def differences(oracle: ProfileRecorder, records: list[dict]) -> Iterator[str]:
    values = defaultdict(list)
    for record in records:
        values[record["key"]].append(record["value"])
    batch_ends = sorted({instant(record["value"]["as_of"]) for record in records if record["value"]})
    for name in sorted(values.keys() | oracle.states.keys()):
        if found := first_difference(oracle, name, values[name], batch_ends):
            yield f"profile of {name!r}: {found}"


def first_difference(oracle: ProfileRecorder, name: str, values: list, batch_ends: list[int]) -> str | None:
    states = oracle.states[name]
    starts = [state.since for state in states]
    ends = [*starts[1:], math.inf]
    written_at, previous = [], -1
    for value, following in pairwise([*values, None]):
        as_of = value and instant(value["as_of"])
        first, stop = 0, len(states)
        if value:
            first, stop = bisect_left(ends, as_of - TOLERANCE), bisect_right(starts, as_of + TOLERANCE)
            # A batch fires a limited number of timers, so only the last record of an instant must be up to date.
            if following and following["as_of"] == value["as_of"]:
                first = 0
        later = range(max(first, previous + 1), stop)
        match = next((index for index in later if expected(oracle, states[index], as_of) == value), None)
        if match is not None:
            previous = match
        elif not first <= previous < stop or expected(oracle, states[previous], as_of) != value:
            return describe("wrong record", expected(oracle, states[stop - 1], as_of) if stop else None, value)
        elif not (value and is_merging(oracle.merges[name], as_of, batch_ends)):
            return f"record without a change: {json.dumps(value)}"
        written_at.append(as_of if value else states[previous].since)
    for state, end in zip(states, ends, strict=False):
        due = first_after(state.since + TOLERANCE, batch_ends)
        if due + TOLERANCE < end or end == math.inf:
            count = bisect_right(written_at, due)
            value, as_of = (values[count - 1], written_at[count - 1]) if count else (None, None)
            ours = expected(oracle, state, as_of)
            if ours != value or value and as_of < state.since - TOLERANCE:
                return describe(f"no record for the change at {stamp(state.since)}", ours, value)
    return None


def is_merging(merges: list[tuple[int, int]], t: int, batch_ends: list[int]) -> bool:
    """A merge takes several batches, and the last one may also hold the next input record."""
    return any(start <= t <= first_after(end, batch_ends) for start, end in merges)


def first_after(t: int, times: list[int]) -> float:
    index = bisect_right(times, t)
    return times[index] if index < len(times) else math.inf


def expected(oracle: ProfileRecorder, state: State, as_of: int | None) -> dict | None:
    return state.buyer and oracle.profile(state, state.since if as_of is None else as_of)


def describe(problem: str, ours: dict | None, theirs: dict | None) -> str:
    return f"{problem}\n  oracle {json.dumps(ours, sort_keys=True)}\n  rfmd   {json.dumps(theirs, sort_keys=True)}"
