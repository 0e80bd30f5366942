// Tests the librdkafka settings that rfmd enforces regardless of the configuration.
import CRDKafka
import Testing
import Worker

@testable import KafkaTransport

@Suite struct ClientSettingsTests {
    private static func value(_ name: String, _ kind: Client.Kind, _ properties: [(String, String)]) throws -> String {
        let options = ClientOptions(
            bootstrap: "", group: "shop", instance: "i", properties: properties.map { (name: $0.0, value: $0.1) })
        let client = try Client(options, kind, clientID: "c")
        defer { client.destroy() }
        var text = [CChar](repeating: 0, count: 64)
        var size = text.count
        let result = rd_kafka_conf_get(rd_kafka_conf(client.pointer), name, &text, &size)
        #expect(result == RD_KAFKA_CONF_OK)
        return stringFromCBuffer(text)
    }

    /// Statistics would pile up in a client's queue, because some clients are never polled.
    @Test func statisticsAreDisabledForEveryClient() throws {
        let kinds: [Client.Kind] = [
            .reader, .consumer(PrefetchLimits(partitions: 1)), .producer(transactionalID: "t"), .admin,
        ]
        for kind in kinds {
            let interval = try ClientSettingsTests.value(
                "statistics.interval.ms", kind, [("statistics.interval.ms", "1000")])
            #expect(interval == "0", "\(kind)")
        }
    }

    /// With metrics, closing a client can take a second. librdkafka has them since version 2.5.
    @Test(.enabled(if: rd_kafka_version() >= 0x0205_0000, "librdkafka is older than 2.5"))
    func clientsPushMetricsOnlyOnRequest() throws {
        let name = "enable.metrics.push"
        #expect(try ClientSettingsTests.value(name, .admin, []) == "false")
        #expect(try ClientSettingsTests.value(name, .admin, [(name, "true")]) == "true")
    }

    /// A Kafka user with ACLs for the configured group must not need ACLs for another group.
    @Test func readersUseTheConfiguredGroup() throws {
        #expect(try ClientSettingsTests.value("group.id", .reader, []) == "shop")
    }
}
