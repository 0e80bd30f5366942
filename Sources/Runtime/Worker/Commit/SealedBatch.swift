// The values that a worker exchanges with the thread that commits its transactions: a sealed batch and the result of
// committing it. Once a batch is sealed, nothing more is added to it.
import Codec
import Model
import Rules

/// Everything that one transaction commits, with one part per shard (the customer state of one partition).
///
/// It is safe to send because ownership moves to the committer: the worker never touches the buffers again.
struct SealedBatch: @unchecked Sendable {
    struct Part {
        var shard: Int32
        /// The id of the shard's genesis, the first journal record of its current state.
        var genesis: Digest
        var batch: UInt64
        /// The rules engine's decisions, which the committer encodes as events.
        var effects: ByteBuffer
        /// The byte offset in `effects` at which each rules version starts to apply.
        var sections: [(from: Int, version: Digest)]
        var deadLetters: [DeadLetter]
        /// The encoded journal record, from which recovery can replay this part.
        var journal: [UInt8]
        var offsets: [(TopicPartition, Int64)]
        /// The state of each customer who is leaving this shard because of a merge. These states are written to the
        /// relay topic, through which they reach the shard of the id that remains.
        var handovers: [(customer: [UInt8], value: [UInt8])] = []
        /// The changes to the contact ledger in `rfm.versions`.
        var contacts: [(key: [UInt8], value: [UInt8])] = []
        /// The changed profiles. They are read from the state, so the journal's digest does not cover them.
        var profiles: [Profile] = []
        /// Nil if `profiles` is empty.
        var profileEncoder: ProfileEncoder?
        /// The ids to delete from `rfm.profiles`.
        var tombstones: [[UInt8]] = []
        /// Overrides the configured name, which may have been removed together with `outputs.profiles`.
        var profilesTopic: String?
        /// The record for `rfm.versions`, if the `ProfileMarker` has changed.
        var profileMarker: (key: [UInt8], value: [UInt8])?
    }

    var parts: [Part]
    var membership: any Membership
    /// The rules versions to write to `rfm.versions` in the same transaction.
    var versions: [(digest: Digest, bytes: [UInt8])]
    /// The event encoder for each rules version that the batch uses.
    var encoders: [Digest: EventEncoder]
    /// The records for `rfm.versions` that say which sets of rules gave those versions.
    var origins: [VersionsRecord.Encoded] = []
}

/// The result of a committer job. Any successful job ends as `committed`, even one that commits nothing, such as an
/// abort.
package enum CommitResult: Sendable, Equatable {
    case committed(CommitReport)
    case failed(TransportFailure)
}

package struct CommitReport: Sendable, Equatable {
    /// The number of events sent.
    package var events = 0
    /// The number of dead letters sent.
    package var deadLetters = 0
    /// The number of dead letters that were truncated.
    package var truncated = 0
    package var sent = SentCounts()
    /// The offset of each shard's journal record.
    package var journalOffsets: [Int32: Int64] = [:]
}
