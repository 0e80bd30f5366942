"""Ranks, the margin, the hold, the grace period, and the muting that one ladder passes on to the rules that name it."""
from dataclasses import dataclass
from fractions import Fraction

from distance import neighbour
from holds import Hold
from rules import parse_duration


@dataclass
class PendingDowngrade:
    effective_at: int
    is_muted: bool


class Muting:
    """Which parts of one decision emit no events: all of them in backfill, otherwise those behind a muted downgrade."""

    def __init__(self, is_backfill):
        self.is_backfill, self.ladders = is_backfill, set()

    def covers(self, named_ladders):
        return self.is_backfill or not self.ladders.isdisjoint(named_ladders)


class Stability:
    """The settings of one ladder that say what a downgrade is and when it happens. A rung is given by its index.

    `parse(text, margin)` returns a rule."""

    def __init__(self, given, rungs, parse):
        self.name, self.rungs = given["name"], rungs
        self.names = [name for name, _ in rungs]
        self.named_ladders = set().union(*(rule.named_ladders for _, rule in rungs if rule))
        self.grace = parse_duration(given.get("grace", "0d"))
        self.hold = Hold(parse_duration(given.get("hold", "0d")))
        margin = Fraction(given.get("margin", 1))
        self.loosened = [parse(rule.text, margin) if rule and margin != 1 else rule for _, rule in rungs]
        declares_lost = any("lost" in rung for rung in given["rungs"])
        self.is_lost = [rung.get("lost", False) if declares_lost else rung["name"] in ("lost", "churned")
                        for rung in given["rungs"]]
        self.best_first = sorted(range(len(rungs)), key=lambda i: given["rungs"][i].get("rank", self.is_lost[i]))

    def rank(self, rung):
        return self.best_first.index(rung) + 1

    def fields(self, rung):
        """The fields that ranks add to a rung event."""
        names, rank = [None, *(self.names[i] for i in self.best_first), None], self.rank(rung)
        neighbours = {"up": names[rank - 1], "down": names[rank + 1]}
        return {"rank": rank, "lost": self.is_lost[rung], "neighbours": neighbours}

    def settle(self, customer, facts, muting, announce):
        """Returns the customer's rung, and whether a move there is muted.

        Calls `announce(verb, effective_at, fields)` for each event about a pending downgrade."""
        is_muted = muting.covers(self.named_ladders) or customer.has_only_opt_out
        rung = self._first_match(facts)
        if self.name in customer.rungs:
            current = self.names.index(customer.rungs[self.name])
            rung = self._after_hold(facts, current, self._after_margin(facts, current, rung))
            if self.grace:
                rung, is_muted = self._wait(customer, facts, current, rung, is_muted, announce)
            if is_muted and rung != current:
                muting.ladders.add(self.name)
        elif is_muted:
            muting.ladders.add(self.name)
        return rung, is_muted

    def start_of_grace(self, facts, is_muted):
        return facts.t

    def _first_match(self, facts):
        return next(i for i, (_, rule) in enumerate(self.rungs) if rule is None or rule.holds(facts))

    def _after_margin(self, facts, current, target):
        is_kept = self.rank(target) > self.rank(current) and target > current and self.loosened[current].holds(facts)
        return current if is_kept else target

    def _after_hold(self, facts, current, target):
        if self.rank(target) <= self.rank(current):
            return target
        if self.hold.pending_time(facts) is not None:
            return current
        if second := self.hold.second_facts(facts):
            better = min(target, self._after_margin(second, current, self._first_match(second)), key=self.rank)
            return max(better, current, key=self.rank)
        return target

    def _wait(self, customer, facts, current, target, is_muted, announce):
        pending = customer.pending.get(self.name)
        fields = {"ladder": self.name, "from": self.names[current], "to": self.names[target]}
        if self.rank(target) <= self.rank(current):
            if customer.pending.pop(self.name, None) and not (pending.is_muted or is_muted):
                announce("withdrawn", pending.effective_at, fields)
            return target, is_muted
        if pending is None:
            start = self.start_of_grace(facts, is_muted)
            pending = customer.pending[self.name] = PendingDowngrade(start + self.grace, is_muted)
            if not is_muted:
                prevention = self._prevention(facts, current, target)
                announce("pending", pending.effective_at, {**fields, "prevention": prevention})
        if facts.t < pending.effective_at:
            return current, is_muted
        del customer.pending[self.name]
        return target, is_muted or pending.is_muted

    def _prevention(self, facts, current, target):
        """Either the customer's own rule must hold again, or that of a lower rung evaluated before it must stop."""
        if target > current:
            return {**neighbour(facts, self.names[current], self.loosened[current]), "must_hold": True}
        return {**neighbour(facts, *self.rungs[target]), "must_hold": False}
