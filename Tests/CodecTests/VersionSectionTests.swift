// Tests the optional, tagged sections at the end of an encoded rules version, and the encoding of a fit. A rules
// version is the stored form of the configured rules. A fit is a churn model and statistics learned from a shop.
import Codec
import Model
import Rules
import Testing

@Suite struct VersionSectionTests {
    private let fit = Fit(
        asOf: 1_770_000_000_000, customers: 23_570, historyDays: 365, currency: "EUR",
        model: ChurnModel(
            horizon: 90, r: 0.6054, alpha: 56.41, a: 0.6387, b: 1.176, meanSpend: 36.587, intercept: 0.583,
            weights: [0.622, 0.229, -0.521, -0.257]),
        statistics: ["mean(a)": Decimal(coefficient: -12_345, scale: 2), "mean(b)": nil])

    /// A version without sections.
    private let plain = Version(
        engineNumber: 8, ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings,
        halfLives: [7 * 86_400_000, 28 * 86_400_000], zone: .utc, clockMode: .wall, maxFuture: 600_000, money: euro,
        mappings: [.native(topic: "t")]
    ).asReleased

    /// A version with the sections for ladders, scores and a fit.
    private var full: Version {
        var version = plain.with(fit)
        (version.ladders[0].grace, version.ladders[0].margin) = (86_400_000, 1_250)
        version.scores = ScoreSettings()
        version.scores?.frequency = .init(cuts: [1, 1, 2, 5], weight: 3)
        return version
    }

    private func decode(_ bytes: [UInt8]) -> Version? { bytes.withUnsafeBytes { Version(encoded: $0) } }

    private func decodeFit(_ bytes: [UInt8]) -> Fit? { bytes.withUnsafeBytes { Fit(encoded: $0) } }

    @Test func everySettingRoundTripsAndChangesTheDigest() {
        let changes: [(inout Version) -> Void] = [
            { $0.ladders[1].grace = 1 }, { $0.ladders[1].margin = 1_001 }, { $0.ladders[0].rungs[2].isLost = true },
            { $0.ladders[0].rungs[2].isLost = false }, { $0.readsSignsOfLife = true }, { $0.ladders[1].hold = 1 },
            { $0.warnings[1].hold = 1 }, { $0.warnings[1].isOncePerSilence = true },
            { for rung in 0..<4 { $0.ladders[0].rungs[rung].rank = 4 - rung } },
            { $0.scores = ScoreSettings() }, { $0.fit = fit }, { $0 = full },
            {
                $0 = full
                $0.limits.bytes = 1 << 30
            },
            {
                $0 = full
                $0.scores?.window = 400
            },
            {
                $0 = full
                $0.scores?.recency.weight = 0
            },
            {
                $0 = full
                $0.scores?.monetary.cuts = [0, 1, 2, 3]
            },
            {
                $0 = full
                $0.fit?.model = nil
            },
            {
                $0 = full
                $0.fit?.model?.weights[3] = 0
            },
            {
                $0 = full
                $0.fit?.statistics = [:]
            },
            {
                $0 = full
                $0.fit?.asOf += 1
            },
        ]
        var digests: Set<Digest> = [plain.digest]
        for (number, change) in changes.enumerated() {
            var version = plain
            change(&version)
            #expect(version.encoded[0] == 3 && decode(version.encoded) == version, "change \(number)")
            #expect(digests.insert(version.digest).inserted, "change \(number)")
        }
        #expect(plain.encoded[0] == 1)
    }

    @Test func settingsOutOfRangeAreRefused() {
        let changes: [(inout Version) -> Void] = [
            { $0.ladders[0].grace = -1 }, { $0.ladders[0].grace = .max }, { $0.ladders[0].margin = 999 },
            { $0.ladders[0].hold = -1 }, { $0.warnings[0].hold = .max }, { $0.scores?.window = 401 },
            { $0.scores?.recency.weight = -1 }, { $0.scores?.recency.cuts = [1, 2, 3] },
            { $0.scores?.recency.cuts = [1, 2, 3, 4_095] }, { $0.scores?.monetary.cuts = [4, 3, 2, 1] },
            { $0.fit?.model?.r = 0 }, { $0.fit?.model?.alpha = .nan }, { $0.fit?.model?.intercept = .infinity },
            { $0.fit?.model?.weights[0] = -0.1 }, { $0.fit?.model?.weights[1] = -0.1 },
            { $0.fit?.model?.horizon = 366 }, { $0.fit?.customers = -1 }, { $0.fit?.asOf = .max },
            { $0.fit?.statistics["mean(a)"] = Decimal(coefficient: 1, scale: 7) },
        ]
        for (number, change) in changes.enumerated() {
            var version = full
            change(&version)
            #expect(decode(version.encoded) == nil, "change \(number)")
        }
    }

    @Test func unknownAndMisplacedSectionsAreRefused() {
        let bytes = full.encoded
        #expect(decode(bytes + [99, 0, 0, 0, 0, 0]) == nil)
        #expect(decode(bytes + bytes.suffix(fit.encoded.count + 6)) == nil)
        #expect(decode([2] + bytes.dropFirst()) == nil)
        var limited = plain
        limited.limits.bytes = 1 << 30
        #expect(decode([3] + limited.encoded.dropFirst()) == nil, "format 3 without a section must be refused")
    }

    #if SLOW_TESTS
    /// A version that is truncated between two sections is still valid, but it is a different version with a different
    /// digest.
    @Test func damagedSectionsAreRefusedOrChangeTheVersion() throws {
        let (version, bytes) = (full, full.encoded)
        let sections = plain.encoded.count + 16..<bytes.count
        #expect(sections.count { decode(Array(bytes[..<$0])) != nil } == 2)
        for offset in sections {
            var damaged = bytes
            damaged[offset] ^= 1 << UInt8(offset % 8)
            guard let decoded = decode(damaged) else { continue }
            #expect(decoded != version && decoded.encoded == damaged, "offset \(offset)")
            // The damaged version may fail to compile, but must not trap.
            _ = try? decoded.ruleset()
        }
    }
    #endif

    /// Users refer to a fit by its id, so the encoding must never change.
    @Test func aFitHasOneEncoding() throws {
        let bytes = fit.encoded
        #expect(decodeFit(bytes) == fit && fit.id == "87110fd42de8")
        #expect(bytes.count == 3 * 8 + 7 + 8 + 10 * 8 + 2 * (11 + 9))
        let (head, first, second) = (Array(bytes.dropLast(40)), Array(bytes.suffix(40).prefix(20)), bytes.suffix(20))
        #expect(decodeFit(head + second + first) == nil)
        #expect(decodeFit(head + first + first) == nil)
        #expect(decodeFit(bytes.dropLast() + [1]) == nil, "an absent value with a coefficient must be refused")
        #expect(decodeFit(Array(bytes.dropLast())) == nil && decodeFit(bytes + [0]) == nil)
    }
}
