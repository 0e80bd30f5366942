// Decides which of two records of one order is in force. The newer one usually is, but a vendor's times are too coarse
// and too stale to decide alone whether money went back. The engine asks here for each order update, and so does a
// merge of two customers. Decision 0078 gives the reasons.
import Model

/// What one record, or the stored state, says about an order. Amounts are in minor units of the order's currency.
struct OrderVersion {
    /// The time of the update in ms, or nil if the order has only had purchases.
    var time: Int64?
    /// The flags of the order's entry.
    var order: Entry.Flags
    /// The flags of the update, of which only `Entry.updateMarks` are read.
    var marks: Entry.Flags
    /// The refunded total that this update stated, if any.
    var returned: Int64?
    /// The amount less all refunds. It may be negative, and it ignores a cancellation.
    var sum: Int64
    /// The time of the order's newest live update in ms, if one is known.
    var liveTime: Int64?

    private var isImport: Bool { marks.contains(.exportTime) }
    private var isVoided: Bool { order.contains(.voided) }
    private var left: Int64 { isVoided ? 0 : max(0, sum) }
    /// True if the order was cancelled after it had been paid. A failed payment may still be retried with success.
    private var isCancelled: Bool { marks.intersection([.cancelled, .failed]) == .cancelled }

    /// True if a live record has refunded or cancelled the order.
    private var isReducedLive: Bool {
        order.contains(.refunded) && !marks.contains(.imported) && (!isVoided || isCancelled || time == nil)
    }

    /// Returns true if this update replaces `stored`, which was read before it and has the same currency.
    func replaces(_ stored: OrderVersion) -> Bool {
        // An export may lack the refunds, or may have been made before one that the vendor did not date.
        let raisesLiveReduction = isImport && stored.isReducedLive && left > stored.left
        // In a merge, the import may already have followed a live update that undid the reduction.
        if raisesLiveReduction && liveTime ?? .min <= stored.liveTime ?? .min { return false }
        if time == stored.time { return winsTie(with: stored) }
        return time ?? .min > stored.time ?? .min || reducesImport(stored)
    }

    /// The last record wins a tie, unless it would undo a refund or a cancellation.
    private func winsTie(with stored: OrderVersion) -> Bool {
        if isVoided || correctsImport(stored) { return true }
        return !stored.isCancelled && (stored.isVoided || returned ?? .max >= stored.returned ?? 0)
    }

    /// Returns true for a live refund or cancellation that a later export lacks, and that no live update has outdated.
    private func reducesImport(_ stored: OrderVersion) -> Bool {
        guard !isImport, stored.isImport, time ?? .min >= stored.liveTime ?? .min else { return false }
        let isReduction = marks.contains(.cancelled) || returned ?? 0 > stored.returned ?? 0
        return isReduction && left < stored.left
    }

    /// Returns true if this version leaves as much as a live refund or cancellation did, which then stays protected.
    func confirmsLiveReduction(_ stored: OrderVersion) -> Bool { stored.isReducedLive && left == stored.left }

    /// Returns true if both versions are imports, as when a file is imported again with other options.
    func correctsImport(_ stored: OrderVersion) -> Bool { marks.intersection(stored.marks).contains(.imported) }
}
