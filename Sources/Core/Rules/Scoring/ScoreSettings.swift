// The settings for converting recency, frequency and monetary value to scores from 1 to 5. Four cut points divide each
// of these three dimensions into five scores. The cut points are either configured or taken from the fit, which holds
// the statistics learned from the shop's customers.

package struct ScoreSettings: Sendable, Equatable {
    package struct Dimension: Sendable, Equatable {
        /// Four cut points in ascending order, in days, orders or minor units. If nil, the fit's quintiles are used.
        package var cuts: [Int64]?
        /// The dimension's weight in `value_score`.
        package var weight: Int64

        package init(cuts: [Int64]? = nil, weight: Int64 = 1) { (self.cuts, self.weight) = (cuts, weight) }
    }

    /// The window over which frequency and monetary value are measured, in days.
    package var window = 365
    package var recency = Dimension()
    package var frequency = Dimension()
    package var monetary = Dimension()

    package init() {}

    package static let windows = 1...400
    package static let weights: ClosedRange<Int64> = 0...1_000

    package var dimensions: [Dimension] { [recency, frequency, monetary] }

    package var isValid: Bool {
        ScoreSettings.windows.contains(window) && dimensions.contains { $0.weight > 0 }
            && dimensions.allSatisfy { dimension in
                ScoreSettings.weights.contains(dimension.weight)
                    && dimension.cuts.map { $0.count == 4 && $0[0] >= 0 && $0 == $0.sorted() } != false
            }
            && recency.cuts?.last ?? 0 < ChurnModel.maxRecency
    }

    /// Returns true if the fit supplies cut points for `score`.
    func hasFittedCuts(_ score: Feature) -> Bool {
        zip([Feature.rScore, .fScore, .mScore], dimensions).contains {
            (score == $0 || score == .valueScore) && $1.cuts == nil
        }
    }

    /// The four percentiles that serve as each dimension's cut points. The list is empty for a dimension with explicit
    /// cut points.
    package var quintiles: [[Statistic]] {
        let values: [(String, ValueType)] = [
            ("recency", .number), ("orders(\(window)d)", .number), ("spend(\(window)d)", .money),
        ]
        return zip(dimensions, values).map { dimension, value in
            dimension.cuts == nil
                ? ["20", "40", "60", "80"].map { Statistic(value.0, percent: $0, type: value.1) } : []
        }
    }
}
