// The backtest results that the monthly report shows: how often each churn warning was right.
import Analysis
import Intake
import Model

struct WarningAccuracy {
    struct Warning {
        var name: String
        var raised: Int
        var right: Int
        var isEstimate = false

        var precision: Double { Double(right) / Double(raised) }
    }

    /// The days on which the warnings were raised.
    var days: DayRange
    /// The cutoff: the last day of the backtest's training data.
    var cut: Int64
    /// A warning counts as right if no order follows within this many days.
    var horizon: Int64
    /// The share of all buyers who did not order within the horizon. A warning raised at random is right this often.
    var chance: Double
    var isSample = false
    /// The warnings that were raised at least once.
    var warnings: [Warning]
}

extension WarningAccuracy {
    /// Parses a /v1/backtest response. Returns nil if the backtest evaluated no warnings.
    init?(backtest body: [UInt8]) {
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        guard let root = body.withUnsafeBytes({ document.read($0) }), let period = root.member("warning_period"),
            period.isObject, let first = CivilTime.day(period.text("from")),
            let last = CivilTime.day(period.text("to")), first <= last, let cut = CivilTime.day(root.text("cut")),
            let horizon = Int64(root.text("horizon")), let customers = Double(root.text("customers")), customers > 0,
            let churned = Double(root.text("churned")), let rows = root.member("warnings")
        else { return nil }
        let warnings = rows.children.map { row in
            Warning(
                name: row.text("name"), raised: Int(row.text("raised")) ?? 0, right: Int(row.text("right")) ?? 0,
                isEstimate: row.member("estimated")?.element(0) != nil)
        }
        self.init(
            days: first...last, cut: cut, horizon: horizon, chance: churned / customers,
            isSample: Double(root.text("sampled_share")) ?? 1 < 1, warnings: warnings.filter { $0.raised > 0 })
    }
}

extension Intake.Node {
    /// Returns the text of a string or number member, or an empty string for anything else.
    fileprivate func text(_ name: StaticString) -> String {
        guard let member = member(name), member.isString || member.isNumber else { return "" }
        return String(decoding: member.bytes, as: UTF8.self)
    }
}
