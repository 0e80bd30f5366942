// Extends the catch-up of a recount that has deleted imported orders until they have been imported again. Corrections
// before that would describe customers without their history, and the import, which is backfill, would not undo them.
//
// The wait ends with a pause in the imported orders, and not with the mark that ends an import. A history may come in
// several imports, and not every configuration has those marks.
import Model

struct ImportWait {
    /// How long after the recount the import may begin, in ms.
    static let patience = CivilTime.millisecondsPerDay
    /// How long after the recount the wait ends even if backfill never pauses, in ms.
    static let limit = 2 * patience

    /// The wall time at which the wait ends, unless an imported order arrives first.
    var until: Int64
    /// How many more orders the recount has deleted than have been imported since.
    var missingOrders: Int64
    /// True once the inputs have been read as of the recount.
    var hasBegun = false

    /// The pause after which the import counts as complete, in ms. While orders are missing, another file may follow.
    var pause: Int64 { missingOrders > 0 ? 10 * 60_000 : 10_000 }
}

extension Engine {
    /// True while a recount has read the inputs, and only withholds its events. The state can then be queried.
    package var isAwaitingImport: Bool { gapEnd != nil && catchUp?.importWait?.hasBegun == true }

    /// The number of imported orders that the state has, or is still waiting for.
    package var importedOrderCount: Int64 {
        var count = catchUp?.importWait?.missingOrders ?? 0
        for ordinal in 0..<table.count {
            store.forEach(of: table.row(ordinal)) { entry in
                if entry.kind == .orderState && entry.flags.contains(.exportTime) { count += 1 }
            }
        }
        return count
    }

    /// Makes the recount that has just begun wait for an import, unless it has deleted no imported order.
    package func awaitImport(ofOrders count: Int64) {
        guard let catchUp, count > 0 else { return }
        catchUp.importWait = ImportWait(until: catchUp.restoredAt + ImportWait.patience, missingOrders: count)
    }

    /// Moves the end of the wait if `input` is an imported order. `wallTime` is that of the slice.
    package func noteBackfill(_ input: EngineInput, readAt wallTime: Int64) {
        guard let missing = catchUp?.importWait?.missingOrders, input.kind == .order, input.isImported else { return }
        catchUp?.importWait?.missingOrders = max(0, missing - 1)
        awaitPause(after: wallTime)
    }

    /// Spares a shard the rest of the day if the new import has no order for it.
    package func noteEndOfImport(readAt wallTime: Int64) {
        if isAwaitingImport { awaitPause(after: wallTime) }
    }

    private func awaitPause(after wallTime: Int64) {
        guard let catchUp, let pause = catchUp.importWait?.pause else { return }
        let latest = catchUp.restoredAt + ImportWait.limit
        catchUp.importWait?.until = min(wallTime + pause, latest)
        // The slice was cut for the former end.
        if wallTime < latest { hasReadGap = false }
    }
}
