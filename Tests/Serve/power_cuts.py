"""Cuts the power of `rfmd serve` under traffic. RFMD_TEST_SEED repeats the choices of a run, but not its timing."""

import os
import random
import time

from ledger import Destination
from served_shop import WELCOME, Shop, expect, expect_words

CUTS = 30 if os.environ.get("RFMD_TEST_LONG") == "1" else 5
SEED = int(os.environ.get("RFMD_TEST_SEED") or random.randrange(1 << 32))


def await_start(shop: Shop) -> None:
    shop.wait_for("the start", lambda: WELCOME in shop.log or "code=fatal_error" in shop.log)
    assert "code=fatal_error" not in shop.log, f"rfmd refuses to start:\n{shop.log}"
    shop.await_ready()


def survive(shop: Shop, cuts: int, snapshots_every: str, unsynced_name: str = "") -> None:
    print(f"RFMD_TEST_SEED={SEED}")
    chance = random.Random(SEED)
    shop.use_faulty_disk()
    shop.start(snapshots={"every": snapshots_every})
    shop.rfmd("cockpit token create warehouse")
    shop.disk.ignore_syncs_of(unsynced_name)
    for cut in range(cuts):
        with shop.traffic():
            shop.await_acknowledgements(10)
            time.sleep(chance.uniform(0, 1) if cut else 0)
            shop.kill()
        shop.disk.catch_up()
        # After a mere crash, the next process finds writes that have never been synced. The cut then hits its start.
        if cut % 3 == 2:
            shop.launch()
            time.sleep(chance.uniform(0, 1.5))
            shop.kill()
            shop.disk.catch_up()
        shop.disk.cut_power(chance.choice([0.5, 0.9, 0.99]) if cut % 2 else 0, chance)
        shop.launch()
        await_start(shop)
    shop.check()
    expect_words(shop.rfmd("cockpit token list"), "warehouse")
    # A new destination reads what the log holds now, which must be the very events that were delivered.
    auditor = Destination()
    shop.configure(destinations=shop.settings["destinations"] + [shop.destination("audit", auditor, start="earliest")])
    shop.rfmd("reload")
    shop.check_events(auditor)
    expect(auditor.bodies ^ shop.crm.bodies, set())
    shop.stop()
    # Otherwise rfmd changes files through a call that disk.c does not know.
    expect(shop.disk.catch_up(), [])


def test_nothing_acknowledged_or_delivered_is_lost(shop: Shop) -> None:
    survive(shop, CUTS, snapshots_every="1s")


def test_a_missing_sync_of_the_log_is_found(shop: Shop) -> None:
    """Without snapshots, rfmd itself cannot notice the loss, so only the ledger does."""
    try:
        survive(shop, 1, snapshots_every="1w", unsynced_name="log.db-wal")
    except AssertionError as failure:
        # If SQLite has made a checkpoint meanwhile, the outdated write-ahead log damages the file instead.
        if "rfmd and the ledger disagree" in str(failure) or "log.db is damaged" in str(failure):
            return
        raise
    raise AssertionError("the missing sync went unnoticed")


def test_a_cut_during_a_scrub_loses_nothing(shop: Shop) -> None:
    """With erasure, rfmd moves all records to a new table once a period, which is two seconds here."""
    chance = random.Random(SEED)
    shop.use_faulty_disk()
    shop.start(erasure={"within": "1m"}, snapshots={"every": "1s"}, outputs={"profiles": True})
    for _ in range(CUTS // 2):
        with shop.traffic(), open(shop.disk.trace, "rb") as trace:
            shop.await_acknowledgements(10)
            trace.seek(0, os.SEEK_END)
            # SQLite quotes the name of a table that it has renamed.
            shop.wait_for("a scrub", lambda trace=trace: b'CREATE TABLE "old_batches"' in trace.read(), every=0.002)
            time.sleep(chance.uniform(0, 0.05))
            shop.kill()
        shop.disk.catch_up()
        shop.disk.cut_power(chance.choice([0, 0.5, 0.99]), chance)
        shop.launch()
        await_start(shop)
    shop.check_totals()


def test_a_cut_during_the_first_start_needs_no_repair(shop: Shop) -> None:
    chance = random.Random(SEED)
    shop.use_faulty_disk()
    shop.configure()
    # The size of the trace shows how far a start has got, however slow the machine is.
    for _ in range(2 * CUTS):
        shop.launch()
        goal = chance.randrange(150_000)
        shop.wait_for(
            "the start", lambda goal=goal: shop.disk.trace.stat().st_size > goal or WELCOME in shop.log, every=0.002)
        shop.kill()
        assert "code=fatal_error" not in shop.log, f"rfmd refuses to start with the seed {SEED}"
        shop.disk.catch_up()
        shop.disk.cut_power(chance.choice([0, 0.5, 0.99]), chance)
    shop.launch()
    await_start(shop)
    shop.check()
