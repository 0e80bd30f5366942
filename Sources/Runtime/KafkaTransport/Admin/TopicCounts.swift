// How many partitions all topics of a cluster have, for whoever looks for some of them.
import Synchronization
import Worker

/// May be asked from any thread, one at a time. Its client is made by the first question, and again after one that had no answer.
package final class TopicCounts: Sendable {
    private let options: ClientOptions
    private let admin = Mutex<KafkaAdmin?>(nil)

    package init(_ options: ClientOptions) { self.options = options }

    package func ask() throws(TransportFailure) -> [String: Int32] {
        let client: KafkaAdmin
        if let known = admin.withLock({ $0 }) { client = known } else { client = try KafkaAdmin(options) }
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
