// The part of the intake that exists only with `identity` or `erasure`. It connects the `CustomerRouter` to the topics, and
// does the periodic work that removes erased ids from them.
import Codec
import Intake
import Model

final class IntakeIdentity {
    let router: CustomerRouter
    private let topics: OutputTopics
    private let owners: OrderOwnerIndex
    private var needsFormat: Bool
    private var hasStoredErasure: Bool
    private var repeatsOpenMerges: Bool
    /// Whether the state topic may still name an erased id as the owner of an order.
    private var hasErasedOwners = false
    private var nextPeriodAt = Int64.min
    private var stalledReminder = Reminder()

    /// How long a merge may stay open before it is logged as stalled, in ms.
    private static let stalledMilliseconds: Int64 = 60_000

    /// Returns nil if neither feature is configured. `isRebuild` is true if records of the relay topic may have been lost.
    init?(_ options: IntakeOptions, _ state: IntakeState, _ erased: ErasedList, isRebuild: Bool) throws(WorkerFailure) {
        if !state.aliases.isEmpty && options.identity == nil {
            throw .refused(
                "customers have been merged, and their old ids would become customers again: add 'identity' to the configuration, or undo all merges with 'rfmd recount'"
            )
        }
        if state.hasErased && erased.isEmpty {
            throw .refused(
                options.erasure == nil
                    ? "customers have been erased, and could come back: add 'erasure' to the configuration"
                    : "the topic '\(options.topics.erased)' has lost its records, so erased customers could come back. Restore it, or run 'rfmd recount' and erase them again"
            )
        }
        if options.identity == nil && options.erasure == nil { return nil }
        router = CustomerRouter(
            identity: options.identity, erasure: options.erasure, aliases: AliasTable(state.aliases.values),
            erased: erased)
        (topics, owners) = (options.topics, state.owners)
        (needsFormat, hasStoredErasure, repeatsOpenMerges) = (state.format < 2, state.hasErased, isRebuild)
    }

    /// Whether the sources must wait until some merges have ended. This bounds what the shards keep for them.
    var hasTooManyOpenMerges: Bool { router.aliases.openMerges.count >= Limits.openMerges }

    /// When the oldest open merge began, in ms.
    private var oldestOpenMerge: Int64? { router.aliases.openMerges.values.min().map(CustomerRouter.start) }

    func describe(in status: inout IntakeStatus) {
        (status.identity, status.aliases, status.erasedIDs) = (router.counts, router.aliases.count, router.erased.count)
        (status.openMerges, status.oldestOpenMerge) = (router.aliases.openMerges.count, oldestOpenMerge)
    }

    func stalledEvent(now: Int64, elapsed: Int64) -> WorkerEvent? {
        guard let since = oldestOpenMerge, now - since > IntakeIdentity.stalledMilliseconds else {
            _ = stalledReminder.end()
            return nil
        }
        guard stalledReminder.isDue(at: elapsed) else { return nil }
        // A shard that was rebuilt may have lost the request.
        repeatsOpenMerges = true
        return .mergesStalled(count: router.aliases.openMerges.count, milliseconds: now - since)
    }

    /// Passes on the states of merged customers that shards have written to the relay topic.
    func receive(_ records: ArraySlice<RawRecord>, _ add: (CustomerRouter.Output) -> Void) {
        for record in records {
            if let id = record.key, let state = ControlRecord(record.value) {
                router.receive(state, of: Array(id), add)
            }
        }
    }

    func begin(_ batch: inout IntakeBatch, _ add: (CustomerRouter.Output, inout IntakeBatch) -> Void) {
        if exchange(&needsFormat, with: false) { batch.stateRecords.append(.format(2)) }
        if exchange(&repeatsOpenMerges, with: false) { router.repeatOpenMerges { add($0, &batch) } }
    }

    /// Adds what the router has changed. Call it after every record, so that the next one finds no erased owner.
    func addChanges(to batch: inout IntakeBatch) {
        let changes = router.takeChanges()
        batch.stateRecords += changes.aliases.map { .alias(key: Digest(of: $0.id), $0.alias) }
        batch.erasedRecords += changes.erasedRecords
        for id in changes.erasedIDs where owners.forget(id) { hasErasedOwners = true }
        if !router.erased.isEmpty && !exchange(&hasStoredErasure, with: true) {
            batch.stateRecords.append(.hasErased)
        }
    }

    /// Once per period, it writes a filler to every shard and overwrites the owners that are erased ids. No batch may be
    /// in flight.
    func doPeriodicWork(
        _ batch: inout IntakeBatch, partitions: Int32, _ clock: TrustedClock, _ reader: any LogReader,
        progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        guard let erasure = router.erasure, clock.elapsed() >= nextPeriodAt else { return }
        if hasErasedOwners {
            // The index has only hashes of the order ids, which the keys need.
            let partition = TopicPartition(topic: topics.intake, partition: 0)
            guard let range = try? reader.range(of: partition) else { return }
            try reader.read(partition, from: range.first, end: range.end, progress: progress) { record in
                guard let key = record.key,
                    case .owner(let source, let order, let customer?, _)? = IntakeStateRecord(
                        key: key, value: record.value),
                    router.erased[customer] != nil
                else { return }
                owners.rewriteIfForgotten(order, source: source)
            }
            hasErasedOwners = false
        }
        nextPeriodAt = clock.elapsed() + erasure.period
        let filler = ControlRecord(.filler).encoded
        for partition in 0..<partitions {
            batch.add(key: [], value: filler, partition: partition, timestamp: clock.now())
        }
    }
}
