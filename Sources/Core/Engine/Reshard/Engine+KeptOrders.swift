// Reduces a state to the orders that a recount cannot read again.
import CXXHash
import Model

/// The orders that the inputs still hold. A corrected mapping may change an order's customer, its time or its id, so
/// any two of the three identify it.
package struct HeldOrders {
    fileprivate var byCustomer:
        [[UInt8]: [(key: UInt64, time: Int64, amount: Int64, isBackfill: Bool, isReread: Bool)]] = [:]
    /// Each order's key plus its UTC day.
    fileprivate var datedKeys: Set<UInt64> = []
    /// The times of the held orders that count, by key, until the old state turns out to know them.
    private var unmatched: [UInt64: Int64] = [:]
    /// The period that the kept totals of rolled-up orders cover.
    private var keptTotals = (first: Int64.max, last: Int64.min)

    /// After `keepOrders`, the number of held orders that another customer's totals may include. Totals have no order ids.
    package var possibleDoubles: Int { unmatched.values.count { keptTotals.first <= $0 && $0 <= keptTotals.last } }

    package init() {}

    /// The key of an order in a state that has the fixed hash key.
    package static func key(_ order: UnsafeRawBufferPointer) -> UInt64 {
        rfmd_hash64(order.baseAddress, order.count, 0)
    }

    /// `customer` is the id under which the old state knows the event's customer. The new mapping's events come first,
    /// and only they are `isReread`.
    package mutating func add(_ event: EngineInput, of customer: [UInt8], isReread: Bool = true) {
        guard event.kind == .purchase || event.kind == .order else { return }
        let key = HeldOrders.key(event.order)
        byCustomer[customer, default: []].append((key, event.occurredAt, event.amount ?? 0, event.isBackfill, isReread))
        if isReread { unmatched[key] = event.orderState?.pointee.isVoided == true ? nil : event.occurredAt }
        datedKeys.insert(key &+ UInt64(truncatingIfNeeded: event.occurredAt / CivilTime.millisecondsPerDay))
    }

    /// Forgets the orders with these keys, so that the old state keeps them. Call it after the last `add`.
    package mutating func release(_ keys: Set<UInt64>) {
        if keys.isEmpty { return }
        for order in byCustomer.values.joined() where keys.contains(order.key) {
            unmatched[order.key] = nil
            datedKeys.remove(order.key &+ UInt64(truncatingIfNeeded: order.time / CivilTime.millisecondsPerDay))
        }
        byCustomer = byCustomer.mapValues { orders in orders.filter { !keys.contains($0.key) } }
    }

    fileprivate mutating func remove(from body: inout MovedCustomer.Body, of id: [UInt8]) {
        let (held, orders) = (byCustomer[id] ?? [], body.entries.filter { $0.kind == .order })
        let heldKeys = Set(held.map(\.key))
        var seen = Set(orders.map(\.key))
        let unknown = held.filter { seen.insert($0.key).inserted }
        let kept = orders.filter { order in
            !heldKeys.contains(order.key) && !datedKeys.contains(order.key &+ UInt64(truncatingIfNeeded: order.utcDay))
                && !unknown.contains {
                    $0.time == order.time && ($0.amount == order.sum || order.flags.contains(.refunded))
                }
        }
        for order in orders { unmatched[order.key] = nil }
        let tags = Set(kept.map(\.orderTag))
        body.entries.removeAll { !($0.kind == .order || $0.isAttachedToOrder) || !tags.contains($0.orderTag) }
        guard var totals = body.rolledUp else { return }
        // Totals cannot be divided. While they stay, an order of their period counts as a duplicate, except in backfill.
        let inside = unknown.filter { (totals.first...totals.last).contains($0.time) }
        let isAllHeld = inside.count >= totals.count && inside.contains { $0.time == totals.first }
        for order in inside where order.isBackfill && totals.count > 1 {
            totals.count -= 1
            totals.net = max(0, totals.net - order.amount)
        }
        totals.days = min(totals.days, totals.count)
        body.rolledUp = isAllHeld ? nil : totals
        for order in inside where isAllHeld || order.isReread { unmatched[order.key] = nil }
        if !isAllHeld { keptTotals = (min(keptTotals.first, totals.first), max(keptTotals.last, totals.last)) }
    }
}

extension Engine {
    /// Calls `body` for each retained order that counts, and is neither held nor marked as imported. `updatedAt` is the
    /// time of its newest update, or nil if it has had none.
    package func forEachOrder(except held: inout HeldOrders, _ body: (_ placedAt: Int64, _ updatedAt: Int64?) -> Void) {
        for ordinal in 0..<table.count {
            let entries: [Entry] = reducedBody(of: ordinal, without: &held)?.entries ?? []
            var updates: [UInt64: Entry] = [:]
            for entry in entries where entry.kind == .orderState && entry.flags.contains(.latest) {
                updates[entry.key] = entry
            }
            for order in entries where order.kind == .order && !order.isFullyRefunded {
                let update = updates[order.key]
                if update?.flags.contains(.exportTime) != true { body(order.time, update?.time) }
            }
        }
    }

    private func reducedBody(of ordinal: Int, without held: inout HeldOrders) -> MovedCustomer.Body? {
        catchUpVersion(ordinal, table.row(ordinal))
        takeEffects(nil)
        guard var body = MovedCustomer(ordinal, of: self).body else { return nil }
        held.remove(from: &body, of: table.withID(ordinal) { [UInt8]($0) })
        return body
    }

    /// Adds the orders of `old` that are not held, with their customers' attributes, and emits nothing. `admit` receives
    /// each such customer with the keys and the number of their orders. It returns their former ids, or nil to skip them.
    package func keepOrders(
        of old: Engine, except held: inout HeldOrders, admit: ([UInt8], _ keys: [UInt64], _ count: Int) -> [[UInt8]]?
    ) {
        for source in 0..<old.table.count {
            let id = old.table.withID(source) { Array($0) }
            guard var body = old.reducedBody(of: source, without: &held) else { continue }
            let orders = body.entries.filter { $0.kind == .order }
            let times = orders.map(\.time) + (body.rolledUp.map { [$0.first, $0.last] } ?? [])
            guard let first = times.min(), let last = times.max(),
                let ids = admit(id, orders.map(\.key), orders.count + Int(body.rolledUp?.count ?? 0))
            else { continue }
            (body.firstSeen, body.lastEvent, body.activity, body.waits) = (first, last, nil, [])
            body.portrait.removeAll { $0.item.kind == .clicks }
            // The clock stays as early as possible, so that the inputs are read at their own times.
            clock = max(clock ?? .min, min(last, body.clock))
            id.withUnsafeBytes { id in
                fill(addCustomer(id, hash: table.hash(id), seenAt: first), with: body)
                setFormerIDs(ids, of: id)
                suspend(id, at: nil, mute: .backfill)
                _ = join(
                    id, state: .init(start: nil, count: 0), isLast: true, followsSender: false, wasSentBefore: false)
            }
        }
    }
}
