// Runs the contract tests for rfmd's Kafka source, sink and reader against a real broker. Each test gets its own topics
// and consumer group.
import Foundation
import KafkaTransport
import PortContract
import Worker

final class KafkaHarness: BrokerHarness {
    private let cluster: TestCluster
    private let name: String
    private let trustedClock = TrustedClock()
    private var producer: TestProducer?
    private var transactions = 0

    init(_ cluster: TestCluster) throws {
        self.cluster = cluster
        name = "contract-\(UUID().uuidString.prefix(6).lowercased())"
        try cluster.create([input, output], partitions: 2)
        try cluster.create([sizeLimited], partitions: 2, configuration: [("max.message.bytes", "2000")])
    }

    var input: String { "\(name).in" }
    var output: String { "\(name).out" }
    var sizeLimited: String { "\(name).size-limited" }
    var clock: Int64 { trustedClock.now() }

    private func options(_ instance: String) -> ClientOptions {
        var options = ClientOptions(bootstrap: cluster.bootstrap, group: name, instance: instance)
        options.properties = [
            ("session.timeout.ms", "6000"), ("heartbeat.interval.ms", "1000"), ("transaction.timeout.ms", "10000"),
        ]
        return options
    }

    func source(_ instance: String) throws -> any RecordSource {
        try GroupConsumer(
            options(instance), name: "\(instance)-0", topics: [input], prefetch: PrefetchLimits(partitions: 64),
            now: { [trustedClock] in trustedClock.now() })
    }

    func sink(_ instance: String) throws -> any TransactionSink {
        try TransactionalProducer(options(instance), name: "\(instance)-0", messageBytes: 1 << 20)
    }

    func reader() throws -> any LogReader { try cluster.reader() }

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

    func deleteRecords(before offset: Int64, of partition: TopicPartition) throws {
        let admin = try KafkaAdmin(options("admin"))
        defer { admin.close() }
        try admin.deleteRecords(before: [(partition, offset)])
    }

    func pause() { usleep(15_000) }
}
