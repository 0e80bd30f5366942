// Finds the ids whose right result does not follow from the inputs alone, with or without a restore.
import Codec
import Worker

struct Exemptions {
    /// The ids with a record that was lost, that a limit refused, or that is in an input which some rules do not read.
    let incomplete: Set<String>
    /// Those of them that a recount has counted again without their deleted records.
    let recounted: Set<String>
    /// The ids that may change without an event: through a limit, such an input, backfill or a change of `visitors`.
    let muted: Set<String>

    init(_ world: World, lost: [String], readsAllInputs: Bool, recounts: ArraySlice<RestoreAttempt>) {
        let (options, actions) = (world.options, world.customerActions)
        /// Adds everyone whom merges or moved orders may connect with these ids.
        func connected(_ ids: [String]) -> Set<String> {
            var (ids, count) = (Set(ids), 0)
            while options.hasIdentity && ids.count > count {
                count = ids.count
                for action in actions.values {
                    let named = ([action.customer, action.into, action.order?.id ?? ""] + action.also).filter {
                        $0 != ""
                    }
                    if !ids.isDisjoint(with: named) { ids.formUnion(named) }
                }
            }
            return ids
        }
        let refused = world.cluster.everCommitted(in: World.outputs.deadLetters).filter {
            options.hasLimits && $0.errorHeader("reason")?.hasPrefix("limit") == true
        }
        let unread =
            refused.map(\.keyText) + actions.values.map(\.customer).filter { $0.hasPrefix("x") && !readsAllInputs }
        incomplete = connected(unread + lost)
        recounted = connected(recounts.flatMap(\.lostIDs))
        let journal = world.cluster.everCommitted(in: World.outputs.journal)
        func emitFrom(before end: Int64) -> Int64 {
            let records = journal.filter { $0.timestamp < end }.compactMap { $0.value.flatMap { JournalRecord($0) } }
            return records.map(\.genesis.emitFrom).max() ?? .min
        }
        let (original, latest) = (emitFrom(before: recounts.first?.beganAt ?? .max), emitFrom(before: .max))
        let committed = Set(world.producedLogs.flatMap { $0.everCommitted().map(\.entry.timestamp) })
        /// A recount announces the effects of all that the inputs held when it began. Only a record that arrives later,
        /// with an older timestamp, is backfill on its account.
        func isBeforeStart(_ timestamp: Int64, _ action: CustomerAction) -> Bool {
            let isLate = committed.contains(timestamp) && recounts.last?.settledEvents.contains(action.eventID) == false
            return timestamp < (isLate ? latest : original)
        }
        let clears = options.hasVisitors && Set(options.rules).count > 1
        let silent = actions.filter { isBeforeStart($0, $1) || $1.isBackfill || clears && $1.kind == .click }
        muted = connected(unread + silent.values.map(\.customer))
        world.waives(.lostRecords, if: !incomplete.isEmpty)
        world.waives(.mutedCustomers, if: !muted.isEmpty)
    }
}
