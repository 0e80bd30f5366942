// Checks that applied records are freed by the librdkafka thread that fetched them, or by the worker if too many are
// queued, and that none are left when the client closes.
import PortContract
import Testing
import Worker

@testable import KafkaTransport

extension BrokerTests {
    @Suite struct DeferredFreeing {
        /// A consumer in its own group that has fetched `count` records and not released them.
        private final class RecordHolder {
            let source: GroupConsumer
            private(set) var held: [RawRecord] = []

            init(_ cluster: TestCluster, _ count: Int) throws {
                let harness = try KafkaHarness(cluster)
                let partition = TopicPartition(topic: harness.input, partition: 0)
                try harness.send(
                    (0..<count).map { ContractRecord(key: [0x63], value: Array("record \($0)".utf8)) }, to: partition)
                source = try #require(harness.source("holder") as? GroupConsumer)
                let deadline = ContinuousClock.now + .seconds(30)
                while held.count < count {
                    if case .assigned = source.poll(timeout: 0) { try source.assign([partition: 0]) }
                    source.wait(timeout: 10)
                    _ = try source.take(partition, limit: count - held.count, into: &held)
                    try #require(ContinuousClock.now < deadline, "\(held.count) of \(count) records after 30 s")
                }
            }

            deinit { source.close() }
        }

        /// Closes the consumer and checks that its client is destroyed. A client cannot be destroyed while any of its
        /// records are held.
        private func expectCleanClose(_ holder: RecordHolder) {
            holder.source.close()
            #expect(holder.source.freeQueue.count == 0)
            #expect(
                holder.source.client.hasShutDown, "the client took more than 3 s to close, or a record was not freed")
        }

        @Test func brokerThreadFreesReleasedRecords() throws {
            let holder = try RecordHolder(Kafka.shared.get(), 500)
            holder.source.release(holder.held[...])
            // The loop only waits, so the records must be freed by a fetch response. One arrives within 50 ms.
            let deadline = ContinuousClock.now + .seconds(10)
            while holder.source.freeQueue.count > 0 && ContinuousClock.now < deadline {
                holder.source.wait(timeout: 10)
            }
            #expect(holder.source.freeQueue.freedByBrokerThreads == 500)
            expectCleanClose(holder)
        }

        @Test func remainingRecordsAreFreedOnClose() throws {
            let holder = try RecordHolder(Kafka.shared.get(), 500)
            holder.source.unassign()
            // Fetching has stopped, so only a fetch that was already in flight could still free the records.
            holder.source.release(holder.held[...])
            expectCleanClose(holder)
        }

        @Test func recordsReleasedAfterCloseAreFreedImmediately() throws {
            let holder = try RecordHolder(Kafka.shared.get(), 500)
            // Closing waits 3 s for the held records, and then continues in the background.
            holder.source.close()
            #expect(!holder.source.client.hasShutDown)
            holder.source.release(holder.held[...])
            #expect(holder.source.freeQueue.count == 0)
        }

        /// These queues are not attached to a client, so they free records only when a limit is exceeded or `freeAll`
        /// is called.
        @Test func recordsOverTheQueueLimitAreFreedImmediately() throws {
            let holder = try RecordHolder(Kafka.shared.get(), 500)
            let byCount = DeferredFreeQueue(maxRecords: 150)
            byCount.add(holder.held[..<100])
            byCount.add(holder.held[100..<200])
            #expect(byCount.count == 100)
            byCount.add(holder.held[200..<250])
            #expect(byCount.count == 150)
            byCount.freeAll()
            #expect(byCount.count == 0)
            let bySize = DeferredFreeQueue(maxKilobytes: 1)
            bySize.add(holder.held[250..<300])
            #expect(bySize.count == 50)
            bySize.add(holder.held[300..<400])
            #expect(bySize.count == 50)
            bySize.freeAll()
            byCount.add(holder.held[400...])
            byCount.freeAll()
            expectCleanClose(holder)
        }

        /// Simulates a leader change, after which the broker that served the records sends no more fetch responses.
        @Test func fullQueueEvictsRecordsOfOtherBrokers() throws {
            let holder = try RecordHolder(Kafka.shared.get(), 500)
            let queue = DeferredFreeQueue(maxRecords: 300)
            queue.add(holder.held[..<200], fetchedFrom: 1)
            queue.add(holder.held[200..<300], fetchedFrom: 2)
            #expect(queue.count == 300)
            queue.add(holder.held[300...], fetchedFrom: 2)
            #expect(queue.count == 300)
            queue.freeAll()
            expectCleanClose(holder)
        }
    }
}
