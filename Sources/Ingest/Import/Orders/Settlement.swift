// Computes the final state of the orders after all rows are read: which orders count, their amounts, and their refunds.
import Model

/// An order's final state, ready to be encoded as an event.
struct SettledOrder {
    var place: Int32
    var time: Int64
    var amount: Int64
    var returned: Int64
    /// The time as of which this state holds. `returned` includes all refunds up to that time.
    var updated: Int64
}

/// A refund with a known date. Its amount is already included in its order's `returned`.
struct SettledReturn {
    /// An index into the settled orders.
    var order: Int32
    var time: Int64
    var units: Int64
    /// The event id, which distinguishes this refund from others of the same order.
    var id: String
}

struct Settlement {
    /// The orders that count, sorted by time.
    private(set) var orders: [SettledOrder] = []
    /// The orders that were partly refunded by an unknown amount. They count in full.
    private(set) var partlyReturned: [SettledOrder] = []
    /// The cancelled orders, sorted by time. They may have counted in an earlier export.
    private(set) var gone: [SettledOrder] = []
    /// The dated refunds, sorted by time.
    private(set) var returns: [SettledReturn] = []
    /// Indexes into `returns`, keyed by the refunded order and the source of the refund.
    private var returnPlaces: [Int64: Int] = [:]
    /// For each table, the rows that produce no event, and the reasons.
    private(set) var leftOut: [[(reason: LeftOut, row: Int)]]
    private let book: OrderLedger
    private let now: Int64
    /// Maps a ledger index to an index into `orders`, or to -1 if the order does not count.
    private var settled: [Int32] = []

    init(_ book: OrderLedger, _ tables: [ReadTable], now: Int64) {
        (self.book, self.now) = (book, now)
        leftOut = tables.map(\.leftOut)
        settled = Array(repeating: -1, count: book.orders.count)
        settlePayments()
        let places = book.orders.indices.filter { !book.orders[$0].isReplaced && !book.orders[$0].isReturn }
        for place in places {
            let order = book.orders[place]
            switch settle(order, place, tables[Int(order.table)]) {
            case .success(let order): orders.append(order)
            case .failure(let left):
                leftOut[Int(order.table)].append((left.reason, Int(order.row)))
                if left.reason == .gone, let order = canceled(order, place, tables[Int(order.table)]) {
                    gone.append(order)
                }
            }
        }
        orders.sort { ($0.time, $0.place) < ($1.time, $1.place) }
        for (index, order) in orders.enumerated() { settled[Int(order.place)] = Int32(index) }
        if !book.returns.isEmpty { giveBack(tables) }
        gone.sort { ($0.time, $0.place) < ($1.time, $1.place) }
        for (place, told) in book.toldReturns.enumerated() where settled[Int(told.order)] >= 0 {
            add(told.units, at: told.time, to: Int(settled[Int(told.order)]), from: Int32(place) - .max, id: "")
        }
        returnPlaces = [:]
        partlyReturned = orders.filter { book.orders[Int($0.place)].isPartlyReturned && $0.returned == 0 }
        returns.sort { ($0.time, $0.order) < ($1.time, $1.order) }
        for table in leftOut.indices {
            let sorted = leftOut[table].sorted { $0.row < $1.row }
            leftOut[table] = sorted.indices.filter { $0 == 0 || sorted[$0] != sorted[$0 - 1] }.map { sorted[$0] }
        }
    }

    /// Drops the payments of customers who have invoices, because an invoice and its payment are one sale.
    private func settlePayments() {
        guard book.orders.contains(where: \.isPayment) else { return }
        let invoiced = Set(book.orders.lazy.filter { !$0.isPayment && $0.customer >= 0 }.map(\.customer))
        for place in book.orders.indices where book.orders[place].isPayment {
            if invoiced.contains(book.orders[place].customer) { book.orders[place].status = .gone }
        }
    }

    private struct Left: Error { var reason: LeftOut }

    /// Returns, for each table, whether an order's rows have their own amounts and must be added up. A table that
    /// repeats the order total instead has the same amount on all of an order's rows.
    static func sumsRows(_ book: OrderLedger, _ tables: [ReadTable]) -> [Bool] {
        var even = Array(repeating: 0, count: tables.count)
        var uneven = even
        for order in book.orders where order.amount.rows > 1 {
            if order.amount.isEven { even[Int(order.table)] += 1 } else { uneven[Int(order.table)] += 1 }
        }
        return tables.indices.map { table in
            // If each order is normally one row with a quantity, the few repeated rows are accidental copies.
            if tables[table].columns.hasOneRowEach, uneven[table] == 0, even[table] > 0,
                even[table] * 20 < tables[table].rows,
                let quantity = tables[table].columns.quantity, tables[table].table.looks[quantity].values.count > 1
            {
                return false
            }
            guard case .column(let column) = tables[table].columns.amount, tables[table].columns.key != nil else {
                return true
            }
            if tables[table].columns.areInstalments { return true }
            let (own, further) = (tables[table].ownAmounts, tables[table].furtherAmounts)
            if further > 0 && own * 10 > further * 9 { return true }
            if uneven[table] > 0 || even[table] >= 5 { return uneven[table] * 10 > even[table] }
            // A few equal amounts prove nothing, so use the column name. A total belongs to the order, and any other
            // amount belongs to the item in its row.
            let name = tables[table].table.columns[column]
            let isOfItems = name.has(.item) || !name.hasAny([.total, .order]) && (name.has(.price) || !name.has(.paid))
            // In ticket exports, each attendee has their own row and their own ticket.
            let areGuests = tables[table].table.columns.contains { $0.plain.hasPrefix("attendee") && $0.has(.number) }
            return even[table] > 0 && (areGuests || isOfItems && tables[table].columns.product != nil)
        }
    }

    /// Returns, for each table, whether an order's first row is its total. Till ledgers have one row for each sale,
    /// followed by one for each item.
    static func ledBySum(_ book: OrderLedger, _ tables: [ReadTable]) -> [Bool] {
        var led = Array(repeating: 0, count: tables.count)
        var others = led
        for order in book.orders where order.amount.rows > 2 {
            if order.amount.isLedBySum { led[Int(order.table)] += 1 } else { others[Int(order.table)] += 1 }
        }
        return tables.indices.map { led[$0] > 0 && led[$0] > 10 * others[$0] }
    }

    /// Adds a dated refund to a settled order. Rows with the same `from` value are combined into one refund.
    private mutating func add(_ units: Int64, at time: Int64?, to order: Int, from: Int32, id: String) {
        guard let time, time >= orders[order].time, time <= now, units > 0 else { return }
        orders[order].updated = max(orders[order].updated, time)
        let key = Int64(order) << 32 | Int64(UInt32(bitPattern: from))
        if let known = returnPlaces[key] {
            returns[known].units = min(Limits.amountMinorUnits, returns[known].units + units)
        } else {
            returnPlaces[key] = returns.count
            let name = id.isEmpty ? "\(book.orders[Int(orders[order].place)].id)/\(time)" : id
            returns.append(SettledReturn(order: Int32(order), time: time, units: units, id: name))
        }
    }

    private func settle(_ told: Order, _ place: Int, _ read: ReadTable) -> Result<SettledOrder, Left> {
        var order = told
        // No other row has the sale, so the row that reverses the refund represents the order itself.
        if order.amount.rows == 0 && order.restored > 0 { order.amount.add(order.restored) }
        order.taken = max(0, order.taken - order.restored)
        let (columns, isSummed) = (read.columns, read.isSummed)
        let isUnpaid = columns.paidAt != nil && !order.isPaid
        if order.isTest { return .failure(Left(reason: .test)) }
        if order.status == .open || isUnpaid { return .failure(Left(reason: .open)) }
        if !order.isJudged && columns.chosenStatus != nil { return .failure(Left(reason: .gone)) }
        var returned =
            isSummed && order.returned.rows > 1 || !order.returned.isEven ? order.returned.sum : order.returned.first
        if order.status == .gone || order.isCancelled, returned + order.taken == 0 {
            return .failure(Left(reason: .gone))
        }
        guard order.customer >= 0 else { return .failure(Left(reason: .nobody)) }
        guard let time = order.time, time > Limits.earliestTime else { return .failure(Left(reason: .noTime)) }
        guard time <= now + CivilTime.millisecondsPerDay else { return .failure(Left(reason: .future)) }
        guard order.amount.rows > 0 else { return .failure(Left(reason: .noAmount)) }
        let isAddedUp = !read.isLedBySum && (isSummed || !order.amount.isEven)
        var amount = isAddedUp ? order.amount.sum : order.amount.first
        amount += order.shipping.isEven ? order.shipping.first : order.shipping.sum
        if order.taken > 0 {
            if order.isTakenLater || order.taken >= amount {
                returned = max(returned, order.taken)
            } else {
                amount -= order.taken
            }
        }
        if order.status == .returned && returned == 0 { returned = amount }
        if let left = remaining(order, read), left < amount { returned = max(returned, amount - left) }
        guard amount >= 0, amount <= Limits.amountMinorUnits else { return .failure(Left(reason: .noAmount)) }
        return .success(
            SettledOrder(
                place: Int32(place), time: time, amount: amount, returned: min(returned, amount),
                updated: max(read.age, time)))
    }

    /// Returns the amount that remains after refunds, or nil if the rows do not give it.
    private func remaining(_ order: Order, _ read: ReadTable) -> Int64? {
        if order.remaining.rows == 0 { return nil }
        let left = read.isSummed && !order.remaining.isEven ? order.remaining.sum : order.remaining.first
        return left < 0 || left == 0 && read.columns.remainsOnlyIfReturned ? nil : left
    }

    /// Returns the cancellation of an order, or nil if its customer or its time is unknown.
    private func canceled(_ order: Order, _ place: Int, _ read: ReadTable) -> SettledOrder? {
        guard order.customer >= 0, let time = order.time, time > Limits.earliestTime, time <= now else { return nil }
        let amount = order.currency < 0 ? 0 : min(max(0, order.amount.first), Limits.amountMinorUnits)
        return SettledOrder(
            place: Int32(place), time: time, amount: amount, returned: 0, updated: max(read.age, time))
    }

    // MARK: Returns on separate rows

    private func isSold(_ number: String) -> Bool {
        book.order(named: number).map { settled[$0] >= 0 } ?? false
    }

    /// Returns the indexes of the return rows that only repeat the first row of their credit note. A table that repeats
    /// an invoice's total on every row may do the same for credit notes.
    private func repeatedReturns(_ tables: [ReadTable]) -> Set<Int> {
        let repeating = Set(
            book.orders.lazy.filter { $0.amount.rows > 1 && !tables[Int($0.table)].isSummed }.map(\.table))
        let notes = Dictionary(grouping: book.returns.indices) { book.returns[$0].order }.filter { note, rows in
            repeating.contains(book.orders[Int(note)].table)
                && rows.allSatisfy { book.returns[$0].repeats(book.returns[rows[0]]) }
        }
        return Set(notes.values.flatMap { $0.dropFirst() })
    }

    private mutating func giveBack(_ tables: [ReadTable]) {
        let sales = Sales(book, orders, settled)
        let repeated = repeatedReturns(tables)
        let places = book.returns.indices.filter {
            let order = book.orders[Int(book.returns[$0].order)]
            return order.isReturn && !order.isReplaced && !repeated.contains($0)
        }
        let sorted = places.sorted {
            (book.returns[$0].time ?? 0, $0) < (book.returns[$1].time ?? 0, $1)
        }
        var restored = book.restored
        for back in book.returns {
            let key = Restored(order: back.order, units: back.units)
            if let left = restored[key], left > 0 {
                restored[key] = left - 1
                continue
            }
            let (sale, order) = (settled[Int(back.order)], book.orders[Int(back.order)])
            if sale >= 0, order.isTakenLater { add(back.units, at: back.time, to: Int(sale), from: back.order, id: "") }
        }
        // If some return rows carry the number of their original sale, assume that the others do too.
        let areNamed = book.returns.contains { !$0.original.isEmpty && !$0.isOriginalCertain && isSold($0.original) }
        for place in sorted {
            var back = book.returns[place]
            if areNamed && !back.original.isEmpty { back.isOriginalCertain = true }
            let order = book.orders[Int(back.order)]
            let reason: LeftOut
            if back.isState {
                // The order may have counted as a sale in an earlier export.
                if let order = canceled(order, Int(back.order), tables[Int(order.table)]) { gone.append(order) }
                reason = .returned
            } else if order.status == .open || order.status == .gone {
                reason = order.status == .open ? .open : .gone
            } else if let sale = sales.sale(of: back, by: order.customer, orders) {
                orders[sale].returned = min(orders[sale].amount, orders[sale].returned + back.units)
                add(back.units, at: back.time, to: sale, from: back.order, id: order.id)
                continue
            } else {
                reason = order.customer < 0 && back.original.isEmpty ? .nobody : .orphan
            }
            leftOut[Int(order.table)].append((reason, Int(back.row)))
        }
    }
}

/// Matches a return to its sale by order number, by product or by amount.
private struct Sales {
    private let book: OrderLedger
    /// Maps a ledger index to an index into the settled orders.
    private let settled: [Int32]
    /// The sold line items, sorted by customer, product and time.
    private var lines: [SoldLine]
    /// Indexes into the settled orders, sorted by customer and time.
    private var orders: [Int32]

    init(_ book: OrderLedger, _ settledOrders: [SettledOrder], _ settled: [Int32]) {
        (self.book, self.settled) = (book, settled)
        lines = book.lines.filter { settled[Int($0.order)] >= 0 }
        // The settled orders are sorted by time, so comparing their indexes compares their times.
        lines.sort {
            ($0.customer, $0.product, settled[Int($0.order)]) < ($1.customer, $1.product, settled[Int($1.order)])
        }
        orders = Array(0..<Int32(settledOrders.count))
        orders.sort { (Sales.customer(book, settledOrders, $0), $0) < (Sales.customer(book, settledOrders, $1), $1) }
    }

    private static func customer(_ book: OrderLedger, _ orders: [SettledOrder], _ place: Int32) -> Int32 {
        book.orders[Int(orders[Int(place)].place)].customer
    }

    /// Returns the index of the matching sale in the settled orders, or nil if there is none.
    func sale(of back: Return, by customer: Int32, _ settledOrders: [SettledOrder]) -> Int? {
        if !back.original.isEmpty {
            if let place = book.order(named: back.original), settled[place] >= 0 { return Int(settled[place]) }
            if back.isOriginalCertain { return nil }
        }
        guard customer >= 0 else { return nil }
        let until = back.time ?? .max
        if back.product >= 0 && back.pieces > 0 {
            var place = Sales.end(lines) { ($0.customer, $0.product) <= (customer, back.product) }
            while place > 0, lines[place - 1].customer == customer, lines[place - 1].product == back.product {
                place -= 1
                let order = Int(settled[Int(lines[place].order)])
                if lines[place].pieces >= back.pieces && settledOrders[order].time <= until { return order }
            }
            return nil
        }
        var place = Sales.end(orders) { Sales.customer(book, settledOrders, $0) <= customer }
        var enough: Int?
        while place > 0, Sales.customer(book, settledOrders, orders[place - 1]) == customer {
            place -= 1
            let order = Int(orders[place])
            let left = settledOrders[order].amount - settledOrders[order].returned
            if settledOrders[order].time > until || left < back.units { continue }
            if left == back.units { return order }
            enough = enough ?? order
        }
        return enough
    }

    /// Returns the number of leading elements that satisfy `isBefore`, using binary search.
    private static func end<Element>(_ sorted: [Element], _ isBefore: (Element) -> Bool) -> Int {
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(sorted[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
