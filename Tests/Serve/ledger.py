"""The orders that a test has sent, and the events that its own webhook destination has received."""

import collections
import dataclasses
import datetime
import http.server
import json
import threading

ORDERS_PER_CUSTOMER = 3
# Each order moves its customer up one rung, and so causes exactly one event.
LADDER = [{
    "name": "tier",
    "rungs": [
        {"name": "third", "when": "orders_total >= 3"}, {"name": "second", "when": "orders_total >= 2"},
        {"name": "first"},
    ],
}]
RUNGS = ["first", "second", "third"]


@dataclasses.dataclass(frozen=True)
class Order:
    number: int
    customer: str
    cents: int
    placed_at: str

    @property
    def event(self) -> dict:
        return {
            "type": "purchase", "event_id": f"event-{self.number}", "order_id": f"order-{self.number}",
            "customer_id": self.customer, "amount": f"{self.cents / 100:.2f}", "occurred_at": self.placed_at,
        }


def now() -> str:
    return datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")


class Ledger:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.orders: list[Order] = []
        self.acknowledged: set[Order] = set()

    def new_order(self) -> Order:
        with self.lock:
            number = len(self.orders)
            self.orders.append(Order(number, f"customer-{number // ORDERS_PER_CUSTOMER:05}", 1_000 + number, now()))
            return self.orders[-1]

    @property
    def unacknowledged(self) -> list[Order]:
        return [order for order in self.orders if order not in self.acknowledged]

    def totals(self) -> dict[str, tuple[int, int]]:
        """The number of orders and the cents of each customer."""
        totals: dict[str, tuple[int, int]] = {}
        for order in self.acknowledged:
            count, cents = totals.get(order.customer, (0, 0))
            totals[order.customer] = (count + 1, cents + order.cents)
        return totals

    def moves(self) -> collections.Counter:
        return collections.Counter(
            (customer, rung) for customer, (count, _) in self.totals().items() for rung in RUNGS[:count])


class Destination(http.server.ThreadingHTTPServer):
    """Accepts every event, and keeps each different body that has arrived under an id."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.lock = threading.Lock()
        self.received: dict[str, set[bytes]] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.server_address[1]}/"

    @property
    def bodies(self) -> set[bytes]:
        with self.lock:
            return set().union(*self.received.values())

    def moves(self) -> collections.Counter:
        """Counts an event twice if it came back under another id, or with other contents."""
        return collections.Counter((event["subject"], event["data"]["to"]) for event in map(json.loads, self.bodies))

    def handle_error(self, request: object, client_address: object) -> None:
        """A sender that is killed breaks its connections."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) == length:
            with self.server.lock:
                self.server.received.setdefault(self.headers["webhook-id"], set()).add(body)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *arguments: object) -> None:
        pass
