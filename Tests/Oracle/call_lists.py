"""Measures the call list of `rfmd explore` on real order logs from the folder RFMD_TEST_DATA.

For each cut, rfmd gets the orders up to that day, and supplies only the first 100 regular customers of its list. The
script works out from the log who was lost, who left, and what they had spent.
"""

import argparse
import collections
import contextlib
import csv
import datetime
import itertools
import json
import lzma
import math
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import urllib.request
from collections.abc import Callable, Iterator

FIRM_CUTS = ("2018-03-30", "2018-07-30", "2018-11-29")
# The cuts of each log, and the mean share of spend and precision that a separate prototype of the ranking reached.
LOGS = {
    "wholesale": (FIRM_CUTS, 0.75, 0.29),
    "firm-E2": (FIRM_CUTS, 0.85, 0.38),
    "firm-E8": (FIRM_CUTS, 0.75, 0.52),
    "essec": (("2014-05-01", "2014-08-31", "2014-12-31"), 0.31, 0.32),
    "relay": (("2009-06-30", "2009-10-20", "2010-02-09"), 0.85, 0.50),
    "giftware": (("2010-04-20", "2010-07-06", "2010-09-21"), 0.33, 0.25),
}
TOLERANCE = 0.05
YEAR = 365
GRACE_DAYS = 30

Rows = list[dict[str, str]]
Scores = tuple[float, float]


def read(name: str) -> Rows:
    with lzma.open(pathlib.Path(os.environ["RFMD_TEST_DATA"], name), "rt", encoding="utf-8") as file:
        return list(csv.DictReader(file))


def day_of(time: str) -> int:
    return datetime.date.fromisoformat(time[:10]).toordinal()


def expect(holds: bool, problem: str) -> None:
    if not holds:
        sys.exit(problem)


@contextlib.contextmanager
def explored(binary: str, rows: Rows, *options: str) -> Iterator[Callable[[str], list[str]]]:
    """Serves the rows, and yields a function that returns the names on a call list."""
    with tempfile.NamedTemporaryFile("w", suffix=".csv", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
        file.flush()
        command = [binary, "explore", file.name, *options]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as explore:
            watchdog = threading.Timer(900, explore.kill)
            watchdog.start()
            try:
                link = next(filter(None, (re.search(r"(http://[^/]+)\S+", line) for line in explore.stdout)), None)
                expect(link is not None, "rfmd explore ended without a link")
                browser = urllib.request.build_opener(
                    urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
                )
                browser.open(link[0]).close()

                def names(call_list: str) -> list[str]:
                    with browser.open(f"{link[1]}/v1/follow-up?list={call_list}&limit=100") as response:
                        return [row["customer_id"] for row in json.load(response)["rows"]]

                yield names
            finally:
                watchdog.cancel()
                explore.terminate()


def regulars(days: dict[str, list[int]], cut: int) -> set[str]:
    """Returns who had ordered on two days or more, and was not lost by the rule of the preset `adaptive`."""
    gaps = sorted(b - a for own in days.values() for a, b in itertools.pairwise(own) if b > cut - 400)
    horizon = min(max(math.ceil(gaps[math.ceil(0.8 * len(gaps)) - 1] / 7) * 7, 14), 182)

    def is_lost(own: list[int]) -> bool:
        usual_gap = statistics.median_high(b - a for a, b in itertools.pairwise(own[-6:]))
        return cut - own[-1] - GRACE_DAYS >= max(90, 3 * horizon, 1.5 * usual_gap)

    return {name for name, own in days.items() if len(own) > 1 and not is_lost(own)}


def score(log: Rows, date: str, names: list[str]) -> Scores:
    """Returns the share of the leavers' yearly spend that the names hold, and the share of the names who left."""
    cut = day_of(date)
    days, spend, returned = collections.defaultdict(set), collections.Counter(), set()
    for row in log:
        name, day = row["customer"], day_of(row["time"])
        if day <= cut:
            days[name].add(day)
            spend[name] += float(row["amount"]) if day > cut - YEAR else 0
        elif day <= cut + YEAR:
            returned.add(name)
    expect(all(len(days[name]) > 1 for name in names), f"a one-time buyer is among the regulars of {date}")
    leavers = regulars({name: sorted(own) for name, own in days.items()}, cut) - returned
    share = sum(spend[name] for name in leavers.intersection(names)) / sum(spend[name] for name in leavers)
    return share, len(set(names) - returned) / len(names)


def measure(binary: str, log: Rows, date: str) -> Scores:
    known = [row for row in log if row["time"][:10] <= date]
    columns = ("--order", "none", "--buyer", "customer", "--time", "time", "--amount", "amount")
    shop = ("--zone", "UTC", "--currency", "USD", "--exported", f"{date}T23:59:59Z")
    with explored(binary, known, *columns, *shop) as names:
        return score(log, date, names("regular"))


def backtest(binary: str, log: Rows, date: str) -> Scores:
    """Returns what `rfmd backtest` says of the same list."""
    with tempfile.NamedTemporaryFile("w", suffix=".ndjson") as file:
        for number, row in enumerate(log):
            event = {"type": "purchase", "event_id": str(number), "customer_id": row["customer"]}
            time = row["time"].replace(" ", "T") + "Z"
            print(json.dumps(event | {"occurred_at": time, "amount": row["amount"]}), file=file)
        file.flush()
        output = subprocess.check_output([binary, "backtest", file.name, "--cut", date, "--json"])
    result = json.loads(output)["call_list"]["list"]
    return result["spend_share"], result["precision"]


def require(found: Scores, wanted: Scores) -> None:
    expect(all(a >= b - TOLERANCE for a, b in zip(found, wanted, strict=True)), f"{found} is too far below {wanted}")


def mean(scores: list[Scores]) -> Scores:
    return statistics.mean(s[0] for s in scores), statistics.mean(s[1] for s in scores)


def one_cut(binary: str) -> None:
    """Checks one small cut, and that the backtest reports the same figures."""
    log, (cuts, *wanted) = read("science/firm-E2.csv.xz"), LOGS["firm-E2"]
    found, reported = measure(binary, log, cuts[1]), backtest(binary, log, cuts[1])
    print(f"measured {found}, and the backtest says {reported}")
    require(found, tuple(wanted))
    expect(math.dist(found, reported) < 0.005, "the backtest disagrees")


def all_cuts(binary: str) -> None:
    results = []
    for name, (cuts, *_) in LOGS.items():
        log = read(f"science/{name}.csv.xz")
        results.append(mean([measure(binary, log, cut) for cut in cuts]))
        print(f"{name}: {results[-1][0]:.2f} ({results[-1][1]:.2f})", flush=True)
    print("mean: {:.3f} ({:.3f})".format(*mean(results)))
    require(mean(results), mean([values[1:] for values in LOGS.values()]))


def online_retail(binary: str) -> None:
    """Ranked by risk times spend alone, nine of the first ten had bought on one day only, mostly long ago."""
    rows = read("online_retail/online_retail.csv.xz")
    days = collections.defaultdict(set)
    for row in rows:
        if int(row["Quantity"]) > 0:
            days[row["CustomerID"].removesuffix(".0")].add(day_of(row["InvoiceDate"]))
    today = day_of(rows[-1]["InvoiceDate"])
    with explored(binary, rows, "--zone", "Europe/London", "--currency", "GBP") as names:
        regular, one_time = names("regular")[:10], names("one-time")[:10]
    expect(len(regular) == 10 and all(len(days[name]) > 1 for name in regular), "a one-time buyer leads the regulars")
    expect(sum(today - max(days[name]) > 120 for name in regular) <= 2, "the first calls are stale")
    expect("16029" in regular, "the largest account that is slipping is not among the first calls")
    expect(len(one_time) == 10 and all(today - max(days[name]) <= 30 for name in one_time), "a first order is stale")


def main() -> None:
    checks = {check.__name__: check for check in (one_cut, all_cuts, online_retail)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("check", choices=checks)
    arguments = parser.parse_args()
    checks[arguments.check](arguments.binary)


if __name__ == "__main__":
    main()
