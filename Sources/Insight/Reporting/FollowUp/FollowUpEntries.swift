// Decides whether a customer is on the follow-up list, why, and since when. The list holds the at-risk customers to
// contact. One reason is an imminent downgrade from the top rung (segment) of the first ladder (segmentation).
import Analysis
import Engine
import History
import Model
import Rules
import Threads
import Worker

/// Computes the follow-up entries of one shard. It is only valid while that shard is being queried.
package struct FollowUpEntries {
    typealias Cause = (reason: FollowUpReason, episode: Int64)

    private static let week: Int64 = 7 * CivilTime.millisecondsPerDay
    /// How far ahead to look for a customer's next move, in milliseconds.
    private static let horizon: Int64 = 180 * CivilTime.millisecondsPerDay

    /// The names of all reasons.
    let reasons: [String]
    /// The reader for the active rules. Its query computes `CustomerMetrics.values`.
    package let reader: CustomerReader
    /// The reader that supplies churn risks. Its query evaluates the list's condition and computes the yearly spend.
    private let scored: CustomerReader
    /// The indices of the warnings, most severe first.
    private let warnings: [Int]
    let consent: CustomerReader
    let ranking: CallRanking
    private let topRung: TopRung?
    /// The string id of the top rung.
    private let topRungID: Int32?
    let storedMarks: [[UInt8]: [FollowUpMark]]
    private let findsRising: Bool
    /// The wall clock's time and day. Users plan their calls by it, even if the shard's clock is far behind.
    private let now = TrustedClock.systemClocks().real
    package let today: Int64
    /// Whether lost customers and those who have just ordered are left out. A configured condition replaces that rule.
    let usesDefaultRule: Bool

    /// `condition` is the rule that decides who may appear on the list. If it is nil, the list excludes lost customers
    /// and customers who have just ordered. Rising customers without a mark get an entry only if `findsRising` is
    /// true.
    package init(
        _ shard: ShardView, _ condition: String?, _ display: DisplayFit, marks: [[UInt8]: [FollowUpMark]] = [:],
        findsRising: Bool = false
    ) throws(Problem) {
        let rules = shard.engine.rules
        do throws(Query.Problem) {
            let source = Query.Source(condition: condition, values: ["spend(\(YearlySpend.days)d)"])
            scored = CustomerReader(shard, try Query(source, against: display.rules(for: shard)))
            reader = CustomerReader(shard, try Query(.init(values: CustomerMetrics.values), against: rules))
        } catch {
            throw Problem(
                422, "invalid rule in cockpit.follow_up", error.problem.message, offset: error.problem.offset,
                cause: error.problem.cause)
        }
        consent = CustomerReader(shard.engine)
        reasons = FollowUpReason.names(rules)
        storedMarks = marks
        usesDefaultRule = condition == nil
        self.findsRising = findsRising
        today = rules.zone.day(of: now)
        ranking = CallRanking(reader, display.model)
        warnings = rules.warnings.indices.sorted { rules.warnings[$0].rank > rules.warnings[$1].rank }
        topRung = TopRung(rules)
        topRungID = topRung.map { rules.ladders[0].code.stringID(ofRung: $0.index) }
    }

    func hasIncompleteWindow(_ ordinal: Int) -> Bool { scored.hasIncompleteWindow(ordinal) }

    /// Returns the customer's entry, or nil if they are not on the list. `features` must belong to this customer and be
    /// the most recent result from `reader`.
    ///
    /// A caller that only needs counts can set `usesFullHorizon` to false to look just one week ahead. `due` is then
    /// nil for customers who move later.
    package func entry(_ ordinal: Int, _ features: Features, usesFullHorizon: Bool = true) -> FollowUpEntry? {
        let entry = entryIgnoringConsent(ordinal, features, usesFullHorizon: usesFullHorizon)
        return entry != nil && consent.mayContact(ordinal) ? entry : nil
    }

    /// Returns the customer's entry, regardless of whether they may be contacted.
    func entryIgnoringConsent(_ ordinal: Int, _ features: Features, usesFullHorizon: Bool) -> FollowUpEntry? {
        guard features.ordersTotal > 0 else { return nil }
        let marks = CustomerMarks(of: ordinal, lastOrder: features.lastOrder, reader, among: storedMarks)
        let isExcluded = usesDefaultRule && ranking.isLost(features)
        guard !isExcluded || marks.hasCallBack else { return nil }
        guard let (reason, episode) = reason(ordinal, features, marks) else { return nil }
        // Rising customers order often, so a week's rest would hide most of them, and the calls promised to them.
        let restDays: Int64 = !usesDefaultRule ? 0 : reason == .nearTop || marks.hasCallBack ? 1 : CallRanking.restDays
        guard features.recency >= restDays, let spend = yearlySpend(ifEligible: ordinal) else { return nil }

        var entry = entry(ordinal, features, (reason, episode), spend, usesFullHorizon: usesFullHorizon)
        entry.marks = marks.applying(to: reason, named: name(of: reason), episode: episode, now: now)
        if let mark = entry.mark { entry.status = mark.putOffUntil.map { $0 > today ? .putOff : .open } ?? .done }
        // A lost customer is listed only for the call that was promised.
        return isExcluded && entry.marks.isEmpty ? nil : entry
    }

    /// Returns an open entry without marks.
    func entry(_ ordinal: Int, _ features: Features, _ cause: Cause, _ spend: YearlySpend, usesFullHorizon: Bool)
        -> FollowUpEntry
    {
        let lookahead = usesFullHorizon ? FollowUpEntries.horizon : FollowUpEntries.week
        return FollowUpEntry(
            reason: cause.reason, episode: cause.episode,
            due: nextDowngrade(ordinal, from: features.rungStringIDs[0], within: lookahead),
            valueAtRisk: CustomerMetrics.valueAtRisk(features) ?? 0, spend: spend,
            usualOrder: ranking.usualOrder(ifYearlyBuyer: ordinal, features).map {
                YearlySpend($0, scores: scored.features(ordinal))
            })
    }

    package func name(of reason: FollowUpReason) -> String {
        reason.index(in: reasons).map { reasons[$0] } ?? FollowUpReason.routineName
    }

    /// Returns the first reason that applies to the customer, and its episode.
    func reason(_ ordinal: Int, _ features: Features, _ marks: CustomerMarks) -> Cause? {
        if let warning = warnings.first(where: { features.openWarnings & 1 << UInt32($0) != 0 }) {
            return (.warning(warning), reader.raiseTime(of: ordinal, warning: warning) ?? 0)
        }
        if let topRungID, features.rungStringIDs[0] == topRungID,
            let move = nextDowngrade(ordinal, from: topRungID, within: FollowUpEntries.week)
        {
            return (.falling, move.at)
        }
        let gap = ranking.expectedGap(ordinal)
        // After a year, a customer has no yearly spend left at stake. Those who order that rarely get a second gap.
        if features.recency > gap, features.recency < max(YearlySpend.days, 2 * gap),
            !ranking.isOnHold(ordinal, features)
        {
            return (.pastGap, features.lastOrder)
        }
        if marks.hasCallBack { return (.callBack, features.lastOrder) }
        guard findsRising || !marks.all.isEmpty, features.recency <= gap else { return nil }
        return topRung?.isWithinReach(of: ordinal, reader) == true ? (.nearTop, features.lastOrder) : nil
    }

    /// Returns true if the call should be made today, rather than some day this week.
    func isUrgent(_ ordinal: Int, _ entry: FollowUpEntry) -> Bool {
        if case .warning = entry.reason { return true }
        return entry.isCallBackDue || reader.features(ordinal).recency >= 2 * ranking.expectedGap(ordinal)
            || entry.due?.at ?? .max <= reader.timestamp + 2 * CivilTime.millisecondsPerDay
    }

    func isDueThisWeek(_ entry: FollowUpEntry) -> Bool {
        entry.due?.at ?? .max < reader.timestamp + FollowUpEntries.week
    }

    /// Returns the customer's yearly spend, or nil if they do not meet the list's condition.
    func yearlySpend(ifEligible ordinal: Int) -> YearlySpend? {
        let (features, query) = (scored.features(ordinal), scored.query)
        guard query.matches(features) else { return nil }
        return YearlySpend(query.values[0].measure(features, query.constants) ?? 0, scores: features)
    }

    /// Returns the revenue at risk of any buyer in minor units, whether or not they are on a list.
    func revenueAtRisk(_ ordinal: Int, yearlySpend: Int64) -> Int64 {
        yearlySpend > 0 ? YearlySpend(yearlySpend, scores: scored.features(ordinal)).expectedLoss ?? 0 : 0
    }

    /// Returns the customer's next move on the first ladder, but only if it is a downgrade. The passage of time can
    /// also cause an upgrade.
    private func nextDowngrade(_ ordinal: Int, from stringID: Int32, within span: Int64) -> (at: Int64, rung: Int)? {
        let end = reader.timestamp + span
        guard reader.mayChange(ordinal, before: end), let code = reader.query.rules.ladders.first?.code,
            let current = (0..<code.rungCount).first(where: { code.stringID(ofRung: $0) == stringID }),
            let move = reader.nextRungChange(of: ordinal, on: 0, before: end)
        else { return nil }
        return code.isDowngrade(from: current, to: move.rung) ? move : nil
    }
}

extension Warning {
    fileprivate var rank: Int { WarningSource.Severity.allCases.firstIndex(of: source.severity) ?? 0 }
}
