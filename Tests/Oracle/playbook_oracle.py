"""Extends the portrait oracle with playbooks and feedback (docs/cockpit/campaigns.md)."""
import json
import re
from collections import defaultdict
from dataclasses import dataclass, field

import portrait
from business_days import DAY, to_datetime
from events import Digits, Rejected, Skipped, read_common_fields, text
from oracle import stamp
from playbook import HOUR, Arm, Contact, Playbook
from portrait_oracle import PortraitEvent, PortraitOracle

ENTERED, SKIPPED, FEEDBACK = (f"rfm.trial.{verb}.v1" for verb in ("entered", "skipped", "feedback"))
DUE, WITHDRAWN = "rfm.action.due.v1", "rfm.action.withdrawn.v1"
FEEDBACK_KINDS = ["sent", "opened", "clicked", "unsubscribed", "held_out"]
FAVOURITE_DAYS = 400
OLD_ORDER = PAYMENT_TERM = 30 * DAY
CLICK_FEATURES = {"idle", "activity", "activity_trend", "clicks", "since"}
ORDER_FEATURES = {"orders", "spend", "average_order", "orders_total", "spend_total", "recency", "since_order",
                  "typical_gap", "usual_gap", "top", "ordered_since"}


@dataclass
class Wait:
    triggered_at: int
    last_order: int | None
    enters_at: int
    ends_on_order: bool


@dataclass
class Action:
    """A held-out customer has one too, without an arm and without events, because it counts towards `again`."""
    wait: Wait
    arm: Arm | None
    expires_at: int
    pending_at_entry: int | None


@dataclass
class Progress:
    """The state of one customer in one playbook."""
    wait: Wait | None = None
    action: Action | None = None
    entry_times: list = field(default_factory=list)


def follows_from_refund(rule, facts):
    """Returns whether the rule compares `since_order` with a click that only refunded orders have followed."""
    pairs = re.findall(r'since_order [<>]=? since\("(\w+)"\)|since\("(\w+)"\) [<>]=? since_order', rule.text)
    clicks = [max(times) for pair in pairs if (times := facts.portrait.clicks["".join(pair)])]
    return any((facts.last or 0) < click <= (facts.customer.last_paid() or 0) for click in clicks)


class PlaybookOracle(PortraitOracle):
    def __init__(self, given):
        super().__init__(given)
        self.contact = Contact(given, self.days.zone)
        self.playbooks = [Playbook(playbook, self.config, self.contact) for playbook in given["playbooks"]]
        conditions = [playbook.when for playbook in self.playbooks if playbook.when]
        self.config.windows = sorted(set(self.config.windows).union(*(rule.windows for rule in conditions)))
        self.progress = defaultdict(lambda: {playbook.name: Progress() for playbook in self.playbooks})
        self.decided_at = {}
        self.reads_feedback = given.get("campaigns", {}).get("feedback", False)
        # Why the present decision fires no trigger, or None.
        self.reason_not_to_fire = None
        # With the wall clock, the time of rfmd's latest start. The timers of the outage fire only then.
        self.started_at = 0

    def change_wait(self, name, duration):
        """The new wait runs from each trigger. Whoever has already waited that long enters at their next time."""
        playbook = next(each for each in self.playbooks if each.name == name)
        playbook.wait = duration
        for customer_id, progress in self.progress.items():
            if wait := progress[name].wait:
                remaining = max(1, wait.triggered_at + duration - self.clock)
                wait.enters_at = playbook.entry_times(customer_id, self.clock, remaining)[-1]
                self.reached["changed wait"] += 1

    def read(self, line):
        outcome = super().read(line)
        if isinstance(outcome, Skipped):
            record = json.loads(line, parse_int=Digits, parse_float=Digits)
            if record["type"] == "feedback" and (self.reads_feedback or record["feedback"] == "unsubscribed"):
                try:
                    return self._read_feedback(record)
                except Rejected as rejection:
                    return rejection
        return outcome

    def _read_feedback(self, record):
        """Feedback acts like a profile, whose only attributes are the consents that an unsubscribe refuses."""
        event, kind = PortraitEvent(), text(record, "feedback")
        if kind not in FEEDBACK_KINDS:
            raise Rejected("feedback is unknown")
        read_common_fields(record, event)
        event.kind, event.backfill = "profile", self.config.given.get("backfill", False) and record["imported"]
        event.attributes = dict.fromkeys(self.contact.consents, False) if kind == "unsubscribed" else {}
        if kind != "unsubscribed" or "campaign" in record and self.reads_feedback:
            event.feedback = {"campaign": text(record, "campaign"), "arm": record.get("arm"), "feedback": kind,
                              "occurred_at": stamp(event.time)}
        return event

    def _remove(self, name):
        super()._remove(name)
        self.progress.pop(name, None)

    def _look_up(self, event):
        customer = super()._look_up(event)
        is_order = event.kind == "purchase" or event.kind == "order" and event.order_id not in customer.orders
        if is_order and self.clock - event.time > OLD_ORDER:
            if customer.pending_order and customer.pending_order.order_id == event.order_id:
                self.reached["old order that was pending"] += 1
            else:
                self.reason_not_to_fire = "old order"
        return customer

    def _apply_event(self, event, number):
        super()._apply_event(event, number)
        event.reason_not_to_fire, self.reason_not_to_fire = self.reason_not_to_fire, None

    def _decide_after(self, customer, event):
        super()._decide_after(customer, event)
        if hasattr(event, "feedback") and customer.id not in self.visitors:
            facts = self._facts(customer, self.clock)
            self._report(facts, {"kind": "event", "event_id": event.event_id}, FEEDBACK,
                         {**event.feedback, "rung": self._first_rung(facts)}, event.feedback["feedback"])

    def _next_instant(self, customer, limit):
        entries = [own.wait.enters_at for own in self.progress[customer.id].values() if own.wait]
        entries += [time for each in self.playbooks
                    if (time := each.trigger.time) and time > self.decided_at.get(customer.id, time)]
        return min([super()._next_instant(customer, limit), *entries])

    def _decide(self, customer, t, cause, backfill=False):
        count = len(self.decisions)
        facts, muting = super()._decide(customer, t, cause, backfill)
        changes = self.decisions[count:]
        for playbook in self.playbooks:
            own = self.progress[customer.id][playbook.name]
            if own.action:
                self._decide_action(playbook, own, facts, cause, backfill)
            if own.wait:
                self._decide_wait(playbook, own, facts, cause)
            if not own.wait and (change := next(filter(playbook.trigger.fires_on, changes), None)):
                self._start_wait(playbook, own, facts, change)
            if not own.wait and t == playbook.trigger.time and (not playbook.when or playbook.when.holds(facts)):
                enters_at = t + max(1, playbook.wait)
                if self.contact.is_quiet(enters_at):
                    enters_at = playbook.entry_times(customer.id, t)[-1]
                own.wait = Wait(t, facts.last, enters_at, playbook.on_order == "end")
        self.decided_at[customer.id] = t
        return facts, muting

    def _start_wait(self, playbook, own, facts, change):
        reason, is_upgrade = self.reason_not_to_fire, False
        if playbook.trigger.kind == "ladder":
            ladder = next(each.stability for each in self.config.ladders if each.name == playbook.trigger.name)
            words = {word for _, rule in ladder.rungs if rule for _, word in rule.tokens}
            if change["lost"] and not facts.count and (words & ORDER_FEATURES or not words & CLICK_FEATURES):
                reason = "lost without an order"
            is_up = change["from"] is None or change["rank"] < ladder.rank(ladder.names.index(change["from"]))
            is_upgrade = is_up and facts.count > 0 and not change["lost"]
        if playbook.trigger.kind == "tag" and follows_from_refund(self.config.tags[playbook.trigger.name], facts):
            reason = "refunded cart"
        if reason:
            self.reached[f"no trigger: {reason}"] += 1
            return
        on_order = playbook.on_order or ("continue" if is_upgrade else "end")
        times = playbook.entry_times(facts.customer.id, facts.t)
        own.wait = Wait(facts.t, facts.last, times[-1], on_order == "end")
        if len({to_datetime(t).astimezone(self.days.zone).utcoffset() for t in times}) > 1:
            self.reached["quiet hours across a change of the clocks"] += 1

    def _decide_action(self, playbook, own, facts, cause, backfill):
        action = own.action
        if facts.t >= action.expires_at:
            own.action = None
            self.reached["expiry"] += 1
            return
        reason = self._reason_to_stop(playbook, action.wait, facts)
        pending = self._pending_time(action.wait, facts)
        if pending and pending > max(action.pending_at_entry or 0, action.wait.last_order or 0):
            self.reached["action withdrawn by a pending order"] += reason is None
            reason = "ordered"
        if reason is None and playbook.may_contact(facts):
            return
        own.action, reason = None, reason or "consent"
        if action.arm:
            fields = {"playbook": playbook.name, "arm": action.arm.name, "reason": reason}
            self._report(facts, cause, WITHDRAWN, fields, reason, "backfill" if backfill else "live")

    def _decide_wait(self, playbook, own, facts, cause):
        wait = own.wait
        reason = self._reason_to_stop(playbook, wait, facts)
        if reason is None and facts.t < wait.enters_at:
            return
        if reason is None and playbook.trigger.time and self.started_at >= wait.enters_at + HOUR:
            reason = "ended"
        if reason is None and self._pending_time(wait, facts):
            if facts.t < wait.triggered_at + playbook.wait + PAYMENT_TERM:
                wait.enters_at = playbook.entry_times(facts.customer.id, facts.t, DAY)[-1]
                self.reached["postponed entry"] += 1
                return
            self.reached["entry that is postponed no further"] += 1
        own.wait, reason = None, reason or self._reason_not_to_enter(playbook, own, facts)
        if reason:
            fields = {"playbook": playbook.name, "reason": reason, "triggered_at": stamp(wait.triggered_at)}
            self._report(facts, cause, SKIPPED, fields, reason)
        else:
            self._enter(playbook, own, wait, facts, cause)

    @staticmethod
    def _pending_time(wait, facts):
        """Returns when the pending order was placed, or None if it does not matter."""
        order = facts.customer.pending_order
        matters = order and (facts.last is None or order.time > facts.last) and facts.t - order.time < PAYMENT_TERM
        return order.time if matters and wait.ends_on_order else None

    def _reason_to_stop(self, playbook, wait, facts):
        if facts.last is not None and (wait.last_order is None or facts.last > wait.last_order):
            if wait.ends_on_order:
                return "ordered"
            self.reached[f"order that ends nothing: {playbook.on_order or 'upgrade'}"] += 1
        return None if playbook.trigger.stands(facts) else "ended"

    def _reason_not_to_enter(self, playbook, own, facts):
        if playbook.when and not playbook.when.holds(facts):
            return "condition"
        if not playbook.may_contact(facts):
            return "consent"
        if own.action or any(facts.t - time < playbook.again for time in own.entry_times):
            return "again"
        times = [time for other in self.progress[facts.customer.id].values() for time in other.entry_times]
        return "cap" if self.contact.is_capped(times, facts.t) else None

    def _enter(self, playbook, own, wait, facts, cause):
        arm, trigger = playbook.arm_of(facts.customer.id), playbook.trigger
        own.action = Action(wait, arm, facts.t + playbook.expires, self._pending_time(wait, facts))
        own.entry_times.append(facts.t)
        common = {"playbook": playbook.name, "arm": arm.name if arm else "holdout",
                  "trigger": {trigger.kind: trigger.name}, "triggered_at": stamp(wait.triggered_at),
                  "rung": self._first_rung(facts)}
        entry = {"holdout": float(playbook.holdout), "weights": {each.name: each.weight for each in playbook.arms},
                 "ends_at": stamp(facts.t + playbook.measured_for), "spend_total": self._money(facts.total_minor())}
        form = " ".join([trigger.kind] + ["from"] * bool(trigger.from_rungs) + ["to"] * bool(trigger.to_rungs))
        self._report(facts, cause, ENTERED, common | entry, form, common["arm"])
        if arm:
            action = {"with": arm.parameters, "expires_at": stamp(own.action.expires_at)}
            if playbook.favourite:
                action["favourite"] = portrait.top(facts, playbook.favourite, FAVOURITE_DAYS)
                self.reached["a favourite" if action["favourite"] else "no favourite"] += 1
            self._report(facts, cause, DUE, common | action)

    def _first_rung(self, facts):
        return facts.rungs[self.config.ladders[0].name]

    def _report(self, facts, cause, event_type, fields, *cases):
        self._emit(facts.customer, facts, cause, None, {"type": event_type, **fields}, None)
        self.reached.update([event_type, *(f"{event_type}: {case}" for case in cases)])
