// Tests delayed downgrades on a ladder, which is an ordered list of customer segments called rungs. A margin loosens
// the thresholds of the customer's current rung, and a grace period postpones the move. Also tests which cause the
// final move reports, and whether that move is muted, meaning that it emits no event.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct DowngradeTests {
    /// `lifecycle` and `fallen` depend on the tier, and `mood` depends on the lifecycle. `pace` and `slow` are
    /// independent of the tier, but they change on day 40, which is when the grace periods in these tests end. The
    /// threshold for gold is `meanSpend`, which comes from the fit (the statistics learned from the shop).
    private func rules(meanSpend: Int64 = 100, grace: Int64 = 30) throws -> Ruleset {
        try Ruleset(
            [
                LadderSource("tier", ["gold": "spend_total >= mean(spend_total)", "basic": nil], grace: grace),
                LadderSource("lifecycle", ["vip": "tier == 'gold'", "other": nil]),
                LadderSource("pace", ["fast": "recency < 40", "slow": nil]),
            ], warnings: ["fallen": "tier == 'basic'", "mood": "lifecycle == 'other'", "slow": "pace == 'slow'"],
            fit: .reference(meanSpend: meanSpend))
    }

    /// The changes on day 40 that do not depend on the tier.
    private let unrelated = ["day 40, deadline: pace fast -> slow", "day 40, deadline: raised slow low"]

    /// Returns an engine with a gold customer who spent 120.00 on day 0.
    private func goldEngine() throws -> Engine {
        let engine = Engine(rules: try rules(), hashKey: 1)
        try engine.buy(120, on: 0)
        return engine
    }

    /// Returns all changes on day 40 if the downgrade takes effect with the given cause.
    private func downgrade(cause: String) -> [String] {
        [
            "day 40, \(cause): tier gold -> basic", "day 40, \(cause): lifecycle vip -> other", unrelated[0],
            "day 40, \(cause): raised fallen low", "day 40, \(cause): raised mood low", unrelated[1],
        ]
    }

    /// Applies a partial refund on day 10 that takes the customer below the threshold for gold.
    private func refund(_ engine: Engine, mute: Mute = .none) throws -> [String] {
        Event(
            kind: .refund, customer: "c", id: "r", order: "o0", occurredAt: time(ofDay: 10), amount: 5_000, mute: mute
        ).apply(to: engine)
        return try engine.advance(to: 10)
    }

    @Test func aDowngradeIsAnnouncedAndThenWaits() throws {
        let engine = try goldEngine()
        #expect(try refund(engine) == ["day 10, r: pending tier gold -> basic"])
        let reader = CustomerReader(engine)
        #expect(reader.pendingDowngrade(of: 0, on: 0) == time(ofDay: 40))
        let next = try #require(reader.nextRungChange(of: 0, on: 0, before: .max))
        #expect(next == (time(ofDay: 40), 1))
        #expect(try engine.advance(to: 100) == downgrade(cause: "deadline"))
        #expect(CustomerReader(engine).pendingDowngrade(of: 0, on: 0) == nil)
    }

    @Test(arguments: [Mute.none, .backfill])
    func onlyAnAnnouncedDowngradeIsWithdrawnWithAnEvent(mute: Mute) throws {
        let engine = try goldEngine()
        _ = try refund(engine, mute: mute)
        #expect(try engine.buy(50, on: 39) == (mute == .none ? ["day 39, o39: withdrawn tier gold"] : []))
        #expect(try engine.advance(to: 70) == [])
    }

    /// The point at which the test restores the engine from a snapshot. A sweep is the re-evaluation of all customers
    /// under new rules.
    enum Restore: CaseIterable { case never, duringSweep, duringGrace }

    @Test(arguments: Restore.allCases)
    func aDowngradeStartedByAFitKeepsItsCause(restore: Restore) throws {
        var engine = try goldEngine()
        let (old, new) = (engine.rules, try rules(meanSpend: 150))
        try engine.advance(to: 10)
        engine.install(new, limits: engine.limits)
        if restore == .duringSweep { engine = try engine.restored(rules: new, oldRules: old) }
        #expect(try engine.advance(to: 20) == ["day 10, version: pending tier gold -> basic"])
        if restore == .duringGrace { engine = try engine.restored(rules: new) }
        #expect(try engine.advance(to: 100) == downgrade(cause: "version"))
    }

    @Test(arguments: Restore.allCases)
    func aDowngradeStartedByBackfillStaysMuted(restore: Restore) throws {
        var engine = try goldEngine()
        #expect(try refund(engine, mute: .backfill) == [])
        if restore == .duringGrace { engine = try engine.restored(rules: engine.rules) }
        if restore == .duringSweep {
            let (old, new) = (engine.rules, try rules(meanSpend: 110))
            engine.install(new, limits: engine.limits)
            engine = try engine.restored(rules: new, oldRules: old)
        }
        #expect(try engine.advance(to: 100) == unrelated)
        CustomerReader(engine).withCustomer(0) {
            #expect($0.rungs == ["basic", "other", "slow"] && $0.warnings == ["fallen", "mood", "slow"])
        }
    }

    /// A rebuild recomputes lost state from the inputs, and mutes the events that were already emitted. The pending
    /// downgrade was announced before the rebuild, so the end of the grace period must be emitted too.
    @Test func aDowngradeRepeatedByARebuildIsNotMuted() throws {
        let engine = try goldEngine()
        #expect(try refund(engine, mute: .rebuild) == [])
        #expect(try engine.advance(to: 100) == downgrade(cause: "deadline"))
    }

    @Test func aVersionWithoutTheGracePeriodMovesTheCustomerAtOnce() throws {
        let engine = try goldEngine()
        _ = try refund(engine)
        #expect(
            try engine.install(rules(grace: 0), on: 20).prefix(2) == [
                "day 20, version: tier gold -> basic", "day 20, version: lifecycle vip -> other",
            ])
        #expect(try engine.advance(to: 100) == unrelated)
    }

    @Test(arguments: [false, true])
    func aDroppedDowngradeLeavesNothingBehind(removesLadder: Bool) throws {
        let engine = try goldEngine()
        _ = try refund(engine)
        let interim = try removesLadder ? Ruleset(fit: .reference()) : rules(meanSpend: 50, grace: 0)
        #expect(try engine.install(interim, on: 11) == [])
        try engine.install(rules(meanSpend: 50), on: 12)
        #expect(try engine.install(rules(), on: 13) == ["day 13, version: pending tier gold -> basic"])
        #expect(CustomerReader(engine).pendingDowngrade(of: 0, on: 0) == time(ofDay: 43))
    }

    @Test func aVersionThatRemovesTheRungEndsTheGracePeriod() throws {
        let rules = try ["gold", "silver"].map {
            try Ruleset([LadderSource("tier", [$0: "recency < 10", "basic": nil], grace: 30)])
        }
        let engine = Engine(rules: rules[0], hashKey: 1)
        try engine.buy(1, on: 0)
        #expect(
            try engine.install(rules[1], on: 20) == [
                "day 10, deadline: pending tier gold -> basic", "day 20, version: withdrawn tier basic",
                "day 20, version: tier gold -> basic",
            ])
    }

    /// `lost` is evaluated first but ranked last, so the margin does not protect against it.
    @Test func theGracePeriodStartsAfterTheMarginAndEndsOnTheRungThatThenApplies() throws {
        let ladder = LadderSource(
            "tier", ["lost": "recency >= 45", "gold": "recency < 20", "basic": nil], grace: 30, margin: 1_250)
        let engine = Engine(rules: try Ruleset([ladder]), hashKey: 1)
        try engine.buy(1, on: 0)
        let next = try #require(CustomerReader(engine).nextRungChange(of: 0, on: 0, before: .max))
        #expect(next == (time(ofDay: 55), 0))
        #expect(
            try engine.advance(to: 99) == [
                "day 25, deadline: pending tier gold -> basic", "day 55, deadline: tier gold -> lost",
            ])
        #expect(try engine.buy(1, on: 100) == ["day 100, o100: tier lost -> gold"])
    }
}
