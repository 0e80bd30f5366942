// Tests that the cached summary of a customer's entries matches the entries. An engine with cached summaries must
// behave like one that has to recompute them. An entry is one item in a customer's state, such as an order, a refund or
// a warning.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct SummaryTests {
    private static let day: Int64 = 86_400_000

    private static func rules(_ zone: ZoneTable, windows: [Int]) throws -> Ruleset {
        let (short, long) = (windows[0], windows[1])
        return try Ruleset(
            ladders: [
                LadderSource(
                    name: "number",
                    rungs: [
                        .init(name: "many", rule: "orders(\(long)d) >= 40"),
                        .init(name: "some", rule: "orders(\(long)d) >= 20"),
                        .init(name: "few", rule: nil),
                    ]),
                LadderSource(
                    name: "value",
                    rungs: [
                        .init(name: "rising", rule: "average_order(\(short)d) > average_order(\(long)d)"),
                        .init(name: "falling", rule: "spend_total / orders_total > average_order(\(short)d)"),
                        .init(name: "level", rule: nil),
                    ]),
            ],
            warnings: [
                WarningSource(name: "late", severity: .low, rule: "since_order > 2 * typical_gap", cooldown: day)
            ],
            zone: zone, currencyExponent: 2, halfLives: [7 * day, 28 * day])
    }

    /// Generates events for busy customers: orders with lines, refunds before and after their order, deduplicated
    /// clicks, duplicates, late events and days without events. The test adds rules versions with different windows.
    private struct ShopperEvents {
        var random: RandomSource
        var now: Int64 = 1_770_000_000_000
        var number = 0

        mutating func next() -> Event {
            number += 1
            now += random.one(in: 40) ? random.int64(0...6 * day) : random.int64(0...day / 20)
            let earlierNumber = random.int(max(1, number - 60)...number)
            let occurredAt = random.one(in: 5) ? now - random.int64(0...100 * day) : now
            let customer = "c\(random.int(0...2))"
            switch random.int(0...19) {
            case 0:
                return Event(
                    kind: .refund, customer: customer, id: "r\(earlierNumber)", order: "o\(earlierNumber)",
                    occurredAt: occurredAt)
            case 1...2:
                return Event(
                    kind: .refund, customer: customer, id: "r\(number)", order: "o\(earlierNumber)",
                    occurredAt: occurredAt,
                    amount: random.int64(0...9_000))
            case 3:
                return Event(
                    kind: .click, customer: customer, id: "k\(earlierNumber)", occurredAt: occurredAt,
                    deduplication: 3 * day)
            case 4...6:
                return Event(
                    kind: .purchase, customer: customer, id: "l\(number)", order: "o\(earlierNumber)",
                    occurredAt: occurredAt,
                    amount: random.int64(0...5_000), addsToOrder: true)
            default:
                return Event(
                    kind: .purchase, customer: customer, id: "o\(random.one(in: 8) ? earlierNumber : number)",
                    occurredAt: occurredAt, amount: random.int64(0...9_000))
            }
        }
    }

    #if SLOW_TESTS
    @Test(arguments: 0..<8)
    func cachedSummariesDoNotChangeDecisions(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        let zone = random.pick(TestZones.all)
        var rules = try SummaryTests.rules(zone, windows: [7, 90])
        let cached = Engine(rules: rules, hashKey: 5)
        var uncached = Engine(rules: rules, hashKey: 5)
        var shoppers = ShopperEvents(random: RandomSource(seed: UInt64(seed) + 100))
        var maxEntries = 0
        for step in 0..<1_200 {
            if step % 300 == 299 {
                let settled = shoppers.now
                for engine in [cached, uncached] {
                    repeat { engine.finishSlice(advancingTo: settled) } while !engine.isSettled
                }
                rules = try SummaryTests.rules(zone, windows: step % 600 == 299 ? [14, 60] : [7, 90])
                for engine in [cached, uncached] { engine.install(rules, limits: engine.limits) }
            }
            // A restored engine starts without cached summaries.
            if cached.sweep == nil { uncached = try uncached.restored(rules: rules) }
            let event = shoppers.next()
            let (outcome, uncachedOutcome) = (event.apply(to: cached), event.apply(to: uncached))
            #expect(outcome == uncachedOutcome, "seed \(seed), step \(step)")
            for engine in [cached, uncached] { engine.finishSlice(advancingTo: shoppers.now) }
            let (changes, expected) = (try cached.takeChanges(), try uncached.takeChanges())
            try #require(changes == expected, "seed \(seed), step \(step)")
            try #require(cached.stateDigest() == uncached.stateDigest(), "seed \(seed), step \(step)")
            for ordinal in 0..<cached.customerCount {
                maxEntries = max(maxEntries, Int(cached.table.row(ordinal).pointee.entryCount))
            }
        }
        #expect(maxEntries > 60, "expected a customer with more than 60 entries, but the maximum was \(maxEntries)")
    }
    #endif

    /// A memory block is large enough for its entries. A block that has a summary also has room for that summary and
    /// for a two-byte tag per entry.
    @Test(arguments: 1...EntryStore.largestSizeClass)
    func blockFitsItsStatedCapacity(sizeClass: Int) {
        let (entries, bytes) = (
            EntryStore.capacity(sizeClass: sizeClass), MemoryLayout<PackedEntry>.stride << sizeClass
        )
        #expect(entries > 0)
        // Tags are read eight at a time.
        let summary = sizeClass < EntryStore.summarizedSizeClass ? 0 : OrderSummary.bytes + (entries + 7) / 8 * 16
        #expect(entries * MemoryLayout<Entry>.stride + summary <= bytes)
    }
}
