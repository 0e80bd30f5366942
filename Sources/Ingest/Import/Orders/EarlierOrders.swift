// Lets an export continue earlier ones, so that weekly files end in the same orders as one file with all their rows.
// The orders that rfmd has from earlier imports supply what the files lack: the sale of a return, the other rows of an
// order at a file's edge, and the id of an order whose number is reused.
import Tables

/// An order that rfmd has from an earlier import. Times are in ms, and amounts are in minor units of `currency`.
package struct EarlierOrder {
    package typealias Refund = (time: Int64, amount: Int64, hasID: (String) -> Bool)
    /// Returns the orders of these customers, and the orders with these ids.
    package typealias Lookup = (_ customers: Set<String>, _ orders: Set<String>) throws(Refusal) -> [EarlierOrder]

    let id: String
    let customer: String
    let time: Int64
    let updatedAt: Int64
    let amount: Int64
    let returned: Int64
    let currency: String
    /// The id under which the customer was looked up. rfmd may have merged it into `customer`.
    package var requestedCustomer: String?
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
    private var sources: [Int32: EarlierOrder] = [:]

    init() {}

    /// Call this once the ledger's duplicates are resolved.
    init(_ ledger: OrderLedger, _ tables: [ParsedTable], _ prefixes: ShopPrefixes, _ lookup: EarlierOrder.Lookup)
        throws(Refusal)
    {
        let edges = Self.ordersAtEdges(ledger)
        var (customers, numbers) = (
            [String: Int32](), Set(ledger.returns.map(\.original).filter { !$0.isEmpty }.map(prefixes.order))
        )
        for (index, order) in ledger.orders.enumerated() where !order.isReplaced {
            // Files with returns state each order's refunded total, which must include the refunds of other files.
            if order.isReturn || !ledger.returns.isEmpty { numbers.insert(prefixes.order(order.id)) }
            let isConcerned =
                order.isReturn || edges[Int32(index)] != nil || tables[Int(order.table)].columns.areNumbersReused
            if isConcerned && order.customer >= 0 {
                customers[prefixes.customer(ledger.customers[Int(order.customer)])] = order.customer
            }
        }
        let found = try lookup(Set(customers.keys), numbers).filter { $0.id.hasPrefix(prefixes.order("")) }
        if found.isEmpty { return }
        let sales = Dictionary(grouping: ledger.orders.indices.filter { ledger.orders[$0].isSale }) {
            ledger.orders[$0].number
        }
        for index in sales.values.joined() where tables[Int(ledger.orders[index].table)].columns.areNumbersReused {
            // Which order has the bare number would depend on where the file begins.
            ledger.orders[index].id = ledger.orders[index].number + Order.dateSuffix(ledger.orders[index].time ?? 0)
        }
        for earlier in found {
            var entry = Order(id: prefixes.withoutPrefix(order: earlier.id), table: 0, row: 0)
            entry.customer = earlier.requestedCustomer.flatMap { customers[$0] } ?? ledger.customer(earlier.customer)
            (entry.time, entry.currency) = (earlier.time, ledger.currency(earlier.currency))
            (entry.isEarlier, entry.isAlreadyKnown) = (true, true)
            let copy = sales[entry.number]?.first { index in
                let order = ledger.orders[index]
                let (isSameBuyer, gap) = (order.customer == entry.customer, abs((order.time ?? 0) - earlier.time))
                if tables[Int(order.table)].columns.areNumbersReused { return isSameBuyer && gap == 0 }
                return gap <= (isSameBuyer ? OrderLedger.maxDateDifference : 0)
            }
            if let copy {
                let products = Set(earlier.products.map(ledger.product))
                ledger.orders[copy].isCut =
                    edges[Int32(copy)]?.isStrictSubset(of: products) == true
                    && ledger.orders[copy].amount.sum < earlier.amount
                if !ledger.orders[copy].isCut {
                    (ledger.orders[copy].id, refunds[Int32(copy)]) = (entry.id, earlier.refunds)
                    continue
                }
            }
            add(earlier, as: entry, to: ledger)
        }
    }

    private mutating func add(_ earlier: EarlierOrder, as entry: Order, to ledger: OrderLedger) {
        let index = Int32(ledger.orders.count)
        ledger.orders.append(entry)
        ledger.soldLines += earlier.products.map {
            SoldLine(customer: entry.customer, product: ledger.product($0), order: index)
        }
        absent.append(
            FinalOrder(
                ledgerIndex: index, time: earlier.time, amount: earlier.amount, returned: earlier.returned,
                updatedAt: earlier.updatedAt))
        (refunds[index], sources[index]) = (earlier.refunds, earlier)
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
    var number: String {
        guard let time, id.utf8.contains(0x2F), case let suffix = Order.dateSuffix(time) else { return id }
        var number = id[...]
        while number.hasSuffix(suffix) { number.removeLast(suffix.count) }
        return String(number)
    }
}
