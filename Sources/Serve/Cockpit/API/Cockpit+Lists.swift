// Handlers for customer lists, the follow-up list, their exports and counts.
import HTTPServer
import History
import Model
import Worker

extension Cockpit {
    /// The maximum number of customers that can be paged through.
    private static let mostKept = 10_000
    /// The maximum number of customers in a sorted export.
    private static let mostRanked = 100_000

    func customers(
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

    /// Exports customers as NDJSON. With the parameter `offsets`, the export is the initial load of another system.
    func customerLines(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        if request.parameters["offsets"] != nil { return try firstLoad(request, principal) }
        return try customers(request, principal, .ndjson)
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

    func followUp(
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
    func count(_ question: HTTPRequest, isText: Bool) throws(Problem) -> HTTPResponse {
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
