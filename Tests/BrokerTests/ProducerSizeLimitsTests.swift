// Tests how a producer adapts to size rejections. A message counts as too large only if it was rejected on its own.
import CRDKafka
import Testing

@testable import KafkaTransport

@Suite struct ProducerSizeLimitsTests {
    private static func rejected(_ sizes: [Int], wasRejectedLocally: Bool = false) -> [ProducerSizeLimits
        .RejectedMessage]
    {
        sizes.enumerated().map { .init(index: $0.offset, bytes: $0.element, wasRejectedLocally: wasRejectedLocally) }
    }

    /// Brokers reject whole batches, so the producer shrinks its batches until the oversized message is in a batch of
    /// its own.
    @Test func batchesShrinkUntilTheOversizedMessageIsIsolated() {
        var limits = ProducerSizeLimits(messageBytes: 1 << 20, batchBytes: 1_000_000)
        #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([1_100, 1_100, 200_000])) == [])
        #expect(limits.batchBytes == 50_550 && limits.messageBytes == 1 << 20)
        #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([1_100, 1_100, 200_000])) == [2])
        #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([7])) == [0])
        for _ in 0..<20 where limits.batchBytes > 1 {
            #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([1, 1])) == [])
        }
        #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([1, 1])) == [0, 1])
        #expect(limits.adjust(after: ProducerSizeLimitsTests.rejected([0, 0])) == [0, 1])
    }

    /// A broker may accept a message that librdkafka rejects locally, because the broker measures the batch after
    /// compression.
    @Test func clientSizeLimitIsRaisedForLargeMessages() {
        var limits = ProducerSizeLimits(messageBytes: 1_000, batchBytes: 1_000_000)
        #expect(limits.batchBytes == 1_000)
        #expect(
            limits.adjust(after: ProducerSizeLimitsTests.rejected([3_000_000, 500], wasRejectedLocally: true)) == [])
        #expect(limits.messageBytes == 3_001_024)
        #expect(
            limits.adjust(after: ProducerSizeLimitsTests.rejected([1_000_000_000], wasRejectedLocally: true)) == [0])
        #expect(ProducerSizeLimits(messageBytes: .max, batchBytes: .max).messageBytes == 1_000_000_000)
    }
}

@Suite struct LibraryLogTests {
    /// librdkafka 2.0.2 logs the first three of these errors during a normal start.
    @Test(
        arguments: [
            (RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS, ": retrying", 6),
            (RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS, ": retrying", 6),
            (RD_KAFKA_RESP_ERR_NOT_COORDINATOR, ": retrying", 6),
            (RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH, "", 6),
            (RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS, "", 4),
            (RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, ": retrying", 4),
        ] as [(rd_kafka_resp_err_t, String, Int32)])
    func routineRetriesAreNotLoggedAsWarnings(error: rd_kafka_resp_err_t, suffix: String, level: Int32) {
        let text =
            "Failed to acquire transactional PID from broker 127.0.0.1:9092/1: \(String(cString: rd_kafka_err2str(error)))\(suffix)"
        #expect(Client.level(4, of: text) == level)
        #expect(Client.level(7, of: text) == 7)
    }
}
