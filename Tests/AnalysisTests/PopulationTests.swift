// Tests `Population`, the customers' order histories to which the churn model is fitted. The tests cover viewing it as
// of an earlier day, and sampling a large shop. For rolled-up (old) orders, only the count, the sum and the date range
// are known. A training cut is a past day as of which the model is trained.
import Analysis
import Engine
import Model
import Rules
import TestSupport
import Testing

@Suite struct PopulationTests {
    private let start = SampleOrder.start

    @Test func anEarlierViewMatchesAnEngineStoppedOnThatDay() throws {
        let orders = SampleOrder.shop(customers: 300, days: 900)
        let (now, cut) = (try TestShop(orders, today: start + 900).population, start + 600)
        #expect(now.customers.contains { $0.rolledUp != nil } && now.isKnown(on: cut))
        let (past, stopped) = (now.asOf(cut), try TestShop(orders, today: cut).population)
        #expect(past.customerCount == stopped.customerCount && past.customerCount < now.customerCount)
        #expect(past.customers.map(\.history) == stopped.customers.map(\.history))
        #expect(past.customers.map(\.lastDay) == stopped.customers.map(\.lastDay))
    }

    @Test func purchaseHistoryMatchesWhatTheEngineScores() throws {
        let shop = try TestShop(SampleOrder.shop(customers: 300, days: 900))
        let reader = CustomerReader(shop.engines[0])
        for ordinal in 0..<reader.customerCount {
            let history = try #require(CustomerOrders(ordinal, reader)).history
            let features = reader.features(ordinal)
            let (days, span) = reader.purchases(of: ordinal, features)
            #expect(history == PurchaseHistory(days: days, span: span, spend: Double(features.spendTotal) / 100))
        }
    }

    @Test func aDayAmongRolledUpOrdersIsUnknown() throws {
        let orders = [0, 100, 600, 600].map { SampleOrder("ann", day: start + $0) }
        let population = try TestShop(orders).population
        let ann = try #require(population.customers.first)
        #expect(ann.asOf(start - 1) == nil && !ann.isUnknown(on: start - 1))
        #expect(ann.asOf(start + 99) == nil && ann.isUnknown(on: start + 99) && !population.isKnown(on: start + 99))
        #expect(ann.asOf(start + 100)?.history == PurchaseHistory(days: 2, span: 100, spend: 40))
        #expect(ann.totals(after: start + 599, days: 1) == (2, 4_000))
        #expect(ann.totals(after: start + 598, days: 1) == (0, 0) && ann.totals(after: start + 600, days: 9) == (0, 0))
    }

    @Test func trainingCutsStayWithinTheRetainedOrders() throws {
        let population = try TestShop(SampleOrder.shop(customers: 300, days: 900), today: start + 900).population
        #expect(
            population.trainingCuts(horizon: 90).map { population.today - $0 }
                == Array(stride(from: 90, to: 400, by: 30)))
        // As of an earlier day, the oldest cuts would fall among orders that have since been rolled up.
        let cuts = population.asOf(start + 700).trainingCuts(horizon: 90)
        #expect(cuts.first == start + 610 && cuts.allSatisfy { $0 >= start + 460 }, "\(cuts.map { $0 - start })")
    }

    #if SLOW_TESTS
    @Test func theSampleDoesNotDependOnTheShards() throws {
        let orders = SampleOrder.shop(customers: 2_000, days: 300)
        let samples = try [1, 7].map { shards in
            let shop = try TestShop(orders, shards: shards)
            return Population(shop.engines, rules: shop.rules, sampleSize: 500)
        }
        #expect(samples[0].customers.map(\.days) == samples[1].customers.map(\.days))
        #expect((430...570).contains(samples[0].customers.count) && samples[0].customerCount == 2_000)
        #expect(try TestShop(orders).fit() == TestShop(orders, shards: 7).fit())
    }
    #endif
}
