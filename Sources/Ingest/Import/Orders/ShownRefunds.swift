// Keeps a refund from being subtracted twice when both a table of refunds and another table report it. The orders and
// each layout of refund tables give their own sum for an order, and the largest sum counts.
import Guesser
import Tables

struct ShownRefunds {
    private let ledger: OrderLedger
    private let sales: SaleMatcher
    private let earlier: EarlierOrders
    private var layout: Columns.RefundTable.Layout?
    /// What other tables have refunded and no row of `layout` has matched so far, by index into the final orders.
    private var shown: [Int64] = []
    /// The sum of each order's extra refunds, which the later layouts do not repeat.
    private var extra: [Int: Int64] = [:]

    init(_ ledger: OrderLedger, _ sales: SaleMatcher, _ earlier: EarlierOrders) {
        (self.ledger, self.sales, self.earlier) = (ledger, sales, earlier)
    }

    /// Returns the amount that is still to be subtracted, or nil if the refund was left out. The refunds must come
    /// layout by layout, after the returns among the orders.
    mutating func remainder(of refund: Return, _ orders: [FinalOrder]) -> Int64? {
        if refund.listLayout == nil { return refund.minorUnits }
        if refund.listLayout != layout {
            layout = refund.listLayout
            shown = orders.enumerated().map { sale, order in
                let index = Int(order.ledgerIndex)
                // `KnownRefunds` recognises the dated refunds of an earlier import by their time.
                let dated = ledger.orders[index].isEarlier ? earlier.refunds[order.ledgerIndex] ?? [] : []
                let returned = order.returned &+ (ledger.returnedItems[index]?.sum ?? 0) &- extra[sale, default: 0]
                return max(0, dated.reduce(returned) { $0 - $1.amount })
            }
        }
        let entry = ledger.orders[Int(refund.order)]
        func leaveOut(rows: Int, _ amount: Int64, as reason: ExclusionReason) {
            ledger.reconciliation.leaveOut(
                Tally(rows: rows, -amount, in: entry.currency), as: reason, table: entry.table, row: Int(refund.row))
        }
        let sale =
            refund.original.isEmpty
            ? sales.orders(of: entry.customer).last { shown[$0] == refund.minorUnits } : sales.sale(refundedBy: refund)
        guard let sale else {
            if ledger.order(named: refund.original) == nil { return refund.minorUnits }
            leaveOut(rows: 1, refund.minorUnits, as: .uncountedRefund)
            return nil
        }
        guard sales.mayReduce(orders[sale], by: refund) else { return refund.minorUnits }
        if layout == .extra { extra[sale, default: 0] &+= refund.minorUnits }
        // A return without an amount means a full refund only if no other table gives the amount.
        if refund.isWhole && shown[sale] == 0 && extra[sale] == nil {
            let currency = ledger.orders[Int(orders[sale].ledgerIndex)].currency
            ledger.orders[Int(refund.order)].currency = currency
            ledger.reconciliation.adjust(.refunds, by: -orders[sale].refundable, in: currency)
            return orders[sale].refundable
        }
        let part = min(refund.minorUnits, shown[sale])
        shown[sale] -= part
        leaveOut(rows: part == refund.minorUnits ? 1 : 0, part, as: .shownRefund)
        return part == refund.minorUnits ? nil : refund.minorUnits - part
    }
}
