// The statistics that a backtest reports: AUC, Brier score, calibration, separation and the adjusted Rand index.

/// The area under the ROC curve: the chance that a customer who churned has a higher score than one who did not. A tie
/// counts as half.
struct AUC {
    /// One value per churned customer: the fraction of retained customers who have a lower score.
    private let churnedShares: [Double]
    /// One value per retained customer: the fraction of churned customers who have a higher score.
    private let retainedShares: [Double]

    /// Returns nil if everyone or nobody churned.
    init?(scores: [Double], churned: [Bool]) {
        let positive = zip(scores, churned).filter(\.1).map(\.0)
        let negative = zip(scores, churned).filter { !$0.1 }.map(\.0)
        if positive.isEmpty || negative.isEmpty { return nil }
        churnedShares = AUC.shares(of: negative, below: positive)
        retainedShares = AUC.shares(of: positive, below: negative).map { 1 - $0 }
    }

    var value: Double { churnedShares.mean }

    /// Returns true if this AUC is significantly higher than `other`, meaning that the difference exceeds 1.96 standard
    /// errors. Both must be computed on the same customers.
    ///
    /// Source: DeLong, DeLong and Clarke-Pearson, "Comparing the areas under two or more correlated receiver operating
    /// characteristic curves", 1988.
    func isSignificantlyAbove(_ other: AUC) -> Bool {
        let differences = [
            zip(churnedShares, other.churnedShares).map(-), zip(retainedShares, other.retainedShares).map(-),
        ]
        if differences.contains(where: { $0.count < 2 }) { return false }
        let variance = differences.reduce(0) { $0 + $1.variance / Double($1.count - 1) }
        return value - other.value > 1.96 * variance.squareRoot()
    }

    /// Returns, for each score, the share of `others` that are lower. Ties count as half.
    private static func shares(of others: [Double], below scores: [Double]) -> [Double] {
        let others = others.sorted()
        var shares = scores
        var (lower, notHigher) = (0, 0)
        for index in scores.indices.sorted(by: { scores[$0] < scores[$1] }) {
            while lower < others.count && others[lower] < scores[index] { lower += 1 }
            while notHigher < others.count && others[notHigher] <= scores[index] { notHigher += 1 }
            shares[index] = Double(lower + notHigher) / Double(2 * others.count)
        }
        return shares
    }
}

/// How closely predicted probabilities match what happened.
package struct Calibration: Sendable, Equatable {
    package struct Bin: Sendable, Equatable {
        package private(set) var customers = 0
        private var (riskSum, churned) = (0.0, 0)

        /// The mean predicted risk, or nil if the bin is empty.
        package var predicted: Double? { customers == 0 ? nil : riskSum / Double(customers) }
        /// The share of customers who churned, or nil if the bin is empty.
        package var observed: Double? { customers == 0 ? nil : Double(churned) / Double(customers) }

        fileprivate var gap: Double { (riskSum - Double(churned)).magnitude }

        fileprivate mutating func add(_ risk: Double, hasChurned: Bool) {
            (customers, riskSum, churned) = (customers + 1, riskSum + risk, churned + (hasChurned ? 1 : 0))
        }
    }

    /// Ten bins of equal width. Each includes its lower bound, and the last also includes 1.
    package private(set) var bins = [Bin](repeating: Bin(), count: 10)
    /// The mean squared error of the risks.
    package let brier: Double
    /// The mean gap between the predicted and observed churn rates across the bins, weighted by bin size.
    package let error: Double

    /// `risks` must not be empty.
    init(risks: [Double], churned: [Bool]) {
        for (risk, hasChurned) in zip(risks, churned) { bins[min(Int(risk * 10), 9)].add(risk, hasChurned: hasChurned) }
        brier = zip(risks, churned).map { $1 ? (1 - $0) * (1 - $0) : $0 * $0 }.mean
        error = bins.reduce(0) { $0 + $1.gap } / Double(risks.count)
    }
}

/// Measures how well a ladder's rungs separate customers by their later revenue. A ladder is a customer segmentation,
/// and its rungs are the segments.
package struct Separation: Sendable, Equatable {
    package struct Rung: Sendable, Equatable {
        package var name: String
        package var customers: Int
        package var customerShare: Double
        /// The rung's share of the later revenue, or nil if there was no revenue at all.
        package var revenueShare: Double?
    }

    /// The rungs from best to worst.
    package let rungs: [Rung]
    /// The Gini coefficient of revenue across the rungs, divided by the Gini coefficient across individual customers.
    /// It is nil if all customers spent the same.
    package let value: Double?

    /// Computes the separation. `rungIndices` holds each customer's index in `names`, and must not be empty.
    init(names: [String], rungIndices: [Int], revenue: [Double]) {
        var groups = names.map { _ in (customers: 0.0, revenue: 0.0) }
        for (rung, amount) in zip(rungIndices, revenue) {
            groups[rung].customers += 1
            groups[rung].revenue += amount
        }
        let total = revenue.reduce(0, +)
        rungs = zip(names, groups).map { name, group in
            Rung(
                name: name, customers: Int(group.customers), customerShare: group.customers / Double(rungIndices.count),
                revenueShare: total > 0 ? group.revenue / total : nil)
        }
        value =
            revenue.min() == revenue.max() ? nil : Separation.gini(groups) / Separation.gini(revenue.map { (1, $0) })
    }

    /// Returns one minus twice the area under the Lorenz curve.
    private static func gini(_ groups: [(customers: Double, revenue: Double)]) -> Double {
        let sorted = groups.filter { $0.customers > 0 }.sorted { $0.revenue / $0.customers < $1.revenue / $1.customers }
        var (customers, revenue, area) = (0.0, 0.0, 0.0)
        for group in sorted {
            area += group.customers * (revenue + group.revenue / 2)
            (customers, revenue) = (customers + group.customers, revenue + group.revenue)
        }
        return max(0, 1 - 2 * area / (customers * revenue))
    }
}

/// Measures the similarity of two groupings of the same customers: 1 if they are identical, and about 0 if they are
/// unrelated. Returns nil if the index is undefined, for example when both groupings put everyone into one group.
func adjustedRandIndex(_ groups: [(Int, Int)]) -> Double? {
    func pairs(by key: ((Int, Int)) -> SIMD2<Int>) -> Double {
        let sizes = Dictionary(groups.map { (key($0), 1) }, uniquingKeysWith: +).values
        return Double(sizes.reduce(0) { $0 + $1 * ($1 - 1) / 2 })
    }
    if groups.count < 2 { return nil }
    let (first, second) = (pairs { [$0.0, 0] }, pairs { [0, $0.1] })
    let (expected, maximum) = (first * second / pairs { _ in .zero }, (first + second) / 2)
    return maximum - expected < 1e-6 ? nil : (pairs { [$0.0, $0.1] } - expected) / (maximum - expected)
}

extension [Double] {
    /// The arithmetic mean. The array must not be empty.
    var mean: Double { reduce(0, +) / Double(count) }
    /// The population variance. The array must not be empty.
    var variance: Double {
        let mean = mean
        return map { ($0 - mean) * ($0 - mean) }.mean
    }
}
