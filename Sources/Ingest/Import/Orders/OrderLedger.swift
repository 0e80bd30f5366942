// The orders of all tables, each once, and what was given back: memory grows with them, and not with the files.
import Model

/// An order as its rows told it so far. Sums are in minor units of its currency.
struct Order {
    var id: String
    /// -1: nobody is named.
    var customer: Int32 = -1
    /// ms since 1970; nil if no row has a time.
    var time: Int64?
    /// Quarters of an hour that the clock is ahead of UTC by which it was written.
    var quarters: Int8 = 0
    /// -1: not told.
    var currency: Int16 = -1
    var table: Int32
    /// Its first row in the file.
    var row: Int32
    var status: OrderStatus?
    var isPaid = false
    /// It pays an invoice, if the customer has one.
    var isPayment = false
    /// What went back and is there again.
    var restored: Int64 = 0
    /// It says something where the user named the words that count.
    var isJudged = false
    var isCancelled = false
    var isTest = false
    /// Its status says that some of it went back.
    var isPartlyReturned = false
    /// Of the rows that have one.
    var amount = RowSum()
    var returned = RowSum()
    /// Beside the prices of its items.
    var shipping = RowSum()
    /// What its rows say is left of it.
    var remaining = RowSum()
    /// What rows with a minus take off.
    var taken: Int64 = 0
    /// It is no discount: it went back on another day, or says so.
    var isTakenLater = false
    /// Only rows that give something back.
    var isReturn = false
    /// Another table tells it as well, and that one is older or the same.
    var isReplaced = false
    /// The same order in an earlier table.
    var twin: Int32 = -1
    /// rfmd was told of it before, or may have been.
    var isTold = false

    static let quarter: Int64 = 900_000

    /// The day of an instant by that clock: 2025-09-14.
    func day(of instant: Int64) -> Substring {
        CivilTime.text(instant + Int64(quarters) * Order.quarter).prefix(10)
    }
}

/// A sum that stands on the first row of an order, on each of them, or in parts.
struct RowSum {
    var first: Int64 = 0
    var sum: Int64 = 0
    var rows: Int32 = 0
    var isEven = true

    /// The first row is what the others come to.
    var isLedBySum: Bool { rows > 2 && sum == first &* 2 }

    mutating func add(_ units: Int64) {
        if rows == 0 { first = units } else if units != first { isEven = false }
        (sum, rows) = (sum &+ units, rows + 1)
    }
}

/// A row that gives something back.
struct Return {
    /// What the row says it belongs to: often a number of its own.
    var order: Int32
    /// The sale that it names; empty if it names none.
    var original: String
    /// Else it may be the return's own number.
    var isOriginalCertain: Bool
    /// Its status says what became of this order, unless another row sold it.
    var isState: Bool
    var time: Int64?
    var units: Int64
    /// -1: the file names none.
    var product: Int32
    var pieces: Int32
    var row: Int32

    func repeats(_ other: Return) -> Bool { (order, units, time) == (other.order, other.units, other.time) }
}

struct Restored: Hashable {
    var order: Int32
    var units: Int64
}

/// What a column says went back, and when.
struct ToldReturn {
    var order: Int32
    var time: Int64
    var units: Int64
}

/// A row that sold something, kept where returns do not name their order.
struct SoldLine {
    var customer: Int32
    var product: Int32
    var order: Int32
    var pieces: Int32
}

final class OrderLedger {
    var orders: [Order] = []
    var returns: [Return] = []
    var toldReturns: [ToldReturn] = []
    var lines: [SoldLine] = []
    /// Returns that are none any more: how many of each order with such a sum.
    private(set) var restored: [Restored: Int] = [:]
    /// Orders that tables tell with different sums: which counts, and which does not.
    private(set) var differing: [(kept: Int, other: Int)] = []
    private(set) var customers: [String] = []
    private(set) var currencies: [(code: String, exponent: Int)] = []
    private var orderPlaces: [String: Int32] = [:]
    private var customerPlaces: [String: Int32] = [:]
    /// Customers by what else their rows call them; -1 where several have the name.
    private var otherNames: [String: Int32] = [:]
    private var products: [String: Int32] = [:]

    func customer(_ id: String) -> Int32 {
        if let known = place(ofCustomer: id) { return known }
        customerPlaces[OrderLedger.key(id)] = Int32(customers.count)
        customers.append(id)
        return Int32(customers.count - 1)
    }

    /// nil if nobody in the book is named so.
    func place(ofCustomer id: String) -> Int32? { customerPlaces[OrderLedger.key(id)] }

    /// People's names are typed in small letters too.
    private static func key(_ id: String) -> String { id.utf8.contains(0x20) ? id.lowercased() : id }

    /// Some tables name customers by address alone, and others say whose that is. `isMeant`: of a table's customers.
    func joinCustomers(_ isMeant: [Bool]) {
        for place in orders.indices where orders[place].customer >= 0 && isMeant[Int(orders[place].table)] {
            if let known = customer(alsoNamed: customers[Int(orders[place].customer)]) {
                orders[place].customer = known
            }
        }
    }

    /// His rows name an address or a telephone beside his number, say: live records may know him by that.
    func learn(_ name: String, of customer: Int32) {
        if customers[Int(customer)] == name || otherNames[name] == customer { return }
        otherNames[name] = otherNames[name] == nil ? customer : -1
    }

    func customer(alsoNamed name: String) -> Int32? { otherNames[name].flatMap { $0 < 0 ? nil : $0 } }

    /// Once all tables are read: orders and customers get the names that they have among those of several shops.
    func add(_ prefixes: ShopPrefixes) {
        if prefixes == ShopPrefixes() { return }
        for place in orders.indices { orders[place].id = prefixes.order(orders[place].id) }
        customers = customers.map(prefixes.customer)
        customerPlaces = Dictionary(zip(customers.map(OrderLedger.key), 0...), uniquingKeysWith: min)
        otherNames = Dictionary(otherNames.map { (prefixes.customer($0), $1) }, uniquingKeysWith: min)
    }

    func product(_ name: String) -> Int32 {
        if let known = products[name] { return known }
        let place = Int32(products.count)
        products[name] = place
        return place
    }

    func currency(_ code: String) -> Int16 {
        if let known = currencies.firstIndex(where: { $0.code == code }) { return Int16(known) }
        currencies.append((code, Currencies.exponent(code) ?? 2))
        return Int16(currencies.count - 1)
    }

    /// The order of that number in this table, a new one if need be.
    func order(_ key: String, table: Int32, row: Int) -> Int {
        let known = orderPlaces[key]
        if let known, orders[Int(known)].table == table { return Int(known) }
        var order = Order(id: key, table: table, row: Int32(row))
        order.twin = known ?? -1
        orderPlaces[key] = Int32(orders.count)
        orders.append(order)
        return orders.count - 1
    }

    /// nil if no table has it.
    func order(named key: String) -> Int? { orderPlaces[key].map(Int.init) }

    func isKnown(_ key: String, in table: Int32) -> Bool {
        order(named: key).map { orders[$0].table == table } ?? false
    }

    /// Of an order that several tables tell, the newest table's word holds, and of equal ones the first. `ages` are the tables' last instants.
    /// `forms`: tables with the same one are of one export, and tell an order's day in the same way; -1: of none.
    func settleTwins(_ ages: [Int64], _ forms: [Int]) {
        for place in orders.indices where orders[place].twin >= 0 {
            var other = Int(orders[place].twin)
            while other >= 0, orders[other].isReplaced || !isSame(place, other, forms) {
                other = Int(orders[other].twin)
            }
            if other < 0 { continue }
            let isNewer = ages[Int(orders[place].table)] > ages[Int(orders[other].table)]
            let (kept, old) = isNewer ? (place, other) : (other, place)
            orders[old].isReplaced = true
            // A total may stand on one row there, and on each here.
            let (one, two) = (orders[kept].amount, orders[old].amount)
            if one.sum != two.sum && one.first != two.first { differing.append((kept, old)) }
        }
    }

    /// A chargeback that was won.
    func restore(_ place: Int, units: Int64) {
        orders[place].restored &+= units
        restored[Restored(order: Int32(place), units: units), default: 0] += 1
    }

    /// Where numbers begin anew every year or every month, the second order with one gets a name of its own.
    private func isSame(_ place: Int, _ other: Int, _ forms: [Int]) -> Bool {
        let (one, two) = (orders[place], orders[other])
        if one.customer >= 0 && two.customer >= 0 && one.customer != two.customer {
            // One table has his number, and another his name.
            guard forms[Int(one.table)] != forms[Int(two.table)], let time = one.time, let before = two.time else {
                return false
            }
            return abs(time - before) < CivilTime.millisecondsPerDay
                && (one.amount.sum == two.amount.sum || one.amount.first == two.amount.first)
        }
        guard let time = one.time, let before = two.time else { return true }
        let form = forms[Int(one.table)]
        let most = form >= 0 && form == forms[Int(two.table)] ? CivilTime.millisecondsPerDay : OrderLedger.longestChange
        if abs(time - before) <= most { return true }
        if one.id == two.id { orders[place].id += "/\(CivilTime.text(time).prefix(10))" }
        return false
    }

    /// Two exports may tell different days of one order: when it was placed, and when it was paid.
    static let longestChange = 60 * CivilTime.millisecondsPerDay
}
