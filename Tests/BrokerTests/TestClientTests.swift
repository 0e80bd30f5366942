// Tests the Kafka clients and the generator that the other tests and the benchmarks rely on.
import TestSupport
import Testing
import Worker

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
    }
}
