// Checks that docs/reference/log-codes.md documents every log code, and explains each warning and error. It also checks
// the messages quoted in docs/operate/failed-start.md.
import Foundation
import TestSupport
import Testing

@Suite struct LogCodeDocumentationTests {
    private static let warningsHeadings = ["## Warnings and errors", "## On Kafka"]
    private static let otherCodesHeading = "## Other log codes"
    private static let refusalsHeading = "## Reasons and remedies"
    private static let refusalsPage = "docs/operate/failed-start.md"

    /// Returns the cells of each row of the first table below `heading` in the page at `path`.
    private func rows(below heading: String, in path: String = "docs/reference/log-codes.md") throws -> [[String]] {
        let page = try Repository.text(path)
        let start = try #require(page.range(of: heading + "\n"), "the heading '\(heading)' is missing")
        let table = page[start.upperBound...].split(separator: "\n").drop { !$0.hasPrefix("|") }
        return table.prefix { $0.hasPrefix("|") }.dropFirst(2).map { line in
            line.split(separator: "|").map { $0.trimmingCharacters(in: .whitespaces) }
        }
    }

    private func warningRows() throws -> [[String]] { try Self.warningsHeadings.flatMap { try rows(below: $0) } }

    /// Returns the parts of a cell that are enclosed in backticks.
    private func quotations(in cell: String) -> [String] { cell.matches(of: /`([^`]+)`/).map { String($0.1) } }

    /// Returns all source code, with concatenated string literals joined into one.
    private func sources() throws -> String {
        try Repository.files("Sources", suffixes: [".swift"]).map { try Repository.text($0) }.joined()
            .replacing(/"\s*\+\s*"/, with: "")
    }

    /// Returns the priority at which the daemon logs each code, using journalctl's priority names.
    private func loggedPriorities() throws -> [String: String] {
        let daemon = try ["Sources/Services", "Sources/Operations", "Sources/Support/Telemetry"].flatMap {
            try Repository.files($0, suffixes: [".swift"])
        }.map { try Repository.text($0) }.joined()
        var calls: [(level: String, name: String)] = []
        for match in daemon.matches(of: /logger\.(error|warning|notice|info|debug)\(\s*\.(\w+),/) {
            calls.append((level: String(match.1), name: String(match.2)))
        }
        // If the level is chosen by a conditional expression, the first branch is the more urgent level.
        for match in daemon.matches(of: /logger\.log\([^,.]*\.(error|warning|notice|info|debug)[^,]*,\s*\.(\w+),/) {
            calls.append((level: String(match.1), name: String(match.2)))
        }
        #expect(calls.count > 50)

        var priorities: [String: String] = [:]
        let declarations = try Repository.text("Sources/Support/Telemetry/LogCode.swift")
        for match in declarations.matches(of: /\n\s+case (\w+)(?: = "(\w+)")?/) {
            let name = String(match.1)
            let code = String(match.2 ?? match.1)
            let levels = Set(calls.filter { $0.name == name }.map { $0.level })
            #expect(levels.count <= 1, "\(code) is logged at several levels")
            let isUsed = daemon.contains(".\(name)")
            #expect(isUsed, "\(code) is never logged")
            // Only the warnings about topics and the configuration pass their code in a variable.
            let level = levels.first ?? "warning"
            priorities[code] = level == "error" ? "err" : level
        }
        return priorities
    }

    /// Returns the priority that the page gives for each code.
    private func documentedPriorities() throws -> [String: String] {
        var priorities: [String: String] = [:]
        for row in try warningRows() {
            let codes = quotations(in: row[0])
            #expect(codes.count == 1, "a row must name exactly one code: \(row[0])")
            #expect(row[1] == "err" || row[1] == "warning", "\(row[0]) is neither an error nor a warning")
            for code in codes { priorities[code] = row[1] }
        }
        for row in try rows(below: LogCodeDocumentationTests.otherCodesHeading) {
            #expect(row[1] != "err" && row[1] != "warning", "\(row[0]) needs a row of its own, with a remedy")
            for code in quotations(in: row[0]) { priorities[code] = row[1] }
        }
        return priorities
    }

    @Test func everyCodeIsDocumentedWithItsPriority() throws {
        let logged = try loggedPriorities()
        let documented = try documentedPriorities()
        #expect(logged.count > 50)
        for (code, priority) in logged {
            #expect(
                documented[code] == priority, "docs/reference/log-codes.md must list \(code) with priority \(priority)")
        }
    }

    @Test func everyDocumentedCodeExists() throws {
        let logged = try loggedPriorities()
        for code in try documentedPriorities().keys {
            #expect(logged[code] != nil, "docs/reference/log-codes.md lists the unknown code \(code)")
        }
    }

    @Test func everyQuotedMessageIsInTheSources() throws {
        let sourceText = try sources()
        let warnings = try warningRows().map { $0[2] }
        let refusals = try rows(below: Self.refusalsHeading, in: Self.refusalsPage).map { $0[0] }
        #expect(warnings.count > 12 && refusals.count > 12)
        for cell in warnings + refusals {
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
