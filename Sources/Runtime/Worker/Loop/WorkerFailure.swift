// The failures that end a worker's session, its run with one set of Kafka clients. They are classified by how the
// worker responds.

package enum WorkerFailure: Error {
    /// A Kafka call failed. The worker discards its customer state and its clients, and recovers with new ones. It
    /// exits instead if another process has replaced it, or if the brokers deny a request at startup.
    case transport(TransportFailure)
    /// Continuing would lose or corrupt data, so the worker stops. With a `Loss`, the message only says what happened,
    /// because the repair depends on what has survived elsewhere. Otherwise it also says how to resolve the problem.
    case refused(String, Loss? = nil)
    /// The configured rules are incompatible with the active ones, so the worker stops. The message says how to resolve
    /// the problem.
    case misconfigured(String)
    /// A replayed batch differs from the committed one. This is a bug, and the worker stops.
    case defect(String)
}

/// What a refusal has found to be lost or changed. Later cases are graver, and the gravest decides the repair if
/// several threads refuse at once.
package enum Loss: Sendable, Comparable {
    /// The group's committed offsets differ from the journal's. The state itself is whole.
    case committedOffsets
    /// Input records were deleted before they were read.
    case unreadRecords
    /// A shard's snapshots or its journal, or input records that its replay needs.
    case shard
    /// A topic that the intake reads was recreated. The shards do not depend on its offsets.
    case source
    /// The inputs have gained partitions, so customers no longer map to their shards.
    case partitioning
    /// Something that `--rebuild` cannot do without: the cluster, an input that shards read, or one of rfmd's topics.
    case topic
}
