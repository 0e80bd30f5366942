// Finds out whether another instance may hold snapshots that this machine cannot reach. A repair that ignored them
// could discard a state that still exists, so none is advised until they are shared.
import Codec
import Config
import Folders
import Model
import Settings
import SnapshotStore
import Worker

package struct OtherInstances: Sendable {
    private let names: [String]
    /// The shards whose latest state they may have.
    private let shards: [Int32]
    private let isInKafka: Bool
    private let folder: String

    /// Returns nil if no other instance has committed a state that neither this folder nor the topic can supply.
    package init?(_ configuration: Configuration) throws(TransportFailure) {
        guard configuration.settings.hasRemoteTopics else { return nil }
        let client = configuration.brokers(instance: configuration.instance)
        let (outputs, topics) = (configuration.outputs, try client.topics())
        let inputs = configuration.version.mappings.flatMap { topics.partitions(of: $0.topic) }
        let known = try client.instances(reading: inputs)
        if (known.members + known.lastCommitters.values).allSatisfy({ $0 == client.instance }) { return nil }
        let reader = try client.reader("repair", endsAtLastStableOffset: true)
        let folders = SnapshotFolders(configuration.settings)
        var (names, shards) = (Set<String>(), [Int32]())
        for shard in Set(inputs.map(\.partition)).sorted() {
            let holders = (known.lastCommitters[shard].map { [$0] } ?? known.members).filter { $0 != client.instance }
            if holders.isEmpty { continue }
            var snapshots = folders.files(of: shard).map(\.identity)
            if let topic = configuration.snapshotTopic, topics[topic.name] ?? 0 > shard {
                snapshots += try topic.list(shard: shard, reader, progress: {}).map(\.identity)
            }
            let journal = TopicPartition(topic: outputs.journal, partition: shard)
            let batches = try topics[journal.topic] ?? 0 > shard ? reader.batches(in: journal) : nil
            var isCovered = false
            for record in snapshots.compactMap(\.record) where !isCovered {
                isCovered = try reader.canContinue(from: record, with: batches, to: known.offsets)
            }
            if isCovered { continue }
            names.formUnion(holders)
            shards.append(shard)
        }
        if shards.isEmpty { return nil }
        (self.names, self.shards) = (names.sorted(), shards)
        (isInKafka, folder) = (configuration.settings.snapshots.isInKafka, folders.path)
    }

    /// A sentence that says where the snapshots may be.
    package var place: String {
        let instances = names.map { "'\($0)'" }.joined(separator: ", ")
        let list = shards.map { String($0) }.joined(separator: ", ")
        return
            "The latest snapshots of \(shards.count == 1 ? "shard" : "shards") \(list) may be in the snapshots.folder "
            + "of the \(names.count == 1 ? "instance" : "instances") \(instances)"
    }

    /// Says where the snapshots may be, and how to share them.
    package var advice: String {
        let throughKafka =
            isInKafka
            ? "make sure that it has snapshots.in_kafka: true too"
            : "set snapshots.in_kafka: true on every instance"
        return "\(place). To share them, \(throughKafka), restart that one, and wait until it has logged "
            + "snapshot_copied for these shards. Or stop it, and copy its snapshot files to \(folder). Then "
            + "start rfmd again. If its disk is gone for good, or if that was this machine's former name, "
            + "see docs/operate/recover.md"
    }
}

extension LogReader {
    fileprivate typealias Batches = (genesis: Digest, range: ClosedRange<UInt64>)

    /// Returns the batches of the shard's current state that the journal holds, or nil if it has no record.
    fileprivate func batches(in journal: TopicPartition) throws(TransportFailure) -> Batches? {
        guard let last = try lastJournalRecord(in: journal) else { return nil }
        let range = try range(of: journal)
        let first = try firstCommitted(in: journal, from: range.first, end: range.end)?.value?
            .withUnsafeBytes { JournalRecord($0) }
        let oldest = first?.genesis.id == last.genesis.id ? min(first?.batch ?? 0, last.batch) : 0
        return (last.genesis.id, oldest...last.batch)
    }

    /// Returns true if a snapshot has read up to the `committed` offsets, or if a replay can take it there.
    fileprivate func canContinue(
        from snapshot: JournalRecord, with batches: Batches?, to committed: [TopicPartition: Int64]
    ) throws(TransportFailure) -> Bool {
        if let batches, batches.genesis != snapshot.genesis.id || !batches.range.contains(snapshot.batch) {
            return false
        }
        for (partition, end) in committed where partition.partition == snapshot.shard {
            let offset = snapshot.offsets[partition.topic] ?? 0
            if offset >= end { continue }
            guard batches != nil, try range(of: partition).first <= offset else { return false }
        }
        return true
    }
}
