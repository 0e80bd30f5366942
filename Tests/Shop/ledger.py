"""The shop's own books: who bought what, and who may be contacted.

They are written from the shop's side and from the manual. Never consult rfmd's source or output to change them."""

import dataclasses
import datetime
import itertools
import statistics
import time

HOUR, DAY = 3_600, 86_400
# The shop lies where it is now about noon, so that a run meets neither midnight nor the quiet hours.
HOURS_EAST = 12 - time.gmtime().tm_hour
ZONE, ZONE_NAME = datetime.timezone(datetime.timedelta(hours=HOURS_EAST)), f"Etc/GMT{-HOURS_EAST:+d}"
MIDNIGHT = int(datetime.datetime.now(ZONE).replace(hour=0, minute=0, second=0).timestamp())


@dataclasses.dataclass
class Order:
    """Times are in seconds, amounts in pence, and the status is Shopify's financial status."""

    number: int
    placed: int
    updated: int
    total: int
    status: str
    refunded: int = 0

    @property
    def days_ago(self) -> int:
        return -((self.placed - MIDNIGHT) // DAY)

    @property
    def kept(self) -> int:
        return self.total - self.refunded if self.status in ("paid", "partially_refunded") else 0


@dataclasses.dataclass(eq=False)
class Person:
    """A guest has a number too, which nobody learns until they register."""

    number: int
    email: str
    registered: bool
    # What they did, for the report of a disagreement.
    story: list[str] = dataclasses.field(default_factory=list)
    orders: list[Order] = dataclasses.field(default_factory=list)
    # What a manager wrote down about their calls.
    notes: list[str] = dataclasses.field(default_factory=list)
    # Shopify's own flag stays on if they opt out elsewhere.
    subscribed_in_shopify: bool = True
    name: tuple[str, str] = ("Zoë", "O'Neill")
    phone: str = ""
    # The searches that must find them and nobody else.
    spellings: list[str] = dataclasses.field(default_factory=list)

    def __str__(self) -> str:
        return f"{self.id} ({', '.join(self.story)})"

    @property
    def id(self) -> str:
        return str(self.number) if self.registered else self.email

    def sales(self, days_ago: int = 0) -> list[Order]:
        """Returns the orders that count, up to the end of that day."""
        return [order for order in self.orders if order.kept and order.days_ago >= days_ago]

    def rhythm(self) -> tuple[int, int | None]:
        """Returns a buyer's silence and usual gap in days. A one-time buyer has no gap."""
        days = sorted({order.days_ago for order in self.sales()})
        gaps = [earlier - later for later, earlier in itertools.pairwise(days[:6])]
        return days[0], statistics.median_high(gaps) if gaps else None


class Ledger:
    knows_tiers = True

    def __init__(self) -> None:
        self.people: list[Person] = []
        self.erased: list[Person] = []
        self.refused_addresses: set[str] = set()
        # The cookies that have not logged in.
        self.visitors: set[str] = set()
        # The playbook and the address of each mail that must go out, once.
        self.mails: set[tuple[str, str]] = set()
        # The discount code that the campaign with variants has for each address.
        self.offers: dict[str, str] = {}
        # The members of each one-off campaign and group. Those with False may have been capped by a win-back.
        self.members: dict[tuple[str, str], dict[Person, bool]] = {}
        # The orders with higher numbers were placed after those campaigns.
        self.last_order_before_campaigns = 0
        # A change to an order left these people silent for 60 days. Their win-back may fall within the run.
        self.possible_mails: set[tuple[str, str]] = set()
        # The addresses of a scene that missed its time. Their mails are not judged.
        self.unjudged: set[str] = set()
        # The type, the customer id and the address of each message that the CRM must get, once.
        self.crm_messages: set[tuple[str, str, str]] = set()
        self.lost_after_days = 90
        # The number of edits and undos that the manager has made.
        self.revisions = 0
        # The orders whose refund rfmd reads before the history is imported.
        self.early_refunds: set[int] = set()

    def note_early_refunds(self) -> None:
        orders = (order for person in self.people + self.erased for order in person.orders)
        self.early_refunds = {order.number for order in orders if order.refunded and order.days_ago}

    def tier(self, person: Person, days_ago: int = 0) -> str:
        """Returns a buyer's tier under the page's rules."""
        sales = person.sales(days_ago)
        recency = min(order.days_ago for order in sales) - days_ago
        if recency >= self.lost_after_days:
            return "lost"
        if sum(order.kept for order in sales) >= 1000_00:
            return "high_value"
        return "potential" if recency < 30 else "ordinary"

    def may_contact(self, person: Person) -> bool:
        return person.email not in self.refused_addresses

    def barred_addresses(self) -> set[str]:
        return self.refused_addresses | {person.email for person in self.erased}

    def buyers(self) -> list[Person]:
        return [person for person in self.people if person.sales()]

    def spends(self) -> dict[str, tuple[int, int]]:
        """Returns what each buyer spent in the earlier 30 days, and in the 30 days up to yesterday."""

        def spend(person: Person, last: int) -> int:
            return sum(order.kept for order in person.sales(last) if order.days_ago < last + 30)

        return {person.id: (spend(person, 31), spend(person, 1)) for person in self.buyers()}

    def sales_and_refunds(self) -> tuple[int, int]:
        """Covers the 30 days up to yesterday. A cancelled order is neither."""
        orders = [order for person in self.people for order in person.orders if 1 <= order.days_ago <= 30]
        sold = [order for order in orders if order.status in ("paid", "partially_refunded", "refunded")]
        return sum(order.total for order in sold), sum(order.total - order.kept for order in sold)

    def figures(self, first: int = 30, last: int = 1) -> dict[str, float]:
        """Returns the cockpit's figures from `first` to `last` days ago."""
        baskets = [[order.kept for order in person.sales(last) if order.days_ago <= first] for person in self.people]
        alive = [each for each in self.people if each.sales(first + 1) and self.tier(each, first + 1) != "lost"]
        return {
            "revenue": sum(map(sum, baskets)) / 100,
            "repeat_rate": sum(len(basket) > 1 for basket in baskets) / sum(map(bool, baskets)),
            "churn_rate": sum(self.tier(person, last) == "lost" for person in alive) / len(alive),
        }
