// One sale with the reports of all its sources, the order that they add up to, and the form in which it is stored
// (docs/development/formats/intake.md).
import Model

package struct Sale: Equatable, Sendable {
    /// The order that the engine is to count.
    package struct State: Equatable, Sendable {
        /// The report that gives the status, the currency and the date.
        package var lead: SaleReport
        package var amount: Int64
        package var returned: Int64

        package var status: SaleReport.Status { lead.status }
        package var currency: String { lead.currency }
        package var occurredAt: Int64 { lead.occurredAt }
    }

    package var key: UInt64
    /// The id under which the sale counts. It is that of the first report, so that later ones replace it in one step.
    package var orderID: String
    /// The time of the latest event that was written for the sale. The next one must be later to take effect.
    package var updatedAt: Int64
    /// Sorted by role, the best first.
    package var reports: [SaleReport]

    static let maxReports = 32

    /// Nil if no report can stand for the sale yet.
    package var state: State? {
        let known = reports.filter { $0.status != .unknown && !$0.isWaiting }
        guard let lead = known.min(by: { precedence(of: $0) < precedence(of: $1) }), !reports.allSatisfy(\.isAnonymous)
        else { return nil }
        var (amount, remainder) = (lead.amount, max(0, lead.amount - lead.refunded))
        for role in [SaleRole.payments, .tracker] where role >= lead.role {
            let own = reports.filter { $0.role == role && ($0.status == .counts || $0.refunded > 0) }
            let comparable = own.filter { $0.currency == lead.currency }
            let (paid, refunded) = (role.total(comparable.map(\.amount)), role.total(comparable.map(\.refunded)))
            if own.contains(where: { $0.currency != lead.currency && $0.refunded >= max($0.amount, 1) }) {
                remainder = 0
            }
            if role == .payments && lead.role == role && lead.status == .counts { (amount, remainder) = (paid, paid) }
            // The lowest remainder wins, so a refund counts once whether one source reports it or all of them.
            remainder = min(remainder, max(0, max(paid, amount, lead.earlierAmount) - refunded))
        }
        return State(lead: lead, amount: amount, returned: amount - remainder)
    }

    /// The report that comes first here leads. A tracker comes late, because it cannot know that an order has been paid.
    private enum Precedence: Comparable { case order, payment, failedPayment, unpaid, purchase, outdated }

    private func precedence(of report: SaleReport) -> Precedence {
        switch (report.role, report.status) {
        case (.tracker, let status): status == .counts ? .purchase : .outdated
        case (_, .pending): .unpaid
        case (.shop, .counts): .order
        case (.shop, _): isRetried(report, by: .payments) ? .outdated : .order
        case (.payments, .counts): .payment
        case (.payments, _): isRetried(report, by: .tracker) ? .outdated : .failedPayment
        }
    }

    /// Returns true if a source of that role has seen the sale succeed after `report` called it off. A shop may report
    /// a failure at any time, even after the payment, because the notice of a declined card can reach it late.
    private func isRetried(_ report: SaleReport, by role: SaleRole) -> Bool {
        let since = report.role == .shop && report.hasFailed ? .min : report.updatedAt
        return reports.contains { $0.role == role && $0.status == .counts && $0.occurredAt > since }
    }

    /// Returns true if `earlier` has counted as a tracker's purchase, and this sale shows that it is not paid yet.
    func takesBack(_ earlier: Sale) -> Bool {
        state?.status == .pending && earlier.state.map { $0.status == .counts && $0.lead.role == .tracker } == true
    }

    /// Returns false if the two cannot be one sale, for example because each has an order of a shop.
    func canJoin(_ other: Sale) -> Bool {
        reports.count + other.reports.count <= Self.maxReports
            && !reports.contains { own in other.reports.contains { Self.excludes(own, $0) } }
            && !isPaid(before: other) && !other.isPaid(before: self)
    }

    private static func excludes(_ a: SaleReport, _ b: SaleReport) -> Bool {
        // A purchase's name may fit both, but must not tie them together.
        if a.paysAnother(than: b) || b.paysAnother(than: a) { return true }
        guard a.role == .tracker && b.role == .tracker else { return a.role == .shop && b.role == .shop }
        // A page and a server may report one purchase to the same tracker, and spell its id differently.
        return a.shop == b.shop && a.status == b.status && SaleReport.plain(a.id) != SaleReport.plain(b.id)
    }

    /// Returns true if a new report must not make the sale count. Nobody can replace an order whose state is unknown.
    func holdsBack(_ report: SaleReport) -> Bool {
        report.role != .shop
            && (report.overlap == .all || reports.contains { $0.role == .shop && $0.status == .unknown })
    }

    private var payments: [SaleReport] { reports.filter { $0.role == .payments && $0.status == .counts } }

    /// What the order's payments leave to be paid, as when an item was added to it. It is 0 if no payment is known.
    var balance: Int64 {
        let order = reports[0]
        guard order.isPaidOrder, !payments.isEmpty, payments.allSatisfy({ $0.currency == order.currency })
        else { return 0 }
        return max(0, order.amount - SaleRole.payments.total(payments.map(\.amount)))
    }

    /// Returns true if this sale's payments had covered the order more than a day before those of `other`. A
    /// subscription's renewals may repeat the number of its first order.
    private func isPaid(before other: Sale) -> Bool {
        guard let order = (reports + other.reports).first(where: \.isPaidOrder),
            let last = payments.map(\.occurredAt).max(), let next = other.payments.map(\.occurredAt).min(),
            next - last > CivilTime.millisecondsPerDay
        else { return false }
        return payments.filter { $0.currency == order.currency }.map(\.amount).reduce(0, +) >= order.amount
    }
}

// MARK: The stored form

extension Sale {
    /// Begins a sale with its first report.
    package init(_ report: SaleReport) {
        let name = "\(report.role.rawValue) \(report.shop) \(report.id) \(report.occurredAt)"
        let key = Digest(of: Array(name.utf8)).low
        self.init(key: key, orderID: report.id, updatedAt: report.updatedAt, reports: [report])
    }

    /// These bytes separate reports, their fields and the items of a list. None of them is valid in UTF-8.
    private static let separators: (report: UInt8, field: UInt8, item: UInt8) = (0xFF, 0xFE, 0xFD)

    private static var flags: [(word: String, path: WritableKeyPath<SaleReport, Bool>)] {
        [
            ("imported", \.isImported), ("weak", \.hasWeakBuyer), ("repeat", \.hasRepeatBuyer),
            ("anonymous", \.isAnonymous), ("failed", \.hasFailed), ("waits", \.isWaiting), ("note", \.isNote),
        ]
    }

    package var encoded: [UInt8] {
        let parts = [[[orderID], [String(updatedAt)]]] + reports.map(Self.fields)
        let buffer = ByteBuffer()
        for (part, fields) in parts.enumerated() {
            for (field, items) in fields.enumerated() {
                if part > 0 || field > 0 { buffer.append(field == 0 ? Self.separators.report : Self.separators.field) }
                for (position, item) in items.enumerated() {
                    if position > 0 { buffer.append(Self.separators.item) }
                    buffer.append(text: item)
                }
            }
        }
        return buffer.array
    }

    private static func fields(of report: SaleReport) -> [[String]] {
        let words = [report.role.rawValue, report.status.rawValue, report.overlap.rawValue]
        let numbers = [report.occurredAt, report.updatedAt, report.amount, report.earlierAmount, report.returned]
        let changes = report.changes.map { change in
            let numbers: [Int64] = [change.time, change.refund].compactMap(\.self) + change.otherTimes
            return "\(change.key)" + numbers.map { " \($0)" }.joined()
        }
        return [
            words + flags.filter { report[keyPath: $0.path] }.map(\.word), [report.shop], [report.id],
            report.ownID == report.id ? [] : [report.ownID], report.numbers, report.references, [report.currency],
            numbers.compactMap { $0.map { String($0) } }, changes,
        ] + [report.liveTime, report.returnedAt].map { time in time.map { [String($0)] } ?? [] }
    }

    /// Returns nil for a damaged record.
    package init?(key: UInt64, encoded: [UInt8]) {
        let parts: [[[String]]] = encoded.split(separator: Self.separators.report).map { part in
            part.split(separator: Self.separators.field, omittingEmptySubsequences: false).map { field in
                field.split(separator: Self.separators.item).map { String(decoding: $0, as: UTF8.self) }
            }
        }
        guard (1...Self.maxReports).contains(parts.count - 1), parts[0].count >= 2, let id = parts[0][0].first,
            let time = parts[0][1].first.flatMap({ Self.number($0) })
        else { return nil }
        self.init(key: key, orderID: id, updatedAt: time, reports: parts.dropFirst().compactMap(Self.report))
        if reports.count != parts.count - 1 { return nil }
    }

    private static func report(_ fields: [[String]]) -> SaleReport? {
        guard fields.count >= 11, fields[0].count >= 3, let id = fields[2].first else { return nil }
        let (words, numbers) = (fields[0], fields[7].compactMap { number($0) })
        guard let role = SaleRole(rawValue: words[0]), let status = SaleReport.Status(rawValue: words[1]),
            let overlap = SaleOverlap(rawValue: words[2]), numbers.count >= 4, fields[8].count <= SaleReport.maxChanges
        else { return nil }
        var report = SaleReport(role: role, shop: fields[1].first ?? "", id: id, occurredAt: numbers[0])
        (report.status, report.overlap, report.ownID) = (status, overlap, fields[3].first ?? id)
        (report.numbers, report.references, report.currency) = (fields[4], fields[5], fields[6].first ?? "")
        (report.updatedAt, report.amount, report.earlierAmount) = (numbers[1], numbers[2], numbers[3])
        report.returned = numbers.dropFirst(4).first
        (report.liveTime, report.returnedAt) = (fields[9].first.flatMap(number), fields[10].first.flatMap(number))
        for flag in flags where words.contains(flag.word) { report[keyPath: flag.path] = true }
        for change in fields[8].map({ $0.split(separator: " ") }) {
            guard change.count >= 2, let key = UInt64(change[0]), let time = number(change[1]) else { return nil }
            let (refund, times) = (change.dropFirst(2).first.flatMap(number), change.dropFirst(3).compactMap(number))
            report.changes.append(.init(key: key, time: time, refund: refund, otherTimes: times))
        }
        return report
    }

    /// The bound keeps the numbers of a damaged record from overflowing a sum.
    private static func number(_ text: some StringProtocol) -> Int64? {
        Int64(text).flatMap { $0.magnitude <= UInt64(Limits.orderMinorUnits) ? $0 : nil }
    }
}
