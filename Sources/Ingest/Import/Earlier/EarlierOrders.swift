// Lets an export continue earlier ones, so that weekly files end in the same orders as one file with all their rows.
// The orders that rfmd has from earlier imports supply what the files lack: the sale of a return, the other rows of an
// order at a file's edge, and the id under which an order is stored.
import Guesser
import Model
import Tables

/// An order that rfmd has from an earlier import. Times are in ms, and amounts are in minor units of `currency`.
package struct EarlierOrder {
    package typealias Refund = (time: Int64, amount: Int64, hasID: (String) -> Bool)
    /// Returns the orders of these customers, those with these ids, and those of this period.
    package typealias Lookup = (_ customers: Set<String>, _ orders: Set<String>, ClosedRange<Int64>?) throws(Refusal) ->
        Found

    package struct Found {
        package var orders: [EarlierOrder]
        /// Returns the id that rfmd has merged a customer into.
        package var survivor: (String) -> String = { $0 }
        /// The stored customer ids that have a no-break space, by the id that the import now makes of them.
        package var spellings: [String: String] = [:]
        /// True if earlier files are known, and none had these columns.
        package var isLayoutNew = false
        /// The time up to which any shard has orders.
        package var endOfHistory: Int64?
        /// Returns a function that says which earlier file has first listed an order id.
        package var loadFiles: () -> ((String) -> Int64?)? = { nil }
        /// The `correctedExportTimes` of earlier imports.
        package var exportTimes: [Int64: Int64] = [:]

        package init(_ orders: [EarlierOrder]) { self.orders = orders }
    }

    package let id: String
    package let customer: String
    package let time: Int64
    let updatedAt: Int64
    package let amount: Int64
    let returned: Int64
    package let currency: String
    /// True if the order's state is not from an import.
    package var isLive = false
    package var isCancelled = false
    /// Whether an earlier file with the same columns has listed the order.
    package var isOfLayout = true
    /// The dated parts of `returned`.
    package var refunds: [Refund] = []
    package var products: [String] = []

    package init(
        id: String, customer: String, time: Int64, updatedAt: Int64, amount: Int64, returned: Int64, currency: String
    ) {
        (self.id, self.customer, self.time, self.updatedAt) = (id, customer, time, updatedAt)
        (self.amount, self.returned, self.currency) = (amount, returned, currency)
    }
}

/// The earlier orders that concern an import. They are entries of its ledger, and are listed here by ledger index.
struct EarlierOrders {
    /// The orders that the files lack, as rfmd has them.
    private(set) var absent: [FinalOrder] = []
    /// The refunds that rfmd has already subtracted, also from orders that are in the files.
    private(set) var refunds: [Int32: [EarlierOrder.Refund]] = [:]
    /// The orders that the files replace by others.
    private(set) var replaced: [FinalOrder] = []
    /// The orders of this layout that the files' days lack.
    private(set) var missing: [FinalOrder] = []
    /// The same for earlier files that are missing as a whole, and so may be another till's.
    private(set) var ofMissingFiles: [FinalOrder] = []
    /// The orders with a refund whose row the files now leave out.
    private(set) var withSkippedRefunds: [EarlierOrder] = []
    private(set) var sources: [Int32: EarlierOrder] = [:]
    /// The earliest update times of the files' orders.
    private(set) var updateTimes: [Int: Int64] = [:]
    private(set) var exportTimes: [Int64: Int64] = [:]
    private(set) var conflicts = OrderConflicts(answers: ConflictAnswers())
    private(set) var isLayoutNew = false
    private(set) var endOfHistory: Int64?
    /// Why the stored orders could not be read, if the files can do without them.
    private(set) var failure: String?

    init() {}

    /// Call this once the ledger's duplicates are resolved, and it is known whether each table's rows are added up.
    init(
        _ ledger: OrderLedger, _ tables: [ParsedTable], _ prefixes: ShopPrefixes, _ answers: ConflictAnswers,
        _ lookup: EarlierOrder.Lookup
    ) throws(Refusal) {
        let edges = Self.ordersAtEdges(ledger)
        let named = Set(ledger.returns.map(\.original).filter { !$0.isEmpty }.map(prefixes.order))
        var (customers, numbers) = (Set<String>(), named)
        for order in ledger.orders where !order.isReplaced {
            numbers.insert(prefixes.order(order.id))
            if order.isReturn && order.customer >= 0 {
                customers.insert(prefixes.customer(ledger.customers[Int(order.customer)]))
            }
        }
        let requested = customers.union(ledger.skippedTimes.keys.map { prefixes.customer($0) })
        var found: EarlierOrder.Found
        do { found = try lookup(requested, numbers, Self.period(ledger)) } catch {
            let hasAnswers = answers.cancelsMissing || answers.cancelsMissingFiles || !answers.isSame.isEmpty
            if hasAnswers || !ledger.returns.isEmpty || !edges.isEmpty
                || tables.contains(where: \.columns.areNumbersReused)
            {
                throw error
            }
            failure = error.message
            return
        }
        (isLayoutNew, endOfHistory) = (found.isLayoutNew, found.endOfHistory)
        ledger.respellCustomers { id in
            found.spellings[prefixes.customer(id)].map { String($0.dropFirst(prefixes.customer(id).count - id.count)) }
        }
        found.orders.removeAll { !$0.id.hasPrefix(prefixes.order("")) }
        if found.orders.isEmpty { return }
        // Sorting the indexes spares the copying of large values.
        let unsorted = found.orders
        let indexes = unsorted.indices.sorted { (left: Int, right: Int) -> Bool in
            let (first, second) = (unsorted[left].time, unsorted[right].time)
            return first == second ? unsorted[left].id < unsorted[right].id : first < second
        }
        found.orders = indexes.map { unsorted[$0] }
        let people = ledger.customers.map { found.survivor(prefixes.customer($0)) }
        let old = found.orders.enumerated().map { OrderPairing.Item($0.offset, $0.element, tables, prefixes) }
        let new = ledger.orders.indices.filter { ledger.orders[$0].isSale }.map {
            OrderPairing.Item($0, ledger, tables, people)
        }
        // An order that has moved leaves an empty copy with its former buyer.
        var pairing = OrderPairing(
            new: new.sorted { $0.time < $1.time },
            old: old.filter { !found.orders[$0.index].isCancelled || $0.amount > 0 },
            found.orders, ledger, tables, answers)
        pairing.alignRefunds(of: &found.orders, people, prefixes)
        (conflicts, updateTimes) = (pairing.conflicts, pairing.updateTimes)
        // An answer changes what the later steps find, so the questions come one at a time.
        if let conflict = conflicts.open.first(where: { $0.stops || $0.asks && answers.asks }) {
            throw conflict.refusal
        }
        pairing.assignIDs(among: old)
        keepUpdateTimes(pairing, found.exportTimes)
        findSkippedRefunds(found, ledger, people, prefixes)
        let returners = Set(customers.map { found.survivor(found.spellings[$0] ?? $0) })
        enter(found, pairing, edges, people, prefixes) {
            returners.contains($0.customer) || named.contains($0.id)
        }
    }

    /// A skipped row may be a stored refund if it has its customer and time, and no return of the files has them too.
    private mutating func findSkippedRefunds(
        _ found: EarlierOrder.Found, _ ledger: OrderLedger, _ people: [String], _ prefixes: ShopPrefixes
    ) {
        var skipped: [String: Set<Int64>] = [:]
        for (customer, times) in ledger.skippedTimes {
            skipped[found.survivor(prefixes.customer(customer)), default: []].formUnion(times)
        }
        for refund in ledger.returns {
            let customer = Int(ledger.orders[Int(refund.order)].customer)
            if customer >= 0, let time = refund.time { skipped[people[customer]]?.remove(time) }
        }
        withSkippedRefunds = found.orders.filter { order in
            guard let times = skipped[order.customer], order.returned > 0, !order.isLive else { return false }
            return order.refunds.contains { times.contains($0.time) }
        }
    }

    /// A correction to a zone further east makes an export older, but an order's update time cannot go back. So the
    /// order keeps its time, and later files are compared with the export's true time, which `known` has.
    private mutating func keepUpdateTimes(_ pairing: OrderPairing, _ known: [Int64: Int64]) {
        // An order that the wrong reading has cancelled was not shifted, but it has that reading's update time.
        var errorsByTime: [Int64: Int64] = [:]
        for (own, other) in pairing.pairs {
            if let error = pairing.zoneErrors[own.index] { errorsByTime[pairing.stored[other.index].updatedAt] = error }
        }
        for (own, other) in pairing.pairs where !pairing.stored[other.index].isLive {
            let storedTime = pairing.stored[other.index].updatedAt
            let time = pairing.table(of: own).updateTime(ofOrderAt: own.time)
            let isCancelled = pairing.stored[other.index].isCancelled
            let error: Int64? = isCancelled ? errorsByTime[storedTime] : pairing.zoneErrors[own.index]
            let earliest = known[storedTime, default: storedTime] - (error ?? 0)
            guard earliest <= time, time < storedTime else { continue }
            updateTimes[own.index] = max(storedTime, updateTimes[own.index] ?? .min)
            exportTimes[storedTime] = time
        }
    }

    /// Adds the stored orders that the files need, replace or lack to the ledger.
    private mutating func enter(
        _ found: EarlierOrder.Found, _ pairing: OrderPairing, _ edges: [Int32: Set<Int32>],
        _ people: [String], _ prefixes: ShopPrefixes, mayBeRefunded: (EarlierOrder) -> Bool
    ) {
        let (ledger, stored) = (pairing.ledger, found.orders)
        let days = pairing.old.isEmpty ? [] : Self.days(ledger)
        // Of a person's several ids, the one on a return must lead to their orders.
        var customers: [String: Int32] = [:]
        for order in ledger.orders where order.isReturn && order.customer >= 0 {
            customers[people[Int(order.customer)]] = order.customer
        }
        var rest = Set(stored.indices.filter { !stored[$0].isLive && !stored[$0].isCancelled })
        for (new, old) in pairing.pairs where rest.contains(old.index) {
            let products = Set(stored[old.index].products.map(ledger.product))
            ledger.orders[new.index].isCut =
                edges[Int32(new.index)]?.isStrictSubset(of: products) == true && new.amount < old.amount
                && pairing.updateTimes[new.index] == nil
            if ledger.orders[new.index].isCut { continue }
            rest.remove(old.index)
            if !stored[old.index].refunds.isEmpty { refunds[Int32(new.index)] = stored[old.index].refunds }
        }
        let movedAway = Set(pairing.pairs.filter { pairing.moved.contains($0.new.index) }.map { $0.old.index })
        for old in pairing.replaced {
            var order = add(stored[old.index], of: nil, to: ledger, prefixes)
            if movedAway.contains(old.index) { order.amount = 0 }
            replaced.append(order)
            rest.remove(old.index)
        }
        let lacking = pairing.old.filter { old in
            guard rest.contains(old.index), stored[old.index].isOfLayout else { return false }
            // The files may list the order as refunded, or without a readable date.
            let isListed = ledger.order(named: old.id).map { !ledger.orders[$0].isSale } == true
            return !isListed && days.contains { $0.contains(old.time) }
        }
        var ofOtherTills: Set<Int> = []
        if !lacking.isEmpty, let file = found.loadFiles() { ofOtherTills = pairing.ofOtherTills(lacking, file: file) }
        for old in lacking {
            var order = add(stored[old.index], of: nil, to: ledger, prefixes)
            order.updatedAt = pairing.tables.map(\.exportTime).reduce(order.updatedAt, max)
            if ofOtherTills.contains(old.index) {
                ofMissingFiles.append(order)
                if conflicts.answers.cancelsMissingFiles { rest.remove(old.index) }
            } else {
                missing.append(order)
                if conflicts.answers.cancelsMissing { rest.remove(old.index) }
            }
        }
        for earlier in rest.sorted().map({ stored[$0] }) where mayBeRefunded(earlier) {
            let order = add(earlier, of: customers[earlier.customer], to: ledger, prefixes)
            let (index, customer) = (order.ledgerIndex, ledger.orders[Int(order.ledgerIndex)].customer)
            ledger.soldLines += earlier.products.map {
                SoldLine(customer: customer, product: ledger.product($0), order: index)
            }
            absent.append(order)
            refunds[index] = earlier.refunds
        }
    }

    private mutating func add(
        _ earlier: EarlierOrder, of customer: Int32?, to ledger: OrderLedger, _ prefixes: ShopPrefixes
    )
        -> FinalOrder
    {
        var entry = Order(id: prefixes.withoutPrefix(order: earlier.id), table: 0, row: 0)
        entry.customer = customer ?? ledger.customer(earlier.customer)
        (entry.time, entry.currency) = (earlier.time, ledger.currency(earlier.currency))
        (entry.isEarlier, entry.isAlreadyKnown) = (true, true)
        let index = Int32(ledger.orders.count)
        ledger.orders.append(entry)
        sources[index] = earlier
        return FinalOrder(
            ledgerIndex: index, time: earlier.time, amount: earlier.amount, returned: earlier.returned,
            updatedAt: earlier.updatedAt)
    }

    /// Returns the period in which the files' orders may be stored, in whatever zone they were read.
    private static func period(_ ledger: OrderLedger) -> ClosedRange<Int64>? {
        let (times, margin) = (ledger.orders.compactMap(\.time), 2 * CivilTime.millisecondsPerDay)
        guard let first = times.min(), let last = times.max() else { return nil }
        return (first - margin)...(last + margin)
    }

    /// Returns the whole days from each table's first order to its last, apart from stray orders at either end.
    private static func days(_ ledger: OrderLedger) -> [Range<Int64>] {
        let day = CivilTime.millisecondsPerDay
        var times: [Int32: [Int64]] = [:]
        var midnights: [Int64: Int64] = [:]
        for order in ledger.orders where !order.isReturn {
            guard let time = order.time else { continue }
            times[order.table, default: []].append(time)
            midnights[time] = time - (time + Int64(order.offsetQuarterHours) * Order.quarterHour) % day
        }
        return times.values.map { all -> Range<Int64> in
            let sorted = all.sorted()
            let first = sorted[StrayOrders.count(in: sorted.reversed().map { -$0 }, maxPause: Importer.maxPause)]
            let last = sorted[sorted.count - 1 - StrayOrders.count(in: sorted, maxPause: Importer.maxPause)]
            let start = midnights[first] ?? first
            return start..<max(start, (midnights[last] ?? last) + day)
        }
    }

    /// Returns the products of each table's first and last order, if it has any. The file may have only some of its rows.
    private static func ordersAtEdges(_ ledger: OrderLedger) -> [Int32: Set<Int32>] {
        var ranges: [Int32: (first: Int32, last: Int32)] = [:]
        for (index, order) in ledger.orders.enumerated() {
            ranges[order.table] = (ranges[order.table]?.first ?? Int32(index), Int32(index))
        }
        let edges = Set(ranges.values.flatMap { [$0.first, $0.last] })
        var products: [Int32: Set<Int32>] = [:]
        for line in ledger.soldLines where edges.contains(line.order) {
            products[line.order, default: []].insert(line.product)
        }
        return products
    }

    /// Gives the absent orders the customers that rfmd has for them. Call this after the shop's prefixes were added.
    func restoreCustomers(in ledger: OrderLedger) {
        for (index, earlier) in sources.sorted(by: { $0.key < $1.key }) {
            ledger.orders[Int(index)].customer = ledger.customer(earlier.customer)
        }
    }
}

extension Order {
    fileprivate var isSale: Bool { !isReturn && !isReplaced && time != nil }

    /// The id without the date that a reused number has.
    var number: String { Self.number(in: id) }

    /// The date need not be the order's, whose zone may have been corrected since.
    static func number(in id: String) -> String {
        var number = id[...]
        while let slash = number.utf8.lastIndex(of: 0x2F), isDate(number[slash...].dropFirst()) {
            number = number[..<slash]
        }
        return String(number)
    }

    static func isDate(_ part: Substring) -> Bool { part.utf8.count == 10 && part.utf8.count { $0 == 0x2D } == 2 }
}
