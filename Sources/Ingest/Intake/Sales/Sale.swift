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
        guard let lead = known.min(by: { rank($0) < rank($1) }) else { return nil }
        var amount = lead.amount
        var remainder = max(0, amount - lead.refunded)
        for role in [SaleRole.payments, .tracker] where role >= lead.role {
            let own = reports.filter { $0.role == role && ($0.status == .counts || $0.refunded > 0) }
            if own.contains(where: { $0.currency != lead.currency && $0.refunded >= max($0.amount, 1) }) {
                remainder = 0
            }
            // An order may be paid in parts, but two trackers report the same money.
            func total(_ value: (SaleReport) -> Int64) -> Int64 {
                let values = own.filter { $0.currency == lead.currency }.map(value)
                return min(role == .payments ? values.reduce(0, +) : values.max() ?? 0, Limits.orderMinorUnits)
            }
            let (paid, refunded) = (total(\.amount), total(\.refunded))
            if role == .payments && lead.role == role && lead.status == .counts { (amount, remainder) = (paid, paid) }
            // The lowest remainder wins, so a refund counts once whether one source reports it or all of them.
            remainder = min(remainder, max(0, max(paid, amount, lead.earlierAmount) - refunded))
        }
        return State(lead: lead, amount: amount, returned: amount - remainder)
    }

    /// The report with the lowest rank leads. That is the shop's, unless its order is unpaid, or has failed and a
    /// payment has followed.
    private func rank(_ report: SaleReport) -> Int {
        if report.status == .pending { return 3 }
        if report.status == .counts { return report.role == .shop ? 0 : 1 }
        let isPaidSince = reports.contains {
            $0.role == .payments && $0.status == .counts && $0.occurredAt > report.updatedAt
        }
        return report.role == .shop && !isPaidSince ? 0 : 2
    }

    /// Returns false if the two cannot be one sale, for example because each has an order of a shop.
    func canJoin(_ other: Sale) -> Bool {
        func excludes(_ a: SaleReport, _ b: SaleReport) -> Bool {
            a.role == b.role && (a.role == .shop || a.role == .tracker && a.shop == b.shop && a.status == b.status)
        }
        return reports.count + other.reports.count <= Self.maxReports
            && !reports.contains { own in other.reports.contains { excludes(own, $0) } }
            && !isPaid(before: other) && !other.isPaid(before: self)
    }

    private var payments: [SaleReport] { reports.filter { $0.role == .payments && $0.status == .counts } }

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
    /// These bytes separate reports, their fields and the items of a list. None of them is valid in UTF-8.
    private static let separators: (report: UInt8, field: UInt8, item: UInt8) = (0xFF, 0xFE, 0xFD)

    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        func append(_ fields: [[String]]) {
            for (index, items) in fields.enumerated() {
                if index > 0 { buffer.append(Self.separators.field) }
                for (position, item) in items.enumerated() {
                    if position > 0 { buffer.append(Self.separators.item) }
                    buffer.append(text: item)
                }
            }
        }
        append([[orderID], [String(updatedAt)]])
        for report in reports {
            buffer.append(Self.separators.report)
            let flags = [("imported", report.isImported), ("weak", report.hasWeakBuyer), ("waits", report.isWaiting)]
            let numbers = [report.occurredAt, report.updatedAt, report.amount, report.earlierAmount, report.returned]
            append([
                [report.role.rawValue, report.status.rawValue, report.overlap.rawValue] + flags.filter(\.1).map(\.0),
                [report.shop], [report.id], report.ownID == report.id ? [] : [report.ownID], report.numbers,
                report.references, [report.currency], numbers.compactMap { $0.map { String($0) } },
                report.changes.map { "\($0.key) \($0.time)" + ($0.refund.map { " \($0)" } ?? "") },
            ])
        }
        return buffer.array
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
        guard fields.count >= 9, fields[0].count >= 3, let id = fields[2].first else { return nil }
        let (words, numbers) = (fields[0], fields[7].compactMap { number($0) })
        guard let role = SaleRole(rawValue: words[0]), let status = SaleReport.Status(rawValue: words[1]),
            let overlap = SaleOverlap(rawValue: words[2]), numbers.count >= 4, fields[8].count <= SaleReport.maxChanges
        else { return nil }
        var report = SaleReport(role: role, shop: fields[1].first ?? "", id: id, occurredAt: numbers[0])
        (report.status, report.overlap, report.ownID) = (status, overlap, fields[3].first ?? id)
        (report.numbers, report.references, report.currency) = (fields[4], fields[5], fields[6].first ?? "")
        (report.updatedAt, report.amount, report.earlierAmount) = (numbers[1], numbers[2], numbers[3])
        (report.returned, report.isImported) = (numbers.dropFirst(4).first, words.contains("imported"))
        (report.hasWeakBuyer, report.isWaiting) = (words.contains("weak"), words.contains("waits"))
        for change in fields[8].map({ $0.split(separator: " ") }) {
            guard change.count >= 2, let key = UInt64(change[0]), let time = number(change[1]) else { return nil }
            report.changes.append(.init(key: key, time: time, refund: change.dropFirst(2).first.flatMap(number)))
        }
        return report
    }

    /// The bound keeps the numbers of a damaged record from overflowing a sum.
    private static func number(_ text: some StringProtocol) -> Int64? {
        Int64(text).flatMap { $0.magnitude <= UInt64(Limits.orderMinorUnits) ? $0 : nil }
    }
}
