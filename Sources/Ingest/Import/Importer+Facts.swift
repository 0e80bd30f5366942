// Summary information about a finished import: its time zone, export time, currencies and event counts. Callers need
// this information to display the imported data.
import Codec
import Guesser
import Model
import Tables

/// The main figures of the report.
package struct ImportHeadline {
    package let orders: Int
    /// The days of the first and the last order, or nil if no order counts.
    package let days: (first: String, last: String)?
    /// The sums in minor units. `paid` is before refunds.
    package let revenue: [(currency: (code: String, exponent: Int), paid: Int64, refunded: Int64)]
    package let rows: Int
    package let rowsLeftOut: Int
}

extension Importer {
    package var headline: ImportHeadline {
        let (orders, reconciliation) = (finalOrders.orders, ledger.reconciliation)
        var revenue = ledger.currencies.map { (currency: $0, paid: Int64(0), refunded: Int64(0)) }
        for order in orders {
            let currency = Int(ledger.orders[Int(order.ledgerIndex)].currency)
            revenue[currency].paid &+= order.amount
            revenue[currency].refunded &+= order.returned
        }
        func day(_ order: FinalOrder) -> String { String(ledger.orders[Int(order.ledgerIndex)].day(of: order.time)) }
        let used = currencies
        return ImportHeadline(
            orders: orders.count, days: orders.last.map { (day(orders[0]), day($0)) },
            revenue: revenue.filter { used.contains($0.currency.code) }, rows: reconciliation.read.rows,
            rowsLeftOut: reconciliation.exclusions.values.flatMap(\.values).reduce(0) { $0 + $1.tally.rows })
    }

    /// Returns the number and the net amount of the sales and refunds that have no customer, by the start of their
    /// quarter of an hour. The first order's quarter is always present. Amounts without an exchange rate are missing.
    package func guestSales(in money: MoneyRules) -> [Int64: (count: Int, amount: Int64)] {
        func converted(_ currency: Int16, _ minorUnits: Int64) -> Int64 {
            guard currency >= 0 else { return 0 }
            let (code, exponent) = ledger.currencies[Int(currency)]
            if code == money.currency { return minorUnits }
            guard let rate = money.rates[code]?.rate else { return 0 }
            let amount = Decimal(coefficient: Int64(clamping: minorUnits.magnitude), scale: exponent)
            return minorUnits.signum() * ((try? amount.converted(rate: rate, exponent: money.exponent)) ?? 0)
        }
        guard let start = firstOrderTime.map(Order.quarterHour(of:)) else { return [:] }
        return ledger.reconciliation.guests.merging([start: Tally()]) { guests, _ in guests }.mapValues { tally in
            (tally.rows, tally.sums.reduce(0) { $0 &+ converted($1.key, $1.value) })
        }
    }

    package var firstOrderTime: Int64? { finalOrders.orders.first?.time }

    /// The longest ordinary time without orders, in ms. A shop may be closed for a long weekend.
    package static let maxPause = 3 * CivilTime.millisecondsPerDay

    /// The time up to which the files show who has ordered. Refunds alone do not show that, and neither do a few stray
    /// orders after a pause that is unusual for the shop, such as a test sale or a mistyped date.
    package var ordersKnownUntil: Int64? {
        let strays = StrayOrders.count(in: finalOrders.orders.lazy.map(\.time), maxPause: Self.maxPause)
        return finalOrders.orders.dropLast(strays).last?.time
    }

    /// The number of people who have an order that counts.
    package var customerCount: Int { customerCount(of: finalOrders.orders) }

    func customerCount(of orders: [FinalOrder]) -> Int {
        let customers = Set(orders.map { ledger.orders[Int($0.ledgerIndex)].customer })
        return Set(customers.map { links.customer(ledger.customers[Int($0)]) }).count
    }

    /// The values of `--dates` and `--decimal` that the text files were read with. A shorter export of the same system
    /// may leave them open. A workbook has none, because a spreadsheet program may have converted some of its cells.
    package var formatOptions: [String: String] {
        let texts = tables.filter { !$0.table.format.hasPrefix("XLS") }
        let separator = texts.compactMap(\.decimalSeparator).first.map { String(UnicodeScalar($0)) }
        return ["dates": texts.compactMap(\.provenDateOrder).first?.rawValue, "decimal": separator]
            .compactMapValues(\.self)
    }

    /// The time zone from the options or the configuration. If neither sets one and all order times share a UTC offset,
    /// this is a zone with that offset. Otherwise it is nil.
    package var zoneName: String? {
        if let zone { return zone.name }
        let offsets = Set(finalOrders.orders.lazy.map { self.ledger.orders[Int($0.ledgerIndex)].offsetQuarterHours })
        guard offsets.count == 1, let quarters = offsets.first.map({ Int($0) }) else { return nil }
        if quarters == 0 { return "UTC" }
        guard quarters % 4 == 0 else { return Importer.fractionalZones[quarters] }
        // In `Etc/GMT` names, the sign of the offset is inverted.
        return (-12...14).contains(quarters / 4) ? "Etc/GMT\(quarters > 0 ? "-" : "+")\(abs(quarters / 4))" : nil
    }

    /// Zones with a fractional-hour offset and no daylight saving time, keyed by their offset in quarter hours.
    private static let fractionalZones = [
        -38: "Pacific/Marquesas", 14: "Asia/Tehran", 18: "Asia/Kabul", 22: "Asia/Kolkata", 23: "Asia/Kathmandu",
        26: "Asia/Yangon", 35: "Australia/Eucla", 38: "Australia/Darwin",
    ]

    /// The latest export time given by `--exported`, a file name or a title, in ms since 1970.
    package var statedExportTime: Int64? { tables.filter(\.isExportTimeKnown).map(\.exportTime).max() }

    /// The number of orders that count, by currency code.
    package var orderCountsByCurrency: [String: Int] {
        var counts = Array(repeating: 0, count: ledger.currencies.count)
        for order in finalOrders.orders { counts[Int(ledger.orders[Int(order.ledgerIndex)].currency)] += 1 }
        return Dictionary(zip(ledger.currencies.map(\.code), counts).filter { $0.1 > 0 }, uniquingKeysWith: +)
    }

    /// The number of earlier imports' orders that are sent again, because these files refund them.
    package var amendedOrderCount: Int {
        finalOrders.amended.count(where: { !links.erasedOrders.contains($0.order.ledgerIndex) })
    }

    /// The number of events of each kind that `forEachEvent` yields.
    package var eventCounts: (orders: Int, refunds: Int, cancellations: Int) {
        func isKept(_ order: FinalOrder) -> Bool { !links.erasedOrders.contains(order.ledgerIndex) }
        return (
            finalOrders.orders.count(where: isKept),
            finalOrders.returns.count { isKept(finalOrders.orders[Int($0.order)]) }
                + finalOrders.amended.flatMap(\.refunds).count,
            cancellations.count(where: isKept) + withdrawnOrders.count
        )
    }
}
