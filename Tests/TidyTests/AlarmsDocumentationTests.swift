// docs/operating.md says what each warning and error of the daemon's log means, and what to do.
import Foundation
import TestSupport
import Testing

@Suite struct AlarmsDocumentationTests {
    /// The first two cells of each row of the table below `heading`.
    private func rows(below heading: String) throws -> [(text: String, second: String)] {
        let page = try Repository.text("docs/operating.md")
        let start = try #require(page.range(of: heading + "\n"), "there is no '\(heading)'")
        let table = page[start.upperBound...].split(separator: "\n").drop { !$0.hasPrefix("|") }
        return table.prefix { $0.hasPrefix("|") }.dropFirst(2).map { line in
            let cells = line.split(separator: "|").map { String($0.trimmingPrefix(" ")) }
            return (cells[0], cells[1])
        }
    }

    /// All string literals of the sources, with those that are added up as one.
    private func sources() throws -> String {
        try Repository.files("Sources", endings: [".swift"]).map { try Repository.text($0) }.joined()
            .replacing(/"\s*\+\s*"/, with: "")
    }

    /// What the program logs has the same text each time; what differs stands in fields.
    @Test func everyAlarmHasARow() throws {
        var alarms: [String: String] = [:]
        for path in try Repository.sources(of: "Daemon") {
            let text = try Repository.text(path)
            for match in text.matches(of: /logger\.(warning|error)\(\s*"([^"]+)"/) {
                alarms[String(match.2)] = String(match.1)
            }
            for match in text.matches(of: /logger\.log\(\s*[^,(]*\.(warning|error)[^,(]*,\s*"([^"]+)"/) {
                alarms[String(match.2)] = String(match.1)
            }
        }
        #expect(alarms.count >= 20)
        let rows = try rows(below: "## What each alarm wants")
        for (text, level) in alarms {
            let priority = level == "error" ? "err" : level
            #expect(
                rows.contains { $0.text == "`\(text)` " && $0.second == "\(priority) " },
                "docs/operating.md has no row for the \(level) '\(text)'")
        }
    }

    /// A row is about something that the program says.
    @Test(arguments: ["## What each alarm wants", "### Why rfmd refuses to go on"])
    func everyRowIsAboutSomethingThatIsSaid(heading: String) throws {
        let sources = try sources()
        let rows = try rows(below: heading)
        #expect(rows.count > 12)
        for quoted in rows.flatMap({ $0.text.matches(of: /`([^`]+)`/).map { $0.1 } }) where quoted != "key=" {
            for part in quoted.split(separator: "…") {
                let part = part.drop { $0 == " " }
                #expect(sources.contains(part.hasSuffix(" ") ? part.dropLast() : part), "nothing says '\(part)'")
            }
        }
    }
}
