// Delays warnings and downgrades for a customer whose recent order does not count because it is unpaid or was refunded.
// This delay is called a hold (docs/development/details/language.md, "Hold").
//
// A downgrade is a move to a worse segment. A segmentation is called a ladder, and its segments are called rungs.
import Model

/// The times of a customer's latest unpaid and refunded orders, in ms. Only orders that were placed after the last
/// counted order appear here.
package struct UncountedOrders {
    /// The latest order that is still awaiting payment.
    package var pending: Int64?
    /// The latest order that was cancelled or fully refunded.
    package var refunded: Int64?
    /// The latest order that was paid, even if it was refunded later. It may be the last counted order, or `.min`.
    package var lastPaid: Int64
    /// The first pending or failed order after `lastPaid`.
    package var firstUnpaid: Int64?

    package init(lastPaid: Int64) { self.lastPaid = lastPaid }

    /// Returns when a hold of this length ends, or nil if no hold is in force at `now`.
    package func end(ofHold length: Int64, at now: Int64) -> Int64? {
        guard length > 0 else { return nil }
        return end(ofHold: length, from: [pending, refunded].compactMap(\.self).max(), at: now)
    }

    /// Unpaid orders in a row hold for at most twice the length, or a failing renewal would hold for ever.
    fileprivate func end(ofHold length: Int64, from placedAt: Int64?, at now: Int64) -> Int64? {
        guard let placedAt else { return nil }
        let end = min(placedAt, (firstUnpaid ?? placedAt) + length) + length
        return now < end ? end : nil
    }
}

extension LadderCode {
    /// Prevents or softens a downgrade from `current` while a hold is in force. If the hold changed the rung, returns
    /// the time at which the hold ends. `orders` is evaluated only for a downgrade, because computing it scans all of
    /// the customer's orders.
    @discardableResult
    package func applyHold(
        to placement: inout Placement, current: Int, _ orders: @autoclosure () -> UncountedOrders, _ features: Features,
        _ constants: RuleConstants
    ) -> Int64? {
        guard hold > 0, isDowngrade(from: current, to: placement.rung) else { return nil }
        let orders = orders()
        if let end = orders.end(ofHold: hold, from: orders.pending, at: features.time) {
            // The order will probably be paid, and may then justify the current rung.
            (placement.rung, placement.until) = (current, min(placement.until, end))
            return end
        }
        guard let placedAt = orders.refunded, let end = orders.end(ofHold: hold, from: placedAt, at: features.time)
        else { return nil }
        // A refunded order never adds to the order count or the spend, but it shows that the customer was recently
        // active. So evaluate the ladder again as if the last order had been placed on that date.
        var recent = features
        (recent.lastOrder, recent.lastOrderDay) = (placedAt, constants.zone.day(of: placedAt))
        var lenient = decide(recent, constants)
        applyMargin(to: &lenient, current: current, recent, constants)
        placement.until = min(placement.until, lenient.until, end)
        if lenient.dependsOnClicks { placement.dependsOnClicks = true }
        guard isDowngrade(from: lenient.rung, to: placement.rung) else { return nil }
        placement.rung = isDowngrade(from: current, to: lenient.rung) ? lenient.rung : current
        return end
    }
}
