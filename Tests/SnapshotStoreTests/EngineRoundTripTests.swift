// Tests snapshots that are written incrementally while the engine keeps applying events. The restored engine must have
// the original's state as of the start of the snapshot, and must make the same decisions from then on.
import Engine
import Model
import Rules
import TestSupport
import Testing
import Worker

@testable import SnapshotStore

@Suite struct EngineRoundTripTests {
    let folder: TestFolder
    let storage: FileSnapshotStorage

    init() throws {
        folder = try TestFolder()
        storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
    }

    private static let rules: Ruleset = compiled(Presets.fourTierWarnings)
    /// A later rules version, which drops the `slipping` warning and raises `overdue` sooner.
    private static let laterRules: Ruleset = compiled([
        WarningSource(
            name: "overdue", severity: .high, rule: "since_order > 2 * typical_gap && orders_total >= 2",
            cooldown: 3 * 86_400_000)
    ])

    private static func compiled(_ warnings: [WarningSource]) -> Ruleset {
        do throws(RulesetProblem) {
            return try Ruleset(
                ladders: Presets.fourTierLadders, warnings: warnings, zone: .utc, currencyExponent: 2,
                halfLives: [7 * 86_400_000, 28 * 86_400_000])
        } catch { preconditionFailure("the preset does not compile: \(error)") }
    }

    /// Applies a slice, which is a group of events that the engine processes in one step. Returns the engine's encoded
    /// decisions, which are called effects.
    private func apply(_ slice: EventScript.Slice, to engine: Engine) -> [UInt8] {
        for event in slice.events { event.apply(to: engine) }
        engine.finishSlice(advancingTo: slice.advancingTo)
        defer {
            engine.effects.removeAll()
            engine.effectCount = 0
        }
        return engine.effects.array
    }

    /// Begins a snapshot of the engine's current state, then applies `slices` while writing the snapshot in parts of
    /// about `limit` bytes. Returns the effects of each slice and the number of parts.
    private func snapshot(
        _ engine: Engine, as identity: SnapshotIdentity, limit: Int, while slices: [EventScript.Slice]
    ) throws -> (effects: [[UInt8]], parts: Int) {
        let sink = try storage.beginFile(identity)
        let header = ByteBuffer()
        engine.beginSnapshot(into: header)
        sink.write(header)
        var effects: [[UInt8]] = []
        var parts = 0
        var isComplete = false
        for slice in slices {
            effects.append(apply(slice, to: engine))
            if isComplete { continue }
            let part = ByteBuffer()
            isComplete = !engine.continueSnapshot(into: part, limit: limit)
            sink.write(part)
            parts += 1
        }
        try #require(isComplete, "too few slices to finish the snapshot at \(limit) bytes per slice")
        engine.endSnapshot()
        sink.finish()
        sink.waitUntilDone()
        sink.publish()
        sink.waitUntilDone()
        if let failure = sink.failure { throw failure }
        return (effects, parts)
    }

    private func restore(_ identity: SnapshotIdentity, into engine: Engine, oldRules: Ruleset? = nil) throws {
        var isFirst = true
        try storage.load(identity) { (bytes) throws(SnapshotFailure) in
            do throws(Engine.CorruptState) {
                if isFirst {
                    try engine.restoreHeader(bytes, oldRules: oldRules)
                } else {
                    try engine.restoreCustomers(bytes)
                }
            } catch { throw .damaged(file: "state", reason: error.reason) }
            isFirst = false
        }
        try engine.finishRestore()
    }

    private static let seedsAndLimits: [(UInt64, Int)] = [(1, 5_000), (2, 5_000), (3, 20_000), (4, 40_000)]

    @Test(arguments: seedsAndLimits.prefix(TestMode.isQuick ? 1 : .max))
    func restoredEngineBehavesLikeTheOriginal(seed: UInt64, limit: Int) throws {
        let script = EventScript(seed: seed, customers: 2_500, slices: 450, eventsPerSlice: 30)
        let engine = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
        let snapshotSlice = 200
        for slice in script.slices[..<snapshotSlice] { _ = apply(slice, to: engine) }
        let digest = engine.stateDigest()
        let customers = engine.customerCount
        let identity = identity(batch: UInt64(snapshotSlice))
        let expected = try snapshot(engine, as: identity, limit: limit, while: Array(script.slices[snapshotSlice...]))
        #expect(expected.parts > 5, "the state should change while the snapshot is being written")
        #expect(expected.effects.contains { !$0.isEmpty })

        let restored = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
        try restore(identity, into: restored)
        #expect(restored.customerCount == customers)
        #expect(restored.stateDigest() == digest)
        for (index, slice) in script.slices[snapshotSlice...].enumerated() {
            try #require(
                apply(slice, to: restored) == expected.effects[index],
                "seed \(seed), slice \(snapshotSlice + index) has different effects")
        }
        #expect(restored.stateDigest() == engine.stateDigest())
    }

    #if SLOW_TESTS
    /// More timers are due than one slice can fire. Both engines must continue with the same remaining timers.
    @Test(arguments: [11] as [UInt64])
    func snapshotDuringATimerBacklogIsRestored(seed: UInt64) throws {
        let script = EventScript(seed: seed, customers: 30_000, slices: 25, eventsPerSlice: 1_000)
        let engine = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
        for slice in script.slices[..<20] { _ = apply(slice, to: engine) }
        let later = try #require(engine.clock) + 400 * EventScript.day
        _ = apply(EventScript.Slice(events: [], advancingTo: later), to: engine)
        #expect(!engine.isSettled, "timers should still be due")
        try compare(engine, script, seed, rules: EngineRoundTripTests.rules, oldRules: nil)
    }

    /// The snapshot is taken when a new rules version has been applied to only some of the customers.
    @Test(arguments: [21] as [UInt64])
    func snapshotDuringARulesChangeIsRestored(seed: UInt64) throws {
        let script = EventScript(seed: seed, customers: 200_000, slices: 25, eventsPerSlice: 1_150)
        let engine = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
        for slice in script.slices[..<20] { _ = apply(slice, to: engine) }
        while !engine.isSettled { engine.finishSlice(advancingTo: nil) }
        engine.install(EngineRoundTripTests.laterRules, limits: engine.limits)
        _ = apply(EventScript.Slice(events: [], advancingTo: nil), to: engine)
        #expect(!engine.isSettled, "the new rules version should be only partly applied")
        let withoutOldRules = Engine(rules: EngineRoundTripTests.laterRules, hashKey: seed)
        let header = ByteBuffer()
        engine.beginSnapshot(into: header)
        engine.endSnapshot()
        #expect(throws: Engine.CorruptState.self) { try withoutOldRules.restoreHeader(header.bytes, oldRules: nil) }
        try compare(engine, script, seed, rules: EngineRoundTripTests.laterRules, oldRules: EngineRoundTripTests.rules)
    }
    #endif

    private func compare(_ engine: Engine, _ script: EventScript, _ seed: UInt64, rules: Ruleset, oldRules: Ruleset?)
        throws
    {
        let digest = engine.stateDigest()
        let identity = identity(batch: 20)
        let rest = script.slices[20...] + Array(repeating: EventScript.Slice(events: [], advancingTo: nil), count: 40)
        let expected = try snapshot(engine, as: identity, limit: 1 << 20, while: Array(rest))
        let restored = Engine(rules: rules, hashKey: seed)
        try restore(identity, into: restored, oldRules: oldRules)
        #expect(restored.stateDigest() == digest)
        for (index, slice) in rest.enumerated() {
            try #require(
                apply(slice, to: restored) == expected.effects[index],
                "seed \(seed), slice \(20 + index) has different effects")
        }
        #expect(restored.stateDigest() == engine.stateDigest())
    }

    /// A rule that would only become true in a thousand years or more behaves the same before and after the snapshot.
    @Test(arguments: [
        "recency >= 10000000", "recency >= 200000000000", "idle >= 1000000000 * 30d", "since_order > 365000d",
    ])
    func stateWithAVeryDistantThresholdSurvivesASnapshot(rule: String) throws {
        let rules = try Ruleset(
            ladders: Presets.fourTierLadders,
            warnings: [WarningSource(name: "far", severity: .low, rule: rule)], zone: .utc, currencyExponent: 2,
            halfLives: [7 * EventScript.day, 28 * EventScript.day])
        let script = EventScript(seed: 41, customers: 20, slices: 20, eventsPerSlice: 10)
        let engine = Engine(rules: rules, hashKey: 41)
        for slice in script.slices { _ = apply(slice, to: engine) }
        let later = try #require(engine.clock) + 1_000 * EventScript.day
        let end = EventScript.Slice(events: [], advancingTo: later)
        let emptySlice = EventScript.Slice(events: [], advancingTo: nil)
        let expected = try snapshot(
            engine, as: identity(batch: 1), limit: 1 << 20, while: [end, emptySlice, emptySlice, emptySlice])
        let restored = Engine(rules: rules, hashKey: 41)
        try restore(identity(batch: 1), into: restored)
        #expect(apply(end, to: restored) == expected.effects[0])
        #expect(restored.isSettled && restored.stateDigest() == engine.stateDigest())
    }

    /// Feeds the engine corrupt state, as if the file's checksums were valid. The engine may reject or accept it, but
    /// must never crash.
    @Test(arguments: [31] as [UInt64])
    func corruptStateNeverCrashesTheEngine(seed: UInt64) throws {
        let script = EventScript(seed: seed, customers: 40, slices: 60, eventsPerSlice: 12)
        let engine = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
        for slice in script.slices[..<40] { _ = apply(slice, to: engine) }
        let (header, customers) = (ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        #expect(!engine.continueSnapshot(into: customers, limit: .max))
        engine.endSnapshot()
        var random = RandomSource(seed: seed)
        var rejected = 0
        for _ in 0..<300 {
            var changed = (header: header.array, customers: customers.array)
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let byte =
                    [0, 0x7F, 0x80, 0xFF, UInt8.random(in: 0...255, using: &random)].randomElement(using: &random) ?? 0
                if Int.random(in: 0..<10, using: &random) == 0 {
                    changed.header[Int.random(in: 0..<changed.header.count, using: &random)] = byte
                } else {
                    let start = Int.random(in: 0..<changed.customers.count, using: &random)
                    for index in start..<min(start + Int.random(in: 1...8, using: &random), changed.customers.count) {
                        changed.customers[index] = byte
                    }
                }
            }
            let restored = Engine(rules: EngineRoundTripTests.rules, hashKey: seed)
            do throws(Engine.CorruptState) {
                let (header, customers) = (chunk(changed.header), chunk(changed.customers))
                try restored.restoreHeader(header.bytes, oldRules: EngineRoundTripTests.rules)
                try restored.restoreCustomers(customers.bytes)
                try restored.finishRestore()
            } catch {
                rejected += 1
                continue
            }
            for slice in script.slices[40...] { _ = apply(slice, to: restored) }
        }
        #expect(rejected > 0)
    }

    @Test func emptyEngineIsRestored() throws {
        let engine = Engine(rules: EngineRoundTripTests.rules, hashKey: 1)
        _ = try snapshot(
            engine, as: identity(batch: 0), limit: 100, while: [EventScript.Slice(events: [], advancingTo: nil)])
        let restored = Engine(rules: EngineRoundTripTests.rules, hashKey: 1)
        try restore(identity(batch: 0), into: restored)
        #expect(restored.customerCount == 0 && restored.clock == nil)
    }
}

/// Generates realistic customer events from a seed: orders, additional order lines, early and late refunds, duplicates,
/// clicks and idle periods.
struct EventScript {
    static let day: Int64 = 86_400_000

    struct Slice {
        var events: [Event]
        var advancingTo: Int64?
    }

    struct Event {
        var kind: EngineInput.Kind
        var customer: [UInt8]
        var id: [UInt8]
        var order: [UInt8]
        var occurredAt: Int64
        var amount: Int64?
        var addsToOrder: Bool
        var clickDeduplication: Int64
        var at: Int64

        func apply(to engine: Engine) {
            customer.withUnsafeBytes { customer in
                id.withUnsafeBytes { id in
                    order.withUnsafeBytes { order in
                        _ = engine.apply(
                            EngineInput(
                                kind: kind, customer: customer, event: id, order: order, occurredAt: occurredAt,
                                amount: amount,
                                addsToOrder: addsToOrder, clickDeduplication: clickDeduplication), at: at)
                    }
                }
            }
        }
    }

    private(set) var slices: [Slice] = []
    private var random: RandomSource
    private var now: Int64 = 1_790_000_000_000

    init(seed: UInt64, customers: Int, slices count: Int, eventsPerSlice: Int) {
        random = RandomSource(seed: seed)
        for _ in 0..<count {
            var events: [Event] = []
            for _ in 0..<eventsPerSlice {
                now += Int64.random(in: 0...60_000, using: &random)
                events.append(event(customers))
            }
            // Occasionally skip several days, so that timers fire without any event.
            if Int.random(in: 0..<8, using: &random) == 0 {
                now += Int64.random(in: 0...20, using: &random) * EventScript.day
            }
            slices.append(Slice(events: events, advancingTo: Bool.random(using: &random) ? now : nil))
        }
    }

    private mutating func event(_ customers: Int) -> Event {
        let customer = Int.random(in: 0..<customers, using: &random)
        // Short ids are stored inline in the customer's row and long ones separately, so use both.
        let name = customer % 3 == 0 ? "customer with a name of its own \(customer)" : "c\(customer)"
        let late =
            Int.random(in: 0..<10, using: &random) == 0
            ? Int64.random(in: 0...120, using: &random) * EventScript.day : 0
        let kind: EngineInput.Kind =
            switch Int.random(in: 0..<20, using: &random) {
            case 0..<9: .purchase
            case 9..<12: .refund
            default: .click
            }
        let order = "o\(Int.random(in: 0..<12, using: &random))"
        let isFullRefund = kind == .refund && Int.random(in: 0..<3, using: &random) == 0
        return Event(
            kind: kind, customer: Array(name.utf8), id: Array("e\(Int.random(in: 0..<1_000_000, using: &random))".utf8),
            order: Array(order.utf8), occurredAt: now - late,
            amount: kind == .click || isFullRefund ? nil : Int64.random(in: 0...40_000, using: &random),
            addsToOrder: kind == .purchase && Bool.random(using: &random),
            clickDeduplication: kind == .click && customer % 2 == 0 ? 600_000 : 0, at: now)
    }
}
