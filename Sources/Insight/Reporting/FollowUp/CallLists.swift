// Builds the call lists that the page shows: regular customers, one-time buyers, and today's share of both. Unlike the
// default follow-up list, the first two admit customers who are not late yet. `CallRanking` decides who is worth a
// call, and today's list takes only those of them who are due or late.
import Analysis
import Engine
import History
import Model
import Rules
import Synchronization
import Worker

package enum CallList: String, Sendable, CaseIterable {
    case today, regular
    case oneTime = "one-time"
    case putOff = "put-off"
    case done

    /// The lists that every response has totals for. A customer is on at most one of them.
    static let counted = allCases.filter { $0 != .today }

    /// Returns nil if the parameters select the default follow-up list.
    init?(_ parameters: [String: String]) throws(Problem) {
        guard let name = parameters["list"], !["", "follow-up"].contains(name) else { return nil }
        guard let list = CallList(rawValue: name) else {
            let names = CallList.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidParameter("list", name, "expected one of \(names), or follow-up")
        }
        for other in ["reason", "due", "sort"] where !parameters[other, default: ""].isEmpty {
            throw .invalidParameter(other, parameters[other] ?? "", "it cannot be combined with list=\(name)")
        }
        self = list
    }
}

/// One customer's place on the call lists. A smaller key comes first.
struct Call {
    /// Call-backs have smaller keys than this, and everybody else has larger ones.
    static let firstOrdinaryKey = -Int64(Double.greatestFiniteMagnitude.bitPattern)

    var entry: FollowUpEntry
    var kind: CallRanking.List
    /// The customer's list, or nil if they are not worth a call.
    var place: (list: CallList, key: Int64)?
    /// The key that the customer had this morning, or nil if they were not to be called then. A call does not change
    /// it, so that today's list is not refilled.
    var morningKey: Int64?
}

extension FollowUpEntries {
    /// Returns the customer's place, regardless of whether they may be contacted. It may be nil if they have none.
    func call(_ ordinal: Int, usesFullHorizon: Bool = false) -> Call? {
        let (features, zone) = (reader.features(ordinal), reader.query.rules.zone)
        guard features.ordersTotal > 0 else { return nil }
        let marks = CustomerMarks(of: ordinal, lastOrder: features.lastOrder, reader, among: storedMarks)
        let isAdmitted = !usesDefaultRule || ranking.admits(features)
        guard isAdmitted || !marks.all.isEmpty, let spend = yearlySpend(ifEligible: ordinal) else { return nil }
        let priority =
            isAdmitted ? ranking.priority(of: ordinal, features, yearlySpend: spend.amount, risk: spend.risk) : nil
        guard priority != nil || !marks.all.isEmpty else { return nil }

        let purchaseDays = reader.purchases(of: ordinal, features).days
        let cause = reason(ordinal, features, marks).flatMap { $0.reason == .nearTop ? nil : $0 }
        let open = entry(
            ordinal, reader.features(ordinal), cause ?? (.routine, features.lastOrder), spend,
            usesFullHorizon: usesFullHorizon)
        func settled(by marks: CustomerMarks) -> (entry: FollowUpEntry, openKey: Int64?) {
            var entry = open
            marks.settle(&entry, named: name(of: entry.reason), on: today, in: zone)
            // Positive numbers sort like their bit patterns.
            let key = entry.callBackDay.map { .min + $0 } ?? priority.map { -Int64($0.bitPattern) }
            return (entry, entry.status == .open ? key : nil)
        }
        let earlierMarks = marks.before(today, in: zone)
        let (entry, key) = settled(by: marks)
        var call = Call(entry: entry, kind: .init(purchaseDays: purchaseDays), morningKey: nil)
        if key != nil && isDue(ordinal, entry) { call.morningKey = key }
        call.place =
            switch entry.status {
            case .open: key.map { (call.kind == .regular ? .regular : .oneTime, $0) }
            case .putOff: (.putOff, entry.callBackDay ?? 0)
            case .done: (.done, -(entry.mark?.at ?? 0))
            }
        guard let first = marks.all.dropFirst(earlierMarks.all.count).first else { return call }
        let morning = settled(by: earlierMarks)
        call.morningKey = isDue(ordinal, morning.entry) ? morning.openKey : nil
        // An order after today's call hides where the customer stood. They still count as one of today's calls.
        if first.mark.at < features.lastOrder, zone.day(of: features.lastOrder) == today {
            (call.morningKey, call.kind) = (Call.firstOrdinaryKey, .init(purchaseDays: purchaseDays - 1))
            if entry.status == .open { (call.entry.status, call.entry.marks) = (.done, marks.all.suffix(1)) }
        }
        return call
    }

    /// Returns true if an open entry gives a reason to call the customer now.
    private func isDue(_ ordinal: Int, _ entry: FollowUpEntry) -> Bool {
        if entry.callBackDay != nil { return true }
        switch entry.reason {
        case .warning, .falling: return true
        // An early customer has the reason `callBack` as soon as they are put off, which does not make them due.
        case .callBack, .nearTop, .routine: return ranking.isLastChance(ordinal, reader.features(ordinal))
        case .pastGap:
            // The silence must also exceed the gap that the customer's row states.
            let metrics = CustomerMetrics(ordinal, reader, entry.spend)
            return reader.features(ordinal).recency > (metrics.irregularGap ?? 0)
        }
    }
}

/// Collects today's list from all shards.
final class DayOfCalls: Sendable {
    /// The limit on the calls in a day. It is exceeded only so that every call-back is made on its day.
    private static let (regulars, oneTimeBuyers) = (10, 3)
    private static let maxCallBacks = 500

    fileprivate let regular = Ranking(.first(maxCallBacks))
    fileprivate let oneTime = Ranking(.first(maxCallBacks))
    /// What each row of the two rankings adds to the totals, by customer id.
    private let sums = Mutex<[[UInt8]: FollowUpSum]>([:])

    fileprivate func note(_ entry: FollowUpEntry, id: [UInt8]) {
        sums.withLock { $0[id] = FollowUpSum(entry) }
    }

    func fill(_ list: inout FollowUpList) {
        let sums = sums.withLock { $0 }
        list.rows = []
        for (rows, usual) in [(regular.rows, DayOfCalls.regulars), (oneTime.rows, DayOfCalls.oneTimeBuyers)] {
            let size = max(usual, rows.count { $0.key < Call.firstOrdinaryKey })
            for row in rows.prefix(size) {
                guard let sum = sums[row.id] else { continue }
                list.rows.append(row)
                list.shown.add(sum)
            }
        }
    }
}

extension FollowUpSearch {
    func search(_ shard: ShardView, for wanted: CallList, _ ranking: Ranking, _ day: DayOfCalls) throws(Problem)
        -> FollowUpList
    {
        let entries = try FollowUpEntries(shard, condition, display, marks: marks)
        let selection = try Selection(criteria.selection, shard, display)
        var partial = emptyList(entries, groups: CallList.counted.map(\.rawValue))
        let rows = rows(of: shard, entries) { ordinal in
            guard entries.consent.mayContact(ordinal), let call = entries.call(ordinal, usesFullHorizon: true) else {
                return nil
            }
            if wanted == .today { day.note(call.entry, id: entries.reader.id(of: ordinal)) }
            return call.entry
        }
        var tops = (wanted == .today ? [day.regular, day.oneTime] : [ranking]).map {
            ShardRanking(shard, rows, for: $0)
        }
        for ordinal in 0..<entries.reader.customerCount {
            if isAbandoned(at: ordinal, isDisconnected) { throw .disconnected }
            if entries.hasIncompleteWindow(ordinal) { partial.caveats.incompleteCustomers += 1 }
            guard let call = entries.call(ordinal), selection.contains(ordinal) else { continue }
            let contribution = FollowUpSum(call.entry)
            guard entries.consent.mayContact(ordinal) else {
                if call.place != nil && call.entry.status == .open { partial.withoutConsent?.add(contribution) }
                continue
            }
            if wanted == .today, let key = call.morningKey {
                tops[call.kind == .regular ? 0 : 1].add(ordinal, key: key)
            }
            guard let (list, key) = call.place, let group = CallList.counted.firstIndex(of: list) else { continue }
            partial.reasons[group].sum.add(contribution)
            guard list == wanted else { continue }
            partial.shown.add(contribution)
            tops[0].add(ordinal, key: key)
        }
        for index in tops.indices { tops[index].finish() }
        partial.header = rows.header
        return partial
    }
}
