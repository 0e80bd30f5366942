// Fetches the partition counts of the source topics for the intake, rfmd's mapping and repartitioning stage. The
// metadata request covers only those topics, so it is cheap enough to send twice a second in a cluster of any size.
import CRDKafka
import Synchronization
import Worker

/// The counter creates its client on the first request, and again after a failed request.
final class SourcePartitionCounter: Sendable {
    /// A client and its topic handles. The `metadataClient` mutex guards all access.
    private final class MetadataClient: @unchecked Sendable {
        let client: Client
        /// The topic handles. librdkafka requests metadata for every topic that has a handle.
        private let topics: [OpaquePointer]

        init(_ options: ClientOptions, _ names: [String]) throws(TransportFailure) {
            // Use a consumer, because a producer's metadata request would auto-create a missing topic.
            let client = try Client(options, .reader, clientID: "rfmd-\(options.instance)-intake-counts")
            (self.client, topics) = (client, names.compactMap { rd_kafka_topic_new(client.pointer, $0, nil) })
        }

        deinit { for topic in topics { rd_kafka_topic_destroy(topic) } }
    }

    private let options: ClientOptions
    private let names: [String]
    private let metadataClient = Mutex<MetadataClient?>(nil)
    /// The timeout of a metadata request, in ms.
    private static let timeoutMilliseconds: Int32 = 5_000

    init(_ options: ClientOptions, topics: [String]) { (self.options, names) = (options, topics) }

    /// Returns the partition count of each topic. Topics that the broker does not know are omitted.
    func fetch() throws(TransportFailure) -> [String: Int32] {
        try metadataClient.withLock { (cached) throws(TransportFailure) in
            let metadataClient =
                if let existing = cached.take() { existing } else { try MetadataClient(options, names) }
            metadataClient.client.drainErrors()
            var counts: [String: Int32] = [:]
            try metadataClient.client.describeTopics(
                localTopicsOnly: true, within: SourcePartitionCounter.timeoutMilliseconds
            ) {
                if $0.partition_cnt > 0 { counts[String(cString: $0.topic)] = $0.partition_cnt }
            }
            cached = metadataClient
            return counts
        }
    }
}
