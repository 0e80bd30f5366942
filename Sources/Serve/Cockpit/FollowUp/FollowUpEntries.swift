// Who is on the list of those to follow up, why, and since when.
import Engine
import Model
import Rules

struct FollowUpEntry {
    /// Place among the names of reasons.
    var reason: Int
    /// Tells this reason from an earlier one of the same name: when the warning was raised, or when he would leave the highest rung, ms.
    var episode: Int64
    var due: (at: Int64, rung: Int)?
    /// Minor units.
    var valueAtRisk: Int64
}

/// Of one shard, while it is asked.
struct FollowUpEntries {
    /// Who leaves the highest rung within a week.
    static let falling = "falling"
    static let week: Int64 = 7 * CivilTime.millisecondsPerDay
    /// How far ahead it is looked when somebody moves, ms.
    private static let horizon: Int64 = 180 * CivilTime.millisecondsPerDay

    let reasons: [String]
    private let reader: CustomerReader
    private let now: Int64
    /// The graver first.
    private let warnings: [Int]

    /// Those who are left in peace: they have just ordered, or are lost.
    private static func usualCondition(_ rules: Ruleset) -> String {
        let hasLost = rules.ladders.first?.source.rungs.contains { $0.name == "lost" } ?? false
        let tier = rules.ladders.first?.source.name ?? ""
        return "recency >= 7" + (hasLost ? " && \(tier) != \"lost\"" : "")
    }

    /// What a reader must ask. `condition` says who is on the list at all; nil: as usual.
    static func question(_ condition: String?, to rules: Ruleset) throws(Problem) -> Query {
        let source = Query.Source(
            condition: condition ?? usualCondition(rules), values: CustomerFigures.values)
        do throws(Query.Problem) { return try Query(source, to: rules) } catch {
            throw Problem(422, "cockpit.follow_up is refused", error.problem.message, offset: error.problem.offset)
        }
    }

    static func name(_ reason: Int, _ rules: Ruleset) -> String {
        reason == 0 ? falling : rules.warnings[reason - 1].source.name
    }

    init(_ reader: CustomerReader) {
        let rules = reader.question.rules
        (self.reader, now) = (reader, reader.instant)
        reasons = (0...rules.warnings.count).map { FollowUpEntries.name($0, rules) }
        warnings = rules.warnings.indices.sorted { rules.warnings[$0].rank > rules.warnings[$1].rank }
    }

    /// nil if he is not on the list. `features` are what the reader said of him last. Who only counts does not look further ahead than a week: `due` is
    /// nil then for whoever moves later.
    func entry(_ ordinal: Int, _ features: Features, looksFar: Bool = true) -> FollowUpEntry? {
        guard features.ordersTotal > 0, let ladder = reader.question.rules.ladders.first else { return nil }
        let isBest = features.ladderTexts[0] == ladder.code.text(ofRung: 0)
        let warning = warnings.first { features.openWarnings & 1 << UInt32($0) != 0 }
        // His deadline is that of whatever changes first.
        let changesSoon = (reader.due(ordinal) ?? .max) < now + FollowUpEntries.week
        guard warning != nil || isBest && changesSoon, reader.question.selects(features) else { return nil }
        let value = CustomerFigures.valueAtRisk(features) ?? 0
        let end = now + (looksFar ? FollowUpEntries.horizon : FollowUpEntries.week)
        let due = looksFar || changesSoon ? reader.fall(of: ordinal, on: 0, before: end) : nil
        if let warning {
            let episode = reader.episode(of: ordinal, warning: warning) ?? 0
            return FollowUpEntry(reason: 1 + warning, episode: episode, due: due, valueAtRisk: value)
        }
        guard let due, due.at < now + FollowUpEntries.week else { return nil }
        return FollowUpEntry(reason: 0, episode: due.at, due: due, valueAtRisk: value)
    }

    enum Urgency {
        /// The last day on which an order keeps him where he is, is today or tomorrow.
        case now
        /// He moves within a week.
        case soon
        case later
    }

    func urgency(_ entry: FollowUpEntry) -> Urgency {
        guard let due = entry.due?.at, due < now + FollowUpEntries.week else { return .later }
        let zone = reader.question.rules.zone
        return zone.day(of: due - 1) <= zone.day(of: now) + 1 ? .now : .soon
    }
}

extension Warning {
    fileprivate var rank: Int { WarningSource.Severity.allCases.firstIndex(of: source.severity) ?? 0 }
}
