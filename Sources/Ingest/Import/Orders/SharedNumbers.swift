// Keeps apart different orders that have the same number, as when numbering restarts or two tills count separately.

final class SharedNumbers {
    /// The orders of each shared number with their ledger indexes, oldest first.
    private var groups: [String: [(index: Int, order: Order)]] = [:]
    /// What events append to an order's id, by ledger index. With `identity`, rfmd would otherwise take two customers'
    /// orders for one order that has moved.
    var suffixes: [Int32: String] = [:]
    /// For the report, the orders that were refunded under a shared number, by ledger index.
    private(set) var refunded: [Int: (number: String, count: Int)] = [:]

    /// Call this once the ledger's duplicates are resolved.
    func find(in ledger: OrderLedger) {
        func forEachSale(_ body: (Int, String) -> Void) {
            for (index, order) in ledger.orders.enumerated() where !order.isReturn && !order.isReplaced {
                if order.time != nil && !order.isEarlier { body(index, order.number) }
            }
        }
        forEachSale { index, number in if ledger.order(named: number) ?? index != index { groups[number] = [] } }
        if groups.isEmpty { return }
        forEachSale { index, number in groups[number]?.append((index, ledger.orders[index])) }
        groups = groups.filter { $0.value.count > 1 }.mapValues {
            $0.sorted { $0.order.time ?? 0 < $1.order.time ?? 0 }
        }
        for (number, group) in groups {
            var taken = Set(group.map(\.order.id))
            var seen: Set<String> = []
            for (index, order) in group where order.customer >= 0 && !seen.insert(order.id).inserted {
                var suffix = order.id == number ? Order.dateSuffix(order.time ?? 0) : ""
                while !taken.insert(order.id + suffix).inserted { suffix += "/\(taken.count)" }
                suffixes[Int32(index)] = suffix
            }
        }
    }

    func contains(_ number: String) -> Bool { groups[number] != nil }

    /// Chooses the order that a return refers to, among those that count. It prefers the orders of the `customers`
    /// that the return names, and then takes the latest before `time`, or else the oldest.
    func refund(_ number: String, customers: [Int32], at time: Int64?, counts: (Int) -> Bool) -> Int? {
        guard let group = groups[number] else { return nil }
        let own = group.filter { $0.order.customer >= 0 && customers.contains($0.order.customer) }
        let candidates = (own.isEmpty ? group : own).filter { counts($0.index) }
        guard let chosen = candidates.last(where: { $0.order.time ?? 0 <= time ?? .min }) ?? candidates.first else {
            return nil
        }
        refunded[chosen.index] = (number, group.count)
        return chosen.index
    }
}

extension Importer {
    /// The order's id in events.
    func orderID(_ index: Int32) -> String { ledger.names.saleIDs[index] ?? ownID(index) }

    /// The id that the order's own source has for it.
    func ownID(_ index: Int32) -> String {
        ledger.orders[Int(index)].id + (ledger.sharedNumbers.suffixes[index] ?? "")
    }

    /// The report's lines about returns whose order number is shared.
    var sharedNumberLines: String {
        let refunded = ledger.sharedNumbers.refunded.sorted { $0.key < $1.key }
        let lines = refunded.prefix(10).map { index, shared in
            let order = ledger.orders[index]
            let row = rowList(of: [Int(order.row)], count: 1, tables[Int(order.table)])
            return
                "  \(shared.count) orders have the number \(shared.number), and the one of \(order.day(of: order.time ?? 0)) was refunded: \(row)\n"
        }
        return lines.joined() + (refunded.count > lines.count ? "  and \(refunded.count - lines.count) more\n" : "")
    }
}
