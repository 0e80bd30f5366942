// Records the refunds that were applied to a customer, so that duplicates are detected and amounts can be recomputed. A
// refund's identity and its deducted amount share one 24-byte `appliedEvent` entry in the customer's state. A refund is
// "pending" if it arrived before its order.
import Model

/// An `appliedEvent` entry holds two hashes, the event key and the order key, and has no room for an amount. The amount
/// therefore overwrites part of each: its low 24 bits go into the event key, and its high 23 bits into the order key.
/// The remaining bits of the keys are still enough to tell an order's refunds apart, and likewise a customer's orders
/// (docs/development/decisions/0028).
extension Entry {
    private static let eventBits: UInt64 = 24
    private static let orderBits: UInt64 = 23
    /// Stored in place of an amount when the order's entire remaining balance was refunded.
    private static let fullRefundMarker: Int64 = 1 << Int64(eventBits + orderBits) - 1

    /// The amount that this refund deducted, in minor units of the order's currency, or nil if it refunded the entire
    /// remaining balance. Valid only if `hasAmount` is set.
    var deducted: Int64? {
        get { payload == Entry.fullRefundMarker ? nil : payload }
        set { payload = newValue.map { min($0, Entry.fullRefundMarker - 1) } ?? Entry.fullRefundMarker }
    }

    /// The raw bits behind `deducted`. While the refund is pending, they hold the `pendingID` of its `pendingRefund`
    /// entry.
    var payload: Int64 {
        get {
            let low = key & (1 << Entry.eventBits - 1)
            let high = UInt64(bitPattern: value) & (1 << Entry.orderBits - 1)
            return Int64(high << Entry.eventBits | low)
        }
        set {
            let amount = UInt64(newValue)
            key = key & ~(1 << Entry.eventBits - 1) | amount & (1 << Entry.eventBits - 1)
            let order = UInt64(bitPattern: value) & ~(1 << Entry.orderBits - 1)
            value = Int64(bitPattern: order | amount >> Entry.eventBits)
            flags.insert(.hasAmount)
        }
    }

    /// Returns the bits of an order key that are left intact in all of the order's entries. They identify the order
    /// among the customer's orders.
    static func tag(ofOrder key: UInt64) -> UInt64 { key >> orderBits }

    /// The tag of the order that this entry belongs to.
    var orderTag: UInt64 { Entry.tag(ofOrder: kind == .appliedEvent ? UInt64(bitPattern: value) : key) }

    var isRefund: Bool { kind == .appliedEvent && flags.isDisjoint(with: [.line, .otherTime]) }

    /// The bits of the event key that are not overwritten by an amount.
    var eventTag: UInt64 { key >> Entry.eventBits }

    /// Returns true if this entry records the order line with this event key. If customers can be merged, a line stores
    /// its amount in the same way as a refund, so only the remaining bits of the key are compared.
    func isLine(_ event: UInt64) -> Bool {
        kind == .appliedEvent
            && (key == event || flags.contains([.line, .hasAmount]) && eventTag == event >> Entry.eventBits)
    }

    func isRefund(_ event: UInt64, of order: UInt64) -> Bool {
        isRefund && (key ^ event) >> Entry.eventBits == 0 && orderTag == Entry.tag(ofOrder: order)
    }

    /// For an applied refund, returns its amount, or nil if it has none or deducts nothing any more. `pending` is its
    /// `pendingRefund` entry while its order is unknown.
    func refundedUnits(pending: Entry?) -> Int64? {
        guard let pending else { return flags.intersection([.hasAmount, .inactive]) == .hasAmount ? deducted : nil }
        return pending.flags.contains(.voided)
            ? nil : PendingAmount(value: pending.value, rates: Limits.paidRates)?.units
    }

    /// For an applied refund, returns what a record with the same event id competes with. It is nil if no such record
    /// can change the refund.
    func revision(pending: Entry?, otherTimes: [Int64]) -> RefundRevision? {
        refundedUnits(pending: pending).map { RefundRevision(time: time, otherTimes: otherTimes, isZero: $0 == 0) }
    }

    /// For an applied refund, returns the entry that holds the time of a repeat or a reversal (see `RefundRevision`).
    func otherTime(_ time: Int64, zone: ZoneCalendar) -> Entry {
        var entry = self
        entry.payload = 0
        entry.flags = .otherTime
        entry.setTime(time, zone: zone)
        return entry
    }

    func isOtherTime(of refund: Entry) -> Bool {
        kind == .appliedEvent && flags == .otherTime && eventTag == refund.eventTag && orderTag == refund.orderTag
    }

    /// For a `pendingRefund` entry, a hash that distinguishes it from the order's other pending refunds. Refunds with
    /// the same hash deduct the same amount.
    var pendingID: Int64 {
        let hash = Engine.mix(UInt64(bitPattern: value) ^ (flags.contains(.voided) ? .max : 0))
        return Int64(hash >> (64 - Entry.eventBits - Entry.orderBits))
    }
}

extension Engine {
    /// Calls `body` with each applied refund of this order, whether or not the order itself is known.
    func forEachRefund(
        of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, _ body: (UnsafeMutablePointer<Entry>) -> Void
    ) {
        if !row.pointee.contents.contains(.otherEntries) { return }
        let tag = Entry.tag(ofOrder: order)
        let first = store.first(of: row)
        for index in 0..<Int(row.pointee.entryCount) where first[index].isRefund && first[index].orderTag == tag {
            body(first + index)
        }
    }

    /// Returns true if the order line or refund was already applied. Its entry is kept as long as the order is
    /// retained, or as long as the refund is pending.
    @inline(__always)
    func hasAppliedEvent(_ event: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, where matches: (Entry) -> Bool)
        -> Bool
    {
        if !row.pointee.contents.contains(.otherEntries) { return false }
        let entries = store.entries(of: row)
        if let summary = store.summary(of: row) {
            return summary.index(of: event, count: entries.count) { matches(entries[$0]) } != nil
        }
        return entries.contains(where: matches)
    }

    /// A pending refund whose order has arrived, and the amount to deduct.
    struct MatchedRefund {
        var pendingID: Int64
        /// The amount in minor units of the order's currency, or nil for the entire remaining balance.
        var deducted: Int64?
    }

    /// Removes and returns the pending refunds of an order that has arrived. `rate` is the order's exchange rate, or
    /// nil if the order was paid in the base currency.
    func takePendingRefunds(
        for order: UInt64, at rate: ExchangeRate?, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> [MatchedRefund] {
        var matched: [MatchedRefund] = []
        while let refund = find(.pendingRefund, order, row) {
            let isFull = refund.pointee.flags.contains(.voided)
            let amount = PendingAmount(value: refund.pointee.value, rates: paidRates.count)
            let deducted = isFull ? nil : amount.map { units($0, at: rate) } ?? 0
            matched.append(MatchedRefund(pendingID: refund.pointee.pendingID, deducted: deducted))
            remove(refund - store.first(of: row), row)
        }
        return matched
    }

    /// Stores the deducted amounts in the `appliedEvent` entries of the matched refunds. Returns the refunds that have
    /// no such entry to update, because an older release recorded them in less detail.
    @discardableResult
    func recordDeductions(_ matched: [MatchedRefund], _ order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>)
        -> [MatchedRefund]
    {
        if matched.isEmpty { return [] }
        var remaining = matched
        forEachRefund(of: order, row) { refund in
            // A refund that expired while it was pending stays inactive.
            guard refund.pointee.flags.contains(.inactive),
                let index = remaining.firstIndex(where: { $0.pendingID == refund.pointee.payload })
            else { return }
            refund.pointee.deducted = remaining.remove(at: index).deducted
            refund.pointee.flags.remove(.inactive)
        }
        return remaining
    }
}
