"""Sends batches with odd calls, and small compressed requests that unpack to much."""

import base64
import gzip
import json
import time

from processes import request
from served_shop import TOKEN, Shop, expect

PUBLIC_KEY = "public-key-0123456789"
PADDING = 200_000


def test_an_odd_call_costs_no_other(shop: Shop) -> None:
    shop.start()
    for odd in {"name": float("nan")}, {"name": "Mug \ud83d"}, None:
        orders = [shop.ledger.new_order() for _ in range(3)]
        body = json.dumps({"batch": [odd, *(order.event for order in orders)], "writeKey": TOKEN})
        expect(request(shop.ports["webhooks"], "/orders/v1/batch", body.encode())[0], 200)
        shop.ledger.acknowledged.update(orders)
    shop.check_totals()


def test_a_highly_compressed_array_has_at_most_ten_thousand_objects(shop: Shop) -> None:
    shop.start()
    objects = [{}] * 10_001
    expect(post_compressed(shop, "/orders", json.dumps(objects), Authorization=f"Bearer {TOKEN}"), 413)
    expect(shop.post(objects), 200)


def test_a_long_array_of_real_events_may_be_compressed(shop: Shop) -> None:
    shop.start()
    click = {"type": "click", "occurred_at": "2026-01-01T00:00:00Z"}
    clicks = [click | {"event_id": f"e{number}", "customer_id": f"c{number % 997}"} for number in range(10_001)]
    expect(post_compressed(shop, "/orders", json.dumps(clicks), Authorization=f"Bearer {TOKEN}"), 200)


def post_compressed(shop: Shop, path: str, text: str, **headers: str) -> int:
    body = gzip.compress(text.encode())
    return request(shop.ports["webhooks"], path, body, headers | {"Content-Encoding": "gzip"})[0]


def expect_one_a_second(shop: Shop, path: str, text: str, status: int) -> None:
    began = time.monotonic()
    unpacked = [found for _ in range(30) if (found := post_compressed(shop, path, text)) != 429]
    assert set(unpacked) <= {status} and len(unpacked) <= 2 + time.monotonic() - began, unpacked


def test_strangers_are_throttled_and_the_shop_is_not(shop: Shop) -> None:
    shop.start()

    def sell(size: int, **headers: str) -> int:
        order = shop.ledger.new_order()
        text = json.dumps({"batch": [order.event], "writeKey": TOKEN}).ljust(size)
        if (status := post_compressed(shop, "/orders", text, **headers)) == 200:
            shop.ledger.acknowledged.add(order)
        return status

    expect([sell(PADDING) for _ in range(3)], [200] * 3)
    expect_one_a_second(shop, "/orders", " " * PADDING, 401)
    expect(sell(0), 200)
    for proof in f"Bearer {TOKEN}", "Basic " + base64.b64encode(f"{TOKEN}:".encode()).decode():
        expect(sell(PADDING, Authorization=proof), 200)
    shop.wait_for("the pause to end", lambda: sell(PADDING) == 200)
    shop.check_totals()


def test_a_public_key_is_throttled(shop: Shop) -> None:
    public = shop.route | {"path": "/app", "only": "clicks", "secrets": [shop.secret("public", PUBLIC_KEY)]}
    shop.start(receive=shop.settings["receive"] | {"routes": [shop.route, public]})
    for calls, size in (1, PADDING), (100, 0):
        text = json.dumps({"batch": [{}] * calls, "writeKey": PUBLIC_KEY}).ljust(size)
        expect_one_a_second(shop, "/app", text, 200)
