// Recovers the shards of a consumer group assignment. It first reads the committed offsets, journals and rules versions
// for all shards, and then restores each one. A shard is the customer state of one partition, and its journal is its
// log of committed batches.
import Codec
import Intake
import Model
import Synchronization
import Threads

struct AssignmentRecovery {
    let session: SessionContext
    let membership: any Membership
    let shards: [Int32]
    let inputs: [TopicPartition]
    let context: RecoveryContext
    private let options: WorkerOptions

    /// How long the brokers may report the journal topic as unknown before it counts as deleted, in ms.
    private static let missingTopicTimeoutMilliseconds: Int64 = 10_000

    init(_ session: SessionContext, _ assignment: Assignment) {
        self.session = session
        membership = assignment.membership
        let shards = assignment.shards
        self.shards = shards
        inputs = shards.flatMap { index in session.topics.map { TopicPartition(topic: $0, partition: index) } }
        var options = session.options
        // `--rebuild` only applies to the worker's first recovery in this process. Passing it does not mean that the
        // operator accepts later losses too.
        options.allowsRebuild = options.allowsRebuild && !session.control.hasRecovered
        self.options = options
        let (member, reader) = (session.member, session.reader)
        context = RecoveryContext(
            group: options.group, topics: options.topics, bounds: options.bounds, inputs: Set(session.topics),
            clock: session.ports.clock, storage: session.ports.storage, executors: session.ports.executors,
            observe: session.observe,
            reader: session.reader, versions: session.versions,
            progress: { () throws(TransportFailure) in try member.pollWhileBusy() },
            pause: { () throws(TransportFailure) in
                try member.pollWhileBusy()
                reader.serveCallbacks()
                member.source.wait(timeout: 100)
            }, feedWatchdog: { session.control.statusStore.feedWatchdog() }, replaysOlderEngines: true,
            copies: session.ports.copies)
    }

    /// Recovers every assigned shard. `retained` holds the shards that are still in memory from the previous
    /// assignment.
    func recover(_ retained: [Int32: Shard]) throws(WorkerFailure) -> [RecoveredShard] {
        let configured = session.configuredVersion.version.optionalOutputs
        let committed = try stableOffsets(using: configured)
        try awaitClaim()
        var journals: [JournalHistory] = []
        for index in shards { journals.append(try journal(of: index)) }
        let ledger = ContactLedger(group: options.group, now: session.ports.clock.now())
        let published: PublishedState
        do throws(TransportFailure) {
            published = try session.versions.readStored(
                options.topics.versions, group: options.group, session.reader, ledger: ledger,
                progress: context.progress)
            session.ports.fits.updateIfNewer(published)
        } catch { throw .transport(error) }
        if published.isRestoring { throw .refused(RestoreMarker.refusal) }
        // Refuse only at startup. If the cockpit was restarted first, its edits must not stop a running worker.
        let isStarting = !session.control.hasJoined.exchange(true, ordering: .relaxed)
        if isStarting, session.versions.editing == nil, let text = published.edits.problemWithoutEditing {
            throw .misconfigured(text)
        }
        // Choose the edits and the fit. They were read after the journals, so they include all that a journal refers
        // to, and no shard goes back to older rules.
        session.versions.refresh(from: session.ports.fits)
        // Also check output topics that were used by earlier rules but not by the current ones. Removing a tag or a
        // campaign from the configuration emits events, so those topics may still hold an open transaction from an
        // earlier session.
        let edited = session.configuredVersion.version.optionalOutputs
        var used = journals.reduce(edited) { $0.union($1.optionalOutputs(in: session.versions.stored)) }
        if !used.contains(.profiles) && hasOpenTransactionInPurgedProfiles { used.insert(.profiles) }
        // A shard with newer rules than this instance's file may also have further ladders.
        let newer = journals.compactMap(\.last?.record.version).filter { session.targets.lead(of: $0) != nil }
        if used != configured || session.versions.editing != nil && published.edits.head > 0 || !newer.isEmpty {
            _ = try stableOffsets(using: used, newer.flatMap { session.versions[$0]?.version.ladders ?? [] })
        }
        var recovered: [RecoveredShard] = []
        for (index, journal) in zip(shards, journals) {
            let result: RecoveredShard
            do throws(WorkerFailure) {
                let recoveryInputs = ShardRecoveryInputs(
                    index: index, committed: committed, journal: journal, retained: retained[index],
                    listing: try context.listSnapshots(of: index))
                var recovery = ShardRecovery(context, options, recoveryInputs, randomID: session.ports.randomID)
                (recovery.ledger, recovery.copier) = (ledger, session.ports.copier)
                result = try recovery.recover()
            } catch {
                if case .refused = error { try checkUnchanged(index, journal, committed) }
                throw error
            }
            // A restore may have committed this journal after it was read, and before its marker was.
            if result.point == .newGenesis { try checkUnchanged(index, journal, committed) }
            // A rebuild installs the rules of this instance's file.
            if result.rebuildReason != nil,
                let lead = journal.last.flatMap({ session.targets.lead(of: $0.record.version) })
            {
                throw .refused(
                    "shard \(index) cannot be rebuilt, because it \(lead). \(Worker.outdatedFileInstructions)")
            }
            try attach(ledger, to: result)
            if let lost = result.rebuildReason { session.observe(.rebuilt(shard: index, lost: lost)) }
            session.observe(.recovered(shard: index, from: result.point, batches: result.shard.replayQueue.count))
            recovered.append(result)
        }
        return recovered
    }

    /// Waits until the group has answered the claim of this process's rules, so that a start with new rules applies
    /// nothing under the former ones. This follows `stableOffsets`, which ends the transactions that could block the claim.
    private func awaitClaim() throws(WorkerFailure) {
        guard let claim = session.ports.claim else { return }
        while claim.firstOutcome == nil {
            do throws(TransportFailure) { try context.pause() } catch { throw .transport(error) }
        }
        if case .refused(let reason)? = claim.firstOutcome { throw .misconfigured(reason) }
    }

    /// Reads a shard's journal. A broker that has just started may not know every topic yet, so a missing journal only
    /// counts as deleted after a timeout.
    private func journal(of index: Int32) throws(WorkerFailure) -> JournalHistory {
        let journal = session.journal(of: index)
        let until = session.ports.clock.elapsed() + AssignmentRecovery.missingTopicTimeoutMilliseconds
        while true {
            do throws(WorkerFailure) {
                return try JournalHistory.read(
                    journal, of: session.options.group, session.reader, progress: context.progress)
            } catch {
                guard case .transport(.missing) = error else { throw error }
                if session.ports.clock.elapsed() > until {
                    throw .refused(
                        "the journal '\(journal.topic)' no longer exists, and no shard can be recovered without it",
                        .shard)
                }
            }
            do throws(TransportFailure) { try context.pause() } catch { throw .transport(error) }
        }
    }

    /// Checks that the journal and the committed offsets have not changed since they were read, and throws `.abort` if
    /// they have.
    ///
    /// A refusal stops the worker permanently, so it must not be caused by inconsistent reads taken at different times.
    /// If this member was paused for long enough, another member owns the shard by now and has kept committing.
    private func checkUnchanged(
        _ index: Int32, _ journal: JournalHistory, _ committed: [TopicPartition: Int64]
    ) throws(WorkerFailure) {
        do throws(TransportFailure) {
            let end = try retrying(context.pause) { () throws(TransportFailure) in
                try session.reader.range(of: session.journal(of: index)).end
            }
            let offsets = try retrying(context.pause) { () throws(TransportFailure) in
                try session.member.source.committedOffsets(inputs)
            }
            guard end == journal.end, offsets == committed else {
                throw .abort("another member has taken over shard \(index)")
            }
        } catch { throw .transport(error) }
    }
}
