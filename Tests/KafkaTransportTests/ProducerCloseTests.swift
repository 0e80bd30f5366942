// Uses librdkafka's mock cluster to test closing a producer that still has requests in flight.
import CRDKafka
import CRDKafkaMock
import Foundation
import Synchronization
import TestSupport
import Testing
import Worker

@testable import KafkaTransport

#if SLOW_TESTS
@Suite struct ProducerCloseTests {
    private static let produceAPIKey: Int16 = 0

    /// Two brokers reject a producer as fenced. The first response fails the commit, and the second one is due while
    /// the client is being destroyed. Handling a response at that point makes librdkafka double-free its error string
    /// and corrupt the heap (docs/development/decisions/0002).
    @Test func fencedProducerHandlesNoResponseWhileItIsDestroyed() throws {
        let plugin = PreloadLibrary("Tests/KafkaTransportTests/Plugin/slow_exit.c", libraries: ["-lrdkafka"])
        defer { withExtendedLifetime(plugin) {} }
        let library = try #require(dlopen(try plugin.path(), RTLD_NOW))
        let host = try #require(rd_kafka_new(RD_KAFKA_PRODUCER, rd_kafka_conf_new(), nil, 0))
        defer { rd_kafka_destroy(host) }
        let cluster = try #require(rd_kafka_mock_cluster_new(host, 3))
        defer { rd_kafka_mock_cluster_destroy(cluster) }
        let (fastLeader, slowLeader, coordinator): (Int32, Int32, Int32) = (1, 2, 3)
        rd_kafka_mock_topic_create(cluster, "t", 2, 3)
        rd_kafka_mock_partition_set_leader(cluster, "t", 0, fastLeader)
        rd_kafka_mock_partition_set_leader(cluster, "t", 1, slowLeader)
        rd_kafka_mock_coordinator_set(cluster, "transaction", "shop/a-0", coordinator)
        // The slow broker also coordinates the group. The commit is therefore still waiting to send its offsets when it
        // fails, and never gets as far as flushing its messages.
        rd_kafka_mock_coordinator_set(cluster, "group", "shop", slowLeader)

        let options = ClientOptions(
            bootstrap: String(cString: try #require(rd_kafka_mock_cluster_bootstraps(cluster))), group: "shop",
            instance: "a", properties: [("plugin.library.paths", try plugin.path())])
        let producer = try TransactionalProducer(options, name: "a-0", messageBytes: 1 << 20)
        defer { producer.close() }
        try producer.initialize { false }
        // The first transaction opens the connections.
        #expect(try commitToBothPartitions(producer) == .committed(offsets: []))

        rd_kafka_mock_broker_set_rtt(cluster, fastLeader, 200)
        rd_kafka_mock_broker_set_rtt(cluster, slowLeader, 1_000)
        var errors = [RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH, RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH]
        rd_kafka_mock_push_request_errors_array(cluster, ProducerCloseTests.produceAPIKey, errors.count, &errors)
        let failure = #expect(throws: TransportFailure.self) { try commitToBothPartitions(producer) }
        guard case .fenced? = failure else {
            Issue.record("expected the producer to be fenced, got \(String(describing: failure))")
            return
        }
        producer.close()

        try wait(for: "the producer's main thread to exit") { try counter("slow_exit_exits", in: library) == 1 }
        #expect(try counter("slow_exit_late_results", in: library) == 0)
    }

    /// librdkafka registers a partition 1 ms after its first message. Without a flush, about one close in 400 hits that
    /// moment on a busy machine, and aborts the process.
    @Test(.enabled(if: TestMode.isLong, "it is slow: run `make long`"))
    func closingJustAfterTheFirstMessageDoesNotAbort() throws {
        let closed = Mutex(0)
        for _ in 0..<16 {
            Thread.detachNewThread {
                for delay: useconds_t in stride(from: 0, to: 1_500, by: 15) {
                    #expect(throws: Never.self) { try closeProducer(after: delay) }
                    closed.withLock { $0 += 1 }
                }
            }
        }
        try wait(for: "every producer to close", seconds: 600) { closed.withLock { $0 } == 1_600 }
    }

    /// Each producer gets its own mock cluster. A cluster draws producer ids at random, and if an id repeats, it takes
    /// the new producer's first message for a duplicate.
    private func closeProducer(after delay: useconds_t) throws {
        let host = try #require(rd_kafka_new(RD_KAFKA_PRODUCER, rd_kafka_conf_new(), nil, 0))
        defer { rd_kafka_destroy(host) }
        let cluster = try #require(rd_kafka_mock_cluster_new(host, 1))
        defer { rd_kafka_mock_cluster_destroy(cluster) }
        rd_kafka_mock_topic_create(cluster, "t", 2, 1)
        let options = ClientOptions(
            bootstrap: String(cString: try #require(rd_kafka_mock_cluster_bootstraps(cluster))), group: "shop",
            instance: "a")
        let producer = try TransactionalProducer(options, name: "a-0", messageBytes: 1 << 20)
        defer { producer.close() }
        try producer.initialize { false }
        _ = try commitToBothPartitions(producer)
        try produceToBothPartitions(producer)
        usleep(delay)
    }

    private func produceToBothPartitions(_ producer: TransactionalProducer) throws {
        let messages = [0, 1].map { OutputMessage(topic: 0, partition: $0, key: nil, value: 0..<1, headers: 0) }
        try [UInt8(1)].withUnsafeBytes {
            try producer.produce(MessageChunk(topics: ["t"], bytes: $0, messages: messages, headers: [[]]))
        }
    }

    private func commitToBothPartitions(_ producer: TransactionalProducer) throws -> CommitOutcome {
        try produceToBothPartitions(producer)
        let membership = ConsumerMembership(rd_kafka_consumer_group_metadata_new("shop"))
        return try producer.commit(
            InputOffsets(offsets: [(TopicPartition(topic: "t", partition: 0), 1)], membership: membership))
    }

    private func counter(_ name: String, in library: UnsafeMutableRawPointer) throws -> Int32 {
        unsafeBitCast(try #require(dlsym(library, name)), to: (@convention(c) () -> Int32).self)()
    }
}
#endif
