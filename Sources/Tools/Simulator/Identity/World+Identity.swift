// Exposes the topics and the merge progress of a simulation run that merges and erases customers.
import Codec
import Intake
import Model
import Worker

extension World {
    /// The partitions of the relay topic, to which shards write the state of customers who are merged away.
    var relayPartitions: [TopicPartition] {
        (0..<(options.hasIdentity ? options.shards : 0)).map {
            TopicPartition(topic: World.outputs.relay, partition: $0)
        }
    }

    /// The partitions of the events topic, which the intake (the mapping and repartition stage) writes.
    var eventLogs: [PartitionLog] {
        (0..<options.shards).map { cluster.log(TopicPartition(topic: World.outputs.events, partition: $0)) }
    }

    func shard(of customer: String) -> Int32 {
        Array(customer.utf8).withUnsafeBytes { KeyPartitioner.murmur2.partition(of: $0, among: options.shards) }
    }

    /// The number of merges that are still under way, according to the intake's state topic.
    var openMergeCount: Int {
        guard options.hasIdentity else { return 0 }
        var latest: [String: LogEntry] = [:]
        for entry in cluster.log(World.intakeStatePartition).entries
        where entry.isVisible && entry.key?.starts(with: "alias/".utf8) == true {
            latest[entry.keyText] = entry
        }
        return latest.values.count {
            guard let key = $0.key, case .alias(_, let alias)? = IntakeStateRecord(key: key, value: $0.value) else {
                return false
            }
            return alias?.openMerge != nil
        }
    }
}

extension SimulatedProcess {
    /// Tracks the records that one of the process's consumers has finished with. For the intake, it notes the
    /// processing order. For a worker, it counts the records that remove a customer.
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
