// Selects the customers who changed rung (segment) on a ladder (segmentation), by their old and new rung.
import Engine
import History
import Rules

package struct MovementQuery: Hashable, Sendable {
    enum Span: Hashable, Sendable {
        /// The last N days, including today. No figure links to such a span, so it includes prospects.
        case recent(Int64)
        case range(DayRange)
    }

    var span: Span
    /// The ladder's name. If nil, the first ladder is used.
    var ladder: String?
    var from: HistoryStore.Origin
    /// The destination rungs, or empty to match any rung. A move from one of these rungs to another does not match.
    var to: [String]
    /// Whether the moves are those of the restatement instead of the recorded ones.
    package var isRestated = false

    /// The maximum length of a `recent` span, in days.
    private static let maxDays: Int64 = 400
    /// The values of `from` that do not name a rung.
    private static let (newCustomers, existingCustomers) = ("none", "any")

    init(span: Span, ladder: String?, from: HistoryStore.Origin, to: [String]) {
        (self.span, self.ladder, self.from, self.to) = (span, ladder, from, to)
    }

    /// Parses the parameters `moved`, `on`, `from`, `to` and `restated`. Returns nil if the request has none of them.
    package init?(_ parameters: [String: String]) throws(Problem) {
        func parameter(_ name: String) -> String? { parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        guard let text = parameter("moved") else {
            if let name = ["on", "from", "to", "restated"].first(where: { parameter($0) != nil }) {
                throw Problem(
                    400, "missing parameter", "'\(name)' requires the 'moved' parameter, as in moved=30d",
                    parameter: name)
            }
            return nil
        }
        let span: Span
        if let days = DayRange(text: text) {
            span = .range(days)
        } else if text.hasSuffix("d"), let days = Int64(text.dropLast()), days > 0, days <= MovementQuery.maxDays {
            span = .recent(days)
        } else {
            throw .invalidParameter(
                "moved", text,
                "expected a number of days up to \(MovementQuery.maxDays)d, such as 30d, or \(DayRange.form)")
        }
        let from: HistoryStore.Origin =
            switch parameter("from") {
            case nil: .unrestricted
            case MovementQuery.newCustomers?: .noRung
            case MovementQuery.existingCustomers?: .anyRung
            case let name?: .rung(name)
            }
        let to = parameter("to")?.split(separator: ",").map { String($0) } ?? []
        self.init(span: span, ladder: parameter("on"), from: from, to: to)
        if let restated = parameter("restated") {
            guard restated == "true" else { throw .invalidParameter("restated", restated, "expected true") }
            isRestated = true
        }
    }

    var link: Link {
        var link: Link
        switch span {
        case .recent(let days): link = [("moved", "\(days)d")]
        case .range(let days): link = [("moved", days.text)]
        }
        if let ladder { link.append(("on", ladder)) }
        switch from {
        case .unrestricted: break
        case .noRung: link.append(("from", MovementQuery.newCustomers))
        case .anyRung: link.append(("from", MovementQuery.existingCustomers))
        case .rung(let name): link.append(("from", name))
        }
        if !to.isEmpty { link.append(("to", to.joined(separator: ","))) }
        if isRestated { link.append(("restated", "true")) }
        return link
    }

    /// Returns the sorted ids of the matching customers.
    package func customers(_ history: HistoryQueries, _ aggregates: CustomerAggregates) throws(Problem) -> [[UInt8]] {
        let names = aggregates.rules.ladders.map(\.source.name)
        guard let ladder = ladder ?? names.first else { throw Problem(404, "no ladder is configured") }
        if !names.contains(ladder) {
            throw .invalidParameter("on", ladder, "expected one of \(names.joined(separator: ", "))")
        }
        let calendar: ChangeCalendar
        do throws(DatabaseFailure) { calendar = try ChangeCalendar(aggregates.rules.zone, history.store) } catch {
            throw .history(error)
        }
        let after: Int64
        let until: Int64
        switch span {
        case .recent(let days): (after, until) = (calendar.end(of: aggregates.today - days), .max)
        case .range(let days):
            let firstDay: Int64?
            do throws(DatabaseFailure) { firstDay = try history.firstDayWithMoves(on: ladder) } catch {
                throw .history(error)
            }
            guard let firstDay, firstDay < days.lowerBound else {
                let since = firstDay.map { dayText($0 + 1) }
                let reason = since.map { "rung changes are only available from \($0) onwards" }
                var problem = Problem.invalidParameter(
                    "moved", days.text, reason ?? "no rung changes are available yet")
                problem.extraMembers = { $0.string("moves_since", since) }
                throw problem
            }
            (after, until) = calendar.bounds(of: days)
        }
        do throws(DatabaseFailure) {
            return try history.store.customers(
                on: ladder, after: after, until: until, from: from, to: to, includesProspects: until == .max)
        } catch { throw .history(error) }
    }
}

/// The request parameters that select the customers behind a number in a report.
package typealias Link = [(name: String, value: String)]

extension JSONWriter {
    /// Writes a link as the `moved` member.
    func link(_ link: Link?) {
        guard let link else { return string("moved", nil) }
        object("moved") { for (name, value) in link { string(name, value) } }
    }
}

/// The customers that a query has to scan.
package enum Candidates: Sendable {
    case all
    case listed([[UInt8]])

    /// Returns the number of candidates to scan in one shard.
    func count(_ reader: CustomerReader) -> Int {
        switch self {
        case .all: reader.customerCount
        case .listed(let ids): ids.count
        }
    }

    /// Returns the ordinal of the candidate at `index`, or nil if that customer belongs to another shard or has no rung
    /// yet.
    @inline(__always)
    func ordinal(_ index: Int, _ reader: CustomerReader) -> Int? {
        let found: Int?
        switch self {
        case .all: found = index
        case .listed(let ids): found = ids[index].withUnsafeBytes { reader.ordinal(of: $0) }
        }
        guard let found, !reader.awaitsFirstDecision(found) else { return nil }
        return found
    }
}

extension Problem {
    package static func history(_ failure: DatabaseFailure) -> Problem {
        Problem(500, "the history cannot be read", failure.text)
    }
}
