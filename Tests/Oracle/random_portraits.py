"""Random workloads for portraits and tags. One seed gives the rules and the events."""
from random import Random

from business_days import DAY, days_of, to_datetime
from events import instant
from oracle import stamp
from portrait_values import FALSE, TRUE
from random_events import dump, number
from random_holds import UncountedOrders
from random_portrait_rules import ATTRIBUTES, BIRTH_YEAR, DIMENSIONS, REGIONS, add_rare_cases, configuration

HOUR = 3_600_000
# Every contact contains this word, and nothing else does.
CONTACT_MARK = "confidential"
TOO_LONG = "界" * 85 + "x"
PLACEHOLDERS = {"text": ["[deleted]"], "date": ["1900-01-01", "1970/1/1"], "contact": ["[redacted]", "000-000"]}
UNUSABLE = {
    "text": [TOO_LONG, ["华东"], {"name": "华东"}],
    "contact": [CONTACT_MARK * 30, [CONTACT_MARK], {"home": CONTACT_MARK}],
    "date": ["2001-02-29", "1899-12-31", "2200-01-01", "1980-13-01", "17/05/1980", "soon", True],
    "number": ["many", "1000000000000", number("-1000000000000"), True, [100]],
    "flag": ["maybe", 2, {}],
    "consent": ["perhaps", 2, [True]],
}


class PortraitWorkload:
    """Has the attributes of `Workload`. New customers keep arriving, because some rules concern only their first
    events."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        # The workload begins in autumn. The February that follows has 29 days for one seed in four.
        self.start = self.clock = instant(f"{2020 + seed % 4}-09-01T00:00:00Z") + random.randrange(60 * DAY)
        self.given = configuration(random, seed, self.start)
        add_rare_cases(self.given)
        self.days = days_of(self.given["zone"])
        self.uncounted = UncountedOrders(random)
        self.sent, self.lines, self.count = {"c0": []}, [], 0
        scenes = ([self._purchase] * 5 + [self._repeat] * 6 + [self._update] * 2 + [self._refund] * 2
                  + [self._click] * 3 + [self._profiles] * 4 + [self._uncounted] * 2 + [self._resync, self._rejected]
                  + [self._dead_card])
        for step in range(155):
            self._tick()
            if random.random() < 0.06:
                self.customer = f"c{len(self.sent)}"
                self.sent[self.customer] = []
                random.choice([self._profiles, self._profiles, self._resync, self._purchase])()
            else:
                self.customer = random.choice(["c0", *list(self.sent)[-3:]])
                random.choice(scenes)()
            if step == 120:
                # This silence lets the first orders be rolled up.
                self.clock += random.choice([0, 250 * DAY])
        self.until = [stamp(self.clock + random.choice([0, 100 * DAY]))]

    def _tick(self):
        self.clock += self.random.choice([0, 1, HOUR, 5 * HOUR, 13 * HOUR, DAY, 2 * DAY, 6 * DAY])
        if self.random.random() < 0.25:
            midnight = self.days.begins(self.days.day(self.clock) + 1)
            self.clock = max(self.clock, midnight + self.random.choice([-2 * HOUR - 1, -2 * HOUR, -1, 0, 12 * HOUR]))

    def _send(self, fields, is_backfill=None):
        self.count += 1
        record = {"event_id": f"e{self.count}", "customer_id": self.customer, "occurred_at": stamp(self.clock),
                  **fields}
        record["imported"] = self.random.random() < 0.12 if is_backfill is None else is_backfill
        if "attributes" not in record and self.random.random() < 0.4:
            record["attributes"] = self._attributes(0.25)
        self.lines.append(dump(record, self.random.random() < 0.5).encode() + b"\n")
        return record

    def _remember(self, fields):
        self.sent[self.customer].append(self._send(fields))

    def _earlier(self, *kinds):
        """Returns one of the customer's records of these kinds, usually a recent one, or None."""
        records = [record for record in self.sent[self.customer] if record["type"] in kinds]
        return self.random.choice(records[-4:] if self.random.random() < 0.85 else records) if records else None

    def _late(self):
        return stamp(self.clock - self.random.choice([0, 0, 0, 0, HOUR, 2 * DAY, 25 * DAY, 100 * DAY]))

    def _order_fields(self):
        return {"amount": self.random.choice(["20", "59.50", "90", "140"]), **self._dimensions()}

    def _purchase(self):
        self._remember({"type": "purchase", "order_id": f"o{self.count}", "occurred_at": self._late(),
                        **self._order_fields()})

    def _repeat(self):
        """Sends an event again with other values. With a new event id, a purchase may be a further line."""
        earlier = self._earlier("purchase", "order", "refund", "click")
        if earlier is None:
            return self._purchase()
        fields = {key: value for key, value in earlier.items() if key not in DIMENSIONS and key != "attributes"}
        if earlier["type"] == "purchase" and self.random.random() < 0.5:
            del fields["event_id"], fields["occurred_at"]
        self._send({**fields, **self._dimensions(), "attributes": self._attributes(0.3)})

    def _update(self):
        order = self._earlier("purchase", "order")
        if order is None:
            return self._purchase()
        time = instant(order["occurred_at"]) - self.random.choice([0, 0, 0, 3 * HOUR])
        for age in self.random.sample([0, 0, HOUR, DAY], self.random.choice([1, 2])):
            self._remember({"type": "order", "order_id": order["order_id"], "occurred_at": stamp(time),
                            "status": self.random.choice(["counts"] * 4 + ["gone"]),
                            "updated_at": stamp(self.clock - age), **self._order_fields()})

    def _refund(self):
        order = self._earlier("purchase", "order")
        order_id = order["order_id"] if order else "unmatched"
        self._remember({"type": "refund", "order_id": order_id, **self.random.choice([{}, {}, {"amount": "20"}])})
        if self.random.random() < 0.35:
            self.clock += HOUR
            self._remember({"type": "purchase", "order_id": order_id, **self._order_fields()})

    def _click(self):
        action = self.random.choice(["view", "view", "cart", "cart", "CART", "View", "share", None])
        fields = {"type": "click", "event_id": f"k{self.count}", "action": action, "occurred_at": self._late()}
        for _ in range(self.random.choice([1, 1, 2])):
            self._remember(fields)

    def _uncounted(self):
        self._send({**self.uncounted.step(self.customer, self.clock), **self._dimensions()})

    def _dead_card(self):
        """Sends unpaid orders in a row, which would chain their holds."""
        for pause in (0, 2 * DAY, self.random.choice([DAY, 9 * DAY])):
            self.clock += pause
            self._send({"type": "order", "status": self.random.choice(["pending", "gone"]),
                        "order_id": f"o{self.count}", "amount": "20"})

    def _profiles(self):
        """Sends a few updates in any order. Some have the same time."""
        for age in self.random.sample([0, 0, 0, 1, 2 * DAY, 25 * DAY], self.random.randint(1, 3)):
            self._send({"type": "profile", "occurred_at": stamp(self.clock - age), "attributes": self._attributes(0.5)})

    def _resync(self):
        """Sends an opt-out and the later grants or blanks that must not overturn it, in any order."""
        name, earlier = self.random.choice(["marketing", "sms"]), stamp(self.clock - DAY)
        records = [({"type": "profile", "occurred_at": earlier, "attributes": {name: "unsubscribed"}}, None),
                   ({"type": "profile", "occurred_at": earlier, "attributes": {name: True}}, False),
                   ({"type": "profile", "attributes": {name: self.random.choice(["yes", "yes", None])}}, True),
                   ({"type": "profile", "attributes": {name: "implied"}}, False),
                   ({"type": "click", "attributes": {name: "granted"}}, False)]
        for fields, is_backfill in self.random.sample(records, self.random.choice([3, 4])):
            self._send(fields, is_backfill)

    def _rejected(self):
        fault = self.random.choice([{"type": "profile", "occurred_at": "soon"}, {"type": "profile", "customer_id": ""},
                                    {"type": "purchase", "amount": "-1"}])
        self._send({**fault, "attributes": self._attributes(1)})

    def _attributes(self, share):
        kinds = {**ATTRIBUTES, "undeclared": "text"}
        return {name: self._attribute(name, kind) for name, kind in kinds.items() if self.random.random() < share}

    def _attribute(self, name, kind):
        random, choice = self.random, self.random.random()
        if choice < 0.12:
            return random.choice([None, None, "", *PLACEHOLDERS.get(kind, [])])
        if choice < 0.24:
            return random.choice(UNUSABLE[kind])
        if kind == "text":
            return self._spelled(random.choice(REGIONS))
        if kind == "contact":
            return f"{CONTACT_MARK}.{random.choice('aaAbc')}@example.com"
        if kind == "consent" and choice < 0.45:
            return random.choice(["pending", "Pending", "confirmed"])
        if kind == "date":
            return self._date(name)
        if kind == "number":
            digits = random.choice(["100", "100.0000005", "100.0000015", "100.0000025", "99.9999995", "85", "120", "-5",
                                    "-5.5", "0", "999999999999.5"])
            return random.choice([digits, number(digits)])
        is_true = random.random() < 0.65
        word = random.choice(sorted(TRUE if is_true else FALSE))
        return random.choice([word, word, word.upper(), word.title(), is_true, int(is_true)])

    def _date(self, name):
        random = self.random
        if name == "born":
            year, month, day = random.choice([(BIRTH_YEAR, 2, 29)] * 4 + [(BIRTH_YEAR, 2, 28), (BIRTH_YEAR, 3, 1),
                                             (BIRTH_YEAR - 1, 12, 31), (BIRTH_YEAR, 4, 4), (1900, 5, 17)])
        else:
            time = random.choice([self.start, self.start + 200 * DAY, self.clock + 5 * DAY, self.clock - 360 * DAY])
            year, month, day = to_datetime(time).timetuple()[:3]
        return random.choice(["{}-{:02}-{:02}", "{}/{}/{}", "{}.{}.{}", "{}{:02}{:02}", "{}/{}/{} 08:00",
                              "{}-{:02}-{:02}T23:30:00-08:00"]).format(year, month, day)

    def _dimensions(self):
        return {name: self._dimension(values) for name, values in DIMENSIONS.items() if self.random.random() < 0.6}

    def _dimension(self, values):
        random = self.random
        items = [self._spelled(random.choice(values)) if random.random() < 0.85
                 else random.choice([None, "", TOO_LONG, {"id": 1}]) for _ in range(3)]
        return items[0] if random.random() < 0.5 else items[:random.choice([0, 1, 2, 2, 3])]

    def _spelled(self, text):
        """Returns one of the JSON values that mean this text."""
        literal = True if text == "true" else int(text) if text.isdigit() else text
        return self.random.choice([text, literal, literal, f" {text}\t"])
