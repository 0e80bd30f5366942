// Tests that removing customers does not corrupt the index, the counters, or a snapshot or sweep that is in progress. A
// sweep re-evaluates every customer after the rules have changed.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct RemovalTests {
    /// Every third id is too long to be stored inline in the customer's row.
    private let ids = (0..<4_500).map { $0 % 3 == 0 ? "customer-\($0)@long-address.example" : "c\($0)" }

    private func populated() throws -> Engine {
        let orders = ids.enumerated().map { Merging.event(.purchase, $1, "o", Int64($0 + 1)) }
        return try Merging.engine(orders + ids.suffix(300).map { Merging.profile($0, on: 0, region: $0) })
    }

    @Test func anErasedCustomerLeavesOneEventAndNoState() throws {
        let engine = try Merging.engine([
            Merging.event(.purchase, "a", "o", 1), Merging.profile("a", on: 0, region: "east"),
        ])
        try engine.summaries(upTo: 11)
        engine.suspend("a")
        for id in ["a", "a", "unknown"] { engine.erase(id) }
        #expect(try engine.summaries(upTo: 100) == ["a erased"])
        #expect([engine.size, engine.customerCount, engine.suspendedCount, engine.pendingDeadlines] == [0, 0, 0, 0])
    }

    #if SLOW_TESTS
    @Test(arguments: [false, true]) func removalsDoNotAffectARunningSnapshotOrSweep(duringSweep: Bool) throws {
        var random = RandomSource(seed: 1)
        let engine = try populated()
        let oldRules = engine.rules
        if duringSweep {
            engine.install(try Merging.rules(lowest: "seldom"), limits: StateLimits())
            engine.finishSlice(advancingTo: nil)
            engine.takeEffects(nil)
            #expect(!engine.isSettled)
        }
        let (before, header, body) = (engine.stateDigest(), ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        _ = engine.continueSnapshot(into: body, limit: 20_000)
        let shuffled = ids.shuffled(using: &random)
        let (removed, kept) = (shuffled.prefix(3_000), Array(shuffled.dropFirst(3_000)))
        let added = removed.prefix(200).map { "x" + $0.dropFirst() }
        func change(_ engine: Engine) throws -> [String] {
            for id in removed { engine.erase(id) }
            for id in added { Merging.event(.purchase, id, "o", 1).apply(to: engine) }
            return try engine.summaries(upTo: 10)
        }
        let effects = try change(engine)
        while engine.continueSnapshot(into: body, limit: .max) {}
        engine.endSnapshot()

        let copy = Engine(rules: engine.rules, hashKey: 0)
        try copy.restoreHeader(header.bytes, oldRules: oldRules)
        try copy.restoreCustomers(body.bytes)
        try copy.finishRestore()
        #expect(copy.stateDigest() == before)
        #expect(try change(copy) == effects)
        for other in [copy, try engine.restored(rules: engine.rules, limit: 1 << 16)] {
            #expect(other.stateDigest() == engine.stateDigest() && other.size == engine.size)
            #expect(other.customers(on: "tier") == engine.customers(on: "tier"))
            #expect(other.pendingDeadlines == engine.pendingDeadlines)
        }
        #expect(engine.customers(on: "tier")?[duringSweep ? "seldom" : "once"] == 1_700)
        #expect(Set(effects.filter { $0.contains("raised") }) == Set((kept + added).map { "\($0) raised silent low" }))
        #expect(removed.allSatisfy { engine.ordinal(ofID: $0) == nil })
        for id in kept.prefix(300) { #expect(engine.totals(of: id) == [1, Int64((ids.firstIndex(of: id) ?? -2) + 1)]) }
        #expect(Set((kept + added).compactMap { engine.ordinal(ofID: $0) }).count == 1_700)
    }
    #endif
}
