// Sums of a quantity, such as orders or revenue, in a period and an earlier one, with what a significance test needs.
// One customer's orders come in bursts and are not independent, so variances are summed over customers.

struct PairedSums: Mergeable {
    /// The quantity in the later period, and in both periods together.
    private(set) var (recent, all) = (0.0, 0.0)
    private var (recentSquared, product, allSquared) = (0.0, 0.0, 0.0)

    var earlier: Double { all - recent }
    /// The later period's share of the quantity.
    var share: Double { all > 0 ? recent / all : 0 }

    mutating func addCustomer(recent: Double, earlier: Double) {
        let all = recent + earlier
        self.recent += recent
        self.all += all
        recentSquared += recent * recent
        product += recent * all
        allSquared += all * all
    }

    mutating func add(_ other: PairedSums) {
        recent += other.recent
        all += other.all
        recentSquared += other.recentSquared
        product += other.product
        allSquared += other.allSquared
    }

    /// Returns the variance of `recent` if it is expected to be `share` of `all`. A very large order raises the variance
    /// as much as the sum, so one customer alone is never significant.
    private func variance(share: Double) -> Double {
        max(0, recentSquared - 2 * share * product + share * share * allSquared)
    }

    /// Returns whether the later period's quantity lies outside the expected shares by more than the fraction `change`.
    func differs(from expected: ClosedRange<Double>, by change: Double) -> Bool {
        recent * (1 - expected.lowerBound) < (1 - change) * earlier * expected.lowerBound
            || recent * (1 - expected.upperBound) > (1 + change) * earlier * expected.upperBound
    }

    /// Returns by how many standard errors the later period's share lies above the expected range, or below it if negative.
    func score(against expected: ClosedRange<Double>) -> Double {
        let nearest = min(max(share, expected.lowerBound), expected.upperBound)
        return (recent - nearest * all) / max(1, variance(share: nearest)).squareRoot()
    }

    /// Returns by how many standard errors this part of `whole` rose against the rest of it, or fell if negative.
    func score(within whole: PairedSums) -> Double {
        let (share, weight) = (whole.share, all / max(1, whole.all))
        let total = max(whole.variance(share: share), whole.all * share * (1 - share))
        // A part with few recent orders also appears to vary little, so its share of the whole's variance is a floor.
        let own = max(variance(share: share), weight * total)
        let rest = max(total - variance(share: share), (1 - weight) * total)
        return (recent - share * all) / max(1, (1 - weight) * (1 - weight) * own + weight * weight * rest).squareRoot()
    }
}
