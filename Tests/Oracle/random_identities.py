"""Random workloads of links, merges, moved orders and erasures. One seed gives the configuration and the events."""
import json
from random import Random

from business_days import DAY
from events import instant
from oracle import stamp
from playbook import HOUR
from random_portraits import CONTACT_MARK

PLACEHOLDER = "deleted@site.invalid"
STAFF = "c*7"
# This region keeps a customer out of playbooks. The spellings of an address share their entries in the ledger, and what
# a new one finds there depends on when rfmd fires the timers of the others.
RESPELLED = "elsewhere"
PORTRAITS = {"attributes": {"region": "text", "marketing": "consent", "email": "contact"}, "dimensions": ["category"],
             "actions": ["cart"]}


def ladder(name: str, rules: dict[str, str], last: str, **settings: str) -> dict:
    return {"name": name, "rungs": [*({"name": rung, "when": rule} for rung, rule in rules.items()), {"name": last}],
            **settings}


def warning(name: str, rule: str, **settings: object) -> dict:
    return {"name": name, "severity": "low", "when": rule, **settings}


def rules_with_memory(random: Random) -> dict:
    return {
        "zone": random.choice(["UTC", "Europe/Berlin"]), "backfill": True,
        "ladders": [ladder("pace", {"eager": "since_order < 3d", "awake": "idle < 5d"}, "away", grace="4d")],
        "warnings": [warning("slipping", "idle > 30h", cooldown=random.choice(["1ms", "20d"])),
                     warning("overdue", "since_order > 2d", cooldown="6d", once_per_silence=random.random() < 0.5)],
        "tags": [{"name": "east", "when": 'customer.region == "east"'},
                 {"name": "likes_tea", "when": 'top(category, 30d) == "tea"'},
                 {"name": "in_cart", "when": 'clicks(7d, "cart") >= 2'}],
        "playbooks": [playbook | {"when": f'!(customer.region == "{RESPELLED}")'} for playbook in (
            {"name": "win_back", "trigger": {"warning": "overdue"}, "again": "9d", "expires": "20d", "holdout": "20%"},
            {"name": "welcome", "trigger": {"ladder": "lifecycle", "to": ["new", "active"]}, "wait": "3d"},
            {"name": "tea", "trigger": {"tag": "likes_tea"}, "again": "2d", "expires": "20d"})],
        "contact": {"at_most": {"times": 2, "in": "14d"}}}


def rules_without_memory() -> dict:
    """These read no time, so shards with different clocks agree with a replay. The rungs show the attributes."""
    return {
        "ladders": [
            ladder("tier", {"gold": "spend_total >= 300", "silver": "orders_total >= 2"}, "plain"),
            ladder("lifecycle", {"east": 'customer.region == "east"', "west": 'customer.region == "west"'}, "nowhere"),
            ladder("reach", {"refused": "customer.marketing == false", "granted": "customer.marketing"}, "unasked")],
        "playbooks": []}


class IdentityWorkload:
    """Each person has an account, an address and a cookie, and people sometimes use each other's weaker ids.

    `for_daemon` leaves out what may depend on how long a merge takes: rules with memory, grants that overturn a
    refusal, and anonymous addresses for an account that has none. Without `merges` there are only plain events, which
    checks the workload against a release without them. `timestamps` has the clock at each line."""

    def __init__(self, seed: int, steps: int, for_daemon: bool = False, merges: bool = True) -> None:
        self.random = random = Random(seed)
        self.for_daemon, self.longest_pause = for_daemon, 200 * DAY // steps
        self.given = {"currency": "EUR", "rates": {"USD": "0.9"}, **PORTRAITS, "campaigns": {},
                      **(rules_without_memory() if for_daemon else rules_with_memory(random))}
        self.clock = instant("2023-02-01T00:00:00Z")
        self.lines: list[bytes] = []
        self.timestamps: list[int] = []
        self.purchases: list[dict] = []
        self.orders: list[dict] = []
        scenes = [self._purchase] * 6 + [self._click] * 3 + [self._profile, self._refund, self._repeat] * 2
        scenes += [self._order, self._unpaid] * 2
        if merges:
            self.given |= {"identity": {"max_ids": 5, "ignore": ["*.invalid"]}, "erasure": {"within": "30d"}}
            scenes += [self._link] * 4 + [self._merge, self._move] * 2 + [self._erase]
            scenes += [self._unsubscribe, self._give_address, self._browse] * 2 + [self._by_address, self._fail]
            scenes += [self._change_address, self._share_browser]
            self.given["identity"] |= {"staff": [STAFF], "max_addresses": random.choice([1, 2]),
                                       "link_accounts": seed % 3 != 0}
            if seed % 2 and not for_daemon:
                self.given["visitors"] = {"keep": random.choice(["36h", "4d"])}
        self.has_identity = merges
        for step in range(steps):
            self.newest = step // 15
            self.clock += random.randrange(1, self.longest_pause)
            random.choice(scenes)()
        self.until = [stamp(self.clock + random.choice([0, 20 * DAY]))]

    def _person(self) -> int:
        return max(0, self.newest - self.random.choice([0, 0, 1, 1, 2, 3]))

    @staticmethod
    def _ids(person: int) -> list[str]:
        return [f"c{person}", f"客{person}@long-address.example", f"k{person}"]

    def _anyone(self) -> str:
        return self.random.choice(self._ids(self._person()))

    def _late(self) -> str:
        return stamp(self.clock - self.random.choice([0, 0, 0, 0, HOUR, 3 * DAY, 12 * DAY]))

    def _send(self, fields: dict) -> dict:
        record = {"event_id": f"e{len(self.lines)}", "customer_id": self._anyone(), "occurred_at": stamp(self.clock),
                  "imported": not self.for_daemon and self.random.random() < 0.08, **fields}
        record = {key: value for key, value in record.items() if value is not None}
        self.lines.append(json.dumps(record, ensure_ascii=False).encode() + b"\n")
        self.timestamps.append(self.clock)
        return record

    def _advance_clock(self) -> None:
        """Brings rfmd's clock to the workload's, so that it does not matter whether the next record moves it."""
        self._send({"type": "click", "customer_id": "bystander"})

    def _attributes(self, is_profile: bool = False) -> dict:
        consents = [False] if is_profile and self.for_daemon else [True, True, False] if is_profile else [True]
        values = {"region": self.random.choice(["east", "west"]), "marketing": self.random.choice(consents),
                  "email": f"{CONTACT_MARK}{len(self.lines)}@example.com"}
        return {name: value for name, value in values.items() if self.random.random() < 0.4}

    def _sale(self) -> dict:
        return {"amount": self.random.choice(["20", "59.50", "140"]), "category": self.random.choice(["tea", "mug"]),
                "currency": self.random.choice(["EUR", "EUR", "USD"]), "occurred_at": self._late()}

    def _purchase(self, **fields: object) -> None:
        record = self._send({"type": "purchase", "order_id": f"p{len(self.lines)}", **self._sale(),
                             "attributes": self._attributes(), **fields})
        self.purchases.append(record)

    def _click(self, **fields: object) -> None:
        self._send({"type": "click", "action": "cart", "occurred_at": self._late(), **fields})

    def _profile(self, **fields: object) -> None:
        self._send({"type": "profile", "occurred_at": self._late(), "attributes": self._attributes(True), **fields})

    def _sibling(self, name: str) -> str:
        """Returns one of the ids of the same person."""
        return self.random.choice(self._ids(int("".join(filter(str.isdigit, name)))))

    def _repeat(self) -> None:
        if self.purchases:
            record = self.random.choice(self.purchases[-5:])
            self._send({**record, "customer_id": self._sibling(record["customer_id"]), "also": None,
                        "attributes": None})

    def _visit(self, name: str, fields: dict) -> None:
        """Sends a click first, because `idle` is not defined for a merged customer who has shown no sign of life."""
        self._send({"type": "click", "customer_id": name})
        self._send({"customer_id": name, **fields})

    def _refund(self) -> None:
        if sales := self.purchases[-4:] + self.orders[-2:]:
            sale = self.random.choice(sales)
            fields = {"type": "refund", "event_id": f"r{len(self.lines)}", "order_id": sale["order_id"],
                      "amount": self.random.choice([None, "7.25", "20"]), "currency": sale["currency"]}
            for _ in range(self.random.choice([1, 1, 2])):
                self._visit(self._sibling(sale["customer_id"]), fields)

    def _unpaid(self) -> None:
        self._visit(self._anyone(), {"type": "order", "status": "pending", "order_id": f"u{len(self.lines)}",
                                     "amount": "20", "also": [self._anyone()] if self.has_identity else None})

    def _order(self) -> None:
        is_undated = self.has_identity and self.random.random() < 0.3
        if is_undated:
            self._advance_clock()
        order = self._send({"type": "order", "status": "counts", "order_id": f"o{len(self.lines)}",
                            "updated_at": None if is_undated else stamp(self.clock), **self._sale()})
        self.orders.append({**order, "updated_at": stamp(self.clock)})

    def _move(self) -> None:
        if not self.orders:
            return self._order()
        order = self.random.choice(self.orders[-3:])
        self._advance_clock()
        updated_at = self.random.choice([stamp(self.clock), None] * 2 + [stamp(instant(order["updated_at"]) - 1)])
        name = self.random.choice([self._anyone(), self._sibling(order["customer_id"])])
        self._send({**order, "event_id": f"e{len(self.lines)}", "customer_id": name, "updated_at": updated_at,
                    "status": self.random.choice(["counts"] * 5 + ["gone"]),
                    "returned": [None, "0", "5", "12"][len(self.lines) % 4]})

    def _link(self) -> None:
        strength = self.random.choice([0, 0, 1])
        name, *weaker = self._ids(self._person())[strength:]
        if self.random.random() < 0.3:
            weaker = [self.random.choice([PLACEHOLDER, *self._ids(self._person())[strength + 1:]])]
        self._advance_clock()
        send = self.random.choice([self._purchase, self._purchase, self._click, self._profile])
        send(customer_id=name, also=self.random.choice([weaker, weaker[:1], weaker[-1:]]))

    def _address(self) -> str:
        address = self._ids(self._person())[1]
        return self.random.choice([address, address, address.upper(), f"mailto:{address}", f"Ann <{address}>"])

    def _unsubscribe(self) -> None:
        name = self.random.choice([self._anyone(), self._address()])
        self._advance_clock()
        if self.random.random() < 0.7:
            self._send({"type": "feedback", "feedback": "unsubscribed", "customer_id": name,
                        "occurred_at": self._late(), "anonymous": name.startswith("k")})
        else:
            self._send({"type": "order", "status": "pending", "order_id": f"u{len(self.lines)}", "customer_id": name,
                        "attributes": {"marketing": False}})

    def _give_address(self) -> None:
        email = self.random.choice([self._address()] * 5 + ["noemail@shop.example"])
        name, send = self._anyone(), self.random.choice([self._purchase, self._profile, self._click])
        self._advance_clock()
        send(customer_id=name, anonymous=name.startswith("k") and not self.for_daemon,
             attributes={**self._attributes(True), "email": email})

    def _consent(self, addresses: list[str]) -> dict:
        """Returns attributes with one of these addresses, or a statement, or both."""
        address = self.random.choice(addresses)
        values = {"email": self.random.choice([address, address, address.replace("@shop", "@SHOP")]),
                  "marketing": self.random.choice(["implied", "implied", "pending", "confirmed",
                                                   "implied" if self.for_daemon else True])}
        return {name: values[name] for name in self.random.choice([["email"], ["marketing"], *[list(values)] * 4])}

    def _change_address(self) -> None:
        name = self._ids(self._person())[0]
        addresses = [f"{CONTACT_MARK}.{name}.{end}@shop.example" for end in "ab"]
        for _ in range(4):
            self.clock += HOUR
            self._advance_clock()
            send = self.random.choice([self._purchase, self._profile])
            send(customer_id=name, attributes=self._consent(addresses))

    def _share_browser(self) -> None:
        """The account's owner or a stranger signs up in a browser, before and after the owner logs in there."""
        name, cookie = self._ids(self._person())[0], f"b{len(self.lines)}"
        addresses = [f"{CONTACT_MARK}.{name}.a@shop.example", f"{CONTACT_MARK}.{cookie}@shop.example"]
        self._advance_clock()
        if self.for_daemon or self.random.random() < 0.7:
            self._profile(customer_id=name, attributes={"email": addresses[0]})
        for step in self.random.sample(["call", "call", "login"], 3):
            self.clock += HOUR
            self._advance_clock()
            if step == "login":
                self._click(customer_id=name, also=[cookie])
                continue
            # Which address a grant without one gets at the link may depend on how long other merges take.
            attributes = {"email": addresses[1]} if self.for_daemon else {}
            attributes |= self._consent(addresses)
            if self.random.random() < 0.15:
                attributes["marketing"] = False
            self._click(customer_id=cookie, anonymous=True)
            send = self.random.choice([self._profile, self._profile, self._purchase])
            send(customer_id=cookie, anonymous=True, attributes=attributes)
        if not self.for_daemon:
            self._purchase(customer_id=cookie, anonymous=True, also=[f"{cookie}@guest.example"], attributes={})

    def _by_address(self) -> None:
        self._advance_clock()
        if self.random.random() < 0.3:
            self._purchase(customer_id=self._address(), attributes={"region": RESPELLED})
        else:
            self._profile(customer_id=self._address(), attributes={"marketing": not self.for_daemon})

    def _browse(self) -> None:
        """Uses a cookie that no other scene knows, so that it is still a visitor when it logs in, buys or returns."""
        account, _, cookie = self._ids(self._person())
        cookie += self.random.choice("ab")
        self._advance_clock()
        if self.random.random() < 0.75:
            for send in self.random.sample([self._click, self._click, self._profile], 2):
                send(customer_id=cookie, anonymous=True)
        if self.random.random() < 0.15:
            address = f"{cookie}@newsletter.example"
            self._profile(customer_id=cookie, anonymous=True, attributes={"email": address})
            self._send({"type": "feedback", "feedback": "unsubscribed", "customer_id": address})
        ending = self.random.random()
        if ending < 0.4:
            self._click(customer_id=account, also=[cookie])
        elif ending < 0.5:
            self._purchase(customer_id=cookie, anonymous=True)

    def _fail(self) -> None:
        self._send({"type": "order", "status": "gone", "order_id": f"f{len(self.lines)}",
                    "updated_at": stamp(self.clock), **self._sale()})

    def _merge(self) -> None:
        old, time = self._anyone(), self.random.choice([None, self._late()])
        self._advance_clock()
        self._send({"type": "merge", "customer_id": old, "occurred_at": time,
                    "into": self.random.choice([self._anyone(), self._sibling(old)])})
        if time not in (None, stamp(self.clock)):
            # A late merge can erase.
            self.orders.clear()

    def _erase(self) -> None:
        """Forgets the orders too, because it is open who gets a later update of an erased person's order."""
        self._advance_clock()
        name = self.random.choice([self._anyone(), self._anyone(), self._address()])
        self._send({"type": "erase", "person": self.random.random() < 0.6, "customer_id": name,
                    "also": self.random.choice([None, [self._anyone()]]),
                    "occurred_at": self.random.choice([None, self._late()])})
        if self.random.random() < 0.15:
            self._send({"type": "merge", "into": name})
        self.orders.clear()
