// The cockpit describes every path that it answers, and no other.
import Foundation
import TestSupport
import Testing

@Suite struct DescriptionTests {
    /// What answers are like, a test with a running cockpit looks at: `everyAnswerIsAsItIsDescribed`.
    @Test func everyPathIsDescribed() throws {
        let text = try Repository.text("Sources/Serve/Cockpit/openapi.json")
        let description = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
        let described = Set(try #require(description["paths"] as? [String: Any]).keys)
        var answered: Set<String> = []
        for path in try Repository.files("Sources", endings: [".swift"]) {
            for match in try Repository.text(path).matches(of: /"(\/v1\/[a-z][a-z.\/-]*)[^a-z.\/-]/) {
                // A path that goes on has an id at its end.
                answered.insert(match.1.hasSuffix("/") ? "\(match.1){id}" : String(match.1))
            }
        }
        #expect(answered.count > 10)
        #expect(answered == described, "\(answered.symmetricDifference(described).sorted())")
    }
}
