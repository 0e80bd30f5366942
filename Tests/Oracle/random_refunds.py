"""Random workloads in which a few records of one order compete: updates, imports and refunds within three seconds."""
import json
from random import Random

from business_days import DAY
from oracle import stamp

PLACED = 20_000 * DAY


class RefundWorkload:
    """`given` (configuration.py), `lines` of NDJSON, and the instants at which to compare."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.given = {"backfill": True, "currency": "EUR", "rates": {"USD": "0.9"}}
        self.until = [stamp(PLACED + DAY)]
        self.lines = []
        for customer in range(1000):
            usual = self.random.choice(["EUR", "EUR", "USD"])
            for number in range(self.random.randint(2, 7)):
                record = {"event_id": f"e{number}", "customer_id": f"c{customer}", "order_id": "o",
                          "occurred_at": stamp(PLACED), "imported": self.random.random() < 0.3,
                          "currency": usual if self.random.random() < 0.93 else "EUR", **self._news()}
                self.lines.append(json.dumps(record).encode() + b"\n")
        for customer in range(300):
            self._dispute(f"d{customer}", count=4)
        for customer in range(1000):
            self._dispute(f"e{customer}", count=7)

    def _dispute(self, customer: str, count: int) -> None:
        """Sends one refund often enough that its repeats and its reversals overtake each other."""
        records = [{"type": "refund", "event_id": "a", "amount": self.random.choice(["0", "20", "20"]),
                    "occurred_at": stamp(PLACED + 1000 * self.random.randrange(5))} for _ in range(count)]
        for number in range(2):
            records.insert(self.random.randint(0, len(records)), {"event_id": f"e{number}", **self._news()})
        for news in records:
            record = {"customer_id": customer, "order_id": "o", "occurred_at": stamp(PLACED), "currency": "EUR", **news}
            self.lines.append(json.dumps(record).encode() + b"\n")

    def _news(self) -> dict:
        choose, kind = self.random.choice, self.random.random()
        time = stamp(PLACED + 1000 * choose([0, 1, 1, 1, 2, 3, 3]))
        if kind < 0.08:
            return {"type": "purchase", "amount": "100"}
        if kind < 0.35:
            return {"type": "refund", "event_id": choose("ab"), "occurred_at": time,
                    "amount": choose([None, "0", "0", "20", "100"])}
        return {"type": "order", "amount": choose(["0", "70", "100", "100", "100"]),
                "status": choose(["counts", "counts", "gone"]),
                "returned": choose([None, None, "0", "0", "30", "60", ">=0", ">=30", ">=60"]),
                "updated_at": choose([None] + [time] * 6)}
