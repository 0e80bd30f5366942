// HTTP handlers for the reports Overview, Tiers, Revenue and Cohorts. A ladder is a customer segmentation, and a rung is
// one of its segments.
//
// A report reads three kinds of values, which have the same names in every handler:
// - `aggregates` sum up today's customers, or those who match the request's filter.
// - `recorded` adds the past days, as the history has recorded them.
// - `restated` is `recorded` made fit for comparing the report's period with an earlier day. If the rules have changed
//   in between, a ladder's past is replayed under today's rules, so that the change does not look like a trend.
import Analysis
import Codec
import HTTPServer
import History
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    // MARK: The reports

    func overview(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let comparison = try Period.Comparison(parameter: request.parameters["compare"])
        let recorded = try dailyAggregates(request)
        let aggregates = recorded.aggregates
        let period = try period(request, recorded)
        let periods = PeriodPair(period.days, earlier: period.days(comparedBy: comparison))
        let breaks = try readBreaks(aggregates)
        var restated = try restate(recorded, for: period, since: periods.earlier.lowerBound - 1, breaks: breaks)
        if period.isRange { restated.use(try rangeBuyers(periods, aggregates)) }

        let guests = GuestRevenue(options.guestSales(), periods, restated)
        let health = health()
        var overview = Overview(
            daily: restated, record: try alertAggregates(recorded, breaks: breaks), period: period,
            comparison: comparison, heldBackRefit: options.heldBackRefit(),
            sourceAlerts: options.sources()?.alerts(now: options.now()) ?? [])
        overview.guests = guests
        // The overview explains a change in revenue only if it cannot be due to orders that a pull lacks.
        let missingOrders = health.pulls.missingOrders(thatCouldChange: periods, aggregates)
        if missingOrders == nil {
            let rules = aggregates.rules
            overview.change = withNames(try revenueChange(aggregates, periods, guests), rules, for: principal)
            overview.salesChange = withNames(try salesChange(aggregates, periods, guests), rules, for: principal)
        }

        let past = try reconstructedPast(restated.sources.keys.sorted().map(restated.source))
        return try readHistory { () throws(DatabaseFailure) in
            try json { json throws(DatabaseFailure) in
                aggregates.metadata.write(to: json)
                past.write(to: json)
                aggregates.writeFilter(omitting: [.valueAtRisk] + recorded.omittedOrders + [.alerts], to: json)
                write(ordersKnownUntil: aggregates.ordersKnownUntil, to: json)
                try overview.write(to: json)
                if let missingOrders { json.number("missing_orders", missingOrders) }
                health.problems.write(to: json)
            }
        }
    }

    func tiers(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let recorded = try dailyAggregates(request)
        let aggregates = recorded.aggregates
        let period = try period(request, recorded)
        let restated = try restate(recorded, for: period, since: period.days.lowerBound - 1)
        let ladder = try ladder(request.parameters["ladder"], aggregates)
        let revenueByRungAtStart = try revenueByRung(on: ladder, in: period.days, restated)
        let tiers = TiersReport(daily: restated, period: period, ladder: ladder, atStart: revenueByRungAtStart)
        let past = try reconstructedPast([restated.source(ladder)])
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
        let recorded = try dailyAggregates(request, needsMoves: false)
        let aggregates = recorded.aggregates
        let month = try Period(month: nil, firstDay: recorded.firstDay, lastWholeDay: aggregates.lastWholeDay)
        let periods = PeriodPair(month.days, earlier: month.days(comparedBy: .previous))
        let change = try revenueChange(aggregates, periods)
        let changeBeforeRefunds = try salesChange(aggregates, periods)
        return json { json in
            aggregates.metadata.write(to: json)
            aggregates.writeFilter(omitting: recorded.omittedOrders, to: json)
            json.bool("within_noise", change?.isReal == false)
            json.bool("large_change", change?.isLarge == true)
            json.bool("many_refunds", aggregates.days.hasManyRefunds)
            json.bool("awaits_refunds", aggregates.days.awaitsRefunds(month.days))
            if let changeBeforeRefunds {
                json.object("sales_change") {
                    json.ratio("growth", changeBeforeRefunds.growth)
                    json.bool("within_noise", !changeBeforeRefunds.isReal)
                    json.bool("large_change", changeBeforeRefunds.isLarge)
                }
            }
            RevenueReport(daily: recorded).write(to: json)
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

    // MARK: The request's parameters

    /// Returns the aggregates for the customers who match the `where` parameter, or nil if the parameter is absent or
    /// blank.
    private func selection(_ request: HTTPRequest, of shop: CustomerAggregates) throws(Problem) -> CustomerAggregates? {
        let query = CustomerQuery(request.parameters.filter { $0.key == "where" })
        return query.source.condition == nil ? nil : try aggregatesCache.selection(query, opening: shop.days.opening)
    }

    private func period(_ request: HTTPRequest, _ recorded: DailyAggregates) throws(Problem) -> Period {
        try Period(
            parameter: request.parameters["period"], firstDay: recorded.firstDay,
            lastWholeDay: recorded.aggregates.lastWholeDay)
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

    // MARK: The values

    /// Returns the recorded values of the customers whom the request selects. Their past rung changes cost a scan of the
    /// history, which a report that shows none can skip with `needsMoves`.
    func dailyAggregates(_ request: HTTPRequest, needsMoves: Bool = true) throws(Problem) -> DailyAggregates {
        let shop = try aggregatesCache.current()
        var wholeShop = try readHistory { () throws(DatabaseFailure) in try DailyAggregates(shop, history) }
        if case .demo = options.source { wholeShop.isSimulated = true }
        guard let selection = try selection(request, of: shop) else { return wholeShop }
        let moves = needsMoves ? try history(of: selection) : nil
        return try readHistory { () throws(DatabaseFailure) in try wholeShop.filtered(selection, moves) }
    }

    /// Returns the values for a report on `period` that looks back to the end of the day `first`.
    private func restate(_ recorded: DailyAggregates, for period: Period, since first: Int64, breaks: Breaks? = nil)
        throws(Problem) -> DailyAggregates
    {
        let comparable = try comparable(recorded, on: period.days, since: first, breaks: breaks)
        return try readHistory { () throws(DatabaseFailure) in try comparable.showing(period) }
    }

    /// Adds the names of the customers who stand out in the change, as far as the user may see them.
    private func withNames(_ change: RevenueChange?, _ rules: Ruleset, for principal: Principal) -> RevenueChange? {
        guard var change else { return nil }
        change.names = displayNames(of: change.customerIDs, rules, for: principal) ?? [:]
        return change
    }
}
