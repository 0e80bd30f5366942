// Checks, while replaying a shard's journal, that customers stay suspended during merges. The surviving customer of a
// merge is suspended from the `suspend` record until the last `join` record, which delivers a merged id's state. The
// rules must not be evaluated for the customer in between. The merge may move the customer only at that `join`, and at
// most once in each ladder.
//
// A ladder is a segmentation, and its rungs are the segments. The checks read the engine's effects, which are the
// decisions that become output events.
import Codec
import Engine
import Model
import Worker

struct SuspensionAudit {
    private let world: World
    private let model: IdentityModel?
    private let shard: Int32
    /// True unless the shard was rebuilt from partway through the events topic.
    let hasAllRecords: Bool
    private var suspended: Set<String> = []
    /// The suspended customers whom the undo of an edit has yet to restore.
    private var awaitingUndo: Set<String> = []
    /// The first violation.
    private(set) var violation: String?

    init(_ genesis: JournalRecord, _ model: IdentityModel?, _ world: World) {
        (self.world, self.model, shard) = (world, model, genesis.shard)
        hasAllRecords = genesis.genesis.startOffsets[World.outputs.events] == 0 && !genesis.genesis.beginsWithState
    }

    mutating func noteVersion(isUndo: Bool) { awaitingUndo = isUndo ? suspended : [] }

    /// Checks one record and its effects, which begin at byte offset `start` in the engine's effect buffer.
    mutating func check(_ entry: LogEntry, _ disposition: Disposition, _ engine: Engine, from start: Int) {
        guard let model else { return }
        let (record, customer) = (ControlRecord(entry.value), entry.keyText)
        if record != nil && disposition != .control { fail("a control record for \(customer) was refused") }
        // The customer must already be suspended when an event that links another id to them is applied. Take the
        // suspension from the model, so that the check also detects a missing or late `suspend` record.
        if record == nil && hasAllRecords && model.linkingRecords[entry.sourceTimestamp] == customer {
            suspended.insert(customer)
        }
        let isLastJoin = record?.kind == .join && record?.isLast == true
        if isLastJoin || record?.kind == .leave || record?.kind == .erase { suspended.remove(customer) }
        checkEffects(engine, from: start, resuming: isLastJoin ? customer : nil)
        if record?.kind == .suspend { suspended.insert(customer) }
    }

    mutating func checkEffects(_ engine: Engine, from start: Int, resuming survivor: String? = nil) {
        if model == nil { return }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: engine.effects.bytes[start...]))
        var changedLadders: Set<[UInt8]> = []
        var restored: Set<String> = []
        defer { awaitingUndo.subtract(restored) }
        while reader.remaining > 0, let effect = try? reader.readEffect() {
            let customer = String(decoding: effect.customer, as: UTF8.self)
            // A new rules version ends the warnings and tags that it no longer defines. That is allowed during a
            // suspension, because no rule is evaluated.
            let isRemoval = effect.cause == .version && (effect.kind == .warningResolved || effect.kind == .tagLeft)
            // Nor does an undo evaluate them. It gives the customer the verdicts from before their suspension, once.
            let isRestored = effect.cause == .version && awaitingUndo.contains(customer)
            if isRestored { restored.insert(customer) }
            if suspended.contains(customer) && !isRemoval && !isRestored {
                fail("\(customer) was evaluated while suspended: \(effect.kind), with the cause \(effect.cause)")
            }
            guard effect.kind == .rungChanged, effect.cause == .merge else { continue }
            world.statistics[.decisionAfterMerge] += 1
            if customer != survivor || !changedLadders.insert(Array(effect.name)).inserted {
                fail("a merge changed a rung of \(customer) twice, or at a record other than their last join")
            }
        }
    }

    private mutating func fail(_ text: String) { if violation == nil { violation = "shard \(shard): \(text)" } }
}
