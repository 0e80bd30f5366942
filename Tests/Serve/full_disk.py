"""Fills the disk under `rfmd serve`, which must lose nothing, and go on by itself when there is space again."""

import random

from disk import UNLIMITED
from processes import request
from served_shop import Shop, expect, expect_words

RESERVE = 128 << 20
EXPORT = "order_id,customer_id,date,amount\nimported-1,imported-customer,2024-03-01,12.50\n"


def test_below_the_reserve_only_new_records_are_refused(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.start()
    shop.disk.set_space(RESERVE, UNLIMITED)
    shop.sell(10)
    shop.disk.set_space(100 << 20, UNLIMITED)
    expect(shop.send(), 503)
    words = f"the disk of {shop.data} is full (100 MiB free)", "128 MiB"
    shop.await_log(words[0])
    assert "Kafka" not in shop.log
    expect_words(shop.await_problem("is full"), *words)
    expect_words(shop.rfmd("status", status=None), "not ready", *words)
    # A load balancer or a monitor that asks only the receiver learns it too.
    shop.wait_for("the receiver's /readyz", lambda: words[0] in request(shop.ports["receiver"], "/readyz?verbose")[1])
    (shop.folder / "orders.csv").write_text(EXPORT)
    expect_words(shop.rfmd(f"import --send {shop.folder}/orders.csv --currency EUR --zone UTC", status=1), *words)
    expect_words(shop.rfmd("merge --yes customer-00000 customer-00001", status=1), *words)
    # What was accepted is still counted and delivered, and rfmd can stop and start.
    shop.wait_for("the events", lambda: shop.crm.moves() == shop.ledger.moves())
    shop.stop()
    shop.launch()
    shop.await_problem("is full")
    shop.wait_for("the totals", lambda: shop.totals() == shop.ledger.totals())
    expect(shop.send(), 503)
    shop.disk.set_space(UNLIMITED, UNLIMITED)
    shop.await_ready()
    shop.check()


def fill_up(shop: Shop, reported: int) -> None:
    """Lets some more bytes through, so that a write fails half way."""
    shop.disk.set_space(reported, random.randrange(1, 30_000))
    shop.wait_for("the disk to fill up", lambda: shop.disk.writable == 0)


def test_writes_that_fail_half_way_lose_nothing(shop: Shop) -> None:
    """Under a quota, the disk seems to have space. Webhooks then reach the commit, and fail there."""
    shop.use_faulty_disk()
    shop.start(snapshots={"every": "1s"})
    with shop.traffic():
        shop.await_acknowledgements(10)
        fill_up(shop, reported=UNLIMITED)
        shop.await_log("code=receiver_unavailable")
        expect_words(shop.log, f"{shop.data}/log.db", "disk is full")
        shop.disk.set_space(0, 0)
        shop.await_problem("is full")
        shop.disk.set_space(UNLIMITED, UNLIMITED)
        shop.await_acknowledgements(10)
    shop.await_ready()
    shop.check()


def test_snapshots_that_fail_half_way_lose_nothing(shop: Shop) -> None:
    """Once SQLite reuses its write-ahead log, commits need no space, and it is the other files that fail."""
    shop.use_faulty_disk()
    shop.start(snapshots={"every": "1s"})
    with shop.traffic():
        size = (shop.data / "log.db").stat().st_size
        shop.wait_for("a checkpoint", lambda: (shop.data / "log.db").stat().st_size > size)
    shop.check()
    shop.disk.set_space(UNLIMITED, 300)
    shop.wait_for("a snapshot to fail", lambda: shop.send() and "No space left on device" in shop.log)
    shop.kill()
    shop.disk.set_space(UNLIMITED, UNLIMITED)
    shop.start()
    shop.check()


def test_a_start_on_a_full_disk_waits_for_space(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.start()
    shop.sell(10)
    shop.disk.set_space(0, 0)
    shop.service.stop()
    shop.launch()
    expect_words(shop.await_problem("is full"), f"the disk of {shop.data} is full")
    expect_words(shop.rfmd("status", status=None), f"the disk of {shop.data} is full")
    shop.wait_for("the receiver to respond", lambda: shop.send() == 503)
    shop.disk.set_space(UNLIMITED, UNLIMITED)
    shop.await_ready()
    shop.check()


def test_a_first_start_on_a_full_disk_waits_for_space(shop: Shop) -> None:
    shop.use_faulty_disk()
    shop.disk.set_space(0, 0)
    # The sender may get its queue only after the first events.
    shop.configure(destinations=[shop.destination("crm", shop.crm, start="earliest")])
    shop.launch()
    shop.await_problem("is full")
    shop.disk.set_space(UNLIMITED, UNLIMITED)
    shop.await_ready()
    shop.check()
