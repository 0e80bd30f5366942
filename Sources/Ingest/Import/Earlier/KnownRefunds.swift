// Recognises the returns that an earlier import has subtracted, by their customer, time and number. They stay with the
// order that it chose, which an overlapping file may not have.
import Guesser

struct KnownRefunds {
    private struct Moment: Hashable {
        var customer: Int32
        var time: Int64
    }

    private let ledger: OrderLedger
    /// The amounts that no return of the files has claimed so far. `sale` is an index into the final orders.
    private var unclaimed: [Moment: [(sale: Int, refund: EarlierOrder.Refund, isNumbered: Bool)]] = [:]
    private var counts: [Int: Int] = [:]
    /// The sum of each sale's known refunds.
    private(set) var sums: [Int: Int64] = [:]
    /// For each of the files' own sales, the sum of the refunds on days whose returns the files do not list.
    private(set) var unlisted: [Int: Int64] = [:]

    init(_ earlier: EarlierOrders, _ ledger: OrderLedger, _ orders: [FinalOrder], _ tables: [ParsedTable]) {
        self.ledger = ledger
        if earlier.refunds.isEmpty { return }
        let listed = Self.periodsOfReturns(ledger)
        for (sale, order) in orders.enumerated() {
            let entry = ledger.orders[Int(order.ledgerIndex)]
            guard let refunds = earlier.refunds[order.ledgerIndex], !refunds.isEmpty else { continue }
            counts[sale] = refunds.count
            sums[sale] = refunds.reduce(0) { $0 + $1.amount }
            let columns = tables[Int(entry.table)].columns
            // Each of these columns shows an order's whole refund.
            let totals = [columns.refunded, columns.refundList, columns.remaining, columns.returnedQuantity]
            if !entry.isEarlier && totals.allSatisfy({ $0 == nil }) {
                let others = refunds.filter { refund in !listed.contains { $0.contains(refund.time) } }
                unlisted[sale] = others.reduce(0) { $0 + $1.amount }
            }
            // The refunds that an order's own rows state are no separate returns.
            if !entry.isEarlier && order.returned > 0 { continue }
            for refund in refunds {
                let isNumbered = !refund.hasID(Self.eventID(entry.id, at: refund.time))
                unclaimed[Moment(customer: entry.customer, time: refund.time), default: []]
                    .append((sale, refund, isNumbered))
            }
        }
    }

    /// Returns the period of each table that has returns. A discount within a sale is no return.
    private static func periodsOfReturns(_ ledger: OrderLedger) -> [ClosedRange<Int64>] {
        var times: [Int32: [Int64?]] = [:]
        for refund in ledger.returns {
            let entry = ledger.orders[Int(refund.order)]
            if entry.isReturn || entry.deductionIsRefund { times[entry.table, default: []].append(refund.time) }
        }
        for entry in ledger.orders where !entry.isEarlier { times[entry.table]?.append(entry.time) }
        return times.values.compactMap { all in
            let known = all.compactMap(\.self)
            guard let first = known.min(), let last = known.max() else { return nil }
            return first...last
        }
    }

    /// Takes the known part off `rest`, and returns the sales that have had it. `named` is the sale that the return
    /// names, if any.
    mutating func claim(_ rest: inout Int64, of refund: Return, by customer: Int32, named: Int?) -> [(
        sale: Int, amount: Int64
    )] {
        guard !refund.isNew, let moment = refund.time.map({ Moment(customer: customer, time: $0) }),
            var known = unclaimed[moment]
        else { return [] }
        var parts: [(sale: Int, amount: Int64)] = []
        for (index, (sale, earlier, isNumbered)) in known.enumerated() where rest > 0 && sale == named ?? sale {
            if isNumbered && !isSame(refund, as: earlier, of: sale) { continue }
            let amount = min(rest, earlier.amount)
            (rest, known[index].refund.amount) = (rest - amount, earlier.amount - amount)
            parts.append((sale, amount))
        }
        unclaimed[moment] = known.filter { $0.refund.amount > 0 }
        return parts
    }

    /// Returns false if `refund` is on another credit note than `earlier`, which is simultaneous and has a number.
    private func isSame(_ refund: Return, as earlier: EarlierOrder.Refund, of sale: Int) -> Bool {
        let creditNote = ledger.orders[Int(refund.order)]
        // A table of refunds may have other numbers for the credit notes that came among the orders.
        if creditNote.id.isEmpty || refund.listLayout != nil && creditNote.deducted == earlier.amount { return true }
        // It depends on the rest of a file whether a reused number gets its date.
        let numbers: Set = [creditNote.id, creditNote.number, creditNote.number + Order.dateSuffix(earlier.time)]
        let ids = numbers.flatMap { number in (0..<counts[sale, default: 0]).map { Self.eventID(number, after: $0) } }
        return ids.contains { earlier.hasID($0) || earlier.hasID(Self.eventID($0, at: earlier.time)) }
    }

    // MARK: Event ids

    /// Returns the event id for a new refund. A known one of the same sale may have the credit note's id already.
    func eventID(_ creditNote: String, for sale: Int) -> String {
        creditNote.isEmpty ? "" : Self.eventID(creditNote, after: counts[sale, default: 0])
    }

    private static func eventID(_ creditNote: String, after count: Int) -> String {
        count == 0 ? creditNote : "\(creditNote)+\(count)"
    }

    /// Returns the event id for one of several refunds that have only the number of their order or credit note.
    static func eventID(_ number: String, at time: Int64) -> String { "\(number)/\(time)" }
}
