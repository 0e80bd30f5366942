// Tests how long rfmd makes the service manager wait for start-up.
import Telemetry
import Testing

@testable import Daemon

@Suite struct StartNoticeTests {
    /// The boot waits for every service that it starts.
    @Test func brokersThatStayAwayHoldUpNoBoot() {
        let start = StartNotice(ServiceNotifier())
        start.goOn(at: 0, brokersAreAway: false)
        start.goOn(at: 60_000, brokersAreAway: true)
        start.goOn(at: 89_999, brokersAreAway: true)
        #expect(!start.isOver)
        start.goOn(at: 90_000, brokersAreAway: true)
        #expect(start.isOver)
    }

    @Test func brokersThatComeBackAreWaitedForAnew() {
        let start = StartNotice(ServiceNotifier())
        for (second, isAway) in [(0, true), (29, true), (30, false), (31, true), (60, true)] {
            start.goOn(at: Int64(second) * 1_000, brokersAreAway: isAway)
            #expect(!start.isOver)
        }
        start.end()
        #expect(start.isOver)
    }
}
