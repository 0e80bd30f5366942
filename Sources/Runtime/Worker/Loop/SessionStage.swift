// The state machine of a worker session: the data that each stage holds, and the allowed transitions. A shard is the
// customer state of one assigned partition.

/// A session starts with new Kafka clients and ends with a failure or a stop request:
///
///                   assignment             complete                             stop
///     ──▶ joining ───────────────▶ assigned ─────▶ recovering ─────▶ running ─────▶ stopping ─────▶ ended
///            ▲                        │                                 │
///            ├───── revoked, or ──────┘                                 │
///            │      an input is missing                                 │
///            └───── revoked: applied work is committed first ───────────┘
///
/// A stop request also moves the session from `joining` or `assigned` to `stopping`. Any failure moves it straight to
/// `ended`, as does a stop request that arrives during recovery or before the producer is ready. Nothing is repaired in
/// place: the next session starts the same way as a new process.
enum SessionStage {
    /// Waiting for the group to assign partitions. `retained` holds the shards of the previous assignment, in case they
    /// are assigned again.
    case joining(retained: [Int32: Shard])
    /// Partitions have been assigned, and recovery has not started yet.
    case assigned(Assignment, retained: [Int32: Shard])
    /// The shards are being restored from committed data.
    case recovering
    /// The shards are processing records, after replaying their journals if necessary.
    case running(AssignedShards)
    /// The shards are committing their applied work and writing their final snapshots.
    case stopping(AssignedShards?)
    /// The session is over and holds no shards.
    case ended

    func mayBecome(_ next: SessionStage) -> Bool {
        switch (self, next) {
        case (.joining, .assigned), (.assigned, .assigned), (.assigned, .joining): true
        case (.assigned, .recovering), (.recovering, .running): true
        case (.running, .joining), (.running, .stopping), (.joining, .stopping), (.assigned, .stopping): true
        case (.ended, _): false
        case (_, .ended): true
        default: false
        }
    }

    /// True while the worker is waiting for an assignment.
    var isJoining: Bool { if case .joining = self { true } else { false } }

    /// The shards that are running or stopping.
    var shards: AssignedShards? {
        switch self {
        case .running(let shards): shards
        case .stopping(let shards): shards
        case .joining, .assigned, .recovering, .ended: nil
        }
    }

    /// The phase to show in the worker's status. It is nil for `ended`, because `Worker` decides whether to restart or
    /// exit.
    var phase: WorkerStatus.Phase? {
        switch self {
        case .joining, .assigned: .joining
        case .recovering: .recovering
        case .running: .running
        case .stopping: .stopping
        case .ended: nil
        }
    }
}
