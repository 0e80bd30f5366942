// How many partitions the intake's sources have: a question small enough to be asked twice a second, in a cluster of any size.
import CRDKafka
import Synchronization
import Worker

/// Its client is made by the first question, and again after one that had no answer.
package final class SourceCounts: Sendable {
    /// Used behind the mutex alone.
    private final class Asker: @unchecked Sendable {
        let client: Client
        /// librdkafka asks for the topics of which it has given out a handle.
        private let topics: [OpaquePointer]

        init(_ options: ClientOptions, _ names: [String]) throws(TransportFailure) {
            // A reader, for the question of a producer would make a topic that is not there.
            let client = try Client(options, .reader, clientID: "rfmd-\(options.instance)-intake-counts")
            (self.client, topics) = (client, names.compactMap { rd_kafka_topic_new(client.pointer, $0, nil) })
        }

        deinit { for topic in topics { rd_kafka_topic_destroy(topic) } }
    }

    private let options: ClientOptions
    private let names: [String]
    private let asker = Mutex<Asker?>(nil)
    /// ms.
    private static let patience: Int32 = 5_000

    package init(_ options: ClientOptions, topics: [String]) { (self.options, names) = (options, topics) }

    /// Without those that the broker does not know.
    package func ask() throws(TransportFailure) -> [String: Int32] {
        try asker.withLock { (kept) throws(TransportFailure) in
            let asker = if let known = kept.take() { known } else { try Asker(options, names) }
            asker.client.serveErrors()
            var counts: [String: Int32] = [:]
            try asker.client.describeTopics(ofItsOwn: true, within: SourceCounts.patience) {
                if $0.partition_cnt > 0 { counts[String(cString: $0.topic)] = $0.partition_cnt }
            }
            kept = asker
            return counts
        }
    }
}
