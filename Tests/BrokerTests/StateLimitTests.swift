// Drives a real daemon to a shard's state limits. Rejected records are dead-lettered intact, other records are still
// processed, and a restart does not change the result.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct StateLimit {
        /// 2025-01-01, in milliseconds since the epoch.
        private static let start: Int64 = 1_735_689_600_000
        private static let limits = "limits: { customers_per_shard: 6000, bytes_per_shard: 1MiB }"

        /// Returns one purchase for each of 6100 customers, which is 100 more than the customer limit. Once the first
        /// 6000 purchases are stored, the byte limit leaves room for only about two thousand more orders.
        private static func purchases(_ number: Int) -> [NewRecord] {
            (0..<6_100).map { customer in
                let at = start + Int64(number * 6_100 + customer) * 1_000
                return NewRecord(
                    "c\(customer)", purchase("c\(customer)", "e\(number)-\(customer)", "20.00", CivilTime.text(at)),
                    timestamp: at)
            }
        }

        @Test func stateLimitsRejectRecordsAndProcessingContinues() throws {
            let fixture = try DaemonFixture("limits", partitions: 1)
            let producer = try fixture.producer()
            try producer.send(StateLimit.purchases(0) + StateLimit.purchases(1), to: fixture.inputs[0])
            let first = try fixture.startDaemon { $0.extraYAML = StateLimit.limits }
            let collector = try JournalCollector(fixture)
            try first.awaitStatus("limit_bytes")
            try first.kill9()
            #expect(first.log.contains("code=state_bounded"), "\(first.log)")
            #expect(first.log.contains("together=1MiB"), "\(first.log)")

            let second = try fixture.startDaemon { $0.extraYAML = StateLimit.limits }.awaitReady()
            let end = StateLimit.start + 90_000_000
            // These records are for known customers and need no extra memory: a click, and a refund of an earlier
            // purchase.
            let withinLimits = (0..<200).flatMap { customer in
                let at = CivilTime.text(end + Int64(customer))
                let refund =
                    "{\"type\":\"refund\",\"event_id\":\"r\(customer)\",\"customer_id\":\"c\(customer)\",\"order_id\":\"e0-\(customer)\",\"occurred_at\":\"\(at)\"}"
                return [click("c\(customer)", "k\(customer)", at), refund].map {
                    NewRecord("c\(customer)", $0, timestamp: end + Int64(customer))
                }
            }
            try producer.send(StateLimit.purchases(2) + withinLimits, to: fixture.inputs[0])
            try fixture.awaitDrained(second)
            try second.awaitStatus("limit_customers")
            try second.stop()
            for reason in ["limit_bytes", "limit_customers"] {
                let limitLines = second.log.split(separator: "\n").filter {
                    $0.contains("code=state_limit_reached") && $0.contains("limit=\(reason)")
                }
                #expect(limitLines.count == 1, "\(reason): \(second.log)")
            }

            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts[.limitCustomers] == 300 && audit.counts[.limitBytes] > 4_000)
            #expect(audit.counts.rejected == audit.counts[.limitCustomers] + audit.counts[.limitBytes])
            #expect(audit.counts.consumed == UInt64(3 * 6_100 + withinLimits.count))
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.count == Int(audit.counts.rejected))
            #expect(!deadLetters.contains { $0.valueText.contains("\"click\"") || $0.valueText.contains("\"refund\"") })
        }
    }
}
