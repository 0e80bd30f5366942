// Delays a downgrade, which is a customer's move to a worse segment. A segmentation is called a ladder, and its
// segments are called rungs.
//
// A ladder has three settings that can delay a downgrade. Its margin loosens the thresholds of the customer's current
// rung. Its hold keeps the customer in place for a while after an unpaid or refunded order. Its grace period makes
// every downgrade wait before it takes effect.
import Model
import Rules

extension Engine {
    /// Records which rung changes in one evaluation were caused by a new rules version, and which were muted as
    /// backfill. A rule that refers to such a ladder inherits that cause or muting for its own event. This matters when
    /// a grace period ends: a timer starts the evaluation, but the real cause of the changes is whatever started the
    /// grace period.
    struct InheritedCauses {
        /// Bit n is set if the move on ladder n was caused by a new rules version.
        private var laddersMovedByVersion: UInt8 = 0
        /// Bit n is set if the move on ladder n is muted as backfill.
        private var mutedLadders: UInt8 = 0

        @inline(__always)
        mutating func recordMove(on ladder: Int, _ decision: Decision) {
            if decision.cause == .version { laddersMovedByVersion |= 1 << ladder }
            if decision.mute == .backfill { mutedLadders |= 1 << ladder }
        }

        @inline(__always)
        func decision(forRulesNaming ladders: UInt8, _ decision: Decision) -> Decision {
            var inherited = decision
            if ladders & laddersMovedByVersion != 0 { inherited.cause = .version }
            if ladders & mutedLadders != 0 { inherited.mute = .backfill }
            return inherited
        }
    }

    /// Changes `placement` to the customer's current rung if their downgrade must wait. Starts, withdraws or ends the
    /// grace period as needed.
    ///
    /// Returns the decision to use when reporting a rung change. At the end of a grace period, it carries the cause and
    /// mute state from the start of the period. Otherwise a newly fitted churn model or a backfill would flood
    /// subscribers with events when the grace periods end.
    @inline(never)
    func delayDowngrade(
        _ placement: inout LadderCode.Placement, on ladder: Int, _ row: UnsafeMutablePointer<CustomerRow>,
        _ features: Features, _ decision: Decision
    ) -> Decision {
        let (code, constants) = (rules.decisions.ladders[ladder], rules.constants)
        let current = Int(row.pointee.rung(ladder))
        code.applyMargin(to: &placement, current: current, features, constants)
        code.applyHold(to: &placement, current: current, uncountedOrders(row, features), features, constants)
        if code.grace == 0 { return decision }
        let entry = find(.downgrade, code.key, row)
        let pending = entry?.pointee
        let isDowngrade = code.isDowngrade(from: current, to: placement.rung)
        let endsAt = pending?.time ?? startOfGrace(features, decision) + code.grace

        if isDowngrade && features.time < endsAt {
            if pending == nil {
                var flags: Entry.Flags = decision.cause == .version ? .causedByVersion : []
                if decision.mute == .backfill { flags.insert(.muted) }
                if isApplyingFirstFit { flags.insert(.causedByFirstFit) }
                append(Entry(.downgrade, key: code.key, time: endsAt, value: 0, flags: flags), row)
                if decision.mute == .none {
                    emitPendingDowngrade(decision, on: ladder, from: current, to: placement.rung, at: endsAt, features)
                }
            }
            (placement.rung, placement.until) = (current, min(placement.until, endsAt))
            return decision
        }

        guard let entry, let pending else { return decision }
        remove(entry - store.first(of: row), row)
        guard isDowngrade else {
            if decision.mute == .none && !pending.flags.contains(.muted) {
                emit(
                    decision, .downgradeWithdrawn, name: names.ladders[ladder], from: rungName(ladder, UInt8(current)),
                    to: names.rung(placement.rung, of: ladder), rung: placement.rung, raisedAt: endsAt)
            }
            return decision
        }
        if catchUp != nil && !pending.flags.contains(.muted) {
            // Subscribers need a withdrawal if the withheld downgrade is undone before the catch-up ends.
            withholds(decision, .downgradeWithdrawn, name: names.ladders[ladder], from: nil, to: nil, time: endsAt)
        }
        var original = decision
        if pending.flags.contains(.causedByVersion) { original.cause = .version }
        if pending.flags.contains(.muted) { original.mute = .backfill }
        // If the first fitted model started this grace period, the warnings that follow from the downgrade are muted
        // too. A grace period ends only when a timer fires, and `fireDeadline` resets the flag afterwards.
        if pending.flags.contains(.causedByFirstFit) && decision.cause != .event { isApplyingFirstFit = true }
        return original
    }

    /// Drops a pending downgrade if its ladder was removed or no longer has a grace period. No withdrawal event is
    /// emitted, because the current rules version may have no topic for it. Also drops the remembered unpaid orders if
    /// nothing reads them any more.
    func dropObsoleteDowngrades(_ row: UnsafeMutablePointer<CustomerRow>) {
        for index in (0..<Int(row.pointee.entryCount)).reversed() {
            let entry = store.first(of: row)[index]
            guard entry.kind == .downgrade else { continue }
            let isNeeded =
                entry.isPendingOrder
                ? rules.readsPendingOrders : rules.decisions.ladders.contains { $0.key == entry.key && $0.grace > 0 }
            if !isNeeded { remove(index, row) }
        }
    }
}
