// Checks the backtest statistics and the ladder proposal algorithms on examples that are small enough to work out in
// the comments. A backtest compares past predictions with later orders. A ladder is a segmentation, and its rungs are
// the segments.
import Rules
import Testing

@testable import Analysis

private func isClose(_ value: Double?, _ expected: Double) -> Bool { value.map { abs($0 - expected) < 1e-12 } ?? false }

@Suite struct MeasuresTests {
    @Test func aucCountsTiesAsHalf() {
        // The churned customers have the scores 3, 2 and 1, and the others 2 and 0. Of six pairs, four are ranked
        // correctly and one is a tie.
        let churned = [true, false, true, true, false]
        #expect(isClose(AUC(scores: [3, 2, 2, 1, 0], churned: churned)?.value, 4.5 / 6))
        #expect(AUC(scores: [7, 7, 7, 7, 7], churned: churned)?.value == 0.5)
        #expect(AUC(scores: [1, 2], churned: [true, true]) == nil)
        #expect(AUC(scores: [1, 2], churned: [false, false]) == nil)
    }

    /// Each customer contributes the share of their pairs that a score ranks correctly. Between the perfect score and
    /// the other score, these shares differ by 0 and 1/2, both among the churned customers and among the rest. The AUC
    /// difference is therefore 1/4, and with n copies of each customer its variance is (1/16 + 1/16) / (2n - 1). The
    /// difference is 1.87 standard errors at n = 4, and 2.12 at n = 5.
    @Test(arguments: [(4, false), (5, true)])
    func aHigherAUCMustBeStatisticallySignificant(copies: Int, isClear: Bool) throws {
        func auc(_ scores: [Double]) throws -> AUC {
            let churned = Array(repeatElement([true, true, false, false], count: copies).joined())
            return try #require(AUC(scores: Array(repeatElement(scores, count: copies).joined()), churned: churned))
        }
        let (perfect, other) = (try auc([4, 3, 2, 1]), try auc([4, 2, 3, 1]))
        #expect(perfect.isSignificantlyAbove(other) == isClear)
        #expect(!other.isSignificantlyAbove(perfect) && !perfect.isSignificantlyAbove(perfect))
    }

    @Test func calibrationUsesTenBins() {
        let calibration = Calibration(risks: [0, 0.3, 0.38, 0.9, 1], churned: [false, true, false, true, false])
        #expect(calibration.bins.map(\.customers) == [1, 0, 0, 2, 0, 0, 0, 0, 0, 2])
        #expect(isClose(calibration.bins[3].predicted, 0.34) && calibration.bins[3].observed == 0.5)
        #expect(calibration.bins[1].predicted == nil)
        #expect(isClose(calibration.error, 0.244), "two gaps of 0.16 and two of 0.45, among five customers")
        #expect(isClose(calibration.brier, 0.32888), "the mean of 0, 0.49, 0.1444, 0.01 and 1")
    }

    @Test func separationIsAShareOfTheGiniCoefficient() {
        func separation(_ placed: [Int], _ revenue: [Double] = [0, 0, 10, 30]) -> Separation {
            Separation(names: ["a", "b", "c"], rungIndices: placed, revenue: revenue)
        }
        // Separation is the Gini coefficient of revenue across rungs, divided by the coefficient across individual
        // customers. Across individual customers, the coefficient is 5/8. Across the groups {0, 0} and {10, 30} it is
        // 1/2, and with the last three customers on one rung it is 1/4.
        #expect(isClose(separation([1, 1, 0, 0]).value, 0.8))
        #expect(isClose(separation([0, 2, 2, 2]).value, 0.4))
        #expect(isClose(separation([2, 2, 1, 0]).value, 1))
        #expect(separation([0, 0, 0, 0]).value == 0)
        #expect(separation([0, 1, 1, 0]).rungs.map(\.revenueShare) == [0.75, 0.25, 0])
        #expect(separation([0, 2, 2, 2]).rungs.map(\.customerShare) == [0.25, 0, 0.75])
        #expect(separation([0, 1], [5, 5]).value == nil)
        #expect(separation([0, 1], [0, 0]).rungs[0].revenueShare == nil)
    }

    @Test func adjustedRandIndexIgnoresTheNamesOfGroups() {
        #expect(adjustedRandIndex([(0, 5), (0, 5), (1, 2), (1, 2)]) == 1)
        // Of 15 pairs, 6 are together in the first grouping, 3 in the second and 2 in both: (2 - 1.2) / (4.5 - 1.2).
        #expect(isClose(adjustedRandIndex([(0, 0), (0, 0), (0, 1), (1, 1), (1, 2), (1, 2)]), 8.0 / 33))
        #expect(adjustedRandIndex([(0, 0), (0, 0)]) == nil)
    }

    @Test func kMeansFindsFourPlantedGroups() {
        let groups: [RFM] = [[5, 30, 900_000], [200, 8, 90_000], [10, 1, 9_000], [300, 1, 900]]
        var customers: [RFM] = []
        for (group, count) in zip(groups, [10, 20, 60, 110] as [Int64]) {
            for index in 0..<count { customers.append(group &+ RFM(index % 3, 0, index)) }
        }
        let model = KMeans(customers, minorUnits: 100)
        #expect(groups.map(model.cluster(of:)) == [0, 1, 2, 3])
        #expect(KMeans([RFM](repeating: [1, 1, 1], count: 50), minorUnits: 100).centres.count == 1)
    }

    @Test func kMeansRanksSilentCustomersBelowActiveOnesWhoSpentALittleLess() {
        let groups: [RFM] = [[5, 30, 900_000], [5, 6, 60_000], [300, 6, 90_000], [300, 1, 900]]
        let customers: [RFM] = groups.flatMap { [RFM](repeating: $0, count: 50) }
        let model = KMeans(customers, minorUnits: 100)
        #expect(groups.map(model.cluster(of:)) == [0, 1, 2, 3])
    }

    @Test func theTreeFindsPlantedThresholds() {
        let kinds: [RFM] = [[12, 1, 12_399], [12, 1, 8_150], [47, 1, 12_399], [47, 1, 8_150]]
        let customers = Array(repeatElement(kinds, count: 50).joined())
        let revenue = Array(repeatElement([900, 700, 0, 0] as [Int64], count: 50).joined())
        let rules = ProposedLadder(treeOf: customers, laterRevenue: revenue).source(name: "t", currencyExponent: 2)
            .rungs
        #expect(
            rules.map(\.rule) == [
                "recency <= 40 && spend(365d) > 100.00", "recency <= 40 && spend(365d) <= 100.00", nil,
            ])
    }

    @Test func equalPercentilesDoNotCreateAnEmptyRung() {
        let customers: [RFM] = (0..<100).map { [1, 1, $0 < 90 ? 5 : 9] }
        let rungs = ProposedLadder(percentilesOf: customers).source(name: "p", currencyExponent: 0).rungs
        #expect(rungs.map(\.name) == ["top_20", "rest"] && rungs[0].rule == "spend(365d) > 5")
    }
}
