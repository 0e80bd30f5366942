// Aborts hanging transactions from this worker's earlier producers before recovery starts
// (docs/development/decisions/0010). Recovery restores each shard, the customer state of one partition, from its
// journal, the log of its committed batches.
import Codec
import Model
import Rules

extension AssignmentRecovery {
    /// Brokers normally write markers almost immediately. A transaction that stays open for this many ms may have lost
    /// its markers.
    private static let hangingTimeoutMilliseconds: Int64 = 5_000
    /// The maximum number of attempts to abort a hanging transaction. The abort's own markers can be lost too.
    private static let maxAborts = 3

    /// Returns the committed input offsets. It first waits until they are stable and the shards' output partitions have
    /// no open transactions.
    ///
    /// The producer is already initialised, so the coordinator has no open transaction for its transactional id. Any
    /// transaction that is still open is one of two kinds:
    ///
    /// - It belongs to another member, which has not finished it yet.
    /// - It belongs to this transactional id, and the coordinator completed it without writing its markers. Recovery
    ///   could never read past it, and this producer's next commit would make its records visible.
    ///
    /// Aborting a new transaction in the same partitions ends the second kind and does not affect the first.
    ///
    /// As long as the offsets are stable, recovery proceeds even if the brokers cannot say whether a transaction is
    /// open, or if one is still open after the last abort. Reading the journal waits for open journal transactions
    /// anyway.
    func stableOffsets(using optional: OptionalOutputs) throws(WorkerFailure) -> [TopicPartition: Int64] {
        if inputs.isEmpty { return [:] }
        let ladders = session.configuredVersion.version.ladders
        let outputs = session.options.topics.partitions(shards: shards, ladders: ladders, using: optional)
        let clock = session.ports.clock
        var since = clock.elapsed()
        var checks = 0
        var abortsLeft = AssignmentRecovery.maxAborts
        while true {
            let open: [TopicPartition]?
            let committed: [TopicPartition: Int64]?
            do throws(TransportFailure) {
                open = try ifAvailable { () throws(TransportFailure) in try session.reader.openTransactions(in: outputs)
                }
                committed = try ifAvailable { () throws(TransportFailure) in
                    try session.member.source.committedOffsets(inputs)
                }
            } catch { throw .transport(error) }
            if let committed, open?.isEmpty == true { return committed }
            checks += 1
            // Require at least two checks. A single request can take the whole timeout, and its response describes the
            // state at the time the request was sent.
            let isOverdue = checks > 1 && clock.elapsed() - since >= AssignmentRecovery.hangingTimeoutMilliseconds
            if isOverdue, let committed, open == nil || abortsLeft == 0 { return committed }
            if isOverdue && abortsLeft > 0 {
                try abortHangingTransaction(open ?? [], committed == nil ? inputs : [])
                abortsLeft -= 1
                (since, checks) = (clock.elapsed(), 0)
            }
            do throws(TransportFailure) { try context.pause() } catch { throw .transport(error) }
        }
    }

    /// Returns the result of `request`, or nil if the brokers cannot provide it now and the caller should try again.
    private func ifAvailable<Response>(_ request: () throws(TransportFailure) -> Response) throws(TransportFailure)
        -> Response?
    {
        do throws(TransportFailure) { return try request() } catch {
            switch error {
            case .retriable, .missing: return nil
            case .abort, .fatal, .fenced, .denied: throw error
            }
        }
    }

    /// Ends a hanging transaction by aborting a new one that covers the same partitions. The new transaction writes a
    /// message to each `open` partition and includes dummy offsets for `inputs`.
    private func abortHangingTransaction(_ open: [TopicPartition], _ inputs: [TopicPartition]) throws(WorkerFailure) {
        session.observe(.hangingTransactions(open))
        session.committer.abort(in: open, InputOffsets(offsets: inputs.map { ($0, 0) }, membership: membership))
        let until = session.ports.clock.elapsed() + Limits.drainMilliseconds
        do throws(TransportFailure) {
            while try session.committer.takeReport() == nil {
                if session.ports.clock.elapsed() > until {
                    throw .abort(
                        "a hanging transaction could not be aborted within \(Limits.drainMilliseconds / 1_000) s")
                }
                try context.pause()
            }
        } catch { throw .transport(error) }
    }
}
