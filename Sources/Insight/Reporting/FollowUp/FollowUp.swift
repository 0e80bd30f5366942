// Builds the follow-up list, which holds the at-risk customers whom the shop should contact. By default, the list is
// sorted by churn risk times yearly spend, highest first.
import Engine
import History
import Model
import Rules
import Worker

package struct FollowUpQuery: Sendable, Hashable {
    /// The call list that is requested, or nil for the default follow-up list, which the other criteria refer to.
    package var list: CallList?
    /// The name of a `FollowUpReason`, or `done` or `put-off` for the follow-ups with that status. If nil, all open
    /// follow-ups match, except those of rising customers.
    var reason: String?
    /// Whether to include only customers who move to a lower rung (segment) within seven days.
    var isDueThisWeek: Bool
    /// Whether to sort by the time of the move instead of by risk and spend.
    package var sortsByDue: Bool
    /// Whether the request names no sort order. Follow-ups that were put off then come first, by their day, and late
    /// yearly buyers are ranked by their usual order.
    var usesDefaultOrder: Bool
    /// A filter that applies to the list and all of its totals. It also determines whether rows include contact details
    /// and users' notes.
    var selection: CustomerQuery

    package var wantsRising: Bool { reason == FollowUpReason.nearTopName }

    package init(_ parameters: [String: String], showsContacts: Bool) throws(Problem) {
        selection = CustomerQuery(parameters.filter { $0.key == "where" })
        selection.showsContacts = showsContacts
        list = try CallList(parameters)
        reason = parameters["reason"].flatMap { $0.isEmpty ? nil : $0 }
        switch parameters["due"] ?? "" {
        case "": isDueThisWeek = false
        case "week": isDueThisWeek = true
        case let other: throw .invalidParameter("due", other, "expected week, or omit the parameter")
        }
        usesDefaultOrder = parameters["sort", default: ""].isEmpty
        switch parameters["sort"] ?? "value" {
        case "", "value": sortsByDue = false
        case "due": sortsByDue = true
        case let other: throw .invalidParameter("sort", other, "expected value or due")
        }
    }
}

/// The totals for a group of customers on the follow-up list.
package struct FollowUpSum: Sendable {
    package var customers = 0
    /// What the customers would spend in 90 days at their usual rate, in minor units.
    package var value: Int128 = 0
    /// What the customers spent in the last year, in minor units.
    package var yearlySpend: Int128 = 0
    /// The revenue at risk within the model's horizon, in minor units. It is 0 without a churn model.
    package var expectedLoss: Int128 = 0

    init() {}

    init(_ entry: FollowUpEntry) {
        (customers, value, yearlySpend) = (1, Int128(entry.valueAtRisk), Int128(entry.spend.amount))
        expectedLoss = Int128(entry.spend.expectedLoss ?? 0)
    }

    mutating func add(_ other: FollowUpSum) {
        customers += other.customers
        value += other.value
        yearlySpend += other.yearlySpend
        expectedLoss += other.expectedLoss
    }
}

package struct FollowUpList: Sendable {
    /// The value of `reason` that selects the customers who were marked as done.
    static let done = "done"

    package var metadata: QueryMetadata
    package var caveats: Caveats
    package var all = FollowUpSum()
    package var shown = FollowUpSum()
    package var dueThisWeek = FollowUpSum()
    /// The totals for customers who are excluded because they may not be contacted, or nil if the configuration
    /// declares no consents.
    package var withoutConsent: FollowUpSum?
    /// The totals by reason, in the order of `FollowUpEntries.reasons`, followed by `put-off` and `done`. For a call
    /// list, it holds the totals of each list in `CallList.counted`.
    package var reasons: [(name: String, sum: FollowUpSum)] = []
    package var exponent = 2
    package var rows: [Ranking.Row] = []
    package var header: [UInt8] = []
}

/// Scans all shards to build the follow-up list.
package struct FollowUpSearch {
    let criteria: FollowUpQuery
    /// The rule that decides who may appear on the list. If it is nil, the default rule applies.
    let condition: String?
    let display: DisplayFit
    let format: RowFormat
    /// The marks that users set when they have followed up a customer, by customer id.
    let marks: [[UInt8]: [FollowUpMark]]
    let isDisconnected: @Sendable () -> Bool

    package init(
        criteria: FollowUpQuery, condition: String?, display: DisplayFit, format: RowFormat,
        marks: [[UInt8]: [FollowUpMark]], isDisconnected: @escaping @Sendable () -> Bool
    ) {
        (self.criteria, self.condition, self.display) = (criteria, condition, display)
        (self.format, self.marks, self.isDisconnected) = (format, marks, isDisconnected)
    }

    package func run(_ shards: FollowedShards, keeping kept: Ranking.Kept) throws(Problem) -> FollowUpList {
        let (ranking, day) = (Ranking(kept), DayOfCalls())
        var (list, metadata) = try shards.reduce { shard throws(Problem) in
            guard let wanted = criteria.list else { return try search(shard, ranking) }
            return try search(shard, for: wanted, ranking, day)
        } merge: { list, part in
            list.caveats.incompleteCustomers += part.caveats.incompleteCustomers
            list.all.add(part.all)
            list.shown.add(part.shown)
            list.withoutConsent?.add(part.withoutConsent ?? FollowUpSum())
            list.dueThisWeek.add(part.dueThisWeek)
            for (index, reason) in zip(list.reasons.indices, part.reasons) { list.reasons[index].sum.add(reason.sum) }
        }
        list.metadata = metadata
        list.rows = ranking.rows
        if criteria.list == .today { day.fill(&list) }
        return list
    }

    private func search(_ shard: ShardView, _ ranking: Ranking) throws(Problem) -> FollowUpList {
        let entries = try FollowUpEntries(shard, condition, display, marks: marks, findsRising: criteria.wantsRising)
        let selection = try Selection(criteria.selection, shard, display)
        let (reader, names) = (entries.reader, entries.reasons + [FollowUpMark.putOff, FollowUpList.done])
        if let reason = criteria.reason, !names.contains(reason) {
            throw .invalidParameter("reason", reason, "expected one of \(names.joined(separator: ", "))")
        }
        var partial = emptyList(entries, groups: names)
        let rows = rows(of: shard, entries) { entries.entry($0, reader.features($0)) }
        var top = ShardRanking(shard, rows, for: ranking)
        for ordinal in 0..<reader.customerCount {
            if isAbandoned(at: ordinal, isDisconnected) { throw .disconnected }
            if entries.hasIncompleteWindow(ordinal) { partial.caveats.incompleteCustomers += 1 }
            let features = reader.features(ordinal)
            guard let entry = entries.entryIgnoringConsent(ordinal, features, usesFullHorizon: criteria.sortsByDue),
                selection.contains(ordinal)
            else { continue }
            let contribution = FollowUpSum(entry)
            if !entries.consent.mayContact(ordinal) {
                if entry.reason != .nearTop { partial.withoutConsent?.add(contribution) }
                continue
            }
            let isSoon = entries.isDueThisWeek(entry)
            let isInMainList = entry.reason != .nearTop && entry.status == .open
            let group =
                switch entry.status {
                case .open: entry.reason.index(in: entries.reasons) ?? 0
                case .putOff: names.count - 2
                case .done: names.count - 1
                }
            partial.reasons[group].sum.add(contribution)
            if isInMainList {
                partial.all.add(contribution)
                if isSoon { partial.dueThisWeek.add(contribution) }
            }
            guard criteria.reason.map({ $0 == names[group] }) ?? isInMainList else { continue }
            if criteria.isDueThisWeek && !isSoon { continue }
            partial.shown.add(contribution)
            top.add(ordinal, key: sortKey(entry, spendTotal: features.spendTotal))
        }
        top.finish()
        partial.header = rows.header
        return partial
    }

    func emptyList(_ entries: FollowUpEntries, groups: [String]) -> FollowUpList {
        var list = FollowUpList(
            metadata: QueryMetadata(shardCount: 0), caveats: Caveats(display, readsModel: true),
            exponent: entries.reader.query.rules.currencyExponent)
        list.reasons = groups.map { ($0, FollowUpSum()) }
        if !entries.consent.consentFields.isEmpty { list.withoutConsent = FollowUpSum() }
        return list
    }

    func rows(of shard: ShardView, _ entries: FollowUpEntries, entry: @escaping (Int) -> FollowUpEntry?) -> ShardRows {
        let writer = RowWriter(format, ScoredReader(shard, display), showsContacts: criteria.selection.showsContacts)
        let lastColumns = YearlySpend(0, scores: nil).fields(shard.engine.rules).map { $0.name } + outcomeColumns
        return ShardRows(header: writer.header(FollowUpSearch.columns, last: lastColumns)) { ordinal, out in
            guard let entry = entry(ordinal) else { return }
            append(ordinal, entry, entries, writer, out)
        }
    }

    /// Returns the key by which an entry is sorted, smallest first.
    private func sortKey(_ entry: FollowUpEntry, spendTotal: Int64) -> Int64 {
        if criteria.sortsByDue { return entry.due?.at ?? .max }
        if criteria.usesDefaultOrder, let day = entry.mark?.putOffUntil { return .min + day }
        if criteria.wantsRising { return -entry.spend.amount }
        let stake = criteria.usesDefaultOrder ? entry.usualOrder ?? entry.spend : entry.spend
        // The total spend breaks the tie among those with nothing at stake.
        return stake.priority > 0 ? -stake.priority : .max - max(0, spendTotal)
    }

    private static let columns = ["reason", "due", "then", "value_at_risk", "typical_gap_days", "act_by"]

    /// The columns that appear only in the lists of follow-ups that are done or put off.
    private var outcomeColumns: [String] {
        switch criteria.list?.rawValue ?? criteria.reason {
        case FollowUpList.done: ["done_outcome", "done_note"]
        case FollowUpMark.putOff: ["put_off_until", "put_off_note"]
        default: []
        }
    }

    private func write(_ mark: FollowUpMark?, returnsOn day: Int64? = nil, as key: String, to json: JSONWriter) {
        guard let mark else { return json.string(key, nil) }
        json.object(key) {
            if let day { json.string("returns_on", dayText(day)) }
            mark.write(showsNote: criteria.selection.showsContacts, to: json)
        }
    }

    private func append(
        _ ordinal: Int, _ entry: FollowUpEntry, _ entries: FollowUpEntries, _ writer: RowWriter, _ out: ByteBuffer
    ) {
        let (reader, reason) = (entries.reader, entries.name(of: entry.reason))
        let (rules, exponent) = (reader.query.rules, reader.query.rules.currencyExponent)
        let nextRung = entry.due.map { rules.ladders[0].source.rungs[$0.rung].name }
        let metrics = CustomerMetrics(ordinal, reader, entry.spend)
        let spend = entry.spend.fields(rules)
        let mark = entry.mark
        let showsNote = criteria.selection.showsContacts
        var lastCells = spend.map { CellWriter.Cell.money($0.amount, exponent) }
        if !outcomeColumns.isEmpty {
            let result = (entry.callBackDay ?? mark?.putOffUntil).map(dayText) ?? mark?.outcome?.rawValue
            lastCells += [.text(result ?? ""), .text(showsNote ? mark?.note ?? "" : "")]
        }
        writer.append(
            ordinal, to: out,
            fields: { json in
                json.string("reason", reason)
                json.timestamp("due", entry.due?.at)
                json.string("then", nextRung)
                metrics.write(to: json, rules)
                for field in spend { json.money(field.name, field.amount, exponent: exponent) }
                if !rules.hasLadder(named: "usual_order") {
                    json.money("usual_order", entry.usualOrder?.amount, exponent: exponent)
                }
                if !rules.hasLadder(named: "urgency") {
                    let urgency = entries.isUrgent(ordinal, entry) ? "today" : "this_week"
                    json.string("urgency", entry.status == .open ? urgency : nil)
                }
                if !rules.hasLadder(named: "put_off") {
                    self.write(
                        entry.status == .done ? nil : mark, returnsOn: entry.callBackDay, as: "put_off", to: json)
                }
                self.write(entry.status == .done ? mark : nil, as: "done", to: json)
            },
            cells: [
                .text(reason), .timestamp(entry.due?.at), .text(nextRung ?? ""), .money(metrics.valueAtRisk, exponent),
                .money(metrics.typicalGapTenths, 1),
                // The last day on which an order would keep the customer on their rung.
                .formatted(entry.due.map { dayText(rules.zone.day(of: $0.at - 1)) } ?? ""),
            ], last: lastCells)
    }
}

extension FollowUpMark {
    func write(showsNote: Bool, to json: JSONWriter) {
        if let putOffUntil { json.string("until", dayText(putOffUntil)) }
        json.string("by", by)
        json.timestamp("at", at)
        json.string("outcome", outcome?.rawValue)
        if showsNote { json.string("note", note) }
    }
}
