// The log events that a worker reports to the operator. Each is reported once, when it happens, unless its comment says
// that it is repeated. No event is reported for a routine record or batch. A shard is the customer state of one
// partition, its journal is its log of committed batches, and the intake is the stage that maps and repartitions source
// records.
import Codec

package enum WorkerEvent: Sendable, Equatable {
    case assigned(shards: [Int32])
    case revoked(lost: Bool)
    /// The assignment is missing a partition, because other members have or had different inputs. The worker waits for
    /// the next rebalance.
    case assignmentUnusable(missing: TopicPartition)
    /// The worker has not received an assignment yet, not even an empty one. This is repeated at increasing intervals.
    case waitingForGroup
    /// The shard was restored. `from` is the recovery point, and `batches` is the number of journal batches to replay.
    case recovered(shard: Int32, from: RecoveryPoint, batches: Int)
    /// The replay has finished, and the shard is processing new records.
    case live(shard: Int32, batch: UInt64)
    /// A shard that was restored from a backup has brought its subscribers up to date.
    case restoreCaughtUp(shard: Int32)
    case profilesUnreadable(shard: Int32, reason: String)
    /// The shard's state could not be recovered and was discarded. `lost` gives the reason.
    case rebuilt(shard: Int32, lost: String)
    /// Another revision of the rules engine wrote the state, and `UpgradeCheck` is replaying the batches after the last
    /// snapshot.
    case checkingUpgrade
    /// The shard was taken over from an older engine, even though some replayed batches had different results.
    /// `batches` is how many.
    case replayDiffered(shard: Int32, batches: Int, first: UInt64)
    case versionInstalled(shard: Int32, version: String)
    /// The new rules version's longest time window is missing some orders, because a state limit has already reduced
    /// them to totals. `until` is the time at which the window will be complete again, in ms.
    case windowIncomplete(shard: Int32, until: Int64)
    case snapshotUnusable(shard: Int32, reason: String)
    case snapshotFailed(shard: Int32, reason: String)
    case snapshotWritten(shard: Int32, batch: UInt64, customers: Int, milliseconds: Int64)
    /// The snapshot now has a complete copy in the topic.
    case snapshotCopied(shard: Int32, batch: UInt64, bytes: Int, milliseconds: Int64)
    /// This is repeated with each attempt, at increasing intervals.
    case snapshotCopyFailed(shard: Int32, reason: String)
    /// Transactions are hanging in these output partitions, or the group's offsets are still unstable. The worker
    /// aborts any transaction that it may have left there.
    case hangingTransactions([TopicPartition])
    /// The brokers are unreachable, or reachable again if `problem` is nil.
    case connection(problem: String?)
    /// The worker has discarded its shards and clients, and starts over after `delay` ms.
    case reset(reason: TransportFailure, delay: Int64)
    /// The number of records rejected since the last such event, by reason.
    case rejected([RejectionReason: UInt64])
    /// Some records in this topic are being skipped because its mapping does not cover their kind. Only the first few
    /// kinds are reported, once each.
    case kindsSkipped(topic: String, kinds: [String])
    /// Only the intake can read this topic's records correctly. This is reported once.
    case needsIntake(topic: String, IntakeReason)
    /// These shards have reached a state limit and reject records that would exceed it. This is reported the first time
    /// it happens.
    case limitReached(RejectionReason, shards: [Int32])
    /// Dead letters were truncated because they were too large.
    case truncated(deadLetters: Int)
    /// The system time jumped by this many ms, and the new time is not trusted yet.
    case clockJumped(by: Int64)
    /// This shard has records that are more than a day ahead of the local clock. The records are held until the clock
    /// is steady.
    case waitingForClock(shard: Int32)
    /// End offset requests for these partitions get no response, so their shards' clocks have stopped. `milliseconds`
    /// is the longest wait. This is repeated at increasing intervals.
    case inputsSilent([TopicPartition], milliseconds: Int64)
    /// All inputs are responding again.
    case inputsResponding
    /// This process now runs the intake.
    case intakeStarted
    /// The intake has taken over a source that the shards used to read directly, and continues from their offsets.
    case sourceTakenOver(topic: String)
    /// A source record cannot be decoded yet and blocks the records after it. This is repeated at increasing intervals.
    case intakeBlocked(TopicPartition, offset: Int64, reason: String)
    /// Customer merges are stalled. `milliseconds` is how long the oldest merge has been waiting for the shard that
    /// holds the id being merged away. This is repeated at increasing intervals.
    case mergesStalled(count: Int, milliseconds: Int64)
    /// The customer of this record already has `identity.max_addresses` addresses.
    case linkStopped(TopicPartition, offset: Int64)
    /// After a merge, a customer exceeded the limit on stored entries, so their oldest orders were reduced to totals.
    case mergeOverflowed(shard: Int32)
    /// The operator accepted the loss of source records, and the intake resumes from a different offset.
    case sourceLost(TopicPartition, from: Int64, to: Int64, gap: String)
}

/// The state from which a shard's recovery starts.
package enum RecoveryPoint: Sendable, Equatable {
    /// The shard starts from a newly created genesis (first journal record).
    case newGenesis
    /// The shard starts empty, from its existing genesis, and replays its whole journal.
    case genesis
    case snapshot(batch: UInt64)
    /// The shard starts from the copy of a snapshot that the topic holds.
    case copy(batch: UInt64)
    /// The shard was still in memory, and no other member had committed to it in the meantime.
    case memory(batch: UInt64)
}

package protocol WorkerObserver: Sendable {
    func observe(_ event: WorkerEvent, worker: Int)
}

/// The reason why a worker ended.
package enum WorkerEnding: Sendable, Equatable {
    /// A stop was requested, and all applied work is committed.
    case stopped
    /// A stop was requested, but some applied work could not be committed. The next start processes those records
    /// again.
    case stoppedUncommitted(String)
    /// Another process with the same instance name has taken over.
    case fenced(String)
    /// Continuing would lose or corrupt data. See `WorkerFailure.refused`.
    case refused(String, Loss? = nil)
    /// The configured rules are incompatible with the active ones. The message says why, and how to resolve it.
    case misconfigured(String)
    /// A replayed batch differs from the committed one, which is a bug.
    case defect(String)
}

extension RecoveryPoint {
    package var logText: String {
        switch self {
        case .newGenesis: "new genesis"
        case .genesis: "genesis"
        case .snapshot(let batch): "snapshot of batch \(batch)"
        case .copy(let batch): "copy of batch \(batch)"
        case .memory(let batch): "memory, batch \(batch)"
        }
    }
}
