// Builds the follow-up list: customers who have an open warning, or who will leave the top rung within a week.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import Worker

struct FollowUpQuery: Sendable, Hashable {
    /// `falling` or the name of a warning. If nil, any reason matches.
    var reason: String?
    /// Whether to include only customers who move to another rung within seven days.
    var isDueThisWeek: Bool
    /// Whether to sort by the time of the move instead of by revenue at risk.
    var sortsByDue: Bool

    init(_ parameters: [String: String]) throws(Problem) {
        reason = parameters["reason"].flatMap { $0.isEmpty ? nil : $0 }
        switch parameters["due"] ?? "" {
        case "": isDueThisWeek = false
        case "week": isDueThisWeek = true
        case let other: throw .invalidParameter("due", other, "expected week, or omit the parameter")
        }
        switch parameters["sort"] ?? "value" {
        case "", "value": sortsByDue = false
        case "due": sortsByDue = true
        case let other: throw .invalidParameter("sort", other, "expected value or due")
        }
    }
}

/// A number of customers, and the amount that they are likely to spend in 90 days.
struct FollowUpSum: Sendable {
    var customers = 0
    /// In minor units.
    var value: Int128 = 0

    mutating func add(_ other: FollowUpSum) {
        customers += other.customers
        value += other.value
    }
}

struct FollowUpList: Sendable {
    /// The value of `reason` that selects the customers who were marked as done.
    static let done = "done"

    var metadata: QueryMetadata
    var all = FollowUpSum()
    var shown = FollowUpSum()
    var dueThisWeek = FollowUpSum()
    /// The totals by reason. `falling` comes first, followed by the warnings in configuration order.
    var reasons: [(name: String, sum: FollowUpSum)] = []
    var exponent = 2
    var rows: [[UInt8]] = []
    var header: [UInt8] = []
}

/// Scans all shards to build the follow-up list.
final class FollowUpSearch: @unchecked Sendable {
    private let criteria: FollowUpQuery
    private let condition: String?
    private let format: RowFormat
    private let isDisconnected: @Sendable () -> Bool
    private let ranking: Ranking
    /// The follow-up marks, by customer id.
    private let marks: [[UInt8]: [FollowUpMark]]
    // The lock guards the properties below.
    private let lock = ConditionLock()
    private var list: FollowUpList?
    private var failure: Problem?

    /// Creates a search. `condition` is the rule that decides who may appear on the list. If it is nil, the default
    /// rule applies.
    init(
        _ criteria: FollowUpQuery, _ condition: String?, _ format: RowFormat, limit: Int,
        marks: [[UInt8]: [FollowUpMark]],
        isDisconnected: @escaping @Sendable () -> Bool
    ) {
        (self.criteria, self.condition, self.format) = (criteria, condition, format)
        (self.marks, self.isDisconnected) = (marks, isDisconnected)
        ranking = Ranking(limit: limit)
    }

    func run(_ shards: FollowedShards) throws(Problem) -> FollowUpList {
        let metadata = shards.query { [self] in search($0) }
        return try lock.withLock { () -> Result<FollowUpList, Problem> in
            if let failure { return .failure(failure) }
            guard var list else { return .failure(.noShardsAvailable(shards)) }
            list.metadata = metadata
            list.rows = ranking.rows.map(\.text)
            return .success(list)
        }.get()
    }

    /// Scans one shard. It runs on the thread of the shard's follower.
    private func search(_ shard: ShardView) {
        let query: Query
        do throws(Problem) { query = try FollowUpEntries.query(condition, to: shard.engine.rules) } catch {
            return lock.withLock { failure = error }
        }
        let rules = query.rules
        let reader = CustomerReader(shard.engine, query, at: shard.asOf ?? 0)
        let entries = FollowUpEntries(reader)
        let names = entries.reasons + [FollowUpList.done]
        if let reason = criteria.reason, !names.contains(reason) {
            let problem = Problem.invalidParameter("reason", reason, "expected one of \(names.joined(separator: ", "))")
            return lock.withLock { failure = problem }
        }
        var partial = FollowUpList(metadata: QueryMetadata(shardCount: 0), exponent: rules.currencyExponent)
        partial.reasons = names.map { ($0, FollowUpSum()) }
        partial.header = RowWriter(format, rules).header(FollowUpSearch.columns)
        var top = ShardRanking(reader, limit: ranking.limit, .ascending, cutoff: ranking.cutoff)
        for ordinal in 0..<reader.customerCount {
            if ordinal % 8_192 == 8_191 && isDisconnected() { return }
            let features = reader.features(ordinal)
            guard let entry = entries.entry(ordinal, features, usesFullHorizon: criteria.sortsByDue) else { continue }
            let contribution = FollowUpSum(customers: 1, value: Int128(entry.valueAtRisk))
            let isDone = mark(ordinal, entry, reader) != nil
            let urgency = entries.urgency(entry)
            let isSoon = urgency != .later
            partial.reasons[isDone ? names.count - 1 : entry.reason].sum.add(contribution)
            if !isDone {
                partial.all.add(contribution)
                if isSoon { partial.dueThisWeek.add(contribution) }
            }
            guard isDone == (criteria.reason == FollowUpList.done) else { continue }
            if let reason = criteria.reason, !isDone, names[entry.reason] != reason { continue }
            if criteria.isDueThisWeek && !isSoon { continue }
            partial.shown.add(contribution)
            top.add(ordinal, key: sortKey(entry, urgency))
        }
        ranking.merge(
            top.finish().compactMap { sortKey, ordinal in
                guard let entry = entries.entry(ordinal, reader.features(ordinal)) else { return nil }
                return Ranking.Row(
                    key: sortKey, id: reader.withID(ordinal) { [UInt8]($0) },
                    text: rowBytes(of: ordinal, entry, names[entry.reason], reader))
            })
        add(partial)
    }

    /// Returns the customer's follow-up mark for this reason and episode, or nil if there is none.
    private func mark(_ ordinal: Int, _ entry: FollowUpEntry, _ reader: CustomerReader) -> FollowUpMark? {
        if marks.isEmpty { return nil }
        return marks[reader.withID(ordinal) { [UInt8]($0) }]?.first {
            $0.reason == FollowUpEntries.name(entry.reason, reader.query.rules) && $0.episode == entry.episode
        }
    }

    private func add(_ partial: FollowUpList) {
        lock.withLock {
            guard var list else {
                list = partial
                return
            }
            list.all.add(partial.all)
            list.shown.add(partial.shown)
            list.dueThisWeek.add(partial.dueThisWeek)
            for (index, reason) in partial.reasons.enumerated() where index < list.reasons.count {
                list.reasons[index].sum.add(reason.sum)
            }
            self.list = list
        }
    }

    /// Returns the sort key. By default, customers whose last day is today or tomorrow come first, followed by those
    /// who move within seven days. Each group is sorted by revenue at risk.
    private func sortKey(_ entry: FollowUpEntry, _ urgency: FollowUpEntries.Urgency) -> Int64 {
        if criteria.sortsByDue { return entry.due?.at ?? .max }
        let value = min(max(0, entry.valueAtRisk), 1 << 60)
        switch urgency {
        case .now: return -(1 << 62) - value
        case .soon: return -(1 << 61) - value
        case .later: return -value
        }
    }

    private static let columns = ["reason", "due", "then", "value_at_risk", "typical_gap_days", "act_by"]

    private func rowBytes(of ordinal: Int, _ entry: FollowUpEntry, _ reason: String, _ reader: CustomerReader)
        -> [UInt8]
    {
        let rules = reader.query.rules
        let nextRung = entry.due.map { rules.ladders[0].source.rungs[$0.rung].name }
        let metrics = CustomerMetrics(reader.features(ordinal), reader.query)
        let out = ByteBuffer(capacity: 1_024)
        reader.withCustomer(ordinal) { customer in
            RowWriter(format, rules).append(
                customer, to: out,
                fields: { [self] json in
                    json.string("reason", reason)
                    json.timestamp("due", entry.due?.at)
                    json.string("then", nextRung)
                    metrics.write(to: json, exponent: rules.currencyExponent)
                    guard let mark = mark(ordinal, entry, reader) else { return json.string("done", nil) }
                    json.object("done") {
                        json.string("by", mark.by)
                        json.timestamp("at", mark.at)
                    }
                },
                cells: [
                    .text(reason), .timestamp(entry.due?.at), .text(nextRung ?? ""),
                    .money(metrics.valueAtRisk, rules.currencyExponent),
                    .money(metrics.typicalGapTenths, 1),
                    // The last day on which an order would keep the customer on their rung.
                    .text(entry.due.map { dayText(rules.zone.day(of: $0.at - 1)) } ?? ""),
                ])
        }
        return out.array
    }
}
