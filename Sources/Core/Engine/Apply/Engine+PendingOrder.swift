// Remembers a customer's latest unpaid ("pending") order, and finds their recent unpaid or fully refunded orders. Such
// orders do not count towards the order count or spend, but they show that the customer is active, so they can delay
// warnings and downgrades (see Hold.swift).
import Model
import Rules

extension Entry {
    /// A pending order has no entry kind of its own. It is stored as an entry of kind `downgrade` with this key,
    /// whereas the key of a real downgrade is the hash of its segmentation's name.
    static let pendingOrderKey: UInt64 = 0

    var isPendingOrder: Bool { kind == .downgrade && key == Entry.pendingOrderKey }
}

extension Engine {
    /// Stores an unpaid order, replacing any earlier one. An unpaid order does not count as one of the customer's
    /// orders. If the same order is already stored as a real order, the event is a duplicate.
    func applyPendingOrder(_ input: EngineInput, _ row: UnsafeMutablePointer<CustomerRow>) -> Outcome {
        let key = orderKey(input)
        if find(.order, key, row) != nil { return .duplicate }
        guard rules.hasHold else { return .accepted }
        let order = Entry(.downgrade, key: Entry.pendingOrderKey, time: input.occurredAt, value: Int64(bitPattern: key))
        if let earlier = find(.downgrade, Entry.pendingOrderKey, row) {
            if earlier.pointee.time <= order.time { earlier.pointee = order }
        } else {
            append(order, row)
        }
        return .accepted
    }

    /// Returns the times of the customer's pending order and latest fully refunded order, if they are later than the
    /// last order that counts. `features` must hold the customer's lifetime totals.
    @inline(never)
    func uncountedOrders(_ row: UnsafeMutablePointer<CustomerRow>, _ features: Features) -> UncountedOrders {
        let lastCounted = features.ordersTotal == 0 ? Int64.min : features.lastOrder
        var (pending, refundedAt): (Entry?, Int64?) = (nil, nil)
        store.forEach(of: row) { entry in
            guard entry.time > lastCounted else { return }
            if entry.isPendingOrder { pending = entry }
            if entry.kind == .order && entry.isFullyRefunded { refundedAt = max(entry.time, refundedAt ?? .min) }
        }
        if let key = pending.map({ UInt64(bitPattern: $0.value) }) {
            // An order that has since been paid or cancelled is no longer pending.
            store.forEach(of: row) { if $0.kind == .order && $0.key == key { pending = nil } }
        }
        return UncountedOrders(pending: pending?.time, refunded: refundedAt)
    }
}
