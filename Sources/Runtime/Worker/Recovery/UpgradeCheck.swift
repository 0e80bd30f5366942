// Decides whether this build may take over a consumer group's state from a build with a different rules engine revision
// (docs/development/decisions/0045). It runs before the process writes anything, because the other build cannot start
// again once this one has committed a batch.
//
// The check restores every shard as a worker would, replays the batches after its last snapshot, and discards the
// result. A shard is the customer state of one partition. All of the group's shards are checked, regardless of which
// process they will be assigned to.
import Codec
import Model
import Rules
import Threads

package struct UpgradeCheck {
    private let context: RecoveryContext
    private let makeSource: () throws(TransportFailure) -> any RecordSource

    /// The ranges that `reader` reports must end at the last stable offset, because transactions left open by a crash
    /// have not been aborted yet. `makeSource` creates a consumer that does not join a group.
    package init(
        group: String, topics: OutputTopics, configured: Version, storage: any SnapshotStorage,
        copies: (any SnapshotCopies)? = nil, reader: any LogReader,
        makeSource: @escaping () throws(TransportFailure) -> any RecordSource, observe: @escaping (WorkerEvent) -> Void
    ) {
        let (clock, versions) = (TrustedClock(), VersionCache(source: ""))
        do throws(RulesetProblem) { try versions.setConfigured(configured) } catch {
            preconditionFailure("the configured rules passed validation but do not compile: \(error)")
        }
        self.makeSource = makeSource
        context = RecoveryContext(
            group: group, topics: topics, bounds: BatchBounds(), inputs: Set(configured.mappings.map(\.topic)),
            clock: clock, storage: storage,
            executors: ThreadExecutorFactory(), observe: observe, reader: reader, versions: versions, progress: {},
            pause: {
                reader.serveCallbacks()
                clock.sleep(100)
            }, feedWatchdog: {}, replaysOlderEngines: true, copies: copies)
    }

    /// Throws if the process must not start. Unless an upgrade is under way, this reads only the rules versions and at
    /// most one journal.
    package func run(shards count: Int32) throws(WorkerFailure) {
        try context.readVersions()
        if context.versions.stored.keys.allSatisfy(isOfThisRelease) { return }
        var restores: [ShardRestore] = []
        // Once this engine has committed a batch to any shard, an older engine can no longer start and write the
        // missing snapshots.
        var acceptsDifferences = false
        for index in 0..<count {
            // List the snapshots first, because the other build may still be running and writing newer ones.
            let listing = try context.listSnapshots(of: index)
            let journal = try context.readJournal(of: index)
            guard let last = journal.last?.record else { continue }
            if context.versions.stored[last.version] == nil { try context.readVersions() }
            // Let the process start if this release has already committed a batch for the group. The other build cannot
            // start any more, so a refusal would leave the group with no build that can run.
            if isOfThisRelease(last.version) { return }
            if storedVersion(last.version)?.hasCompatibleEngine == true { acceptsDifferences = true }
            // Skip the shard if there is neither a local snapshot nor a complete journal to restore it from. Its
            // snapshots may be on another host, in which case the process on that host checks it.
            let mayBeOnAnotherHost =
                journal.entries.first?.record.batch != 0 && listing.damaged.isEmpty
                && !listing.usable.contains { journal.index(of: $0.identity) != nil }
            if !mayBeOnAnotherHost { restores.append(ShardRestore(context, shard: index, journal, listing)) }
        }
        if restores.isEmpty { return }
        context.observe(.checkingUpgrade)
        try context.readVersions()
        for restore in restores { try check(restore, replaying: !acceptsDifferences) }
    }

    /// Returns true if this release wrote the rules version. Comparing the engine revision is not enough: earlier
    /// releases have the same revision, but cannot read the rules versions of a later edition.
    private func isOfThisRelease(_ digest: Digest) -> Bool {
        storedVersion(digest).map { $0.hasCompatibleEngine && $0.edition == .current } ?? false
    }

    private func storedVersion(_ digest: Digest) -> Version? {
        context.versions.stored[digest]?.withUnsafeBytes { Version(encoded: $0) }
    }

    private func check(_ restore: ShardRestore, replaying: Bool) throws(WorkerFailure) {
        guard let last = restore.journal.last?.record else { return }
        var restore = restore
        let shard: Shard
        do throws(RecoveryError) {
            try restore.checkUnreadRecords(last)
            shard = try restore.restore(upTo: last).0
        } catch {
            switch error {
            case .lost(let reason):
                // If the journal has grown, the other build is still running the shard. In that case nothing is lost.
                // That build has simply replaced the listed snapshots with newer ones.
                if try context.readJournal(of: restore.index).end != restore.journal.end { return }
                throw restore.refusal(lost: reason)
            case .otherEngine(let reason): throw .refused("\(reason). \(Worker.otherBuildInstructions)")
            case .failure(let failure): throw failure
            }
        }
        try shard.checkCompatible(context.versions.configured, context.versions)
        guard replaying else { return }
        let differingBatch: UInt64?
        do throws(TransportFailure) { differingBatch = try context.firstDifferingBatch(of: shard, makeSource) } catch {
            throw .transport(error)
        }
        guard let differingBatch else { return }
        let engine = context.versions[shard.versionDigest]?.version.engineDescription ?? "another engine"
        throw .refused(
            "shard \(shard.index): no snapshot covers batch \(differingBatch), which was committed by a build of rfmd with \(engine), and this build "
                + "gets different results when replaying it. Nothing has been written. To upgrade without differences: "
                + "(1) install the previous release again and start it; (2) wait until 'systemctl status rfmd' shows a lag of 0; "
                + "(3) run 'systemctl stop rfmd' on every instance, which writes the snapshots; (4) install this release and start it. "
                + "If the instances have separate snapshot folders, first copy the other instances' snapshots into this instance's folder and try again. "
                + "Alternatively, accept the differences: 'rfmd run --rebuild' keeps the state, but does not correct events that were already sent"
        )
    }
}
