// The query API under /v1/, which serves the page, other programs and `rfmd query`.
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
        /// The URL of a customer in the shop's own system. `{customer_id}` is a placeholder for the customer's id.
        package var customerLink: String?
        /// The rule that decides who may appear on the follow-up list. If nil, the default rule applies.
        package var followUp: String?
        package var version: String
        /// When the cockpit started, in milliseconds.
        package var startedAt: Int64
        /// Returns the wall-clock time in milliseconds.
        package var now: @Sendable () -> Int64 = { TrustedClock.machine().real }
        /// Compiles the rules of a configuration, or returns all of its errors.
        package var rules: @Sendable ([UInt8]) -> Result<VersionSuccession.Rulebook, Refusal>
        /// Fetches the end offsets of the given ladders' topics, the warnings topic and the journal from the brokers.
        package var ends: Ends

        package typealias Ends = @Sendable (_ ladders: [String]) -> Result<TopicEnds, Refusal>

        package struct Refusal: Error {
            package var text: String

            package init(text: String) { self.text = text }
        }

        /// Returns the status of the daemon on this machine. It is nil if there is no way to get that status.
        package var daemon: (@Sendable () -> DaemonReport)?
        /// Called for each exported list with the user's name, the query and the number of customers.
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
            // Clients of the Unix socket do not need to sign in or out.
            if question.path == "/v1/session/end" || question.path == "/v1/session" && question.method == "POST" {
                return HTTPResponse(204, "")
            }
            if question.path == "/v1/session" { return session(visitor, hasPeople: hasPeople) }
            if !visitor.mayWork && Cockpit.isWork(question) {
                throw Problem(403, "your account is read-only", "an operator can change that with 'rfmd cockpit user'")
            }
            if let name = question.parameters.keys.sorted().first(where: { !Cockpit.parameters.contains($0) }) {
                throw Problem(
                    400, "unknown parameter", "'\(name)' is not accepted here; to filter a list, use 'where'",
                    parameter: name)
            }
            return try route(question, visitor)
        } catch {
            let isForTerminal = question.path.hasSuffix(".txt") || question.parameters["as"] == "text"
            return isForTerminal ? error.text(asked: question.parameters) : error.answer
        }
    }

    /// Holds the history, which becomes available after the cockpit has started.
    private final class Keeper: Sendable {
        let past = Mutex<HistoryQueries?>(nil)
    }

    package var past: HistoryQueries? {
        get { keeper.past.withLock { $0 } }
        set { keeper.past.withLock { $0 = newValue } }
    }

    /// Saves the daily aggregates when they are due, even if no user requests them. Call it once a second.
    package func keepDays() {
        guard let past, past.isDue else { return }
        figures.refresh()
    }

    private static func isWork(_ question: HTTPRequest) -> Bool {
        let isList = question.path.hasSuffix(".csv") || question.path.hasSuffix(".ndjson")
        return isList || question.method == "POST" && question.path.hasPrefix("/v1/follow-up")
    }

    /// Unknown parameters are rejected, because a misspelled filter would otherwise select all customers.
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
        // The id is a parameter here because browsers remove `..` from a path.
        case "/v1/customer":
            return try customer(question.parameters["id"] ?? "", isText: question.parameters["as"] == "text")
        case let path where path.hasPrefix(Cockpit.onePrefix):
            return try customer(
                String(path.dropFirst(Cockpit.onePrefix.count)), isText: question.parameters["as"] == "text")
        default: throw Problem(404, "unknown path \(question.path)", "the API is described in /v1/openapi.json")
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

    /// The maximum number of customers that can be paged through.
    private static let mostKept = 10_000
    /// The maximum number of customers in a sorted export.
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
                    "limit", "\(most)", "the maximum is \(Cockpit.mostRanked); omit it to get all customers, unsorted")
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
            throw .unknown(other, question.parameters[other] ?? "", "'offsets' always returns all customers, unsorted")
        }
        note(question, visitor, rows: shards.status.flatMap(\.shards).reduce(0) { $0 + $1.customers })
        return try FirstLoad(shards: shards, ends: options.ends, isGone: question.isGone).answer()
    }

    /// Returns the customers that a query has to scan.
    private func candidates(_ moved: MovementQuery?) throws(Problem) -> Candidates {
        guard let moved else { return .all }
        guard let past else { throw Cockpit.noHistory }
        return .listed(try moved.customers(past, try figures.current()))
    }

    /// Reports an export for the audit log. Lists in the terminal format are left out, because they are read on this
    /// machine, where every command is logged anyway.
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

    /// Returns the effect of follow-ups, or nil if there is too little data.
    private func effectOfTicks() -> FollowUpEffect? {
        guard let ticks, let past else { return nil }
        return effects.answer("", isNewWanted: true) { () throws(Never) in
            (try? FollowUpEffect(shards, ticks, past.store, now: TrustedClock.machine().real)) ?? nil
        }
    }

    /// Returns a table or NDJSON response with all of the given rows, or with the first `limit` rows.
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

    /// Responds with the number of matching customers and the requested sum.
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
                isPartial ? "\(standpoint.all - standpoint.answering) of \(standpoint.all) shards are unavailable" : nil
            )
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

    // MARK: Names and status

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

/// The requested page of a list.
private struct Page {
    var number = 1
    var limit = 20
    private static let mostRows = 1_000

    init(_ parameters: [String: String]) throws(Problem) {
        if let text = parameters["page"], !text.isEmpty {
            guard let number = Int(text), number > 0 else {
                throw .unknown("page", text, "expected a positive integer")
            }
            self.number = number
        }
        if let text = parameters["limit"], !text.isEmpty {
            guard let limit = Int(text), limit > 0 else { throw .unknown("limit", text, "expected a positive integer") }
            self.limit = min(limit, Page.mostRows)
        }
    }

    func write(total: Int, _ rows: [[UInt8]], to json: JSONWriter) {
        json.number("page", Int64(number))
        json.number("pages", Int64((total + limit - 1) / limit))
        // Later pages are only available with a different sort order or in an export.
        json.number("pages_kept", Int64((rows.count + limit - 1) / limit))
        let (first, isBeyond) = (number - 1).multipliedReportingOverflow(by: limit)
        json.array("rows") { if !isBeyond { for row in rows.dropFirst(first).prefix(limit) { json.raw(nil, row) } } }
    }
}
