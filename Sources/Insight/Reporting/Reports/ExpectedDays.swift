// Predicts when a shop's history will be long enough for a figure that the overview cannot give yet.
import History
import Model
import Rules

/// Each prediction is a day after today, or nil if waiting is not known to help.
struct ExpectedDays {
    /// A window of a year must fill before it can be compared with the year before.
    private static let maxWait: Int64 = 800

    let daily: DailyAggregates
    let period: Period
    let comparison: Period.Comparison

    private var aggregates: CustomerAggregates { daily.aggregates }

    func comparisonOfOrders() throws(DatabaseFailure) -> Int64? {
        try firstDay { _, compared in compared.lowerBound >= daily.firstRevenueDay }
    }

    func comparisonOfTopRung() throws(DatabaseFailure) -> Int64? {
        guard daily.source(0).log != nil else { return nil }
        let first = try daily.firstCountedDay(on: 0) ?? aggregates.today
        return try firstDay { days, compared throws(DatabaseFailure) in
            guard compared.upperBound >= first, reaches(compared.upperBound, from: days, on: 0) else { return false }
            let end = compared.upperBound
            return try daily.objection(toComparing: end...end, on: 0, among: [.tooEarly]) == nil
        }
    }

    /// The rate stands for the shop if half of the customers were there when the period began. With steady growth, that
    /// takes as many days before the period as it has itself. It also takes a lost customer, who cannot be foreseen.
    func churnRate(_ lost: LostRungs) throws(DatabaseFailure) -> Int64? {
        guard daily.source(lost.index).log != nil else { return nil }
        guard try daily.hasLostCustomers(after: aggregates.today...aggregates.today) else { return nil }
        let first = try daily.firstCountedDay(on: lost.index) ?? aggregates.today
        return try firstDay { days, _ in days.lowerBound > max(first, aggregates.days.opening + days.length - 1) }
    }

    func comparisonOfChurn(_ lost: LostRungs) throws(DatabaseFailure) -> Int64? {
        let tomorrow = aggregates.today + 1
        guard try daily.hasLostCustomers(before: tomorrow...tomorrow) else { return nil }
        return try firstDay { days, compared throws(DatabaseFailure) in
            guard reaches(compared.lowerBound - 1, from: days, on: lost.index) else { return false }
            if compared.lowerBound >= tomorrow { return true }
            return try daily.hasLostCustomers(before: compared)
        }
    }

    /// A shop that lives on files gets no date, because it stores the figure only for the last day of each file.
    func comparisonOfRevenueAtRisk(horizon: Int64) throws(DatabaseFailure) -> Int64? {
        guard aggregates.ordersKnownUntil == nil else { return nil }
        return try firstDay { _, compared throws(DatabaseFailure) in
            if daily.isFilling(window: Int64(YearlySpend.days), on: compared.upperBound) { return false }
            return try daily.revenueAtRisk(min(compared.upperBound, aggregates.today), horizon: horizon) != nil
        }
    }

    /// Returns false if a restatement that ends with `days` will no longer include `day`.
    private func reaches(_ day: Int64, from days: DayRange, on ladder: Int) -> Bool {
        !daily.isRestated(ladder) || days.upperBound - day < Int64(Limits.orderRetentionDays)
    }

    /// Moves the period forward day by day, until its days and those of its comparison satisfy `isKnown`.
    private func firstDay(when isKnown: (DayRange, DayRange) throws(DatabaseFailure) -> Bool) throws(DatabaseFailure)
        -> Int64?
    {
        guard period.isCurrent, daily.history != nil, !aggregates.days.hasArchive, !daily.isSimulated else {
            return nil
        }
        for wait in 0...ExpectedDays.maxWait {
            guard let later = movedPeriod(by: wait) else { return nil }
            if try isKnown(later.days, later.days(comparedBy: comparison)) {
                return wait > 0 ? aggregates.today + wait : nil
            }
        }
        return nil
    }

    /// Returns nil for a period between two fixed dates, and for a calendar period that will be over after `wait` days.
    private func movedPeriod(by wait: Int64) -> Period? {
        let day = aggregates.lastWholeDay + wait
        if case .calendar(let unit) = period.kind {
            let isOver = unit.number(of: aggregates.today + wait) != unit.number(of: period.days.lowerBound)
            return isOver ? nil : Period(unit, lastWholeDay: day)
        }
        if case .days = period.kind { return Period(length: period.days.length, lastWholeDay: day) }
        return nil
    }
}
