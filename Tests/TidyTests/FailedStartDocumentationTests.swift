// Checks the messages that docs/operate/failed-start.md quotes.
import Foundation
import TestSupport
import Testing

@Suite struct FailedStartDocumentationTests {
    /// Returns the cells of each row of the first table below `heading`.
    private func rows(below heading: String) throws -> [[String]] {
        let page = try Repository.text("docs/operate/failed-start.md")
        let start = try #require(page.range(of: heading + "\n"), "the heading '\(heading)' is missing")
        let table = page[start.upperBound...].split(separator: "\n").drop { !$0.hasPrefix("|") }
        return table.prefix { $0.hasPrefix("|") }.dropFirst(2).map { line in
            line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
        }
    }

    /// Returns the parts of a cell that are enclosed in backticks.
    private func quotations(in cell: String) -> [String] { cell.matches(of: /`([^`]+)`/).map { String($0.1) } }

    /// Returns all source code, with concatenated string literals joined into one.
    private func sources() throws -> String {
        try Repository.files("Sources", suffixes: [".swift"]).map { try Repository.text($0) }.joined()
            .replacing(/"\s*\+\s*"/, with: "")
    }

    @Test func everyQuotedMessageIsInTheSources() throws {
        let sourceText = try sources()
        let reasons = try rows(below: "## Reasons and remedies").map { $0[0] }
        #expect(reasons.count > 12)
        for cell in reasons {
            for quotation in quotations(in: cell) {
                for part in quotation.split(separator: "…") {
                    let text = part.trimmingCharacters(in: .whitespaces)
                    let isFound = text.isEmpty || sourceText.containsBytes(of: text)
                    #expect(isFound, "no message contains '\(text)'")
                }
            }
        }
    }
}
