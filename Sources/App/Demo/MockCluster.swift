// Wraps librdkafka's mock cluster, an in-process broker that listens on a loopback port.
import CRDKafka
import KafkaTransport
import Model

extension TextFailure {
    init(_ code: rd_kafka_resp_err_t, _ operation: String) {
        self.init(text: "\(operation): \(String(cString: rd_kafka_err2str(code)))")
    }
}

/// A broker that is good enough for a demo. It retains at most 5 MiB and 100,000 message sets per partition. It only
/// simulates transactions: records are visible immediately, and transactional offset commits are discarded.
package final class MockCluster {
    /// The value for `bootstrap.servers`.
    package let bootstrap: String
    /// The client that owns the cluster's thread and log. It does not connect to any broker.
    private let host: RawClient
    private let cluster: OpaquePointer

    package init() throws(TextFailure) {
        host = try ClientOptions(bootstrap: "", group: "", instance: "demo")
            .rawClient(RD_KAFKA_PRODUCER, [("client.id", "rfmd-demo-broker")], onDelivery: nil)
        guard let cluster = rd_kafka_mock_cluster_new(host.pointer, 1),
            let text = rd_kafka_mock_cluster_bootstraps(cluster)
        else {
            throw TextFailure(text: "the embedded broker cannot start: it needs to listen on a port on 127.0.0.1")
        }
        self.cluster = cluster
        bootstrap = String(cString: text)
    }

    deinit { rd_kafka_mock_cluster_destroy(cluster) }

    /// Creates topics before any client needs them, because the mock does not support the CreateTopics request.
    package func createTopics(_ names: [String], partitions: Int32) throws(TextFailure) {
        for name in names {
            let error = rd_kafka_mock_topic_create(cluster, name, partitions, 1)
            if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TextFailure(error, "create the topic \(name)") }
        }
    }

    /// Creates a client that keeps the cluster alive.
    func client(_ kind: rd_kafka_type_t, _ properties: [(String, String)], onDelivery: RawClient.OnDelivery? = nil)
        throws(TextFailure) -> RawClient
    {
        let brokers = ClientOptions(bootstrap: bootstrap, group: "", instance: "demo")
        let client = try brokers.rawClient(kind, properties, onDelivery: onDelivery)
        client.broker = self
        return client
    }
}
