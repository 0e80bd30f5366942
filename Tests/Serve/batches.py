"""Sends batches with odd calls, and small compressed requests that unpack to much."""

import json

from processes import request
from served_shop import TOKEN, Shop, expect


def test_an_odd_call_costs_no_other(shop: Shop) -> None:
    shop.start()
    for odd in {"name": float("nan")}, {"name": "Mug \ud83d"}, None:
        orders = [shop.ledger.new_order() for _ in range(3)]
        body = json.dumps({"batch": [odd, *(order.event for order in orders)], "writeKey": TOKEN})
        expect(request(shop.ports["webhooks"], "/orders/v1/batch", body.encode())[0], 200)
        shop.ledger.acknowledged.update(orders)
    shop.check_totals()


def test_an_array_has_at_most_ten_thousand_objects(shop: Shop) -> None:
    shop.start()
    expect(shop.post([{}] * 10_001), 413)
