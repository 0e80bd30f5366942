// Tests that the engine's running customer counts match a full scan of the customers.
import Engine
import Model
import Rules
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct CustomerCountersTests {
    private func rules(_ rungs: [(String, String?)]) throws -> Ruleset {
        try Ruleset(
            ladders: [LadderSource(name: "tier", rungs: rungs.map { .init(name: $0, rule: $1) })], warnings: [],
            zone: .utc,
            currencyExponent: 2, halfLives: [7 * ReferenceCustomer.day, 28 * ReferenceCustomer.day])
    }

    @Test(arguments: 0..<4) func customerCountsSurviveNewRulesAndRestores(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        let versions = [
            try rules([("gold", "orders(90d) >= 2"), ("warm", "recency < 30"), ("plain", nil)]),
            try rules([("warm", "idle < 10d"), ("plain", nil)]),
        ]
        var engine = Engine(rules: versions[0], hashKey: 1)
        var clock: Int64 = 1_772_000_000_000
        for step in 0..<300 {
            let before = engine.rules
            if step > 0 && random.one(in: 20) {
                engine.install(random.pick(versions), limits: StateLimits())
                #expect(engine.customers(on: "tier") == nil)
            }
            clock += random.int64(0...3 * ReferenceCustomer.day)
            _ = EnginePropertyTests.event(step, (0..<20).map { "c\($0)" }, clock, [], &random).apply(
                to: engine, at: clock)
            if random.one(in: 3) { engine = try engine.restored(rules: engine.rules, oldRules: before, limit: 500) }
            engine.finishSlice(advancingTo: clock)

            let reader = CustomerReader(engine)
            let all = 0..<reader.customerCount
            let tiers = Dictionary(all.map { (reader.rung(of: $0, on: 0) ?? "", 1) }, uniquingKeysWith: +)
            try #require(engine.customers(on: "tier")?.filter { $0.value != 0 } == tiers, "step \(step)")
            try #require(engine.pendingDeadlines == all.count { reader.due($0) != nil }, "step \(step)")
        }
    }
}
#endif
