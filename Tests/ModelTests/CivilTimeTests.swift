// Tests RFC 3339 parsing and formatting, and the calendar.
import Model
import TestSupport
import Testing

@Suite struct CivilTimeTests {
    @Test(arguments: [
        ("1970-01-01T00:00:00Z", 0), ("2026-11-23T10:00:00.123Z", 1_795_428_000_123),
        ("2026-11-23T18:00:00.123456+08:00", 1_795_428_000_123), ("2000-02-29T23:59:60Z", 951_868_800_000),
        ("1969-12-31T23:59:59.999z", -1), ("2026-11-23T10:00:00.123+0000", 1_795_428_000_123),
        ("2026-11-23T04:30:00-0530", 1_795_428_000_000), ("2026-11-23 18:00:00+08", 1_795_428_000_000),
    ])
    func parsesValidTimestamps(text: String, expected: Int64) {
        #expect(CivilTime.parse(text) == expected)
    }

    @Test(arguments: [
        "", "2026-11-23", "2026-11-23T10:00:00", "2026-13-01T00:00:00Z", "2026-02-29T00:00:00Z", "2026-01-01T24:00:00Z",
        "2026-01-01T00:00:00.Z", "2026-01-01T00:00:00+8:00", "2026-01-01T00:00:00+080", "2026-01-01T00:00:00+08:",
        "2026-01-01T00:00:00+0860", "2026-01-01T00:00:00+", "2026-01-01T00:00:00Zx", "1795428000123",
    ])
    func refusesInvalidTimestamps(text: String) {
        #expect(CivilTime.parse(text) == nil)
    }

    #if SLOW_TESTS
    /// The 24-byte form has its own fast path. Adding a digit forces the general path, which must give the same result.
    @Test func fastPathAgreesWithTheGeneralParser() {
        var random = RandomSource(seed: 7)
        let template = Array("2026-11-23T10:00:00.123Z".utf8)
        for _ in 0..<200_000 {
            var text = template
            for index in [0, 1, 2, 3, 5, 6, 8, 9, 11, 12, 14, 15, 17, 18, 20, 21, 22] {
                // Use mostly digits that are valid at this position.
                text[index] = UInt8(ascii: "0") + UInt8(random.int(0...(index % 3 == 2 ? 1 : 9)))
            }
            if random.one(in: 4) { text[random.int(0...23)] = UInt8(random.int(0...255)) }
            let longer = text[..<23] + [UInt8(ascii: "0")] + text[23...]
            let (fast, general) = (
                text.withUnsafeBytes { CivilTime.parse($0) }, Array(longer).withUnsafeBytes { CivilTime.parse($0) }
            )
            #expect(fast == general, "\(String(decoding: text, as: UTF8.self))")
        }
    }
    #endif

    @Test func formattedTimestampsRoundTrip() {
        for timestamp: Int64 in [0, -1, 1_795_428_000_123, Limits.earliestTime, Limits.latestTime, 951_782_400_000] {
            #expect(CivilTime.parse(CivilTime.text(timestamp)) == timestamp)
        }
    }

    /// Any Int64 can turn up as a timestamp, because a dead letter's header can contain whatever a producer wrote.
    @Test func formatsExtremeTimestamps() {
        #expect(CivilTime.text(.min) == "-292275055-05-16T16:47:04.192Z")
        #expect(CivilTime.text(.max) == "292278994-08-17T07:12:55.807Z")
    }
}
