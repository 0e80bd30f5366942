// Statistics for a randomised experiment whose results are checked every day
// (docs/development/details/campaigns.md#the-method). An arm is a group of customers who get one variant of a campaign,
// and the holdout is the control group.
import Glibc

package enum Experiment {
    /// The mean and sample variance of a per-customer value.
    package struct Moments: Sendable {
        package let count: Double
        package let mean: Double
        package let variance: Double
        fileprivate let buyers: Double
        fileprivate let sumOfSquares: Double

        /// The sums are over the buyers. `cost` is subtracted from the value of every customer.
        package init(count: Int, buyers: Int, sum: Double, sumOfSquares: Double, cost: Double = 0) {
            (self.count, self.buyers, self.sumOfSquares) = (Double(count), Double(buyers), sumOfSquares)
            mean = count > 0 ? sum / self.count - cost : 0
            // Rounding errors can make a zero variance slightly negative.
            variance = count > 1 ? max(0, (sumOfSquares - sum * sum / self.count) / (self.count - 1)) : 0
        }
    }

    /// The significance level: the chance that a confidence interval ever misses the true value, however often the
    /// results are checked.
    package static let alpha = 0.05
    /// The number of buyers from which a group's own variance is trusted. An interval needs that many in both groups
    /// together, to know what a buyer spends, and that many customers in each.
    package static let minBuyers = 10
    /// The number of customers at which the interval is tightest. It must not depend on the data.
    private static let tuningSampleSize = 5_000.0
    private static let sampleRatioAlpha = 0.001
    /// The 80th percentile of the normal distribution. It gives a statistical power of 80%.
    private static let powerQuantile = 0.842
    /// An effect counts as undetectable if detecting it would take more customers than this.
    private static let maxCustomers = 1e9

    /// Returns the half-width of the asymptotic confidence sequence in standard errors. A test that is evaluated only
    /// once would use 1.96.
    package static func width(customers: Double, alpha: Double) -> Double {
        let u = customers * (-2 * log(alpha) + log(1 - 2 * log(alpha))) / tuningSampleSize
        return ((u + 1) / u * log((u + 1) / (alpha * alpha))).squareRoot()
    }

    /// Returns the standard error of the difference between two means, using Welch's variance or the pooled variance,
    /// whichever is larger. Welch's variance alone is not enough: a small holdout often contains no big spenders, which
    /// makes both its mean and its variance too low.
    ///
    /// A group with few buyers looks more certain than it is, and one without any has no variance at all. Its variance
    /// therefore includes the average buyers that it lacks to `minBuyers`. For 0 of n, that allows a conversion of about
    /// 10/n, as Wilson's interval does. `growth` predicts the error for groups that are so many times larger.
    package static func standardError(_ a: Moments, _ b: Moments, growth: Double = 1) -> Double {
        let squarePerBuyer = (a.sumOfSquares + b.sumOfSquares) / max(1, a.buyers + b.buyers)
        func varianceOfMean(_ group: Moments) -> Double {
            let lacking = max(0, Double(minBuyers) / growth - group.buyers)
            return (group.variance + lacking * squarePerBuyer / group.count) / group.count
        }
        let pooled = ((a.count - 1) * a.variance + (b.count - 1) * b.variance) / max(1, a.count + b.count - 2)
        return (max(varianceOfMean(a) + varianceOfMean(b), pooled * (1 / a.count + 1 / b.count)) / growth).squareRoot()
    }

    private static func hasInterval(_ a: Moments, _ b: Moments, growth: Double = 1) -> Bool {
        min(a.buyers + b.buyers, a.count, b.count) * growth >= Double(minBuyers)
    }

    /// Returns the confidence interval for the arm's mean minus the holdout's mean, or nil with too little data.
    package static func interval(arm: Moments, holdout: Moments, alpha: Double) -> ClosedRange<Double>? {
        guard hasInterval(arm, holdout) else { return nil }
        let radius = width(customers: arm.count + holdout.count, alpha: alpha) * standardError(arm, holdout)
        return (arm.mean - holdout.mean - radius)...(arm.mean - holdout.mean + radius)
    }

    /// Returns true if a group's size differs significantly from its planned share.
    package static func hasSampleRatioMismatch(_ groups: [(customers: Int, share: Double)]) -> Bool {
        let total = Double(groups.reduce(0) { $0 + $1.customers })
        guard total > 0, groups.count > 1 else { return false }
        // Divide the significance level among the groups, unless there are only two, in which case both tests are
        // equivalent.
        let k = width(customers: total, alpha: sampleRatioAlpha / Double(groups.count > 2 ? groups.count : 1))
        return groups.contains { group in
            let deviation = (total * group.share * (1 - group.share)).squareRoot()
            return abs(Double(group.customers) - group.share * total) > k * deviation
        }
    }

    /// Returns the factor by which both groups must grow for the observed difference to be detected with 80% power. The
    /// result is nil if the difference is too small ever to be detected. Neither group may be empty.
    static func growthNeeded(arm: Moments, holdout: Moments, alpha: Double) -> Double? {
        let customers = arm.count + holdout.count
        func isDetectable(_ growth: Double) -> Bool {
            guard hasInterval(arm, holdout, growth: growth) else { return false }
            let k = width(customers: customers * growth, alpha: alpha)
            return abs(arm.mean - holdout.mean) > (k + powerQuantile) * standardError(arm, holdout, growth: growth)
        }
        var (low, high) = (1.0, maxCustomers / customers)
        guard isDetectable(high) else { return nil }
        for _ in 0..<40 {
            let middle = (low * high).squareRoot()
            if isDetectable(middle) { high = middle } else { low = middle }
        }
        return high
    }

    /// Returns the smallest relative lift in conversion that can be detected with 80% power at this sample size,
    /// assuming that the results are checked daily. `holdout` is the share of customers in the holdout, and
    /// `conversion` is the share who buy without the campaign. The result is nil if no lift is detectable.
    package static func detectableLift(
        customers: Int, holdout: Double, conversion: Double, alpha: Double = Experiment.alpha
    ) -> Double? {
        guard customers > 0, holdout > 0, holdout < 1, conversion > 0, conversion < 1 else { return nil }
        // Cap the size at `tuningSampleSize`. The confidence sequence slowly widens again above that size, but the many
        // earlier checks make up for it.
        let z = width(customers: min(Double(customers), tuningSampleSize), alpha: alpha) + powerQuantile
        // Solve d² = a·p(1 − p) + b·(p + d)(1 − p − d) for the difference d, where p is the conversion rate.
        let (a, b) = (z * z / (Double(customers) * holdout), z * z / (Double(customers) * (1 - holdout)))
        let (linear, constant) = (b * (1 - 2 * conversion), (a + b) * conversion * (1 - conversion))
        let difference = (linear + (linear * linear + 4 * (1 + b) * constant).squareRoot()) / (2 * (1 + b))
        return conversion + difference <= 1 ? difference / conversion : nil
    }
}
