// Fuzzes control records, and the states of merged customers that they carry. Whatever a shard accepts, it must keep
// running, and its snapshots and contact histories must remain readable.
import Codec
import Config
import Engine
import Model
import Rules
import Worker

extension FuzzTarget {
    /// Each part of the input is a customer id of one byte, followed by a control record.
    static let control = FuzzTarget(
        "control", tokens: [FuzzInputReader.separator, "\u{7F}rfmd\u{1}"],
        accepts: { bytes throws(Finding) in
            let shard = ControlCheck(edition: .current)
            let accepted = try FuzzInputReader.parts(of: bytes).map { part throws(Finding) in
                guard let record = part.dropFirst().withUnsafeBytes({ ControlRecord($0) }) else { return false }
                try Finding.require(
                    record.encoded.withUnsafeBytes { ControlRecord($0) } == record, "the record changed in a round trip"
                )
                return shard.apply(record, to: [part[0]])
            }
            try shard.checkReadable()
            return !accepted.contains(false)
        })

    /// Each part of the input is a state. They all join one customer, so that they can have orders in common.
    static let moved = FuzzTarget(
        "moved", tokens: [FuzzInputReader.separator], maxLength: 8_192,
        accepts: { bytes throws(Finding) in try ControlCheck(edition: .current).join(bytes) })
}

package final class ControlCheck: ContactMemory {
    private let applier: RecordApplier
    private let rules: Ruleset
    private var histories: [ContactHistory] = []

    private static let version = ConfigurationCheck.loaded(
        """
        time: { clock: event }
        identity: {}
        attributes: { region: text, marketing: consent }
        dimensions: [category]
        actions: [view]
        preset: none
        ladders: [{ name: tier, rungs: [{ name: top, when: spend(90d) >= 100 }, { name: rest }] }]
        warnings: [{ name: silent, severity: low, when: since_order >= 10d, cooldown: 30d }]
        playbooks: [{ name: call, trigger: { warning: silent }, wait: 1d }]
        """
    ).version

    package init(edition: Edition) {
        var version = ControlCheck.version
        version.edition = edition
        do { rules = try version.ruleset() } catch { preconditionFailure("the rules do not compile: \(error)") }
        applier = RecordApplier(engine: Engine(rules: rules, hashKey: 7), version: version)
    }

    package func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory? { nil }

    package func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer) { histories.append(history) }

    /// Joins the states in `bytes`, and returns true if the shard accepts them all.
    package func join(_ bytes: UnsafeRawBufferPointer) throws(Finding) -> Bool {
        let accepted = FuzzInputReader.parts(of: bytes).map { state in
            var record = ControlRecord(.join)
            record.state = state
            record.isLast = true
            return apply(record, to: Array("b".utf8))
        }
        try checkReadable()
        return !accepted.contains(false)
    }

    fileprivate func apply(_ record: ControlRecord, to id: [UInt8]) -> Bool {
        applier.engine.contactMemory = self
        defer { applier.engine.contactMemory = nil }
        return id.withUnsafeBytes { id in
            let context = RecordContext(input: 0, key: id, timestamp: nil, wallTime: 1_761_000_000_000)
            if case .rejected = applier.apply(record, context, mute: .none) { return false }
            return true
        }
    }

    fileprivate func checkReadable() throws(Finding) {
        for history in histories {
            try Finding.require(
                history.encoded.withUnsafeBytes { ContactHistory(encoded: $0) } == history,
                "the ledger cannot read \(history)")
        }
        let engine = applier.engine
        // Check the state as it is, and again after its timers have fired and its orders have been rolled up.
        for days: Int64 in [0, 500] {
            engine.finishSlice(advancingTo: engine.clock.map { $0 + days * CivilTime.millisecondsPerDay })
            let snapshot = StateCheck.snapshot(engine)
            let copy = Engine(rules: rules, hashKey: 7)
            do throws(Engine.CorruptState) {
                try StateCheck(hasOldRules: false).restore(copy, snapshot.header.bytes, snapshot.customers.bytes)
            } catch { throw Finding("the snapshot after \(days) days is rejected: \(error.reason)") }
            withExtendedLifetime(snapshot) {}
            try Finding.require(copy.stateDigest() == engine.stateDigest(), "the digest differs after \(days) days")
        }
    }
}
