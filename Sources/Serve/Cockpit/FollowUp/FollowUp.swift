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
    var isByDue: Bool

    init(_ parameters: [String: String]) throws(Problem) {
        reason = parameters["reason"].flatMap { $0.isEmpty ? nil : $0 }
        switch parameters["due"] ?? "" {
        case "": isDueThisWeek = false
        case "week": isDueThisWeek = true
        case let other: throw .unknown("due", other, "expected week, or omit the parameter")
        }
        switch parameters["sort"] ?? "value" {
        case "", "value": isByDue = false
        case "due": isByDue = true
        case let other: throw .unknown("sort", other, "expected value or due")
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

    var standpoint: Standpoint
    var all = FollowUpSum()
    var shown = FollowUpSum()
    var dueThisWeek = FollowUpSum()
    /// The totals by reason. `falling` comes first, followed by the warnings in configuration order.
    var reasons: [(name: String, sum: FollowUpSum)] = []
    var exponent = 2
    var rows: [[UInt8]] = []
    var head: [UInt8] = []
}

/// Scans all shards to build the follow-up list.
final class FollowUpSearch: @unchecked Sendable {
    private let wanted: FollowUpQuery
    private let condition: String?
    private let format: RowFormat
    private let isGone: @Sendable () -> Bool
    private let ranking: Ranking
    /// The follow-up marks, by customer id.
    private let ticks: [[UInt8]: [FollowUpMark]]
    // The lock guards the properties below.
    private let lock = ConditionLock()
    private var list: FollowUpList?
    private var refusal: Problem?

    /// Creates a search. `condition` is the rule that decides who may appear on the list. If it is nil, the default
    /// rule applies.
    init(
        _ wanted: FollowUpQuery, _ condition: String?, _ format: RowFormat, most: Int, ticks: [[UInt8]: [FollowUpMark]],
        isGone: @escaping @Sendable () -> Bool
    ) {
        (self.wanted, self.condition, self.format) = (wanted, condition, format)
        (self.ticks, self.isGone) = (ticks, isGone)
        ranking = Ranking(most: most)
    }

    func run(_ shards: FollowedShards) throws(Problem) -> FollowUpList {
        let standpoint = shards.ask { [self] in search($0) }
        return try lock.withLock { () -> Result<FollowUpList, Problem> in
            if let refusal { return .failure(refusal) }
            guard var list else { return .failure(.nobodyAnswers(shards)) }
            list.standpoint = standpoint
            list.rows = ranking.rows.map(\.text)
            return .success(list)
        }.get()
    }

    /// Scans one shard. It runs on the thread of the shard's follower.
    private func search(_ shard: AskedShard) {
        let question: Query
        do throws(Problem) { question = try FollowUpEntries.question(condition, to: shard.engine.rules) } catch {
            return lock.withLock { refusal = error }
        }
        let rules = question.rules
        let reader = CustomerReader(shard.engine, question, at: shard.instant ?? 0)
        let entries = FollowUpEntries(reader)
        let names = entries.reasons + [FollowUpList.done]
        if let reason = wanted.reason, !names.contains(reason) {
            let problem = Problem.unknown("reason", reason, "expected one of \(names.joined(separator: ", "))")
            return lock.withLock { refusal = problem }
        }
        var found = FollowUpList(standpoint: Standpoint(all: 0), exponent: rules.currencyExponent)
        found.reasons = names.map { ($0, FollowUpSum()) }
        found.head = RowWriter(format, rules).head(FollowUpSearch.columns)
        var first = ShardRanking(reader, most: ranking.most, .ascending, worst: ranking.worst)
        for ordinal in 0..<reader.customerCount {
            if ordinal % 8_192 == 8_191 && isGone() { return }
            let features = reader.features(ordinal)
            guard let entry = entries.entry(ordinal, features, looksFar: wanted.isByDue) else { continue }
            let one = FollowUpSum(customers: 1, value: Int128(entry.valueAtRisk))
            let isDone = tick(ordinal, entry, reader) != nil
            let urgency = entries.urgency(entry)
            let isSoon = urgency != .later
            found.reasons[isDone ? names.count - 1 : entry.reason].sum.add(one)
            if !isDone {
                found.all.add(one)
                if isSoon { found.dueThisWeek.add(one) }
            }
            guard isDone == (wanted.reason == FollowUpList.done) else { continue }
            if let reason = wanted.reason, !isDone, names[entry.reason] != reason { continue }
            if wanted.isDueThisWeek && !isSoon { continue }
            found.shown.add(one)
            first.add(ordinal, key: key(entry, urgency))
        }
        ranking.merge(
            first.finish().compactMap { key, ordinal in
                guard let entry = entries.entry(ordinal, reader.features(ordinal)) else { return nil }
                return Ranking.Row(
                    key: key, id: reader.withID(ordinal) { [UInt8]($0) },
                    text: text(of: ordinal, entry, names[entry.reason], reader))
            })
        add(found)
    }

    /// Returns the customer's follow-up mark for this reason and episode, or nil if there is none.
    private func tick(_ ordinal: Int, _ entry: FollowUpEntry, _ reader: CustomerReader) -> FollowUpMark? {
        if ticks.isEmpty { return nil }
        return ticks[reader.withID(ordinal) { [UInt8]($0) }]?.first {
            $0.reason == FollowUpEntries.name(entry.reason, reader.question.rules) && $0.episode == entry.episode
        }
    }

    private func add(_ found: FollowUpList) {
        lock.withLock {
            guard var list else {
                list = found
                return
            }
            list.all.add(found.all)
            list.shown.add(found.shown)
            list.dueThisWeek.add(found.dueThisWeek)
            for (place, reason) in found.reasons.enumerated() where place < list.reasons.count {
                list.reasons[place].sum.add(reason.sum)
            }
            self.list = list
        }
    }

    /// Returns the sort key. By default, customers whose last day is today or tomorrow come first, followed by those
    /// who move within seven days. Each group is sorted by revenue at risk.
    private func key(_ entry: FollowUpEntry, _ urgency: FollowUpEntries.Urgency) -> Int64 {
        if wanted.isByDue { return entry.due?.at ?? .max }
        let value = min(max(0, entry.valueAtRisk), 1 << 60)
        switch urgency {
        case .now: return -(1 << 62) - value
        case .soon: return -(1 << 61) - value
        case .later: return -value
        }
    }

    private static let columns = ["reason", "due", "then", "value_at_risk", "typical_gap_days", "act_by"]

    private func text(of ordinal: Int, _ entry: FollowUpEntry, _ reason: String, _ reader: CustomerReader) -> [UInt8] {
        let rules = reader.question.rules
        let then = entry.due.map { rules.ladders[0].source.rungs[$0.rung].name }
        let figures = CustomerFigures(reader.features(ordinal), reader.question)
        let out = ByteBuffer(capacity: 1_024)
        reader.withCustomer(ordinal) { customer in
            RowWriter(format, rules).append(
                customer, to: out,
                fields: { [self] json in
                    json.text("reason", reason)
                    json.instant("due", entry.due?.at)
                    json.text("then", then)
                    figures.write(to: json, exponent: rules.currencyExponent)
                    guard let tick = tick(ordinal, entry, reader) else { return json.text("done", nil) }
                    json.object("done") {
                        json.text("by", tick.by)
                        json.instant("at", tick.at)
                    }
                },
                cells: [
                    .text(reason), .instant(entry.due?.at), .text(then ?? ""),
                    .money(figures.valueAtRisk, rules.currencyExponent),
                    .money(figures.typicalGapTenths, 1),
                    // The last day on which an order would keep the customer on their rung.
                    .text(entry.due.map { dayText(rules.zone.day(of: $0.at - 1)) } ?? ""),
                ])
        }
        return out.array
    }
}
