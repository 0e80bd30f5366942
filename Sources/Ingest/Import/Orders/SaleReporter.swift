// Enters the imported orders in a `SaleLedger`. That is the ledger in which the intake joins what a shop and a payment
// provider report about one sale, so an import follows the same rules as the webhooks.
import Codec
import Intake
import Model

/// What the intake knows about orders, and the names under which it is to know the imported ones.
package struct KnownSales {
    package private(set) var sales = SaleLedger(isStored: false)
    private(set) var owners: (any OrderOwners)?
    /// The shops under which the imported orders and payments are registered.
    package var (shop, provider) = ("", "")
    /// Every shop under which an earlier order may be registered.
    package var allShops: [String] = []
    package var isOnlyShop = true

    init() {}

    package init(_ owners: any OrderOwners) { (self.owners, sales) = (owners, owners.sales ?? sales) }

    /// Returns nil for an order that is unknown or anonymous.
    func owner(of order: String, in shop: String) -> String? {
        let owner = Array(order.utf8).withUnsafeBytes { owners?.owner(of: $0, source: shop) }
        return owner.flatMap { $0.withUnsafeBytes(\.isPlaceholderCustomer) ? nil : String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the customer for whom rfmd has counted a sale, and the id of the report that named them.
    func holder(of sale: Sale, _ identity: IdentityPolicy?) -> (id: String, owner: String)? {
        let buyers = sale.buyers(identity) { report in
            let name = owner(of: report.id, in: report.shop) ?? (isOnlyShop ? registration(of: report.id)?.owner : nil)
            return name.map { Array($0.utf8) }
        }
        return buyers.first.map { ($0.report.id, String(decoding: $0.id, as: UTF8.self)) }
    }

    func registration(of order: String) -> (shop: String, owner: String)? {
        allShops.lazy.compactMap { shop in owner(of: order, in: shop).map { (shop, $0) } }.first
    }
}

struct SaleReporter {
    /// The sales that have several reports or do not count, by key.
    private(set) var joined: [UInt64: Sale] = [:]
    /// The sales that rfmd has counted, and that have turned out to repeat another.
    private(set) var absorbed: [Sale] = []
    private let importer: Importer
    private let known: KnownSales
    private let ledger: OrderLedger
    /// The orders of the files by role and id.
    private var entries: [SaleRole: [String: FinalOrder]] = [:]

    init(_ importer: Importer, _ known: KnownSales) {
        (self.importer, self.known, ledger) = (importer, known, importer.ledger)
    }

    func entry(of report: SaleReport) -> FinalOrder? { entries[report.role]?[report.id] }

    /// Returns the buyer that the files name, or else the one that the intake has stored.
    func buyer(of report: SaleReport) -> String? {
        entry(of: report).map { ledger.customers[Int(ledger.orders[Int($0.ledgerIndex)].customer)] }
            ?? known.owner(of: report.id, in: report.shop)
    }

    private func isBuyer(_ id: String?, of order: FinalOrder) -> Bool {
        let own = ledger.customers[Int(ledger.orders[Int(order.ledgerIndex)].customer)]
        return id.map { importer.links.person($0) == importer.links.person(own) } == true
    }

    private func report(of order: FinalOrder, _ status: SaleReport.Status) -> SaleReport {
        let (index, entry) = (order.ledgerIndex, ledger.orders[Int(order.ledgerIndex)])
        let isPayment = importer.isPayment(index)
        var report = SaleReport(
            role: isPayment ? .payments : .shop, shop: isPayment ? known.provider : known.shop,
            id: importer.ownID(index), occurredAt: order.time)
        report.ownID =
            ledger.names.ownIDs[index] ?? SaleReport.plain(importer.links.prefixes.withoutPrefix(order: report.id))
        let isNumber = !isPayment && importer.tables[Int(entry.table)].mayHaveOnlyNumbers
        report.numbers = ledger.names.numbers[index].map { [$0] } ?? (isNumber ? [report.ownID] : [])
        report.references = ledger.names.paymentIDs[index].map { [$0] } ?? []
        (report.status, report.updatedAt, report.isImported) = (status, order.updatedAt, true)
        report.currency = entry.currency < 0 ? "" : ledger.currencies[Int(entry.currency)].code
        (report.amount, report.returned) = (order.amount, order.returned)
        report.overlap = importer.overlap
        report.hasWeakBuyer = isPayment && CustomerLinks.isPayer(ledger.customers[Int(entry.customer)])
        return report
    }

    private var orders: [(order: FinalOrder, status: SaleReport.Status)] {
        importer.reportedOrders.orders.map { ($0, .counts) } + importer.reportedOrders.cancellations.map { ($0, .gone) }
    }

    // MARK: Numbers and ids

    /// Gives each of the shop's orders the id under which rfmd knows it, and returns the changes. An export may have
    /// only the number where the webhooks have the id, or an earlier export had only the number.
    func adoptKnownIDs() -> [(own: String, known: String)] {
        let shopOrders = orders.filter { !importer.isPayment($0.order.ledgerIndex) }
        var twins: [Int32: SaleReport.Twin] = [:]
        // Two orders may resemble the same earlier one. Only the stronger takes its id, or one would replace the other.
        var strongest: [String: Int] = [:]
        for (order, status) in shopOrders {
            let report = report(of: order, status)
            let twin = report.twin(among: earlierOrders(namedLike: report)) {
                isBuyer(known.owner(of: $0.id, in: $0.shop), of: order)
            }
            twins[order.ledgerIndex] = twin
            if let twin { strongest[twin.id] = max(twin.strength, strongest[twin.id] ?? 0) }
        }
        var changes: [(own: String, known: String)] = []
        for (order, status) in shopOrders {
            let (index, report) = (order.ledgerIndex, report(of: order, status))
            var same = twins[index].flatMap { $0.strength == strongest[$0.id] ? $0.id : nil }
            let others = same == nil ? earlierOrders(namedLike: report) : []
            if same == nil && others.isEmpty { same = formerID(order, report) }
            let id = same ?? report.freeID(among: others)
            if id == report.id { continue }
            if same != nil { changes.append((report.id, id)) }
            if same != nil && report.hasOwnNumber { ledger.names.ownIDs[index] = report.ownID }
            (ledger.orders[Int(index)].id, ledger.sharedNumbers.suffixes[index]) = (id, nil)
            ledger.names.numbers[index] = report.numbers.first
        }
        return changes
    }

    private func earlierOrders(namedLike report: SaleReport) -> [SaleReport] {
        known.sales.orders(namedLike: report).filter { known.isOnlyShop || $0.shop == known.shop }
    }

    /// Earlier releases preferred the number to the id, and registered only the order's owner.
    private func formerID(_ order: FinalOrder, _ report: SaleReport) -> String? {
        guard let number = report.numbers.first, ledger.order(named: number) == Int(order.ledgerIndex),
            known.registration(of: report.id) == nil
        else { return nil }
        let id = importer.links.prefixes.order(number)
        return isBuyer(known.registration(of: id)?.owner, of: order) ? id : nil
    }

    // MARK: Joining

    mutating func enterAll() {
        let sales = known.sales
        (sales.indexesAmounts, sales.suspects) = (true, [:])
        var newSales: Set<UInt64> = []
        let prefix = importer.links.prefixes.order("")
        let sources = known.allShops.flatMap {
            [SaleSource(role: .shop, shop: $0, prefix: prefix), SaleSource(role: .payments, shop: $0)]
        }
        // A sale keeps the id of its first report. That should be one which has counted already, or else the shop's.
        let queue = orders.map { order, status in
            let hasCounted = known.registration(of: importer.ownID(order.ledgerIndex)) != nil
            return (
                order, status, hasCounted, rank: (hasCounted ? 0 : 2) + (importer.isPayment(order.ledgerIndex) ? 1 : 0)
            )
        }
        for (order, status, hasCounted, _) in queue.sorted(by: { $0.rank < $1.rank }) {
            let report = report(of: order, status)
            sales.addEarlierReports(
                namedBy: report, in: sources, owner: { known.owner(of: $0, in: $1).map { Array($0.utf8) } },
                isBuyer: { isBuyer(String(decoding: $0, as: UTF8.self), of: order) })
            entries[report.role, default: [:]][report.id] = order
            let (sale, before) = sales.add(report, hasCounted: hasCounted, isOnlyShop: known.isOnlyShop) {
                isBuyer(buyer(of: $0), of: order)
            }
            if before.isEmpty { newSales.insert(sale.key) }
            for old in before where old.key != sale.key {
                joined[old.key] = nil
                if old.state?.status == .counts && !newSales.contains(old.key) { absorbed.append(old) }
            }
            if sale.reports.count > 1 || sale.state == nil { joined[sale.key] = sale }
        }
    }
}
