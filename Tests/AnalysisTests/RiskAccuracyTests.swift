// Checks the backtest's verdict on the churn model, and its check of the revenue at risk.
import Testing

@testable import Analysis

@Suite struct RiskAccuracyTests {
    private func customer(risk: Int64, recency: Int64 = 0, spend: Int64 = 0, churned: Bool) -> Backtest.Prediction {
        .init(
            ordinal: 0, risk: risk, recency: recency, purchaseDays: 1, yearlySpend: spend, ranks: [],
            hasChurned: churned)
    }

    /// Recency ranks everybody the wrong way round, as it does among yearly buyers.
    @Test(arguments: [(46, false), (54, false), (70, true)])
    func aModelMustBeatGuessingBeforeItBeatsRecency(percentRight: Int, isUseful: Bool) {
        let accuracy = RiskAccuracy(
            (0..<100).flatMap {
                [
                    customer(risk: $0 < percentRight ? 3 : 1, churned: true),
                    customer(risk: 2, recency: 300, churned: false),
                ]
            })
        #expect(accuracy.riskAUC == Double(percentRight) / 100 && accuracy.recencyAUC == 0)
        #expect(accuracy.isBetterThanGuessing == isUseful && accuracy.isBetterThanRecency == isUseful)
    }

    /// The horizon is a fifth of a year, so 200 and 1,000 are at stake.
    @Test func theRevenueAtRiskIsComparedWithTheSpendOfThoseWhoChurned() {
        let loss = LossCheck(
            [
                customer(risk: 750_000, spend: 1_000, churned: true),
                customer(risk: 100_000, spend: 5_000, churned: false),
            ],
            horizon: 73)
        #expect(loss.expected == 250 && loss.actual == 200)
        #expect(RevenueAtRisk.expected(yearlySpend: 1_000, risk: nil, horizon: nil) == nil)
    }
}
