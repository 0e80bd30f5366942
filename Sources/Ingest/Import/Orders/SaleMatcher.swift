// Finds the sale that an imported return belongs to: by order number, by product or by amount. The ledger holds
// everything that was read from the files, and the final orders are the entries that count.

struct SaleMatcher {
    private let ledger: OrderLedger
    private let now: Int64
    /// Maps a ledger index to an index into the final orders.
    private let finalIndexes: [Int32]
    /// The sold line items, sorted by customer, product and time.
    private let lines: [SoldLine]
    /// Each customer's orders, as indexes into the final orders, sorted by time.
    private let ordersByCustomer: [Int32: [Int]]
    /// The orders of earlier imports by id, as indexes into the final orders.
    private var earlierOrders: [String: Int] = [:]
    /// The ledger indexes of the final orders that have each number.
    private let ordersByNumber: [String: [Int]]

    init(_ ledger: OrderLedger, _ orders: [FinalOrder], _ finalIndexes: [Int32], now: Int64) {
        (self.ledger, self.finalIndexes, self.now) = (ledger, finalIndexes, now)
        ordersByNumber = Dictionary(grouping: orders.map { Int($0.ledgerIndex) }) { ledger.orders[$0].number }
        func id(_ index: Int) -> String { ledger.orders[Int(orders[index].ledgerIndex)].id }
        // Simultaneous orders are sorted by id, because their place in the files says nothing about an earlier import's.
        let sorted = orders.indices.sorted {
            orders[$0].time != orders[$1].time
                ? orders[$0].time < orders[$1].time : (id($0).utf8.count, id($0)) < (id($1).utf8.count, id($1))
        }
        var ranks = Array(repeating: -1, count: finalIndexes.count)
        for (rank, index) in sorted.enumerated() {
            ranks[Int(orders[index].ledgerIndex)] = rank
            if ledger.orders[Int(orders[index].ledgerIndex)].isEarlier { earlierOrders[id(index)] = index }
        }
        lines = ledger.soldLines.filter { ranks[Int($0.order)] >= 0 }.sorted {
            ($0.customer, $0.product, ranks[Int($0.order)]) < ($1.customer, $1.product, ranks[Int($1.order)])
        }
        ordersByCustomer = Dictionary(grouping: sorted) { ledger.orders[Int(orders[$0].ledgerIndex)].customer }
    }

    /// Looks up a sale by order number. Returns its index in the final orders, or nil if it is not among them.
    func sale(named number: String) -> Int? {
        var index = ledger.order(named: number)
        while let replacement = index.flatMap({ ledger.replacements[Int32($0)] }) { index = Int(replacement) }
        return index.flatMap { finalIndexes[$0] < 0 ? nil : Int(finalIndexes[$0]) } ?? earlierOrders[number]
    }

    /// Returns the sale that a return names, even if several orders have its number.
    func sale(refundedBy refund: Return) -> Int? {
        let customer = ledger.orders[Int(refund.order)].customer
        guard ledger.sharedNumbers.contains(refund.original) else {
            // Another till may have used the number in an earlier file.
            let own = ordersByNumber[refund.original, default: []].filter { ledger.orders[$0].customer == customer }
            return own.count == 1 ? Int(finalIndexes[own[0]]) : sale(named: refund.original)
        }
        return ledger.sharedNumbers.refund(refund.original, customers: [customer], at: refund.time) {
            finalIndexes[$0] >= 0
        }
        .map { Int(finalIndexes[$0]) }
    }

    func orders(of customer: Int32) -> [Int] { ordersByCustomer[customer, default: []] }

    /// Returns whether the customer placed an order before the return.
    func hasOrder(before refund: Return, _ orders: [FinalOrder]) -> Bool {
        let first = ordersByCustomer[ledger.orders[Int(refund.order)].customer]?.first
        return first.map { orders[$0].time <= refund.time ?? .max } ?? false
    }

    /// Returns whether the return can be subtracted from the sale without currency conversion.
    func haveSameCurrency(_ refund: Return, _ sale: FinalOrder) -> Bool {
        let (entry, currency) = (ledger.orders[Int(refund.order)], ledger.orders[Int(sale.ledgerIndex)].currency)
        return entry.currency == currency
            || !entry.statesCurrency && ledger.exponent(of: entry.currency) == ledger.exponent(of: currency)
    }

    /// An earlier import's order takes only a dated return, because rfmd recognises one that it has had by its time.
    func mayReduce(_ sale: FinalOrder, by refund: Return) -> Bool {
        !ledger.orders[Int(sale.ledgerIndex)].isEarlier || refund.time.map { $0 >= sale.time && $0 <= now } == true
    }

    /// Chooses which of the customer's earlier orders to subtract `minorUnits` from, for a return that names no order.
    /// It prefers the latest order with exactly that amount left, and then the latest with enough left, first among the
    /// orders with the same product. Finally it takes the latest with anything left. Returns nil if there is none.
    func earlierSale(for minorUnits: Int64, of refund: Return, _ orders: [FinalOrder]) -> Int? {
        let customer = ledger.orders[Int(refund.order)].customer
        func isCandidate(_ index: Int) -> Bool {
            orders[index].refundable > 0 && orders[index].time <= refund.time ?? .max
                && haveSameCurrency(refund, orders[index]) && mayReduce(orders[index], by: refund)
        }
        // If the sale were in the files, a return with its number would be one of its rows.
        if let own = earlierOrders[ledger.orders[Int(refund.order)].id], isCandidate(own),
            ledger.orders[Int(orders[own].ledgerIndex)].customer == customer
        {
            return own
        }
        func best(of candidates: [Int]) -> Int? {
            candidates.last { orders[$0].refundable == minorUnits }
                ?? candidates.last { orders[$0].refundable > minorUnits }
        }
        if refund.product >= 0 {
            let sold = lines[..<endOfLines(of: customer, refund.product)].reversed()
                .prefix { $0.customer == customer && $0.product == refund.product }
            let withProduct = sold.reversed().map { Int(finalIndexes[Int($0.order)]) }.filter(isCandidate)
            if let order = best(of: withProduct) { return order }
        }
        let candidates = ordersByCustomer[customer, default: []].filter(isCandidate)
        return best(of: candidates) ?? candidates.last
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
