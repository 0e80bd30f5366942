// Tests how long rfmd makes the service manager wait for start-up.
import Telemetry
import Testing

@testable import Hosting

@Suite struct StartupNotifierTests {
    /// The boot process waits for every service that it starts, so rfmd must not wait for brokers indefinitely.
    @Test func unreachableBrokersDoNotBlockTheBoot() {
        let start = StartupNotifier(ServiceNotifier())
        start.poll(at: 0, brokersUnreachable: false)
        start.poll(at: 60_000, brokersUnreachable: true)
        start.poll(at: 89_999, brokersUnreachable: true)
        #expect(!start.isComplete)
        start.poll(at: 90_000, brokersUnreachable: true)
        #expect(start.isComplete)
    }

    @Test func reachableBrokersResetTheStartupTimeout() {
        let start = StartupNotifier(ServiceNotifier())
        for (second, isUnreachable) in [(0, true), (29, true), (30, false), (31, true), (60, true)] {
            start.poll(at: Int64(second) * 1_000, brokersUnreachable: isUnreachable)
            #expect(!start.isComplete)
        }
        start.complete()
        #expect(start.isComplete)
    }
}
