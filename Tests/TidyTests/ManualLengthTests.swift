// Keeps the manual short enough to be read. Rare cases and internal limits belong in docs/development/details.
import TestSupport
import Testing

@Suite struct ManualLengthTests {
    /// Counts as `wc -w` does.
    @Test func theUsersPagesHaveAtMostEightyThousandWords() throws {
        var words = 0
        for path in try Repository.files("docs", suffixes: [".md"]) where !path.hasPrefix("docs/development/") {
            words += try Repository.text(path).split(whereSeparator: { $0.isWhitespace }).count
        }
        #expect(words > 10_000)
        #expect(words <= 80_000, "say each thing once, or move rare cases to docs/development/details")
    }
}
