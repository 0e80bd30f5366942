// Fuzzes the engine state in a snapshot. The engine must either reject the state or restore it. After a restore, the
// engine must write back the same bytes and keep running.
import Engine
import Model
import Rules

extension FuzzTarget {
    /// Bit 0 of the first byte selects whether the engine is given the previous rules, which it needs to restore a
    /// state that was saved during a change of rules. The remaining bytes are the state's header, followed by all
    /// customers.
    static let state = FuzzTarget(
        "state",
        check: { bytes throws(Finding) in
            var inputReader = FuzzInputReader(bytes)
            try StateCheck(hasOldRules: inputReader.byte() & 1 == 1).run(inputReader.remaining)
        })
}

struct StateCheck {
    var hasOldRules: Bool

    static let headerBytes = 42
    private static let rules = compiled(Presets.fourTierWarnings)
    private static let oldRules = compiled([
        WarningSource(name: "far", severity: .low, rule: "recency >= 1000", cooldown: 86_400_000)
    ])

    static func compiled(_ warnings: [WarningSource]) -> Ruleset {
        do throws(RulesetProblem) {
            return try Ruleset(
                ladders: Presets.fourTierLadders, warnings: warnings, zone: .utc, currencyExponent: 2,
                halfLives: [7 * 86_400_000, 28 * 86_400_000])
        } catch { preconditionFailure("the preset does not compile: \(error)") }
    }

    static func engine() -> Engine { Engine(rules: rules, hashKey: 7) }

    func run(_ bytes: UnsafeRawBufferPointer) throws(Finding) {
        let header = UnsafeRawBufferPointer(rebasing: bytes.prefix(StateCheck.headerBytes))
        let customers = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(StateCheck.headerBytes))
        let engine = StateCheck.engine()
        do throws(Engine.CorruptState) {
            try restore(engine, header, customers)
        } catch {
            try Finding.require(!error.reason.isEmpty, "rejected without a reason")
            try StateCheck.checkMemoryUse(engine, bytes.count)
            return
        }
        try StateCheck.checkMemoryUse(engine, bytes.count)
        let written = StateCheck.snapshot(engine)
        try Finding.require(
            // The input header is in snapshot format 2. The engine writes format 3, whose two additional fields are
            // still zero.
            written.header.bytes.elementsEqual(header + [UInt8](repeating: 0, count: 8)),
            "the written header differs: \(written.header.array)")
        try Finding.require(
            written.customers.array == StateCheck.sortedByOrdinal(customers),
            "the written customers differ from the restored ones")
        let restoredCopy = StateCheck.engine()
        do throws(Engine.CorruptState) {
            try restore(restoredCopy, written.header.bytes, written.customers.bytes)
        } catch { throw Finding("the engine's own snapshot is rejected: \(error.reason)") }
        try Finding.require(restoredCopy.stateDigest() == engine.stateDigest(), "the digest differs")
        // Both engines must make the same decisions from here on.
        var rules = (now: StateCheck.rules, before: StateCheck.oldRules)
        for engine in [engine, restoredCopy] where StateCheck.exercise(engine) {
            rules = (StateCheck.oldRules, StateCheck.rules)
        }
        try Finding.require(
            engine.effects.array == restoredCopy.effects.array, "the two engines produce different effects")
        try Finding.require(restoredCopy.stateDigest() == engine.stateDigest(), "the digest differs at the end")
        // The resulting state must also survive a snapshot and a restore.
        let finalSnapshot = StateCheck.snapshot(engine)
        let finalCopy = Engine(rules: rules.now, hashKey: 7)
        do throws(Engine.CorruptState) {
            try finalCopy.restoreHeader(finalSnapshot.header.bytes, oldRules: rules.before)
            try finalCopy.restoreCustomers(finalSnapshot.customers.bytes)
            try finalCopy.finishRestore()
        } catch { throw Finding("the final snapshot is rejected: \(error.reason)") }
        try Finding.require(finalCopy.stateDigest() == engine.stateDigest(), "the last digest differs")
    }

    func restore(
        _ engine: Engine, _ header: UnsafeRawBufferPointer, _ customers: UnsafeRawBufferPointer
    ) throws(Engine.CorruptState) {
        try engine.restoreHeader(header, oldRules: hasOldRules ? StateCheck.oldRules : nil)
        try engine.restoreCustomers(customers)
        try engine.finishRestore()
    }

    /// Checks that memory use is proportionate to the size of the input. Each customer has an ordinal, which is their
    /// index in the engine's table. A fixed allowance is needed because the first customers' ordinals may be far apart.
    private static func checkMemoryUse(_ engine: Engine, _ bytes: Int) throws(Finding) {
        let maxBytes = 64 << 20 + bytes * 4_096
        try Finding.require(
            engine.stateBytes <= maxBytes, "\(bytes) bytes of input use \(engine.stateBytes) bytes of memory")
    }

    static func snapshot(_ engine: Engine) -> (header: ByteBuffer, customers: ByteBuffer) {
        let (header, customers) = (ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        while engine.continueSnapshot(into: customers, limit: .max) {}
        engine.endSnapshot()
        return (header, customers)
    }

    /// Returns the encoded customers of an accepted state, sorted by ordinal.
    private static func sortedByOrdinal(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        var found: [(ordinal: UInt32, bytes: UnsafeRawBufferPointer)] = []
        var rest = bytes
        while !rest.isEmpty {
            // Each customer starts with 38 fixed bytes, and the three fields read here determine the length of the
            // rest. See docs/development/formats/snapshot.md.
            let (entries, idLength, parts) = (Int(rest[32]) | Int(rest[33]) << 8, Int(rest[34]), rest[36])
            var length =
                38 + idLength + (parts & 2 == 0 ? 0 : 28) + (parts & 4 == 0 ? 0 : 24) + entries
                * (parts & 8 == 0 ? 24 : 16)
            if parts & 16 != 0 { length += 4 + Int(rest.loadUnaligned(fromByteOffset: length, as: UInt32.self)) }
            found.append(
                (
                    rest.loadUnaligned(as: UInt32.self).littleEndian,
                    UnsafeRawBufferPointer(rebasing: rest[..<length])
                ))
            rest = UnsafeRawBufferPointer(rebasing: rest[length...])
        }
        return found.sorted { $0.ordinal < $1.ordinal }.flatMap { [UInt8]($0.bytes) }
    }

    /// Applies events for existing and new customers, and advances the clock. If the engine then has no work pending,
    /// installs other rules. Returns true if it installed them.
    private static func exercise(_ engine: Engine) -> Bool {
        let begin = min(max(engine.clock ?? 0, 0), Limits.latestTime - 5_000 * 86_400_000)
        let ids: [[UInt8]] = [Array("c0".utf8), Array("c1".utf8), Array("somebody new".utf8)]
        for (number, id) in ids.enumerated() {
            let orderState = OrderState(isVoided: number == 1, updatedAt: begin, returned: number == 0 ? nil : 10)
            for kind in [EngineInput.Kind.purchase, .click, .refund, .order] {
                id.withUnsafeBytes { id in
                    withUnsafePointer(to: orderState) { orderState in
                        let input = EngineInput(
                            kind: kind, customer: id, event: id, order: id, occurredAt: begin, amount: 100,
                            addsToOrder: number == 0, clickDeduplication: 60_000, orderState: orderState)
                        _ = engine.apply(input, at: max(begin, engine.clock ?? begin))
                    }
                }
            }
        }
        for days in [Int64(0), 1, 40, 100, 1_200] {
            let time = begin + days * 86_400_000
            for _ in 0..<3 where engine.clock.map({ $0 < Limits.latestTime - 5_000 }) ?? false {
                engine.finishSlice(advancingTo: time)
            }
        }
        if !engine.isSettled { return false }
        engine.install(oldRules, limits: StateLimits())
        engine.finishSlice(advancingTo: nil)
        return true
    }
}
