// Handlers for the page's reporting views, which show aggregates over all customers or data from the history store.
import Codec
import HTTPServer
import History
import Model
import Rules
import Synchronization
import Worker

extension Cockpit {
    static let noHistory = Problem(
        503, "no history is available", "only a running cockpit keeps a history, in cockpit.folder")

    private func history<Result>(_ body: () throws(DatabaseFailure) -> Result) throws(Problem) -> Result {
        do throws(DatabaseFailure) { return try body() } catch { throw .history(error) }
    }

    func session(_ visitor: Principal, hasPeople: Bool) -> HTTPResponse {
        json { json in
            json.text("name", visitor.name)
            json.array("may") {
                for right in visitor.mayWork ? ["look", "tick", "export"] : ["look"] { json.text(nil, right) }
            }
            json.flag("people", hasPeople)
            json.flag("ticks", ticks != nil)
            json.flag("history", past != nil)
        }
    }

    func overview(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        let period = try Period(question.parameters)
        let overview = Overview(census: try figures.current(), period: period, past: past)
        return try history { () throws(DatabaseFailure) in
            try json { json throws(DatabaseFailure) in
                overview.census.standpoint.write(to: json)
                try overview.write(to: json)
            }
        }
    }

    /// Returns the index of the ladder called `name`. Without a name, it returns the index of the first ladder.
    private func ladder(_ name: String?, _ census: CustomerAggregates) throws(Problem) -> Int {
        let names = census.rules.ladders.map(\.source.name)
        guard let name, !name.isEmpty else {
            if names.isEmpty { throw Problem(404, "no ladder is configured") }
            return 0
        }
        guard let place = names.firstIndex(of: name) else {
            throw .unknown("ladder", name, "expected one of \(names.joined(separator: ", "))")
        }
        return place
    }

    func tiers(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        let census = try figures.current()
        let tiers = TierFigures(
            census: census, period: try Period(question.parameters),
            ladder: try ladder(question.parameters["ladder"], census), past: past)
        return try history { () throws(DatabaseFailure) in
            try json { json throws(DatabaseFailure) in
                census.standpoint.write(to: json)
                try tiers.write(to: json)
            }
        }
    }

    // MARK: Trends and changes

    private static let mostDays: Int64 = 1_100

    /// Responds with the number of customers on each rung, at intervals of one week.
    func trend(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        let census = try figures.current()
        let place = try ladder(question.parameters["ladder"], census)
        var length: Int64 = 182
        if let text = question.parameters["days"], !text.isEmpty {
            guard let days = Int64(text), days > 0, days <= Cockpit.mostDays else {
                throw .unknown("days", text, "expected a number from 1 to \(Cockpit.mostDays)")
            }
            length = days
        }
        let ladder = census.rules.ladders[place].source
        let days = stride(from: census.today - length / 7 * 7, through: census.today, by: 7).map { $0 }
        let past = past
        let (known, since, versions) = try history { () throws(DatabaseFailure) in
            var known = try past?.store.standing(on: ladder.name, days) ?? [:]
            known[census.today] = census.counts(place)
            return (known, try past?.store.firstStanding(on: ladder.name), try past?.store.versions() ?? [])
        }
        return json { json in
            census.standpoint.write(to: json)
            json.text("ladder", ladder.name)
            json.text("since", since.map(dayText))
            json.array("points") {
                for day in days {
                    json.object {
                        json.text("day", dayText(day))
                        json.object("customers") {
                            for rung in ladder.rungs {
                                json.number(rung.name, known[day].map { $0[rung.name] ?? 0 })
                            }
                        }
                    }
                }
            }
            json.array("versions") {
                for version in versions where census.rules.zone.day(of: version.at) >= days.first ?? .max {
                    json.object {
                        json.text("version", version.name)
                        json.text("day", dayText(census.rules.zone.day(of: version.at)))
                    }
                }
            }
        }
    }

    func changes(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        guard let past else { throw Cockpit.noHistory }
        func given(_ name: String) -> String? { question.parameters[name].flatMap { $0.isEmpty ? nil : $0 } }
        var limit = 12
        if let text = given("limit") {
            guard let number = Int(text), number > 0 else {
                throw .unknown("limit", text, "expected a positive integer")
            }
            limit = min(number, 1_000)
        }
        var filter = HistoryStore.Filter()
        filter.customer = given("customer").map { Array($0.utf8) }
        (filter.ladder, filter.warning) = (given("ladder"), given("warning"))
        (filter.from, filter.to) = (given("from"), given("to"))
        let census = try figures.current()
        let (changes, since) = try history { () throws(DatabaseFailure) in
            (try past.store.changes(filter, limit: limit), try past.store.firstChange())
        }
        let severities = Dictionary(
            census.rules.warnings.map { ($0.source.name, $0.source.severity.rawValue) }, uniquingKeysWith: { $1 })
        return json { json in
            census.standpoint.write(to: json)
            json.instant("since", since)
            json.array("rows") {
                for change in changes {
                    json.object {
                        json.instant("at", change.at)
                        json.text("customer_id", String(decoding: change.customer, as: UTF8.self))
                        switch change.kind {
                        case .rung:
                            json.text("ladder", change.subject)
                            json.text("from", change.from)
                            json.text("to", change.to)
                        case .raised, .resolved:
                            json.text("warning", change.subject)
                            json.text("severity", severities[change.subject])
                            json.flag("resolved", change.kind == .resolved)
                        }
                        json.object("cause") { json.text("kind", change.cause.name) }
                    }
                }
            }
        }
    }

    // MARK: Rules

    private final class Known: Sendable {
        let version = Mutex<Version?>(nil)
    }

    private func version() throws(Problem) -> Version {
        let known = Known()
        shards.ask { shard in known.version.withLock { $0 = $0 ?? shard.version } }
        guard let version = known.version.withLock({ $0 }) else { throw .nobodyAnswers(shards) }
        return version
    }

    func rules() throws(Problem) -> HTTPResponse {
        let census = try figures.current()
        let figures = RuleFigures(census: census, version: try version())
        let past = past
        let versions = try history { () throws(DatabaseFailure) in try past?.store.versions() ?? [] }
        return json { json in
            census.standpoint.write(to: json)
            figures.write(versions, to: json)
        }
    }

    func preview(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        let draft = try RuleDraft(question.body, of: try version())
        let search = WhatIfSearch(try draft.rules(), isGone: question.isGone)
        let standpoint = try search.run(shards)
        return json { json in
            standpoint.write(to: json)
            search.write(to: json, areNamed: true)
            json.text("configuration", draft.configuration)
        }
    }

    func whatIf(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        let wanted: VersionSuccession.Rulebook
        do throws(Options.Refusal) { wanted = try options.rules(question.body).get() } catch {
            throw Problem(422, "invalid configuration", error.text)
        }
        let search = WhatIfSearch(
            wanted.rules, currency: wanted.version.money.currency, isGone: question.isGone)
        let standpoint = try search.run(shards)
        if question.parameters["as"] == "text" { return HTTPResponse(200, search.text()) }
        return json { json in
            standpoint.write(to: json)
            search.write(to: json)
        }
    }

    // MARK: Operations

    func operations() throws(Problem) -> HTTPResponse {
        let followers = shards.status
        var report = DaemonReport()
        if let daemon = options.daemon {
            report = daemon()
        } else {
            report.problem = "the daemon's status is not available"
        }
        let past = past
        let since = options.now() - CivilTime.millisecondsPerDay
        let (reasons, topics) = try history { () throws(DatabaseFailure) in
            (
                try past?.store.traffic(areReasons: true, since: since) ?? [],
                try past?.store.traffic(areReasons: false, since: since) ?? []
            )
        }
        return json { json in
            json.text("version", options.version)
            json.instant("started", options.startedAt)
            json.measure(
                "behind_seconds", followers.flatMap(\.shards).compactMap(\.behind).max().map { Double($0) / 1_000 })
            json.text("problem", shards.problem)
            report.write(to: json)
            for (name, of, traffic) in [("rejected", "reason", reasons), ("outputs", "topic", topics)] {
                json.array(name) {
                    for one in traffic {
                        json.object {
                            json.text(of, one.name)
                            json.number("last_24h", one.count)
                            json.instant("last", one.last)
                        }
                    }
                }
            }
            json.array("shards") {
                for shard in followers.flatMap(\.shards).sorted(by: { $0.index < $1.index }) {
                    let daemon = report.shards[shard.index]
                    json.object {
                        json.number("shard", Int64(shard.index))
                        json.text("state", shard.problem == nil ? "following" : "away")
                        json.text("reason", shard.problem)
                        json.number("customers", Int64(shard.customers))
                        json.instant("as_of", shard.instant)
                        json.measure("behind_seconds", shard.behind.map { Double($0) / 1_000 })
                        json.measure("lag_records", daemon?.lagRecords)
                        json.measure("lag_seconds", daemon?.lagSeconds)
                        json.measure("snapshot_seconds", daemon?.snapshotSeconds)
                    }
                }
            }
        }
    }
}
