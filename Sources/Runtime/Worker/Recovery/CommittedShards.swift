// Loads a group's shards as of their last committed batch, one at a time. It joins no group and writes nothing, so the
// daemon may be running or not.
import Codec
import Engine
import Model
import Threads

package struct CommittedShards {
    /// A shard's customers, with its journal record and its rules versions as Kafka stores them.
    package typealias State = (engine: Engine, record: [UInt8], version: [UInt8], previousVersion: [UInt8]?)

    private let context: RecoveryContext
    private let makeSource: () throws(TransportFailure) -> any RecordSource

    /// The ranges of `reader` must end at the high watermark. `makeSource` creates a consumer without a group.
    package init(
        group: String, topics: OutputTopics, storage: any SnapshotStorage, copies: (any SnapshotCopies)? = nil,
        reader: any LogReader,
        makeSource: @escaping () throws(TransportFailure) -> any RecordSource, executors: any ExecutorFactory,
        clock: TrustedClock, progress: @escaping () -> Void
    ) {
        self.makeSource = makeSource
        var failingSince: Int64?
        context = RecoveryContext(
            group: group, topics: topics, bounds: BatchBounds(), inputs: [], clock: clock, storage: storage,
            executors: executors, observe: { _ in }, reader: reader, versions: VersionCache(source: ""),
            progress: {
                failingSince = nil
                progress()
            },
            pause: { () throws(TransportFailure) in
                let since = failingSince ?? clock.elapsed()
                failingSince = since
                if clock.elapsed() - since > 30_000 { throw .retriable("an input cannot be read") }
                clock.sleep(100)
            }, feedWatchdog: progress, replaysOlderEngines: true, copies: copies)
    }

    /// Throws `.denied` if the shard is lost, and `.abort` if the running daemon keeps deleting what is being read.
    package func load(_ index: Int32, attempts: Int = 3) throws(TransportFailure) -> State {
        // List the snapshots first, so that the journal has all of their batches.
        let listing = try list(index)
        do {
            var restore = ShardRestore(context, shard: index, try context.readJournal(of: index), listing)
            return try replay(&restore)
        } catch {
            let failure = CommittedShards.failure(error)
            if try list(index).usable != listing.usable {
                guard attempts > 1 else { throw .abort(failure.text) }
                return try load(index, attempts: attempts - 1)
            }
            guard case .denied(let reason) = failure else { throw failure }
            throw .denied("shard \(index) cannot be read: \(reason)" + listing.damaged.map { "; \($0.text)" }.joined())
        }
    }

    /// Returns what is left of a lost shard: its newest readable snapshot, or else no customers.
    package func salvage(_ index: Int32) throws(TransportFailure) -> State? {
        for snapshot in try list(index).usable {
            let journal = JournalHistory(only: snapshot.identity)
            var restore = ShardRestore(context, shard: index, journal, SnapshotListing(usable: [snapshot]))
            if let state = try? replay(&restore) { return state }
        }
        guard let last = try? context.readJournal(of: index).last,
            let version = try? context.version(last.record.version)
        else { return nil }
        let engine = last.record.genesis.makeEngine(rules: version.rules, limits: version.version.limits)
        return (engine, last.bytes, version.bytes, nil)
    }

    private func list(_ index: Int32) throws(TransportFailure) -> SnapshotListing {
        do { return try context.listSnapshots(of: index) } catch { throw CommittedShards.failure(error) }
    }

    private func replay(_ restore: inout ShardRestore) throws -> State {
        guard let last = restore.journal.last else { throw RecoveryError.lost("its journal is empty") }
        let shard = try restore.restore(upTo: last.record).0
        if let batch = try context.firstDifferingBatch(of: shard, makeSource) {
            throw RecoveryError.lost("batch \(batch) has a different result when it is replayed")
        }
        let previous = try shard.previousVersion.map(context.version)
        return (shard.engine, last.bytes, try context.version(shard.versionDigest).bytes, previous?.bytes)
    }

    private static func failure(_ error: any Error) -> TransportFailure {
        switch error {
        case RecoveryError.failure(let cause): failure(cause)
        case WorkerFailure.transport(let cause): cause
        case RecoveryError.lost(let text), RecoveryError.otherEngine(let text), WorkerFailure.refused(let text, _):
            .denied(text)
        default: error as? TransportFailure ?? .fatal("\(error)")
        }
    }
}

extension RecoveryContext {
    func readJournal(of index: Int32) throws(WorkerFailure) -> JournalHistory {
        try JournalHistory.read(
            TopicPartition(topic: topics.journal, partition: index), of: group, reader,
            progress: progress)
    }

    func readVersions() throws(WorkerFailure) {
        do throws(TransportFailure) {
            try versions.readStored(
                topics.versions, group: group, reader, progress: progress)
        } catch { throw .transport(error) }
    }

    /// Replays the shard's queued batches, and returns the first one that does not reproduce its committed result.
    func firstDifferingBatch(of shard: Shard, _ makeSource: () throws(TransportFailure) -> any RecordSource)
        throws(TransportFailure) -> UInt64?
    {
        guard shard.isReplaying else { return nil }
        shard.acceptsDifferences = false
        let source = try makeSource()
        defer {
            shard.discardRecords(release: source.release)
            source.close()
        }
        try source.assign(shard.fetchOffsets([], versions))
        var readAt = clock.elapsed()
        while true {
            try progress()
            switch shard.replayNextSlice(versions, headers: source.headers, release: source.release) {
            case .applied: continue
            case .done: return nil
            case .mismatch(let committed, _): return committed.batch
            case .replacedInput(let finding): throw .denied(finding)
            case .needsRecords:
                if case .failed(let failure)? = source.poll(timeout: 0) { throw failure }
                if try shard.read(from: source) { readAt = clock.elapsed() } else { source.wait(timeout: 50) }
                if clock.elapsed() - readAt > 180_000 { throw .retriable("timed out replaying shard \(shard.index)") }
            }
        }
    }
}
