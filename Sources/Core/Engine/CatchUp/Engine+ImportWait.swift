// Extends the catch-up of a recount that has deleted imported orders until they have been imported again. Corrections
// before that would describe customers without their history, and the import, which is backfill, would not undo them.
//
// The wait ends with a pause in the imported orders, and not with the mark that ends an import. A history may come in
// several imports, and not every configuration has those marks.
import Model

struct ImportWait {
    /// How long after the recount the import may begin, in ms.
    static let patience = CivilTime.millisecondsPerDay
    /// The pause after which the import counts as complete, in ms.
    static let pause: Int64 = 10 * 60_000
    /// How long after the recount the wait ends even if backfill never pauses, in ms.
    static let limit = 2 * patience

    /// The wall time at which the wait ends, unless an imported order arrives first.
    var until: Int64
    /// True once the inputs have been read as of the recount.
    var hasBegun = false
}

extension Engine {
    /// True while a recount has read the inputs, and only withholds its events. The state can then be queried.
    package var isAwaitingImport: Bool { gapEnd != nil && catchUp?.importWait?.hasBegun == true }

    /// True if the state has imported orders, or is still waiting for them.
    package var dependsOnImport: Bool {
        if catchUp?.importWait != nil { return true }
        return (0..<table.count).contains { ordinal in
            var hasImportedOrder = false
            store.forEach(of: table.row(ordinal)) { entry in
                if entry.kind == .orderState && entry.flags.contains(.exportTime) { hasImportedOrder = true }
            }
            return hasImportedOrder
        }
    }

    /// Makes the recount that has just begun wait for an import.
    package func awaitImport() {
        guard let catchUp else { return }
        catchUp.importWait = ImportWait(until: catchUp.restoredAt + ImportWait.patience)
    }

    /// Moves the end of the wait if `input` is an imported order. `wallTime` is that of the slice.
    package func noteBackfill(_ input: EngineInput, readAt wallTime: Int64) {
        guard let catchUp, catchUp.importWait != nil, input.kind == .order, input.isImported else { return }
        let latest = catchUp.restoredAt + ImportWait.limit
        catchUp.importWait?.until = min(wallTime + ImportWait.pause, latest)
        // The slice was cut for the former end.
        if wallTime < latest { hasReadGap = false }
    }
}
