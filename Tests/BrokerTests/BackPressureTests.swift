// Tests that a backlog larger than the daemon's memory bound stays in Kafka, not in memory, when the disk or the
// commits are slow.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct BackPressure {
        private static let records = TestMode.choose(short: 120_000, long: 400_000)
        /// The size of one record.
        private static let recordBytes = 2_000
        private static let start: Int64 = 1_735_689_600_000

        private static func record(_ number: Int) -> NewRecord {
            let customer = "c\(number % 20_000)"
            let at = start + Int64(number) * 60_000
            let text =
                "{\"type\":\"click\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(customer)\",\"occurred_at\":\"\(CivilTime.text(at))\",\"note\":\""
            let padding = String(repeating: "x", count: recordBytes - text.utf8.count - 2)
            return NewRecord(customer, "\(text)\(padding)\"}", timestamp: at)
        }

        /// The queue limit in short mode, in KiB, for each of the two partitions. It would take minutes to exceed the
        /// default limit.
        private static let queuedKilobytes = 16_384

        /// The memory bound. It adds up what docs/development/details/limits.md allows for the client's queue, the
        /// snapshot buffer and the two batches that exist at a time, plus the rest of the process.
        private static let memoryBound =
            TestMode.choose(short: 2 * queuedKilobytes, long: Limits.waitingKilobytes) << 10
            + Limits.snapshotBufferBytes + 2 * Limits.effectBytesPerBatch
            + TestMode.choose(short: 100, long: 200) << 20

        @Test func memoryStaysBoundedWhenCommitsOrSyncsAreSlow() throws {
            let slowCommits = try DaemonFixture("commits")
            let producer = try slowCommits.producer()
            for number in 0..<BackPressure.records {
                try producer.send(BackPressure.record(number), to: slowCommits.inputs[0])
            }
            try producer.flush()
            #expect(BackPressure.memoryBound < BackPressure.records * BackPressure.recordBytes)
            let slowSyncs = try DaemonFixture("syncs", inputs: slowCommits.inputs, createsInputs: false)
            for (fixture, point) in [
                (slowCommits, "before rd_kafka_commit_transaction"), (slowSyncs, "before fsync of a file"),
            ] {
                let slow = PlannedFault(action: .sleep, point: point, times: 1_000_000, milliseconds: 700)
                let daemon = try fixture.startDaemon(
                    {
                        if TestMode.isLong { return }
                        $0.properties.append(("queued.max.messages.kbytes", "\(BackPressure.queuedKilobytes)"))
                    }, fault: slow)
                try fixture.awaitDrained(daemon, seconds: 240)
                let peak = try daemon.memory().peak
                print("back-pressure: \(point): peak \(peak >> 20) MiB, bound \(BackPressure.memoryBound >> 20) MiB")
                #expect(peak < BackPressure.memoryBound, "\(point): \(peak >> 20) MiB")
                try daemon.stop()
                #expect(daemon.log.contains(slow.logLine))
            }
        }
    }
}
