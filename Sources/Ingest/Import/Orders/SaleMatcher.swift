// Finds the sale that an imported return belongs to: by order number, by product or by amount. The ledger holds
// everything that was read from the files, and the final orders are those of them that count.

struct SaleMatcher {
    private let ledger: OrderLedger
    /// Maps a ledger index to an index into the final orders.
    private let finalIndexes: [Int32]
    /// The sold line items, sorted by customer, product and time.
    private let lines: [SoldLine]
    /// Indexes into the final orders by customer, sorted by time.
    private let ordersByCustomer: [Int32: [Int]]

    init(_ ledger: OrderLedger, _ orders: [FinalOrder], _ finalIndexes: [Int32]) {
        (self.ledger, self.finalIndexes) = (ledger, finalIndexes)
        // The final orders are sorted by time, so comparing their indexes compares their times.
        lines = ledger.soldLines.filter { finalIndexes[Int($0.order)] >= 0 }.sorted {
            ($0.customer, $0.product, finalIndexes[Int($0.order)]) < (
                $1.customer, $1.product, finalIndexes[Int($1.order)]
            )
        }
        ordersByCustomer = Dictionary(grouping: orders.indices) { ledger.orders[Int(orders[$0].ledgerIndex)].customer }
    }

    /// Returns the index in the final orders of the sale with this number, or nil if no such sale counts.
    func sale(named number: String) -> Int? {
        ledger.order(named: number).flatMap { finalIndexes[$0] < 0 ? nil : Int(finalIndexes[$0]) }
    }

    /// Returns whether the customer placed an order before the return.
    func hasOrder(before refund: Return, _ orders: [FinalOrder]) -> Bool {
        let first = ordersByCustomer[ledger.orders[Int(refund.order)].customer]?.first
        return first.map { orders[$0].time <= refund.time ?? .max } ?? false
    }

    /// Returns whether the return can be subtracted from the sale without converting it.
    func haveSameCurrency(_ refund: Return, _ sale: FinalOrder) -> Bool {
        let (entry, currency) = (ledger.orders[Int(refund.order)], ledger.orders[Int(sale.ledgerIndex)].currency)
        return entry.currency == currency
            || !entry.statesCurrency && ledger.exponent(of: entry.currency) == ledger.exponent(of: currency)
    }

    /// Returns the earlier order of the same customer from which to subtract `minorUnits` of a return that names no
    /// order, or nil if nothing is left of those orders. It prefers the latest order with that product, then the latest
    /// with exactly that amount left, then the latest with enough left, and then the latest with anything left.
    func earlierSale(for minorUnits: Int64, of refund: Return, _ orders: [FinalOrder]) -> Int? {
        let customer = ledger.orders[Int(refund.order)].customer
        func isCandidate(_ index: Int) -> Bool {
            orders[index].remaining > 0 && orders[index].time <= refund.time ?? .max
                && haveSameCurrency(refund, orders[index])
        }
        if refund.product >= 0 && refund.itemCount > 0 {
            for line in lines[..<endOfLines(of: customer, refund.product)].reversed() {
                guard line.customer == customer, line.product == refund.product else { break }
                let order = Int(finalIndexes[Int(line.order)])
                if line.itemCount >= refund.itemCount && isCandidate(order) { return order }
            }
        }
        let candidates = ordersByCustomer[customer, default: []].filter(isCandidate)
        return candidates.last { orders[$0].remaining == minorUnits }
            ?? candidates.last { orders[$0].remaining > minorUnits } ?? candidates.last
    }

    /// Returns the index after the customer's last line with this product, using binary search.
    private func endOfLines(of customer: Int32, _ product: Int32) -> Int {
        var (low, high) = (0, lines.count)
        while low < high {
            let middle = (low + high) / 2
            if (lines[middle].customer, lines[middle].product) <= (customer, product) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }
}
