// Enters the imported orders in a `SaleLedger`. That is the ledger in which the intake joins what a shop and a payment
// provider report about one sale, so an import follows the same rules as the webhooks.
import Intake

struct SaleReporter {
    /// An order or a payment in the files.
    typealias Entry = (order: FinalOrder, status: SaleReport.Status)

    let importer: Importer
    let known: KnownSales
    /// The sales that have several reports or do not count, by key.
    private(set) var joined: [UInt64: Sale] = [:]
    /// The sales that rfmd has counted, and that have turned out to repeat another.
    private(set) var absorbed: [Sale] = []
    /// The joined sales that rfmd already has, as they were before the import, by key.
    private(set) var earlier: [UInt64: Sale] = [:]
    /// The orders that have been entered, by role and id.
    private var entered: [SaleRole: [String: FinalOrder]] = [:]

    init(_ importer: Importer, _ known: KnownSales) { (self.importer, self.known) = (importer, known) }

    var entries: [Entry] {
        let reported = importer.reportedOrders
        let anonymous = reported.anonymousPayments.sorted { $0.key < $1.key }.map(\.value)
        let orders = reported.orders.filter { known.repeated[$0.ledgerIndex] == nil }
        return (orders + anonymous).map { ($0, .counts) } + reported.cancellations.map { ($0, .gone) }
    }

    /// Returns nil for a report that is not from the files.
    func order(of report: SaleReport) -> FinalOrder? { entered[report.role]?[report.id] }

    /// Returns the buyer that the files name, or else the one that the intake has stored.
    func buyer(of report: SaleReport) -> String? {
        order(of: report).flatMap(namedBuyer) ?? known.buyer(of: report)
    }

    /// Returns nil for an anonymous payment.
    private func namedBuyer(of order: FinalOrder) -> String? {
        let index = order.ledgerIndex
        return importer.reportedOrders.anonymousPayments[index] == nil
            ? importer.ledger.customerID(ofOrder: index) : nil
    }

    func isBuyer(_ id: String?, of order: FinalOrder) -> Bool {
        id != nil && id.map(importer.person) == namedBuyer(of: order).map(importer.person)
    }

    func report(of entry: Entry) -> SaleReport {
        let (order, ledger) = (entry.order, importer.ledger)
        let (index, row) = (order.ledgerIndex, ledger.orders[Int(order.ledgerIndex)])
        let isPayment = importer.isPayment(index)
        var report = SaleReport(
            role: isPayment ? .payments : .shop, shop: isPayment ? known.provider : known.shop,
            id: importer.ownID(index), occurredAt: order.time)
        report.ownID =
            ledger.names.ownIDs[index] ?? SaleReport.plain(importer.links.prefixes.withoutPrefix(order: report.id))
        let isNumber = !isPayment && importer.tables[Int(row.table)].mayHaveOnlyNumbers
        report.numbers = ledger.names.numbers[index].map { [$0] } ?? (isNumber ? [report.ownID] : [])
        report.references = ledger.names.paymentIDs[index].map { [$0] } ?? []
        (report.status, report.updatedAt, report.isImported) = (entry.status, order.updatedAt, true)
        report.currency = row.currency < 0 ? "" : ledger.currencies[Int(row.currency)].code
        (report.amount, report.returned) = (order.amount, order.returned)
        report.hasFailed = entry.status == .gone && row.hasFailed && !row.isCancelled && !isPayment
        report.overlap = importer.overlap
        report.isAnonymous = namedBuyer(of: order) == nil
        report.hasWeakBuyer = isPayment && namedBuyer(of: order).map(CustomerLinks.isPayer) == true
        return report
    }

    /// Returns false if the files show that the shop and the provider have no other name for an order.
    private func mayHaveFurtherName(_ report: SaleReport, _ order: FinalOrder) -> Bool {
        let number = importer.ledger.names.numbers[order.ledgerIndex]
        return !report.references.isEmpty || number != (report.role == .shop ? report.ownID : nil)
    }

    mutating func enterAll() {
        (known.sales.indexesAmounts, known.sales.suspects) = (true, [:])
        var newSales: Set<UInt64> = []
        let prefix = importer.links.prefixes.order("")
        let sources = known.allShops.flatMap {
            [SaleSource(role: .shop, shop: $0, prefix: prefix), SaleSource(role: .payments, shop: $0)]
        }
        // A sale keeps the id of its first report. That should be one which has counted already, or else the shop's.
        let queue = entries.map { entry in
            let index = entry.order.ledgerIndex
            let hasCounted = known.owner(of: importer.ownID(index)) != nil
            return (entry, hasCounted, rank: (hasCounted ? 0 : 2) + (importer.isPayment(index) ? 1 : 0))
        }
        for (entry, hasCounted, _) in queue.sorted(by: { $0.rank < $1.rank }) {
            let (order, report) = (entry.order, report(of: entry))
            guard known.needsAllSales || mayHaveFurtherName(report, order) || known.sales.mayKnow(report)
            else { continue }
            known.sales.addEarlierReports(
                namedBy: report, in: sources, owner: { known.owners[$1]?[$0].map { Array($0.customer.utf8) } },
                isBuyer: { isBuyer(String(decoding: $0, as: UTF8.self), of: order) })
            entered[report.role, default: [:]][report.id] = order
            let (sale, before) = known.sales.add(report, hasCounted: hasCounted, isOnlyShop: known.isOnlyShop) {
                isBuyer(buyer(of: $0), of: order)
            }
            if before.isEmpty { newSales.insert(sale.key) }
            if sale.reports.count > 1 && earlier[sale.key] == nil && !newSales.contains(sale.key) {
                earlier[sale.key] = before.first { $0.key == sale.key }
            }
            for old in before where old.key != sale.key {
                joined[old.key] = nil
                if old.state?.status == .counts && !newSales.contains(old.key) { absorbed.append(old) }
            }
            if sale.reports.count > 1 || sale.state == nil { joined[sale.key] = sale }
        }
    }
}
