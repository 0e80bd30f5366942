// Detects imported tables that list the same sales under different numbers, such as invoices and their payments. Only
// tables with different layouts are compared. A table's layout is its list of columns.

extension Importer {
    /// Throws if two tables seem to list the same sales, which would then be counted twice.
    func refuseOverlap() throws(Refusal) {
        let layouts = tables.map { parsed in tables.firstIndex { $0.table.hasSameColumns(parsed.table) } ?? 0 }
        guard Set(layouts).count > 1, let (pair, reason) = matchingAmounts(layouts) ?? paymentsAlongsideSales(layouts)
        else { return }
        let (one, other) = (tables[pair.one].table, tables[pair.other].table)
        let listsPayments = tables[pair.one].columns.listsPayments || tables[pair.other].columns.listsPayments
        if keepsSalesApart || listsPayments && (joinResult.count > 0 || choices.overlap != nil) { return }
        let advice =
            listsPayments
            ? "add --overlap likely"
            : one.sheet.map { "choose one of them, for example with --sheet \($0.shellQuoted)" }
                ?? "import only one of them"
        throw Refusal(
            "\(one.name) and \(other.name) seem to list the same sales under different numbers: \(reason). If so, \(advice). If they are "
                + "different sales, add --overlap none",
            asking: [
                .sheet(
                    among: [one, other].compactMap(\.sheet),
                    because: "\(one.name) and \(other.name) seem to list the same sales. ")
            ])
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

    /// The times of the first and last orders of one layout, the number of its orders, and their customers.
    private typealias Span = (first: Int64, last: Int64, count: Int, customers: Set<Int32>)

    private func spans(_ layouts: [Int]) -> [Int: Span] {
        var spans: [Int: Span] = [:]
        for order in finalOrders.orders {
            let entry = ledger.orders[Int(order.ledgerIndex)]
            let layout = layouts[Int(entry.table)]
            spans[layout, default: (order.time, order.time, 0, [])].count += 1
            spans[layout]?.last = order.time
            spans[layout]?.customers.insert(entry.customer)
        }
        return spans
    }

    private func matchingAmounts(_ layouts: [Int]) -> (Pair, String)? {
        let spans = spans(layouts)
        var unmatched: [Sale: (layout: Int, time: Int64)] = [:]
        var matches: [Pair: (count: Int, distinctAmounts: Set<Int64>)] = [:]
        for order in finalOrders.orders where order.amount > 0 {
            let entry = ledger.orders[Int(order.ledgerIndex)]
            let (sale, layout) = (Sale(customer: entry.customer, amount: order.amount), layouts[Int(entry.table)])
            // Compare only the period that both tables cover. A shop that moved to a new system has the same
            // subscription amounts in both tables, but in different periods.
            guard let earlier = unmatched.updateValue((layout, order.time), forKey: sale), earlier.layout != layout,
                order.time - earlier.time <= OrderLedger.maxDateDifference,
                order.time <= spans[earlier.layout]?.last ?? .min || earlier.time >= spans[layout]?.first ?? .max
            else { continue }
            unmatched[sale] = nil
            let pair = Pair(one: min(layout, earlier.layout), other: max(layout, earlier.layout))
            matches[pair, default: (0, [])].count += 1
            matches[pair]?.distinctAmounts.insert(order.amount)
        }
        // Require many distinct amounts, because regular customers buy the same few things both at the till and online.
        let found = matches.filter { pair, match in
            match.distinctAmounts.count >= 4 && match.distinctAmounts.count * 4 > match.count
                && match.count * 3 > min(spans[pair.one]?.count ?? 0, spans[pair.other]?.count ?? 0) * 2
        }
        return found.min { ($0.key.one, $0.key.other) < ($1.key.one, $1.key.other) }.map {
            ($0.key, "\($0.value.count) sales have the same customer and amount in both")
        }
    }

    /// Detects a payments table whose payers are the customers in a sales table. One payment may cover several
    /// invoices, so the amounts need not match.
    private func paymentsAlongsideSales(_ layouts: [Int]) -> (Pair, String)? {
        func isPaymentTable(_ layout: Int) -> Bool {
            tables[layout].columns.orderKey.map { tables[layout].table.columns[$0].has(.paid) } ?? false
        }
        guard layouts.contains(where: isPaymentTable) else { return nil }
        let spans = spans(layouts)
        for (payments, paymentSpan) in spans.sorted(by: { $0.key < $1.key }) where isPaymentTable(payments) {
            for (sales, saleSpan) in spans.sorted(by: { $0.key < $1.key })
            where !isPaymentTable(sales) && paymentSpan.first <= saleSpan.last && saleSpan.first <= paymentSpan.last {
                let payers = paymentSpan.customers
                let sharedCount = payers.intersection(saleSpan.customers).count
                if sharedCount >= 3 && sharedCount * 10 >= payers.count * 8 {
                    return (Pair(one: sales, other: payments), "the second lists payments from the same customers")
                }
            }
        }
        return nil
    }
}
