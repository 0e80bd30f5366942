// Tests holds. An unpaid, cancelled or fully refunded order shows that the customer is still active, so it postpones
// their warnings and their downgrades to a lower rung (segment). A hold is the time for which they are postponed. Also
// tests how a refund affects `idle`, the time since the customer was last active.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct HoldTests {
    private static let day = CivilTime.millisecondsPerDay

    private func rules(hold: Int64 = 30, grace: Int64 = 0, readsSignsOfLife: Bool = true) throws -> Ruleset {
        var tier = LadderSource(
            "tier", ["gold": "spend(60d) >= 500", "active": "recency < 30", "lost": nil], grace: grace)
        tier.hold = hold * HoldTests.day
        let warning = WarningSource(name: "late", severity: .low, rule: "recency >= 20", hold: tier.hold)
        return try Ruleset(
            ladders: [tier], warnings: [warning], zone: .utc, currencyExponent: 2,
            halfLives: [7 * HoldTests.day, 28 * HoldTests.day], readsSignsOfLife: readsSignsOfLife)
    }

    /// Returns an engine with a customer who ordered on day 0.
    private func engine(_ rules: Ruleset, amount: Int64 = 50) throws -> Engine {
        let engine = Engine(rules: rules, hashKey: 1)
        try engine.buy(amount, on: 0)
        return engine
    }

    /// Applies an event without an amount, such as an unpaid order or a full refund. Returns the changes up to that
    /// day.
    @discardableResult
    private func apply(_ kind: EngineInput.Kind, _ order: String, on day: Int64, to engine: Engine) throws -> [String] {
        Event(kind: kind, customer: "c", id: "e", order: order, occurredAt: time(ofDay: day)).apply(to: engine)
        return try engine.advance(to: day)
    }

    @Test func anUnpaidOrderPostponesWarningsAndDowngrades() throws {
        let engine = try engine(try rules())
        #expect(try apply(.pendingOrder, "p", on: 19, to: engine) == [])
        #expect(try engine.advance(to: 35) == [])
        let reader = CustomerReader(engine)
        #expect(reader.placement(of: 0, on: 0, from: 1, reader.features(0)).heldUntil == time(ofDay: 49))
        #expect(reader.holdEnd(of: 0, warning: 0, reader.features(0)) == time(ofDay: 49))
        #expect(reader.nextRungChange(of: 0, on: 0, before: .max)?.at == time(ofDay: 49))
        let expected = ["day 49, deadline: tier active -> lost", "day 49, deadline: raised late low"]
        #expect(try engine.isolatedCopy(0).advance(to: 200) == expected, "the order must survive a snapshot")
        #expect(try engine.advance(to: 200) == expected)
    }

    @Test func anUnpaidOrderKeepsASpendBasedRungUntilItIsCancelled() throws {
        let engine = try engine(try rules(), amount: 500)
        try apply(.pendingOrder, "p", on: 55, to: engine)
        #expect(try engine.advance(to: 64) == [])
        Event(
            kind: .order, customer: "c", id: "x", order: "p", occurredAt: time(ofDay: 55), amount: 0,
            orderState: OrderState(isVoided: true)
        ).apply(to: engine, at: time(ofDay: 65))
        #expect(
            try engine.advance(to: 200) == ["day 65, x: tier gold -> active", "day 85, deadline: tier active -> lost"])
    }

    @Test func anUnpaidOrderNeitherUpgradesNorCreatesACustomer() throws {
        let empty = Engine(rules: try rules(), hashKey: 1)
        try apply(.pendingOrder, "p", on: 1, to: empty)
        #expect(empty.customerCount == 0 && empty.clock == nil)

        let engine = try engine(try rules())
        try engine.advance(to: 40)
        #expect(try apply(.pendingOrder, "p", on: 41, to: engine) == [])
        #expect(try engine.advance(to: 200) == [])
    }

    @Test func anOlderUnpaidOrderDoesNotShortenTheHold() throws {
        let engine = try engine(try rules())
        try apply(.pendingOrder, "new", on: 19, to: engine)
        try apply(.pendingOrder, "old", on: 5, to: engine)
        #expect(try engine.advance(to: 48) == [])
    }

    @Test func aRefundReducesSpendAtOnceButAffectsRecencyOnlyAfterTheHold() throws {
        let engine = try engine(try rules())
        try engine.buy(500, on: 100)
        #expect(try apply(.refund, "o100", on: 102, to: engine) == ["day 102, e: tier gold -> active"])
        #expect(
            try engine.advance(to: 200) == [
                "day 130, deadline: tier active -> lost", "day 130, deadline: raised late low",
            ])
    }

    @Test func aHoldWithdrawsAPendingDowngrade() throws {
        let engine = try engine(try rules(grace: 10))
        #expect(try engine.advance(to: 31).last == "day 30, deadline: pending tier active -> lost")
        #expect(try apply(.pendingOrder, "p", on: 35, to: engine) == ["day 35, e: withdrawn tier active"])
        #expect(
            try engine.advance(to: 200) == [
                "day 65, deadline: pending tier active -> lost", "day 75, deadline: tier active -> lost",
            ])
    }

    @Test func removingTheHoldFromTheRulesEndsItAndDropsTheOrder() throws {
        let engine = try engine(try rules())
        try apply(.pendingOrder, "p", on: 19, to: engine)
        #expect(
            try engine.install(try rules(hold: 0), on: 35) == [
                "day 35, version: tier active -> lost", "day 35, version: raised late low",
            ])
        #expect(engine.table.row(0).pointee.entryCount == 2, "expected only the order and the warning")
    }

    @Test func idleCountsFromAFirstOrderEvenIfItsRefundArrivedEarlier() throws {
        let engine = Engine(rules: try rules(), hashKey: 1)
        try apply(.refund, "o0", on: 100, to: engine)
        try engine.buy(50, on: 0)
        #expect(CustomerReader(engine).features(0).lastEvent == time(ofDay: 0))
    }

    @Test func thePresetDoesNotHoldBackAFirstOrder() throws {
        let engine = Engine(rules: try Ruleset(Presets.fourTierLadders), hashKey: 1)
        try apply(.click, "", on: 0, to: engine)
        try apply(.pendingOrder, "p", on: 2, to: engine)
        Event(kind: .purchase, customer: "c", id: "o", occurredAt: time(ofDay: 1), amount: 100).apply(to: engine)
        #expect(try engine.advance(to: 3) == ["day 2, o: lifecycle prospect -> new"])
    }

    @Test(arguments: [true, false])
    func aRefundResetsIdleOnlyUnderTheRulesOfEarlierReleases(readsSignsOfLife: Bool) throws {
        let engine = try engine(try rules(readsSignsOfLife: readsSignsOfLife))
        try apply(.refund, "o0", on: 100, to: engine)
        #expect(CustomerReader(engine).features(0).lastEvent == time(ofDay: readsSignsOfLife ? 0 : 100))
    }
}
