"""The shop's orders up to yesterday: those of Online Retail if RFMD_TEST_DATA has them, and otherwise random ones."""

import collections
import csv
import datetime
import lzma
import os
import pathlib
import random

# One customer's orders, each as its age in days and its total in pence.
History = list[tuple[int, int]]


def online_retail(path: pathlib.Path) -> list[History]:
    totals: dict[tuple[str, str, str], int] = collections.Counter()
    with lzma.open(path, "rt", errors="replace") as file:
        for invoice, _, _, quantity, time, price, customer, _ in csv.reader(file):
            if customer and invoice.isdigit():
                totals[customer, invoice, time[:10]] += round(int(quantity) * float(price) * 100)
    last = datetime.date.fromisoformat(max(day for _, _, day in totals))
    histories = collections.defaultdict(list)
    for (customer, _, day), total in totals.items():
        if total >= 1_00:
            histories[customer].append(((last - datetime.date.fromisoformat(day)).days + 1, total))
    return list(histories.values())


def generated(chance: random.Random) -> History:
    ages = chance.sample(range(1, chance.randint(30, 374)), chance.choice([1, 1, 2, 3, 5, 12]))
    return [(age, chance.randint(5_00, 400_00)) for age in sorted(ages, reverse=True)]


def load(customers: int, chance: random.Random, prefers_real: bool = True) -> list[History]:
    path = pathlib.Path(os.environ.get("RFMD_TEST_DATA", ""), "online_retail/online_retail.csv.xz")
    if prefers_real and path.exists():
        return chance.sample(online_retail(path), customers)
    return [generated(chance) for _ in range(customers)]
