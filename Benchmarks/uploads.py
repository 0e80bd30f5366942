#!/usr/bin/env python3
"""Uploads one export to a new shop twice, and compares the processor time for new orders with that for known ones.

The time is that of `rfmd serve` and its imports, from the first byte until the shop is idle again. The exit status is 1
if the known orders take longer. Usage: RFMD_BINARY=.build/release/rfmd Benchmarks/uploads.py [--rows N]
"""

import argparse
import datetime
import os
import pathlib
import random
import sys
import time

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / "Tests" / name) for name in ("Harness", "Serve")]

from served_shop import Shop, expect, temporary_shop  # type: ignore[import]
from uploader import Uploader, start_with_uploads  # type: ignore[import]

ORDERS_PER_CUSTOMER = 5
# The shop is idle if it uses less than this share of a core.
IDLE_LOAD = 0.05


def export(count: int) -> str:
    """Returns the orders of the past year, so that none is rolled up."""
    generator, now = random.Random(1), datetime.datetime.now(datetime.UTC)
    lines = ["Order ID,Customer ID,Email,Order date,Total\n"]
    for number in range(count):
        customer, cents = generator.randrange(count // ORDERS_PER_CUSTOMER), generator.randrange(100, 15_000)
        placed = now - datetime.timedelta(days=366 - 365 * number / count)
        lines.append(f"SO-{100_000 + number},C{customer},c{customer}@example.com,{placed:%F %T},{cents / 100:.2f}\n")
    return "".join(lines)


def seconds_when_idle(shop: Shop) -> float:
    def seconds() -> float:
        fields = pathlib.Path(f"/proc/{shop.service.process.pid}/stat").read_text().split()
        return sum(map(int, fields[13:17])) / os.sysconf("SC_CLK_TCK")

    while True:
        before = seconds()
        time.sleep(2)
        if seconds() - before < 2 * IDLE_LOAD:
            return before


def measure(uploader: Uploader, table: str, kind: str, rows: int) -> float:
    start = seconds_when_idle(uploader.shop)
    upload = uploader.read(uploader.store({"orders.csv": table}))
    expect(upload["result"]["comparison"][kind]["orders"], rows)
    reading = seconds_when_idle(uploader.shop) - start
    uploader.send(upload)
    total = seconds_when_idle(uploader.shop) - start
    print(f"{rows} {kind} orders: {total:.1f} s, of which {reading:.1f} s for the preview", flush=True)
    return total


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=200_000)
    rows = parser.parse_args().rows
    with temporary_shop() as shop:
        shop.timeout = 600
        del shop.settings["ladders"], shop.settings["warnings"]
        # These are the settings that `rfmd serve` writes for a new shop.
        start_with_uploads(
            shop, preset="adaptive", erasure={"within": "30d"}, visitors={"keep": "30d"}, outputs={"profiles": True},
            attributes={"email": "contact"}, destinations=[])
        uploader, table = Uploader(shop), export(rows)
        new, known = (measure(uploader, table, kind, rows) for kind in ("new", "known"))
    print(f"known ÷ new: {known / new:.2f}")
    sys.exit(known > new)


if __name__ == "__main__":
    main()
