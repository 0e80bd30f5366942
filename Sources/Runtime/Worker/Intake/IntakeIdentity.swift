// Handles customer merges and erasures for the intake, the stage that maps source records and repartitions them by
// customer. This class is used only if `identity` or `erasure` is configured. It connects the `CustomerRouter` to the
// topics, and periodically removes erased ids from those topics.
//
// A shard is the customer state of one partition. In a merge, the old id's shard writes that id's state to the relay
// topic, and the intake forwards the state to the shard of the id that remains. Until then, the merge is open.
import Codec
import Intake
import Model
import Threads

final class IntakeIdentity {
    let router: CustomerRouter
    /// The time that a shard would have reached if it had applied all records so far, in ms. It is used to timestamp
    /// order updates that have no `updated_at`.
    private(set) var clock: Int64
    private let topics: OutputTopics
    private let owners: OrderOwnerIndex
    /// True until the intake's state topic is marked as format 2, which merges and erasures need.
    private var needsFormat: Bool
    /// True once the state topic records that at least one id has been erased.
    private var hasStoredErasure: Bool
    /// True if the next batch must request the state of every open merge again.
    private var repeatsOpenMerges: Bool
    /// Whether the state topic may still name an erased id as the owner of an order, meaning the customer who placed
    /// it.
    private var hasErasedOwners = false
    /// How far the contact ledger has been read, and when to read on, in elapsed ms.
    private var ledgerOffset: Int64?
    private var nextLedgerReadAt = Int64.min
    /// Says which imports were taken back. It is nil until `readLedger` has run.
    private(set) var published: PublishedState?
    private var nextPeriodAt = Int64.min
    private var stalledReminder = Reminder()
    /// When this intake first looked for stalled merges, in elapsed ms.
    private var watchingSince: Int64?

    /// How long a merge may stay open before it is logged as stalled, in ms.
    private static let stalledMilliseconds: Int64 = 60_000

    /// Returns nil if neither feature is configured. `isRebuild` is true if records in the relay topic may have been
    /// lost.
    init?(_ options: IntakeOptions, _ state: IntakeState, _ erased: ErasedList, isRebuild: Bool) throws(WorkerFailure) {
        if !state.aliases.isEmpty && options.identity == nil {
            throw .refused(
                "customers have been merged, and without 'identity' their old ids would become separate customers again: add it to the configuration, or undo all merges with 'rfmd recount'"
            )
        }
        if state.hasErased && erased.isEmpty {
            if options.erasure == nil {
                throw .refused(
                    "customers have been erased, and their data could reappear: add 'erasure' to the configuration")
            }
            throw .refused(
                "the topic '\(options.topics.erased)' has lost its records, so erased customers could reappear", .topic)
        }
        if options.identity == nil && options.erasure == nil { return nil }
        router = CustomerRouter(
            identity: options.identity, erasure: options.erasure, aliases: AliasTable(state.aliases.values),
            erased: erased, book: AddressBook(state.book.values))
        (router.requestsTopic, router.latestRead) = (options.topics.requests, state.latestRead)
        (topics, owners, clock) = (options.topics, state.owners, state.clock)
        (needsFormat, hasStoredErasure, repeatsOpenMerges) = (state.format < 2, state.hasErased, isRebuild)
    }

    /// Whether the intake must stop reading its sources until some merges have completed. This limits the memory that
    /// shards use for open merges.
    var hasTooManyOpenMerges: Bool { router.aliases.openMerges.count >= Limits.openMerges }

    /// When the oldest open merge began, in ms.
    private var oldestOpenMerge: Int64? { router.aliases.openMerges.values.min().map(CustomerRouter.start) }

    /// Reads the contact ledger as soon as the rules need it, which may be only after a reload. After an upgrade the
    /// shards are still adding their customers to it, so it is read on until all of them have finished.
    func readLedger(
        _ options: IntakeOptions, _ reader: any LogReader, _ clock: TrustedClock, _ member: GroupMember
    ) throws(TransportFailure) {
        let isDue = clock.elapsed() >= nextLedgerReadAt && options.rules?.keepsContacts == true
        // One reading finds all undone imports, because no intake runs during an undo.
        guard isDue || published == nil && options.sources.contains(where: { $0.topic == topics.requests }) else {
            return
        }
        if isDue && ledgerOffset == nil { router.ledger = ContactLedger(group: options.group, now: clock.now()) }
        var state = PublishedState(group: options.group)
        func load(_ record: VersionsRecord) {
            if case .undoneImport = record.key { state.add(record) } else if isDue { router.ledger.load(record) }
        }
        let end = try retrying(member.pauseWhileBusy) { () throws(TransportFailure) in
            try reader.readVersions(
                topics.versions, group: options.group, from: ledgerOffset ?? 0, progress: member.pollWhileBusy,
                body: load)
        }
        published = published ?? state
        guard isDue else { return }
        ledgerOffset = end
        nextLedgerReadAt =
            (0..<options.partitions).allSatisfy(router.ledger.isComplete) ? .max : clock.elapsed() + 1_000
    }

    /// Ignores a timestamp from the far future, which would keep erased ids from returning after a move.
    func noteRead(_ timestamp: Int64, now: Int64, _ batch: inout IntakeBatch) {
        guard router.erasure != nil, timestamp > router.latestRead ?? .min,
            timestamp <= now + RecordApplier.clockTolerance
        else { return }
        (router.latestRead, batch.latestRead) = (timestamp, timestamp)
    }

    func advanceClock(to time: Int64, _ batch: inout IntakeBatch) {
        guard router.identity != nil, time > clock else { return }
        (clock, batch.clock) = (time, time)
    }

    func describe(in status: inout IntakeStatus) {
        status.identity = status.identity ?? CustomerRouter.Counts()
        (status.aliases, status.erasedIDs) = (router.aliases.count, router.erased.count)
        (status.openMerges, status.oldestOpenMerge) = (router.aliases.openMerges.count, oldestOpenMerge)
    }

    /// Returns a log event if a merge has been open for too long and a reminder is due.
    func stalledEvent(now: Int64, elapsed: Int64) -> WorkerEvent? {
        let watched = elapsed - (watchingSince ?? elapsed)
        watchingSince = watchingSince ?? elapsed
        guard let since = oldestOpenMerge, now - since > IntakeIdentity.stalledMilliseconds else {
            _ = stalledReminder.end()
            return nil
        }
        guard stalledReminder.isDue(at: elapsed) else { return nil }
        // Request the states again, because a shard that was rebuilt may have lost the first request.
        repeatsOpenMerges = true
        // A merge that was open in a backup, or when rfmd stopped, is old although no shard has kept it waiting.
        guard watched >= IntakeIdentity.stalledMilliseconds else { return nil }
        return .mergesStalled(count: router.aliases.openMerges.count, milliseconds: now - since)
    }

    /// Forwards the merged customers' states, which shards have written to the relay topic.
    func receive(_ records: ArraySlice<RawRecord>, _ add: (CustomerRouter.Output) -> Void) {
        for record in records {
            if let id = record.key, let state = ControlRecord(record.value) {
                router.receive(state, of: Array(id), add)
            }
        }
    }

    /// Adds the records that are due at the start of a batch: the format version and any repeated merge requests.
    func begin(_ batch: inout IntakeBatch, _ add: (CustomerRouter.Output, inout IntakeBatch) -> Void) {
        if exchange(&needsFormat, with: false) { batch.stateRecords.append(.format(2)) }
        if exchange(&repeatsOpenMerges, with: false) { router.repeatOpenMerges { add($0, &batch) } }
    }

    /// Adds the router's changes to the batch, and removes erased ids from the index of order owners. It must be called
    /// after every record, so that the next record cannot find an erased id as the owner of an order.
    func addChanges(to batch: inout IntakeBatch) {
        let changes = router.takeChanges()
        batch.stateRecords += changes.aliases.map { .alias(key: Digest(of: $0.id), $0.alias) }
        batch.stateRecords += changes.bookEntries.map { .addresses(key: Digest(of: $0.id), $0.entry) }
        batch.contactRecords += changes.contactRecords
        batch.erasedRecords += changes.erasedRecords
        for id in changes.erasedIDs where owners.forget(id) { hasErasedOwners = true }
        if !router.erased.isEmpty && !exchange(&hasStoredErasure, with: true) {
            batch.stateRecords.append(.hasErased)
        }
    }

    /// Runs the erasure cleanup, once per `ErasurePolicy.period`. It overwrites the state topic's records that name an
    /// erased id as the owner of an order. It also writes a filler record to every shard, so that even an idle shard
    /// writes a snapshot and the broker rolls a log segment. No batch may be in flight during the call.
    func doPeriodicWork(
        _ batch: inout IntakeBatch, partitions: Int32, _ clock: TrustedClock, _ reader: any LogReader,
        progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        guard let erasure = router.erasure, clock.elapsed() >= nextPeriodAt else { return }
        if hasErasedOwners {
            // Read the state topic to find the order ids. They are needed for the record keys, but the index stores
            // only their hashes.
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
            batch.add(key: [], value: filler, partition: partition, timestamp: clock.unconfirmedNow())
        }
    }
}
