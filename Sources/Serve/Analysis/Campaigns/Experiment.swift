// Statistics for a randomised experiment whose results are checked every day (docs/campaigns.md#the-method). An arm is
// a group of customers who get one variant of a campaign, and the holdout is the control group.
import Glibc

package enum Experiment {
    /// The mean and sample variance of a per-customer value.
    package struct Moments: Sendable {
        package let count: Double
        package let mean: Double
        package let variance: Double

        package init(count: Int, sum: Double, sumOfSquares: Double) {
            self.count = Double(count)
            mean = count > 0 ? sum / self.count : 0
            // Rounding errors can make a zero variance slightly negative.
            variance = count > 1 ? max(0, (sumOfSquares - sum * mean) / (self.count - 1)) : 0
        }
    }

    /// The significance level: the chance that a confidence interval ever misses the true value, however often the
    /// results are checked.
    package static let alpha = 0.05
    /// The minimum number of buyers per group for a confidence interval. The interval relies on a normal approximation.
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
    package static func standardError(_ a: Moments, _ b: Moments) -> Double {
        let pooled = ((a.count - 1) * a.variance + (b.count - 1) * b.variance) / max(1, a.count + b.count - 2)
        return max(a.variance / a.count + b.variance / b.count, pooled * (1 / a.count + 1 / b.count)).squareRoot()
    }

    /// Returns the confidence interval for the arm's mean minus the holdout's mean. Neither group may be empty.
    package static func interval(arm: Moments, holdout: Moments, alpha: Double) -> ClosedRange<Double> {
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
        let (customers, error) = (arm.count + holdout.count, standardError(arm, holdout))
        func isDetectable(_ growth: Double) -> Bool {
            let k = width(customers: customers * growth, alpha: alpha)
            return abs(arm.mean - holdout.mean) > (k + powerQuantile) * error / growth.squareRoot()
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
