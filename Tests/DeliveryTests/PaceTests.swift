// Tests when the next request may be sent to a destination: rate and concurrency limits, Retry-After, and the pause
// after failures, during which only single probe requests are sent.
import Testing

@testable import Delivery

@Suite struct PaceTests {
    private func makePace(rate: Double? = nil) -> Pace {
        Pace(rate: rate, concurrency: 4, notBefore: 0, isGone: false, now: 0)
    }

    @Test func requestsRespectTheRateAndConcurrencyLimits() {
        var pace = makePace(rate: 10)
        pace.didStart(now: 5_000)
        #expect(pace.wait(inFlight: 3, now: 5_010) == 100)
        #expect(pace.wait(inFlight: 4, now: 9_000) == nil)
    }

    @Test func retryAfterIsClampedBetweenASecondAndAnHour() {
        for (retryAfter, expected) in [(nil, 60_000), (0, 1_000), (7_000, 7_000), (9_000_000, 3_600_000)]
            as [(Int64?, Int64)]
        {
            var pace = makePace()
            pace.record(.slowDown(retryAfter), customerHashes: [1], wasProbe: false, now: 0)
            pace.resume()
            #expect(pace.wait(inFlight: 0, now: 0) == expected)
        }
    }

    @Test func aDestinationPausesOnlyAfterFiveCustomersFailInARow() {
        var pace = makePace()
        for customerHash: Int64 in [1, 1, 1, 1, 1, 2, 3, 4] {
            pace.record(.unavailable("down"), customerHashes: [customerHash], wasProbe: false, now: 0)
        }
        pace.record(.done(), customerHashes: [9], wasProbe: false, now: 0)
        for customerHash: Int64 in 5...8 {
            pace.record(.unavailable("down"), customerHashes: [customerHash], wasProbe: false, now: 0)
        }
        #expect(pace.pause == nil)
        pace.record(.unknown("silent"), customerHashes: [1], wasProbe: false, now: 0)
        #expect(pace.pause == .failing("silent"))
    }

    @Test func probesAreSentOneAtATimeAndBackOffUntilOneSucceeds() {
        for (verdict, first, longest) in [
            (.unavailable("down"), 1_000, 300_000), (.misconfigured("key"), 60_000, 3_600_000),
        ]
            as [(Verdict, Int64, Int64)]
        {
            var pace = makePace()
            for probe in 0..<12 {
                pace.record(verdict, customerHashes: [1, 2, 3, 4, 5], wasProbe: probe > 0, now: 0)
                let expected: Int64 = min(first << probe, longest)
                #expect(pace.wait(inFlight: 0, now: 0) == expected)
            }
            #expect(pace.wait(inFlight: 1, now: longest) == nil)
            pace.record(.done(), customerHashes: [1], wasProbe: false, now: 0)
            #expect(pace.pause != nil, "a request sent before the pause must not end the pause")
            pace.record(.done(), customerHashes: [1], wasProbe: true, now: 0)
            #expect(pace.wait(inFlight: 3, now: 0) == 0)
        }
    }

    @Test func theRetryDelayDoublesUpToTenMinutes() {
        #expect([1, 2, 3, 1_000].map { Pace.delay(afterAttempt: $0, jitter: 0.5) } == [1_000, 2_000, 4_000, 600_000])
        #expect(Pace.delay(afterAttempt: 1, jitter: 0) == 800)
    }
}
