// Tests the forms in which a token arrives, and the schedule of its renewal.
import Foundation
import Model
import OAuth
import Testing

private let (minute, hour): (Int64, Int64) = (60_000, 3_600_000)

private func jwt(_ claims: String) -> String {
    let encoded = Data(claims.utf8).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
    return "e30.\(encoded.replacing("=", with: "")).c2ln"
}

@Suite struct BearerTokenTests {
    @Test(
        arguments: [
            ("opaque", "opaque", nil), ("\u{FEFF} opaque\r\n", "opaque", nil), ("a.b.c", "a.b.c", nil),
            (jwt(#"{"sub":"???>>>","exp":9000}"#), jwt(#"{"sub":"???>>>","exp":9000}"#), 9_000_000),
            (#"{"access_token":"t","expires_in":900}"#, "t", 1_900_000),
            (#"{"access_token":"t","expires_in":"900"}"#, "t", 1_900_000),
            ("{\n \"access_token\": \"t\",\n \"expires_at\": 5000.5\n}\n", "t", 5_000_500),
            (#"{"access_token":"t","expires_in":0}"#, "t", nil),
            (#"{"access_token":"t","expires_in":1e300}"#, "t", nil),
            (#"{"access_token":"\#(jwt(#"{"exp":1100}"#))","expires_in":900}"#, jwt(#"{"exp":1100}"#), 1_100_000),
        ] as [(String, String, Int64?)])
    func tokensAreRead(text: String, secret: String, expiresAt: Int64?) throws {
        let token = try BearerToken(parsing: text, issuedAt: 1_000_000)
        #expect(token.secret == secret && token.expiresAt == expiresAt)
    }

    @Test(arguments: [
        "", "Bearer hush", "hush\nhush", #"{"token":"hush"}"#, "{hush", #"{"access_token":"hush\r\nX: y"}"#,
    ])
    func anErrorQuotesNothing(text: String) {
        let failure = #expect(throws: TextFailure.self) { try BearerToken(parsing: text, issuedAt: 0) }
        #expect(failure?.text.hasPrefix("expected a token") == true && failure?.text.contains("hush") == false)
    }
}

@Suite struct TokenRenewalTests {
    private typealias Answer = Result<BearerToken, TextFailure>

    private func token(_ name: String, until expiry: Int64) throws -> Answer {
        .success(try BearerToken(parsing: #"{"access_token":"\#(name)","expires_at":\#(expiry / 1_000)}"#, issuedAt: 0))
    }

    /// Lets the seconds of `period` pass. Returns when the source was asked, and when there was a failure to report.
    private func run(_ renewal: inout TokenRenewal, _ period: Range<Int64>, source: (Int64) throws -> Answer) rethrows
        -> (attempts: [Int64], failing: [Int64])
    {
        var (attempts, failing): ([Int64], [Int64]) = ([], [])
        for now in stride(from: period.lowerBound, to: period.upperBound, by: 1_000) {
            if renewal.isDue(at: now) {
                renewal.record(try source(now), at: now)
                attempts.append(now)
            }
            if renewal.failure != nil { failing.append(now) }
        }
        return (attempts, failing)
    }

    @Test func anHoursTokenIsRenewedEveryFortyMinutes() throws {
        var renewal = TokenRenewal()
        let day = try run(&renewal, 0..<24 * hour) { try token("t\($0)", until: $0 + hour) }
        #expect(day.attempts == (0..<36).map { $0 * 40 * minute } && day.failing.isEmpty)
    }

    @Test func anOutageKeepsTheTokenAndIsRetried() throws {
        var renewal = TokenRenewal()
        _ = try run(&renewal, 0..<minute) { _ in try token("first", until: hour) }
        let outage = run(&renewal, minute..<50 * minute) { _ in .failure(TextFailure(text: "down")) }
        #expect(outage.failing.first == 40 * minute + 1_000 && renewal.failure == "down")
        #expect((20...30).contains(outage.attempts.count) && renewal.token?.secret == "first")
        _ = try run(&renewal, 50 * minute..<50 * minute + 31_000) { _ in try token("second", until: 2 * hour) }
        #expect(renewal.failure == nil && renewal.token?.secret == "second")
    }

    /// Kubernetes replaces a projected token after four fifths of its lifetime.
    @Test func aSourceMayRepeatItsTokenButNotToTheEnd() throws {
        var renewal = TokenRenewal(longestPause: 10_000)
        let rotated = try run(&renewal, 0..<hour) {
            $0 < 48 * minute ? try token("first", until: hour) : try token("second", until: 108 * minute)
        }
        #expect(rotated.failing.isEmpty && renewal.token?.secret == "second")
        let stale = try run(&renewal, hour..<108 * minute) { _ in try token("second", until: 108 * minute) }
        #expect((102 * minute..<103 * minute).contains(try #require(stale.failing.first)))
    }

    @Test func anExpiredTokenIsNeverTaken() throws {
        var renewal = TokenRenewal()
        renewal.record(try token("old", until: hour), at: 2 * hour)
        #expect(renewal.token == nil && renewal.failure?.contains("expired at 1970-01-01T01:00:00") == true)
    }

    @Test func aClockThatIsSetBackDoesNotPutTheRenewalOff() throws {
        var renewal = TokenRenewal()
        renewal.record(try token("t", until: 100 * hour), at: 99 * hour)
        #expect(!renewal.isDue(at: 99 * hour + 1) && renewal.isDue(at: hour))
    }
}
