// Lets the auditor check the copies of snapshots in Kafka as it checks the files, and checks that trimming has kept two.
import Codec
import Model
import SnapshotStore
import Worker

struct CopyAudit {
    let world: World

    /// Returns every copy of a shard that was ever sealed, also if it has been deleted since.
    func copies(of shard: Int32) -> [SnapshotCopy] {
        (try? CopyOptions.topic.list(shard: shard, AuditReader(world), progress: {})) ?? []
    }

    func load(_ copy: SnapshotCopy, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
        throws(SnapshotFailure)
    {
        let reader = AuditReader(world)
        let failure: SnapshotFailure?
        do { failure = try CopyOptions.topic.load(copy, reader, progress: {}, body: body) } catch {
            failure = .io(file: "a copy", reason: error.text)
        }
        if let failure { throw failure }
    }

    /// Checks that a trimmed journal still reaches the copies of two batches, and that the newest copy was not deleted.
    func checkTrimming(of shard: Int32) throws(Violation) {
        let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: shard))
        let start = world.cluster.log(CopyOptions.topic.partition(shard)).start
        let records = journal.committed(from: journal.start).compactMap { $0.entry.value.map { [UInt8]($0) } }
        let reached = copies(of: shard).filter { records.contains($0.identity.journalRecord) }
        let kept = reached.filter { $0.offsets.lowerBound >= start }
        if journal.start > 0 && Set(kept.map(\.identity.chain)).count < 2 {
            throw Violation(
                "\(journal.partition) was trimmed before \(journal.start), and reaches fewer than two copies")
        }
        let genesis = records.last?.withUnsafeBytes { JournalRecord($0) }?.genesis
        let newest = reached.first { $0.identity.record?.genesis == genesis }?.identity
        if let newest, !kept.contains(where: { $0.identity == newest }) {
            throw Violation("shard \(shard): its newest copy, of batch \(newest.batch), was deleted")
        }
    }
}

/// Reads the logs directly, after the run.
private final class AuditReader: LogReader {
    private let world: World

    init(_ world: World) { self.world = world }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, world.cluster.log(partition).end) }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for (offset, entry) in world.cluster.log(partition).committed(from: from, below: end) {
            try body(RawRecord(offset: offset, timestamp: nil, key: entry.key, value: entry.value, message: nil))
        }
    }

    func close() {}
}
