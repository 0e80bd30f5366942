// Runs the contract tests for rfmd's Kafka clients against a real broker. Each test gets its own topics and consumer
// group.
import Foundation
import KafkaTransport
import PortContract
import Threads
import Worker

final class KafkaHarness: ClusterHarness {
    private let cluster: TestCluster
    let name = "contract-\(UUID().uuidString.prefix(6).lowercased())"
    let hasTransactionMarkers = true
    let trustedClock = TrustedClock()
    var watches: [any IntakeWatch] = []
    private var producer: TestProducer?
    private var transactions = 0

    init(_ cluster: TestCluster) throws {
        self.cluster = cluster
        try createTopics()
    }

    deinit { for watch in watches { watch.stop() } }

    func brokers(_ instance: String) -> any Brokers {
        var options = ClientOptions(bootstrap: cluster.bootstrap, group: name, instance: instance)
        options.properties = DaemonFixture.Options().properties
        return options
    }

    func create(_ topics: [String], partitions: Int32, configuration: [(String, String)]) throws {
        try cluster.create(topics, partitions: partitions, configuration: configuration)
    }

    func send(_ records: [ContractRecord], to partition: TopicPartition) throws {
        let producer = try self.producer ?? TestProducer(cluster.bootstrap)
        self.producer = producer
        try producer.send(records.map(KafkaHarness.record), to: partition.topic, partition: partition.partition)
    }

    private static func record(_ record: ContractRecord) -> NewRecord {
        NewRecord(key: record.key, value: record.value, timestamp: record.timestamp, headers: record.headers)
    }

    func sendInOpenTransaction(_ records: [ContractRecord], to partition: TopicPartition) throws -> (ContractOutcome)
        throws -> Void
    {
        transactions += 1
        let upstream = try TestProducer(cluster.bootstrap, transactionalID: "\(name)-shop-\(transactions)")
        try upstream.begin()
        try upstream.send(records.map(KafkaHarness.record), to: partition.topic, partition: partition.partition)
        return { outcome in
            switch outcome {
            case .committed: try upstream.commit()
            case .aborted: try upstream.abort()
            }
        }
    }

    func whileDaemonRuns(_ instance: String, _ body: () throws -> Void) throws {
        let fixture = try DaemonFixture("contract-daemon", cluster: cluster, inputs: [input], createsInputs: false)
        let daemon = try fixture.startDaemon { ($0.instance, $0.group) = (instance, name) }.awaitReady()
        try withExtendedLifetime(fixture) {
            try body()
            try daemon.stop()
        }
    }
}
