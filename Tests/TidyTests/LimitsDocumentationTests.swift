// Checks that each limit is used, and that docs/development/details/limits.md describes only limits that exist.
import TestSupport
import Testing

@Suite struct LimitsDocumentationTests {
    private func limitNames() throws -> [String] {
        let source = try Repository.text("Sources/Core/Model/Limits.swift")
        let names = source.matches(of: /static let (\w+)/).map { String($0.1) }
        #expect(names.count > 50)
        return names
    }

    @Test func thePageNamesOnlyLimitsThatExist() throws {
        let names = try limitNames()
        let page = try Repository.text("docs/development/details/limits.md")
        let mentioned = page.matches(of: /`([a-z]+[A-Z][A-Za-z]*)`/).map { String($0.1) }
        #expect(mentioned.count > 10)
        for name in mentioned { #expect(names.contains(name), "limits.md: there is no limit '\(name)'") }
    }

    /// Checks that the code uses each limit, because a limit that is only declared and documented has no effect.
    @Test func everyLimitIsRead() throws {
        var used: Set<String> = []
        for path in try Repository.files("Sources", suffixes: [".swift"])
        where path != "Sources/Core/Model/Limits.swift" {
            for line in try Repository.text(path).split(separator: "\n") where line.contains("Limits.") {
                if line.drop(while: { $0 == " " }).hasPrefix("//") { continue }
                // Match whole names, because one limit's name can be the start of another's.
                for match in line.matches(of: /\w*Limits\.\w+/) { used.insert(String(match.0)) }
            }
        }
        let unread = try limitNames().filter { !used.contains("Limits.\($0)") }
        #expect(unread.isEmpty, "nothing in Sources reads these limits: \(unread)")
    }
}
