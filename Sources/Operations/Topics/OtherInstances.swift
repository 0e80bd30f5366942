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

    /// Returns nil if no other instance has committed a batch that neither this folder nor the topic has a snapshot of.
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
            let last = try topics[journal.topic] ?? 0 > shard ? reader.lastJournalRecord(in: journal) : nil
            // Without a journal, nothing shows whether a snapshot is the latest.
            if snapshots.contains(where: { last == nil || $0.chain == last?.chain }) { continue }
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
            ? "make sure that it has snapshots.in_kafka: true too, and stop it cleanly once, which writes its copies"
            : "set snapshots.in_kafka: true on every instance, and restart that one first"
        return "\(place). To share them, \(throughKafka). Or stop it, and copy its snapshot files to \(folder). Then "
            + "start rfmd again. If its disk is gone for good, see docs/operate/recover.md"
    }
}
