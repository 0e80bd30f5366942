"""The orders of a mock WooCommerce: what the shop does to them, how it writes them, and its own ledger."""

import csv
import dataclasses
import datetime
import io
import itertools
import json
import threading
import zoneinfo
from collections.abc import Callable, Collection
from typing import Any

BASKET = "checkout-draft"
# A plugin adds the last one. An order gets its date of payment with any of them.
PAID = "processing", "completed", "shipped"


def money(cents: int) -> str:
    return f"{cents // 100}.{cents % 100:02}"


def wall_time(seconds: int, zone: datetime.tzinfo = datetime.UTC, separator: str = "T") -> str:
    return datetime.datetime.fromtimestamp(seconds, zone).strftime(f"%F{separator}%T")


@dataclasses.dataclass(frozen=True)
class Order:
    id: int
    number: str
    email: str
    cents: int
    # A guest has the account 0.
    account: int
    status: str
    placed: int
    modified: int
    # Each refund's id and cents.
    refunds: tuple[tuple[int, int], ...] = ()
    is_trashed: bool = False
    is_anonymised: bool = False
    currency: str = "EUR"
    was_paid: bool = False

    @property
    def refunded(self) -> int:
        return sum(cents for _, cents in self.refunds)

    @property
    def billing(self) -> dict[str, str]:
        if self.is_anonymised:
            return {
                "first_name": "[deleted]", "last_name": "[deleted]", "city": "[deleted]", "country": "",
                "email": "deleted@site.invalid", "phone": "000 0000000"}
        return {
            "first_name": self.email.partition("@")[0].title(), "last_name": "Sample", "city": "Köln", "country": "DE",
            "email": self.email, "phone": ""}


class Orders:
    """Times are in seconds since 1970. `posts_storage` is the older storage, in which more edits move no time."""

    def __init__(self, zone: str, posts_storage: bool, clock: Callable[[], float]) -> None:
        self.zone, self.posts_storage, self.clock = zoneinfo.ZoneInfo(zone), posts_storage, clock
        self.lock = threading.RLock()
        self.orders: dict[int, Order] = {}
        # The shop has deleted these, but they remain sales.
        self.pruned: list[Order] = []
        # Orders and refunds share their ids.
        self.ids = itertools.count(11)
        # A plugin can give the orders numbers that differ from their ids.
        self.number_offset = 0
        self.photo = "mug.jpg"
        # The address with which each account was first used.
        self.accounts: dict[str, str] = {}
        # Each webhook's topic and body. The test decides whether and when they arrive.
        self.webhooks: list[tuple[str, bytes]] = []

    # What the shop does

    def place(
        self, email: str, cents: int, *, account: int = 0, at: float | None = None, status: str = "completed",
        modified: float | None = None, currency: str = "EUR",
    ) -> int:
        with self.lock:
            id, placed = next(self.ids), int(at or self.clock())
            number = str(id + self.number_offset)
            self.orders[id] = Order(
                id, number, email, cents, account, status, placed, int(modified or placed), currency=currency,
                was_paid=status in PAID)
            if account:
                self.accounts.setdefault(str(account), email)
            self.announce("order.created", id)
            return id

    def edit(self, id: int, **fields: Any) -> None:
        self.change(id, "order.updated", moves_time="status" in fields or not self.posts_storage, **fields)

    def refund(self, id: int, cents: int) -> None:
        order = self.orders[id]
        status = "refunded" if order.refunded + cents == order.cents else order.status
        self.edit(id, status=status, refunds=(*order.refunds, (next(self.ids), cents)))

    def delete_refund(self, id: int) -> None:
        self.change(id, None, moves_time=False, refunds=self.orders[id].refunds[:-1])

    def trash(self, id: int) -> None:
        self.change(id, "order.deleted", is_trashed=True)

    def restore(self, id: int) -> None:
        self.change(id, "order.restored", is_trashed=False)

    def prune(self, id: int) -> None:
        with self.lock:
            self.pruned.append(self.orders.pop(id))

    def delete(self, id: int) -> None:
        with self.lock:
            del self.orders[id]

    def relaunch(self) -> None:
        """The shop is built anew at the same address, without its orders."""
        with self.lock:
            self.orders, self.ids = {}, itertools.count(11)

    def anonymise(self, email: str) -> None:
        with self.lock:
            for id in self.ids_of(email):
                self.edit(id, is_anonymised=True, account=0)

    def change(self, id: int, topic: str | None, moves_time: bool = True, **fields: Any) -> None:
        with self.lock:
            if moves_time:
                fields.setdefault("modified", int(self.clock()))
            if fields.get("status") in PAID:
                fields["was_paid"] = True
            self.orders[id] = dataclasses.replace(self.orders[id], **fields)
            if topic:
                self.announce(topic, id)

    def announce(self, topic: str, id: int) -> None:
        body = {"id": id} if topic == "order.deleted" else self.document(self.orders[id])
        self.webhooks.append((topic, json.dumps(body).encode()))

    # What the shop knows

    def ids_of(self, email: str) -> list[int]:
        with self.lock:
            return [order.id for order in self.orders.values() if order.email == email]

    def ledger(self, without: Collection[int] = ()) -> dict[str, tuple[int, int]]:
        """Returns the paid orders and the cents of each address. Anonymised orders belong to nobody."""
        totals: dict[str, tuple[int, int]] = {}
        with self.lock:
            for order in *self.orders.values(), *self.pruned:
                is_sale = order.status in PAID and not order.is_trashed
                if is_sale and not order.is_anonymised and order.id not in without:
                    count, cents = totals.get(order.email, (0, 0))
                    totals[order.email] = (count + 1, cents + order.cents - order.refunded)
        return totals

    def document(self, order: Order) -> dict[str, Any]:
        return {
            "id": order.id, "parent_id": 0, "number": order.number, "order_key": f"wc_order_k{order.id}",
            "status": "trash" if order.is_trashed else order.status, "currency": order.currency,
            "total": money(order.cents), "date_paid_gmt": wall_time(order.placed) if order.was_paid else None,
            "date_created": wall_time(order.placed, self.zone), "date_created_gmt": wall_time(order.placed),
            "date_modified": wall_time(order.modified, self.zone), "date_modified_gmt": wall_time(order.modified),
            "customer_id": order.account, "billing": order.billing, "created_via": "checkout", "transaction_id": "",
            "customer_ip_address": "" if order.is_anonymised else "192.0.2.7", "meta_data": [], "coupon_lines": [],
            "line_items": [{"name": 'Mug "0.3 l"', "quantity": 1, "price": 8.319328, "image": {"src": self.photo}}],
            "refunds": [{"id": id, "reason": "", "total": f"-{money(cents)}"} for id, cents in order.refunds],
            "payment_url": f"https://shop.example/checkout/order-pay/{order.id}/",
            "_links": {"self": [{"href": f"https://shop.example/wp-json/wc/v3/orders/{order.id}"}]},
        }

    def export(self, kind: str) -> str:
        """Returns the CSV of webtoffee, advanced or analytics, with a part of its columns, and without refunds."""
        listed = (order for order in self.orders.values() if not order.is_trashed and order.status != BASKET)
        rows, text = [self.export_rows(order)[kind] for order in listed], io.StringIO()
        csv.writer(text).writerows([rows[0].keys(), *(row.values() for row in rows)])
        return text.getvalue()

    def export_rows(self, order: Order) -> dict[str, dict[str, object]]:
        billing, total, local_time = order.billing, money(order.cents), wall_time(order.placed, self.zone, " ")
        return {
            # This plugin writes UTC, although the import takes it for the shop's zone.
            "webtoffee": {
                "order_id": order.id, "order_number": order.number, "status": order.status, "order_total": total,
                "order_date": wall_time(order.placed, separator=" "), "order_currency": "EUR",
                "order_key": f"wc_order_k{order.id}", "customer_id": order.account, "billing_email": billing["email"]},
            "advanced": {
                "Order Number": order.number, "Order Status": order.status.capitalize(), "Order Date": local_time[:16],
                "Email (Billing)": billing["email"], "Order Total Amount": total},
            "analytics": {
                "Date": local_time, "Order #": order.number, "N. Revenue (formatted)": f"€{total}",
                "Status": order.status, "Customer": f"{billing['first_name']} {billing['last_name']}",
                "Customer type": "returning", "Product(s)": "1× Mug", "Items sold": 1, "Coupon(s)": "",
                "Net Sales": money(order.cents * 100 // 119), "Attribution": "Unknown"},
        }
