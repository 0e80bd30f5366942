// Decides which of two records of one order is in force. The newer one usually is, but a vendor's times are too coarse
// and too stale to decide alone whether money went back. The engine asks here for each order update, and so do a merge
// of two customers and the intake's ledger of sales. Decision 0078 gives the reasons.

/// What one record, or the stored state, says about an order. Amounts are in minor units of the order's currency.
package struct OrderVersion {
    package enum Status {
        case counts
        /// The order was paid and then cancelled.
        case cancelled
        /// The order was cancelled without having been paid. Its payment may still be retried with success.
        case failed
        /// The order has stopped counting without a cancellation, for example because its row was deleted.
        case removed
    }

    /// The time of the update in ms, or nil if the order has only had purchases.
    package var time: Int64?
    package var status: Status
    /// The amount less all refunds. It may be negative, and it ignores a cancellation.
    package var sum: Int64
    /// The refunded total that this update stated, if any.
    package var returned: Int64?
    package var hasRefund = false
    /// True if `time` is that of an export.
    package var isImport = false
    /// True for an import, unless a live record has reduced the order as far.
    package var hasOnlyImports = false
    /// The time of the order's newest live update in ms, if one is known.
    package var liveTime: Int64?

    package init(time: Int64?, status: Status, sum: Int64) { (self.time, self.status, self.sum) = (time, status, sum) }

    private var left: Int64 { status == .counts ? max(0, sum) : 0 }

    /// True if a live record has refunded or cancelled the order.
    private var isReducedLive: Bool {
        !hasOnlyImports && (status == .cancelled || hasRefund && (status == .counts || time == nil))
    }

    /// Returns true if this update replaces `stored`, which was read before it and has the same currency.
    package func replaces(_ stored: OrderVersion) -> Bool {
        if raisesLiveReduction(stored) { return false }
        if time == stored.time { return correctsImport(stored) || !undoesReduction(stored) }
        return time ?? .min > stored.time ?? .min || reducesImport(stored)
    }

    /// Returns the refunded total that holds once this update has replaced `stored`, or nil if it states none. Of two
    /// simultaneous totals, the larger one is the later.
    package func total(replacing stored: OrderVersion) -> Int64? {
        time == stored.time && !correctsImport(stored) ? returned.map { max($0, stored.returned ?? 0) } : returned
    }

    /// Returns true if this version leaves as much as a live refund or cancellation did, which then stays protected.
    package func confirmsLiveReduction(_ stored: OrderVersion) -> Bool { stored.isReducedLive && left == stored.left }

    /// Returns true if both versions are imports, as when a file is imported again with other options.
    package func correctsImport(_ stored: OrderVersion) -> Bool { hasOnlyImports && stored.hasOnlyImports }

    /// Returns true for an export that lacks a live refund or cancellation. It may have no column for refunds, or may
    /// have been made before one that the vendor did not date.
    private func raisesLiveReduction(_ stored: OrderVersion) -> Bool {
        // In a merge, the import may already have followed a live update that undid the reduction.
        isImport && stored.isReducedLive && left > stored.left && liveTime ?? .min <= stored.liveTime ?? .min
    }

    /// Returns true if this update would restore a cancelled order, or states less than was refunded of one that counts.
    private func undoesReduction(_ stored: OrderVersion) -> Bool {
        guard status == .counts else { return false }
        return stored.status == .cancelled || stored.status == .counts && returned ?? .max < stored.returned ?? 0
    }

    /// Returns true for a live refund or cancellation that a later export lacks, and that no live update has outdated.
    private func reducesImport(_ stored: OrderVersion) -> Bool {
        guard !isImport, stored.isImport, time ?? .min >= stored.liveTime ?? .min else { return false }
        let isReduction = status == .cancelled || status == .failed || returned ?? 0 > stored.returned ?? 0
        return isReduction && left < stored.left
    }
}
