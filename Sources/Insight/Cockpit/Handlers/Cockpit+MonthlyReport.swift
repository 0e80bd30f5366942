// Handles GET /v1/report, which responds with the monthly report as an HTML download.
import HTTPServer
import History
import Model
import MonthlyReporting
import Reporting
import Rules

extension Cockpit {
    func monthlyReport(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let language = try ReportWording.Language(parameter: request.parameters["lang"])
        if let format = request.parameters["as"], format != "text" {
            throw .invalidParameter("as", format, "expected text")
        }
        let daily = try dailyAggregates(request)
        let (aggregates, isWhole) = (daily.aggregates, daily.aggregates.filter == nil)
        guard aggregates.ordered > 0 else {
            throw Problem(
                422, "there is nothing to report",
                isWhole ? "no order has been counted yet" : "no buyer matches the filter")
        }
        let period = try Period(
            month: request.parameters["month"], firstDay: daily.firstDay, lastWholeDay: aggregates.lastWholeDay)
        let first = period.days(comparedBy: .previous).lowerBound - 1
        let sourced = try comparable(daily, on: period.days, since: first, waits: true)
        let past = try reconstructedPast(sourced.sources.keys.sorted().map(sourced.source))
        let report = try readHistory { () throws(DatabaseFailure) in try MonthlyReport(sourced, period, past) }
        let accuracy = aggregates.rules.warnings.isEmpty || !isWhole ? nil : try warningAccuracy(for: period.days)
        let words = ReportWording(language, rules: aggregates.rules, currency: aggregates.currency)
        let shown = try readHistory { () throws(DatabaseFailure) in try sourced.showing(period) }
        let periods = PeriodPair(period.days, earlier: report.previous)
        let guests = GuestRevenue(options.guestSales(), periods, shown)
        let awaitsRefunds = aggregates.days.awaitsRefunds(period.days)
        var change =
            try awaitsRefunds ? salesChange(aggregates, periods, guests) : revenueChange(aggregates, periods, guests)
        if let ids = change?.customerIDs { change?.names = properNames(of: ids, for: principal) }
        var page = MonthlyReportPage(
            report: report, accuracy: accuracy,
            campaigns: CampaignsSection(isWhole ? try campaigns() : [], in: period.days, aggregates.rules.zone, words),
            findings: isWhole ? try ruleFindings(daily, in: period.days, accuracy) : [], words: words,
            change: change)
        page.guests = guests
        page.shop = options.shopName
        page.cockpitURL = options.publicURL
        page.filterName = CustomerQuery.trimmed(request.parameters["filter_name"])
        for (index, ladder) in report.ladders.enumerated() {
            page.revenueByRung[ladder.source.name] = try revenueByRung(on: index, in: period.days, shown)
        }
        var headers = [
            (name: "Content-Disposition", value: "attachment; filename=\"\(Cockpit.reportFileName(report.name))\"")
        ]
        if report.isProvisional {
            headers.append(
                (Cockpit.caveatHeader, "the cockpit is still loading its data, so the report may be incomplete"))
        }
        if aggregates.ordersKnownUntil != nil, request.parameters["month"] == nil,
            CalendarUnit.month.number(of: period.days.lowerBound) + 1
                < CalendarUnit.month.number(of: aggregates.rules.zone.day(of: options.now()))
        {
            let caveat = "the files end on \(dayText(aggregates.today)), so this is not the report on last month"
            headers.append((Cockpit.caveatHeader, caveat))
        }
        return HTTPResponse(200, page.html, type: "text/html; charset=utf-8", headers: headers)
    }

    /// Returns the report's file name for a month such as `2026-11`.
    package static func reportFileName(_ month: String) -> String { "rfmd-report-\(month).html" }

    /// Returns the findings about the rules, which only a report on all customers has.
    private func ruleFindings(_ daily: DailyAggregates, in days: DayRange, _ accuracy: WarningAccuracy?)
        throws(Problem) -> [RuleFinding]
    {
        let ofRungs = try readHistory { () throws(DatabaseFailure) in try RuleFinding.ofRungs(daily, in: days) }
        let ofFit = RuleFinding.ofFit(
            try fitter.shards.activeRules().rules, today: daily.aggregates.today,
            heldBackShare: options.heldBackRefit())
        return ofRungs + RuleFinding.ofWarnings(accuracy) + ofFit
    }

    /// Returns the accuracy of the churn warnings, as measured by a backtest that replays past orders. If all of the
    /// month's warnings are old enough to be judged, it uses a backtest that starts at the beginning of the month.
    /// Otherwise it uses the backtest that the dashboard shows. Either way it calls the backtest handler, so it shares
    /// that handler's cache and one-run-at-a-time limit.
    private func warningAccuracy(for days: DayRange) throws(Problem) -> WarningAccuracy? {
        func run(_ parameters: [String: String]) throws(Problem) -> WarningAccuracy? {
            do throws(Problem) {
                guard case .whole(let body) = try backtest(HTTPRequest("/v1/backtest", parameters)).body else {
                    return nil
                }
                return WarningAccuracy(backtest: body)
            } catch {
                // The shop's history is too short for this backtest.
                if error.status == 422 { return nil }
                throw error
            }
        }
        guard let latest = try run([:]) else { return nil }
        if days.upperBound > latest.cut { return latest }
        return try run(["cut": dayText(days.lowerBound - 1), "horizon": "\(latest.horizon)d"]) ?? latest
    }
}
