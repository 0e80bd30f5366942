// One shard: the state of one partition index across all input topics, and the records that wait for it.
import Codec
import Engine
import Model
import Rules

/// Where a shard stands in its journal: a batch, the chain up to it and its record.
struct JournalPosition {
    var batch: UInt64
    var chain: Digest
    var record: [UInt8]
}

final class Shard {
    let index: Int32
    let genesis: Genesis
    /// Of the version in force.
    var applier: RecordApplier
    let bounds: BatchBounds
    var versionDigest: Digest
    /// The version before: a new one that has not yet reached every customer needs it.
    var versionBefore: Digest?
    /// In the order of the topics' names, as the version's mappings.
    var inputs: [InputBuffer]
    /// Inputs that an earlier version named and the one in force does not: where they would go on, by topic.
    var removed: [String: InputBuffer] = [:]
    /// Those that are read; nil: all. One that was taken out may be deleted, and brokers take no position of it, before the new version is in force.
    var topicsRead: Set<String>?
    /// Where inputs begin that a later version adds.
    var starts: [String: Int64] = [:]
    /// The last batch that was sealed; committed unless one is in flight.
    private(set) var sealed: JournalPosition
    /// The newest batch that has a snapshot, as far as this process knows.
    var lastSnapshot: UInt64?
    /// Batches of the journal that are still to be redone: committed, and not in this state yet.
    var toRedo: ArraySlice<JournalRecord> = []
    var pending = ShardBatch()
    /// Since they were last published, by topic.
    var counts: [String: TopicRecordCounts] = [:]
    var lateness = DurationHistogram(bounds: DurationHistogram.long)
    /// Deadlines of the engine that are counted already.
    var toldDeadlines: UInt64 = 0

    var engine: Engine { applier.engine }
    var isRedoing: Bool { !toRedo.isEmpty }

    init(
        index: Int32, genesis: Genesis, applier: RecordApplier, bounds: BatchBounds, versionDigest: Digest,
        versionBefore: Digest?,
        positions: [String: Int64], sealed: JournalPosition
    ) {
        self.index = index
        self.genesis = genesis
        self.applier = applier
        self.bounds = bounds
        self.versionDigest = versionDigest
        self.versionBefore = versionBefore
        self.sealed = sealed
        inputs = applier.version.mappings.map { mapping in
            guard let position = positions[mapping.topic] else { preconditionFailure("the journal names every input") }
            return InputBuffer(TopicPartition(topic: mapping.topic, partition: index), from: position)
        }
        for (topic, position) in positions where !inputs.contains(where: { $0.partition.topic == topic }) {
            removed[topic] = InputBuffer(TopicPartition(topic: topic, partition: index), from: position)
        }
    }

    /// The next offset of every input, by topic, as the journal keeps it.
    var positions: [String: Int64] {
        removed.mapValues(\.position).merging(inputs.map { ($0.partition.topic, $0.position) }) { $1 }
    }

    // MARK: Reading

    /// Takes what has arrived, as far as there is room; false if that is nothing.
    func read(from source: any RecordSource) throws(TransportFailure) -> Bool {
        var didRead = false
        for index in inputs.indices {
            let room = bounds.recordsWaiting - inputs[index].waiting
            if room <= 0 { continue }
            if !isRedoing && inputs[index].waitingBytes >= bounds.recordBytesWaiting { continue }
            let before = inputs[index].readUpTo
            let end = try source.take(inputs[index].partition, limit: room, into: &inputs[index].records)
            inputs[index].noteRead(end: end)
            if inputs[index].readUpTo != before { didRead = true }
        }
        return didRead
    }

    /// Kafka's timestamp of the oldest record that waits, ms. Where none is in hand yet, the shard is as far behind as its clock.
    var waitsSince: Int64? {
        let known = inputs.compactMap(\.waitsSince).min()
        return known ?? engine.clock
    }

    /// Forgets what was read and not applied; reading goes on from `position`.
    func forgetRecords(release: (ArraySlice<RawRecord>) -> Void) {
        for index in inputs.indices { inputs[index].forgetRecords(release) }
        for topic in removed.keys { removed[topic]?.forgetRecords(release) }
    }

    // MARK: Sealing

    /// The journal record of the pending batch, and its bytes.
    func journalRecord() -> (record: JournalRecord, bytes: [UInt8]) {
        var record = JournalRecord(
            genesis: genesis, shard: index, batch: sealed.batch + 1, slices: pending.slices, positions: positions,
            version: versionDigest, clock: engine.clock, effects: pending.digest)
        let bytes = record.seal(after: sealed.chain)
        return (record, bytes)
    }

    /// Ends the pending batch: what is to be committed of it.
    func seal() -> SealedBatch.Part {
        let (record, bytes) = journalRecord()
        sealed = JournalPosition(batch: record.batch, chain: record.chain, record: bytes)
        defer { pending = ShardBatch() }
        return SealedBatch.Part(
            shard: index, genesis: genesis.id, batch: record.batch, effects: pending.effects,
            sections: pending.sections,
            letters: pending.letters, journal: bytes, positions: groupPositions)
    }

    /// What the group is told of its reading. Some position goes with every batch, or the group could not refuse that of a zombie.
    private var groupPositions: [(TopicPartition, Int64)] {
        guard let topicsRead else { return inputs.map { ($0.partition, $0.position) } }
        let read = inputs.filter { topicsRead.contains($0.partition.topic) }.map { ($0.partition, $0.position) }
        if !read.isEmpty { return read }
        return topicsRead.sorted().compactMap { topic in
            let position = removed[topic]?.position ?? starts[topic]
            return position.map { (TopicPartition(topic: topic, partition: index), $0) }
        }
    }

    /// Batch 0, which is committed by itself: it was sealed when the shard was made.
    var genesisPart: SealedBatch.Part {
        SealedBatch.Part(
            shard: index, genesis: genesis.id, batch: 0, effects: ByteBuffer(capacity: 16), sections: [], letters: [],
            journal: sealed.record, positions: inputs.map { ($0.partition, $0.position) })
    }

    /// Ends a batch that was redone: it is committed already. If it came out differently, nothing is changed, and what came out is returned.
    func sealRedone() -> JournalRecord? {
        guard let expected = toRedo.first else { preconditionFailure("no batch is redone") }
        let (record, bytes) = journalRecord()
        guard record.chain == expected.chain else { return record }
        sealed = JournalPosition(batch: record.batch, chain: record.chain, record: bytes)
        pending = ShardBatch()
        toRedo.removeFirst()
        return nil
    }
}
