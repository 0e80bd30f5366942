// Detects the partitioner of the topics that shards read. An existing customer must stay on the partition that holds
// their state, so whoever adds records must use the same one.
import Codec
import Model
import Offline
import Worker

package struct KeySample {
    private var keys: [(id: [UInt8], partition: Int32)] = []
    private var counts: [TopicPartition: Int] = [:]

    package static let unknownPartitioner = "the producers of the inputs use a partitioner that rfmd does not recognise"
    /// The number of keys to sample per partition, which is enough to detect the producers' partitioner.
    private static let maxKeysPerPartition = 1_000

    package init() {}

    /// Samples the first records of those of the `topics` that exist.
    init(_ topics: [String], of live: LiveTopics) throws(TextFailure) {
        for topic in topics {
            guard let partitions = live.counts[topic] else { continue }
            for records in try live.records(of: topic, limit: Int(partitions) * Self.maxKeysPerPartition) {
                while let record = try records.next() {
                    if let key = record.key, ControlRecord(record.value) == nil { add(key, record.origin.partition) }
                }
            }
        }
    }

    package mutating func add(_ key: UnsafeRawBufferPointer, _ partition: TopicPartition) {
        guard counts[partition, default: 0] < Self.maxKeysPerPartition else { return }
        counts[partition, default: 0] += 1
        keys.append((Array(key), partition.partition))
    }

    /// Returns the partitioner that matches all sampled keys, or nil if none does.
    package func partitioner(among partitions: Int32) -> KeyPartitioner? {
        KeyPartitioner.allCases.first { partitioner in
            keys.allSatisfy { key in
                key.id.withUnsafeBytes { partitioner.partition(of: $0, among: partitions) } == key.partition
            }
        }
    }
}
