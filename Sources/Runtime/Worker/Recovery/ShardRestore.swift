// Restores a shard (the customer state of one partition) from committed data. It loads the newest usable snapshot, or
// falls back to the empty state of the genesis, the first record of the journal topic. It then queues the journal's
// later batches for replay.
//
// Nothing here uses the consumer group or commits anything. Any process that can read the journal, the inputs and the
// snapshots or their copies can restore a shard.
import Codec
import Engine
import Model
import Threads

struct ShardRestore {
    let context: RecoveryContext
    let index: Int32
    let journal: JournalHistory
    let listing: SnapshotListing
    /// The error from a snapshot that is unreadable now but may be readable later. While this is set, the state is not
    /// considered lost.
    private(set) var transientFailure: SnapshotFailure?
    private var lacksUnreadRecords = false

    init(_ context: RecoveryContext, shard index: Int32, _ journal: JournalHistory, _ listing: SnapshotListing) {
        (self.context, self.index, self.journal, self.listing) = (context, index, journal, listing)
        transientFailure = listing.damaged.first(where: \.mayBeTransient)
        for failure in listing.damaged { reportUnusable(failure.text) }
        if let failure = listing.topicFailure { reportUnusable("its copies cannot be listed: \(failure.text)") }
    }

    private func reportUnusable(_ reason: String) { context.observe(.snapshotUnusable(shard: index, reason: reason)) }

    /// Restores the shard from its newest usable snapshot, or from its genesis if there is none. Queues the later
    /// batches for replay, up to `last`, the journal's last record.
    mutating func restore(upTo last: JournalRecord) throws(RecoveryError) -> (Shard, RecoveryPoint) {
        do throws(RecoveryError) { return try restoreListed(upTo: last) } catch {
            if case .failure = error { throw error }
            try listing.requireComplete()
            throw error
        }
    }

    private mutating func restoreListed(upTo last: JournalRecord) throws(RecoveryError) -> (Shard, RecoveryPoint) {
        for snapshot in listing.usable {
            let identity = snapshot.identity
            guard let entryIndex = journal.index(of: identity) else {
                reportUnusable("batch \(identity.batch): the committed journal does not contain this batch")
                continue
            }
            let record = journal.entries[entryIndex].record
            // Run these checks first, because loading the file is slow and a process that keeps a read-only copy of the
            // shard retries a failed restore again and again.
            try checkRetained(record.offsets, after: record.batch, to: last)
            try context.checkEngine(of: ArraySlice(journal.entries[(entryIndex + 1)...].map(\.record)), upTo: last)
            guard let shard = try load(snapshot, record) else { continue }
            try planReplay(shard, journal.entries[(entryIndex + 1)...], upTo: last)
            return (shard, snapshot.recoveryPoint)
        }
        guard let first = journal.entries.first, first.record.batch == 0 else {
            throw .lost("there is no usable snapshot, and its journal no longer starts with its genesis")
        }
        try checkRetained(first.record.offsets, after: 0, to: last)
        let version = try context.version(first.record.version)
        let shard = context.shard(
            first.record, version, sealed: JournalPosition(batch: 0, chain: first.record.chain, record: first.bytes))
        try planReplay(shard, journal.entries.dropFirst(), upTo: last)
        return (shard, .genesis)
    }

    /// Returns the error to report when the state cannot be restored. It is no loss while a snapshot may become readable.
    func refusal(lost reason: String) -> WorkerFailure {
        let text = "shard \(index) cannot be recovered: \(reason)"
        guard let failure = transientFailure else {
            return .refused(text, lacksUnreadRecords ? .unreadRecords : .shard)
        }
        return .refused(
            "\(text). A snapshot that may contain the missing state cannot be read: \(failure.text). Fix that problem or delete the file, then start rfmd again"
        )
    }

    /// Checks that no configured input was recreated, and that retention has not deleted any unread records.
    mutating func checkUnreadRecords(_ last: JournalRecord) throws(RecoveryError) {
        var lost: String?
        for topic in context.versions.configured.version.mappings.map(\.topic) {
            guard let offset = last.offsets[topic] else { continue }
            let partition = TopicPartition(topic: topic, partition: index)
            let first = try context.logStart(of: partition, readUpTo: offset, by: last)
            if first > offset && lost == nil {
                let pronoun = first - offset == 1 ? "it was" : "they were"
                lost = "\(partition.describeDeletion(of: offset..<first)) before \(pronoun) read"
            }
        }
        lacksUnreadRecords = lost != nil
        if let lost { throw .lost(lost) }
    }

    // MARK: Planning the replay

    /// Queues these journal entries for replay, and checks that the replay is possible.
    func planReplay(
        _ shard: Shard, _ entries: ArraySlice<JournalHistory.Entry>, upTo last: JournalRecord
    ) throws(RecoveryError) {
        let added = try context.planReplay(shard, ArraySlice(entries.map(\.record)), upTo: last)
        try checkRetained(added, after: shard.sealed.batch, to: last)
    }

    /// Checks that the inputs still hold the records that replay needs, from `offsets` up to the offsets in `last`.
    private func checkRetained(
        _ offsets: [String: Int64], after batch: UInt64, to last: JournalRecord
    ) throws(RecoveryError) {
        for (topic, offset) in offsets.sorted(by: { $0.key < $1.key }) where last.offsets[topic] != offset {
            let partition = TopicPartition(topic: topic, partition: index)
            // This includes inputs that are no longer configured.
            let first = try context.logStart(of: partition, readUpTo: last.offsets[topic] ?? offset, by: last)
            if first > offset {
                let verb = first - offset == 1 ? "is" : "are"
                throw .lost(
                    "\(partition.describeDeletion(of: offset..<first)), but \(verb) needed to replay the batches after batch \(batch)"
                )
            }
        }
    }

    // MARK: Loading a snapshot

    /// Loads a snapshot into a new shard. Returns nil if the file turns out to be unusable, so that the caller tries
    /// the next one.
    mutating func load(_ snapshot: StoredSnapshot, _ record: JournalRecord, hasReadVersions: Bool = false)
        throws(RecoveryError) -> Shard?
    {
        let (context, identity) = (context, snapshot.identity)
        let version = try context.version(record.version)
        var shard: Shard?
        var recoveryError: RecoveryError?
        var lacksVersion = false
        let journalPosition = JournalPosition(
            batch: identity.batch, chain: identity.chain, record: identity.journalRecord)
        let file = "batch \(identity.batch)"
        let prefaulter = MemoryPrefaulter(context.executors, .normal)
        let indexer = BackgroundIndexer(context.executors)
        do throws(SnapshotFailure) {
            let interruption = try context.load(snapshot) { (chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                context.feedWatchdog()
                do throws(Engine.CorruptState) {
                    if let shard {
                        try shard.engine.restoreCustomers(chunk)
                        indexer.index(shard.engine)
                        return prefaulter.touch(aheadOf: shard.engine)
                    }
                    let (digest, header) = try SnapshotProgress.split(header: chunk)
                    var previous: KnownVersion?
                    if let digest {
                        // A copy is being read with the only client that could read the rules versions.
                        if case .copy = snapshot, !hasReadVersions, context.versions.stored[digest] == nil {
                            lacksVersion = true
                            throw Engine.CorruptState(reason: "the previous rules version has not been read")
                        }
                        do throws(RecoveryError) { previous = try context.version(digest) } catch {
                            recoveryError = error
                            throw Engine.CorruptState(reason: "the previous rules version is unknown")
                        }
                    }
                    let new = context.shard(record, version, sealed: journalPosition, previousVersion: previous?.digest)
                    try new.engine.restoreHeader(header, oldRules: previous?.rules)
                    shard = new
                } catch { throw .damaged(file: file, reason: error.reason) }
            }
            if let interruption {
                recoveryError = .failure(.transport(interruption))
                throw .io(file: file, reason: interruption.text)
            }
            guard let shard else { throw .damaged(file: file, reason: "the snapshot contains no state") }
            guard indexer.wait() else { throw .io(file: file, reason: "loading was cancelled") }
            do throws(Engine.CorruptState) { try shard.engine.finishRestore() } catch {
                throw .damaged(file: file, reason: error.reason)
            }
        } catch {
            // Wait for the indexer. It may still be working on this state, and would keep that memory allocated while
            // the next snapshot loads.
            _ = indexer.wait()
            if let recoveryError { throw recoveryError }
            if lacksVersion {
                do throws(WorkerFailure) { try context.readVersions() } catch { throw .failure(error) }
                return try load(snapshot, record, hasReadVersions: true)
            }
            reportUnusable(error.text)
            if error.mayBeTransient { transientFailure = error }
            return nil
        }
        return shard
    }
}
