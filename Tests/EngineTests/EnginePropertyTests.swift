// Runs random events through the engine and the reference implementation. Both must produce the same outcomes and the
// same changes at the same milliseconds. The reference implements the first edition, under which old journals replay.
// Tests/Oracle covers the current one.
import Engine
import Model
import Rules
import TestSupport
import Testing

@Suite struct EnginePropertyTests {
    private static let day = ReferenceCustomer.day

    private static let ladders = [
        LadderSource(
            name: "tier",
            rungs: [
                .init(name: "high_value", rule: "orders(90d) >= 3 && average_order(90d) >= 100"),
                .init(name: "potential", rule: "recency < 30 || (orders_total == 0 && idle < 30d)"),
                .init(name: "lost", rule: "recency >= 90 || (orders_total == 0 && idle >= 90d)"),
                .init(name: "ordinary", rule: nil),
            ]),
        LadderSource(
            name: "weekly", rungs: [.init(name: "big", rule: "spend(7d) > 150"), .init(name: "small", rule: nil)]),
    ]
    private static let warnings = [
        WarningSource(
            name: "slipping", severity: .low, rule: "activity_trend < 0.5 && orders_total >= 1", cooldown: 3 * day),
        WarningSource(
            name: "overdue", severity: .medium, rule: "since_order > 3 * typical_gap && orders_total >= 3",
            cooldown: 5 * day),
        WarningSource(name: "quiet", severity: .high, rule: "tier == \"potential\" && idle > 36h", cooldown: 2 * day),
        WarningSource(name: "thin", severity: .low, rule: "spend(7d) < 50 && orders_total > 0", cooldown: 10 * day),
    ]

    private static var referenceRules: ReferenceCustomer.Rules {
        ReferenceCustomer.Rules(
            windows: [90, 7],
            ladders: [
                (
                    "tier",
                    { features in
                        if features.orders[0] >= 3 && features.spend[0] >= 100_00 * features.orders[0] {
                            return "high_value"
                        }
                        if (features.recency ?? .max) < 30 || (features.ordersTotal == 0 && features.idle < 30 * day) {
                            return "potential"
                        }
                        return (features.recency ?? 0) >= 90 || (features.ordersTotal == 0 && features.idle >= 90 * day)
                            ? "lost" : "ordinary"
                    }
                ),
                ("weekly", { $0.spend[1] > 150_00 ? "big" : "small" }),
            ],
            warnings: [
                ("slipping", "low", 3 * day, { ($0.trend ?? 1) < 0.5 && $0.ordersTotal >= 1 }),
                (
                    "overdue", "medium", 5 * day,
                    { features in
                        guard let since = features.sinceOrder, let gap = features.typicalGap else { return false }
                        return since * gap.1 > 3 * gap.0 && features.ordersTotal >= 3
                    }
                ),
                ("quiet", "high", 2 * day, { $0.rungs[0] == "potential" && $0.idle > 36 * 3_600_000 }),
                ("thin", "low", 10 * day, { $0.spend[1] < 50_00 && $0.ordersTotal > 0 }),
            ])
    }

    @Test(arguments: 0..<TestMode.choose(quick: 2, short: 24, long: 24))
    func agreesWithASecondImplementation(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        let zone = random.pick(TestZones.all)
        let rules = try Ruleset(
            ladders: EnginePropertyTests.ladders, warnings: EnginePropertyTests.warnings, zone: zone,
            currencyExponent: 2,
            halfLives: [7 * EnginePropertyTests.day, 28 * EnginePropertyTests.day], edition: .first)
        let ids = ["a", "客户", "a customer whose id has more than sixteen bytes"]
        var references = Dictionary(
            uniqueKeysWithValues: ids.map {
                ($0, ReferenceCustomer($0, zone: zone, rules: EnginePropertyTests.referenceRules))
            })
        let engine = Engine(rules: rules, hashKey: UInt64(seed))
        // The copy gets the same events, but is restored from a snapshot now and then.
        var copy = Engine(rules: rules, hashKey: UInt64(seed))
        var clock: Int64 = random.one(in: 2) ? 1_772_000_000_000 : 1_793_000_000_000
        var sent: [Event] = []
        // Only the copy gets prefetch hints. The hints must have no effect, regardless of which customer comes next.
        var prefetchRandom = RandomSource(seed: UInt64(seed) + 1_000)
        for step in 0..<60 {
            for _ in 0..<prefetchRandom.int(0...40) {
                Array(prefetchRandom.pick(ids + ["nobody"]).utf8).withUnsafeBytes { copy.prefetchCustomer($0) }
            }
            clock += random.pick([
                0, 1, 60_000, random.int64(0...EnginePropertyTests.day), random.int64(0...40 * EnginePropertyTests.day),
            ])
            let action: String
            if !sent.isEmpty && random.one(in: 4) {
                action = "slice \(CivilTime.text(clock))"
                for engine in [engine, copy] { engine.finishSlice(advancingTo: clock) }
                for id in ids { references[id]?.advance(to: clock) }
            } else {
                let event = EnginePropertyTests.event(step, ids, clock, sent, &random)
                sent.append(event)
                action = "\(event) at \(CivilTime.text(clock))"
                let outcome = event.apply(to: engine, at: clock)
                #expect(event.apply(to: copy, at: clock) == outcome)
                let expected = references[event.customer]?.apply(event, at: clock)
                #expect(outcome == expected, "seed \(seed), step \(step): \(action)")
            }
            let changes = try engine.takeChanges()
            #expect(
                try copy.takeChanges() == changes,
                "seed \(seed), step \(step): the restored engine decided differently: \(action)")
            for id in ids {
                let expected = references[id]?.takeChanges() ?? []
                let found = changes.filter { $0.customer == id }
                if !EnginePropertyTests.areSame(found, expected) {
                    Issue.record(
                        "seed \(seed), step \(step), \(zone.name): \(action)\nfound \(found.map(\.description).joined(separator: "\n"))\nexpected \(expected.map(\.description).joined(separator: "\n"))"
                    )
                    return
                }
            }
            if random.one(in: 8) { copy = try copy.restored(rules: rules, limit: random.int(1...2_000)) }
            #expect(copy.stateDigest() == engine.stateDigest(), "seed \(seed), step \(step)")
        }
    }

    /// Compares changes with a tolerance of one millisecond. The two implementations may differ by that much on when a
    /// decaying feature crosses its threshold, and on any time derived from that crossing.
    private static func areSame(_ found: [Change], _ expected: [Change]) -> Bool {
        guard found.count == expected.count else { return false }
        return zip(found, expected).allSatisfy { a, b in
            a.summary == b.summary && a.cause == b.cause && a.values == b.values && abs(a.decidedAt - b.decidedAt) <= 1
                && abs(a.raisedAt - b.raisedAt) <= 1
        }
    }

    /// Returns a random event. It is often late, sometimes in the future and sometimes a duplicate.
    static func event(
        _ step: Int, _ ids: [String], _ clock: Int64, _ sent: [Event], _ random: inout RandomSource
    ) -> Event {
        if !sent.isEmpty && random.one(in: 6) { return random.pick(sent) }
        let lateness = random.pick([
            0, 0, 0, 1, 3_600_000, random.int64(0...10 * day), random.int64(0...120 * day), random.int64(0...900 * day),
            -300_000,
        ])
        var event = Event(
            kind: random.pick([.purchase, .purchase, .purchase, .refund, .refund, .order, .order, .click, .click]),
            customer: random.pick(ids),
            id: "e\(step)",
            occurredAt: clock - lateness)
        event.isBackfill = random.one(in: 8)
        event.isReimported = !event.isBackfill && random.one(in: 8)
        switch event.kind {
        case .click: event.deduplication = random.pick([0, 3_600_000])
        case .purchase:
            event.amount = random.pick([0, 40_00, 100_00, 160_00])
            event.order = random.one(in: 3) ? "shared\(random.int(0...2))" : "o\(step)"
            event.addsToOrder = random.one(in: 2)
        case .profile: break
        case .order, .pendingOrder:
            event.amount = random.pick([0, 40_00, 100_00, 160_00])
            event.orderState = OrderState(
                isVoided: random.one(in: 5),
                updatedAt: random.pick([nil, clock, event.occurredAt, clock - random.int64(0...20 * day)]),
                returned: random.pick([nil, nil, 0, 10_00, 100_00]))
            let others = sent.filter { $0.kind != .click }
            event.order = random.one(in: 3) || others.isEmpty ? "shared\(random.int(0...2))" : random.pick(others).order
            if let other = others.first(where: { $0.order == event.order }) { event.customer = other.customer }
        case .refund:
            event.amount = random.pick([nil, 10_00, 100_00, 500_00])
            let orders = sent.filter { $0.kind == .purchase || $0.kind == .order }
            event.order = random.one(in: 4) || orders.isEmpty ? "shared\(random.int(0...2))" : random.pick(orders).order
            if let order = orders.first(where: { $0.order == event.order }), random.one(in: 2) {
                event.customer = order.customer
            }
        }
        return event
    }
}
