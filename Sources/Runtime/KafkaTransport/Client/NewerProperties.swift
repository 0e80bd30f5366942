// rfmd's defaults for properties that only newer versions of librdkafka have.
import CRDKafka

/// Each list is empty if the installed library lacks the property, because it would then refuse to create a client.
package enum NewerProperties {
    /// Makes a consumer check again 5 ms after its queue was full. Since version 2.2, librdkafka waits a second by
    /// default. Older versions need a `FetchWaker`.
    package static let queueBackoff = ifSupported("fetch.queue.backoff.ms", "5")

    /// Turns off the client metrics that a broker can subscribe to. With them, destroying a client often takes a second
    /// in version 2.8, whose `rd_kafka_telemetry_await_termination` misses a signal that is sent before it waits. A
    /// start and a stop each destroy several clients in turn.
    static let noMetricsPush = ifSupported("enable.metrics.push", "false")

    /// Keeps the group protocol in which a static member can leave its group. With the one of Kafka 4, the broker keeps a
    /// stopped instance's partitions for the whole session timeout.
    static let classicProtocol = ifSupported(ClientOptions.groupProtocol, "classic")

    private static func ifSupported(_ name: String, _ value: String) -> [(String, String)] {
        isKnown(name) ? [(name, value)] : []
    }

    package static func isKnown(_ name: String) -> Bool {
        let defaults = rd_kafka_conf_new()
        defer { rd_kafka_conf_destroy(defaults) }
        // Reading would not do, because it fails for a string that has no default.
        return rd_kafka_conf_set(defaults, name, "0", nil, 0) != RD_KAFKA_CONF_UNKNOWN
    }
}
