// Cleans up after a snapshot on a background thread: prunes old snapshots, then deletes the records that recovery no
// longer needs. The journal topic has one record per committed batch. Recovery replays it to restore a shard, the
// customer state of one partition.
import Model
import Synchronization
import Threads

package final class JournalTrimmer: Housekeeper {
    private struct Request {
        var group: String
        var shard: Int32
        var genesis: Digest
        var keep: Int
        var journal: TopicPartition
        var offsets: [UInt64: Int64]
    }

    private struct State {
        /// The latest request for each shard.
        var requests: [Int32: Request] = [:]
        var isStopping = false
    }

    private let brokers: any Brokers
    private let storage: any SnapshotStorage
    private let isCurrent: @Sendable (SnapshotIdentity, Digest) -> Bool
    private let inputOffsets: @Sendable (SnapshotIdentity) -> [(TopicPartition, Int64)]
    private let beforePruning: @Sendable (Int32, Digest) throws -> Void
    private let onFailure: @Sendable (String) -> Void
    private let state = Mutex(State())
    private let wakeup = Wakeup()

    /// `isCurrent` returns whether a snapshot belongs to the genesis with the given id. A genesis is the first journal
    /// record of a shard's state, and each rebuild starts a new one.
    ///
    /// `inputOffsets` returns a snapshot's offsets in the input partitions that are trimmed along with the journal.
    ///
    /// `beforePruning` receives the shard and its genesis. If it throws, nothing is deleted.
    ///
    /// `onFailure` is called when the journal cannot be trimmed. The trim is retried after the next snapshot.
    package init(
        _ brokers: any Brokers, storage: any SnapshotStorage,
        isCurrent: @escaping @Sendable (SnapshotIdentity, Digest) -> Bool,
        inputOffsets: @escaping @Sendable (SnapshotIdentity) -> [(TopicPartition, Int64)] = { _ in [] },
        beforePruning: @escaping @Sendable (Int32, Digest) throws -> Void = { _, _ in },
        onFailure: @escaping @Sendable (String) -> Void
    ) {
        self.brokers = brokers
        self.storage = storage
        self.isCurrent = isCurrent
        self.inputOffsets = inputOffsets
        self.beforePruning = beforePruning
        self.onFailure = onFailure
        SystemThread.detached("trimmer") { [self] in run() }
    }

    package func cleanUp(
        group: String, shard: Int32, genesis: Digest, keep: Int, journal: TopicPartition, offsets: [UInt64: Int64]
    ) {
        let request = Request(
            group: group, shard: shard, genesis: genesis, keep: keep, journal: journal, offsets: offsets)
        state.withLock { $0.requests[shard] = request }
        wakeup.signal()
    }

    /// Stops the thread. Requests that have not started are dropped, and the next snapshot's clean-up covers them.
    package func stop() {
        state.withLock { $0.isStopping = true }
        wakeup.signal()
    }

    private func run() {
        while true {
            wakeup.wait(timeout: 60_000)
            let (requests, isStopping) = state.withLock { state in
                defer { state.requests = [:] }
                return (state.requests, state.isStopping)
            }
            if isStopping { return }
            if requests.isEmpty { continue }
            do throws(TransportFailure) {
                let admin = try brokers.admin()
                defer { admin.close() }
                for request in requests.values {
                    // A failure for one shard must not keep the other shards from being pruned and trimmed.
                    do throws(TransportFailure) { try pruneAndTrim(request, admin) } catch { onFailure(error.text) }
                }
            } catch { onFailure(error.text) }
        }
    }

    private func pruneAndTrim(_ request: Request, _ admin: any TopicAdmin) throws(TransportFailure) {
        do { try beforePruning(request.shard, request.genesis) } catch { throw .fatal(failureText(error)) }
        let oldest = storage.prune(group: request.group, shard: request.shard, keep: request.keep) {
            isCurrent($0, request.genesis)
        }
        guard let oldest, let offset = request.offsets[oldest] else { return }
        let kept = storage.list(group: request.group, shard: request.shard).usable
        let inputs = kept.first { $0.batch == oldest && isCurrent($0, request.genesis) }.map(inputOffsets) ?? []
        try admin.deleteRecords(before: [(request.journal, offset)] + inputs)
    }
}
