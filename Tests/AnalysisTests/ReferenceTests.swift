// Compares the fitted churn model with published parameters and with an independent implementation, on public
// purchase data.
import Analysis
import Model
import Rules
import TestSupport
import Testing

#if SLOW_TESTS
@Suite(.enabled(if: SampleOrder.dataFolder != nil, "set RFMD_TEST_DATA to the folder that holds cdnow/ and science/"))
struct ReferenceTests {
    /// The parameters are r, alpha in weeks, a and b, for the 39 weeks up to 1997-09-30.
    @Test(arguments: [("sample", [0.525, 6.183, 0.891, 1.614]), ("master", [0.637, 7.31, 0.807, 1.228])])
    func withoutThePenaltyThePublishedParametersAreReproduced(name: String, published: [Double]) throws {
        let shop = try TestShop(SampleOrder.cdnow(name), today: CivilTime.day(year: 1997, month: 9, day: 30))
        let (r, alpha, a, b) = PurchaseLikelihood(shop.population).maximum(isPenalised: false)
        for (found, expected) in zip([r, alpha / 7, a, b], published) {
            #expect(abs(found - expected) <= (expected < 1 ? 0.0005 : 0.005), "expected \(expected), got \(found)")
        }
    }

    @Test func theReferenceModelIsReproduced() throws {
        let (orders, cut) = (try SampleOrder.cdnow("master"), CivilTime.day(year: 1998, month: 1, day: 1))
        let shop = try TestShop(orders, today: cut)
        #expect(shop.population.trainingCuts(horizon: 90).count == 8)
        let model = try #require(shop.fit(horizon: 90).model)
        let parameters = [model.r, model.alpha, model.a, model.b, model.meanSpend]
        for (found, expected) in zip(parameters, [0.6054, 56.41, 0.6387, 1.176, 36.587]) {
            #expect(abs(found / expected - 1) < 0.001, "expected \(expected), got \(found)")
        }
        for (found, expected) in zip(model.coefficients, [0.583, 0.622, 0.229, -0.521, -0.257]) {
            #expect(abs(found - expected) < 0.01, "expected \(expected), got \(found)")
        }

        let example = PurchaseHistory(days: 5, span: 200, spend: 200)
        let crossing = try #require((0...400).first { model.risk(example, recency: $0) >= 0.5 })
        #expect(abs(model.risk(example, recency: 30) - 0.392) < 0.002 && abs(crossing - 82) <= 1)

        var (churned, stayed): ([Double], [Double]) = ([], [])
        for customer in try TestShop(orders, today: cut + 90).population.customers {
            guard let past = customer.asOf(cut) else { continue }
            let risk = model.risk(past.history, recency: past.recency(on: cut))
            if customer.totals(after: cut, days: 90).orders == 0 { churned.append(risk) } else { stayed.append(risk) }
        }
        #expect(abs(areaUnderCurve(churned, stayed) - 0.8042) < 0.001, "\(areaUnderCurve(churned, stayed))")
    }

    @Test func anniversariesRankYearlyBuyers() throws {
        let (orders, cut) = (try SampleOrder.essec(), CivilTime.day(year: 2015, month: 7, day: 2))
        let population = try TestShop(orders, today: cut).population
        let model = try #require(population.model())
        var (churned, stayed): ([Double], [Double]) = ([], [])
        for customer in try TestShop(orders).population.customers {
            guard let past = customer.asOf(cut), past.recency(on: cut) < 365 else { continue }
            let risk = model.risk(past.history, recency: past.recency(on: cut))
            if customer.totals(after: cut, days: model.horizon).orders == 0 {
                churned.append(risk)
            } else {
                stayed.append(risk)
            }
        }
        #expect(abs(areaUnderCurve(churned, stayed) - 0.75) < 0.01, "\(areaUnderCurve(churned, stayed))")
    }

    @Test func cdnowGetsNoAnniversaries() throws {
        #expect(try TestShop(SampleOrder.cdnow("sample")).fit().model?.hasAnniversaries == false)
    }

    /// Returns the probability that a random value from `higher` exceeds a random value from `lower`. Ties count as
    /// half.
    private func areaUnderCurve(_ higher: [Double], _ lower: [Double]) -> Double {
        let sorted = lower.sorted()
        var (below, upTo, sum) = (0, 0, 0)
        for value in higher.sorted() {
            while below < sorted.count && sorted[below] < value { below += 1 }
            while upTo < sorted.count && sorted[upTo] <= value { upTo += 1 }
            sum += below + upTo
        }
        return Double(sum) / Double(2 * higher.count * lower.count)
    }
}
#endif
