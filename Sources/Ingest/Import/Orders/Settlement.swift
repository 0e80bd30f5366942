// Computes the final state of the orders after all rows are read: which orders count, their amounts, and their refunds.
import Model

/// An order's final state, ready to be encoded as an event.
struct SettledOrder {
    var ledgerIndex: Int32
    var time: Int64
    var amount: Int64
    var returned: Int64
    /// The time as of which this state holds. `returned` includes all refunds up to that time.
    var updatedAt: Int64
}

/// A refund with a known date. Its amount is already included in its order's `returned`.
struct SettledReturn {
    /// An index into the settled orders.
    var order: Int32
    var time: Int64
    var minorUnits: Int64
    /// The event id, which distinguishes this refund from others of the same order.
    var id: String
}

struct Settlement {
    /// The orders that count, sorted by time.
    private(set) var orders: [SettledOrder] = []
    /// The orders that were partly refunded by an unknown amount. They count in full.
    private(set) var partlyReturned: [SettledOrder] = []
    /// The cancelled orders, sorted by time. They may have counted in an earlier export.
    private(set) var cancellations: [SettledOrder] = []
    /// The dated refunds, sorted by time.
    private(set) var returns: [SettledReturn] = []
    /// Indexes into `returns`, keyed by the refunded order and the source of the refund.
    private var returnIndexes: [Int64: Int] = [:]
    /// For each table, the rows that produce no event, and the reasons.
    private(set) var excludedRows: [[(reason: ExclusionReason, row: Int)]]
    private let ledger: OrderLedger
    private let now: Int64
    /// Maps a ledger index to an index into `orders`, or to -1 if the order does not count.
    private var settledIndexes: [Int32] = []

    init(_ ledger: OrderLedger, _ tables: [ParsedTable], now: Int64) {
        (self.ledger, self.now) = (ledger, now)
        excludedRows = tables.map(\.excludedRows)
        settledIndexes = Array(repeating: -1, count: ledger.orders.count)
        settlePayments()
        let indexes = ledger.orders.indices.filter { !ledger.orders[$0].isReplaced && !ledger.orders[$0].isReturn }
        for index in indexes {
            let order = ledger.orders[index]
            switch settle(order, index, tables[Int(order.table)]) {
            case .success(let order): orders.append(order)
            case .failure(let exclusion):
                excludedRows[Int(order.table)].append((exclusion.reason, Int(order.row)))
                if exclusion.reason == .gone, let order = cancellation(order, index, tables[Int(order.table)]) {
                    cancellations.append(order)
                }
            }
        }
        orders.sort { ($0.time, $0.ledgerIndex) < ($1.time, $1.ledgerIndex) }
        for (index, order) in orders.enumerated() { settledIndexes[Int(order.ledgerIndex)] = Int32(index) }
        if !ledger.returns.isEmpty { applyReturns(tables) }
        cancellations.sort { ($0.time, $0.ledgerIndex) < ($1.time, $1.ledgerIndex) }
        for (index, refund) in ledger.datedRefunds.enumerated() where settledIndexes[Int(refund.order)] >= 0 {
            add(
                refund.minorUnits, at: refund.time, to: Int(settledIndexes[Int(refund.order)]),
                source: Int32(index) - .max,
                id: "")
        }
        returnIndexes = [:]
        partlyReturned = orders.filter { ledger.orders[Int($0.ledgerIndex)].isPartlyRefunded && $0.returned == 0 }
        returns.sort { ($0.time, $0.order) < ($1.time, $1.order) }
        for table in excludedRows.indices {
            let sorted = excludedRows[table].sorted { $0.row < $1.row }
            excludedRows[table] = sorted.indices.filter { $0 == 0 || sorted[$0] != sorted[$0 - 1] }.map { sorted[$0] }
        }
    }

    /// Drops the payments of customers who have invoices, because an invoice and its payment are one sale.
    private func settlePayments() {
        guard ledger.orders.contains(where: \.isPayment) else { return }
        let invoiced = Set(ledger.orders.lazy.filter { !$0.isPayment && $0.customer >= 0 }.map(\.customer))
        for index in ledger.orders.indices where ledger.orders[index].isPayment {
            if invoiced.contains(ledger.orders[index].customer) { ledger.orders[index].status = .gone }
        }
    }

    private struct Exclusion: Error { var reason: ExclusionReason }

    /// Returns, for each table, whether an order's rows have their own amounts and must be added up. A table that
    /// repeats the order total instead has the same amount on all of an order's rows.
    static func sumsRows(_ ledger: OrderLedger, _ tables: [ParsedTable]) -> [Bool] {
        var uniform = Array(repeating: 0, count: tables.count)
        var varying = uniform
        for order in ledger.orders where order.amount.rows > 1 {
            if order.amount.isUniform { uniform[Int(order.table)] += 1 } else { varying[Int(order.table)] += 1 }
        }
        return tables.indices.map { table in
            // If each order is normally one row with a quantity, the few repeated rows are accidental copies.
            if tables[table].columns.hasOneRowPerOrder, varying[table] == 0, uniform[table] > 0,
                uniform[table] * 20 < tables[table].rows,
                let quantity = tables[table].columns.quantity,
                tables[table].table.profiles[quantity].valueCounts.count > 1
            {
                return false
            }
            guard case .column(let column) = tables[table].columns.amount, tables[table].columns.orderKey != nil else {
                return true
            }
            if tables[table].columns.rowsAreInstalments { return true }
            let (lineTotals, continuations) = (tables[table].lineTotalRows, tables[table].continuationRows)
            if continuations > 0 && lineTotals * 10 > continuations * 9 { return true }
            if varying[table] > 0 || uniform[table] >= 5 { return varying[table] * 10 > uniform[table] }
            // A few equal amounts prove nothing, so use the column name. A total belongs to the order, and any other
            // amount belongs to the item in its row.
            let name = tables[table].table.columns[column]
            let isItemAmount =
                name.has(.item) || !name.hasAny([.total, .order]) && (name.has(.price) || !name.has(.paid))
            // In ticket exports, each attendee has their own row and their own ticket.
            let areAttendees = tables[table].table.columns.contains {
                $0.normalised.hasPrefix("attendee") && $0.has(.number)
            }
            return uniform[table] > 0 && (areAttendees || isItemAmount && tables[table].columns.product != nil)
        }
    }

    /// Returns, for each table, whether an order's first row is its total. Till ledgers have one row for each sale,
    /// followed by one for each item.
    static func startsWithTotal(_ ledger: OrderLedger, _ tables: [ParsedTable]) -> [Bool] {
        var matching = Array(repeating: 0, count: tables.count)
        var others = matching
        for order in ledger.orders where order.amount.rows > 2 {
            if order.amount.startsWithTotal { matching[Int(order.table)] += 1 } else { others[Int(order.table)] += 1 }
        }
        return tables.indices.map { matching[$0] > 0 && matching[$0] > 10 * others[$0] }
    }

    /// Adds a dated refund to a settled order. Rows with the same `source` are combined into one refund.
    private mutating func add(_ minorUnits: Int64, at time: Int64?, to order: Int, source: Int32, id: String) {
        guard let time, time >= orders[order].time, time <= now, minorUnits > 0 else { return }
        orders[order].updatedAt = max(orders[order].updatedAt, time)
        let key = Int64(order) << 32 | Int64(UInt32(bitPattern: source))
        if let known = returnIndexes[key] {
            returns[known].minorUnits = min(Limits.amountMinorUnits, returns[known].minorUnits + minorUnits)
        } else {
            returnIndexes[key] = returns.count
            let name = id.isEmpty ? "\(ledger.orders[Int(orders[order].ledgerIndex)].id)/\(time)" : id
            returns.append(SettledReturn(order: Int32(order), time: time, minorUnits: minorUnits, id: name))
        }
    }

    private func settle(_ entry: Order, _ index: Int, _ parsed: ParsedTable) -> Result<SettledOrder, Exclusion> {
        var order = entry
        // No other row has the sale, so the row that reverses the refund represents the order itself.
        if order.amount.rows == 0 && order.reversedRefunds > 0 { order.amount.add(order.reversedRefunds) }
        order.deducted = max(0, order.deducted - order.reversedRefunds)
        let (columns, isSummed) = (parsed.columns, parsed.isSummed)
        let isUnpaid = columns.paidAt != nil && !order.isPaid
        if order.isTest { return .failure(Exclusion(reason: .test)) }
        if order.status == .open || isUnpaid { return .failure(Exclusion(reason: .open)) }
        if !order.hasSalesFilterValue && columns.salesOptionColumn != nil {
            return .failure(Exclusion(reason: .gone))
        }
        var returned =
            isSummed && order.returned.rows > 1 || !order.returned.isUniform ? order.returned.sum : order.returned.first
        if order.status == .gone || order.isCancelled, returned + order.deducted == 0 {
            return .failure(Exclusion(reason: .gone))
        }
        guard order.customer >= 0 else { return .failure(Exclusion(reason: .noCustomer)) }
        guard let time = order.time, time > Limits.earliestTime else { return .failure(Exclusion(reason: .noTime)) }
        guard time <= now + CivilTime.millisecondsPerDay else { return .failure(Exclusion(reason: .future)) }
        guard order.amount.rows > 0 else { return .failure(Exclusion(reason: .noAmount)) }
        let isAddedUp = !parsed.startsWithTotal && (isSummed || !order.amount.isUniform)
        var amount = isAddedUp ? order.amount.sum : order.amount.first
        amount += order.shipping.isUniform ? order.shipping.first : order.shipping.sum
        if order.deducted > 0 {
            if order.deductionIsRefund || order.deducted >= amount {
                returned = max(returned, order.deducted)
            } else {
                amount -= order.deducted
            }
        }
        if order.status == .returned && returned == 0 { returned = amount }
        if let left = remaining(order, parsed), left < amount { returned = max(returned, amount - left) }
        guard amount >= 0, amount <= Limits.amountMinorUnits else { return .failure(Exclusion(reason: .noAmount)) }
        return .success(
            SettledOrder(
                ledgerIndex: Int32(index), time: time, amount: amount, returned: min(returned, amount),
                updatedAt: max(parsed.exportTime, time)))
    }

    /// Returns the amount that remains after refunds, or nil if the rows do not give it.
    private func remaining(_ order: Order, _ parsed: ParsedTable) -> Int64? {
        if order.remaining.rows == 0 { return nil }
        let left = parsed.isSummed && !order.remaining.isUniform ? order.remaining.sum : order.remaining.first
        return left < 0 || left == 0 && parsed.columns.zeroMeansNoRefund ? nil : left
    }

    /// Returns the cancellation of an order, or nil if its customer or its time is unknown.
    private func cancellation(_ order: Order, _ index: Int, _ parsed: ParsedTable) -> SettledOrder? {
        guard order.customer >= 0, let time = order.time, time > Limits.earliestTime, time <= now else { return nil }
        let amount = order.currency < 0 ? 0 : min(max(0, order.amount.first), Limits.amountMinorUnits)
        return SettledOrder(
            ledgerIndex: Int32(index), time: time, amount: amount, returned: 0, updatedAt: max(parsed.exportTime, time))
    }

    // MARK: Returns on separate rows

    private func isSold(_ number: String) -> Bool {
        ledger.order(named: number).map { settledIndexes[$0] >= 0 } ?? false
    }

    /// Returns the indexes of the return rows that only repeat the first row of their credit note. A table that repeats
    /// an invoice's total on every row may do the same for credit notes.
    private func repeatedReturns(_ tables: [ParsedTable]) -> Set<Int> {
        let repeating = Set(
            ledger.orders.lazy.filter { $0.amount.rows > 1 && !tables[Int($0.table)].isSummed }.map(\.table))
        let creditNotes = Dictionary(grouping: ledger.returns.indices) { ledger.returns[$0].order }.filter {
            creditNote, rows in
            repeating.contains(ledger.orders[Int(creditNote)].table)
                && rows.allSatisfy { ledger.returns[$0].repeats(ledger.returns[rows[0]]) }
        }
        return Set(creditNotes.values.flatMap { $0.dropFirst() })
    }

    private mutating func applyReturns(_ tables: [ParsedTable]) {
        let sales = SaleMatcher(ledger, orders, settledIndexes)
        let repeated = repeatedReturns(tables)
        let indexes = ledger.returns.indices.filter {
            let order = ledger.orders[Int(ledger.returns[$0].order)]
            return order.isReturn && !order.isReplaced && !repeated.contains($0)
        }
        let sorted = indexes.sorted {
            (ledger.returns[$0].time ?? 0, $0) < (ledger.returns[$1].time ?? 0, $1)
        }
        var reversals = ledger.reversals
        for refund in ledger.returns {
            let key = RefundReversal(order: refund.order, minorUnits: refund.minorUnits)
            if let left = reversals[key], left > 0 {
                reversals[key] = left - 1
                continue
            }
            let (sale, order) = (settledIndexes[Int(refund.order)], ledger.orders[Int(refund.order)])
            if sale >= 0, order.deductionIsRefund {
                add(refund.minorUnits, at: refund.time, to: Int(sale), source: refund.order, id: "")
            }
        }
        // If some return rows carry the number of their original sale, assume that the others do too.
        let haveOriginalNumbers = ledger.returns.contains {
            !$0.original.isEmpty && !$0.isOriginalCertain && isSold($0.original)
        }
        for index in sorted {
            var refund = ledger.returns[index]
            if haveOriginalNumbers && !refund.original.isEmpty { refund.isOriginalCertain = true }
            let order = ledger.orders[Int(refund.order)]
            let reason: ExclusionReason
            if refund.statusDescribesOrder {
                // The order may have counted as a sale in an earlier export.
                if let order = cancellation(order, Int(refund.order), tables[Int(order.table)]) {
                    cancellations.append(order)
                }
                reason = .refundedWithoutSale
            } else if order.status == .open || order.status == .gone {
                reason = order.status == .open ? .open : .gone
            } else if let sale = sales.sale(of: refund, by: order.customer, orders) {
                orders[sale].returned = min(orders[sale].amount, orders[sale].returned + refund.minorUnits)
                add(refund.minorUnits, at: refund.time, to: sale, source: refund.order, id: order.id)
                continue
            } else {
                reason = order.customer < 0 && refund.original.isEmpty ? .noCustomer : .orphanRefund
            }
            excludedRows[Int(order.table)].append((reason, Int(refund.row)))
        }
    }
}

/// Matches a return to its sale by order number, by product or by amount.
private struct SaleMatcher {
    private let ledger: OrderLedger
    /// Maps a ledger index to an index into the settled orders.
    private let settledIndexes: [Int32]
    /// The sold line items, sorted by customer, product and time.
    private var lines: [SoldLine]
    /// Indexes into the settled orders, sorted by customer and time.
    private var orders: [Int32]

    init(_ ledger: OrderLedger, _ settledOrders: [SettledOrder], _ settledIndexes: [Int32]) {
        (self.ledger, self.settledIndexes) = (ledger, settledIndexes)
        lines = ledger.soldLines.filter { settledIndexes[Int($0.order)] >= 0 }
        // The settled orders are sorted by time, so comparing their indexes compares their times.
        lines.sort {
            ($0.customer, $0.product, settledIndexes[Int($0.order)]) < (
                $1.customer, $1.product, settledIndexes[Int($1.order)]
            )
        }
        orders = Array(0..<Int32(settledOrders.count))
        orders.sort {
            (SaleMatcher.customer(ledger, settledOrders, $0), $0) < (
                SaleMatcher.customer(ledger, settledOrders, $1), $1
            )
        }
    }

    private static func customer(_ ledger: OrderLedger, _ orders: [SettledOrder], _ index: Int32) -> Int32 {
        ledger.orders[Int(orders[Int(index)].ledgerIndex)].customer
    }

    /// Returns the index of the matching sale in the settled orders, or nil if there is none.
    func sale(of refund: Return, by customer: Int32, _ settledOrders: [SettledOrder]) -> Int? {
        if !refund.original.isEmpty {
            if let index = ledger.order(named: refund.original), settledIndexes[index] >= 0 {
                return Int(settledIndexes[index])
            }
            if refund.isOriginalCertain { return nil }
        }
        guard customer >= 0 else { return nil }
        let until = refund.time ?? .max
        if refund.product >= 0 && refund.itemCount > 0 {
            var index = SaleMatcher.partitionPoint(lines) { ($0.customer, $0.product) <= (customer, refund.product) }
            while index > 0, lines[index - 1].customer == customer, lines[index - 1].product == refund.product {
                index -= 1
                let order = Int(settledIndexes[Int(lines[index].order)])
                if lines[index].itemCount >= refund.itemCount && settledOrders[order].time <= until { return order }
            }
            return nil
        }
        var index = SaleMatcher.partitionPoint(orders) { SaleMatcher.customer(ledger, settledOrders, $0) <= customer }
        var fallback: Int?
        while index > 0, SaleMatcher.customer(ledger, settledOrders, orders[index - 1]) == customer {
            index -= 1
            let order = Int(orders[index])
            let left = settledOrders[order].amount - settledOrders[order].returned
            if settledOrders[order].time > until || left < refund.minorUnits { continue }
            if left == refund.minorUnits { return order }
            fallback = fallback ?? order
        }
        return fallback
    }

    /// Returns the number of leading elements that satisfy `isBefore`, using binary search.
    private static func partitionPoint<Element>(_ sorted: [Element], _ isBefore: (Element) -> Bool) -> Int {
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(sorted[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
