// Decides which changes trigger playbooks (docs/development/details/campaigns.md, "Triggers").
import Model
import Rules

/// What the current evaluation passes to `decidePlaybooks`. Bit n of a mask stands for playbook n.
struct FiredTriggers {
    var all: UInt32 = 0
    /// The playbooks that a buyer's move to a better rung has triggered.
    var rewards: UInt32 = 0
}

extension Engine {
    /// How long an order is news, and how long its payment is awaited, in ms.
    static let paymentPeriod = 30 * CivilTime.millisecondsPerDay

    /// Records which playbooks a change has triggered, for `decidePlaybooks` at the end of the same evaluation.
    ///
    /// Changes that are repeated while the state is rebuilt also trigger playbooks, so that the rebuild produces the
    /// same entries. Changes caused by a new rules version, by backfill or by an old order do not. Nor do changes
    /// caused by a merge, because the same changes may already have happened under the person's other id.
    @inline(never)
    func noteTriggers(_ decision: Decision, where isFired: (Playbook) -> Bool) {
        if decision.cause == .version || decision.mute == .backfill || isApplyingOldOrder { return }
        for (index, playbook) in rules.playbooks.enumerated() where isFired(playbook) {
            if decision.cause == .merge && triggerAfterMerge(of: playbook, decision) == nil { continue }
            firedTriggers.all |= 1 << index
        }
    }

    /// Records the playbooks that a move between rungs has triggered.
    @inline(never)
    func noteMove(on index: Int, from before: UInt8, to rung: Int, hasBought: Bool, _ decision: Decision) {
        let ladder = rules.ladders[index]
        let earlier = firedTriggers.all
        noteTriggers(decision) { $0.isTriggered(on: index, from: before, to: rung) }
        guard firedTriggers.all != earlier, rules.edition >= .second else { return }
        if ladder.source.isLost(rung) {
            // Somebody who has never bought cannot be won back.
            if !hasBought && !rules.inputs(of: ladder).readsOnlyClicks { firedTriggers.all = earlier }
        } else if hasBought && !ladder.code.isDowngrade(from: Int(before), to: rung) {
            firedTriggers.rewards |= firedTriggers.all & ~earlier
        }
    }

    /// Returns whether the trigger's condition is still true for the customer, whose entries must be open.
    func stands(_ trigger: Playbook.Trigger, for ordinal: Int) -> Bool {
        let row = table.row(ordinal)
        switch trigger {
        case .once: return true
        case .warning(let index): return isOpen(warning: index, row)
        case .tag(let index): return tags(of: ordinal) >> index & 1 == 1
        case .ladder(let ladder, let from, let to):
            let rung = row.pointee.rung(ladder)
            return to == 0 ? from >> rung & 1 == 0 : to >> rung & 1 == 1
        }
    }

    /// Records the one-off campaigns that are due, and returns the time of the next one. Every customer has a timer for
    /// that time. If it has passed when the campaign is installed, the sweep takes the timer's place.
    func noteOneOffs(_ decision: Decision) -> Int64 {
        var next = Int64.max
        for (index, time) in rules.oneOffs {
            let delay = decision.decidedAt - time
            if delay < 0 { next = min(next, time) }
            // Backfill, a rebuild and a restore pass through times at which the campaign may have been sent already.
            guard (0..<PlaybookSource.maxOnceDelay).contains(delay), mute(ofDeadline: decision.decidedAt) == .none,
                time > catchUp?.restoredAt ?? .min
            else { continue }
            if delay == 0 || isSweptIn(rules.playbooks[index], decision) { firedTriggers.all |= 1 << index }
        }
        return next
    }

    /// Returns true if the decision belongs to the sweep that adds the playbook or changes its trigger.
    private func isSweptIn(_ playbook: Playbook, _ decision: Decision) -> Bool {
        guard let sweep, decision.cause == .version, decision.decidedAt == sweep.clock else { return false }
        return sweep.oldRules.playbooks.first { $0.source.name == playbook.source.name }?.trigger != playbook.trigger
    }

    /// Returns true if a tag takes a cart for abandoned only because `since_order` ignores a refunded order.
    func isReturnedCart(_ tag: Int, _ ordinal: Int) -> Bool {
        guard rules.edition >= .second else { return false }
        let counted = lastCountedOrder(ordinal)
        let paid = uncountedOrders(table.row(ordinal), after: counted).lastPaid
        return paid > counted
            && rules.tags[tag].actionsComparedWithOrders.contains { action in
                portrait?.latestClick(ofAction: action).map { counted < $0 && $0 <= paid } == true
            }
    }

    /// Returns true if the event, which has not been applied yet, only repeats the past. A late payment and a change to
    /// a known order are news.
    @inline(never)
    func isOldOrder(_ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64) -> Bool {
        let period = imports.isAnnouncing && input.isImported ? Engine.importedNewsPeriod : Engine.paymentPeriod
        guard input.kind == .purchase || input.kind == .order, now - input.occurredAt > period,
            rules.edition >= .second
        else { return false }
        let key = orderKey(input)
        return find(.downgrade, Entry.pendingOrderKey, row)?.pointee.value != Int64(bitPattern: key)
            && (input.kind == .purchase || find(.order, key, row) == nil)
    }
}
