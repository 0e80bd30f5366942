// Lets one test run on Kafka and on the embedded log.
import Foundation
import KafkaTransport
import LocalLog
import TestSupport
import Testing
import Worker

/// What holds the topics of a `DaemonFixture`.
enum Transport {
    case kafka
    case log

    /// The arguments of a test in `TransportTests`.
    static let available: [Transport] = Kafka.home == nil ? [.log] : [.kafka, .log]
}

extension Trait where Self == ConditionTrait {
    static var needsKafka: Self { .enabled(if: Kafka.home != nil, Comment(rawValue: Kafka.skipReason)) }
}

/// A cluster, or a folder with an embedded log. Several fixtures may share either.
enum TopicStore {
    case kafka(TestCluster)
    case log(TemporaryFolder)

    init(_ transport: Transport) throws {
        switch transport {
        case .kafka: self = .kafka(try Kafka.shared.get())
        case .log:
            let folder = try TemporaryFolder()
            try LocalLog(folder: folder.url.path, group: "tests", instance: "tests").create()
            self = .log(folder)
        }
    }

    func brokers(group: String) -> any Brokers {
        switch self {
        case .kafka(let cluster): ClientOptions(bootstrap: cluster.bootstrap, group: group, instance: "tests")
        case .log(let folder): LocalLog(folder: folder.url.path, group: group, instance: "tests")
        }
    }
}

extension Brokers {
    /// Creates topics, and waits until they can be written.
    func create(_ topics: [String], partitions: Int32, configuration: [(String, String)] = []) throws {
        let admin = try admin()
        defer { admin.close() }
        try admin.create(
            topics.map { TopicSpecification(name: $0, partitions: partitions, configuration: configuration) })
        // The other brokers learn of a new topic a little later.
        try wait(for: "topics \(topics)") { try topics.allSatisfy { try admin.topics()[$0] == partitions } }
        // The leaders become ready later still. A producer that writes before then may lose its first batch
        // (docs/development/decisions/0038).
        let reader = try reader()
        defer { reader.close() }
        let all = topics.flatMap { topic in (0..<partitions).map { TopicPartition(topic: topic, partition: $0) } }
        try wait(for: "leaders of \(topics)") { (try? reader.highWatermarks(of: all)) != nil }
    }

    func delete(_ topic: String) throws {
        let admin = try admin()
        defer { admin.close() }
        try admin.delete([topic])
        try wait(for: "the deletion of \(topic)") { try admin.topics()[topic] == nil }
    }
}
