"""Random workloads for playbooks and feedback. One seed gives the configuration and the events."""
from itertools import count
from random import Random

from business_days import DAY, days_of, to_datetime
from events import instant
from oracle import stamp
from playbook import HOUR, bucket
from playbook_oracle import FEEDBACK_KINDS, PlaybookOracle
from random_holds import UncountedOrders
from random_portrait_rules import DIMENSIONS, PortraitRuleMaker, configuration
from random_portraits import PortraitWorkload

# Some of these begin or end in the hour that a change of the clocks skips or repeats.
QUIET_HOURS = ["21:00-09:00", "18:00-02:30", "12:00-03:00", "00:00-08:00", "02:15-01:00", "23:30-22:00"]
HOLDOUTS = {"20%": 2000, "50%": 5000, "12.34%": 1234}
SHARED_SALT = "春 sale"


def add_triggers(random, given):
    """Adds rules that change often. The random rules of a portrait workload may never change."""
    pace = {"name": "pace", "rungs": [
        {"name": "eager", "when": "since_order < 2d && orders(90d) >= 2"}, {"name": "awake", "when": "idle < 30h"},
        {"name": "resting", "when": "idle < 6d"}, {"name": "away", "lost": True}]}
    if random.random() < 0.5:
        pace["grace"] = random.choice(["5h", "36h"])
    given["ladders"].append(pace)
    given["warnings"].append({"name": "silent", "severity": "low", "when": "idle > 20h", "cooldown": "1ms"})
    given["tags"] = given["tags"][:3] + [{"name": "in_cart", "when": 'since("cart") < 4d'},
                                         {"name": "left_cart", "when": 'since_order > since("cart")'},
                                         {"name": "drifting", "when": 'pace in ["resting", "away"]'}]


def ladder_trigger(random, ladder, keys):
    names = [rung["name"] for rung in ladder["rungs"]]
    random.shuffle(names)
    cut = random.randint(1, len(names) - 1)
    lists = {"from": names[:cut], "to": names[cut:]}
    return {"ladder": ladder["name"], **{key: lists[key] if len(lists[key]) > 1 else lists[key][0] for key in keys}}


def triggers(random, given):
    forms = [["from"], ["to"], ["from", "to"]]
    return [{"warning": "silent"}, {"warning": random.choice(given["warnings"])["name"]},
            {"tag": "in_cart"}, {"tag": "drifting"}, {"tag": "left_cart"},
            {"tag": random.choice(given["tags"])["name"]},
            *(ladder_trigger(random, given["ladders"][-1], keys) for keys in forms),
            *(ladder_trigger(random, ladder, random.choice(forms)) for ladder in given["ladders"][:2])]


def some(random, choices):
    """`choices` maps a key to its probability and its values."""
    return {key: random.choice(values) for key, (share, values) in choices.items() if random.random() < share}


def playbook(random, name, trigger, maker):
    result = {"name": name, "trigger": trigger, **some(random, {
        "wait": (0.6, ["1ms", "90m", "5h", "1d", "3d"]),
        "when": (0.35, ["spend_total >= 200", "orders(45d) < 3", maker.rule(0), maker.rule(1)]),
        "again": (0.85, ["1h", "1d", "2d", "7d", "60d"]),
        "expires": (0.8, ["1m", "1h", "12h", "10d", "40d"]),
        "on_order": (0.3, ["end", "continue"]),
        "holdout": (0.7, list(HOLDOUTS)),
        # Playbooks with the same salt have the same offsets, so they compete for the cap at the same instant.
        "salt": (0.5, [SHARED_SALT]),
        "favourite": (0.6, list(DIMENSIONS)),
        "consent": (0.3, ["marketing", "sms"]),
        "measure": (0.5, [{"for": "36h"}, {"for": "14d"}])})}
    parameters = (0.5, [{"code": "BACK10"}, {"text": '你好 "friend"', "size": "10"}])
    if random.random() < 0.4:
        return result | some(random, {"with": parameters})
    arms = [{"name": f"arm_{number}", **some(random, {"weight": (0.6, [1, 2, 7]), "with": parameters})}
            for number in range(random.randint(1, 3))]
    return result | {"arms": arms}


def add_one_offs(random: Random, given: dict, start: int) -> None:
    given["tags"].append({"name": "segment", "when": 'warned("silent") && !tagged("in_cart")'})
    for number, rule in enumerate(['tagged("segment")', 'warned("silent") || recency < 3', 'pace != "away"']):
        trigger = {"once": stamp(start + random.randrange(120 * DAY))}
        options = some(random, {"wait": (0.3, ["1d"]), "holdout": (0.7, list(HOLDOUTS)), "on_order": (0.3, ["end"])})
        given["playbooks"].append({"name": f"once-{number}", "trigger": trigger, "when": rule, **options})


def playbook_configuration(random, seed, start):
    given = configuration(random, seed, start)
    if given["route"] == "debezium":
        given.update(route="intake", same_order="ignore")
        del given["click_dedup"]
    add_triggers(random, given)
    maker = PortraitRuleMaker(random, start)
    maker.ladders.update({ladder["name"]: [rung["name"] for rung in ladder["rungs"]] for ladder in given["ladders"]})
    given["playbooks"] = [playbook(random, f"play_{number}", trigger, maker)
                          for number, trigger in enumerate(triggers(random, given))]
    random.shuffle(given["playbooks"])
    given["contact"] = some(random, {
        "at_most": (0.7, [{"times": 1, "in": "1d"}, {"times": 2, "in": "3d"}, {"times": 5, "in": "7d"}]),
        "quiet": (0.8, QUIET_HOURS), "consent": (0.4, ["marketing", "sms"]), "requires_consent": (0.3, [True])})
    given["campaigns"] = {"feedback": seed % 5 != 0}
    add_one_offs(Random(seed), given, start)
    return given


def customer_with(purpose, wanted):
    """Returns an id that has exactly this bucket under the shared salt."""
    return next(name for number in count() if bucket(purpose, SHARED_SALT, name := f"客{number}") == wanted)


class PlaybookWorkload(PortraitWorkload):
    """Spans more than 400 days, and lets several customers act shortly before each change of the clocks."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.start = self.clock = instant(f"{2020 + seed % 4}-08-15T00:00:00Z") + random.randrange(14 * DAY)
        self.given = playbook_configuration(random, seed, self.start)
        self.days, self.uncounted = days_of(self.given["zone"]), UncountedOrders(random)
        # These customers lie on the boundaries of quiet hours, of the holdout and of two equal arms.
        share = random.choice(list(HOLDOUTS.values()))
        regulars = [customer_with("spread", 0), customer_with("spread", 5000), customer_with("holdout", share),
                    customer_with("holdout", share - 1), customer_with("arm", 5000)]
        self.sent, self.lines, self.count = {name: [] for name in regulars}, [], 0
        self.scenes = ([self._purchase] * 5 + [self._click] * 7 + [self._feedback] * 3 + [self._grant] * 4
                       + [self._repeat, self._update, self._refund, self._profiles, self._uncounted, self._resync]
                       + [self._order_at_boundary] * 2 + [self._slow_payment])
        self.cart_playbook = next(playbook for playbook in PlaybookOracle(self.given).playbooks
                                  if playbook.trigger.name == "in_cart")
        for step in range(80):
            if random.random() < 0.08:
                self.sent[f"c{len(self.sent)}"] = []
            if step == 55:
                self._never_pay()
            self.customer = random.choice(regulars + list(self.sent)[-3:])
            self._move_by(330 * DAY if step == 55 else random.choice([0, HOUR, 5 * HOUR, DAY, 2 * DAY, 4 * DAY]))
            for _ in range(random.randint(1, 4)):
                random.choice(self.scenes)()
                self._tick()
        self.until = [stamp(self.clock + random.choice([0, 20 * DAY]))]

    def _tick(self):
        """Often stops at the customer's offset into the hour, where entries and expiries lie, or 1 ms beside it."""
        self.clock += self.random.choice([0, 1, 600_000, HOUR, 3 * HOUR, 14 * HOUR])
        if self.random.random() < 0.5:
            offset = 360 * bucket("spread", SHARED_SALT, self.customer) + self.random.choice([-1, 0, 0, 1])
            self.clock += (offset - self.clock) % HOUR

    def _move_by(self, length):
        end, customer = self.clock + length, self.customer
        for t in range(self.clock, end, DAY):
            if self._utc_offset(t + DAY) != self._utc_offset(t + 2 * DAY):
                change = next(hour for hour in range(t + DAY, t + 3 * DAY, HOUR)
                              if self._utc_offset(hour) != self._utc_offset(t + DAY))
                self._crowd(change)
        self.clock, self.customer = max(self.clock, end), customer

    def _crowd(self, change):
        for hours in (24, 22, 9, 5, 3, 2, 1):
            self.clock = max(self.clock, change - hours * HOUR)
            self.customer = self.random.choice(list(self.sent))
            self._grant()
            self._send({"type": "click", "action": "cart"})

    def _utc_offset(self, t):
        return to_datetime(t).astimezone(self.days.zone).utcoffset()

    def _order_at_boundary(self):
        """Fills the cart, and orders at the time of entry or of expiry, or 1 ms earlier."""
        self._send({"type": "click", "action": "cart"})
        entry = self.cart_playbook.entry_times(self.customer, self.clock)[-1]
        expiry = entry + min(self.cart_playbook.expires, 3 * DAY)
        self.clock = self.random.choice([entry, expiry, expiry]) - self.random.choice([0, 1])
        self._remember({"type": "purchase", "order_id": f"o{self.count}", **self._order_fields()})

    def _slow_payment(self):
        """Fills the cart and places unpaid orders, the last of which may be paid about a month later."""
        self._send({"type": "click", "action": "cart"})
        for pause in self.random.choice([[0], [2 * HOUR], [2 * HOUR], [0, 9 * DAY]]):
            self.clock += pause
            placed = self.clock - self.random.choice([0, 0, 28 * DAY, 30 * DAY + 1])
            order = {"type": "order", "order_id": f"o{self.count}", "occurred_at": stamp(placed), "amount": "20"}
            self._send({**order, "status": "pending"})
        if self.random.random() < 0.4:
            self._send({**order, "status": "counts"})
            if self.random.random() < 0.6:
                self._send({"type": "refund", "order_id": order["order_id"]})

    def _never_pay(self):
        """Leaves a cart, and then keeps an order pending for longer than an entry can be postponed."""
        self.customer = "debtor"
        self._send({"type": "purchase", "amount": "20", "occurred_at": stamp(self.clock - DAY)}, False)
        self._send({"type": "click", "action": "cart"}, False)
        for _ in range(2):
            self._send({"type": "order", "status": "pending", "order_id": f"o{self.count}"})
            self._move_by(6 * DAY)

    def _grant(self):
        """Without new grants, nearly every customer would soon have refused."""
        names = self.random.choice([["marketing"], ["sms"], ["marketing", "sms"], ["marketing", "sms"]])
        self._send({"type": "profile", "attributes": dict.fromkeys(names, True)})

    def _feedback(self):
        kind = self.random.choice([*FEEDBACK_KINDS, "unsubscribed", "bounced"])
        fields = {"type": "feedback", "event_id": f"f{self.count}", "feedback": kind, "occurred_at": self._late(),
                  **some(self.random, {"campaign": (0.85, ["spring", "双11"]), "arm": (0.5, ["a", "b"])})}
        for _ in range(self.random.choice([1, 1, 2])):
            self._send(fields)
