// Queries the start and end offsets of partitions, with a timeout.
//
// `rd_kafka_query_watermark_offsets` cannot be used for this. In librdkafka 2.0.2 it blocks for as long as the cached
// leader is unreachable, which also stalls anything that is waiting for the calling thread.
import CRDKafka
import Worker

/// The start or the end of a partition. The raw value is the special timestamp that selects it in a ListOffsets
/// request.
enum PartitionWatermarks: Int64 {
    case first = -2
    /// The last stable offset for a `read_committed` client, or the high watermark for a `read_uncommitted` one.
    case end = -1

    /// Returns this offset for one partition. Blocks for at most `timeout` ms.
    func query(_ client: OpaquePointer, _ partition: TopicPartition, timeout: Int32) -> Result<Int64, KafkaError> {
        query(client, [partition], timeout: timeout).map { $0[partition] ?? 0 }
    }

    /// Returns this offset for several partitions at once. Fails if the query fails for any of them. With `time`,
    /// returns the first offset from that time on instead, which is negative if there is none.
    func query(
        _ client: OpaquePointer, _ partitions: [TopicPartition], at time: Int64? = nil, timeout: Int32
    ) -> Result<[TopicPartition: Int64], KafkaError> {
        let list = PartitionList(partitions.map { ($0, time ?? rawValue) })
        let error = rd_kafka_offsets_for_times(client, list.pointer, timeout)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { return .failure(KafkaError(error)) }
        var offsets: [TopicPartition: Int64] = [:]
        for (partition, offset, failure) in PartitionList.elements(list.pointer) {
            if failure != RD_KAFKA_RESP_ERR_NO_ERROR { return .failure(KafkaError(failure)) }
            offsets[partition] = offset
        }
        return .success(offsets)
    }
}

extension PartitionWatermarks {
    /// Groups partitions by leader, so that one request covers each group. Partitions without a leader form one group.
    /// Returns nil if no broker responds to the metadata request.
    static func byLeader(
        _ client: OpaquePointer, _ partitions: [TopicPartition], timeout: Int32
    ) -> [[TopicPartition]]? {
        var metadata: UnsafePointer<rd_kafka_metadata>?
        guard rd_kafka_metadata(client, 0, nil, &metadata, timeout) == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else {
            return nil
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

/// A librdkafka error code as a Swift error.
struct KafkaError: Error {
    let code: rd_kafka_resp_err_t

    init(_ code: rd_kafka_resp_err_t) { self.code = code }

    /// Whether the error came from a broker, which proves that the broker is reachable. False for local errors and
    /// timeouts.
    var isFromBroker: Bool { code.rawValue > 0 && code != RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT }
}
