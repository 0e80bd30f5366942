// Answers questions about customers, under /v1/: for the page, for other programs, and for `rfmd query`.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import Synchronization
import Worker

package final class Cockpit: Sendable {
    package struct Options: Sendable {
        /// Leads to a customer in the shop's own system; `{customer_id}` stands for his id.
        package var customerLink: String?
        /// Who may stand on the list of those to follow up; nil: as usual.
        package var followUp: String?
        package var version: String
        /// ms.
        package var startedAt: Int64
        /// The machine's clock, ms.
        package var now: @Sendable () -> Int64 = { TrustedClock.machine().real }
        /// The rules of a configuration, or all that is wrong with it.
        package var rules: @Sendable ([UInt8]) -> Result<VersionSuccession.Rulebook, Refusal>
        /// Asks the brokers where the topics of these ladders end, of warnings, and the journal.
        package var ends: Ends

        package typealias Ends = @Sendable (_ ladders: [String]) -> Result<TopicEnds, Refusal>

        package struct Refusal: Error {
            package var text: String

            package init(text: String) { self.text = text }
        }

        /// How the daemon on this machine is; nil: nobody can say.
        package var daemon: (@Sendable () -> DaemonReport)?
        /// Told of each list that somebody takes away: who, the question, how many customers.
        package var exported: @Sendable (String?, String, Int) -> Void = { _, _, _ in }

        package init(
            customerLink: String? = nil, followUp: String? = nil, version: String, startedAt: Int64,
            rules: @escaping @Sendable ([UInt8]) -> Result<VersionSuccession.Rulebook, Refusal>, ends: @escaping Ends
        ) {
            (self.customerLink, self.followUp) = (customerLink, followUp)
            (self.version, self.startedAt, self.rules, self.ends) = (version, startedAt, rules, ends)
        }
    }

    let shards: FollowedShards
    let options: Options
    let figures: CustomerAggregatesCache
    private let keeper: Keeper
    let ticks: FollowUpStore?
    private let lists = KeptAnswers<CustomerList>()
    private let followUps = KeptAnswers<FollowUpList>()
    private let effects = KeptAnswers<FollowUpEffect?>(moment: 600_000)

    package init(_ shards: FollowedShards, _ options: Options, ticks: FollowUpStore? = nil) {
        (self.shards, self.options, self.ticks) = (shards, options, ticks)
        let keeper = Keeper()
        figures = CustomerAggregatesCache(shards, followUp: options.followUp) { census in
            keeper.past.withLock { $0 }?.keep(census)
        }
        self.keeper = keeper
    }

    package func answer(
        _ question: HTTPRequest, _ visitor: Principal = .local, hasPeople: Bool = false
    ) -> HTTPResponse {
        do throws(Problem) {
            // On the machine itself nobody need sign in or out.
            if question.path == "/v1/session/end" || question.path == "/v1/session" && question.method == "POST" {
                return HTTPResponse(204, "")
            }
            if question.path == "/v1/session" { return session(visitor, hasPeople: hasPeople) }
            if !visitor.mayWork && Cockpit.isWork(question) {
                throw Problem(403, "you may look, and no more", "rfmd cockpit user gives people more")
            }
            if let name = question.parameters.keys.sorted().first(where: { !Cockpit.parameters.contains($0) }) {
                throw Problem(
                    400, "a parameter is not known", "there is no '\(name)'; whom a list holds is said by 'where'",
                    parameter: name)
            }
            return try route(question, visitor)
        } catch {
            let isForTerminal = question.path.hasSuffix(".txt") || question.parameters["as"] == "text"
            return isForTerminal ? error.text(asked: question.parameters) : error.answer
        }
    }

    /// The history, once there is one.
    private final class Keeper: Sendable {
        let past = Mutex<HistoryQueries?>(nil)
    }

    package var past: HistoryQueries? {
        get { keeper.past.withLock { $0 } }
        set { keeper.past.withLock { $0 = newValue } }
    }

    /// To be called every second: what a day leaves behind is kept whether somebody looks or not.
    package func keepDays() {
        guard let past, past.isDue else { return }
        figures.refresh()
    }

    private static func isWork(_ question: HTTPRequest) -> Bool {
        let isList = question.path.hasSuffix(".csv") || question.path.hasSuffix(".ndjson")
        return isList || question.method == "POST" && question.path.hasPrefix("/v1/follow-up")
    }

    /// A filter that is misspelled would give everybody.
    private static let parameters: Set<String> = [
        "where", "q", "sort", "sum", "page", "limit", "moved", "on", "from", "to", "offsets", "period", "compare",
        "ladder",
        "days", "customer", "warning", "reason", "due", "id", "as", "token",
    ]

    private func route(_ question: HTTPRequest, _ visitor: Principal) throws(Problem) -> HTTPResponse {
        switch question.path {
        case "/v1/overview": return try overview(question)
        case "/v1/trend": return try trend(question)
        case "/v1/changes": return try changes(question)
        case "/v1/tiers": return try tiers(question)
        case "/v1/rules": return try rules()
        case "/v1/rules/preview": return try preview(question)
        case "/v1/operations": return try operations()
        case "/v1/names": return try names()
        case "/v1/status": return status()
        case "/v1/openapi.json":
            return HTTPResponse(200, .whole(PackageResources.openapi_json), type: RowFormat.json.type)
        case "/v1/customers": return try customers(question, visitor, .json)
        case "/v1/customers.csv": return try customers(question, visitor, .csv)
        case "/v1/customers.ndjson":
            return try question.parameters["offsets"] == nil
                ? customers(question, visitor, .ndjson) : firstLoad(question, visitor)
        case "/v1/customers.txt": return try customers(question, visitor, .table)
        case "/v1/count": return try count(question, isText: false)
        case "/v1/count.txt": return try count(question, isText: true)
        case "/v1/whatif": return try whatIf(question)
        case "/v1/follow-up" where question.method == "POST":
            return try tick(question.parameters["id"] ?? "", question, visitor)
        case let path where question.method == "POST" && path.hasPrefix("/v1/follow-up/"):
            return try tick(String(path.dropFirst("/v1/follow-up/".count)), question, visitor)
        case "/v1/follow-up": return try followUp(question, visitor, .json)
        case "/v1/follow-up.csv": return try followUp(question, visitor, .csv)
        case "/v1/follow-up.txt": return try followUp(question, visitor, .table)
        // Browsers take `..` out of a path.
        case "/v1/customer":
            return try customer(question.parameters["id"] ?? "", isText: question.parameters["as"] == "text")
        case let path where path.hasPrefix(Cockpit.onePrefix):
            return try customer(
                String(path.dropFirst(Cockpit.onePrefix.count)), isText: question.parameters["as"] == "text")
        default: throw Problem(404, "there is no \(question.path)", "the answers are described in /v1/openapi.json")
        }
    }

    private static let onePrefix = "/v1/customers/"

    func json<Failure: Error>(_ body: (JSONWriter) throws(Failure) -> Void) throws(Failure) -> HTTPResponse {
        let json = JSONWriter()
        var failure: Failure?
        json.object { do throws(Failure) { try body(json) } catch { failure = error } }
        if let failure { throw failure }
        return HTTPResponse(200, .whole(json.out.array), type: RowFormat.json.type)
    }

    // MARK: Lists

    /// Of an answer as many customers can be seen page by page.
    private static let mostKept = 10_000
    /// As many can be had in their order as a file.
    private static let mostRanked = 100_000

    private func customers(
        _ question: HTTPRequest, _ visitor: Principal, _ format: RowFormat
    ) throws(Problem) -> HTTPResponse {
        let page = try Page(question.parameters)
        let wanted = CustomerQuery(question.parameters)
        let moved = try MovementQuery(question.parameters)
        let name = "\(format) \(wanted) \(moved.map { "\($0)" } ?? "")"
        let list = try lists.answer(name, isNewWanted: page.number == 1) { () throws(Problem) in
            try CustomerSearch(
                wanted, of: try candidates(moved), format, most: Cockpit.mostKept, isGone: question.isGone
            ).run(shards)
        }
        if format != .json {
            let most = question.parameters["limit"].flatMap { Int($0) } ?? .max
            let count = min(most, list.total)
            if count > Cockpit.mostRanked && count < list.total {
                throw .unknown(
                    "limit", "\(most)", "at most \(Cockpit.mostRanked); without it everybody comes, in no order")
            }
            note(question, visitor, rows: count)
            if count > list.rows.count && count <= Cockpit.mostRanked {
                let search = CustomerSearch(
                    wanted, of: try candidates(moved), format, most: count, isGone: question.isGone)
                return whole(format, list.head, try search.run(shards).rows, question, "customers")
            }
            if count > list.rows.count {
                let stream = CustomerStream(
                    shards, wanted, of: try candidates(moved), format, head: list.head)
                return HTTPResponse(
                    200, .parts { stream.part() }, type: format.type, headers: Cockpit.headers(format, "customers"))
            }
            return whole(format, list.head, list.rows, question, "customers")
        }
        return json { json in
            list.standpoint.write(to: json)
            json.number("total", Int64(list.total))
            json.decimal("sum", list.sum, digits: list.sumDigits)
            page.write(total: list.total, list.rows, to: json)
        }
    }

    private func firstLoad(_ question: HTTPRequest, _ visitor: Principal) throws(Problem) -> HTTPResponse {
        if let other = question.parameters.keys.sorted().first(where: { !["offsets", "as"].contains($0) }) {
            throw .unknown(other, question.parameters[other] ?? "", "with offsets everybody comes, in no order")
        }
        note(question, visitor, rows: shards.status.flatMap(\.shards).reduce(0) { $0 + $1.customers })
        return try FirstLoad(shards: shards, ends: options.ends, isGone: question.isGone).answer()
    }

    /// Whom a question goes through.
    private func candidates(_ moved: MovementQuery?) throws(Problem) -> Candidates {
        guard let moved else { return .all }
        guard let past else { throw Cockpit.noHistory }
        return .listed(try moved.customers(past, try figures.current()))
    }

    /// Lists for a terminal are read on the machine itself, where every command is noted anyhow.
    private func note(_ question: HTTPRequest, _ visitor: Principal, rows: Int) {
        guard !question.path.hasSuffix(".txt") else { return }
        let asked = question.parameters.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        options.exported(visitor.name, "\(question.path) \(asked.joined(separator: " "))", rows)
    }

    private func followUp(
        _ question: HTTPRequest, _ visitor: Principal, _ format: RowFormat
    ) throws(Problem) -> HTTPResponse {
        let page = try Page(question.parameters)
        let wanted = try FollowUpQuery(question.parameters)
        let list = try followUps.answer("\(format) \(wanted)", isNewWanted: page.number == 1) { () throws(Problem) in
            try FollowUpSearch(
                wanted, options.followUp, format, most: Cockpit.mostKept, ticks: ticks?.ticks ?? [:],
                isGone: question.isGone
            ).run(shards)
        }
        if format != .json {
            note(question, visitor, rows: list.shown.customers)
            return whole(format, list.head, list.rows, question, "follow-up")
        }
        let effect = effectOfTicks()
        func write(_ name: String, _ sum: FollowUpSum, to json: JSONWriter) {
            json.object(name) {
                json.number("customers", Int64(sum.customers))
                json.decimal("value_at_risk", sum.value, digits: list.exponent)
            }
        }
        return json { json in
            list.standpoint.write(to: json)
            write("all", list.all, to: json)
            write("shown", list.shown, to: json)
            write("due_this_week", list.dueThisWeek, to: json)
            json.object("reasons") { for (name, sum) in list.reasons { write(name, sum, to: json) } }
            if let effect { effect.write(to: json) } else { json.text("effect", nil) }
            page.write(total: list.shown.customers, list.rows, to: json)
        }
    }

    func forgetFollowUps() { followUps.removeAll() }

    /// nil where too little is known to say anything.
    private func effectOfTicks() -> FollowUpEffect? {
        guard let ticks, let past else { return nil }
        return effects.answer("", isNewWanted: true) { () throws(Never) in
            (try? FollowUpEffect(shards, ticks, past.store, now: TrustedClock.machine().real)) ?? nil
        }
    }

    /// A table or lines: all that is kept, or the first `limit`.
    private func whole(
        _ format: RowFormat, _ head: [UInt8], _ rows: [[UInt8]], _ question: HTTPRequest, _ name: String
    ) -> HTTPResponse {
        let most = question.parameters["limit"].flatMap { Int($0) } ?? .max
        return HTTPResponse(
            200, .whole(head + rows.prefix(most).joined()), type: format.type, headers: Cockpit.headers(format, name))
    }

    private static func headers(_ format: RowFormat, _ name: String) -> [(name: String, value: String)] {
        format == .csv ? [("Content-Disposition", "attachment; filename=\"\(name).csv\"")] : []
    }

    /// How many there are, and what something comes to.
    private func count(_ question: HTTPRequest, isText: Bool) throws(Problem) -> HTTPResponse {
        let wanted = CustomerQuery(question.parameters)
        let list = try CustomerSearch(
            wanted, of: try candidates(try MovementQuery(question.parameters)), .json, most: 0, isGone: question.isGone
        ).run(shards)
        if isText {
            let sum = list.sum.map { "\t\(JSONWriter.decimal($0, digits: list.sumDigits))" } ?? ""
            return HTTPResponse(200, "\(list.total)\(sum)\n")
        }
        return json { json in
            list.standpoint.write(to: json)
            json.number("total", Int64(list.total))
            json.decimal("sum", list.sum, digits: list.sumDigits)
        }
    }

    private func whatIf(_ question: HTTPRequest) throws(Problem) -> HTTPResponse {
        guard question.method == "POST" else {
            throw Problem(405, "a configuration is wanted", "send the whole file as the body of a POST")
        }
        let wanted: VersionSuccession.Rulebook
        do throws(Options.Refusal) { wanted = try options.rules(question.body).get() } catch {
            throw Problem(422, "the configuration is refused", error.text)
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

    // MARK: One customer

    private func customer(_ id: String, isText: Bool) throws(Problem) -> HTTPResponse {
        let found = Found()
        let standpoint = shards.ask { shard in
            guard let answer = CustomerAnswer(Array(id.utf8), shard) else { return }
            let json = JSONWriter()
            if !isText { json.object { answer.write(to: json) } }
            let bytes = isText ? Array(answer.text().utf8) : json.out.array
            found.bytes.withLock { $0 = bytes }
        }
        if standpoint.answering == 0 { throw .nobodyAnswers(shards) }
        guard let bytes = found.bytes.withLock({ $0 }) else {
            let isPartial = standpoint.answering < standpoint.all
            throw Problem(
                404, "there is no customer '\(id)'",
                isPartial ? "\(standpoint.all - standpoint.answering) of \(standpoint.all) shards do not answer" : nil)
        }
        if isText { return HTTPResponse(200, .whole(bytes), type: RowFormat.table.type) }
        return json { json in
            standpoint.write(to: json)
            json.members(bytes.dropFirst().dropLast())
        }
    }

    private final class Found: Sendable {
        let bytes = Mutex<[UInt8]?>(nil)
    }

    // MARK: Names and state

    private func names() throws(Problem) -> HTTPResponse {
        let known = Known()
        shards.ask { shard in known.version.withLock { $0 = $0 ?? (shard.version, shard.engine.rules) } }
        guard let (version, rules) = known.version.withLock({ $0 }) else { throw .nobodyAnswers(shards) }
        return json { json in
            json.array("ladders") {
                for ladder in version.ladders {
                    json.object {
                        json.text("name", ladder.name)
                        json.array("rungs") { for rung in ladder.rungs { Cockpit.write(rung, to: json) } }
                    }
                }
            }
            json.array("warnings") {
                for warning in version.warnings {
                    json.object {
                        json.text("name", warning.name)
                        json.text("severity", warning.severity.rawValue)
                        json.text("rule", warning.rule)
                    }
                }
            }
            json.text("zone", version.zone.name)
            json.text("currency", version.money.currency)
            json.number("currency_digits", Int64(version.money.exponent))
            json.array("windows") { for days in rules.windows.sorted() { json.number(nil, Int64(days)) } }
            json.text("customer_link", options.customerLink)
        }
    }

    private final class Known: Sendable {
        let version = Mutex<(Version, Ruleset)?>(nil)
    }

    private static func write(_ rung: LadderSource.Rung, to json: JSONWriter) {
        json.object {
            json.text("name", rung.name)
            json.object("labels") {
                for (language, label) in rung.labels.sorted(by: { $0.key < $1.key }) { json.text(language, label) }
            }
            json.text("rule", rung.rule)
        }
    }

    private func status() -> HTTPResponse {
        let followers = shards.status
        let all = followers.flatMap(\.shards).sorted { $0.index < $1.index }
        return json { json in
            json.text("version", options.version)
            json.instant("started", options.startedAt)
            json.text("connection_problem", followers.compactMap(\.connectionProblem).first)
            json.decimal("behind_seconds", all.compactMap(\.behind).max().map { Int128($0) }, digits: 3)
            json.number("compared", Int64(followers.reduce(0) { $0 + $1.compared }))
            json.number("defects", Int64(followers.reduce(0) { $0 + $1.differences }))
            json.array("shards") {
                for shard in all {
                    json.object {
                        json.number("shard", Int64(shard.index))
                        json.text("state", shard.problem == nil ? "following" : "away")
                        json.text("reason", shard.problem)
                        json.number("customers", Int64(shard.customers))
                        json.number("batch", Int64(shard.batch))
                        json.instant("as_of", shard.instant)
                        json.decimal("behind_seconds", shard.behind.map { Int128($0) }, digits: 3)
                    }
                }
            }
        }
    }
}

/// Which part of a list is wanted.
private struct Page {
    var number = 1
    var limit = 20
    private static let mostRows = 1_000

    init(_ parameters: [String: String]) throws(Problem) {
        if let text = parameters["page"], !text.isEmpty {
            guard let number = Int(text), number > 0 else { throw .unknown("page", text, "a number from 1 on") }
            self.number = number
        }
        if let text = parameters["limit"], !text.isEmpty {
            guard let limit = Int(text), limit > 0 else { throw .unknown("limit", text, "a number from 1 on") }
            self.limit = min(limit, Page.mostRows)
        }
    }

    func write(total: Int, _ rows: [[UInt8]], to json: JSONWriter) {
        json.number("page", Int64(number))
        json.number("pages", Int64((total + limit - 1) / limit))
        // Further ones can be had by another order, or as a table.
        json.number("pages_kept", Int64((rows.count + limit - 1) / limit))
        let (first, isBeyond) = (number - 1).multipliedReportingOverflow(by: limit)
        json.array("rows") { if !isBeyond { for row in rows.dropFirst(first).prefix(limit) { json.raw(nil, row) } } }
    }
}
