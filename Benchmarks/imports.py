#!/usr/bin/env python3
"""Compares the processor time and memory of `rfmd import` in two binaries, on generated exports of three kinds.

It also runs the second binary on a quarter of the rows, which shows whether the import is linear.
Usage: Benchmarks/imports.py [--rows N] [--runs N] EARLIER_BINARY [BINARY]
"""

import argparse
import datetime
import os
import pathlib
import random
import statistics
import subprocess
import tempfile
import typing
from collections.abc import Iterator

# Each export has some of the columns of the same rows.
EXPORTS = {
    "orders, 4 columns": ["Order ID", "Customer ID", "Order date", "Total"],
    "orders, 12 columns": [
        "Order ID", "Customer ID", "Email", "Customer name", "Order date", "Status", "Product", "Quantity",
        "Unit price", "Total", "Currency", "Country"],
    "items, 7 columns": ["Invoice", "Product", "Quantity", "Invoice date", "Unit price", "Customer ID", "Country"],
}
ITEMS_PER_INVOICE = 10


class Usage(typing.NamedTuple):
    seconds: float
    kibibytes: float


def rows(count: int, has_items: bool) -> Iterator[dict[str, object]]:
    generator = random.Random(1)
    start, customer = datetime.datetime(2023, 1, 1), 0
    for number in range(count):
        first_row = number - number % ITEMS_PER_INVOICE if has_items else number
        if first_row == number:
            customer = generator.randrange(1, count // 10)
        placed = start + datetime.timedelta(minutes=2 * first_row)
        quantity, cents = generator.randrange(1, 5), generator.randrange(100, 15_000)
        yield {
            "Order ID": f"SO-{100_000 + number}", "Invoice": 100_000 + first_row, "Customer ID": f"C{customer}",
            "Email": f"user{customer}@example.com", "Customer name": f"Customer {customer}", "Order date": placed,
            "Invoice date": placed, "Status": "paid", "Product": f"Item {generator.randrange(1_000)}",
            "Quantity": quantity, "Unit price": f"{cents / 100:.2f}", "Total": f"{quantity * cents / 100:.2f}",
            "Currency": "EUR", "Country": ("DE", "FR", "IT")[customer % 3]}


def write_export(path: pathlib.Path, columns: list[str], count: int) -> None:
    with path.open("w") as file:
        print(*columns, sep=",", file=file)
        for row in rows(count, "Invoice" in columns):
            print(*(row[column] for column in columns), sep=",", file=file)


def measure(binary: str, export: pathlib.Path) -> Usage:
    events = export.with_suffix(".ndjson")
    command = [binary, "import", str(export), "--zone", "UTC", "--currency", "EUR", "--output", str(events)]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise SystemExit(f"{binary} has not imported the export")
    return Usage(usage.ru_utime + usage.ru_stime, usage.ru_maxrss)


def ratios(pairs: list[tuple[Usage, Usage]]) -> str:
    time = statistics.median(one.seconds / other.seconds for one, other in pairs)
    memory = statistics.median(one.kibibytes / other.kibibytes for one, other in pairs)
    return f"time {time:.2f}, memory {memory:.2f}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=500_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("earlier")
    parser.add_argument("binary", nargs="?", default=".build/release/rfmd")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rfmd-imports-") as folder:
        whole, quarter = pathlib.Path(folder, "whole.csv"), pathlib.Path(folder, "quarter.csv")
        for name, columns in EXPORTS.items():
            write_export(whole, columns, options.rows)
            write_export(quarter, columns, options.rows // 4)
            runs = [
                (measure(options.binary, whole), measure(options.earlier, whole), measure(options.binary, quarter))
                for _ in range(options.runs)]
            print(f"{name}: {statistics.median(run[0].seconds for run in runs):.1f} s")
            print(f"  ÷ the earlier binary: {ratios([(run[0], run[1]) for run in runs])}")
            print(f"  ÷ a quarter of the rows: {ratios([(run[0], run[2]) for run in runs])}", flush=True)


if __name__ == "__main__":
    main()
