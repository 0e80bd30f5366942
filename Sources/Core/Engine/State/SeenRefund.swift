// Stores a refund's identity and the amount that it deducted in one 24-byte `seen` entry.
import Model

/// Half of the amount is stored in the low bits of the event key, and half in the low bits of the order key. The
/// remaining bits still distinguish the refunds of one order and the orders of one customer
/// (docs/development/decisions/0028).
extension Entry {
    private static let eventBits: UInt64 = 24
    private static let orderBits: UInt64 = 23
    /// The stored value for a refund of the whole remainder.
    private static let everything: Int64 = 1 << Int64(eventBits + orderBits) - 1

    /// For a refund with `hasAmount`, the amount that it deducted, in minor units of the order's currency. It is nil if
    /// the refund took the whole remainder.
    var took: Int64? {
        get { number == Entry.everything ? nil : number }
        set { number = newValue.map { min($0, Entry.everything - 1) } ?? Entry.everything }
    }

    /// The raw bits behind `deducted`. While the refund is pending, they hold the `pendingID` of its `pendingRefund`
    /// entry.
    var number: Int64 {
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
            flags.insert(.sized)
        }
    }

    /// Returns the part of an order key that all entries of the order preserve. It identifies the order within one
    /// customer.
    static func tag(ofOrder key: UInt64) -> UInt64 { key >> orderBits }

    /// The tag of the order that this entry belongs to.
    var orderTag: UInt64 { Entry.tag(ofOrder: kind == .seen ? UInt64(bitPattern: value) : key) }

    var isRefund: Bool { kind == .seen && !flags.contains(.line) }

    func isRefund(_ event: UInt64, of order: UInt64) -> Bool {
        isRefund && (key ^ event) >> Entry.eventBits == 0 && orderTag == Entry.tag(ofOrder: order)
    }

    /// For a pending refund, a hash that distinguishes it from the order's other pending refunds. Refunds with the same
    /// hash deduct the same amount.
    var waitingNumber: Int64 {
        let number = Engine.spread(UInt64(bitPattern: value) ^ (flags.contains(.wiped) ? .max : 0))
        return Int64(number >> (64 - Entry.eventBits - Entry.orderBits))
    }
}

extension Engine {
    /// Calls `body` with each `seen` refund of this order, whether or not the order itself is known.
    func eachRefund(
        of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>, _ body: (UnsafeMutablePointer<Entry>) -> Void
    ) {
        if !row.pointee.contents.contains(.seen) { return }
        let tag = Entry.tag(ofOrder: order)
        let first = store.first(of: row)
        for place in 0..<Int(row.pointee.entryCount) where first[place].isRefund && first[place].orderTag == tag {
            body(first + place)
        }
    }

    /// Returns true if this refund was already applied. A refund is retained for as long as its order is, or while it
    /// is pending.
    func wasRefunded(_ event: UInt64, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        if !row.pointee.contents.contains(.seen) { return false }
        let entries = store.entries(of: row)
        if let summary = store.summary(of: row) {
            return summary.place(of: event, count: entries.count) { entries[$0].isRefund(event, of: order) } != nil
        }
        return entries.contains { $0.isRefund(event, of: order) }
    }

    /// A pending refund whose order has arrived, and the amount to deduct.
    struct Waited {
        var number: Int64
        /// The same as `Entry.deducted`.
        var took: Int64?
    }

    /// Removes and returns the pending refunds of an order that has arrived. `rate` is the rate at which the order was
    /// paid, or nil for the base currency.
    func takeWaiting(
        for order: UInt64, at rate: PaidRate?, _ row: UnsafeMutablePointer<CustomerRow>
    ) -> [Waited] {
        var waited: [Waited] = []
        while let refund = find(.pendingRefund, order, row) {
            let isWhole = refund.pointee.flags.contains(.wiped)
            let amount = WaitingAmount(value: refund.pointee.value, rates: paidRates.count)
            let took = isWhole ? nil : amount.map { units($0, at: rate) } ?? 0
            waited.append(Waited(number: refund.pointee.waitingNumber, took: took))
            remove(refund - store.first(of: row), row)
        }
        return waited
    }

    /// Stores the deducted amounts in the `seen` entries of the matched refunds. Returns the refunds that have no such
    /// entry to update, because an older rfmd stored less about them.
    @discardableResult
    func settle(_ waited: [Waited], _ order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> [Waited] {
        if waited.isEmpty { return [] }
        var rest = waited
        eachRefund(of: order, row) { refund in
            // A refund that expired while it was pending stays inactive.
            guard refund.pointee.flags.contains(.idle),
                let place = rest.firstIndex(where: { $0.number == refund.pointee.number })
            else { return }
            refund.pointee.took = rest.remove(at: place).took
            refund.pointee.flags.remove(.idle)
        }
        return rest
    }
}
