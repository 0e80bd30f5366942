"""The shop's daily business: random orders and clicks, and one of each kind of opt-out, merge and erasure."""

import contextlib
import time
from collections.abc import Iterator

import shopify
from ledger import DAY, HOUR, Person
from shop import OPT_OUTS, Shop

# Random orders spare this many guests from the exports. The opt-outs and erasures of a whole story need them.
RESERVED_GUESTS = 45


def untouched(people: list[Person], registered: bool) -> list[Person]:
    """Returns the buyers from the exports who have done nothing since."""
    return [person for person in people if person.registered == registered and not person.story and person.sales()]


def add_untouched_guests(shop: Shop, count: int) -> None:
    for _ in range(count):
        shop.buy(guest := shop.guest())
        guest.story.clear()


def orders(shop: Shop, count: int) -> None:
    chance = shop.chance
    for _ in range(count):
        person = chance.choice(shop.ledger.people) if chance.random() < 0.6 else shop.guest()
        if "cast" in person.story:
            continue
        if untouched([person], False) and len(untouched(shop.ledger.people, False)) <= RESERVED_GUESTS:
            continue
        if not person.orders or chance.random() < 0.6:
            shop.buy(person, chance.choice(["paid", "paid", "paid", "pending", "authorized"]))
        order = chance.choice(person.orders)
        if order.status in ("pending", "authorized") and chance.random() < 0.7:
            shop.update(person, order, chance.choice(["paid", "paid", "voided"]))
        elif order.status == "paid" and chance.random() < 0.4:
            shop.update(person, order, chance.choice(["refunded", "partially_refunded"]))
        if chance.random() < 0.3:
            shop.register(person)


def first_payments(shop: Shop) -> None:
    """The customers whose only orders in the exports were pending pay at last."""
    for person in shop.ledger.people:
        if person.registered and not person.story and all(order.status == "pending" for order in person.orders):
            shop.update(person, person.orders[-1], "paid")


def earlier_clicks(shop: Shop, count: int) -> None:
    """The tracker replays its archive."""
    for _ in range(count):
        shop.browse(at=time.time() - shop.chance.uniform(1, 150) * DAY)


def someone(shop: Shop, registered: bool = True) -> Person:
    return shop.chance.choice(untouched(shop.ledger.people, registered))


def clicks(shop: Shop, count: int) -> None:
    for _ in range(count):
        shop.browse(shop.chance.choice(["Product Viewed", "Product Added"]), time.time() - HOUR + 1)
    for _ in range(count // 20):
        person = someone(shop)
        shop.log_in(person, shop.browse())
        shop.track(person, "Product Viewed")
        order = shop.buy(person)
        shop.track(person, "Order Completed", order_id=shopify.name(order), total=order.total / 100, currency="GBP")


def opt_outs(shop: Shop) -> None:
    for opt_out in OPT_OUTS:
        opt_out(shop, someone(shop, registered=False))
        opt_out(shop, person := someone(shop))
        # None of these is a new grant.
        shop.log_in(person, shop.browse())
        shop.register(person)
        shop.buy(person)
    shop.unsubscribe_by_address(unknown := shop.guest())
    shop.buy(shop.register(unknown))
    partner, person = shop.guest(), shop.register(shop.guest())
    partner.email = person.email
    partner.story.append("shares an address")
    shop.buy(person)
    shop.buy(shop.register(partner))
    shop.unsubscribe_by_address(person)
    shop.opt_out_in_shopify(person := someone(shop))
    shop.opt_in(person)
    shop.buy(person)


def merges_and_erasures(shop: Shop) -> None:
    shop.register(someone(shop, registered=False))
    duplicate, kept, first, second = (shop.register(shop.guest()) for _ in range(4))
    for person in duplicate, kept, first, second:
        shop.buy(person)
    shop.merge(duplicate, kept)
    shop.redact(someone(shop))
    shop.redact(someone(shop, registered=False))
    shop.delete_in_segment(someone(shop))
    first.story.append("shares a browser")
    # Only an account that has already ordered is safe from a link, and a spool keeps no order among topics.
    shop.webhooks.await_forwarding()
    shop.webhooks.segment("alias", previousId=first.id, userId=second.id)


@contextlib.contextmanager
def no_webhooks(shop: Shop) -> Iterator[None]:
    """Only the next export reports what happens meanwhile."""
    subscribed, shop.webhooks.subscribed = shop.webhooks.subscribed, set()
    yield
    shop.webhooks.subscribed = subscribed


def lost_orders(shop: Shop) -> int:
    """Returns their number."""
    kinds = (True, False)
    with no_webhooks(shop):
        for registered in kinds:
            shop.buy(someone(shop, registered=registered))
    return len(kinds)


def lost_webhooks(shop: Shop) -> None:
    lost_orders(shop)
    with no_webhooks(shop):
        shop.opt_out_in_shopify(someone(shop))
