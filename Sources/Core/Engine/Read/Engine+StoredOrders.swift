// Reads single orders with their refunds, so that an import can compare its files with what the engine has.
import CXXHash
import Model
import Rules

/// An order that the engine retains. Times are in ms, and amounts are in minor units of the order's currency.
package struct StoredOrder {
    package let key: UInt64
    package let time: Int64
    /// The amount before refunds.
    package let amount: Int64
    package let returned: Int64
    /// The currency, unless it is the base currency.
    package let currency: String?
    /// What the order adds to its customer's spend, in the base currency.
    package let net: Int64
    package let isCancelled: Bool
    /// The time of the order's newest update if that is an import, and no live record has reduced the order since.
    package let importedAt: Int64?
}

extension Engine {
    package typealias StoredRefund = (time: Int64, amount: Int64, hasID: (String) -> Bool)

    /// Returns the key under which an order is stored. The engine does not keep order ids.
    package func key(ofOrder id: UnsafeRawBufferPointer) -> UInt64 { rfmd_hash64(id.baseAddress, id.count, hashKey) }

    package func storedOrder(_ key: UInt64, of ordinal: Int) -> StoredOrder? {
        let row = table.row(ordinal)
        return store.withUnpackedEntries(row) {
            guard let order = find(.order, key, row)?.pointee else { return nil }
            let (paid, latest) = (find(.paid, key, row)?.pointee, find(.latest, of: key, row)?.pointee)
            let refunds = refundTotal(statedTotal(of: key, row), of: key, row)
            let amount = (paid?.value ?? order.sum) + refunds.units
            return StoredOrder(
                key: key, time: order.time, amount: amount, returned: refunds.isFullRefund ? amount : refunds.units,
                currency: paid.map { paidRates[$0.rateIndex].code }, net: order.net,
                isCancelled: order.flags.contains(.voided) && !refunds.isFullRefund,
                importedAt: latest.flatMap { $0.flags.contains(.imported) ? $0.time : nil })
        }
    }

    package func orderKeys(of ordinal: Int) -> [UInt64] {
        var keys: [UInt64] = []
        store.forEach(of: table.row(ordinal)) { if $0.kind == .order { keys.append($0.key) } }
        return keys
    }

    /// Returns an order's refund events that have an amount. The engine does not keep their ids, but can test for one.
    package func refunds(ofOrder key: UInt64, of ordinal: Int) -> [StoredRefund] {
        var refunds: [StoredRefund] = []
        store.forEach(of: table.row(ordinal)) { [hashKey] entry in
            guard entry.isRefund, entry.orderTag == Entry.tag(ofOrder: key),
                let amount = entry.refundedUnits(pending: nil)
            else { return }
            func hasID(_ id: String) -> Bool {
                Array(id.utf8).withUnsafeBytes {
                    entry.isRefund(Engine.eventKey($0, orderKey: key, isRefund: true, hashKey: hashKey), of: key)
                }
            }
            refunds.append((entry.time, amount, hasID))
        }
        return refunds
    }

    /// Returns an order's values in a dimension. There are none if the rules do not declare it.
    package func values(ofOrder key: UInt64, of ordinal: Int, in dimension: String) -> [String] {
        guard let field = rules.schema.dimensions.firstIndex(of: dimension) else { return [] }
        let items = portraits.items(ordinal)
        return items[items.values(ofOrder: key, dimension: field)].map {
            String(decoding: portraits.texts[$0.code], as: UTF8.self)
        }
    }
}

extension ExchangeRate {
    fileprivate var code: String {
        withUnsafeBytes(of: currency.bigEndian) { String(decoding: $0.drop { $0 == 0 }, as: UTF8.self) }
    }
}
