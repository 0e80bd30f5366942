// Summary information about a finished import: its time zone, export time, currencies and event counts. Callers need
// this information to display the imported data.
import Model

extension Importer {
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

    /// The number of events of each kind that `forEachEvent` yields.
    package var eventCounts: (orders: Int, refunds: Int, cancellations: Int) {
        func isKept(_ order: FinalOrder) -> Bool { !links.erasedOrders.contains(order.ledgerIndex) }
        return (
            finalOrders.orders.count(where: isKept),
            finalOrders.returns.count { isKept(finalOrders.orders[Int($0.order)]) }, cancellations.count(where: isKept)
        )
    }
}
