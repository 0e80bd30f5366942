// Owns an `rd_kafka_topic_partition_list_t`, a list of partitions with their offsets.
import CRDKafka
import Glibc
import Worker

final class PartitionList {
    let pointer: UnsafeMutablePointer<rd_kafka_topic_partition_list_t>

    init(_ partitions: [TopicPartition]) {
        pointer = rd_kafka_topic_partition_list_new(Int32(partitions.count))
        for partition in partitions { rd_kafka_topic_partition_list_add(pointer, partition.topic, partition.partition) }
    }

    init(_ offsets: [(TopicPartition, Int64)]) {
        pointer = rd_kafka_topic_partition_list_new(Int32(offsets.count))
        for (partition, offset) in offsets {
            rd_kafka_topic_partition_list_add(pointer, partition.topic, partition.partition).pointee.offset = offset
        }
    }

    /// Attaches a text that the brokers store with each committed offset.
    func setMetadata(_ text: String) {
        for index in 0..<Int(pointer.pointee.cnt) {
            // The list frees it.
            pointer.pointee.elems[index].metadata = UnsafeMutableRawPointer(strdup(text))
            pointer.pointee.elems[index].metadata_size = text.utf8.count
        }
    }

    /// The texts that are stored with the offsets, where there are any.
    var metadata: [(partition: TopicPartition, text: String)] {
        zip(PartitionList.elements(pointer), 0...).compactMap { element, index in
            let stored = pointer.pointee.elems[index]
            let bytes = UnsafeRawBufferPointer(start: stored.metadata, count: stored.metadata_size)
            return bytes.isEmpty ? nil : (element.partition, String(decoding: bytes, as: UTF8.self))
        }
    }

    deinit { rd_kafka_topic_partition_list_destroy(pointer) }

    static func elements(_ list: UnsafePointer<rd_kafka_topic_partition_list_t>) -> [(
        partition: TopicPartition, offset: Int64, error: rd_kafka_resp_err_t
    )] {
        (0..<Int(list.pointee.cnt)).map { index in
            let element = list.pointee.elems[index]
            return (
                TopicPartition(topic: String(cString: element.topic), partition: element.partition), element.offset,
                element.err
            )
        }
    }
}
