// Proposes a ladder from spend percentiles, K-Means or a decision tree, and writes it in the rule language. A ladder is
// an ordered list of customer segments, called rungs.
import Model
import Rules

/// A ladder with fixed thresholds. Its rungs are in order from best to worst, and their regions do not overlap.
struct ProposedLadder {
    private(set) var rungs: [(name: String, regions: [Region])]
    /// The K-Means model and the cluster index of each rung. Set only for a K-Means proposal.
    private(set) var clusters: (model: KMeans, clusterByRung: [Int])?

    private static let spendIndex = 2

    /// Splits the customers at the 95th, 80th and 50th percentiles of spend. Empty rungs are omitted.
    init(percentilesOf customers: [RFM]) {
        let amounts = customers.map { $0[ProposedLadder.spendIndex] }.sorted()
        var rest = Region()
        rungs = []
        for percent: Int64 in [95, 80, 50] {
            let threshold = amounts.percentile(Decimal(coefficient: percent, scale: 0))
            guard threshold < min(rest.upper[ProposedLadder.spendIndex], amounts[amounts.count - 1]) else { continue }
            var region = rest
            (region.lower[ProposedLadder.spendIndex], rest.upper[ProposedLadder.spendIndex]) = (threshold, threshold)
            rungs.append(("top_\(100 - percent)", [region]))
        }
        rungs.append(("rest", [rest]))
    }

    /// Creates one rung per K-Means cluster. Cluster boundaries are curves, which a rule cannot express, so a decision
    /// tree approximates them with thresholds.
    init(clustersOf customers: [RFM], minorUnits: Double) {
        let model = KMeans(customers, minorUnits: minorUnits)
        let rows = customers.map { customer in
            var row = DecisionTree.Row(values: customer, target: .zero)
            row.target[model.cluster(of: customer)] = 1
            return row
        }
        func majority(_ shares: SIMD4<Double>) -> Int { shares.indices.first { shares[$0] == shares.max() } ?? 0 }
        let tree = DecisionTree(depth: 4, minLeafRows: max(1, rows.count / 200)) { majority($0) == majority($1) }
        let groups = Dictionary(grouping: tree.leaves(rows)) { majority($0.mean) }.sorted { $0.key < $1.key }
        rungs = groups.enumerated().map { ("cluster_\($0 + 1)", $1.value.map(\.region)) }
        clusters = (model, groups.map(\.key))
    }

    /// Grows a tree of at most eight leaves that predicts revenue. Each leaf holds at least 2 % of the customers.
    init(treeOf customers: [RFM], laterRevenue revenue: [Int64]) {
        // Without a cap, a few very large orders would decide all splits.
        let amounts = revenue.filter { $0 > 0 }.sorted()
        let cap = amounts.isEmpty ? 0 : amounts.percentile(Decimal(coefficient: 95, scale: 0))
        let rows = zip(customers, revenue).map {
            DecisionTree.Row(values: $0, target: [Double(min($1, cap)), 0, 0, 0])
        }
        let tree = DecisionTree(depth: 3, minLeafRows: max(Statistic.minCustomers, (rows.count + 49) / 50))
        rungs = tree.leaves(rows).sorted { $0.mean.x > $1.mean.x }.enumerated().map { ("group_\($0 + 1)", [$1.region]) }
    }

    /// Returns a rule for each rung. Each selects the rung's customers by itself, even that of the last rung.
    func rules(currencyExponent: Int) -> [String] {
        rungs.map { $0.regions.map { $0.rule(currencyExponent: currencyExponent) }.joined(separator: " || ") }
    }

    func source(name: String, currencyExponent: Int) -> LadderSource {
        let rungs = rules(currencyExponent: currencyExponent).enumerated().map { index, rule in
            LadderSource.Rung(name: self.rungs[index].name, rule: index == self.rungs.count - 1 ? nil : rule)
        }
        return LadderSource(name: name, rungs: rungs)
    }
}

extension Region {
    /// The expressions for the components of `RFM`.
    static let features = ["recency", "orders(\(Statistic.populationDays)d)", "spend(\(Statistic.populationDays)d)"]

    /// Returns the rule that selects this region. The rule matches only customers who have ordered.
    func rule(currencyExponent: Int) -> String {
        var comparisons: [String] = []
        for (index, feature) in Region.features.enumerated() {
            let text = { Decimal(coefficient: $0, scale: index == 2 ? currencyExponent : 0).text }
            if lower[index] != .min { comparisons.append("\(feature) > \(text(lower[index]))") }
            if upper[index] != .max { comparisons.append("\(feature) <= \(text(upper[index]))") }
        }
        if lower == Region().lower && upper.x == .max { comparisons.insert("orders_total > 0", at: 0) }
        return comparisons.joined(separator: " && ")
    }
}
