// Sums up what has become of a source's orders, and words the problems of those that rfmd lacks.
import Codec
import Model
import Pull
import Reporting
import SQLite
import TextIO

extension PulledOrderStore {
    /// A reason may quote a value, so each order could have its own.
    private static let shownReasons = 5
    private static let shownIDs = 5
    /// The health has the missing orders of this many days, the latest first.
    private static let shownDays = 1_000

    /// An order without a date is taken for one of today.
    func tally(_ money: MoneyRules, zone: ZoneTable, now: Int64) throws(DatabaseFailure) -> PullTally {
        var (tally, sum) = (PullTally(), Int64(0))
        try database.run(
            "SELECT outcome, count(*), total(net) FROM orders WHERE \(Self.isInSource) OR outcome = 'counts' GROUP BY outcome",
            all: []
        ) { row in
            guard let outcome = OrderOutcome(rawValue: row.text(0)) else { return }
            tally.orders[outcome] = row.number(1)
            if outcome == .counts { sum = row.number(2) }
        }
        tally.sum = "\(money.currency) \(ByteBuffer.text { $0.appendDecimal(sum, places: money.exponent) })"
        guard tally.orders.keys.contains(where: \.isMissing) else { return tally }
        try database.scan(
            "SELECT coalesce(placed, ?) AS time FROM orders WHERE \(Self.condition(\.isMissing)) ORDER BY time DESC",
            all: [.number(now)]
        ) { row in
            tally.missing[zone.day(of: min(max(row.number(0), 0), Limits.latestTime)), default: 0] += 1
            return tally.missing.count <= Self.shownDays
        }
        return tally
    }

    func count(where isIncluded: (OrderOutcome) -> Bool) throws(DatabaseFailure) -> Int64 {
        try database.number("SELECT count(*) FROM orders WHERE \(Self.condition(isIncluded))") ?? 0
    }

    private static func condition(_ isIncluded: (OrderOutcome) -> Bool) -> String {
        let names = OrderOutcome.allCases.filter(isIncluded).map { "'\($0.rawValue)'" }
        return "outcome IN (\(names.joined(separator: ", "))) AND \(isInSource)"
    }

    /// Returns a problem for each of the commonest reasons.
    func problems(of topic: String) throws(DatabaseFailure) -> [HealthProblem] {
        let groups = try database.rows(
            "SELECT outcome, reason, count(*) FROM orders WHERE \(Self.condition(\.isRetried)) "
                + "GROUP BY outcome, reason ORDER BY outcome = 'rejected', count(*) DESC, reason"
        ) { (outcome: OrderOutcome(rawValue: $0.text(0)), reason: $0.text(1), count: $0.number(2)) }
        var problems: [HealthProblem] = []
        for (outcome, reason, count) in groups.prefix(Self.shownReasons) {
            let limit = outcome == .unreadable ? PulledOrder.maxUnreadable : Self.shownIDs
            let ids = try database.rows(
                "SELECT id FROM orders WHERE reason = ? AND \(Self.isInSource) AND \(Self.isNamed) LIMIT \(limit)",
                .text(reason)
            ) { ShellText.escaped(String($0.text(0).prefix(64))) }
            let list = ids.isEmpty ? "" : " (\(ids.joined(separator: ", "))\(ids.count < count ? " and others" : ""))"
            let text = "rfmd cannot count \(count.counted("order")) of '\(topic)'\(list): \(reason)"
            problems.append(HealthProblem(.ordersNotCounted, about: topic, text, remedy: Self.remedy(for: outcome)))
        }
        let others = groups.dropFirst(Self.shownReasons).reduce(0) { $0 + $1.count }
        if others == 0 { return problems }
        let text = "rfmd cannot count \(others.counted("order")) of '\(topic)' for other reasons"
        return problems + [HealthProblem(.ordersNotCounted, about: topic, text, remedy: Self.remedy(for: .rejected))]
    }

    private static func remedy(for outcome: OrderOutcome?) -> String {
        switch outcome {
        case .early:
            "each counts once its time has come; if it has, correct the order, this machine's clock or a query's pull.zone"
        case .unreadable: "look at the shop's error log, and repair or update the plugin that fails; rfmd keeps trying"
        default:
            "correct the orders or the configuration and run 'rfmd reload', or give a corrected query to 'rfmd add source'; 'rfmd dlq list' has details"
        }
    }
}
