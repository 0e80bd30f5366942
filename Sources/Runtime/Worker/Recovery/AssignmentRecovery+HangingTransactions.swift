// Aborts hanging transactions from this worker's earlier producers before recovery starts
// (docs/development/decisions/0010). Recovery restores each shard, the customer state of one partition, from its
// journal, the log of its committed batches.
import Codec
import Model
import Rules

extension AssignmentRecovery {
    /// With erasure, a shard goes on emptying the profiles topic long after its journal has last had profiles on. The
    /// operator may have deleted that topic or its ACLs by now, so a failure means no.
    var hasOpenTransactionInPurgedProfiles: Bool {
        let purged = shards.filter { session.versions.profileMarkers[$0]?.goal == .nobody }
            .map { TopicPartition(topic: session.options.topics.profiles, partition: $0) }
        return !purged.isEmpty && (try? session.reader.openTransactions(in: purged))?.isEmpty == false
    }

    /// Returns the committed input offsets. It first waits until they are stable and the shards' output partitions have
    /// no open transactions that matter.
    ///
    /// As long as the offsets are stable, recovery proceeds even if the brokers cannot say whether a transaction is
    /// open. If one then blocks the journal, that read times out, and the next session checks again.
    func stableOffsets(using optional: OptionalOutputs, _ furtherLadders: [LadderSource] = []) throws(WorkerFailure)
        -> [TopicPartition: Int64]
    {
        if inputs.isEmpty { return [:] }
        let (topics, reader) = (session.options.topics, session.reader)
        var ladders = session.configuredVersion.version.ladders
        for ladder in furtherLadders where !ladders.contains(where: { $0.name == ladder.name }) {
            ladders.append(ladder)
        }
        let outputs = topics.partitions(shards: shards, ladders: ladders, using: optional)
        var hanging = HangingTransactions(
            session.committer, reader, session.ports.clock, stateTopics: [topics.journal, topics.versions],
            pause: context.pause)
        do throws(TransportFailure) {
            while true {
                let open = try ifAvailable { () throws(TransportFailure) in try reader.openTransactions(in: outputs) }
                let committed = try ifAvailable { () throws(TransportFailure) in
                    try session.member.source.committedOffsets(inputs)
                }
                if let committed, open?.isEmpty == true { return committed }
                hanging.noteFailedCheck()
                if hanging.isOverdue {
                    if let committed {
                        guard let open, try !hanging.mayIgnore(open) else { return committed }
                    }
                    session.observe(.hangingTransactions(open ?? []))
                    let dummyOffsets = committed == nil ? inputs.map { ($0, Int64(0)) } : []
                    try hanging.abort(in: open ?? [], InputOffsets(offsets: dummyOffsets, membership: membership))
                }
                try context.pause()
            }
        } catch { throw .transport(error) }
    }
}
