// Says how the files disagree with the orders of earlier imports.
import Guesser
import Model
import Tables

/// Stored orders that the files' days lack.
package struct MissingOrders {
    package let orders: [EarlierOrder]
    /// The value of `--earlier` that cancels them.
    package let answer: String
    package let isCancelled: Bool
    fileprivate let entries: [FinalOrder]
}

extension Importer {
    package static let maxNamedOrders = 20

    package var conflicts: OrderConflicts { earlier.conflicts }
    package var isLayoutNew: Bool { earlier.isLayoutNew }
    package var endOfHistory: Int64? { earlier.endOfHistory }
    /// The files' true export times, by the later update times with which their orders are sent.
    package var correctedExportTimes: [Int64: Int64] { earlier.exportTimes }
    /// The orders from earlier files with the same columns that the files' days lack.
    package var missingOrders: MissingOrders {
        missing(earlier.missing, "missing=cancel", isCancelled: conflicts.answers.cancelsMissing)
    }
    /// The same for earlier files that are missing as a whole, and so may be another till's.
    package var ordersOfMissingFiles: MissingOrders {
        missing(earlier.ofMissingFiles, "missing-files=cancel", isCancelled: conflicts.answers.cancelsMissingFiles)
    }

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
        conflicts.answers.cancelsMissing || conflicts.answers.cancelsMissingFiles
            || conflicts.answers.isSame[.grouping] != nil
            || conflicts.open.contains { $0.kind == .grouping && $0.assumesSame }
    }

    /// The stored orders that this import cancels, although no row says so.
    var withdrawnOrders: [FinalOrder] {
        var orders = earlier.replaced
        if conflicts.answers.cancelsMissing { orders += missingOrders.entries }
        if conflicts.answers.cancelsMissingFiles { orders += ordersOfMissingFiles.entries }
        return orders
    }

    /// The ledger of sales may have found an order under its other name.
    private func missing(_ lacking: [FinalOrder], _ answer: String, isCancelled: Bool) -> MissingOrders {
        let listed: Set<String> = lacking.isEmpty ? [] : Set(listedOrders.joined().map { $0.id })
        let entries = lacking.filter { !listed.contains(eventOrderID($0.ledgerIndex)) }
        let orders = entries.compactMap { earlier.sources[$0.ledgerIndex] }
        return MissingOrders(orders: orders, answer: answer, isCancelled: isCancelled, entries: entries)
    }

    /// Leaving out a row sends nothing, so it need not reverse what an earlier import has made of that row.
    package var skippedRefundDoubts: [Doubt] {
        guard let example = earlier.withSkippedRefunds.first else { return [] }
        let orders = earlier.withSkippedRefunds.count.counted("order")
        let message =
            "rows that are now left out match earlier refunds of \(orders), such as '\(example.id)' of "
            + "\(example.customer). These refunds may stay deducted. If they are wrong, first take back the import "
            + "that sent them with 'rfmd undo', or from a backup"
        return [Doubt(.other, message)]
    }

    package var earlierOrderWarnings: String {
        if let failure = earlier.failure {
            return "Warning: the files were not checked for conflicts, because \(failure)\n"
        }
        let warnings: [String] = conflicts.open.map(\.warning) + skippedRefundDoubts.map { "Warning: \($0.message)\n" }
        return warnings.joined() + missingWarning(missingOrders, from: "earlier files with these columns")
            + missingWarning(ordersOfMissingFiles, from: "whole earlier files, which may be another till's")
    }

    private func missingWarning(_ missing: MissingOrders, from origin: String) -> String {
        let orders = missing.orders
        if orders.isEmpty { return "" }
        let (theyKeep, them) = orders.count == 1 ? ("It keeps", "it") : ("They keep", "them")
        let advice =
            missing.isCancelled
            ? "Sending cancels \(them)"
            : "\(theyKeep) counting. If the files have all the shop's orders of these days, cancel \(them) with "
                + "--earlier \(missing.answer)"
        let lines = orders.prefix(Self.maxNamedOrders).map { order -> String in
            let amount = money(order.amount, Currencies.exponent(order.currency) ?? 2)
            return "  \(order.id) of \(order.customer) at \(CivilTime.text(order.time)): \(order.currency) \(amount)\n"
        }
        return "Warning: the files' days lack \(orders.count.counted("order")) of \(origin). \(advice)\n"
            + lines.joined()
            + (orders.count > lines.count ? "  and \(orders.count - lines.count) more\n" : "")
    }
}
