// Says how the files disagree with the orders of earlier imports.
import Guesser
import Model

extension Importer {
    package static let maxNamedOrders = 20

    package var conflicts: OrderConflicts { earlier.conflicts }
    package var isLayoutNew: Bool { earlier.isLayoutNew }
    package var endOfHistory: Int64? { earlier.endOfHistory }
    /// The files' true export times, by the later update times with which their orders are sent.
    package var correctedExportTimes: [Int64: Int64] { earlier.exportTimes }
    /// The orders from earlier files with the same columns that the files' days lack.
    package var missingOrders: [EarlierOrder] { missing.compactMap { earlier.sources[$0.ledgerIndex] } }

    /// The ids and the times under which each table's orders are sent.
    package var listedOrders: [[(id: String, time: Int64)]] {
        var lists: [[(id: String, time: Int64)]] = tables.map { _ in [] }
        for order in finalOrders.orders + finalOrders.cancellations {
            let table = Int(ledger.orders[Int(order.ledgerIndex)].table)
            lists[table].append((eventOrderID(order.ledgerIndex), order.time))
        }
        return lists
    }

    /// Whether the files' orders take the place of stored ones that have other ids.
    package var replacesEarlierOrders: Bool {
        conflicts.answers.cancelsMissing || conflicts.answers.isSame[.grouping] != nil
            || conflicts.open.contains { $0.kind == .grouping && $0.assumesSame }
    }

    /// The stored orders that this import cancels, although no row says so.
    var withdrawnOrders: [FinalOrder] { earlier.replaced + (conflicts.answers.cancelsMissing ? missing : []) }

    /// The ledger of sales may have found an order under its other name.
    private var missing: [FinalOrder] {
        if earlier.missing.isEmpty { return [] }
        let listed = Set(listedOrders.joined().map { $0.id })
        return earlier.missing.filter { !listed.contains(eventOrderID($0.ledgerIndex)) }
    }

    package var earlierOrderWarnings: String {
        if let failure = earlier.failure {
            return "Warning: the files were not checked for conflicts, because \(failure)\n"
        }
        let (warnings, orders) = (conflicts.open.map(\.warning).joined(), missingOrders)
        if orders.isEmpty { return warnings }
        let advice =
            conflicts.answers.cancelsMissing
            ? "Sending cancels them"
            : "They keep counting. If the files are complete for these days, cancel them with --earlier missing=cancel"
        let lines = orders.prefix(Self.maxNamedOrders).map { order -> String in
            let amount = money(order.amount, Currencies.exponent(order.currency) ?? 2)
            return "  \(order.id) of \(order.customer) at \(CivilTime.text(order.time)): \(order.currency) \(amount)\n"
        }
        return warnings
            + "Warning: the files' days lack \(orders.count.counted("order")) of earlier files with these columns. "
            + "\(advice)\n" + lines.joined()
            + (orders.count > lines.count ? "  and \(orders.count - lines.count) more\n" : "")
    }
}
