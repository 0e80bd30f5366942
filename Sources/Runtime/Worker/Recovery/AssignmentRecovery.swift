// Recovers the shards of one assignment. It first reads the committed offsets, journals and rules versions for all of
// them, and then restores each shard.
import Codec
import Model

struct AssignmentRecovery {
    let life: SessionContext
    let membership: any Membership
    let shards: [Int32]
    let inputs: [TopicPartition]
    let context: RecoveryContext
    private let options: WorkerOptions

    /// How long the brokers may report the journal topic as unknown before it counts as deleted, in ms.
    private static let missingMilliseconds: Int64 = 10_000

    init(_ life: SessionContext, _ assignment: Assignment) {
        self.life = life
        membership = assignment.membership
        let shards = assignment.shards
        self.shards = shards
        inputs = shards.flatMap { index in life.topics.map { TopicPartition(topic: $0, partition: index) } }
        var options = life.options
        // `--rebuild` only applies to the worker's first recovery in this process. The operator has not accepted any
        // loss that happens later.
        options.rebuilds = options.rebuilds && !life.control.hasRecovered
        self.options = options
        let (member, reader) = (life.member, life.reader)
        context = RecoveryContext(
            group: options.group, topics: options.topics, bounds: options.bounds, inputs: Set(life.topics),
            clock: life.ports.clock, vault: life.ports.vault, lanes: life.ports.lanes, observe: life.observe,
            reader: life.reader, versions: life.versions,
            progress: { () throws(TransportFailure) in try member.serveWhileBusy() },
            pause: { () throws(TransportFailure) in
                try member.serveWhileBusy()
                reader.serve()
                member.source.wait(timeout: 100)
            }, tick: { life.control.board.tick() })
    }

    /// Recovers every assigned shard. `retained` holds the shards that are still in memory from the previous
    /// assignment.
    func recover(_ kept: [Int32: Shard]) throws(WorkerFailure) -> [RecoveredShard] {
        let committed = try stablePositions()
        var journals: [JournalHistory] = []
        for index in shards { journals.append(try journal(of: index)) }
        do throws(TransportFailure) {
            try life.versions.readStored(life.options.topics.versions, life.reader, progress: context.progress)
        } catch { throw .transport(error) }
        var recovered: [RecoveredShard] = []
        for (index, journal) in zip(shards, journals) {
            let one: RecoveredShard
            do throws(WorkerFailure) {
                let facts = ShardFacts(index: index, committed: committed, journal: journal, kept: kept[index])
                var recovery = ShardRecovery(context, options, facts, randomID: life.ports.randomID)
                one = try recovery.recover()
            } catch {
                if case .refused = error { try checkStillTrue(index, journal, committed) }
                throw error
            }
            if let lost = one.lost { life.observe(.rebuilt(shard: index, lost: lost)) }
            life.observe(.recovered(shard: index, from: one.point, batches: one.shard.toRedo.count))
            recovered.append(one)
        }
        return recovered
    }

    /// Reads a shard's journal. A broker that has just started may not know every topic yet, so a missing journal only
    /// counts as deleted after a timeout.
    private func journal(of index: Int32) throws(WorkerFailure) -> JournalHistory {
        let journal = life.journal(of: index)
        let until = life.ports.clock.elapsed() + AssignmentRecovery.missingMilliseconds
        while true {
            do throws(WorkerFailure) {
                return try JournalHistory.read(
                    journal, of: life.options.group, life.reader, progress: context.progress)
            } catch {
                guard case .transport(.missing) = error else { throw error }
                if life.ports.clock.elapsed() > until {
                    throw .refused(
                        "the journal '\(journal.topic)' no longer exists, and no shard can be recovered without it. "
                            + Worker.howToAcceptALoss)
                }
            }
            do throws(TransportFailure) { try context.pause() } catch { throw .transport(error) }
        }
    }

    /// Checks that the journal and the committed offsets have not changed since they were read, and throws `.abort` if
    /// they have.
    ///
    /// A refusal stops the worker for good, so it must not result from reads that were made at different times. If this
    /// member was paused for long enough, another member owns the shard by now and has kept committing.
    private func checkStillTrue(
        _ index: Int32, _ journal: JournalHistory, _ committed: [TopicPartition: Int64]
    ) throws(WorkerFailure) {
        do throws(TransportFailure) {
            let end = try retrying(context.pause) { () throws(TransportFailure) in
                try life.reader.range(of: life.journal(of: index)).end
            }
            let positions = try retrying(context.pause) { () throws(TransportFailure) in
                try life.member.source.committed(inputs)
            }
            guard end == journal.end, positions == committed else {
                throw .abort("another member has taken over shard \(index)")
            }
        } catch { throw .transport(error) }
    }
}
