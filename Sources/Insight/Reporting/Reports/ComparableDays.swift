// Decides whether the tiers of some days can be compared with those of other days. Every report and alert asks here.
import History
import Model
import Rules

/// A reason why a comparison would show something other than what customers did.
package enum ComparisonObjection {
    /// The stored days count other customers than today does, as just after an upgrade.
    case otherBasis
    /// A break lies between the days and the stretch that the report takes its past from.
    case beyondBreak
    /// A window of the ladder was still filling, or the day was reconstructed from far fewer days of orders than today.
    case tooEarly
    /// The restated counts rest on rolled-up totals. A later day's windows may also touch such totals, but it has at
    /// least half of the individual orders behind it.
    case restsOnTotals
    /// A recent break or its grace period lies within the days, or after them. Only the alerts know such breaks.
    case disturbed
    /// The days precede a recent break or have its own moves, which come at once or when its grace period ends.
    case movesOfBreak
}

extension DailyAggregates {
    /// Returns the first of these objections that applies to a ladder's counts at the end of each of `days`. A figure
    /// names those that would falsify it. For example, a count of an early day is true, although its change is not.
    package func objection(toComparing days: DayRange, on ladder: Int, among objections: [ComparisonObjection])
        throws(DatabaseFailure) -> ComparisonObjection?
    {
        let (source, first) = (source(ladder), days.lowerBound)
        for objection in objections {
            let applies: Bool
            switch objection {
            case .otherBasis: applies = try source.log?.countsLikeToday(on: ladder, aggregates.rules) != true
            case .beyondBreak: applies = !source.days.contains(first) || !source.days.contains(days.upperBound)
            case .tooEarly: applies = try hasFewOrders(before: first, source) || isFilling(ladder, on: first)
            case .restsOnTotals:
                let past = try source.restatement?.history.store.reconstruction()
                let halfRetained = aggregates.today - Int64(Limits.orderRetentionDays) / 2
                applies = first <= past?.estimates[.rolledUpOrders] ?? .min && first < halfRetained
            case .disturbed: applies = try meetsBreak(days, on: ladder) { [$0] }
            case .movesOfBreak:
                // A break may be noted a day late, and its span has a day to spare.
                applies = try meetsBreak(days, on: ladder) { span in
                    [span.lowerBound...span.lowerBound, max(span.lowerBound, span.upperBound - 2)...span.upperBound]
                }
            }
            if applies { return objection }
        }
        return nil
    }

    /// Returns the periods whose start and end no break separates from the report's past.
    func unbroken(_ periods: [DayRange], on ladder: Int) throws(DatabaseFailure) -> [DayRange] {
        var found: [DayRange] = []
        for days in periods where try objection(toComparing: days.withEve, on: ladder, among: [.beyondBreak]) == nil {
            found.append(days)
        }
        return found
    }

    /// Returns true if a window of this many days that ends on `day` may lack orders from before the first known one.
    package func isFilling(window: Int64, on day: Int64) -> Bool {
        !isSimulated && day - window + 1 < aggregates.days.opening
    }

    private func isFilling(_ index: Int, on day: Int64) -> Bool {
        let ladder = aggregates.rules.ladders[index]
        let read = ladder.source.rungs.indices.reduce(0) { $0 | (ladder.rule(of: $1)?.windows ?? 0) }
        return aggregates.rules.windows.enumerated().contains { bit, window in
            read >> bit & 1 == 1 && isFilling(window: Int64(window), on: day)
        }
    }

    private func hasFewOrders(before day: Int64, _ source: RungSource) throws(DatabaseFailure) -> Bool {
        guard let past = try source.log?.store.reconstruction(), day <= past.lastDay else { return false }
        let opening = aggregates.days.opening
        return (day - opening + 1) * 4 < min(aggregates.today - opening, 365)
    }

    /// Returns whether a recent break follows `days`, or one of its `parts` overlaps them. In a shop that lives on files,
    /// an import is dated by the orders, and an edit by the clock.
    private func meetsBreak(_ days: DayRange, on ladder: Int, parts: (DayRange) -> [DayRange]) throws(DatabaseFailure)
        -> Bool
    {
        guard let spans = disturbedDays[ladder] else { return false }
        let calendar = try calendar
        let files = calendar.wholeFiles(days)
        let (after, until) = calendar.bounds(of: files)
        let decided = calendar.zone.day(of: min(after + 1, until))...calendar.zone.day(of: until)
        return spans.contains { span in
            let isDatedByOrders = span.lowerBound <= aggregates.today
            return span.lowerBound > (isDatedByOrders ? days : decided).upperBound
                || parts(span).contains { $0.overlaps(files) || $0.overlaps(decided) }
        }
    }
}

extension DayRange {
    /// The period with the day before it, at whose end the period's starting counts are taken.
    var withEve: DayRange { lowerBound - 1...upperBound }
}
