// Checks that a long-running daemon's memory use stops growing after warm-up, given a constant amount of state.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Soak {
        /// Customers and event types both rotate. With this count, every customer gets every type of event.
        private static let customers = 2_001
        /// The time between two events, in ms. At this rate, 90 days pass in a twelfth of the shortest run. After that,
        /// orders start to drop out of the longest window.
        private static let eventInterval: Int64 = 230_000
        private static let blocks = 12

        /// The number of events, set by `make soak EVENTS=…`. `make test-all` uses the short default.
        private static let events =
            ProcessInfo.processInfo.environment["RFMD_SOAK_EVENTS"].flatMap { Int($0) } ?? 420_000

        /// The time of the first event. It is chosen so that the last event falls at the end of 2025, because rfmd
        /// rejects events that are dated later than their Kafka timestamp.
        private static let start = 1_767_225_600_000 - Int64(events) * eventInterval

        /// The allowed memory growth between the middle third and the last third of the run, in bytes. The allocator's
        /// free memory varies by a few MB. A long run detects a leak of one byte per ten events, and the short run
        /// detects one small allocation per event.
        private static let tolerance = 12 << 20

        /// Returns a purchase, refund, click, duplicate or invalid record, cycling through all customers.
        private static func record(_ number: Int) -> NewRecord {
            let customer = "c\(number &* 7_919 % customers)"
            let at = start + Int64(number) * eventInterval
            let time = CivilTime.text(at)
            switch number % 16 {
            case 0..<3:
                return NewRecord(customer, purchase(customer, "e\(number)", "\(number % 300).50", time))
            case 3: return NewRecord(customer, purchase(customer, "e\(number - customers)", "1", time))
            case 4:
                return NewRecord(
                    customer,
                    "{\"type\":\"refund\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(customer)\",\"order_id\":\"e\(number - 3 * customers)\",\"occurred_at\":\"\(time)\"}"
                )
            case 5 where number % 256 == 5: return NewRecord(customer, "{\"type\":\"purchase\",")
            default: return NewRecord(customer, click(customer, "e\(number)", time))
            }
        }

        @Test func memoryDoesNotGrowAfterWarmUp() throws {
            let fixture = try DaemonFixture("soak")
            let producer = try fixture.producer()
            let daemon = try fixture.startDaemon { $0.snapshotEvery = "2s" }.awaitReady()
            let events = Soak.events
            var resident: [Int] = []
            for block in 0..<Soak.blocks {
                for number in block * events / Soak.blocks..<(block + 1) * events / Soak.blocks {
                    try producer.send(Soak.record(number), to: fixture.inputs[0])
                }
                try producer.flush()
                try fixture.awaitDrained(daemon, seconds: 600)
                resident.append(try daemon.memory().current)
            }
            let peak = try daemon.memory().peak
            try daemon.stop()
            let samples = resident.map { String($0 >> 10) }.joined(separator: " ")
            print("soak: \(events) events; resident KiB after each twelfth: \(samples); peak \(peak >> 10)")
            // Compare the median of the last third of the run with that of the middle third. The first third is
            // warm-up.
            let middleMedian = Array(resident[4..<8]).sorted()[2]
            let finalMedian = Array(resident[8..<12]).sorted()[2]
            #expect(
                finalMedian - middleMedian < Soak.tolerance,
                "memory kept growing; KiB after each twelfth of \(events) events: \(samples)")
            let last = try #require(daemon.log.split(separator: "\n").last { $0.contains("refused_at_limits=") })
            #expect(last.contains("records=\(events) "), "\(daemon.log.suffix(4_000))")
        }
    }
}
