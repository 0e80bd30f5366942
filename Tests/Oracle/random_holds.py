"""Random holds, and the orders that start them, for the workloads of random_events.py and random_scoring.py."""
from business_days import DAY
from oracle import stamp

HOLDS = ["0d", "1ms", "36h", "10d", "30d", "30d", "90d", "90d", "250d", "250d"]


def add_holds(random, given):
    """Gives most ladders and warnings a hold, and some warnings `once_per_silence`. Some workloads get no hold."""
    share = random.choice([0, 0.5, 0.9, 0.9, 1, 1])
    for item in given["ladders"] + given["warnings"]:
        if random.random() < share:
            item["hold"] = random.choice(HOLDS)
    for warning in given["warnings"]:
        if random.random() < 0.4:
            warning["once_per_silence"] = random.random() < 0.8


class UncountedOrders:
    """Makes orders that are pending and later paid, cancelled or abandoned, and orders that are soon refunded."""

    def __init__(self, random):
        self.random, self.count = random, 0
        # For each customer, the orders that still have a step to come, as (order id, time placed, whether paid).
        self.open = {}

    def step(self, customer, clock):
        """Returns the fields of the customer's next record, except for the ids of the event and the customer."""
        random, orders = self.random, self.open.setdefault(customer, [])
        if orders and random.random() < 0.55:
            order_id, time, is_paid = orders.pop(random.choice([-1, -1, -1, 0]))
            kind = random.choice(["refund", "refund", "gone", "pending"] if is_paid
                                 else ["purchase", "counts", "gone", "gone", "pending", "refund"])
        else:
            self.count += 1
            order_id, is_paid = f"u{self.count}", False
            time = clock - random.choice([0, 0, 0, 0, 1, DAY, 12 * DAY, 30 * DAY])
            if orders and random.random() < 0.15:
                time = orders[-1][1]
            kind = random.choice(["pending", "pending", "pending", "purchase", "purchase", "gone"])
        if kind == "refund":
            return {"type": kind, "order_id": order_id, "occurred_at": stamp(clock)}
        if kind != "gone":
            orders.append((order_id, time, is_paid or kind != "pending"))
        fields = {"order_id": order_id, "occurred_at": stamp(time), "amount": random.choice(["20", "150", "900"])}
        if kind == "purchase":
            return {"type": kind, **fields}
        if kind == "pending" and random.random() < 0.1:
            fields["customer_id"] = "stranger"
        return {"type": "order", "status": kind, **fields}
