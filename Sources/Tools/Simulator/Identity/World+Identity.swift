// The topics and the progress of a run with `identity` and `erasure`.
import Codec
import Model
import Worker

extension World {
    var relayPartitions: [TopicPartition] {
        (0..<(options.hasIdentity ? options.shards : 0)).map {
            TopicPartition(topic: World.outputs.relay, partition: $0)
        }
    }

    /// The partitions of the topic that the intake writes.
    var eventLogs: [PartitionLog] {
        (0..<options.shards).map { cluster.log(TopicPartition(topic: World.outputs.events, partition: $0)) }
    }

    func shard(of customer: String) -> Int32 {
        Array(customer.utf8).withUnsafeBytes { KeyPartitioner.murmur2.partition(of: $0, among: options.shards) }
    }

    /// The number of merges that are open according to the intake's state topic.
    var openMergeCount: Int {
        guard options.hasIdentity else { return 0 }
        var isOpen: [String: Bool] = [:]
        for entry in cluster.log(World.intakeStatePartition).entries
        where entry.isVisible && entry.key?.starts(with: "alias/".utf8) == true {
            // The fourth part of an alias is the number of its open merge.
            isOpen[entry.keyText] = entry.value?.split(separator: 0xFF).count == 4
        }
        return isOpen.values.filter { $0 }.count
    }
}

extension SimulatedProcess {
    /// Notes the records that one of the process's consumers has finished with.
    func noteReleased(_ records: ArraySlice<RawRecord>, byIntake: Bool) {
        if byIntake {
            readOrder?.add(records)
            return
        }
        for record in records {
            guard let kind = ControlRecord(record.value)?.kind, kind == .erase || kind == .leave, let key = record.key
            else { continue }
            removals[world.shard(of: String(decoding: key, as: UTF8.self)), default: 0] += 1
        }
    }
}
