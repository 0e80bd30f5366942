// Tests the Kafka clients and the generator that the other tests and the benchmarks rely on.
import Model
import TestSupport
import Testing
import Worker

@testable import Bench

extension BrokerTests {
    @Suite struct TestClients {
        /// A collector that outlived its test would keep fetching from the shared broker during all later tests.
        @Test func journalCollectorIsReleasedWithItsLastReference() throws {
            let fixture = try DaemonFixture("collector", partitions: 1)
            try fixture.cluster.create([fixture.outputs.journal, fixture.outputs.versions], partitions: 1)
            weak var remaining: JournalCollector?
            do {
                let collector = try JournalCollector(fixture)
                remaining = collector
                _ = try collector.catchUp(fixture)
            }
            let isReleased = remaining == nil
            #expect(isReleased)
        }

        @Test func generatedRecordsAreNeverInTheFuture() throws {
            var generator = EventGenerator(seed: 1, customers: 10, meanInterval: 365 * 86_400_000)
            let timestamps = (0..<200).compactMap { _ in generator.next().timestamp }
            let latest = try #require(timestamps.max())
            #expect(latest <= wallClockMilliseconds())
        }

        /// Returns a fixture whose input rejects every record of 200 bytes as too large.
        private func fixtureWithSizeLimit() throws -> DaemonFixture {
            let fixture = try DaemonFixture("undelivered", partitions: 1, createsInputs: false)
            try fixture.cluster.create(fixture.inputs, partitions: 1, configuration: [("max.message.bytes", "150")])
            return fixture
        }

        @Test func testProducerReportsAFailedDelivery() throws {
            let fixture = try fixtureWithSizeLimit()
            let producer = try fixture.producer()
            try producer.send(NewRecord("c1", String(repeating: "x", count: 200)), to: fixture.inputs[0])
            let failure = #expect(throws: UnmetExpectation.self) { try producer.flush() }
            #expect(failure?.description.contains("too large") == true)
        }

        @Test func benchmarkProducerReportsAFailedDelivery() throws {
            let fixture = try fixtureWithSizeLimit()
            let producer = try WorkloadProducer(
                Workload(customers: 1, mixed: 0), to: fixture.inputs[0], partitions: 1, fixture.cluster.bootstrap,
                compression: "none")
            try producer.write(0)
            let failure = #expect(throws: TextFailure.self) { try producer.flush() }
            #expect(failure?.text.contains("too large") == true)
        }
    }
}
