// Remembers the sales that several sources may report, finds them by any of their names, and joins the reports of one
// sale (docs/development/decisions/0076). The intake stores the ledger in its state topic.
import Model

package final class SaleLedger {
    /// A sale after a record, and the sales that it was before: none, itself, or several that have turned out to be one.
    package typealias Change = (sale: Sale, before: [Sale])

    /// Each sale in its stored form, which takes a fraction of the memory.
    private var stored: [UInt64: [UInt8]] = [:]
    /// The keys of the sales by the hash of a role and a name. Most names have one sale, and so need no array.
    private var firstByName: [UInt64: UInt64] = [:]
    private var othersByName: [UInt64: [UInt64]] = [:]
    /// The records that `takeChanges` has yet to return. The value of a deleted sale is nil.
    private var unsaved: [UInt64: [UInt8]?] = [:]
    private let isStored: Bool

    /// Whether `load` keeps what `note` has stored. The intake of a single source does not need it.
    package var loadsNotes = true
    /// Whether sales can also be found by amount and time, as `overlap: likely` needs.
    package var indexesAmounts = false {
        didSet { if indexesAmounts && !oldValue { for key in stored.keys.sorted() { index(self[key], since: nil) } } }
    }
    /// Unless it is nil, this collects the pairs of sales that only `overlap: likely` would have joined.
    package var suspects: [UInt64: UInt64]?

    /// Bounds the work for a name that many sales share, such as a reference that is always `cash`.
    private static let maxSalesPerName = 256
    /// Amounts are indexed by the minute too, because a billing run has more equal sales in an hour than a name finds.
    private static let amountPeriods = [60_000, SaleMatch.likelyWindow]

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

    /// Returns the purchases that name only a cookie, and whose paid order another source has yet to report.
    package var purchasesOfCookies: [SaleReport] {
        stored.keys.flatMap { key -> [SaleReport] in
            guard let reports = self[key]?.reports, !reports.contains(where: \.isPaidOrder) else { return [] }
            return reports.filter { $0.role == .tracker && $0.hasWeakBuyer && !$0.isNote }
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

    /// Returns true if the ledger has this report, or one of another role that shares a name with it.
    package func mayKnow(_ report: SaleReport) -> Bool {
        !isEmpty && (sale(of: report) != nil || !sales(named: report.names, by: report.role.others).isEmpty)
    }

    /// Returns the sale that has an earlier record of this report.
    package func sale(of report: SaleReport) -> Sale? {
        sales(named: report.id, by: [report.role]).first { $0.reports.contains { $0.isContinued(by: report) } }
    }

    /// Returns true for a tracker's refund without a purchase, if its name is one order's id and another's number, and its
    /// buyer does not show which it means.
    func isAmbiguousRefund(_ report: SaleReport, isSameBuyer: (SaleReport) -> Bool) -> Bool {
        guard report.role == .tracker, report.status == .unknown, sale(of: report) == nil else { return false }
        let orders = orders(namedLike: report).filter { $0.smallDrift != nil }
        return orders.count > 1 && orders.count(where: isSameBuyer) != 1
    }

    /// Returns true if the ledger has this report, with the same status and all its refunds.
    package func holds(_ report: SaleReport) -> Bool {
        let own = sale(of: report)?.reports.first { $0.isContinued(by: report) }
        return own.map { $0.status == report.status && $0.refunded >= report.refunded } == true
    }

    /// Returns the report that a corrected mapping has made of the same record, if it has another id and would not be
    /// recognised by its source's own id. The ledger must index amounts.
    package func renamed(_ report: SaleReport) -> SaleReport? {
        if report.isImported || sale(of: report) != nil { return nil }
        return sales(named: report.names + Self.amountNames(report), by: [report.role]).flatMap(\.reports).first {
            let isRecognised =
                $0.role == .shop && !$0.numbers.isEmpty && ($0.shop, $0.ownID) == (report.shop, report.ownID)
            return $0.role == report.role && $0.occurredAt == report.occurredAt && $0.id != report.id && !isRecognised
        }
    }

    // MARK: Adding reports

    /// Stores a single source's order for an import or a source that is added later, and keeps nothing in memory.
    func note(_ order: SaleReport) {
        guard isStored else { return }
        var sale = Sale(order)
        sale.reports[0].isNote = true
        unsaved[sale.key] = sale.encoded
    }

    /// Enters the orders or the payments that `report` names, and that counted before the ledger kept them. Only their
    /// owners are known. Call it before `add`, which then joins them to the report.
    package func addEarlierReports(
        namedBy report: SaleReport, in sources: [SaleSource], owner: (_ id: String, _ shop: String) -> [UInt8]?,
        isBuyer: ([UInt8]) -> Bool
    ) {
        let (role, names) = report.role == .shop ? (SaleRole.payments, report.references) : (.shop, report.allNumbers)
        for source in sources where source.role == role && !report.hasFailed {
            for name in names {
                let id = source.prefix + name
                guard let owner = owner(id, source.shop), !owner.isNobody,
                    role == .payments || isBuyer(owner), sales(named: id, by: [role]).isEmpty,
                    // The owner may be that of a tracker's purchase with this name.
                    !sales(named: id).flatMap(\.reports).contains(where: { ($0.id, $0.shop) == (id, source.shop) })
                else { continue }
                var earlier = SaleReport(role: role, shop: source.shop, id: id, occurredAt: report.occurredAt)
                (earlier.ownID, earlier.status) = (name, role == .shop ? .unknown : .counts)
                if role == .payments {
                    (earlier.amount, earlier.currency) = (report.amount, report.currency)
                    earlier.hasWeakBuyer = owner.starts(with: CustomerRouter.payerPrefix.utf8)
                }
                let sale = Sale(earlier)
                store(sale, as: sale.key)
            }
        }
    }

    /// Adds what a record says, and joins the sales that it shows to be one.
    ///
    /// `hasCounted` says that the order already counts under its own id, although the ledger may not know it.
    /// `isSameBuyer` says whether another report has this record's buyer.
    @discardableResult
    package func add(
        _ record: SaleReport, isPurchase: Bool = false, hasCounted: Bool = false, isOnlyShop: Bool = true,
        isSameBuyer: (SaleReport) -> Bool
    ) -> Change {
        let known = sale(of: record)
        var (sale, before, report) = (known ?? Sale(record), known.map { [$0] } ?? [], record)
        if known != nil, let position = sale.reports.firstIndex(where: { $0.isContinued(by: record) }) {
            sale.reports[position].apply(record, isPurchase: isPurchase)
            report = sale.reports[position]
        }
        func join(_ other: Sale) {
            before.append(other)
            sale.reports = (other.reports + sale.reports).sorted { $0.role < $1.role }
        }
        for other in matches(of: report, in: sale, isOnlyShop: isOnlyShop, isSameBuyer) where sale.canJoin(other) {
            join(other)
        }
        // The balance is known only now that the order has the charge that it names, and each top-up lowers it.
        while sale.balance > 0 {
            let others = matches(
                of: sale.reports[0], in: sale, balance: sale.balance, isOnlyShop: isOnlyShop, isSameBuyer)
            let payments = others.filter { $0.reports[0].role == .payments && !before.contains($0) }
            guard let topUp = payments.first(where: sale.canJoin) else { break }
            join(topUp)
        }
        // A tracker's purchase can have the order's id. What has counted under that id is then no second sale.
        if known == nil && hasCounted && !before.contains(where: { $0.orderID == record.id }) {
            before.insert(Sale(record), at: 0)
            before[0].reports[0].status = .counts
        }
        if known == nil, !hasCounted, sale.holdsBack(record), let position = sale.reports.firstIndex(of: record) {
            sale.reports[position].isWaiting = true
        }
        // The sale keeps the id under which it counts. Of several such ids, it keeps that of the best source.
        let counted = before.filter { $0.state?.status == .counts }
        if let kept = (counted.isEmpty ? before : counted).min(by: { $0.reports[0].role < $1.reports[0].role }) {
            (sale.key, sale.orderID) = (kept.key, kept.orderID)
            // The purchase is removed. Under the same id, the engine would take the order for cancelled too.
            if sale.takesBack(kept) { sale.orderID += "/order" }
        } else if isIDTaken(record) {
            sale.orderID += "/\(record.role.rawValue)"
        }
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
            && sales(named: record.id, by: record.role.others).contains {
                $0.orderID == record.id && (record.hasAmbiguousID || $0.reports[0].hasAmbiguousID)
            }
    }

    /// Returns the other sales that are the same as the report's, those with the firmest proof first.
    private func matches(
        of report: SaleReport, in sale: Sale, balance: Int64 = 0, isOnlyShop: Bool, _ isSameBuyer: (SaleReport) -> Bool
    ) -> [Sale] {
        var proven: [(sale: Sale, match: SaleMatch)] = []
        for other in sales(named: report.names, by: report.role.others) where other.key != sale.key {
            // Once the shop has named the order, a tracker's name for it is no further evidence.
            let hasShop = other.reports[0].role == .shop
            let balance = hasShop ? other.balance : balance
            let matches = other.reports.filter { $0.role != report.role && !(hasShop && $0.role == .tracker) }
                .compactMap {
                    SaleMatch(report, $0, isOnlyShop: isOnlyShop, isSameBuyer: isSameBuyer($0), balance: balance)
                }
            if let match = matches.max() { proven.append((other, match)) }
        }
        let found = proven.sorted { $0.match > $1.match }.map(\.sale)
        guard indexesAmounts else { return found }
        return Self.amountPeriods.reduce(found) { found, period in
            let covered = Set(([sale] + found).flatMap(\.reports).map(\.role))
            return found + likelyMatches(of: report, in: sale, within: period, without: covered, isSameBuyer)
        }
    }

    /// Returns the sales with the same buyer, amount and time, at most one for each role that is still missing.
    private func likelyMatches(
        of report: SaleReport, in sale: Sale, within period: Int64, without covered: Set<SaleRole>,
        _ isSameBuyer: (SaleReport) -> Bool
    ) -> [Sale] {
        var covered = covered
        var found: [Sale] = []
        let names = (-1...1).map { Self.amountName(report, period, periodsLater: $0) }
        let gap = { (other: Sale) in abs(other.reports[0].occurredAt - report.occurredAt) }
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
        // Until the topic is compacted, an expired record can be followed by a newer one, which must not be deleted.
        unsaved[key] = isExpired && value != nil ? .some(nil) : .none
        // An import writes an unchanged sale again, so that it expires later.
        if !isExpired && value == stored[key] { return }
        let sale = isExpired ? nil : value.flatMap { Sale(key: key, encoded: $0) }
        hold(loadsNotes || sale?.reports[0].isNote != true ? sale : nil, as: key)
    }

    /// Removes and returns up to `limit` changes. The value of a deleted sale is nil.
    package func takeChanges(limit: Int = .max) -> [(key: UInt64, value: [UInt8]?)] {
        unsaved.keys.sorted().prefix(limit).map { ($0, unsaved.removeValue(forKey: $0) ?? nil) }
    }

    private func store(_ sale: Sale?, as key: UInt64) {
        hold(sale, as: key)
        if isStored { unsaved[key] = .some(stored[key]) }
    }

    private func hold(_ sale: Sale?, as key: UInt64) {
        let old = self[key]
        stored[key] = sale?.encoded
        index(sale, since: old)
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
            let amounts = indexesAmounts ? Self.amountNames(report) : []
            for name in report.names + amounts {
                hashes.insert(Self.hash(name, report.role))
            }
        }
        return hashes
    }

    private static func amountNames(_ report: SaleReport) -> [String] { amountPeriods.map { amountName(report, $0) } }

    private static func amountName(_ report: SaleReport, _ period: Int64, periodsLater: Int64 = 0) -> String {
        "\(report.amount) \(report.currency) \(period) \(report.occurredAt / period + periodsLater)"
    }

    private static func hash(_ name: String, _ role: SaleRole) -> UInt64 {
        Digest(of: Array(role.rawValue.utf8) + name.utf8).low
    }
}
