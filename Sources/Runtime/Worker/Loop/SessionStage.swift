// The stages of a worker's life: what it holds in each, and which may follow which.

/// A worker lives from new clients to the failure or the stop that ends it:
///
///                    dealt out             complete
///     ──▶ joining ───────────────▶ assigned ─────▶ recovering ─────▶ running ─────▶ stopping ─────▶ ended
///            ▲                        │                                 │    a stop
///            ├──── taken away, or ────┘                                 │
///            │     an input is missing                                  │
///            └──── taken away: what is in hand is committed first ──────┘
///
/// A stop leads from `joining` and `assigned` to `stopping`, too. Any failure, and a stop before the producer is ready or while shards are
/// recovered, leads straight to `ended`. There is no other way back: the next life begins like a start of the process.
enum SessionStage {
    /// Waits for the group to deal out partitions. `kept` are the shards that it had before, in case they come back.
    case joining(kept: [Int32: Shard])
    /// Partitions were dealt out, and nothing was done about them yet.
    case assigned(Assignment, kept: [Int32: Shard])
    /// Their shards are made again from what is committed.
    case recovering
    /// They are at work.
    case running(AssignedShards)
    /// They commit what is in hand and write their last snapshots.
    case stopping(AssignedShards?)
    /// Nothing is held any more.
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

    /// The group has not dealt out anything.
    var isJoining: Bool { if case .joining = self { true } else { false } }

    /// The shards that are at work.
    var shards: AssignedShards? {
        switch self {
        case .running(let shards): shards
        case .stopping(let shards): shards
        case .joining, .assigned, .recovering, .ended: nil
        }
    }

    /// What people are told; nil if that is the worker's to say.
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
