// The `scores` and `fit` sections of the configuration. `scores` defines the RFM scores. `fit` controls how rfmd learns
// a churn model and a set of statistics from the shop's orders. The two together are called a fit.
import Model

package struct ScoringSettings: Sendable {
    package struct Dimension: Sendable {
        /// The four boundaries between the scores, as written. If none are given, the quintiles from the fit are used.
        package var cuts: [Located<String>] = []
        package var weight = 1
    }

    package var location: FileLocation
    /// The period over which frequency and monetary value are measured, in days.
    package var window: Int?
    package var recency = Dimension()
    package var frequency = Dimension()
    package var monetary = Dimension()
}

package struct FitSettings: Sendable {
    /// How many days ahead the churn model predicts. If nil, each fit derives the horizon from the gaps between orders.
    package var horizon: Int?
    /// The age at which a fit is replaced, in milliseconds.
    package var interval: Int64 = 30 * 86_400_000
    /// The largest percentage of customers that a scheduled refit may move to another segment, in any one segmentation.
    package var maxMovedPercent = 20
}

extension SettingsLoader {
    static func scores(_ root: inout Section) -> ScoringSettings? {
        guard var section = root.section("scores") else { return nil }
        func dimension(_ key: String) -> ScoringSettings.Dimension {
            guard var dimension = section.section(key) else { return .init() }
            defer { dimension.finish() }
            let cuts = dimension.items("cuts").compactMap { dimension.text(of: $0, key: dimension.fullKey("cuts")) }
            return .init(cuts: cuts, weight: dimension.integer("weight", in: 0...1_000) ?? 1)
        }
        var scores = ScoringSettings(location: section.location)
        scores.window = section.days("window", in: 1...Limits.orderRetentionDays)
        (scores.recency, scores.frequency) = (dimension("recency"), dimension("frequency"))
        scores.monetary = dimension("monetary")
        section.finish()
        return scores
    }

    static func fit(_ root: inout Section) -> FitSettings {
        var fit = FitSettings()
        guard var section = root.section("fit") else { return fit }
        fit.horizon = section.days("horizon", in: 1...365)
        fit.interval = section.duration("every", in: 86_400_000...86_400_000 * 3_650) ?? fit.interval
        if let text = section.text("max_moved") {
            if text.value.hasSuffix("%"), let percent = Int(text.value.dropLast().filter { $0 != " " }),
                (0...100).contains(percent)
            {
                fit.maxMovedPercent = percent
            } else {
                section.problems.add(at: text, "expected a whole percentage, such as 20%")
            }
        }
        section.finish()
        return fit
    }
}
