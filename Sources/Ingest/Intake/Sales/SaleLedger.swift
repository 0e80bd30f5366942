// Remembers the sales that several sources may report, finds them by any of their names, and joins the reports of one
// sale (docs/development/decisions/0076). The intake stores the ledger in its state topic.
import Model

package final class SaleLedger {
    /// Each sale in its stored form, which takes a fraction of the memory.
    private var stored: [UInt64: [UInt8]] = [:]
    /// The keys of the sales by the hash of a role and a name. Most names have one sale, and so need no array.
    private var firstByName: [UInt64: UInt64] = [:]
    private var othersByName: [UInt64: [UInt64]] = [:]
    /// The sales that have changed since `takeChanges`, in order and as a set.
    private var changed: [UInt64] = []
    private var changedSet: Set<UInt64> = []
    private let isStored: Bool

    /// Whether sales can also be found by amount and time, as `overlap: likely` needs.
    package var indexesAmounts = false {
        didSet { if indexesAmounts && !oldValue { for key in stored.keys.sorted() { index(self[key], since: nil) } } }
    }
    /// Unless it is nil, this collects the pairs of sales that only `overlap: likely` would have joined.
    package var suspects: [UInt64: UInt64]?

    /// Bounds the work for a name that many sales share, such as a reference that is always `cash`.
    private static let maxSalesPerName = 256

    /// If `isStored` is false, the ledger lives only in memory and collects no changes.
    package init(isStored: Bool = true) { self.isStored = isStored }

    package var isEmpty: Bool { stored.isEmpty }

    private subscript(key: UInt64) -> Sale? { stored[key].flatMap { Sale(key: key, encoded: $0) } }

    /// The sales that probably repeat another, although nothing has proved it.
    package var suspectedSales: [Sale] {
        (suspects ?? [:]).sorted { $0.key < $1.key }.compactMap { pair in
            // A later record may have shown that one of the two has another partner.
            guard let sale = self[pair.key], let other = self[pair.value] else { return nil }
            return Set(sale.reports.map(\.role)).isDisjoint(with: other.reports.map(\.role)) ? sale : nil
        }
    }

    /// Returns the sales that count, although only trackers have reported them.
    package var salesOfTrackersAlone: [Sale] {
        stored.keys.sorted().compactMap { key in
            self[key].flatMap { $0.reports[0].role == .tracker && $0.state?.status == .counts ? $0 : nil }
        }
    }

    /// Returns the sales in which a report of one of these roles has `name` as an id, a number or a reference.
    package func sales(named name: String, by roles: [SaleRole] = SaleRole.allCases) -> [Sale] {
        sales(named: [name], by: roles)
    }

    private func sales(named names: [String], by roles: [SaleRole]) -> [Sale] {
        var keys: Set<UInt64> = []
        for hash in roles.flatMap({ role in names.map { Self.hash($0, role) } }) {
            if let first = firstByName[hash] { keys.insert(first) }
            if let others = othersByName[hash] { keys.formUnion(others.suffix(Self.maxSalesPerName)) }
        }
        return keys.sorted().compactMap { self[$0] }
    }

    /// Returns the shops' reports that have the id or a number of `order` among their names.
    package func orders(namedLike order: SaleReport) -> [SaleReport] {
        sales(named: [order.ownID] + order.numbers, by: [.shop]).flatMap(\.reports).filter { $0.role == .shop }
    }

    /// Returns true if any sale shares a name with the report.
    func mayKnow(_ report: SaleReport) -> Bool { !sales(named: report.names, by: SaleRole.allCases).isEmpty }

    /// Returns the sale that has an earlier record of this report.
    package func sale(of report: SaleReport) -> Sale? {
        sales(named: report.id, by: [report.role]).first { $0.reports.contains { $0.isContinued(by: report) } }
    }

    /// Returns true if the ledger has this report, with the same status and all its refunds.
    package func holds(_ report: SaleReport) -> Bool {
        let own = sale(of: report)?.reports.first { $0.isContinued(by: report) }
        return own.map { $0.status == report.status && $0.refunded >= report.refunded } == true
    }

    // MARK: Adding reports

    /// Adds what a record says, and joins the sales that it shows to be one. `before` holds those sales as they were.
    ///
    /// `hasCounted` says that the order already counts under its own id, although the ledger may not know it.
    /// `isSameBuyer` says whether another report has this record's buyer.
    @discardableResult
    package func add(
        _ record: SaleReport, isPurchase: Bool = false, hasCounted: Bool = false, isOnlyShop: Bool = true,
        isSameBuyer: (SaleReport) -> Bool
    ) -> (sale: Sale, before: [Sale]) {
        let known = sale(of: record)
        let key = Digest(of: Array("\(record.role) \(record.shop) \(record.id) \(record.occurredAt)".utf8)).low
        var sale = known ?? Sale(key: key, orderID: record.id, updatedAt: record.updatedAt, reports: [record])
        var before = known.map { [$0] } ?? []
        if known == nil && hasCounted {
            var counted = sale
            counted.reports[0].status = .counts
            before = [counted]
        }
        guard let position = sale.reports.firstIndex(where: { $0.isContinued(by: record) }) else { return (sale, []) }
        if known != nil { sale.reports[position].apply(record, isPurchase: isPurchase) }
        let report = sale.reports[position]
        for other in matches(of: report, in: sale, isOnlyShop: isOnlyShop, isSameBuyer) where sale.canJoin(other) {
            // A tracker's purchase can have the order's id. What has counted under that id is then no second sale.
            if known == nil && hasCounted && other.orderID == record.id { before.removeAll { $0.key == key } }
            before.append(other)
            sale.reports = (other.reports + sale.reports).sorted { $0.role < $1.role }
        }
        if known == nil, !hasCounted, mustWait(report, in: sale),
            let position = sale.reports.firstIndex(of: report)
        {
            sale.reports[position].isWaiting = true
        }
        // The sale keeps the id under which it counts. Of several such ids, it keeps that of the best source.
        func rank(_ sale: Sale) -> (Int, SaleRole) { (sale.state?.status == .counts ? 0 : 1, sale.reports[0].role) }
        if let kept = before.min(by: { rank($0) < rank($1) }) { (sale.key, sale.orderID) = (kept.key, kept.orderID) }
        if before.isEmpty && isIDTaken(record) { sale.orderID += "/\(record.role.rawValue)" }
        let time = max(record.updatedAt, record.changes.first?.time ?? .min)
        sale.updatedAt = before.reduce(time) { max($0, $1.updatedAt + (sale.reports.count > 1 ? 1 : 0)) }
        for other in before where other.key != sale.key { store(nil, as: other.key) }
        store(sale, as: sale.key)
        return (sale, before)
    }

    /// Returns true if another sale counts under this id, because a tracker has used a number that is also an order's id.
    /// If both had the same buyer, one would replace the other.
    private func isIDTaken(_ record: SaleReport) -> Bool {
        !record.isImported
            && sales(named: record.id, by: SaleRole.allCases.filter { $0 != record.role }).contains {
                $0.orderID == record.id && (record.hasAmbiguousID || $0.reports[0].hasAmbiguousID)
            }
    }

    /// Returns true if a new report must not make the sale count. A tracker cannot know that an order has been paid,
    /// and nobody can replace an order whose state the ledger does not know.
    private func mustWait(_ report: SaleReport, in sale: Sale) -> Bool {
        guard report.role != .shop else { return false }
        let better = sale.reports.filter { $0.role < report.role }
        return report.overlap == .all || better.contains { $0.role == .shop && $0.status == .unknown }
            || report.role == .tracker && better.contains { $0.status == .pending }
    }

    /// Returns the other sales that are the same as the report's, those with the firmest proof first.
    private func matches(of report: SaleReport, in sale: Sale, isOnlyShop: Bool, _ isSameBuyer: (SaleReport) -> Bool)
        -> [Sale]
    {
        let roles = SaleRole.allCases.filter { $0 != report.role }
        var proven: [(sale: Sale, proof: Int)] = []
        for other in sales(named: report.names, by: roles) where other.key != sale.key {
            // Once the shop has named the order, a tracker's name for it is no further evidence.
            let hasShop = other.reports[0].role == .shop
            let proofs = other.reports.filter { $0.role != report.role && !(hasShop && $0.role == .tracker) }.map {
                let (worse, better) = $0.role < report.role ? (report, $0) : ($0, report)
                return worse.proof(of: better, isOnlyShop: isOnlyShop, isSameBuyer: isSameBuyer($0))
            }
            if let proof = proofs.max(), proof > 0 { proven.append((other, proof)) }
        }
        let found = proven.sorted { $0.proof > $1.proof }.map(\.sale)
        guard indexesAmounts else { return found }
        let covered = Set(([sale] + found).flatMap(\.reports).map(\.role))
        return found + likelyMatches(of: report, in: sale, without: covered, isSameBuyer)
    }

    /// Returns the sales with the same buyer, amount and time, at most one for each role that is still missing.
    private func likelyMatches(
        of report: SaleReport, in sale: Sale, without covered: Set<SaleRole>, _ isSameBuyer: (SaleReport) -> Bool
    ) -> [Sale] {
        var covered = covered
        var found: [Sale] = []
        let names = (-1...1).map { Self.amountName(report, hoursLater: $0) }
        func gap(_ other: Sale) -> Int64 { abs(other.reports[0].occurredAt - report.occurredAt) }
        let candidates = sales(named: names, by: SaleRole.allCases.filter { !covered.contains($0) })
        for other in candidates.sorted(by: { gap($0) < gap($1) })
        where !other.reports.contains(where: { covered.contains($0.role) }) {
            guard let twin = other.reports.first(where: { report.resembles($0) && isSameBuyer($0) }) else { continue }
            if (twin.role < report.role ? report : twin).overlap == .proven,
                !report.isImported || report.overlap == .proven
            {
                if twin.role < report.role { suspects?[sale.key] = other.key } else { suspects?[other.key] = sale.key }
                continue
            }
            found.append(other)
            covered.formUnion(other.reports.map(\.role))
        }
        return found
    }

    // MARK: Storage

    /// Loads a stored sale, or its tombstone. An expired sale is deleted instead.
    package func load(_ value: [UInt8]?, as key: UInt64, isExpired: Bool = false) {
        let sale = isExpired ? nil : value.flatMap { Sale(key: key, encoded: $0) }
        store(sale, as: key, isChange: value != nil && isExpired)
    }

    /// Removes and returns the oldest changes, up to `limit`. The value of a deleted sale is nil.
    package func takeChanges(limit: Int = .max) -> [(key: UInt64, value: [UInt8]?)] {
        let taken = changed.prefix(limit)
        changed.removeFirst(taken.count)
        changedSet.subtract(taken)
        return taken.map { ($0, stored[$0]) }
    }

    private func store(_ sale: Sale?, as key: UInt64, isChange: Bool = true) {
        let old = self[key]
        stored[key] = sale?.encoded
        index(sale, since: old)
        if isChange && isStored && changedSet.insert(key).inserted { changed.append(key) }
    }

    private func index(_ sale: Sale?, since old: Sale?) {
        guard let key = (sale ?? old)?.key else { return }
        let (new, former) = (hashes(of: sale), hashes(of: old))
        for hash in new.subtracting(former) where firstByName[hash] != key {
            if firstByName[hash] == nil { firstByName[hash] = key } else { othersByName[hash, default: []].append(key) }
        }
        for hash in former.subtracting(new) {
            if firstByName[hash] == key { firstByName[hash] = nil }
            othersByName[hash]?.removeAll { $0 == key }
            if othersByName[hash]?.isEmpty == true { othersByName[hash] = nil }
        }
    }

    private func hashes(of sale: Sale?) -> Set<UInt64> {
        var hashes: Set<UInt64> = []
        for report in sale?.reports ?? [] {
            let amounts = indexesAmounts ? [Self.amountName(report)] : []
            for name in report.names + amounts {
                hashes.insert(Self.hash(name, report.role))
            }
        }
        return hashes
    }

    private static func amountName(_ report: SaleReport, hoursLater: Int64 = 0) -> String {
        "\(report.amount) \(report.currency) \(report.occurredAt / SaleReport.likelyMilliseconds + hoursLater)"
    }

    private static func hash(_ name: String, _ role: SaleRole) -> UInt64 {
        Digest(of: Array(role.rawValue.utf8) + name.utf8).low
    }
}
