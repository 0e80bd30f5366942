// Fetches the partition counts of all topics in the cluster, for callers that need to find out which topics exist.
import Synchronization
import Worker

/// The counter may be called from any thread, but not concurrently. It creates its client on the first request, and
/// again after a failed request.
package final class TopicPartitionCounter: Sendable {
    private let options: ClientOptions
    private let admin = Mutex<KafkaAdmin?>(nil)

    package init(_ options: ClientOptions) { self.options = options }

    package func fetch() throws(TransportFailure) -> [String: Int32] {
        let client: KafkaAdmin
        if let cached = admin.withLock({ $0 }) { client = cached } else { client = try KafkaAdmin(options) }
        client.poll()
        do throws(TransportFailure) {
            let counts = try client.topics()
            admin.withLock { $0 = client }
            return counts
        } catch {
            admin.withLock { $0 = nil }
            client.close()
            throw error
        }
    }
}
