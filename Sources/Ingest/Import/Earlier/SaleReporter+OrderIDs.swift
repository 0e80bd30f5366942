// Gives each of the shop's orders the id under which rfmd knows it. An export may have only the number where the webhooks
// have the id, or an earlier import may have used the number.
import Intake

extension SaleReporter {
    /// Returns the orders that have taken the id of an earlier record.
    func adoptKnownIDs() -> [(own: String, known: String)] {
        let settled = importer.ledger.names.settledBuyers
        let orders = entries.filter {
            !importer.isPayment($0.order.ledgerIndex) && settled[$0.order.ledgerIndex, default: nil] == nil
        }
        let twins = orders.map { entry -> SaleReport.Twin? in
            let report = report(of: entry)
            // The state has shown that a settled order is none of those that were imported under their number.
            let others = earlierOrders(namedLike: report).filter {
                settled[entry.order.ledgerIndex] == nil || !$0.isImported || $0.hasOwnNumber && !$0.ownID.contains("/")
            }
            return report.twin(among: others) {
                isBuyer(known.buyer(of: $0), of: entry.order)
            }
        }
        // Two orders may resemble the same earlier one. Only the stronger takes its id, or one would replace the other.
        let strongest = Dictionary(twins.compactMap { $0.map { ($0.id, $0.strength) } }, uniquingKeysWith: max)
        let (formerIDs, ledger) = (formerIDs(of: orders), importer.ledger)
        let numbers = Set(ledger.names.numbers.values)
        var changes: [(own: String, known: String)] = []
        for (entry, twin) in zip(orders, twins) {
            let (index, report) = (entry.order.ledgerIndex, report(of: entry))
            let twinID = twin.flatMap { $0.strength == strongest[$0.id] ? $0.id : nil }
            if twinID == nil && settled[index] != nil { continue }
            let others = twinID == nil ? earlierOrders(namedLike: report) : []
            let knownID = twinID ?? (others.isEmpty ? formerIDs[index] : nil)
            let isTaken = mayBePurchaseOfAnother(report, numbers: numbers)
            let id = knownID ?? (isTaken ? report.id + "/id" : report.freeID(among: others))
            if id == report.id { continue }
            ledger.names.settledBuyers.removeValue(forKey: index)
            if knownID != nil { changes.append((report.id, id)) }
            if report.hasOwnNumber { ledger.names.ownIDs[index] = report.ownID }
            (ledger.orders[Int(index)].id, ledger.sharedNumbers.suffixes[index]) = (id, nil)
            ledger.names.numbers[index] = report.numbers.first
        }
        return changes
    }

    /// Returns true for a new order whose id a tracker has used, perhaps as the number of another order. `numbers` are
    /// those in the files.
    private func mayBePurchaseOfAnother(_ order: SaleReport, numbers: Set<String>) -> Bool {
        guard order.hasOwnNumber, known.buyer(of: order) == nil, known.owners[""]?[order.id] == nil else {
            return false
        }
        return known.sales.sales(named: order.id, by: [.tracker]).contains { sale in
            numbers.contains(order.ownID) || sale.reports.contains { $0.numbers.contains(order.ownID) }
        }
    }

    private func earlierOrders(namedLike report: SaleReport) -> [SaleReport] {
        known.sales.orders(namedLike: report).filter { known.isOnlyShop || $0.shop == known.shop }
    }

    /// Returns the numbers under which release 0.4.0 has imported orders, by ledger index. It preferred the number to
    /// the id, and registered only the owner. An older order of the same buyer may have that number as its id by
    /// chance, but an import has registered the orders around it in the same way.
    private func formerIDs(of entries: [Entry]) -> [Int32: String] {
        let orders = entries.map { (order: $0.order, status: $0.status, number: registeredNumber(of: $0.order)) }
            .filter { $0.status == .counts || $0.number != nil }.sorted { $0.order.time < $1.order.time }
        if orders.allSatisfy({ $0.number == nil }) { return [:] }
        let ids = orders.map { importer.ownID($0.order.ledgerIndex) }
        let hasCounted = zip(orders, ids).map { isBuyer(known.owner(of: $1)?.customer, of: $0.order) }
        let prefersNumbers = orders.count { $0.number != nil } > hasCounted.count { $0 }
        var formerIDs: [Int32: String] = [:]
        var keptIDs: Set<String> = []
        for (position, (order, _, number)) in orders.enumerated() {
            // The orders before the first are not in the files.
            let isInRun = [position - 1, position + 1].contains {
                $0 < 0 || $0 < orders.count && orders[$0].number != nil
            }
            if let number, isInRun, prefersNumbers || !hasCounted[position] {
                formerIDs[order.ledgerIndex] = number
            } else {
                keptIDs.insert(ids[position])
            }
        }
        return formerIDs.filter { !keptIDs.contains($0.value) }
    }

    /// Returns the order's number if the intake has registered it for the buyer since the order was placed.
    private func registeredNumber(of order: FinalOrder) -> String? {
        let (index, ledger) = (order.ledgerIndex, importer.ledger)
        guard let number = ledger.names.numbers[index], ledger.order(named: number) == Int(index),
            case let id = importer.links.prefixes.order(number), id != importer.ownID(index),
            let owner = known.owner(of: id), owner.updatedAt ?? owner.writtenAt >= order.time
        else { return nil }
        return isBuyer(owner.customer, of: order) ? id : nil
    }
}
