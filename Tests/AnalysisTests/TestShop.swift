// Engines preloaded with a shop's orders, for the tests that fit the churn model and the statistics.
import Analysis
import Engine
import Model
import Rules
import ShopSupport
import TestSupport

struct TestShop {
    let rules: Ruleset
    let engines: [Engine]

    /// Applies the orders up to the end of `today`, which defaults to the day of the last order.
    init(_ orders: [SampleOrder], today: Int64? = nil, shards: Int = 1, rules: Ruleset? = nil) throws {
        let rules = try rules ?? TestShop.rules()
        let today = today ?? orders.last?.day ?? 0
        self.rules = rules
        engines = (0..<shards).map { _ in Engine(rules: rules, hashKey: 1) }
        for (index, order) in orders.enumerated() where order.day <= today {
            let engine = engines[Int(Digest(of: Array(order.customer.utf8)).low % UInt64(shards))]
            engine.send(.purchase, order.customer, id: "e\(index)", at: order.time, amount: order.cents)
        }
        for engine in engines { engine.settle(at: (today + 1) * CivilTime.millisecondsPerDay - 1) }
    }

    /// Returns rules with one warning for each condition.
    static func rules(_ conditions: [String] = [], ladders: [LadderSource] = [], fit: Fit? = nil) throws -> Ruleset {
        try Ruleset(
            ladders: ladders,
            warnings: conditions.enumerated().map { WarningSource(name: "w\($0)", severity: .low, rule: $1) },
            zone: .utc, currencyExponent: 2, halfLives: [7 * 86_400_000, 28 * 86_400_000], fit: fit)
    }

    var population: Population { Population(engines, rules: rules) }

    func fit(horizon: Int64? = nil) -> Fit { Fit(engines, rules: rules, currency: "USD", horizon: horizon) }
}
