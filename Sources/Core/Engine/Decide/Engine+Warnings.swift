// Raises a customer's churn warning when its rule becomes true, and resolves it when the rule becomes false. A cooldown
// limits how often the warning is raised.
//
// A rule may read the fit, which is the churn model and the statistics learned from the shop's orders. Such a warning
// is raised at most once between two orders. If the very first fit raises it, no event is emitted.
import Model
import Rules

extension Engine {
    /// Raises or resolves one warning. Returns the time at which it must next be evaluated.
    @inline(__always)
    func decideWarning(
        _ index: Int, _ warning: WarningCode, _ row: UnsafeMutablePointer<CustomerRow>, _ result: RuleResult,
        _ features: Features, _ decision: Decision
    ) -> Int64 {
        let (holds, next) = (result.holds, result.until)
        let entry = find(.warning, warning.key, row)
        var cooldownEnd = entry?.pointee.cooldownEnd(warning) ?? .min
        if let entry, entry.pointee.flags.contains(.open) {
            if holds { return next }
            entry.pointee.flags.remove(.open)
            if entry.pointee.flags.contains(.muted) {
                // No event was emitted when the warning was raised, so there is no cooldown. If the warning may be
                // raised only once between two orders, its entry is kept, so that it is not raised again. The exception
                // is a warning that backfill or the first fit resolves, because that shows that it was raised
                // prematurely.
                if !warning.isOncePerSilence || decision.mute == .backfill || isApplyingFirstFit {
                    remove(entry - store.first(of: row), row)
                }
                cooldownEnd = .min
            } else if decision.mute == .none {
                emitWarning(index, .warningResolved, decision, raisedAt: entry.pointee.time)
            }
        } else if holds {
            if warning.isOncePerSilence && entry?.pointee.wasRaised(sinceLastOrderOf: features) == true { return next }
            if decision.decidedAt < cooldownEnd { return cooldownEnd }
            if warning.hold > 0,
                let holdEnd = uncountedOrders(row, features).end(ofHold: warning.hold, at: decision.decidedAt)
            {
                return min(next, holdEnd)
            }
            let isMuted = decision.mute == .backfill || warning.readsFit && isApplyingFirstFit
            let raise = Entry(
                .warning, key: warning.key, time: decision.decidedAt,
                value: warning.isOncePerSilence ? Entry.lastOrderMarker(of: features) : 0,
                flags: isMuted ? [.open, .muted] : .open)
            if let entry { entry.pointee = raise } else { append(raise, row) }
            if rules.decisions.hasPlaybooks && !isMuted { noteTriggers(decision) { $0.trigger == .warning(index) } }
            if decision.mute == .none && !isMuted {
                emitWarning(index, .warningRaised, decision, raisedAt: decision.decidedAt)
            }
            return next
        }
        // The condition is false. The warning can be raised when it becomes true again, but not before the cooldown
        // ends.
        return next == .max ? .max : max(next, cooldownEnd)
    }

    func emitWarning(_ index: Int, _ kind: EffectKind, _ decision: Decision, raisedAt: Int64) {
        emit(
            decision, kind, name: names.warnings[index], from: nil, to: names.severities[index], rung: 0,
            raisedAt: raisedAt)
    }
}

extension Entry {
    /// Returns the time at which this warning's cooldown ends, or .min if it has none.
    @inline(__always)
    func cooldownEnd(_ warning: WarningCode) -> Int64 { flags == .muted ? .min : time + warning.cooldown }

    /// Returns a positive number that identifies the day of the customer's last order. It is small enough to fit in a
    /// `PackedEntry`.
    static func lastOrderMarker(of features: Features) -> Int64 {
        features.ordersTotal == 0 ? 1 : features.lastOrderDay + 1 << 20
    }

    static let lastOrderMarkers: ClosedRange<Int64> = 0...1 << 21

    /// Returns true if the day of the customer's last order has not advanced since this warning was raised. The entry
    /// has no `lastOrderMarker` if the warning was not yet limited to once between two orders when it was raised.
    /// Timestamps are then compared instead.
    func wasRaised(sinceLastOrderOf features: Features) -> Bool {
        if value != 0 { return Entry.lastOrderMarker(of: features) <= value }
        return features.ordersTotal == 0 || features.lastOrder <= time
    }
}

extension Ruleset {
    /// Returns true if these rules gain something that `previous` lacked: a fit, a churn model, or a value for a
    /// statistic that they use.
    func hasFirstFit(after previous: Ruleset) -> Bool {
        fit.map { gainsValue(from: previous.fit, to: $0) } ?? false
    }
}
