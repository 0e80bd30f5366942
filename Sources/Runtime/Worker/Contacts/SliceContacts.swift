// Connects a shard's engine to the contact ledger. The ledger changes over time, so each history that the engine
// recalls is written into the slice. A replay, and a follower, take it from there and need no ledger.
import Codec
import Engine
import Intake
import Model

package final class SliceContacts: ContactMemory {
    private let writer: String
    /// The ledger while a live slice is applied, and nil in a replay.
    private var ledger: ContactLedger?
    private var recalled: ArraySlice<Slice.Recalled> = []
    private var calls: UInt32 = 0
    /// The records that the next batch must write.
    var records: [VersionsRecord.Encoded] = []

    package init(shard: Int32) { writer = String(shard) }

    /// Prepares the engine for a slice. `ledger` is nil if the slice comes from the journal.
    package func begin(_ slice: Slice, _ engine: Engine, ledger: ContactLedger?) {
        (self.ledger, recalled, calls) = (ledger, slice.recalled[...], 0)
        (engine.contactMemory, engine.pausesActions) = (self, slice.pausesActions)
        engine.hasReadGap = slice.hasReadGap
    }

    /// Adds to a live slice what the engine has recalled.
    func end(_ slice: inout Slice) { if ledger != nil { slice.recalled = Array(recalled) } }

    package func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory? {
        defer { calls += 1 }
        guard let ledger else { return recalled.first?.call == calls ? recalled.removeFirst().history : nil }
        let history = ledger.recall(id)
        if let history { recalled.append(.init(call: calls, history: history)) }
        return history
    }

    package func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer) {
        if let record = ledger?.add(history, for: id, writer: writer) { records.append(record) }
    }
}
