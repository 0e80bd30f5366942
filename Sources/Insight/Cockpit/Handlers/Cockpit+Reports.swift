// HTTP handlers for the reports in the cockpit, rfmd's web dashboard. They serve aggregates over the customers, the
// running rules with previews of changes to them, and the operational status. A ladder is a customer segmentation, and
// a rung is one of its segments.
import Analysis
import Codec
import HTTPServer
import History
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    static let noHistory = Problem(
        503, "no history is available", "only a running cockpit keeps a history, in cockpit.folder")

    func readHistory<Result>(_ body: () throws(DatabaseFailure) -> Result) throws(Problem) -> Result {
        do throws(DatabaseFailure) { return try body() } catch { throw .history(error) }
    }

    /// Responds with the user's name and permissions. In the API, `look` means to view, `tick` to mark a customer's
    /// follow-up as done, and `people` that there are users with passwords.
    func session(_ principal: Principal, hasUsers: Bool) -> HTTPResponse {
        json { json in
            json.string("name", principal.name)
            json.bool("can_manage", principal.canManage)
            json.bool("is_owner", principal.role >= .owner)
            json.strings("may", principal.canEdit ? ["look", "tick", "export"] : ["look"])
            json.bool("editing", options.editor != nil)
            json.bool("uploads", options.uploads != nil)
            json.bool("rights", options.rights != nil)
            if let within = options.rights?.erasureTime { json.number("erasure_seconds", within / 1_000) }
            json.bool("settings", options.settings != nil)
            json.bool("people", hasUsers)
            json.bool("ticks", followUpStore != nil)
            json.bool("history", history != nil)
            json.bool("segments", options.segments != nil)
            options.source.write(to: json)
            if !options.describesCluster { json.bool("embedded", true) }
            options.commands?.write(to: json)
        }
    }

    /// Returns the aggregates for the customers who match the `where` parameter, or nil if the parameter is absent or
    /// blank.
    private func selection(_ request: HTTPRequest, of shop: CustomerAggregates) throws(Problem) -> CustomerAggregates? {
        let query = CustomerQuery(request.parameters.filter { $0.key == "where" })
        return query.source.condition == nil ? nil : try aggregatesCache.selection(query, opening: shop.days.opening)
    }

    func dailyAggregates(_ request: HTTPRequest, needsMoves: Bool = true) throws(Problem) -> DailyAggregates {
        let shop = try aggregatesCache.current()
        var daily = try readHistory { () throws(DatabaseFailure) in try DailyAggregates(shop, history) }
        if case .demo = options.source { daily.isSimulated = true }
        guard let selection = try selection(request, of: shop) else { return daily }
        let past = needsMoves ? try history(of: selection) : nil
        return try readHistory { () throws(DatabaseFailure) in try daily.filtered(selection, past) }
    }

    private func period(_ request: HTTPRequest, _ daily: DailyAggregates) throws(Problem) -> Period {
        try Period(
            parameter: request.parameters["period"], firstDay: daily.firstDay,
            lastWholeDay: daily.aggregates.lastWholeDay)
    }

    func overview(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let comparison = try Period.Comparison(parameter: request.parameters["compare"])
        let daily = try dailyAggregates(request)
        let period = try period(request, daily)
        let first = period.days(comparedBy: comparison).lowerBound - 1
        let breaks = try readBreaks(daily.aggregates)
        let sourced = try comparable(daily, on: period.days, since: first, breaks: breaks)
        var shown = try readHistory { () throws(DatabaseFailure) in try sourced.showing(period) }
        let periods = PeriodPair(period.days, earlier: period.days(comparedBy: comparison))
        if period.isRange { shown.use(try rangeBuyers(periods, daily.aggregates)) }
        let guests = GuestRevenue(options.guestSales(), periods, shown)
        let health = health()
        let missing = health.pulls.missingOrders(thatCouldChange: periods, daily.aggregates)
        func named(_ change: RevenueChange?) -> RevenueChange? {
            guard var change else { return nil }
            change.names = displayNames(of: change.customerIDs, daily.aggregates.rules, for: principal) ?? [:]
            return change
        }
        var overview = Overview(
            daily: shown, record: try alertAggregates(daily, breaks: breaks), period: period, comparison: comparison,
            heldBackRefit: options.heldBackRefit(), sourceAlerts: options.sources()?.alerts(now: options.now()) ?? [],
            change: missing == nil ? named(try revenueChange(daily.aggregates, periods, guests)) : nil)
        if missing == nil { overview.salesChange = named(try salesChange(daily.aggregates, periods, guests)) }
        overview.guests = guests
        let past = try reconstructedPast(shown.sources.keys.sorted().map(shown.source))
        return try readHistory { () throws(DatabaseFailure) in
            try json { json throws(DatabaseFailure) in
                daily.aggregates.metadata.write(to: json)
                past.write(to: json)
                daily.aggregates.writeFilter(omitting: [.valueAtRisk] + daily.omittedOrders + [.alerts], to: json)
                write(ordersKnownUntil: daily.aggregates.ordersKnownUntil, to: json)
                try overview.write(to: json)
                if let missing { json.number("missing_orders", missing) }
                health.problems.write(to: json)
            }
        }
    }

    /// Returns the index of the ladder called `name`. Without a name, it returns the index of the first ladder.
    func ladder(_ name: String?, _ aggregates: CustomerAggregates) throws(Problem) -> Int {
        let names = aggregates.rules.ladders.map(\.source.name)
        guard let name, !name.isEmpty else {
            if names.isEmpty { throw Problem(404, "no ladder is configured") }
            return 0
        }
        guard let index = names.firstIndex(of: name) else {
            throw .invalidParameter("ladder", name, "expected one of \(names.joined(separator: ", "))")
        }
        return index
    }

    func tiers(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let daily = try dailyAggregates(request)
        let aggregates = daily.aggregates
        let period = try period(request, daily)
        let sourced = try comparable(daily, on: period.days, since: period.days.lowerBound - 1)
        let shown = try readHistory { () throws(DatabaseFailure) in try sourced.showing(period) }
        let ladder = try ladder(request.parameters["ladder"], aggregates)
        let tiers = TiersReport(
            daily: shown, period: period, ladder: ladder, atStart: try revenueByRung(on: ladder, in: period.days, shown)
        )
        let past = try reconstructedPast([shown.source(ladder)])
        return try readHistory { () throws(DatabaseFailure) in
            try json { json throws(DatabaseFailure) in
                aggregates.metadata.write(to: json)
                past.write(to: json)
                aggregates.writeFilter(omitting: [], to: json)
                try tiers.write(to: json)
            }
        }
    }

    func revenue(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let daily = try dailyAggregates(request, needsMoves: false)
        let month = try Period(month: nil, firstDay: daily.firstDay, lastWholeDay: daily.aggregates.lastWholeDay)
        let periods = PeriodPair(month.days, earlier: month.days(comparedBy: .previous))
        let change = try revenueChange(daily.aggregates, periods)
        let ofSales = try salesChange(daily.aggregates, periods)
        return json { json in
            daily.aggregates.metadata.write(to: json)
            daily.aggregates.writeFilter(omitting: daily.omittedOrders, to: json)
            json.bool("within_noise", change?.isReal == false)
            json.bool("large_change", change?.isLarge == true)
            json.bool("many_refunds", daily.aggregates.days.hasManyRefunds)
            json.bool("awaits_refunds", daily.aggregates.days.awaitsRefunds(month.days))
            if let ofSales {
                json.object("sales_change") {
                    json.ratio("growth", ofSales.growth)
                    json.bool("within_noise", !ofSales.isReal)
                    json.bool("large_change", ofSales.isLarge)
                }
            }
            RevenueReport(daily: daily).write(to: json)
        }
    }

    func cohorts(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let shop = try aggregatesCache.current()
        let aggregates = try selection(request, of: shop) ?? shop
        return json { json in
            aggregates.metadata.write(to: json)
            aggregates.writeFilter(omitting: [], to: json)
            CohortReport(aggregates: aggregates).write(to: json)
        }
    }

    // MARK: Rules

    private func version() throws(Problem) -> Version { try fitter.shards.activeRules().version }

    func rules() throws(Problem) -> HTTPResponse {
        let aggregates = try aggregatesCache.current()
        let display = try displayFit()
        let report = RulesReport(aggregates: aggregates, version: try version(), tagCounts: shards.tagCounts())
        let history = history
        let versions = try readHistory { () throws(DatabaseFailure) in try history?.store.versions() ?? [] }
        return json { json in
            aggregates.metadata.write(to: json)
            display.write(to: json)
            report.write(versions, refits: shards.changes(among: versions.map(\.name)).refits, to: json)
        }
    }

    func preview(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let active = try fitter.shards.activeRules()
        let draft = try RuleDraft(request.body, of: active.version)
        var (rules, fit): (Ruleset, PreviewFit?) = (try draft.rules(), nil)
        if let state = try? editState(), let new = try newFit(for: (draft.version, rules), state)?.fit {
            // Applying the draft would publish this fit.
            (rules, fit) = (draft.version.ruleset(with: new), PreviewFit(fit: new, isPreviewOnly: true))
        } else if active.version.fit != nil || !active.rules.needsFit {
            // Rules that wait for their first fit are previewed without one. Its moves would drown out the draft's.
            (rules, fit) = try fitted((draft.version, rules))
        }
        var search = WhatIfSearch(rules, isDisconnected: request.isDisconnected)
        let metadata = try search.run(shards)
        return json { json in
            metadata.write(to: json)
            search.write(to: json, includesConditions: true, usesActiveModel: fit?.isPreviewOnly == false)
            fit?.write(to: json)
            json.string("configuration", draft.configuration)
        }
    }

    func whatIf(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let candidate = try candidate(request)
        // `rfmd fit` sends the rules together with the fit that it is about to publish.
        var (rules, fit): (Ruleset, PreviewFit?) = (candidate.rules, nil)
        if rules.fit == nil { (rules, fit) = try fitted(candidate) }
        var search = WhatIfSearch(
            rules, currency: candidate.version.money.currency, isDisconnected: request.isDisconnected)
        let metadata = try search.run(shards)
        let reach = try reach(of: candidate.version.with(rules.fit))
        if request.parameters["as"] == "text" {
            return HTTPResponse(200, (fit.map { $0.text + "\n" } ?? "") + search.text() + (reach?.text ?? ""))
        }
        return json { json in
            metadata.write(to: json)
            search.write(to: json)
            if let reach { json.raw("reach", reach.json) }
            fit?.write(to: json)
        }
    }

    // MARK: Operations

    package func health() -> ShopHealth { options.health().completed(by: options.sources()) }

    func operations() throws(Problem) -> HTTPResponse {
        let followers = shards.status
        let health = health()
        let history = history
        let since = options.now() - CivilTime.millisecondsPerDay
        let (reasons, topics) = try readHistory { () throws(DatabaseFailure) in
            (
                try history?.store.traffic(byDeadLetterReason: true, since: since) ?? [],
                try history?.store.traffic(byDeadLetterReason: false, since: since) ?? []
            )
        }
        return json { json in
            json.string("version", options.version)
            json.timestamp("started", options.startedAt)
            json.measurement(
                "behind_seconds",
                followers.flatMap(\.shards).compactMap(\.lagMilliseconds).max().map { Double($0) / 1_000 })
            json.string("problem", shards.problem)
            health.write(to: json, now: options.now())
            // The group's health covers a sender on another machine, but has none of its figures.
            if let status = options.senderStatus?(), health.group == nil || (try? status.get()) != nil {
                DestinationsReport(status: status).write(to: json)
            } else {
                json.string("delivery", nil)
            }
            for (name, nameKey, traffic) in [("rejected", "reason", reasons), ("outputs", "topic", topics)] {
                json.objects(name, traffic) { entry in
                    json.string(nameKey, entry.name)
                    json.number("last_24h", entry.count)
                    json.timestamp("last", entry.last)
                }
            }
            json.objects("shards", followers.flatMap(\.shards).sorted(by: { $0.index < $1.index })) { shard in
                let daemon = health.shards[shard.index]
                json.number("shard", Int64(shard.index))
                json.string("state", shard.problem == nil ? "following" : "away")
                json.string("reason", shard.problem)
                json.number("customers", Int64(shard.customers))
                json.timestamp("as_of", shard.asOf)
                json.measurement("behind_seconds", shard.lagMilliseconds.map { Double($0) / 1_000 })
                json.measurement("lag_records", daemon?.lagRecords)
                json.measurement("lag_seconds", daemon?.lagSeconds)
                json.measurement("snapshot_seconds", daemon?.snapshotAgeSeconds)
            }
        }
    }
}
