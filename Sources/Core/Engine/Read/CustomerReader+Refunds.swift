// Reads what has been refunded of a customer's retained orders, so that reports can show sales before refunds.
import Model
import Rules

/// What has been refunded of one order. The amount is in minor units of the base currency.
package struct OrderRefund {
    package let key: UInt64
    /// The time and the day of the order, because the state does not keep those of every refund.
    package let time, day: Int64
    package let amount: Int64
    /// Whether nothing is left, so that the order no longer counts.
    package let isWhole: Bool
}

extension CustomerReader {
    /// Returns one element for each refunded order, unsorted. A cancelled order was no sale, and so has none.
    package func refunds(of ordinal: Int) -> [OrderRefund] {
        guard hasRefund(ordinal) else { return [] }
        var orders: [Entry] = []
        var attached: [UInt64: [Entry]] = [:]
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            if entry.kind == .order && entry.flags.contains(.refunded) { orders.append(entry) }
            if entry.isAttachedToOrder { attached[entry.orderTag, default: []].append(entry) }
        }
        return orders.compactMap { refund(of: $0, attached[$0.orderTag] ?? []) }
    }

    private func refund(of order: Entry, _ attached: [Entry]) -> OrderRefund? {
        func update(_ flag: Entry.Flags) -> Entry? {
            attached.first { $0.kind == .orderState && $0.flags.contains(flag) }
        }
        var total = RefundTotal(update(.hasReturned).map { RefundTotal.Stated($0) })
        for entry in attached where entry.isRefund { total.add(entry) }
        let paid = attached.first { $0.kind == .paid }
        let left = paid?.value ?? order.sum
        let units = left + total.units
        // A shop ends an order that it has refunded in full as it ends a cancelled one, but also states the refund.
        let isReturned = left <= 0 || total.aloneVoids(amount: units, marks: update(.latest)?.flags ?? [])
        if order.flags.contains(.voided) && !isReturned { return nil }
        let sale =
            paid.map { engine.paidRates[$0.rateIndex].toBase(max(0, units), places: engine.rules.currencyExponent) }
            ?? units
        guard sale > order.net else { return nil }
        return OrderRefund(
            key: order.key, time: order.time, day: order.day, amount: sale - order.net, isWhole: order.isFullyRefunded)
    }
}
