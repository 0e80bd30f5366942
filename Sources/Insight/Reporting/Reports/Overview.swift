// The dashboard's overview report. It holds the KPIs, the alerts, and the size of each rung (segment) of each ladder
// (segmentation).
import History
import Rules

package struct Overview {
    let daily: DailyAggregates
    /// What the alerts read. They are about today, whichever period is shown.
    let record: DailyAggregates
    let period: Period
    let comparison: Period.Comparison
    /// The share of customers who would change rung if a newly fitted churn model that is being held back were applied,
    /// or nil if no model is held back.
    var heldBackRefit: Double?
    /// These apply under any filter, because the figures of every selection may lack orders.
    var sourceAlerts: [Alerts.Alert] = []
    package var change: RevenueChange?
    /// The change in sales before refunds, if it takes the place of `change`.
    package var salesChange: RevenueChange?
    package var guests: GuestRevenue?

    package init(
        daily: DailyAggregates, record: DailyAggregates, period: Period, comparison: Period.Comparison,
        heldBackRefit: Double? = nil,
        sourceAlerts: [Alerts.Alert] = []
    ) {
        (self.daily, self.record, self.period, self.comparison) = (daily, record, period, comparison)
        (self.heldBackRefit, self.sourceAlerts) = (heldBackRefit, sourceAlerts)
    }

    /// A KPI and its past values.
    private struct KPI {
        enum Unit: String { case money, count, share }

        var id: String
        var unit: Unit
        var better: String
        /// The day on which a point-in-time value is measured, or nil if the value covers the whole period.
        var at: Int64?
        /// The known values for the period, the comparison period and each point in the series.
        var values: [DayRange: Double]
        var condition: String?
        var link: Link?
        /// Whether the comparison is withheld, because too little is known of the orders before that time.
        var isFilling = false
        /// Whether a value that covers the whole period grows in proportion to its days.
        var isSum = true
        /// The number of customers of whom the value is a share, if they are too few to stand for the shop.
        var smallBase: Int64?
        /// A rung's present members, if they are not as many as `values` has restated for today.
        var members: Double?
        /// The day from which the value, or else its comparison, is expected to be known.
        var expectedOn: Int64?
    }

    private var aggregates: CustomerAggregates { daily.aggregates }

    package func write(to json: JSONWriter) throws(DatabaseFailure) {
        let compared = period.days(comparedBy: comparison)
        var series = period.series
        if case .calendar = period.kind { series.removeAll { $0.upperBound < daily.firstDay && $0 != period.days } }
        period.write(firstDay: daily.firstDay, to: json)
        json.object("comparison") { compared.write(to: json) }
        json.object("since") {
            json.string("orders", dayText(min(daily.firstRevenueDay, aggregates.today)))
            json.string("changes", daily.firstRungCountDay.map(dayText))
        }
        if let change {
            json.object("change") { change.write(digits: aggregates.rules.currencyExponent, to: json) }
        } else {
            json.string("change", nil)
        }
        let digits = aggregates.rules.currencyExponent
        if let salesChange { json.object("sales_change") { salesChange.write(digits: digits, to: json) } }
        json.object("sales") { writeSales(compared, to: json) }
        if let guests {
            json.object("guests") { guests.write(digits: digits, to: json) }
        } else {
            json.string("guests", nil)
        }
        for (key, days) in [("revenue_by_day", period.days), ("revenue_by_day_before", compared)] {
            guard daily.revenue(days) != nil else {
                json.string(key, nil)
                continue
            }
            json.array(key) { for day in days { json.decimal(nil, daily.revenue(day...day) ?? 0, digits: digits) } }
        }
        json.number("risk_horizon_days", aggregates.riskHorizon)
        if 2 * aggregates.oneTimeRevenueAtRisk > aggregates.revenueAtRisk { json.bool("risk_is_mostly_one_time", true) }
        let kpis = try kpis(series, compared)
        json.array("kpis") { for kpi in kpis { write(kpi, compared, series, to: json) } }
        var counts: [(before: HistoryStore.Counts?, atEnd: HistoryStore.Counts?)] = []
        for ladder in aggregates.ladders.indices {
            let day = compared.upperBound
            let before = try withholds(day, on: ladder) ? nil : daily.rungCounts(on: ladder, day)
            counts.append((before, try daily.rungCounts(on: ladder, daily.countingDay(period.days))))
        }
        json.objects("ladders", aggregates.rules.ladders.enumerated()) { index, ladder in
            json.string("name", ladder.source.name)
            json.bool("restated", daily.isRestated(index))
            json.array("rungs") { write(index, counts[index].before, counts[index].atEnd, to: json) }
        }
        json.bool("former_basis", !daily.archivedLadders.isEmpty)
        aggregates.writeNonBuyers(to: json)
        let alerts = try Alerts.heldBackRefit(aggregates.filter == nil ? heldBackRefit : nil) + Alerts(record).alerts
        json.array("alerts") { for alert in sourceAlerts + alerts { alert.write(to: json) } }
    }

    private func writeSales(_ compared: DayRange, to json: JSONWriter) {
        let (orders, digits) = (aggregates.days, aggregates.rules.currencyExponent)
        json.decimal("value", orders.sales(period.days), digits: digits)
        json.decimal("previous", orders.sales(compared), digits: digits)
        json.decimal("refunds", orders.refunds(period.days), digits: digits)
        json.bool("many_refunds", orders.hasManyRefunds)
        json.bool("awaits_refunds", orders.awaitsRefunds(period.days))
        guard orders.awaitsRefunds(period.days) else { return }
        var values: [DayRange: Double] = [:]
        for (key, days) in [("by_day", period.days), ("by_day_before", compared)] {
            guard let sum = orders.sales(days) else { continue }
            values[days] = Double(sum)
            json.array(key) { for day in days { json.decimal(nil, orders.sales(day...day) ?? 0, digits: digits) } }
        }
        let periods = PeriodPair(period.days, earlier: compared)
        guard periods.differsInLength, let (now, before) = periods.likeForLike(values, isSum: true) else { return }
        json.object("like_for_like") {
            json.decimal("value", Int128(now.rounded()), digits: digits)
            json.decimal("previous", Int128(before.rounded()), digits: digits)
        }
    }

    private func withholds(_ day: Int64, on ladder: Int) throws(DatabaseFailure) -> Bool {
        try daily.objection(toComparing: day...day, on: ladder, among: [.restsOnTotals, .tooEarly]) != nil
    }

    private func write(
        _ ladder: Int, _ before: HistoryStore.Counts?, _ atEnd: HistoryStore.Counts?, to json: JSONWriter
    ) {
        let source = aggregates.rules.ladders[ladder].source
        for (index, rung) in source.rungs.enumerated() {
            let totals = aggregates.days.totals(period.days, rung: aggregates.position(of: index, on: ladder))
            json.object {
                json.string("rung", rung.name)
                source.writeRankAndLostFlag(of: index, to: json)
                json.number("customers", Int64(aggregates.ladders[ladder][index].customers))
                json.number("prospects", Int64(aggregates.ladders[ladder][index].prospects))
                json.number("customers_before", before.map { $0[rung.name] ?? 0 })
                json.number("customers_at_end", atEnd.map { $0[rung.name] ?? 0 })
                json.decimal("spend", totals?.revenue, digits: aggregates.rules.currencyExponent)
                json.string("where", aggregates.members(of: rung.name, on: ladder))
            }
        }
    }

    // MARK: The KPIs

    private func kpis(_ series: [DayRange], _ compared: DayRange) throws(DatabaseFailure) -> [KPI] {
        let common = PeriodPair(period.days, earlier: compared).commonDays
        let ranges = series + [compared]
        func values(_ value: (DayRange) throws(DatabaseFailure) -> Double?) throws(DatabaseFailure) -> [DayRange:
            Double]
        {
            var values: [DayRange: Double] = [:]
            for days in ranges { values[days] = try value(days) }
            return values
        }
        let at = daily.countingDay(period.days)
        let expected = ExpectedDays(daily: daily, period: period, comparison: comparison)
        let ordersComparedOn = try expected.comparisonOfOrders()
        let revenue = try values { days in daily.revenue(days).map { Double($0) } }
        var kpis = [
            KPI(
                id: "revenue", unit: .money, better: "up", values: revenue, link: daily.link(orderedIn: period.days),
                expectedOn: ordersComparedOn)
        ]
        if let top = TopRung(aggregates.rules) {
            let best = try values { days throws(DatabaseFailure) in
                try daily.rungCounts(on: 0, daily.countingDay(days)).map { Double($0[top.name] ?? 0) }
            }
            // A rule can only select the customers who are on the rung today.
            let condition = period.isCurrent ? aggregates.members(of: top.name, on: 0) : nil
            let members = Double(aggregates.counts(0)[top.name] ?? 0)
            kpis.append(
                KPI(
                    id: "best", unit: .count, better: "up", at: at, values: best, condition: condition,
                    isFilling: try withholds(compared.upperBound, on: 0),
                    members: period.isCurrent && members != best[period.days] ? members : nil,
                    expectedOn: try expected.comparisonOfTopRung()))
        }
        var repeatRates = try values { days throws(DatabaseFailure) in try daily.repeatRate(days, period.kind) }
        for days in [common.days, common.earlier] { repeatRates[days] = try daily.repeatRate(days, period.kind) }
        kpis.append(
            KPI(
                id: "repeat_rate", unit: .share, better: "up", values: repeatRates,
                link: daily.link(orderedIn: period.days, minOrders: 2), isSum: false, expectedOn: ordersComparedOn))
        if let lost = LostRungs(aggregates.rules) {
            let calendar = try daily.sourceCalendar(lost.index)
            let known = ranges.filter { calendar.moveDays($0, of: period) == $0 }
            var rates = try daily.churnRates(known)
            if rates[period.days] == 0, try !daily.hasLostCustomers(after: period.days) { rates[period.days] = nil }
            let smallBase = try daily.smallChurnBase(period.days)
            let restsOnTotals =
                try daily.objection(toComparing: compared.withEve, on: lost.index, among: [.restsOnTotals]) != nil
            let hasRate = rates[period.days] != nil && smallBase == nil
            let expectedOn = try hasRate ? expected.comparisonOfChurn(lost) : expected.churnRate(lost)
            kpis.append(
                KPI(
                    id: "churn_rate", unit: .share, better: "down", values: rates,
                    link: try known.contains(period.days) ? daily.link(lost.arrivals(in: period.days)) : nil,
                    isFilling: try !daily.hasLostCustomers(before: compared) || restsOnTotals, smallBase: smallBase,
                    expectedOn: expectedOn))
        }
        let atRisk = try values { days throws(DatabaseFailure) in try daily.atRisk(daily.countingDay(days)) }
        kpis.append(KPI(id: "value_at_risk", unit: .money, better: "down", at: at, values: atRisk))
        if let horizon = aggregates.riskHorizon {
            let losses = try values { days throws(DatabaseFailure) in
                try daily.expectedLoss(daily.countingDay(days), horizon: horizon)
            }
            let isFilling = daily.isFilling(window: Int64(YearlySpend.days), on: compared.upperBound)
            kpis.append(
                KPI(id: "expected_loss", unit: .money, better: "down", at: at, values: losses, isFilling: isFilling))
            let ofAll = try values { days throws(DatabaseFailure) in
                try daily.revenueAtRisk(daily.countingDay(days), horizon: horizon)
            }
            kpis.append(
                KPI(
                    id: "revenue_at_risk", unit: .money, better: "down", at: at, values: ofAll, isFilling: isFilling,
                    expectedOn: try expected.comparisonOfRevenueAtRisk(horizon: horizon)))
        }
        return kpis
    }

    /// Returns the two values to compare, if the KPI's own differ in their method or in their number of days.
    private func likeForLike(_ kpi: KPI, _ compared: DayRange) -> (now: Double, before: Double)? {
        if kpi.isFilling { return nil }
        if kpi.members != nil, let now = kpi.values[period.days], let before = kpi.values[compared] {
            return (now, before)
        }
        let periods = PeriodPair(period.days, earlier: compared)
        return periods.differsInLength && kpi.at == nil ? periods.likeForLike(kpi.values, isSum: kpi.isSum) : nil
    }

    private func write(_ kpi: KPI, _ compared: DayRange, _ series: [DayRange], to json: JSONWriter) {
        let digits = kpi.unit == .money ? aggregates.rules.currencyExponent : 0
        func write(_ key: String?, _ value: Double?) {
            if kpi.unit == .share { return json.ratio(key, value) }
            json.decimal(key, value.map { Int128($0.rounded()) }, digits: digits)
        }
        json.object {
            json.string("id", kpi.id)
            json.string("unit", kpi.unit.rawValue)
            json.string("better", kpi.better)
            json.string("at", kpi.at.map(dayText))
            write("value", kpi.members ?? kpi.values[period.days])
            write("previous", kpi.isFilling || kpi.members != nil ? nil : kpi.values[compared])
            if let (now, before) = likeForLike(kpi, compared) {
                json.object("like_for_like") {
                    write("value", now)
                    write("previous", before)
                }
            } else {
                json.string("like_for_like", nil)
            }
            json.string("expected_on", kpi.expectedOn.map(dayText))
            json.string("low_until", nil)
            json.number("small_base", kpi.smallBase)
            json.bool("withheld", kpi.isFilling && kpi.values[compared] != nil)
            json.array("series") { for days in series { write(nil, kpi.values[days]) } }
            json.string("where", kpi.condition)
            json.link(kpi.link)
        }
    }
}
