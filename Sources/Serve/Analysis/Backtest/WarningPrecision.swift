// Measures the precision of each churn warning in a backtest. A warning was correct if the customer did not order
// within the horizon, a fixed number of days after it was raised.
import Codec
import Engine
import Model
import Rules

package struct WarningPrecision: Sendable, Equatable {
    package struct Warning: Sendable, Equatable {
        package var name: String
        package var raised = 0
        package var correct = 0
        package var gaps: [ShopHistory.Gap]

        package var precision: Double? { raised == 0 ? nil : Double(correct) / Double(raised) }
    }

    /// The period in which raised warnings are counted. Every day in it is followed by a full horizon of data.
    package let days: ClosedRange<Int64>
    /// The churn model and statistics that the engine used. They were fitted on the day before `days` starts. That day
    /// is never later than the cut, which is the last day of the backtest's training period.
    package let fit: Fit
    package private(set) var warnings: [Warning]

    /// The candidate period lengths in days, in order of preference.
    private static let periods: [Int64] = [90, 60, 30, 14, 7]
    /// The minimum number of checkable days required for the period to start right after the cut.
    private static let minDaysAfterCut: Int64 = 30

    /// Returns nil if no warnings are configured, or if there is no day on which a raised warning can be checked.
    init?(_ history: ShopHistory, _ split: TimeSplit, fitAtCut: Fit) {
        guard !history.version.warnings.isEmpty,
            let days = WarningPrecision.period(history, split, needsModel: fitAtCut.model != nil)
        else { return nil }
        let start = days.lowerBound - 1
        self.days = days
        fit = start == split.cut ? fitAtCut : history.fit(on: start, horizon: split.horizon)
        let rules = history.version.ruleset(with: fit)
        warnings = rules.warnings.map {
            Warning(name: $0.source.name, gaps: history.gaps(on: start, rules.inputs(of: $0)))
        }

        let playback = Playback(history, rules: rules, until: start)
        let reader = playback.reader()
        var raises: [(warning: Int, ordinal: Int, at: Int64)] = []
        playback.onEffect = { effect in
            // A customer who has never ordered cannot churn.
            guard effect.kind == .warningRaised, effect.recency != nil,
                let warning = rules.warnings.firstIndex(where: { $0.source.name.utf8.elementsEqual(effect.name) }),
                let ordinal = reader.ordinal(of: effect.customer)
            else { return }
            raises.append((warning, ordinal, effect.decidedAt))
        }
        playback.advance(to: days.upperBound)
        playback.onEffect = nil
        playback.advance(to: days.upperBound + split.horizon)
        for raise in raises {
            warnings[raise.warning].raised += 1
            // A warning that is caused by the passing of time is raised at midnight, so even an order later the same
            // day proves the warning wrong.
            let end = rules.zone.end(of: rules.zone.day(of: raise.at) + split.horizon)
            let hasReturned = reader.orders(of: raise.ordinal).contains {
                !$0.isRefunded && $0.at > raise.at && $0.at <= end
            }
            if !hasReturned { warnings[raise.warning].correct += 1 }
        }
    }

    /// Returns the days on which raised warnings are counted. The period starts right after the cut if enough days can
    /// be checked from there. Otherwise, as with the default cut, it ends on the last day that still has a full horizon
    /// after it. The period's length is then the longest of `periods` that leaves enough earlier data to fit a model.
    private static func period(_ history: ShopHistory, _ split: TimeSplit, needsModel: Bool) -> ClosedRange<Int64>? {
        let last = split.lastDay - split.horizon
        // Orders from the period's first day must still be in the engine when the last horizon ends.
        let longest = min(periods[0], Int64(Limits.orderRetentionDays) - 2 - split.horizon)
        if last - split.cut >= minDaysAfterCut { return split.cut + 1...min(last, split.cut + longest) }
        let starts = periods.map { min(split.cut, last - min($0, longest)) }
            .filter { $0 >= split.firstDay && history.isKnown(on: $0) }
        let fitted = needsModel ? starts.first { history.population(on: $0).missingModelReason == nil } : nil
        return (fitted ?? starts.first).map { $0 + 1...last }
    }
}
