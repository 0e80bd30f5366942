// A wrapper that injects a deliberate bug (a mutation) into the snapshot storage, to prove that the simulator's checks
// detect it. Mutation.swift lists the mutations.
import Codec
import Model
import SnapshotStore
import Worker

final class MutantStorage: SnapshotStorage, @unchecked Sendable {
    private let real: any SnapshotStorage
    private let mutation: Mutation
    private let world: World
    /// The falsified identities that `list` returned, each paired with the real identity.
    private var substitutions: [(reported: SnapshotIdentity, real: SnapshotIdentity)] = []

    init(_ real: any SnapshotStorage, _ mutation: Mutation, _ world: World) {
        self.real = real
        self.mutation = mutation
        self.world = world
    }

    func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink {
        let sink = try real.begin(identity)
        return mutation == .abortedSnapshot ? EagerSnapshotSink(sink) : sink
    }

    func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure]) {
        let (usable, damaged) = real.list(group: group, shard: shard)
        if mutation == .firedAgain { return (usable, damaged) }
        // Report each snapshot as belonging to the committed batch with the same number, whatever the file header says.
        let log = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: shard))
        var committed: [UInt64: (Digest, [UInt8])] = [:]
        for (_, entry) in log.committed(from: log.start) {
            guard let value = entry.value, let record = JournalRecord(value) else { continue }
            if record.batch == 0 { committed = [:] }
            committed[record.batch] = (record.chain, [UInt8](value))
        }
        let reported = usable.map { identity -> SnapshotIdentity in
            guard let (chain, record) = committed[identity.batch] else { return identity }
            var reported = identity
            (reported.chain, reported.journalRecord) = (chain, record)
            substitutions.append((reported, identity))
            return reported
        }
        return (reported, damaged)
    }

    func load(_ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
        throws(SnapshotFailure)
    {
        var identity = substitutions.last { $0.reported == identity }?.real ?? identity
        if mutation == .firedAgain {
            let older = real.list(group: identity.group, shard: identity.shard).usable.last {
                $0.batch < identity.batch
            }
            identity = older ?? identity
        }
        try real.load(identity, body: body)
    }

    func prune(group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool) -> UInt64? {
        real.prune(group: group, shard: shard, keep: keep, isCurrent: isCurrent)
    }

    func saveDiagnostics(group: String, shard: Int32, batch: UInt64, bytes: [UInt8]) throws(SnapshotFailure) -> String {
        try real.saveDiagnostics(group: group, shard: shard, batch: batch, bytes: bytes)
    }
}

/// A faulty sink that publishes a snapshot as soon as it is on disk, without waiting for the batch to commit.
private final class EagerSnapshotSink: SnapshotSink, @unchecked Sendable {
    private let real: any SnapshotSink
    private var hasCalledPublish = false

    init(_ real: any SnapshotSink) { self.real = real }

    private func publishIfDurable() {
        if hasCalledPublish || real.failure != nil || !real.isDurable { return }
        hasCalledPublish = true
        real.publish()
    }

    var pending: Int { real.pending }
    var failure: SnapshotFailure? {
        publishIfDurable()
        return real.failure
    }
    func write(_ chunk: ByteBuffer) { real.write(chunk) }
    func finish() { real.finish() }
    var isDurable: Bool {
        publishIfDurable()
        return real.isDurable
    }
    var bytes: Int { real.bytes }
    func publish() { publishIfDurable() }
    var isPublished: Bool { hasCalledPublish && real.isPublished }
    func drop() { real.drop() }
}

/// A faulty producer. As a copy is sealed, it damages that copy's last record, as if nothing had verified it.
final class MutantCopySink: PlainSink {
    private let real: SimulatedPlainSink
    private let world: World

    init(_ real: SimulatedPlainSink, _ world: World) { (self.real, self.world) = (real, world) }

    func send(
        to partition: TopicPartition, key: [UInt8]?, value: UnsafeRawBufferPointer, headers: [RecordHeader],
        timestamp: Int64?
    ) {
        if key?.withUnsafeBytes({ CopyRecordKey($0) })?.kind == .seal, world.random.one(in: 4),
            let stored = world.cluster.log(partition).entries.last?.value
        {
            UnsafeMutableRawBufferPointer(mutating: stored)[0] ^= 1
        }
        real.send(to: partition, key: key, value: value, headers: headers, timestamp: timestamp)
    }

    func flush() throws(TransportFailure) { try real.flush() }

    func close() { real.close() }
}
