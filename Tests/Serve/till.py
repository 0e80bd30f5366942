"""A shop that lives on files, with the wall clock. rfmd is stopped while time passes, because it distrusts a jump."""

import json
import re
from collections.abc import Callable

from host import query_log
from served_shop import Shop, expect_words
from silence import instant

EVENT = re.compile(rb'\{"specversion"')
EVENT_TOPICS = "topic GLOB 'rfm.*-changes' OR topic IN " + str(
    ("rfm.churn-warnings", "rfm.pending-downgrades", "rfm.tags", "rfm.trials", "rfm.actions"))


class Till:
    def __init__(self, shop: Shop, **settings: object) -> None:
        self.shop, self.batches = shop, {}
        shop.use_clock()
        shop.configure(partitions=3, destinations=[], **settings)

    def go_to(self, seconds: int) -> None:
        if self.shop.service and self.shop.service.process.poll() is None:
            self.shop.stop()
        # rfmd notes the time only once an hour, so it may see a leap in slightly less than 30 days.
        is_leap = self.shop.service and seconds - self.shop.clock.now() > 29 * 86_400
        self.shop.clock.set(seconds)
        if is_leap:
            self.shop.rfmd("resume --clock-is-right --yes")
        self.start()

    def start(self) -> None:
        self.shop.launch()
        self.shop.await_ready()

    def is_idle(self) -> bool:
        return bool(re.search(r"\nlag +0 .*\nintake +lag 0 ", self.shop.rfmd("status", None), re.S))

    def export(self, rows: list[tuple], exported: int, announces: bool) -> str:
        """Writes the orders' ids, customers, times, totals and statuses, and returns the command that sends them."""
        lines = [f"{order},{name},{instant(at)},{total}.00,{status}\n" for order, name, at, total, status in rows]
        (path := self.shop.folder / "week.csv").write_text("Order ID,Customer ID,Date,Total,Status\n" + "".join(lines))
        return f"import {path} --exported {instant(exported)} --send" + " --announce" * announces

    def send(self, command: str) -> None:
        outputs = [""]
        # The import refuses while the intake is behind.
        self.shop.wait_for(
            "the import", lambda: outputs.append(self.shop.rfmd(command, None)) or "unread record" not in outputs[-1])
        expect_words(outputs[-1], " sent to rfmd: ")
        self.shop.wait_for("the lag", self.is_idle)

    def records(self, topic: str) -> int:
        return query_log(self.shop.data, f"SELECT sum(next) FROM partitions WHERE topic = '{topic}'")[0][0]

    def await_records(self, topic: str, count: int, gives_up: Callable[[], object]) -> None:
        """Returns within milliseconds of the commit, so that a kill can follow."""
        self.shop.wait_for(f"{count} records in {topic}", lambda: self.records(topic) >= count or gives_up(), 0.002)

    def events(self) -> list[dict]:
        """Includes the events that earlier calls have found, and that have expired since."""
        self.batches |= query_log(
            self.shop.data,
            f"SELECT id, bytes FROM batches WHERE id >> 44 IN (SELECT id FROM partitions WHERE {EVENT_TOPICS})")
        return [
            json.JSONDecoder().raw_decode(batch[found.start() :].decode(errors="replace"))[0]
            for batch in self.batches.values() for found in EVENT.finditer(batch)]
