// Tests that the purchase day count stays correct across refunds, snapshots and the roll-up of old orders into totals.
// Purchase days are the distinct days on which a customer ordered. Also tests long windows on an existing state.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct PurchaseDayTests {
    private let day = CivilTime.millisecondsPerDay
    /// With a budget this small, the engine is always low on space and keeps only the orders that its windows need.
    private static let smallBudget = StateLimits(bytes: 100_000)

    /// Returns rules that have a churn model and a longest window of 90 days.
    private func fittedRules(zone: ZoneTable = .utc) throws -> Ruleset {
        var scores = ScoreSettings()
        scores.window = 90
        return try Ruleset(warnings: ["risky": "churn_risk > 0.5"], zone: zone, scores: scores, fit: .reference())
    }

    private func purchaseDays(_ engine: Engine) -> Int64 {
        let reader = CustomerReader(engine)
        return reader.purchases(of: 0, reader.features(0)).days
    }

    #if SLOW_TESTS
    /// The customer has so many orders that the engine caches their sums. The reader never uses that cache.
    @Test(arguments: 0..<4, [StateLimits(), smallBudget])
    func engineAndReaderCountTheDaysOfAHeavyBuyer(seed: Int, limits: StateLimits) throws {
        var random = RandomSource(seed: UInt64(seed))
        let zone = TestZones.all[seed]
        let rules = try fittedRules(zone: zone)
        var engine = Engine(rules: rules, limits: limits, hashKey: 1)
        var now = time(ofDay: -200)
        var orders: [String: Int64] = [:]
        var summarisedSteps = 0
        for step in 0..<700 {
            now += random.one(in: 12) ? random.int64(0...16 * day) : random.int64(0...day / 2)
            let time = random.one(in: 5) ? now - random.int64(0...20 * day) : now
            var event = Event(kind: .purchase, customer: "c", id: "o\(step)", occurredAt: time, amount: 900)
            let earlier = "o\(step - random.int(1...5))"
            if random.one(in: 4), let placedAt = orders[earlier], now - placedAt < 40 * day {
                event.order = earlier
                (event.kind, event.amount) = random.pick(
                    [(.refund, nil), (.order, 700)] as [(EngineInput.Kind, Int64?)])
                orders[earlier] = event.kind == .refund ? nil : time
            } else {
                orders[event.id] = time
            }
            try #require(event.apply(to: engine, at: now) == .accepted)
            if step % 250 == 249 { engine = try engine.restored(rules: rules) }
            try #require(purchaseDays(engine) == Set(orders.values.map(zone.day)).count, "step \(step)")
            let row = engine.table.row(0)
            let risk = engine.store.withUnpackedEntries(row) {
                if engine.store.summary(of: row) != nil { summarisedSteps += 1 }
                return engine.features(0, row, at: now).score(.baseRisk)
            }
            try #require(risk == CustomerReader(engine).score(.baseRisk), "step \(step)")
        }
        #expect(summarisedSteps > 500 && CustomerReader(engine).rolledUp(of: 0)?.orders ?? 0 > 100)
    }
    #endif

    @Test func aDayIsRolledUpWithTheLastOfItsOrders() throws {
        let engine = Engine(rules: try fittedRules(), hashKey: 1)
        for (number, day) in ([0, 0, 20, 40, 300] as [Int64]).enumerated() {
            try engine.buy(1, on: day, id: "o\(number)")
        }
        // Reading an order again keeps it for another 400 days.
        try engine.buy(1, on: 0, id: "o1")
        try engine.buy(1, on: 500)
        #expect(CustomerReader(engine).rolledUp(of: 0).map { [$0.orders, $0.days] } == [3, 2])
        #expect(purchaseDays(engine) == 5)
        try engine.buy(1, on: 750)
        #expect(CustomerReader(engine).rolledUp(of: 0).map { [$0.orders, $0.days] } == [5, 4])
        #expect(purchaseDays(engine) == 6)
    }

    @Test func ordersThatAreRolledUpOnArrivalCountTheirDays() throws {
        let engine = Engine(rules: try fittedRules(), limits: PurchaseDayTests.smallBudget, hashKey: 1)
        try engine.buy(1, on: 300)
        for (number, day) in ([0, 0, 5, 5, 9] as [Int64]).enumerated() {
            let time = time(ofDay: day) + Int64(number)
            Event(kind: .purchase, customer: "c", id: "old\(number)", occurredAt: time, amount: 100).apply(to: engine)
        }
        #expect(CustomerReader(engine).rolledUp(of: 0).map { [$0.orders, $0.days] } == [5, 3])
    }

    /// Returns an engine with three rolled-up orders that were placed on two days. An estimate based on their totals
    /// alone would give three days.
    private func rolledUpEngine(_ rules: Ruleset, predatesPurchaseDays: Bool = false) throws -> Engine {
        let engine = Engine(rules: rules, hashKey: 1, predatesPurchaseDays: predatesPurchaseDays)
        for (number, day) in ([0, 0, 9, 500] as [Int64]).enumerated() { try engine.buy(1, on: day, id: "o\(number)") }
        return engine
    }

    private func snapshot(_ engine: Engine) -> (header: [UInt8], customers: [UInt8]) {
        let (header, customers) = (ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        while engine.continueSnapshot(into: customers, limit: .max) {}
        engine.endSnapshot()
        return (header.array, customers.array)
    }

    private func restore(_ header: [UInt8], _ customers: [UInt8]) throws -> Engine {
        let engine = Engine(rules: try Ruleset(), hashKey: 1)
        try header.withUnsafeBytes { try engine.restoreHeader($0, oldRules: nil) }
        try customers.withUnsafeBytes { try engine.restoreCustomers($0) }
        try engine.finishRestore()
        return engine
    }

    /// The replayed state must equal the snapshot that the earlier release wrote. Otherwise two processes that recover
    /// from different snapshots would compute different risks for the same batch.
    @Test func replayingTheBatchesOfAnEarlierReleaseYieldsTheStateOfItsSnapshot() throws {
        let engine = try rolledUpEngine(Ruleset(), predatesPurchaseDays: true)
        // The earlier release wrote no purchase days section, and did not set the flag that indicates that sections
        // follow.
        var expected = Array(snapshot(try rolledUpEngine(Ruleset())).customers.dropLast(14))
        expected[36] &= ~16
        #expect(snapshot(engine).customers == expected && purchaseDays(engine) == 4)
        // Once the rules have a churn model, purchase days are counted exactly for new orders.
        try engine.install(fittedRules(), on: 500)
        try engine.buy(1, on: 500, id: "same day")
        try engine.buy(1, on: 1_000)
        #expect(purchaseDays(engine) == 5)
    }

    @Test func aSnapshotStoresTheDaysInASection() throws {
        let (header, customers) = snapshot(try rolledUpEngine(Ruleset()))
        func section(tag: UInt8 = 1, _ contents: [UInt8]) -> [UInt8] {
            [tag, 0, UInt8(contents.count), 0, 0, 0] + contents
        }
        func customer(_ sections: [UInt8]) -> [UInt8] {
            Array(customers.dropLast(14)) + [UInt8(sections.count), 0, 0, 0] + sections
        }
        let valid = section([2, 0, 0, 0])
        #expect(customers == customer(valid))
        #expect(purchaseDays(try restore(header, customers)) == 3)
        let invalid: [String: [UInt8]] = [
            "none": [], "unknown": valid + section(tag: 2, []), "twice": valid + valid, "short": section([2]),
            "long": section([2, 0, 0, 0, 0]), "the estimate": section([3, 0, 0, 0]),
            "more days than orders": section([4, 0, 0, 0]),
        ]
        for (name, sections) in invalid {
            #expect(throws: Engine.CorruptState.self, "\(name)") { try restore(header, customer(sections)) }
        }
        for missing in 1...14 {
            #expect(throws: Engine.CorruptState.self) { try restore(header, Array(customers.dropLast(missing))) }
        }
        #expect(throws: Engine.CorruptState.self) { try restore(header + valid, customers) }
    }

    // MARK: Long windows

    private func rules(window: Int) throws -> Ruleset {
        try Ruleset([LadderSource("tier", ["regular": "orders(\(window)d) >= 3", "rare": nil])])
    }

    /// Returns an engine on day 450 whose only window so far has been 90 days long. The orders are 450, 399, 364 and 0
    /// days old.
    private func engineWithOldOrders(_ limits: StateLimits) throws -> Engine {
        let engine = Engine(rules: try rules(window: 90), limits: limits, hashKey: 1)
        for day in [0, 51, 86, 450] as [Int64] { try engine.buy(1, on: day) }
        return engine
    }

    private func count(_ window: Int, _ engine: Engine) throws -> (orders: Int64?, isIncomplete: Bool) {
        let query = try Query(.init(sum: "orders(\(window)d)"), against: engine.rules)
        let reader = CustomerReader(engine, query, at: engine.clock ?? 0)
        let orders = query.sum?.measure(reader.features(0), query.constants)
        return (orders.map { $0 / Condition.numberScale }, reader.hasIncompleteWindow(0))
    }

    @Test func windowsOfUpTo400DaysWorkOnAnExistingState() throws {
        let engine = try engineWithOldOrders(StateLimits())
        #expect(try count(365, engine) == (2, false))
        #expect(try count(400, engine) == (3, false))
        #expect(throws: Query.Problem.self) { try count(401, engine) }
        #expect(throws: Engine.VersionRefusal.longerWindow(kept: 400, rules: ["tier.regular"])) {
            try engine.check(rules(window: 401))
        }
        #expect(try engine.install(rules(window: 365), on: 450) == [])
        #expect(try engine.install(rules(window: 400), on: 450) == ["day 450, version: tier rare -> regular"])
        #expect(engine.windowsIncompleteUntil == nil)
        #expect(try engine.advance(to: 460) == ["day 451, deadline: tier regular -> rare"])
    }

    @Test func aWindowThatLacksRolledUpOrdersIsReported() throws {
        var engine = try engineWithOldOrders(PurchaseDayTests.smallBudget)
        #expect(engine.windowsIncompleteUntil == nil)
        #expect(try count(364, engine) == (1, false))
        #expect(try count(365, engine) == (1, true))
        try engine.install(rules(window: 400), on: 450)
        engine = try engine.restored(rules: engine.rules)
        try engine.advance(to: 485)
        #expect(engine.windowsIncompleteUntil == time(ofDay: 486) && CustomerReader(engine).hasIncompleteWindow(0))
        try engine.advance(to: 486)
        #expect(engine.windowsIncompleteUntil == nil && !CustomerReader(engine).hasIncompleteWindow(0))
    }
}
