// Decides whether a customer is on the follow-up list, for which reason, and since when.
import Engine
import Model
import Rules

struct FollowUpEntry {
    /// An index into the list of reasons.
    var reason: Int
    /// Distinguishes this occurrence of the reason from earlier ones. It is the time in milliseconds at which the
    /// warning was raised, or at which the customer would leave the top rung.
    var episode: Int64
    var due: (at: Int64, rung: Int)?
    /// In minor units.
    var valueAtRisk: Int64
}

/// Computes the follow-up entries of one shard. It is only valid while that shard is being queried.
struct FollowUpEntries {
    /// The reason for customers who will leave the top rung within a week.
    static let falling = "falling"
    static let week: Int64 = 7 * CivilTime.millisecondsPerDay
    /// How far ahead to look for a customer's next move, in milliseconds.
    private static let horizon: Int64 = 180 * CivilTime.millisecondsPerDay

    let reasons: [String]
    private let reader: CustomerReader
    private let now: Int64
    /// The indices of the warnings, most severe first.
    private let warnings: [Int]

    /// Returns the default rule, which excludes customers who ordered recently or are already lost.
    private static func defaultCondition(_ rules: Ruleset) -> String {
        let hasLost = rules.ladders.first?.source.rungs.contains { $0.name == "lost" } ?? false
        let tier = rules.ladders.first?.source.name ?? ""
        return "recency >= 7" + (hasLost ? " && \(tier) != \"lost\"" : "")
    }

    /// Compiles the query that the `CustomerReader` must use. `condition` is the rule that decides who may appear on
    /// the list. If it is nil, the default rule applies.
    static func query(_ condition: String?, to rules: Ruleset) throws(Problem) -> Query {
        let source = Query.Source(
            condition: condition ?? defaultCondition(rules), values: CustomerMetrics.values)
        do throws(Query.Problem) { return try Query(source, against: rules) } catch {
            throw Problem(422, "invalid rule in cockpit.follow_up", error.problem.message, offset: error.problem.offset)
        }
    }

    static func name(_ reason: Int, _ rules: Ruleset) -> String {
        reason == 0 ? falling : rules.warnings[reason - 1].source.name
    }

    init(_ reader: CustomerReader) {
        let rules = reader.query.rules
        (self.reader, now) = (reader, reader.timestamp)
        reasons = (0...rules.warnings.count).map { FollowUpEntries.name($0, rules) }
        warnings = rules.warnings.indices.sorted { rules.warnings[$0].rank > rules.warnings[$1].rank }
    }

    /// Returns the customer's entry, or nil if they are not on the list. `features` must be the reader's most recent
    /// result, for this customer.
    ///
    /// A caller that only counts can set `usesFullHorizon` to false to look just one week ahead. `due` is then nil for
    /// customers who move later.
    func entry(_ ordinal: Int, _ features: Features, usesFullHorizon: Bool = true) -> FollowUpEntry? {
        guard features.ordersTotal > 0, let ladder = reader.query.rules.ladders.first else { return nil }
        let isOnTopRung = features.rungStringIDs[0] == ladder.code.stringID(ofRung: 0)
        let warning = warnings.first { features.openWarnings & 1 << UInt32($0) != 0 }
        // The customer's timer is set to their earliest change of any kind.
        let changesSoon = (reader.due(ordinal) ?? .max) < now + FollowUpEntries.week
        guard warning != nil || isOnTopRung && changesSoon, reader.query.matches(features) else { return nil }
        let value = CustomerMetrics.valueAtRisk(features) ?? 0
        let end = now + (usesFullHorizon ? FollowUpEntries.horizon : FollowUpEntries.week)
        let due = usesFullHorizon || changesSoon ? reader.nextRungChange(of: ordinal, on: 0, before: end) : nil
        if let warning {
            let episode = reader.raiseTime(of: ordinal, warning: warning) ?? 0
            return FollowUpEntry(reason: 1 + warning, episode: episode, due: due, valueAtRisk: value)
        }
        guard let due, due.at < now + FollowUpEntries.week else { return nil }
        return FollowUpEntry(reason: 0, episode: due.at, due: due, valueAtRisk: value)
    }

    enum Urgency {
        /// The last day on which an order would keep the customer on their rung is today or tomorrow.
        case now
        /// The customer moves within a week.
        case soon
        case later
    }

    func urgency(_ entry: FollowUpEntry) -> Urgency {
        guard let due = entry.due?.at, due < now + FollowUpEntries.week else { return .later }
        let zone = reader.query.rules.zone
        return zone.day(of: due - 1) <= zone.day(of: now) + 1 ? .now : .soon
    }
}

extension Warning {
    fileprivate var rank: Int { WarningSource.Severity.allCases.firstIndex(of: source.severity) ?? 0 }
}
