// Detects imported tables that list the same sales under different numbers, such as invoices and their payments. Only
// tables with different layouts are compared. A table's layout is its list of columns.
import Guesser
import Intake
import Tables

extension Importer {
    /// Throws if two tables seem to list the same sales, which would then be counted twice.
    func refuseOverlap() throws(Refusal) {
        let layouts = tables.map { parsed in tables.firstIndex { $0.table.hasSameColumns(parsed.table) } ?? 0 }
        guard Set(layouts).count > 1, !keepsSalesApart,
            let (pair, count, reason) = sharedPayment(layouts) ?? matchingAmounts(layouts)
                ?? paymentsAlongsideSales(layouts)
        else { return }
        let (one, other) = (tables[pair.one].table, tables[pair.other].table)
        let listsPayments = tables[pair.one].columns.listsPayments || tables[pair.other].columns.listsPayments
        if listsPayments && (joinResult.count >= count || choices.overlap == .proven) { return }
        let advice = listsPayments ? overlapAdvice : advice(forOrdersIn: pair)
        throw Refusal(
            FileProblem(.overlap, "\(one.name) + \(other.name)"),
            "\(one.name) and \(other.name) seem to list the same sales under different numbers: \(reason). If so, \(advice). If they are "
                + "different sales, add --overlap none",
            asking: [
                .sheet(
                    among: [one, other].compactMap(\.sheet),
                    because: "\(one.name) and \(other.name) seem to list the same sales. ")
            ])
    }

    private var overlapAdvice: String {
        overlap == .proven
            ? "add --overlap likely, and set 'overlap: likely' on the provider's input"
            : "their times differ by more than an hour: check --zone, export the times of day too, or add --overlap all to import no payment by itself"
    }

    private func advice(forOrdersIn pair: Pair) -> String {
        let both = [tables[pair.one], tables[pair.other]]
        // Square's export has an id of its own beside that of the payment, which is the one that orders name.
        let hasSquare = both.contains { parsed in
            [parsed.columns.orderKey, parsed.columns.paymentID].map { $0.map { parsed.table.columns[$0].text } }
                == ["Transaction ID", "Payment ID"]
        }
        if hasSquare { return "add --order 'Payment ID' to count each payment with its order" }
        return both[0].table.sheet.map { "choose one of them, for example with --sheet \($0.shellQuoted)" }
            ?? "import only one of them"
    }

    /// `count` is the number of sales that are known to look alike.
    private typealias Finding = (pair: Pair, count: Int, reason: String)

    /// Two layouts, each identified by the index of the first table that has it.
    private struct Pair: Hashable {
        var one: Int
        var other: Int
    }

    private struct Sale: Hashable {
        var person: String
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

    /// Detects two orders with one payment. Neither table is known as a provider's, so they have not been joined.
    private func sharedPayment(_ layouts: [Int]) -> Finding? {
        var layoutsByPayment: [String: Int] = [:]
        for index in finalOrders.orders.map(\.ledgerIndex) where !isPayment(index) {
            let layout = layouts[Int(ledger.orders[Int(index)].table)]
            guard let id = ledger.names.paymentIDs[index],
                let earlier = layoutsByPayment.updateValue(layout, forKey: id),
                earlier != layout
            else { continue }
            return (Pair(one: min(layout, earlier), other: max(layout, earlier)), 1, "both have the payment '\(id)'")
        }
        return nil
    }

    private func matchingAmounts(_ layouts: [Int]) -> Finding? {
        let spans = spans(layouts)
        var unmatched: [Sale: (layout: Int, time: Int64)] = [:]
        var matches: [Pair: (count: Int, distinctAmounts: Set<Int64>)] = [:]
        for order in finalOrders.orders where order.amount > 0 {
            let sale = Sale(person: person(ledger.customerID(ofOrder: order.ledgerIndex)), amount: order.amount)
            let layout = layouts[Int(ledger.orders[Int(order.ledgerIndex)].table)]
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
            ($0.key, $0.value.count, "\($0.value.count) sales have the same customer and amount in both")
        }
    }

    /// Detects a payments table whose payers are the customers in a sales table. One payment may cover several
    /// invoices, so the amounts need not match.
    private func paymentsAlongsideSales(_ layouts: [Int]) -> Finding? {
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
                    return (Pair(one: sales, other: payments), 1, "the second lists payments from the same customers")
                }
            }
        }
        return nil
    }
}
