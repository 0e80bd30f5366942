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
            profileMarks?.insert(decision.ordinal)
            if decision.mute == .none && !entry.pointee.flags.contains(.muted) {
                emitWarning(index, .warningResolved, decision, raisedAt: entry.pointee.time)
            }
            if entry.pointee.inheritedRaise != nil, let raise = entry.pointee.announcedRaise {
                entry.pointee = raise
                cooldownEnd = raise.cooldownEnd(warning)
            } else if entry.pointee.flags.contains(.muted) {
                // No event was emitted when the warning was raised, so there is no cooldown. If the warning may be
                // raised only once between two orders, its entry is kept, so that it is not raised again. The exception
                // is a warning that backfill or the first fit resolves, because that shows that it was raised
                // prematurely.
                if !warning.isOncePerSilence || decision.mute == .backfill || isApplyingFirstFit {
                    remove(entry - store.first(of: row), row)
                }
                cooldownEnd = .min
            } else if isApplyingFirstFit, let sweep, rules.isUpgrade(of: sweep.oldRules) {
                // The old preset warned too early, so this silence may still deserve the warning.
                entry.pointee.value = Entry.markerWithoutOrder
            }
        } else if holds {
            let marker = warning.isOncePerSilence ? lastOrderMarker(row, features) : 0
            if warning.isOncePerSilence && entry?.pointee.wasRaised(since: marker, features) == true { return next }
            if features.time < cooldownEnd { return cooldownEnd }
            if warning.hold > 0,
                let holdEnd = uncountedOrders(row, features).end(ofHold: warning.hold, at: features.time)
            {
                return min(next, holdEnd)
            }
            let isMuted = decision.mute == .backfill || warning.beginsQuietly && isApplyingFirstFit
            let raise = Entry(
                .warning, key: warning.key, time: decision.decidedAt,
                value: marker,
                flags: isMuted ? [.open, .muted] : .open)
            if let entry { entry.pointee = raise } else { append(raise, row) }
            profileMarks?.insert(decision.ordinal)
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

    /// Returns a positive number that identifies the day of the customer's last paid order. An order that was sent back
    /// has ended a silence too. The number is small enough to fit in a `PackedEntry`.
    @inline(never)
    func lastOrderMarker(_ row: UnsafeMutablePointer<CustomerRow>, _ features: Features) -> Int64 {
        let counted = features.ordersTotal == 0 ? Int64.min : features.lastOrder
        let paid = rules.edition == .first ? counted : uncountedOrders(row, after: counted).lastPaid
        if paid == .min { return Entry.markerWithoutOrder }
        return (paid == counted ? features.lastOrderDay : rules.constants.zone.day(of: paid)) + 1 << 20
    }

    /// Returns the value of `Features.openWarnings`.
    func openWarnings(_ ordinal: Int) -> UInt32 {
        rules.warnings.indices.reduce(0) { isOpen(warning: $1, table.row(ordinal)) ? $0 | 1 << $1 : $0 }
    }

    func isOpen(warning index: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        find(.warning, rules.warnings[index].key, row)?.pointee.flags.contains(.open) == true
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

    /// The width of `lastOrderMarker` in a warning's `value`. A value with a higher bit is never packed.
    private static let markerBits: Int64 = 23

    var lastOrderMarker: Int64 { value & (1 << Entry.markerBits - 1) }

    /// The time at which this open warning was announced for an id that was merged into the customer. The cooldown runs
    /// from there. It is stored apart from `time`, which identifies the customer's own episode.
    var inheritedRaise: Int64? { value >> Entry.markerBits == 0 ? nil : time + value >> Entry.markerBits - 1 }

    /// The latest raise that subscribers have received, as a resolved warning. It is nil if there was none.
    var announcedRaise: Entry? {
        if inheritedRaise == nil && flags.contains(.muted) { return nil }
        return Entry(.warning, key: key, time: inheritedRaise ?? time, value: lastOrderMarker)
    }

    /// Sets `inheritedRaise`. `raise` may be older than this warning only if this one was raised without an event.
    mutating func inheritRaise(of raise: Entry) {
        let start = min(time, raise.time)
        let distance = min(raise.time - start + 1, Int64.max >> Entry.markerBits)
        let marker = max(lastOrderMarker, raise.lastOrderMarker)
        self = Entry(.warning, key: key, time: start, value: distance << Entry.markerBits | marker, flags: flags)
    }

    static let markerWithoutOrder: Int64 = 1
    static let lastOrderMarkers: ClosedRange<Int64> = 0...1 << 21

    /// Returns true if the day of the customer's last order has not advanced since this warning was raised. The entry
    /// has no `lastOrderMarker` if the warning was not yet limited to once between two orders when it was raised.
    /// Timestamps are then compared instead.
    func wasRaised(since marker: Int64, _ features: Features) -> Bool {
        if lastOrderMarker != 0 { return marker <= lastOrderMarker }
        return features.ordersTotal == 0 || features.lastOrder <= time
    }
}

extension Ruleset {
    /// Returns true if these rules gain something that `previous` lacked: a fit, a churn model, or a value for a
    /// statistic that they use. The upgrade from the first edition counts too, because it
    /// replaces the presets' warnings.
    func hasFirstFit(after previous: Ruleset) -> Bool {
        isUpgrade(of: previous) || fit.map { gainsValue(from: previous.fit, to: $0) } ?? false
    }

    func isUpgrade(of previous: Ruleset) -> Bool { previous.edition == .first && edition >= .second }
}
