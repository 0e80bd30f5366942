// What is remembered of a refund: that it was read, and what it took off its order, in the 24 bytes of any other event.
import Model

/// Half of the amount stands in the lowest bits of the event's key, half in those of the order's: what is left of both still tells one refund of an
/// order from another, and one order of a customer from another (docs/development/decisions/0028).
extension Entry {
    private static let eventBits: UInt64 = 24
    private static let orderBits: UInt64 = 23
    /// Stands for all that was left.
    private static let everything: Int64 = 1 << Int64(eventBits + orderBits) - 1

    /// Of a refund that is `sized`: what it took off its order, in minor units of the order's currency; nil: all that was left.
    var took: Int64? {
        get { number == Entry.everything ? nil : number }
        set { number = newValue.map { min($0, Entry.everything - 1) } ?? Entry.everything }
    }

    /// The same bits. While a refund waits for its order they say which of the waiting ones it is.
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

    /// Names an order of a customer, as far as everything that is kept beside it does.
    static func tag(ofOrder key: UInt64) -> UInt64 { key >> orderBits }

    /// Of what is kept beside an order, or was seen of it.
    var orderTag: UInt64 { Entry.tag(ofOrder: kind == .seen ? UInt64(bitPattern: value) : key) }

    var isRefund: Bool { kind == .seen && !flags.contains(.line) }

    func isRefund(_ event: UInt64, of order: UInt64) -> Bool {
        isRefund && (key ^ event) >> Entry.eventBits == 0 && orderTag == Entry.tag(ofOrder: order)
    }

    /// Of a waiting refund: what tells it from others of the same order. Those that are alike take the same.
    var waitingNumber: Int64 {
        let number = Engine.spread(UInt64(bitPattern: value) ^ (flags.contains(.wiped) ? .max : 0))
        return Int64(number >> (64 - Entry.eventBits - Entry.orderBits))
    }
}

extension Engine {
    /// Refunds of this order that were read, whether or not it is known.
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

    /// True if this refund was applied before. It is known as long as its order is, or waits for it.
    func wasRefunded(_ event: UInt64, of order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> Bool {
        if !row.pointee.contents.contains(.seen) { return false }
        let entries = store.entries(of: row)
        if let summary = store.summary(of: row) {
            return summary.place(of: event, count: entries.count) { entries[$0].isRefund(event, of: order) } != nil
        }
        return entries.contains { $0.isRefund(event, of: order) }
    }

    /// A refund that waited for its order, and what it takes off it.
    struct Waited {
        var number: Int64
        /// As `Entry.took`.
        var took: Int64?
    }

    /// Ends the waiting of refunds for an order that has come, which is paid at `rate`, or in the base currency.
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

    /// Notes with refunds whose order has come what they took. Returns those of which an earlier rfmd remembered less.
    @discardableResult
    func settle(_ waited: [Waited], _ order: UInt64, _ row: UnsafeMutablePointer<CustomerRow>) -> [Waited] {
        if waited.isEmpty { return [] }
        var rest = waited
        eachRefund(of: order, row) { refund in
            // One that waited too long stays idle.
            guard refund.pointee.flags.contains(.idle),
                let place = rest.firstIndex(where: { $0.number == refund.pointee.number })
            else { return }
            refund.pointee.took = rest.remove(at: place).took
            refund.pointee.flags.remove(.idle)
        }
        return rest
    }
}
