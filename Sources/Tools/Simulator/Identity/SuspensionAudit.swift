// Checks, while a shard's journal is replayed, that nothing is decided about a customer who waits for a merged id's
// state, and that the last `join` decides them once.
import Codec
import Engine
import Model
import Worker

struct SuspensionAudit {
    private let world: World
    private let model: IdentityModel?
    private let shard: Int32
    /// False if a rebuild began after the first record of the intake's events.
    let hasAllRecords: Bool
    private var suspended: Set<String> = []
    /// The first violation.
    private(set) var violation: String?

    init(_ genesis: JournalRecord, _ model: IdentityModel?, _ world: World) {
        (self.world, self.model, shard) = (world, model, genesis.shard)
        hasAllRecords = genesis.genesis.startOffsets[World.outputs.events] == 0
    }

    /// Checks one record and its effects, which are those of the engine from the byte offset `start` on.
    mutating func check(_ entry: LogEntry, _ disposition: Disposition, _ engine: Engine, from start: Int) {
        guard let model else { return }
        let (record, customer) = (ControlRecord(entry.value), entry.keyText)
        if record != nil && disposition != .control { fail("a control record for \(customer) was refused") }
        // The model, and not only the record, says that a linking event meets a suspended customer.
        if record == nil && hasAllRecords && model.linkingRecords[entry.timestamp] == customer {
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
        while reader.remaining > 0, let effect = try? reader.readEffect() {
            let customer = String(decoding: effect.customer, as: UTF8.self)
            // A new version ends the warnings and tags that it no longer has, which is no decision.
            let isRemoval = effect.cause == .version && (effect.kind == .warningResolved || effect.kind == .tagLeft)
            if suspended.contains(customer) && !isRemoval {
                fail("\(customer) was decided while suspended: \(effect.kind), with the cause \(effect.cause)")
            }
            guard effect.kind == .rungChanged, effect.cause == .merge else { continue }
            world.statistics[.decisionAfterMerge] += 1
            if customer != survivor || !changedLadders.insert(Array(effect.name)).inserted {
                fail("a merge changed a rung of \(customer) other than once at the last join")
            }
        }
    }

    private mutating func fail(_ text: String) { if violation == nil { violation = "shard \(shard): \(text)" } }
}
