// Consumes rfmd's output topics for `rfmd demo`. It counts all events and picks a few to print.
import CRDKafka
import KafkaTransport
import Model

package struct DemoChanges: Equatable, Sendable {
    package var tierChanges = 0
    package var lifecycleChanges = 0
    package var warningsRaised = 0
    package var warningsResolved = 0
    package var downgradesPending = 0
    package var downgradesWithdrawn = 0

    package init() {}
}

package final class DemoWatcher {
    private let handle: RawClient
    package private(set) var changes = DemoChanges()
    private var limiter = LineRateLimiter()

    /// Creates a consumer that reads every partition of `topics` from the beginning.
    package init(_ cluster: MockCluster, topics: [String], partitions: Int32) throws(TextFailure) {
        handle = try cluster.client(
            RD_KAFKA_CONSUMER,
            [
                ("client.id", "rfmd-demo-watcher"), ("group.id", "rfmd-demo-watcher"),
                ("enable.auto.commit", "false"), ("auto.offset.reset", "earliest"), ("fetch.wait.max.ms", "50"),
                ("allow.auto.create.topics", "false"),
            ])
        rd_kafka_poll_set_consumer(handle.pointer)
        guard let list = rd_kafka_topic_partition_list_new(Int32(topics.count) * partitions) else {
            throw TextFailure(text: "librdkafka is out of memory")
        }
        defer { rd_kafka_topic_partition_list_destroy(list) }
        for topic in topics {
            for partition in 0..<partitions {
                rd_kafka_topic_partition_list_add(list, topic, partition).pointee.offset = Int64(
                    RD_KAFKA_OFFSET_BEGINNING)
            }
        }
        let error = rd_kafka_assign(handle.pointer, list)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TextFailure(error, "read the changes") }
    }

    /// Reads for about `milliseconds` and returns the lines to print. Only a small sample is returned, no matter how
    /// many events arrive.
    package func watch(milliseconds: Int64) -> [String] {
        let end = Clock.milliseconds + milliseconds
        var shown: [String] = []
        repeat {
            let wait = max(0, end - Clock.milliseconds)
            guard let message = rd_kafka_consumer_poll(handle.pointer, Int32(wait)) else { break }
            defer { rd_kafka_message_destroy(message) }
            if message.pointee.err == RD_KAFKA_RESP_ERR_NO_ERROR, let payload = message.pointee.payload {
                let event = DemoEvent(UnsafeRawBufferPointer(start: payload, count: message.pointee.len))
                count(event.kind)
                if let line = event.line, limiter.admit(event, at: Clock.milliseconds) { shown.append(line) }
            }
        } while Clock.milliseconds < end
        return shown
    }

    private func count(_ kind: DemoEvent.Kind) {
        switch kind {
        case .tier: changes.tierChanges += 1
        case .lifecycle: changes.lifecycleChanges += 1
        case .raised: changes.warningsRaised += 1
        case .resolved: changes.warningsResolved += 1
        case .pending: changes.downgradesPending += 1
        case .withdrawn: changes.downgradesWithdrawn += 1
        case .other: break
        }
    }
}

/// Allows one line per event kind every 15 s, so that no kind crowds out the others and the cockpit link does not
/// scroll off the screen.
private struct LineRateLimiter {
    private struct Key: Hashable {
        var kind: DemoEvent.Kind
        var hasRisk: Bool
    }

    private static let intervalMilliseconds: Int64 = 15_000
    private var nextAt: [Key: Int64] = [:]

    mutating func admit(_ event: DemoEvent, at now: Int64) -> Bool {
        let key = Key(kind: event.kind, hasRisk: event.hasRisk)
        if now < nextAt[key] ?? .min { return false }
        nextAt[key] = now + LineRateLimiter.intervalMilliseconds
        return true
    }
}
