// Where a partition begins and ends, asked within a time. rd_kafka_query_watermark_offsets is of no use for that: librdkafka 2.0.2 lets it
// wait for as long as the leader that it knows is away, and whoever waits for the caller's thread waits too.
import CRDKafka
import Worker

/// An edge of a partition. The raw value is Kafka's timestamp that stands for it.
enum PartitionWatermarks: Int64 {
    case first = -2
    /// What a client of its isolation level may read up to.
    case end = -1

    /// At most `timeout` ms.
    func ask(_ client: OpaquePointer, _ partition: TopicPartition, timeout: Int32) -> Result<Int64, KafkaCode> {
        ask(client, [partition], timeout: timeout).map { $0[partition] ?? 0 }
    }

    /// The same of several partitions at once: all, or the failure of one.
    func ask(
        _ client: OpaquePointer, _ partitions: [TopicPartition], timeout: Int32
    ) -> Result<[TopicPartition: Int64], KafkaCode> {
        let list = PartitionList(partitions.map { ($0, rawValue) })
        let error = rd_kafka_offsets_for_times(client, list.pointer, timeout)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { return .failure(KafkaCode(error)) }
        var offsets: [TopicPartition: Int64] = [:]
        for (partition, offset, failure) in PartitionList.elements(list.pointer) {
            if failure != RD_KAFKA_RESP_ERR_NO_ERROR { return .failure(KafkaCode(failure)) }
            offsets[partition] = offset
        }
        return .success(offsets)
    }
}

extension PartitionWatermarks {
    /// Partitions that are led by one broker, and so answered by one request. Those without a leader are together; all, if nobody tells who leads
    /// them.
    static func byLeader(
        _ client: OpaquePointer, _ partitions: [TopicPartition], timeout: Int32
    ) -> [[TopicPartition]] {
        var metadata: UnsafePointer<rd_kafka_metadata>?
        guard rd_kafka_metadata(client, 0, nil, &metadata, timeout) == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else {
            return [partitions]
        }
        defer { rd_kafka_metadata_destroy(metadata) }
        var leaders: [TopicPartition: Int32] = [:]
        for topic in UnsafeBufferPointer(start: metadata.pointee.topics, count: Int(metadata.pointee.topic_cnt)) {
            let name = String(cString: topic.topic)
            for partition in UnsafeBufferPointer(start: topic.partitions, count: Int(topic.partition_cnt)) {
                leaders[TopicPartition(topic: name, partition: partition.id)] = partition.leader
            }
        }
        return Dictionary(grouping: partitions) { leaders[$0] ?? -1 }.sorted { $0.key < $1.key }.map(\.value)
    }
}

/// librdkafka's error code as an error.
struct KafkaCode: Error {
    let code: rd_kafka_resp_err_t

    init(_ code: rd_kafka_resp_err_t) { self.code = code }

    /// A broker said so: it was reached.
    var isAnswer: Bool { code.rawValue > 0 && code != RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT }
}
