// A small decision tree on recency, orders and spend. Its leaves are ranges that the rule language can state exactly.

/// A customer's recency in days, order count, and spend in minor units. Orders and spend cover the last
/// `Statistic.populationDays` days.
typealias RFM = SIMD3<Int64>

/// The customers whose values are all above `lower` and at most `upper`.
struct Region: Equatable {
    var lower = RFM(repeating: .min)
    var upper = RFM(repeating: .max)
}

/// A regression tree. Each split minimises the squared error of the targets. If the targets are one-hot class vectors,
/// this is equivalent to minimising the Gini impurity.
struct DecisionTree {
    struct Row {
        var values: RFM
        var target: SIMD4<Double>
    }

    struct Leaf {
        var region: Region
        /// The mean target of the leaf's rows.
        var mean: SIMD4<Double>
    }

    var depth: Int
    var minLeafRows: Int
    /// Returns true if two sibling leaves with these means should be merged.
    var shouldMerge: (SIMD4<Double>, SIMD4<Double>) -> Bool = { _, _ in false }

    /// Grows the tree and returns its leaves. `rows` must not be empty.
    func leaves(_ rows: [Row]) -> [Leaf] { leaves(rows, in: Region(), depth: depth) }

    private func leaves(_ rows: [Row], in region: Region, depth: Int) -> [Leaf] {
        let sum = rows.reduce(SIMD4.zero) { $0 + $1.target }
        let whole = [Leaf(region: region, mean: sum / Double(rows.count))]
        guard depth > 0, let (feature, threshold) = bestSplit(rows, sum: sum) else { return whole }
        var (low, high) = (region, region)
        (low.upper[feature], high.lower[feature]) = (threshold, threshold)
        let parts =
            leaves(rows.filter { $0.values[feature] <= threshold }, in: low, depth: depth - 1)
            + leaves(rows.filter { $0.values[feature] > threshold }, in: high, depth: depth - 1)
        return parts.count == 2 && shouldMerge(parts[0].mean, parts[1].mean) ? whole : parts
    }

    private func bestSplit(_ rows: [Row], sum: SIMD4<Double>) -> (feature: Int, threshold: Int64)? {
        func explained(_ sum: SIMD4<Double>, _ count: Int) -> Double { (sum * sum).sum() / Double(count) }
        // Ignore gains that are within rounding error.
        var bestGain = explained(sum, rows.count) * (1 + 1e-9)
        var best: (feature: Int, threshold: Int64)?
        for feature in RFM.zero.indices {
            let sorted = rows.sorted { $0.values[feature] < $1.values[feature] }
            var left = SIMD4<Double>.zero
            for count in 1..<sorted.count {
                left += sorted[count - 1].target
                let (below, above) = (sorted[count - 1].values[feature], sorted[count].values[feature])
                guard below < above, min(count, sorted.count - count) >= minLeafRows else { continue }
                let gain = explained(left, count) + explained(sum - left, sorted.count - count)
                if gain > bestGain { (bestGain, best) = (gain, (feature, DecisionTree.roundest(below..<above))) }
            }
        }
        return best
    }

    /// Returns the number in `range` that has the most trailing zeros. Any number in the range gives the same split.
    static func roundest(_ range: Range<Int64>) -> Int64 {
        let steps = sequence(first: 1) { $0 <= (range.upperBound - 1) / 10 ? $0 * 10 : nil }
        return steps.map { (range.upperBound - 1) / $0 * $0 }.last(where: range.contains) ?? range.lowerBound
    }
}
