// Cleans up after a snapshot on a background thread: prunes old snapshots, then deletes the records that recovery no
// longer needs. The journal topic has one record per committed batch. Recovery replays it to restore a shard, the
// customer state of one partition.
import Model
import Synchronization
import Threads

package final class JournalTrimmer: Housekeeper {
    private struct State {
        /// The latest request for each shard.
        var requests: [Int32: CleanUp] = [:]
        var isStopping = false
        var denial: String?
    }

    private let brokers: any Brokers
    private let storage: any SnapshotStorage
    private let trimmedInput: String?
    private let copyLimit: @Sendable (CleanUp, any TopicAdmin) throws(TransportFailure) -> CleanUp.CopyLimit
    private let beforePruning: @Sendable (Int32, Digest) throws -> Void
    private let onFailure: @Sendable (String) -> Void
    private let state = Mutex(State())
    private let wakeup = Wakeup()

    /// `trimmedInput` is the input topic that is trimmed along with the journal, if there is one.
    ///
    /// `copyLimit` returns how far the shard's copies allow trimming.
    ///
    /// `beforePruning` receives the shard and its genesis. If it throws, nothing is deleted.
    ///
    /// `onFailure` is called when the journal cannot be trimmed. The trim is retried after the next snapshot.
    package init(
        _ brokers: any Brokers, storage: any SnapshotStorage, trimmedInput: String? = nil,
        copyLimit: @escaping @Sendable (CleanUp, any TopicAdmin) throws(TransportFailure) -> CleanUp.CopyLimit = {
            _, _ in .none
        },
        beforePruning: @escaping @Sendable (Int32, Digest) throws -> Void = { _, _ in },
        onFailure: @escaping @Sendable (String) -> Void
    ) {
        self.brokers = brokers
        self.storage = storage
        self.trimmedInput = trimmedInput
        self.copyLimit = copyLimit
        self.beforePruning = beforePruning
        self.onFailure = onFailure
        SystemThread.detached("trimmer") { [self] in run() }
    }

    package func cleanUp(_ request: CleanUp) {
        state.withLock { $0.requests[request.shard] = request }
        wakeup.signal()
    }

    /// Stops the thread. Requests that have not started are dropped, and the next snapshot's clean-up covers them.
    package func stop() {
        state.withLock { $0.isStopping = true }
        wakeup.signal()
    }

    /// Set from a deletion that the brokers have refused, as for a missing ACL, until the next one that succeeds.
    package var denial: String? { state.withLock { $0.denial } }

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

    private func pruneAndTrim(_ request: CleanUp, _ admin: any TopicAdmin) throws(TransportFailure) {
        do { try beforePruning(request.shard, request.genesis) } catch { throw .fatal(failureText(error)) }
        let deletions = try request.prune(storage, trimmedInput: trimmedInput) { () throws(TransportFailure) in
            try copyLimit(request, admin)
        }
        if deletions.isEmpty { return }
        do throws(TransportFailure) { try admin.deleteRecords(before: deletions) } catch {
            if case .fatal(let text) = error { state.withLock { $0.denial = text } }
            throw error
        }
        state.withLock { $0.denial = nil }
    }
}
