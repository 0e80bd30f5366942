// Chooses the period in which a backtest checks the churn warnings, and holds their scores.
import Codec
import Model
import Rules

package struct WarningBacktest: Sendable, Equatable {
    package struct Warning: Sendable, Equatable {
        package var name: String
        package var score: WarningScore
        package var gaps: [ShopHistory.Gap]
    }

    /// The period in which raised warnings are counted. Every day in it is followed by a full horizon of data.
    package let days: ClosedRange<Int64>
    /// The churn model and statistics that the engine used. They were fitted on the day before `days` starts. That day
    /// is never later than the cut, which is the last day of the backtest's training period.
    package let fit: Fit
    package let warnings: [Warning]
    /// The score of all warnings together.
    package let combined: WarningScore
    /// The number of customers who left, on whom the recall is measured (see `WarningReplay.Leaver`).
    package let leavers: Int
    private let repeatLeavers: Int
    private let regularLeavers: Int

    /// True if most of the spend of the repeat buyers who left went without a warning. One-time buyers do not count,
    /// because most rules leave them out on purpose.
    package var missesMost: Bool { repeatLeavers >= WarningScore.minCases && combined.repeatBuyerRecall ?? 1 < 0.5 }
    /// True of rules that miss most regular customers who leave, or fire only once they are all but lost. On real
    /// shops, such rules are early for about a sixth of the spend, and the preset `adaptive` for two fifths or more.
    package var isMostlyLate: Bool { regularLeavers >= WarningScore.minCases && combined.earlyRecall ?? 1 < 1.0 / 3 }

    /// The candidate period lengths in days, in order of preference.
    private static let periods: [Int64] = [90, 60, 30, 14, 7]
    /// The minimum number of checkable days required for the period to start right after the cut.
    private static let minDaysAfterCut: Int64 = 30

    /// Returns nil if no warnings are configured, or if there is no day on which a raised warning can be checked.
    init?(_ history: ShopHistory, _ split: TimeSplit, fitAtCut: Fit) {
        guard !history.version.warnings.isEmpty,
            let days = WarningBacktest.period(history, split, needsModel: fitAtCut.model != nil)
        else { return nil }
        let start = days.lowerBound - 1
        self.days = days
        fit = start == split.cut ? fitAtCut : history.fit(on: start, horizon: split.horizon)
        let rules = history.version.ruleset(with: fit)
        let replay = WarningReplay(history, split, rules: rules, days: days)
        warnings = rules.warnings.enumerated().map { index, warning in
            Warning(
                name: warning.source.name, score: WarningScore(replay, warning: index),
                gaps: history.gaps(on: start, rules.inputs(of: warning)))
        }
        combined = WarningScore(replay, warning: nil)
        leavers = replay.leavers.count
        repeatLeavers = replay.leavers.count(where: \.isRepeatBuyer)
        regularLeavers = replay.leavers.count { $0.earlyWarnings != nil }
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
