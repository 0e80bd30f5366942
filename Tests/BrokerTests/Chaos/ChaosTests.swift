// Injects random daemon, broker, disk and network faults together, and checks that no event is lost, duplicated or
// reordered (`make chaos`).
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    /// This suite is in this target because it uses the same clients, fixtures and output checks as the single-fault
    /// tests.
    @Suite(
        .enabled(
            if: TestMode.isLong || ProcessInfo.processInfo.environment["RFMD_CHAOS_MINUTES"] != nil,
            "it takes minutes: run `make long` or `make chaos`"))
    struct Chaos {
        /// The duration of the fault phase: `RFMD_CHAOS_MINUTES`, or a short default.
        private static let minutes =
            ProcessInfo.processInfo.environment["RFMD_CHAOS_MINUTES"].flatMap { Double($0) } ?? 0.25

        @Test func noEventIsLostOrDuplicatedUnderRandomFaults() throws {
            let random = TestRandom("noEventIsLostOrDuplicatedUnderRandomFaults")
            let problem = try ChaosRun(seed: random.seed, minutes: Chaos.minutes).run()
            if let problem { Issue.record(Comment(rawValue: problem)) }
        }
    }
}
