// Recognises the returns that an earlier import has subtracted, by their customer and time. They stay with the order
// that it chose, which an overlapping file may not have.

struct KnownRefunds {
    private struct Moment: Hashable {
        var customer: Int32
        var time: Int64
    }

    /// The amounts that no return of the files has claimed so far. `sale` is an index into the final orders.
    private var unclaimed: [Moment: [(sale: Int, amount: Int64)]] = [:]
    private var counts: [Int: Int] = [:]

    init(_ earlier: EarlierOrders, _ ledger: OrderLedger, _ orders: [FinalOrder]) {
        if earlier.refunds.isEmpty { return }
        for (sale, order) in orders.enumerated() {
            let entry = ledger.orders[Int(order.ledgerIndex)]
            guard let refunds = earlier.refunds[order.ledgerIndex], !refunds.isEmpty else { continue }
            counts[sale] = refunds.count
            // The refunds that an order's own rows state are no separate returns.
            if !entry.isEarlier && order.returned > 0 { continue }
            for (time, amount) in refunds {
                unclaimed[Moment(customer: entry.customer, time: time), default: []].append((sale, amount))
            }
        }
    }

    /// Takes the known part off `rest`, and returns the sales that have had it. `named` is the sale that the return
    /// names, if any.
    mutating func claim(_ rest: inout Int64, of customer: Int32, at time: Int64?, named: Int?) -> [(
        sale: Int, amount: Int64
    )] {
        guard let moment = time.map({ Moment(customer: customer, time: $0) }), var known = unclaimed[moment] else {
            return []
        }
        var parts: [(sale: Int, amount: Int64)] = []
        for index in known.indices where rest > 0 && known[index].sale == named ?? known[index].sale {
            let amount = min(rest, known[index].amount)
            (rest, known[index].amount) = (rest - amount, known[index].amount - amount)
            parts.append((known[index].sale, amount))
        }
        unclaimed[moment] = known.filter { $0.amount > 0 }
        return parts
    }

    /// Returns the event id for a new refund. A known one of the same sale may have the credit note's id already.
    func eventID(_ creditNote: String, for sale: Int) -> String {
        creditNote.isEmpty ? "" : counts[sale].map { "\(creditNote)+\($0)" } ?? creditNote
    }
}
