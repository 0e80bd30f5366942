// The backtest results that the monthly report shows: how well the churn warnings and the churn model did.
// `WarningScore` and `RiskAccuracy` define the measures.
import Analysis
import Intake
import Model
import Reporting

package struct WarningAccuracy {
    struct Warning {
        var name: String
        var raised: Int
        var right: Int
        var precision: Double?
        var baseline: Double?
        var earlyRecall: Double?
        /// Whether it was raised often enough for a verdict.
        var isJudged: Bool
        var isEstimate: Bool

        /// Whether it beats chance by less than a tenth, either of the baseline or of what is left above it. A precision
        /// of 56 % is weak against 54 %, but one of 97 % is not weak against 95 %.
        var isWeak: Bool {
            guard isJudged, let precision, let baseline else { return false }
            return precision <= baseline + min(baseline, 1 - baseline) / 10
        }
    }

    /// The days on which the warnings were raised.
    var days: DayRange
    /// The cutoff: the last day of the backtest's training data.
    package var cut: Int64
    /// A warning counts as right if no order follows within this many days.
    package var horizon: Int64
    var isSample: Bool
    var warnings: [Warning]
    /// The early recall of all warnings together.
    var earlyRecall: Double?
    var isMostlyLate: Bool
    /// The model's calibration error among last year's buyers.
    var calibrationError: Double?
    var isModelGuessing: Bool
}

extension WarningAccuracy {
    /// Parses a /v1/backtest response. Returns nil if the backtest evaluated no warnings.
    package init?(backtest body: [UInt8]) {
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        guard let root = body.withUnsafeBytes({ document.read($0) }), let period = root.member("warning_period"),
            period.isObject, let first = CivilTime.day(period.text("from")),
            let last = CivilTime.day(period.text("to")), first <= last, let cut = CivilTime.day(root.text("cut")),
            let horizon = Int64(root.text("horizon")), let rows = root.member("warnings"),
            let combined = root.member("any_warning"), let lastYear = root.member("last_year")
        else { return nil }
        let warnings = rows.children.map { row in
            Warning(
                name: row.text("name"), raised: Int(row.text("raised")) ?? 0, right: Int(row.text("right")) ?? 0,
                precision: row.measure("precision"), baseline: row.measure("baseline"),
                earlyRecall: row.measure("early_recall"),
                isJudged: !row.text("better_than_baseline").isEmpty,
                isEstimate: row.member("estimated")?.element(0) != nil)
        }
        self.init(
            days: first...last, cut: cut, horizon: horizon, isSample: root.measure("sampled_share") ?? 1 < 1,
            warnings: warnings, earlyRecall: combined.measure("early_recall"),
            isMostlyLate: combined.text("mostly_late") == "true",
            calibrationError: lastYear.measure("calibration_error"),
            isModelGuessing: [root, lastYear].contains { $0.text("better_than_guessing") == "false" })
    }
}

extension Intake.Node {
    /// Returns the text of a member, or an empty string if it is null or missing.
    fileprivate func text(_ name: StaticString) -> String {
        guard let member = member(name), !member.isNull else { return "" }
        return String(decoding: member.bytes, as: UTF8.self)
    }

    fileprivate func measure(_ name: StaticString) -> Double? { Double(text(name)) }
}
