"""The settings of playbooks, and the arm and time of entry that follow from them (docs/cockpit/campaigns.md)."""
import ctypes
from dataclasses import dataclass
from fractions import Fraction
from itertools import accumulate

from business_days import to_datetime
from events import instant
from portrait_rules import PortraitRule
from rules import parse_duration

HOUR = 3_600_000
BUCKETS = 10_000

xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
xxh3.argtypes, xxh3.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64


def bucket(purpose, salt, customer_id):
    text = "\0".join([purpose, salt, customer_id]).encode()
    return xxh3(text, len(text)) * BUCKETS >> 64


def as_list(names):
    return [names] if isinstance(names, str) else names


class Contact:
    """The `contact` section. `given` is the whole configuration."""

    def __init__(self, given, zone):
        own = given.get("contact", {})
        declared = [name for name, kind in given.get("attributes", {}).items() if kind == "consent"]
        self.consents = as_list(own.get("consent", declared))
        self.requires_consent = own.get("requires_consent", False)
        self.cap, self.quiet, self.zone = own.get("at_most"), own.get("quiet"), zone

    def allows(self, attributes, respected):
        values = [attributes.get(name) for name in respected]
        return False not in values and (True in values or not self.requires_consent)

    def is_quiet(self, t):
        if self.quiet is None:
            return False
        start, end = self.quiet.split("-")
        now = to_datetime(t).astimezone(self.zone).strftime("%H:%M")
        return start <= now < end if start < end else now >= start or now < end

    def is_capped(self, entry_times, t):
        if self.cap is None:
            return False
        return sum(t - time < parse_duration(self.cap["in"]) for time in entry_times) >= self.cap["times"]


@dataclass
class Arm:
    name: str
    weight: int
    parameters: dict


class Trigger:
    def __init__(self, given):
        self.kind = next(kind for kind in ("warning", "tag", "ladder", "once") if kind in given)
        self.name = given[self.kind]
        self.time = instant(self.name) if self.kind == "once" else None
        self.from_rungs, self.to_rungs = as_list(given.get("from", [])), as_list(given.get("to", []))

    def fires_on(self, event):
        """A change that emits no event fires no trigger, so the emitted events are all that matters."""
        if self.kind == "warning":
            return event["type"] == "rfm.churn.warning.raised.v1" and event["warning"] == self.name
        if self.kind == "tag":
            return event["type"] == "rfm.tag.entered.v1" and event["tag"] == self.name
        if event["type"] != f"rfm.{self.name}.changed.v1":
            return False
        leaves = event["from"] in self.from_rungs and event["to"] not in self.from_rungs
        arrives = event["to"] in self.to_rungs and event["from"] not in self.to_rungs
        return (leaves or not self.from_rungs) and (arrives or not self.to_rungs)

    def stands(self, facts):
        if self.kind == "once":
            return True
        if self.kind == "warning":
            episode = facts.customer.episodes.get(self.name)
            return episode is not None and episode.open
        if self.kind == "tag":
            return self.name in facts.portrait.tags
        rung = facts.rungs[self.name]
        return rung in self.to_rungs if self.to_rungs else rung not in self.from_rungs


class Playbook:
    def __init__(self, given, config, contact):
        self.name, self.salt = given["name"], given.get("salt", given["name"])
        self.trigger, self.contact, self.favourite = Trigger(given["trigger"]), contact, given.get("favourite")
        self.on_order = given.get("on_order")
        self.wait = parse_duration(given.get("wait", "0d"))
        self.again = parse_duration(given.get("again", "30d"))
        self.expires = parse_duration(given.get("expires", "3d"))
        self.measured_for = parse_duration(given.get("measure", {}).get("for", "30d"))
        self.holdout = Fraction(given.get("holdout", "0%").removesuffix("%")) / 100
        self.consents = as_list(given.get("consent", contact.consents))
        self.arms = [Arm(arm["name"], arm.get("weight", 1), arm.get("with", {}))
                     for arm in given.get("arms", [{"name": "action", "with": given.get("with", {})}])]
        ladders = [ladder.name for ladder in config.ladders]
        self.when = PortraitRule(given["when"], ladders, config.scorer, None, config.given) if "when" in given else None

    def may_contact(self, facts):
        return self.contact.allows(facts.portrait.attributes, self.consents)

    def arm_of(self, customer_id):
        """Returns None for a customer who is held out."""
        if bucket("holdout", self.salt, customer_id) < self.holdout * BUCKETS:
            return None
        sums, drawn = list(accumulate(arm.weight for arm in self.arms)), bucket("arm", self.salt, customer_id)
        return next(arm for arm, up_to in zip(self.arms, sums, strict=True) if drawn * sums[-1] < BUCKETS * up_to)

    def entry_times(self, customer_id, triggered_at, wait=None):
        """Returns the times that quiet hours rule out, followed by the time of entry."""
        t = triggered_at // HOUR * HOUR + 360 * bucket("spread", self.salt, customer_id)
        while t <= triggered_at or t < triggered_at + (wait or self.wait):
            t += HOUR
        times = [t]
        while self.contact.is_quiet(times[-1]):
            times.append(times[-1] + HOUR)
        return times
