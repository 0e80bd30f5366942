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

    /// What a fixture uses unless its test names a transport. The trait `.prefersLog` changes it.
    @TaskLocal static var current = Transport.kafka

    static let available: [Transport] = Kafka.home == nil ? [.log] : [.kafka, .log]

    /// Returns every available transport in the long form, and only one in the short form.
    static func preferring(_ transport: Transport) -> [Transport] {
        !TestMode.isLong && available.contains(transport) ? [transport] : available
    }
}

/// Skips a test if there is no broker. Within a suite that prefers the log, it keeps the test on Kafka.
struct NeedsKafka: TestTrait, SuiteTrait {
    let isRecursive = true

    func prepare(for test: Test) async throws {
        try await ConditionTrait.enabled(if: Kafka.home != nil, Comment(rawValue: Kafka.skipReason)).prepare(for: test)
    }
}

/// Runs the tests of a feature on the embedded log, which is much cheaper. The long form runs them on Kafka too.
struct PrefersLog: TestTrait, SuiteTrait, TestScoping {
    let isRecursive = true

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        let transports = test.traits.contains { $0 is NeedsKafka } ? [.kafka] : Transport.preferring(.log)
        for transport in transports {
            // A failure does not say which of the runs it belongs to.
            if transports.count > 1 { print("\(test.name): on \(transport)") }
            try await Transport.$current.withValue(transport) { try await function() }
        }
    }
}

extension Trait where Self == NeedsKafka {
    static var needsKafka: Self { Self() }
}

extension Trait where Self == PrefersLog {
    static var prefersLog: Self { Self() }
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

    /// Deletes every record of a topic, as its retention would.
    func expire(_ topic: String) throws {
        let (admin, reader) = (try admin(), try reader())
        defer {
            admin.close()
            reader.close()
        }
        let count = try #require(try admin.topics()[topic])
        let partitions = (0..<count).map { TopicPartition(topic: topic, partition: $0) }
        try admin.deleteRecords(before: partitions.map { ($0, try reader.rangeAwaitingLeader(of: $0).end) })
    }
}
