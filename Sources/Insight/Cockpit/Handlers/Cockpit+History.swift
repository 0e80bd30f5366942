// HTTP handlers for historical data: the number of customers on each rung over time, and the stored changes. A rung is
// one segment of a ladder, which is a customer segmentation.
import HTTPServer
import History
import Model
import Reporting
import Rules

extension Cockpit {
    static let noHistory = Problem(
        503, "no history is available", "only a running cockpit keeps a history, in cockpit.folder")

    func readHistory<Result>(_ body: () throws(DatabaseFailure) -> Result) throws(Problem) -> Result {
        do throws(DatabaseFailure) { return try body() } catch { throw .history(error) }
    }

    /// Returns which days of the history were reconstructed, meaning computed afterwards from the orders because they
    /// were not recorded at the time. The result describes the first of a report's `sources`, or else the record.
    func reconstructedPast(_ sources: [RungSource] = []) throws(Problem) -> ReconstructedPast {
        // Read the flag before reading the store. Otherwise a reconstruction that finishes between the two reads would
        // be reported as neither running nor stored.
        let lacksRestatement = history != nil && sources.contains { $0.log == nil }
        let isRunning = reconstructor.isRunning || lacksRestatement && !restater.hasFailed
        let hasFailed = !isRunning && (lacksRestatement || reconstructor.hasFailed)
        let log = sources.first?.log ?? history
        return ReconstructedPast(
            isRunning: isRunning, hasFailed: hasFailed,
            stored: try readHistory { () throws(DatabaseFailure) in try log?.store.reconstruction() })
    }

    private static let maxTrendDays: Int64 = 1_100

    /// Responds with the number of customers on each rung, at weekly intervals.
    func trend(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let recorded = try dailyAggregates(request)
        let aggregates = recorded.aggregates
        let index = try ladder(request.parameters["ladder"], aggregates)
        var length: Int64 = 182
        if let text = request.parameters["days"], !text.isEmpty {
            guard let days = Int64(text), days > 0, days <= Cockpit.maxTrendDays else {
                throw .invalidParameter("days", text, "expected a number from 1 to \(Cockpit.maxTrendDays)")
            }
            length = days
        }
        let ladder = aggregates.rules.ladders[index].source
        let days = stride(from: aggregates.today - length / 7 * 7, through: aggregates.today, by: 7).map { $0 }
        let first = max(days[0], aggregates.today - Int64(Limits.orderRetentionDays))
        let daily = try comparable(recorded, on: aggregates.today...aggregates.today, since: first)
        let (countsByDay, since, versions) = try readHistory { () throws(DatabaseFailure) in
            var countsByDay: [Int64: HistoryStore.Counts] = [:]
            for day in days { countsByDay[day] = try daily.rungCounts(on: index, day) }
            return (countsByDay, try daily.firstCountedDay(on: index), try history?.store.versions() ?? [])
        }
        let missing: [Int64] = daily.isRestated(index) ? [] : days.filter { countsByDay[$0] == nil }
        let archived = try readHistory { () throws(DatabaseFailure) in
            try daily.history?.store.rungCounts(on: aggregates.rules.archive(of: index), missing) ?? [:]
        }
        let filling = try readHistory { () throws(DatabaseFailure) in
            var filling: Set<Int64> = []
            for day in days where try daily.objection(toComparing: day...day, on: index, among: [.tooEarly]) != nil {
                filling.insert(day)
            }
            return filling
        }
        let past = try reconstructedPast([daily.source(index)])
        return json { json in
            aggregates.metadata.write(to: json)
            past.write(to: json)
            json.string("ladder", ladder.name)
            json.string("since", since.map(dayText))
            json.bool("restated", daily.isRestated(index))
            json.objects("points", days) { day in
                json.string("day", dayText(day))
                past.writeMarks(day: day, to: json)
                json.bool("filling", filling.contains(day))
                json.bool("former_basis", archived[day] != nil)
                json.object("customers") {
                    for rung in ladder.rungs {
                        json.number(rung.name, (countsByDay[day] ?? archived[day]).map { $0[rung.name] ?? 0 })
                    }
                }
            }
            let changes = shards.changes(among: versions.map(\.name))
            json.array("versions") {
                for version in versions where aggregates.rules.zone.day(of: version.at) >= days.first ?? .max {
                    json.object {
                        json.string("version", version.name)
                        json.bool("refit", changes.refits.contains(version.name))
                        json.bool("keeps_tiers", changes.keepingTiers.contains(version.name))
                        json.string("day", dayText(aggregates.rules.zone.day(of: version.at)))
                    }
                }
            }
        }
    }

    func changes(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        guard let history else { throw Cockpit.noHistory }
        func parameter(_ name: String) -> String? { request.parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        var limit = 12
        if let text = parameter("limit") {
            guard let number = Int(text), number > 0 else {
                throw .invalidParameter("limit", text, "expected a positive integer")
            }
            limit = min(number, 1_000)
        }
        var filter = HistoryStore.Filter()
        let ids = parameter("customer").map { shards.allIDs(of: Array($0.utf8)) }
        (filter.ladder, filter.warning) = (parameter("ladder"), parameter("warning"))
        (filter.from, filter.to) = (parameter("from"), parameter("to"))
        let aggregates = try aggregatesCache.current()
        if parameter("where") != nil { filter.members = try dailyAggregates(request).selection?.members }
        let (changes, since) = try readHistory { () throws(DatabaseFailure) in
            (try history.store.changes(filter, of: ids, limit: limit), try history.store.oldestChangeTime())
        }
        let severities = Dictionary(
            aggregates.rules.warnings.map { ($0.source.name, $0.source.severity.rawValue) }, uniquingKeysWith: { $1 })
        let names = displayNames(of: changes.map(\.customer), aggregates.rules, for: principal)
        let past = try reconstructedPast()
        return json { json in
            aggregates.metadata.write(to: json)
            past.write(to: json)
            json.timestamp("since", since)
            json.objects("rows", changes) { change in
                json.timestamp("at", change.at)
                past.writeMarks(change, aggregates.rules.zone, to: json)
                json.string("customer_id", String(decoding: change.customer, as: UTF8.self))
                if let names { json.string("display_name", names[change.customer]) }
                change.writeSubject(to: json)
                if change.kind != .rung { json.string("severity", severities[change.subject]) }
                json.object("cause") { json.string("kind", change.cause.name) }
            }
        }
    }
}

extension HistoryStore.StoredChange {
    /// Writes which rung or warning has changed, and how.
    func writeSubject(to json: JSONWriter) {
        switch kind {
        case .rung:
            json.string("ladder", subject)
            json.string("from", from)
            json.string("to", to)
        case .raised, .resolved:
            json.string("warning", subject)
            json.bool("resolved", kind == .resolved)
        }
    }
}
