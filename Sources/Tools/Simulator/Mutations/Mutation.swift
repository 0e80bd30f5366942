// Lists the mutations: bugs that are injected on purpose to prove that the simulator's checks can catch them. Most of
// them wrap a single interface, such as the producer or the snapshot storage, between the real code and the simulation.
// The others are switches in the simulated components.
//
// A shard is the customer state of one partition, and its journal is the log of its committed batches. A follower is a
// read-only replica of shards. The intake is the stage that maps and repartitions source topics, and its watermark is
// the time up to which it has read every source.
//
// While two customer ids are being merged, the surviving id (the survivor) is suspended. The old id's shard relays that
// customer's state, a `join` record passes it to the survivor, and the last `join` ends the suspension.
import Codec
import Model
import SnapshotStore
import Worker

/// An injected bug that appears to come from the daemon. None of this is in the shipped code.
public enum Mutation: String, CaseIterable, Sendable {
    /// A commit does not wait for all messages to be flushed, so an event is occasionally lost.
    case commitBeforeFlush
    /// Like `commitBeforeFlush`, but a dead letter is lost.
    case deadLetterLost
    /// A committed offset is off by one.
    case offsetTooSmall, offsetTooLarge
    /// A snapshot is renamed to its final name before its contents are synced.
    case fileNotSynced
    /// The directory is not synced after a snapshot is renamed.
    case folderNotSynced
    /// A snapshot is used even though its digest does not match the committed journal.
    case digestNotCompared
    /// A snapshot is published before its batch is committed, and its digest is not compared.
    case abortedSnapshot
    /// A batch is committed again after a commit with an unknown outcome.
    case committedAgain
    /// Recovery loads an older snapshot than the one it selected, so the timers in between fire again.
    case firedAgain
    /// Clock advances are not recorded in the journal.
    case clockNotJournaled
    /// A batch is committed with the current generation's group metadata instead of the generation in which the batch
    /// was read.
    case laterGeneration
    /// The journal is read up to its last stable offset instead of its high watermark, without waiting for the two to
    /// become equal.
    case journalReadTooShort
    /// Recovery does not check for hanging transactions from an earlier session.
    case hangingTransactionIgnored
    /// A batch that only fires timers commits no offsets.
    case offsetsOmitted
    /// The journal is trimmed up to the newest batch with a finished or pending snapshot, instead of up to the oldest
    /// snapshot.
    case trimmedTooFar
    /// An input's end offset is stamped with the response time instead of the request time.
    case endOffsetStampedLate
    /// A record is lost between the broker and the shard.
    case recordLost
    /// Committed offsets are read without waiting for them to become stable.
    case unstableOffsets
    /// A worker that has lost a shard trims the shard's journal, based on stale offsets.
    case trimmedByFormerOwner
    /// Records from open or aborted transactions are consumed.
    case uncommittedRead
    /// A record is delivered to the shard twice.
    case recordTwice
    /// A clock jump is trusted immediately.
    case clockJumpTrusted
    /// A rules version is not written together with the first batch that refers to it.
    case versionNotWritten
    /// A history that holds only entries into playbooks is not written to the contact ledger.
    case entriesNotWritten
    /// A commit with an unknown outcome is treated as successful.
    case inDoubtCommitTrusted
    /// Two events of a batch are swapped, or an event is sent to the wrong partition.
    case eventsSwapped, wrongPartition
    /// The intake writes its `read-until` watermark in the same transaction as its events instead of afterwards.
    case watermarkTooEarly
    /// The source offsets that the intake stores lag one transaction behind its events.
    case sourceOffsetsLate
    /// Shards ignore the watermark, and treat the end of the intake's events topic as the end of the source topics.
    case watermarkIgnored
    /// Shards read the watermark only after they have requested the end offset of the intake's events topic.
    case watermarkReadLate
    /// Shards treat the last stable offset of the intake's events topic as its end offset, so their clocks move past
    /// events that are hidden by an open transaction.
    case hiddenEventsSkipped
    /// The intake uses outdated partition counts, so its watermark passes the records in a new partition.
    case partitionCountsStale
    /// The shard receives a truncated record, while the follower receives the complete one.
    case recordCutShort
    /// A follower reads batches and records from open or aborted transactions.
    case followerReadsUncommitted
    /// A query advances the follower's clock.
    case queryMovesClock
    /// Recovery skips the newest fit (a published set of estimated rule parameters).
    case newestFitOverlooked
    /// A running process never detects a newly published fit.
    case fitsNotWatched
    /// A daemon never reads the second revision of the rules.
    case revisionOverlooked
    /// Every `join` is marked as the last one of its merge.
    case everyJoinLast
    /// A customer's state is passed to the survivor even though an erasure has ended the merge.
    case stateAfterErasure
    /// A rebuilt shard relays customer states that it has already relayed.
    case stateRelayedAgain
    /// A rebuilt shard relays no state, not even for a new merge.
    case stateLostInRebuild
    /// A suspended customer's events are held back until the last `join`.
    case eventsHeldBack
    /// A suspended customer's events are dropped.
    case eventsDropped
    /// A relayed state's orders refer to the wrong exchange rates, as if they used the indexes of another shard's rate
    /// table.
    case sendersRateIndex
    /// A survivor is not suspended, so events, timers and new rules can change their segments during a merge.
    case suspendDropped
    /// A `join` never takes effect.
    case joinDropped
    /// A timeout ends a suspension.
    case suspensionTimedOut
    /// A snapshot omits a customer who was removed while the snapshot was being written.
    case removalNotPreserved
    /// An erasure is not propagated to the person's aliases.
    case aliasNotErased
    /// The list of erased ids is not stored.
    case erasedListNotStored
    /// A backup ends at the last stable offsets, even if they split a transaction of the intake.
    case tornCut
    /// A restore overlooks the rungs and warnings, or the playbook entries, that were published after the backup.
    case gapEventsUnread, gapActionsUnread
    /// A restore overlooks the erasures, or the refusals, that are newer than the backup.
    case newerErasuresUnread, newerRefusalsUnread
    /// A daemon overlooks that a restore has paused actions, or that it has not finished.
    case pauseIgnored, halfRestoredStarted
    /// A restored shard takes its inputs for read, so that timers fire ahead of them.
    case timersAheadOfGap
    /// After a restore, the holdout depends on the partition count.
    case holdoutByShardCount
    /// A profile is occasionally lost.
    case profileLost
    /// After a restore, a shard overlooks the keys in the profiles topic.
    case staleKeysUnread
    /// A recount forgets what subscribers were told, or skips the first record of an input.
    case announcementsForgotten, recountSkipsRecord
    /// The intake reads an undone import again, or the undo overlooks the ids that only that import brought.
    case undoneImportRead, strangersOverlooked
    /// The journal is trimmed by the local snapshots alone, although the state is kept in Kafka.
    case trimmedPastCopies
    /// A copy is sealed although one of its records is damaged.
    case damagedCopySealed
    /// A restore succeeds without having copied its snapshots to Kafka.
    case restoreNotCopied
    /// A new shard does not wait for the first fit.
    case firstFitNotAwaited
    /// A reload publishes a new fit, and not the one in force with further values.
    case reloadRefits
    /// A worker overlooks which rules gave a shard's version, and so installs those of its older file.
    case shardGoesBack

    var needsOwnFits: Bool { self == .firstFitNotAwaited || self == .reloadRefits }
    var needsCopies: Bool { [.trimmedPastCopies, .damagedCopySealed, .restoreNotCopied].contains(self) }

    var needsUndo: Bool { self == .undoneImportRead || self == .strangersOverlooked }
    var needsRecount: Bool { self == .announcementsForgotten || self == .recountSkipsRecord }

    /// Whether runs with this mutation restore a backup.
    var needsRestore: Bool {
        switch self {
        case .tornCut, .gapEventsUnread, .gapActionsUnread, .newerErasuresUnread, .newerRefusalsUnread, .pauseIgnored,
            .halfRestoredStarted, .timersAheadOfGap, .holdoutByShardCount, .staleKeysUnread, .restoreNotCopied:
            true
        default: needsRecount || needsUndo
        }
    }

    /// Whether runs with this mutation configure `identity` (merges) and `erasure`.
    var needsIdentity: Bool {
        switch self {
        case .everyJoinLast, .stateAfterErasure, .stateRelayedAgain, .stateLostInRebuild, .eventsHeldBack,
            .eventsDropped, .sendersRateIndex, .suspendDropped, .joinDropped, .suspensionTimedOut, .removalNotPreserved,
            .aliasNotErased, .erasedListNotStored:
            true
        default: false
        }
    }

    /// Whether runs with this mutation publish fits.
    var needsFits: Bool { self == .newestFitOverlooked || self == .fitsNotWatched || needsOwnFits }

    /// Whether runs with this mutation have a follower.
    var needsFollower: Bool {
        switch self {
        case .recordCutShort, .followerReadsUncommitted, .queryMovesClock: true
        default: false
        }
    }

    /// Whether this mutation requires an intake. A run also gets an intake if `needsIdentity` is true.
    var needsIntake: Bool {
        switch self {
        case .watermarkTooEarly, .sourceOffsetsLate, .watermarkIgnored, .watermarkReadLate, .hiddenEventsSkipped,
            .partitionCountsStale:
            true
        default: false
        }
    }

    /// Biases the scenario towards conditions that expose the mutation, so that a few seeds are enough to detect it.
    func bias(_ options: inout Options) {
        let faults: [Fault]
        switch self {
        case .fileNotSynced, .folderNotSynced: faults = [.powerLoss, .kill]
        case .digestNotCompared:
            faults = [.unreadDeleted, .kill, .restart, .restart]
            // Pruning would remove the snapshots that a rebuild has replaced.
            (options.rebuilds, options.snapshotEvery, options.snapshotsKept) = (true, 100, 100)
            (options.chaosMilliseconds, options.faultMilliseconds) = (14_000, 600)
        case .trimmedByFormerOwner:
            faults = [.pause, .scale, .slowDisk, .scale]
            (options.snapshotEvery, options.snapshotsKept) = (400, 3)
            (options.processes, options.shards) = (2, max(2, options.shards))
        case .uncommittedRead:
            options.isTransactionalUpstream = true
            return
        case .clockJumpTrusted: faults = [.clockJump]
        case .abortedSnapshot:
            faults = [.inDoubtCommits, .kill]
            options.snapshotEvery = 100
        case .committedAgain, .inDoubtCommitTrusted: faults = [.inDoubtCommits]
        case .laterGeneration: faults = [.pause, .scale, .cutOff]
        case .journalReadTooShort, .unstableOffsets:
            faults = [.slowMarkers, .slowMarkers, .killAtPoint, .scale, .scale]
            (options.processes, options.faultMilliseconds, options.sessionMilliseconds) = (2, 600, 1_500)
            options.records = 160
        case .hangingTransactionIgnored:
            faults = [.skippedMarkers, .kill, .takeOver]
            (options.processes, options.workers, options.messageBytes) = (1, 1, 1 << 20)
            (options.faultMilliseconds, options.variesInputs) = (200, false)
        case .offsetsOmitted: faults = [.pause, .scale]
        case .sourceOffsetsLate: faults = [.kill]
        case .hiddenEventsSkipped:
            faults = [.replayKilled]
            options.faultMilliseconds = 600
        case .partitionCountsStale:
            faults = []
            (options.records, options.variesInputs) = (160, false)
        // Inject no faults. A recovery could hide the mutation, or detect it in place of the follower.
        case .recordCutShort, .fitsNotWatched: faults = []
        case .newestFitOverlooked: faults = [.kill, .scale]
        case .revisionOverlooked: (faults, options.hasEdits) = ([.kill], true)
        case .followerReadsUncommitted:
            options.isTransactionalUpstream = true
            faults = [.inDoubtCommits, .slowMarkers]
        case .stateRelayedAgain, .stateLostInRebuild:
            faults = [.retention, .kill]
            (options.rebuilds, options.snapshotEvery, options.processes) = (true, 30_000, 1)
            (options.records, options.chaosMilliseconds, options.faultMilliseconds) = (160, 14_000, 2_000)
        case .removalNotPreserved:
            faults = []
            (options.records, options.snapshotEvery, options.snapshotsKept) = (160, 100, 100)
        case .trimmedPastCopies, .damagedCopySealed: (faults, options.snapshotEvery) = ([], 400)
        case .shardGoesBack: (faults, options.faultMilliseconds) = ([], 600)
        case .suspendDropped: faults = [.newVersion]
        case .entriesNotWritten:
            faults = []
            (options.hasPortraits, options.isEventClock, options.rules, options.emitFrom) = (true, true, [0], .min)
        case .profileLost: (faults, options.profileRules) = ([], [0, 1, 2])
        case .staleKeysUnread:
            (faults, options.profileRules, options.disasters) = ([.retention], [0, 1, 2], [.outputs])
            (options.customers, options.faultMilliseconds) = (30, 600)
        case _ where needsRestore:
            faults = self == .tornCut ? [.slowMarkers] : self == .newerRefusalsUnread ? [.retention] : []
            let isEventClock = self != .timersAheadOfGap && !needsRecount
            (options.hasPortraits, options.isEventClock, options.rules) = (true, isEventClock, [0])
            options.disasters = [self == .pauseIgnored ? .cluster : .disks]
            (options.topics, options.hasIdentity) = ([World.outputs.events], self == .newerErasuresUnread)
            (options.faultMilliseconds, options.records) = (200, 120)
            (options.limits[0], options.emitFrom, options.variesInputs) = (.init(), .min, false)
        case _ where needsIdentity:
            faults = []
            options.records = 80
        default: return
        }
        options.faults = faults
    }

    func source(_ source: SimulatedSource, _ world: World, _ process: SimulatedProcess) -> any RecordSource {
        switch self {
        case .endOffsetStampedLate, .recordLost, .recordTwice, .recordCutShort, .unstableOffsets, .watermarkIgnored,
            .watermarkReadLate, .hiddenEventsSkipped, .timersAheadOfGap:
            MutantSource(source, self, world, process)
        default: source
        }
    }

    func sink(_ sink: SimulatedSink, _ world: World) -> any TransactionSink {
        switch self {
        case .commitBeforeFlush, .deadLetterLost, .offsetTooSmall, .offsetTooLarge, .committedAgain, .clockNotJournaled,
            .laterGeneration, .offsetsOmitted, .versionNotWritten, .inDoubtCommitTrusted, .eventsSwapped,
            .wrongPartition, .profileLost, .stateRelayedAgain, .stateLostInRebuild, .entriesNotWritten:
            MutantSink(sink, self, world)
        default: sink
        }
    }

    func copySink(_ sink: SimulatedPlainSink, _ world: World) -> any PlainSink {
        self == .damagedCopySealed ? MutantCopySink(sink, world) : sink
    }

    func intakeSink(_ sink: SimulatedSink, _ world: World) -> any TransactionSink {
        switch self {
        case .watermarkTooEarly, .sourceOffsetsLate, .everyJoinLast, .stateAfterErasure, .eventsHeldBack,
            .eventsDropped, .sendersRateIndex, .suspendDropped, .joinDropped, .suspensionTimedOut, .aliasNotErased,
            .erasedListNotStored:
            MutantSink(sink, self, world)
        default: sink
        }
    }

    /// Returns the source partitions that the intake finds when it counts them.
    func sourcePartitions(_ world: World) -> [TopicPartition] {
        guard self == .partitionCountsStale else { return world.sourcePartitions }
        let countedAt = world.scheduler.now - 8_000
        return world.sourcePartitions.filter { (world.partitionCreationTimes[$0] ?? Int64.min) <= countedAt }
    }

    func reader(_ reader: SimulatedReader, _ world: World) -> any LogReader {
        switch self {
        case .journalReadTooShort, .hangingTransactionIgnored, .newestFitOverlooked: MutantReader(reader, self, world)
        default: reader
        }
    }

    /// Returns true if the process's log reader skips this record.
    func hides(_ entry: LogEntry, in topic: String, from process: SimulatedProcess) -> Bool {
        let topics = World.outputs
        if topic == topics.versions { return entry.versionsRecord.map { hides($0.key, from: process) } ?? false }
        return switch (self, process.instance == "restore") {
        case (.gapEventsUnread, true): topic.hasSuffix("-changes") || topic == topics.warnings
        case (.gapActionsUnread, true): topic == topics.trials || topic == topics.actions
        case (.newerErasuresUnread, true): topic == topics.erased
        case (.strangersOverlooked, true): World.eventTopics.contains(topic) && entry.keyText.hasPrefix("w")
        case (.staleKeysUnread, false): topic == topics.profiles
        default: false
        }
    }

    private func hides(_ key: VersionsRecord.Key, from process: SimulatedProcess) -> Bool {
        let isRestore = process.instance == "restore"
        return switch (self, key) {
        case (.newerRefusalsUnread, .history), (.newerRefusalsUnread, .complete), (.newerRefusalsUnread, .pause):
            isRestore
        case (.revisionOverlooked, .edit(number: 2, _)): !isRestore && !process.instance.hasPrefix("editor")
        case (.shardGoesBack, .origin): true
        case (.pauseIgnored, .pause), (.halfRestoredStarted, .restoreMarker), (.undoneImportRead, .undoneImport):
            !isRestore
        default: false
        }
    }

    func fitReader(_ reader: SimulatedReader, _ world: World) -> any LogReader {
        self == .fitsNotWatched ? MutantReader(reader, self, world) : reader
    }

    func storage(_ storage: any SnapshotStorage, _ world: World) -> any SnapshotStorage {
        switch self {
        case .digestNotCompared, .abortedSnapshot, .firedAgain: MutantStorage(storage, self, world)
        default: storage
        }
    }

    func housekeeper(_ housekeeper: SimulatedHousekeeper, _ world: World, _ process: SimulatedProcess)
        -> any Housekeeper
    {
        switch self {
        case .trimmedTooFar: MutantHousekeeper(housekeeper, world)
        case .trimmedByFormerOwner: StaleHousekeeper(housekeeper, world, process)
        default: housekeeper
        }
    }

    func calls(_ calls: FileCalls, _ disk: SimulatedDisk) -> FileCalls {
        var calls = calls
        let real = calls.sync
        switch self {
        case .fileNotSynced: calls.sync = { disk.isFolder($0) ? real($0) : 0 }
        case .folderNotSynced: calls.sync = { disk.isFolder($0) ? 0 : real($0) }
        default: break
        }
        return calls
    }
}
