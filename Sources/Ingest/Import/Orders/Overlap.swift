// Detects tables with different layouts that list the same sales under different numbers, such as invoices and their
// payments.

extension Importer {
    /// Throws if two tables seem to list the same sales, because the sales would count twice.
    func refuseOverlap() throws(Refusal) {
        let kinds = tables.map { read in tables.firstIndex { $0.table.isAlike(read.table) } ?? 0 }
        guard Set(kinds).count > 1, let (pair, why) = sameSums(kinds) ?? paymentsBesideSales(kinds) else { return }
        let (one, other) = (tables[pair.one].table, tables[pair.other].table)
        let way =
            one.sheet.map { "name the one that counts, as in --sheet \($0.shellQuoted)" } ?? "import only one of them"
        throw Refusal(
            "\(one.name) and \(other.name) seem to list the same sales under different numbers: \(why). If so, \(way). If they are "
                + "different sales, import one after the other")
    }

    /// Two layouts, each identified by the index of the first table that has it.
    private struct Pair: Hashable {
        var one: Int
        var other: Int
    }

    private struct Sale: Hashable {
        var customer: Int32
        var amount: Int64
    }

    private typealias Span = (first: Int64, last: Int64, count: Int)

    private func spans(_ kinds: [Int]) -> [Int: Span] {
        var spans: [Int: Span] = [:]
        for order in settlement.orders {
            let kind = kinds[Int(book.orders[Int(order.place)].table)]
            spans[kind] = (spans[kind]?.first ?? order.time, order.time, (spans[kind]?.count ?? 0) + 1)
        }
        return spans
    }

    private func sameSums(_ kinds: [Int]) -> (Pair, String)? {
        let spans = spans(kinds)
        var unmatched: [Sale: (kind: Int, time: Int64)] = [:]
        var matches: [Pair: (count: Int, sums: Set<Int64>)] = [:]
        for order in settlement.orders where order.amount > 0 {
            let known = book.orders[Int(order.place)]
            let (sale, kind) = (Sale(customer: known.customer, amount: order.amount), kinds[Int(known.table)])
            // Only compare the period that both tables cover. A subscription costs the same after a move to a new shop
            // system.
            guard let before = unmatched.updateValue((kind, order.time), forKey: sale), before.kind != kind,
                order.time - before.time <= OrderLedger.longestChange,
                order.time <= spans[before.kind]?.last ?? .min || before.time >= spans[kind]?.first ?? .max
            else { continue }
            unmatched[sale] = nil
            let pair = Pair(one: min(kind, before.kind), other: max(kind, before.kind))
            matches[pair, default: (0, [])].count += 1
            matches[pair]?.sums.insert(order.amount)
        }
        // Require many distinct amounts, because regular customers buy the same few things both at the till and online.
        let found = matches.filter { pair, match in
            match.sums.count >= 4 && match.sums.count * 4 > match.count
                && match.count * 3 > min(spans[pair.one]?.count ?? 0, spans[pair.other]?.count ?? 0) * 2
        }
        return found.min { ($0.key.one, $0.key.other) < ($1.key.one, $1.key.other) }.map {
            ($0.key, "\($0.value.count) times a customer has the same sum in both")
        }
    }

    /// Detects a table of payments from the customers of a table of sales. One payment may cover several invoices, so
    /// the amounts need not match.
    private func paymentsBesideSales(_ kinds: [Int]) -> (Pair, String)? {
        func isOfPayments(_ kind: Int) -> Bool {
            tables[kind].columns.key.map { tables[kind].table.columns[$0].has(.paid) } ?? false
        }
        guard kinds.contains(where: isOfPayments) else { return nil }
        let spans = spans(kinds)
        var customers: [Int: Set<Int32>] = [:]
        for order in settlement.orders {
            let known = book.orders[Int(order.place)]
            customers[kinds[Int(known.table)], default: []].insert(known.customer)
        }
        for (payments, paid) in spans.sorted(by: { $0.key < $1.key }) where isOfPayments(payments) {
            for (sales, sold) in spans.sorted(by: { $0.key < $1.key })
            where !isOfPayments(sales) && paid.first <= sold.last && sold.first <= paid.last {
                let payers = customers[payments] ?? []
                let both = payers.intersection(customers[sales] ?? []).count
                if both >= 3 && both * 10 >= payers.count * 8 {
                    return (Pair(one: sales, other: payments), "the second has payments of the same customers")
                }
            }
        }
        return nil
    }
}
