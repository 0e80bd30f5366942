// Fetches the partition counts of all topics in the cluster, for callers that need to find out which topics exist.
import Synchronization

/// The counter may be called from any thread, but not concurrently. It creates its client on the first request, and
/// again after a failed request.
package final class TopicPartitionCounter: Sendable {
    private let brokers: any Brokers
    private let admin = Mutex<(any TopicAdmin)?>(nil)

    package init(_ brokers: any Brokers) { self.brokers = brokers }

    package func fetch() throws(TransportFailure) -> [String: Int32] {
        let client: any TopicAdmin
        if let cached = admin.withLock({ $0 }) { client = cached } else { client = try brokers.admin() }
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
