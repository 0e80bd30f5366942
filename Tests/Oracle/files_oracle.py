"""Extends the playbook oracle with a shop that lives on files (docs/orders/files.md, "Between two files")."""
from business_days import DAY, NEVER
from oracle import stamp
from playbook_oracle import PlaybookOracle

OLD_ORDER, STALE_FILE, OLD_SILENCE = 14 * DAY, 7 * DAY, 30 * DAY
LONG_WEEKEND, MAX_STRAY_ORDERS = 3 * DAY, 5


def end_of_file(times):
    """Returns the time of the latest order that is not stray."""
    times = sorted(times)
    for count in range(MAX_STRAY_ORDERS, 0, -1):
        others = times[:-count]
        if count < len(others) and times[-count] - others[-1] > max(LONG_WEEKEND, others[-1] - others[-10:][0]):
            return others[-1]
    return times[-1]


class FilesOracle(PlaybookOracle):
    """It has the wall clock, which `advance_all` moves.

    The caller names the tags that do not depend on silence, and the playbooks that are win-backs."""

    def __init__(self, given, present_tags, win_backs):
        super().__init__(given)
        self.present_tags, self.win_backs = present_tags, win_backs
        for name in present_tags:
            rule = self.config.tags[name]
            rule.holds = lambda facts, holds=rule.holds: holds(facts.present if self.rules_time else facts)
        for ladder in self.config.ladders:
            ladder.stability.start_of_grace = self._start_of_grace
        # The end of the files, which is None before the first file and after a live order.
        self.known_until = None
        # The time that the rules see in the present decision, or None if they see the clock.
        self.rules_time = None
        self.is_reading_file = self.is_resuming = False

    def read_file(self, orders, announces):
        known_before = self.known_until
        announces &= known_before is not None
        end = end_of_file(order.time for order in orders if not order.gone)
        self.reached["stray order"] += any(order.time > end for order in orders)
        # The first file leaves everybody as they are on its last day, without a grace period for earlier rungs.
        self.known_until = known_before or end
        self._apply_file(orders, announces, known_before)
        end = max(self.known_until, end)
        if self.known_until < self.clock - OLD_SILENCE < end and announces:
            # This finds the silence that is too old for a win-back.
            self.known_until, count = self.clock - OLD_SILENCE, self.reached["no trigger: old silence"]
            self._decide_everybody(is_silent=False)
            self.reached["old silence in a fresh file"] += self.reached["no trigger: old silence"] - count
        self.known_until = end
        self.reached["later file in silence"] += known_before is not None and not announces
        self._decide_everybody(is_silent=not announces)

    def read_file_beside_live_orders(self, orders, announces):
        """The time goes on, and the file continues the latest order of the whole shop."""
        times = [order.time for customer in self.customers.values() for order in customer.orders.values()]
        self._apply_file(orders, announces, max(times))

    def _apply_file(self, orders, announces, known_before):
        self.is_reading_file = True
        for order in sorted(orders, key=lambda order: order.time):
            customer = self.customers.get(order.customer_id)
            is_known = customer is not None and order.order_id in customer.orders
            is_history = announces and not is_known and known_before - order.time > OLD_ORDER
            order.backfill, count = not announces or is_history, len(self.decisions)
            self.apply(order, None)
            self.reached["silent old order"] += is_history
            if len(self.decisions) > count and announces and order.time < known_before:
                self.reached["announced change of a known order" if is_known else "announced late order"] += 1
        self.is_reading_file = False

    def resume(self):
        self.known_until, self.is_resuming = None, True
        self._decide_everybody(is_silent=True)
        self.is_resuming = False

    def _decide_everybody(self, is_silent):
        for customer in self.customers.values():
            for playbook in self.playbooks:
                if (wait := self.progress[customer.id][playbook.name].wait) and wait.enters_at == NEVER:
                    wait.enters_at = playbook.entry_times(customer.id, self.clock, 1)[-1]
            self._decide(customer, self.clock, {"kind": "deadline", "due": stamp(self.clock)}, is_silent)
            customer.instants = []

    def state_lines(self):
        self.rules_time = self.known_until
        lines = super().state_lines()
        self.rules_time = None
        return lines

    def _look_up(self, event):
        customer = super()._look_up(event)
        is_new_order = self.is_reading_file and event.order_id not in customer.orders
        if is_new_order and self.clock - event.time > OLD_ORDER:
            self.reason_not_to_fire = "old order"
        return customer

    def _decide(self, customer, t, cause, backfill=False):
        self.rules_time = self.known_until
        if self.known_until:
            self.rules_time = max([self.known_until, *(o.time for o in customer.orders.values() if o.counts)])
        outcome = super()._decide(customer, t, cause, backfill)
        self.rules_time = None
        return outcome

    def _facts(self, customer, t):
        present = super()._facts(customer, t)
        facts = super()._facts(customer, self.rules_time) if self.rules_time else present
        facts.present = present
        return facts

    def _start_of_grace(self, facts, is_muted):
        if is_muted or facts.present.t - facts.t >= OLD_SILENCE:
            return facts.t
        self.reached["grace period that begins with its event"] += facts.t < facts.present.t
        return facts.present.t

    def _on_the_clock(self, facts):
        """Events and playbooks have the time of the decision, and the figures of the files."""
        return facts.moved(facts.present.t, facts.day)

    def _emit(self, customer, facts, cause, rule, what, place):
        super()._emit(customer, self._on_the_clock(facts), cause, rule, what, place)

    def _may_raise_again(self, warning, episode, facts):
        may = super()._may_raise_again(warning, episode, facts)
        self.reached["cooldown that only the clock has passed"] += (
            not may and super()._may_raise_again(warning, episode, facts.present))
        return may

    def _start_wait(self, playbook, own, facts, change):
        follows_files = playbook.trigger.name not in self.present_tags
        if follows_files and facts.present.t - facts.t >= OLD_SILENCE:
            self.reached["no trigger: old silence"] += 1
            return
        super()._start_wait(playbook, own, self._on_the_clock(facts), change)
        if own.wait and follows_files:
            # The wait runs from the files' time.
            rest = max(1, facts.t + playbook.wait - facts.present.t)
            own.wait.triggered_at = facts.t
            own.wait.enters_at = playbook.entry_times(facts.customer.id, facts.present.t, rest)[-1]

    def _decide_action(self, playbook, own, facts, cause, backfill):
        super()._decide_action(playbook, own, self._on_the_clock(facts), cause, backfill)

    def _reason_to_stop(self, playbook, wait, facts):
        waits = [own.wait for own in self.progress[facts.customer.id].values()]
        if self.is_resuming and playbook.name in self.win_backs and any(wait is each for each in waits):
            self.reached["wait that ends with the files"] += 1
            return "ended"
        return super()._reason_to_stop(playbook, wait, facts)

    def _decide_wait(self, playbook, own, facts, cause):
        now, wait = facts.present.t, own.wait
        is_due = now >= wait.enters_at and self._reason_to_stop(playbook, wait, facts) is None
        if is_due and self.known_until and playbook.name in self.win_backs:
            is_covered = self.known_until >= wait.triggered_at + playbook.wait
            if not is_covered or now - self.known_until > STALE_FILE:
                self.reached["held by a stale file" if is_covered else "held until the files cover the wait"] += 1
                wait.enters_at = NEVER
                return
        super()._decide_wait(playbook, own, self._on_the_clock(facts), cause)

    def _report(self, facts, cause, event_type, fields, *cases):
        super()._report(facts, cause, event_type, fields, *cases)
        self.reached[f"{event_type}: {fields['playbook']}"] += self.known_until is not None
