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
    /// The refunded total that was stated for `time`, if any.
    var returned: Int64?
    /// The amount less all refunds. It may be negative, and it ignores a cancellation.
    var sum: Int64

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
        let isImported = marks.contains(.imported)
        // An export may lack the refunds, or may have been made before one that the vendor did not date.
        if isImported && stored.isReducedLive && left > stored.left { return false }
        if time ?? .min > stored.time ?? .min { return true }
        if time != stored.time {
            let isReduction = marks.contains(.cancelled) || returned ?? 0 > stored.returned ?? 0
            return !isImported && stored.marks.contains(.exportTime) && isReduction && left < stored.left
        }
        if isVoided || correctsImport(stored) { return true }
        return !stored.isCancelled && (stored.isVoided || returned ?? .max >= stored.returned ?? 0)
    }

    /// Returns true if both versions are imports, as when a file is imported again with other options.
    func correctsImport(_ stored: OrderVersion) -> Bool { marks.intersection(stored.marks).contains(.imported) }
}
