// Tests that querying customers changes neither the engine's state nor any decision that it makes later.
import Engine
import Model
import Rules
import TestSupport
import Testing

@Suite struct QueryIsolationTests {
    private static let day = CivilTime.millisecondsPerDay

    /// Returns two rules versions to alternate between. Each version retains enough orders for the other's windows.
    private static func versions(_ random: inout RandomSource) throws -> [Ruleset] {
        let weekly = LadderSource(
            name: "weekly",
            rungs: [.init(name: "big", rule: "spend(7d) > 150"), .init(name: "small", rule: nil)])
        let lowSpendWarning = WarningSource(
            name: "thin", severity: .high, rule: "spend(7d) < 50 && orders_total > 0", cooldown: 10 * day)
        return try [
            (Presets.fourTierLadders, Presets.fourTierWarnings),
            ([Presets.fourTierLadders[0], weekly], [lowSpendWarning, Presets.fourTierWarnings[1]]),
        ].map { ladders, warnings in
            try Ruleset(
                ladders: ladders, warnings: warnings, zone: random.pick(TestZones.all), currencyExponent: 2,
                halfLives: [7 * day, 28 * day])
        }
    }

    /// Runs every kind of query that the web dashboard runs, at the engine's clock or later.
    private static func runQueries(_ engine: Engine, _ versions: [Ruleset], _ random: inout RandomSource) throws {
        let time = (engine.clock ?? 0) + random.pick([0, 0, 1, day, 100 * day])
        _ = (engine.hasDue(at: time), engine.isSettled)
        let source = Query.Source(
            condition: random.pick(["recency > 10", "spend(60d) > 100 || activity_trend < 0.7", "idle < typical_gap"]),
            order: random.pick(["spend(30d)", "tier"]), sum: "spend_total", values: ["typical_gap", "activity_trend"])
        let query = random.one(in: 2) ? Query(against: random.pick(versions)) : try Query(source, against: engine.rules)
        let reader = CustomerReader(engine, query, at: time)
        _ = reader.refusal
        for ordinal in reader.sortedByID() where random.one(in: 2) {
            #expect(reader.withID(ordinal) { reader.ordinal(of: $0) } == ordinal)
            let features = reader.features(ordinal)
            _ = query.matches(features)
            for value in query.values + [query.order, query.sum].compactMap({ $0 }) {
                _ = value.measure(features, query.constants)
            }
            for ladder in query.rules.ladders.indices {
                _ = reader.nextRungChange(of: ordinal, on: ladder, before: time + random.int64(1...400) * day)
                _ = reader.rung(of: ordinal, on: ladder)
            }
            reader.withCustomer(ordinal) { _ in }
            _ = (reader.orders(of: ordinal), reader.raiseTimes(of: ordinal), reader.due(ordinal))
            _ = reader.change(of: ordinal)
            let isolated = engine.isolatedCopy(ordinal)
            for _ in 0..<random.int(0...10) where isolated.advanceToNextChange(before: time + 1_100 * day) {}
        }
    }

    #if SLOW_TESTS
    @Test(arguments: 0..<40) func queriesDoNotChangeTheEngine(seed: Int) throws {
        var (random, queryRandom) = (RandomSource(seed: UInt64(seed)), RandomSource(seed: UInt64(seed) + 1_000))
        let versions = try QueryIsolationTests.versions(&random)
        let ids = (0..<8).map { "customer \($0)" } + ["客户", "a customer whose id has more than sixteen bytes"]
        let engines = (0...1).map { _ in Engine(rules: versions[0], hashKey: UInt64(seed)) }
        var (clock, version, sent): (Int64, Int, [Event]) = (1_772_000_000_000, 0, [])
        // Both engines write snapshots while they keep running. This is the chunk size of the current snapshot, or nil
        // between snapshots.
        var chunkBytes: Int?
        func queryNow() throws { try QueryIsolationTests.runQueries(engines[0], versions, &queryRandom) }
        for step in 0..<120 {
            clock += random.pick([
                0, 1, 60_000, random.int64(0...QueryIsolationTests.day), random.int64(0...40 * QueryIsolationTests.day),
            ])
            if random.one(in: 12) && engines[1].isSettled {
                version = 1 - version
                for engine in engines { engine.install(versions[version], limits: engine.limits) }
                // No customer has been evaluated under the new version yet.
                try queryNow()
                for engine in engines { engine.finishSlice(advancingTo: nil) }
            } else if random.one(in: 4) {
                for engine in engines { engine.finishSlice(advancingTo: clock) }
            } else {
                let event = EnginePropertyTests.event(step, ids, clock, sent, &random)
                sent.append(event)
                let outcomes = engines.map { event.apply(to: $0, at: clock) }
                #expect(outcomes[0] == outcomes[1])
            }
            if queryRandom.one(in: 2) { try queryNow() }
            let chunks = engines.map { _ in ByteBuffer() }
            if let limit = chunkBytes {
                let hasMore = zip(engines, chunks).map { $0.continueSnapshot(into: $1, limit: limit) }
                #expect(hasMore[0] == hasMore[1])
                if !hasMore[1] {
                    for engine in engines { engine.endSnapshot() }
                    chunkBytes = nil
                }
            } else if random.one(in: 4) {
                for (engine, chunk) in zip(engines, chunks) { engine.beginSnapshot(into: chunk) }
                chunkBytes = random.int(1...400)
            }
            #expect(chunks[0].array == chunks[1].array, "seed \(seed), step \(step)")
            let changes = try engines.map { try $0.takeChanges() }
            #expect(changes[0] == changes[1], "seed \(seed), step \(step)")
            let digests = engines.map { $0.stateDigest() }
            guard digests[0] == digests[1] else {
                Issue.record("seed \(seed), step \(step): querying changed the engine's state")
                return
            }
        }
        #expect(engines[0].customerCount > 5)
    }
    #endif

    /// The only order is from 23:00 UTC, which is already the next day in Berlin. A refund of another
    /// order, 500 days and 12 hours later, rolls it up.
    @Test func aQueryInAnotherZoneCountsThatZonesDays() throws {
        func rules(_ zone: ZoneTable) throws -> Ruleset {
            try Ruleset(ladders: [], warnings: [], zone: zone, currencyExponent: 2, halfLives: [1_000, 2_000])
        }
        let (engine, hour) = (Engine(rules: try rules(.utc), hashKey: 1), QueryIsolationTests.day / 24)
        let orderedAt = 20_000 * QueryIsolationTests.day + 23 * hour
        Event(kind: .purchase, customer: "ann", id: "e1", occurredAt: orderedAt, amount: 100).apply(to: engine)
        let now = orderedAt + 500 * QueryIsolationTests.day + 12 * hour
        Event(kind: .refund, customer: "ann", id: "e2", occurredAt: now, amount: 1).apply(to: engine)
        for (zone, recency) in [(.utc, 501), (TestZones.berlin, 500)] as [(ZoneTable, Int64)] {
            let reader = CustomerReader(engine, Query(against: try rules(zone)), at: now)
            #expect(reader.features(0).recency == recency)
        }
    }

    /// A what-if counts the events that other rules would cause. A warning that was raised without an event, as by
    /// backfill, is also resolved without an event, so it must not be counted.
    @Test func whatIfDoesNotCountMutedEvents() throws {
        func rules(_ warnings: [WarningSource]) throws -> Ruleset {
            try Ruleset(
                ladders: [], warnings: warnings, zone: .utc, currencyExponent: 2,
                halfLives: [7 * QueryIsolationTests.day, 28 * QueryIsolationTests.day])
        }
        let quiet = WarningSource(name: "quiet", severity: .low, rule: "recency >= 10")
        let start: Int64 = 1_772_000_000_000
        for (emitFrom, expected) in [(Int64.min, 1), (start + 50 * QueryIsolationTests.day, 0)] {
            let engine = Engine(rules: try rules([quiet]), hashKey: 1, emitFrom: emitFrom)
            Event(kind: .purchase, customer: "ann", id: "e1", occurredAt: start, amount: 100).apply(to: engine)
            engine.finishSlice(advancingTo: start + 20 * QueryIsolationTests.day)
            #expect(try engine.takeChanges().count { $0.summary.hasPrefix("raised") } == expected)
            let reader = CustomerReader(engine, Query(against: try rules([])), at: start + 20 * QueryIsolationTests.day)
            #expect(reader.change(of: 0).warnings == expected)
        }
    }
}
