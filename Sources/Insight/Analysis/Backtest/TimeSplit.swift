// Splits a shop's history for a backtest. The model learns from the days up to the cut, and its predictions are checked
// against the period that follows, called the horizon.
import Model

package struct TimeSplit: Sendable, Equatable {
    /// The last day of the training period.
    package let cut: Int64
    /// The length of the test period after the cut, in days.
    package let horizon: Int64
    /// The date range of the shop's orders.
    package let firstDay: Int64
    package let lastDay: Int64

    /// Creates a split, using defaults for nil arguments. The default horizon is the one that would be derived from the
    /// gaps between orders if the churn model were fitted at the cut. The default cut is the latest day that leaves a
    /// full horizon. If the history is too short, that day falls before `firstDay`.
    package init(_ history: ShopHistory, cut givenCut: Int64?, horizon: Int64?) throws(TextFailure) {
        guard let lastDay = history.lastDay else { throw TextFailure(text: "there are no orders to train on") }
        let all = history.population(on: lastDay)
        // The sample drops events that are long after the cut. If that leaves no customers, the date of the first order
        // is unknown, so the message cannot include it.
        if let givenCut, all.customerCount == 0, givenCut < lastDay {
            throw TextFailure(
                text:
                    "the cut \(CivilTime.text(day: givenCut)) is long before the first order: choose a later cut, or omit --cut. The order history ends on \(CivilTime.text(day: lastDay))"
            )
        }
        (firstDay, self.lastDay) = (all.firstDay, lastDay)
        var latestCut: Int64 { lastDay - (horizon ?? TimeSplit.derivedHorizon(history, all)) }
        let cut = givenCut ?? latestCut
        let days = horizon ?? history.population(on: cut).defaultHorizon
        (self.cut, self.horizon) = (cut, days)
        if givenCut != nil && (cut < firstDay || cut + days > lastDay) {
            // A derived horizon would change with the cut, so the suggested cuts assume the horizon stated in the
            // message.
            let lastCut = cut < firstDay ? latestCut : lastDay - days
            let condition = horizon == nil && cut >= firstDay ? " with a horizon of \(days)d" : ""
            let problem =
                cut < firstDay
                ? "is before the first order on \(CivilTime.text(day: firstDay))"
                : "leaves \(max(0, lastDay - cut)) of the horizon's \(days.counted("day")), because the order history ends on \(CivilTime.text(day: lastDay))"
            let advice =
                lastCut < firstDay
                ? "the orders cover only \(max(0, lastDay - firstDay).counted("day")), so choose a shorter horizon"
                : "choose a cut from \(CivilTime.text(day: firstDay)) to \(CivilTime.text(day: lastCut))\(condition)"
                    + (cut < firstDay || cut >= lastDay ? "" : ", or a horizon of at most \(lastDay - cut)d")
            throw TextFailure(text: "the cut \(CivilTime.text(day: cut)) \(problem): \(advice)")
        }
        if !history.isKnown(on: cut) {
            let firstKnownDay = (cut...lastDay - days).first(where: history.isKnown)
            let advice = firstKnownDay.map { "a cut from \(CivilTime.text(day: $0)) onwards" } ?? "a shorter horizon"
            throw TextFailure(
                text:
                    "the state has rolled up the orders around \(CivilTime.text(day: cut)): use event files, or choose \(advice)"
            )
        }
    }

    /// Returns the default horizon in days. The horizon and the default cut depend on each other, so this tries whole
    /// weeks, shortest first. For each length, it places the cut that many days before the end, and accepts the length
    /// if it covers the horizon derived at that cut.
    private static func derivedHorizon(_ history: ShopHistory, _ all: Population) -> Int64 {
        let range = Population.derivedHorizons
        // `asOf` is fast but includes later refunds, so its result is confirmed with the exact population.
        return stride(from: range.lowerBound, to: range.upperBound, by: 7).first { days in
            all.asOf(all.today - days).defaultHorizon <= days
                && history.population(on: all.today - days).defaultHorizon <= days
        } ?? range.upperBound
    }
}

extension CivilTime {
    /// Formats a day number (days since 1970) as a date such as 2026-11-23.
    package static func text(day: Int64) -> String { String(text(day * millisecondsPerDay).prefix(10)) }

    /// Parses a date such as 2026-11-23 into days since 1970.
    package static func day(_ date: String) -> Int64? {
        guard date.utf8.count == 10, let time = parse(date + "T00:00:00Z"),
            (Limits.earliestTime..<Limits.latestTime).contains(time)
        else { return nil }
        return floorDivide(time, millisecondsPerDay)
    }

    package static let expectedDate = "expected a date such as 2026-11-23"
}
