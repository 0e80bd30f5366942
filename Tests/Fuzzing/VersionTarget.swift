// Fuzzes the codec for rules versions. A rules version holds all the settings that determine rfmd's decisions. Any
// version that decodes must be usable, and must encode to the same bytes again.
import Codec
import Model
import Rules

extension FuzzTarget {
    static let version = FuzzTarget(
        "version",
        tokens: ["purchase", "refund", "click", "rfc3339", "ms", "low", "high", "/type", "recency >= 90", "tier"],
        check: { bytes throws(Finding) in
            guard let version = Version(encoded: bytes) else { return }
            try VersionCheck.checkUsable(version)
            try Finding.require(version.encoded.elementsEqual(bytes), "a non-canonical encoding was accepted")
        })
}

enum VersionCheck {
    /// Checks that a rules version, whether decoded or built from a configuration, can be used without a crash. Its
    /// rules may still be rejected.
    static func checkUsable(_ version: Version) throws(Finding) {
        let bytes = version.encoded
        let roundTripped = bytes.withUnsafeBytes { Version(encoded: $0) }
        try Finding.require(roundTripped == version, "the rules version changed in a round trip")
        for time in [Limits.earliestTime, 0, 1_761_000_000_000, Limits.latestTime] {
            _ = version.zone.day(of: time)
        }
        for mapping in version.mappings {
            let decoder = RecordDecoder(mapping, money: version.money)
            for record in records { _ = record.withUnsafeBytes { decoder.decode($0) } }
        }
        do throws(RulesetProblem) { _ = try version.ruleset() } catch { return }
    }

    private static let records: [[UInt8]] = ["EUR", "USD", "JPY"].map { currency in
        Array(
            """
            {"type":"purchase","event_id":"e","customer_id":"c","occurred_at":"2026-11-23T10:00:00Z","amount":"12.5",
            "currency":"\(currency)"}
            """.utf8)
    }
}
