// Checks the documentation against the program: rule features, examples, test names and links.
import Foundation
import Rules
import Settings
import TestSupport
import Testing

@testable import Config

@Suite struct DocumentationTests {
    private static let pagesOutsideTheManual = [
        "README.md", "README.zh-CN.md", "CONTRIBUTING.md", "CHANGELOG.md", "Tests/README.md",
    ]

    private func compile(_ rule: String) -> String? {
        var scope = RuleScope(
            halfLives: [7 * 86_400_000, 28 * 86_400_000], currencyExponent: 2,
            ladders: [("tier", ["high_value", "potential", "lost", "ordinary"])])
        do throws(RuleProblem) { _ = try CompiledRule(rule, scope: &scope) } catch { return error.message }
        return nil
    }

    @Test func rulesPageListsEveryFeatureAndItsExamplesCompile() throws {
        let text = try Repository.text("docs/rules/language.md")
        let message = try #require(compile("nothing < 3"))
        let names = message.split(separator: "Known names: ")[1].split(separator: ", ")
        #expect(names.count >= 12)
        for name in names where name != "tier" {
            #expect(
                text.contains("| `\(name)`") || text.contains("| `\(name)("),
                "docs/rules/language.md does not name '\(name)'")
        }
        let lines = text.replacing(/```yaml\n[^`]*```/, with: "").split(separator: "\n")
        var examples: [String] = []
        for line in lines {
            if line.hasPrefix("    ") { examples.append(String(line)) }
            guard line.hasPrefix("| `") || line.hasPrefix("| a ladder") else { continue }
            let cells = line.split(separator: "|")
            if cells.count == 5, !line.contains("\\|") { examples.append(String(cells[4].replacing("`", with: ""))) }
        }
        #expect(examples.count >= 18)
        for example in examples { #expect(compile(example) == nil, "\(example)") }
        for invalidRule in ["idle < since_order", "10 / recency < 1", "recency < 30d", "spend_total > orders_total"] {
            #expect(text.contains("`\(invalidRule)`") && compile(invalidRule) != nil, "\(invalidRule)")
        }
    }

    @Test func theExampleConfigurationIsValid() throws {
        do throws(SettingsProblems) {
            _ = try Configuration.load(Repository.root.appending(path: "Config/rfmd.yaml").path())
        } catch {
            Issue.record("\(error.problems.map(\.description).joined(separator: "\n"))")
        }
    }

    /// Returns the names of the test functions, or only of those that `make test` runs.
    private func testNames(onlyQuick: Bool = false) throws -> Set<String> {
        var tests: Set<String> = []
        for path in try Repository.files("Tests", suffixes: [".swift"]) {
            if onlyQuick && path.hasPrefix("Tests/BrokerTests/") { continue }
            var (isSlow, followsAttribute) = (false, false)
            for line in try Repository.text(path).utf8.split(separator: UInt8(ascii: "\n")).map({ String($0)! }) {
                if line.hasSuffix("#if SLOW_TESTS") || line.hasSuffix("#endif") { isSlow = line.hasSuffix("TESTS") }
                if line.containsBytes(of: "@Test") { followsAttribute = true }
                guard followsAttribute, line.containsBytes(of: "func "), let name = line.firstMatch(of: /func (\w+)/)
                else { continue }
                followsAttribute = false
                if !(onlyQuick && isSlow) { tests.insert(String(name.1)) }
            }
        }
        return tests
    }

    @Test func everyGuaranteeHasATestInCI() throws {
        let commands = try Repository.text(".ci/run").replacing(/#.*/, with: "")
        let inCI = try testNames(onlyQuick: true).union(commands.matches(of: /\w+/).map { String($0.output) })
        let rows = try Repository.text("docs/development/details/guarantees.md").split(separator: "\n").filter {
            $0.hasSuffix("` |")
        }
        #expect(rows.count > 10)
        for row in rows {
            #expect(row.split(separator: "`").contains { inCI.contains(String($0)) }, "CI runs no test of \(row)")
        }
    }

    /// Checks that each guarantee names the tests that verify it, and that those tests exist.
    @Test func everyGuaranteeNamesExistingTests() throws {
        let tests = try testNames()
        let text = try Repository.text("docs/development/details/guarantees.md")
        let named = text.matches(of: /`([a-z][A-Za-z]{12,})`/).map { String($0.1) }.filter { $0 != "read_committed" }
        #expect(named.count > 25)
        for name in named { #expect(tests.contains(name), "guarantees.md: there is no test '\(name)'") }
        for line in text.split(separator: "\n") where line.prefixMatch(of: /\| \d/) != nil {
            #expect(line.contains(/`[a-z][A-Za-z]{12,}`/), "this guarantee names no test: \(line)")
        }
    }

    /// Checks that the last column of each row in docs/development/faults.md names the tests that inject that fault,
    /// and that those tests exist.
    @Test func everyFaultNamesExistingTests() throws {
        let tests = try testNames()
        var rows = 0
        for line in try Repository.text("docs/development/faults.md").split(separator: "\n")
        where line.hasPrefix("| ") && !line.hasSuffix("| tests |") {
            rows += 1
            let named = (line.split(separator: "|").last ?? "").matches(of: /`(\w+)`/).map { String($0.1) }
            #expect(!named.isEmpty, "this fault names no test: \(line)")
            for name in named { #expect(tests.contains(name), "faults.md: there is no test '\(name)'") }
        }
        #expect(rows > 40)
    }

    @Test func everyRelativeLinkAndPictureExists() throws {
        var pictures: Set<String> = []
        for path in try Repository.files("docs", suffixes: [".md"]) + Self.pagesOutsideTheManual {
            let folder = Repository.root.appending(path: path).deletingLastPathComponent()
            for match in try Repository.text(path).matches(of: #/\]\(([\w./-]+)[#)]/#) {
                let target = folder.appending(path: String(match.1))
                #expect(FileManager.default.fileExists(atPath: target.path), "\(path) links to \(match.1)")
                if target.pathExtension == "png" { pictures.insert("docs/images/\(target.lastPathComponent)") }
            }
        }
        #expect(pictures == Set(try Repository.files("docs", suffixes: [".png"])), "a picture is not used")
    }

    @Test func everyLinkToASectionFindsItsHeading() throws {
        let pages = try Repository.files("docs", suffixes: [".md"]) + Self.pagesOutsideTheManual
        var (anchors, links): (Set<String>, [(page: String, target: String)]) = ([], [])
        for path in pages {
            let page = Repository.root.appending(path: path).standardized
            var isCode = false
            for line in try Repository.text(path).split(separator: "\n") {
                if line.hasPrefix("```") { isCode.toggle() }
                if isCode || !line.contains("#" as Character) && !line.contains("<" as Character) { continue }
                if let heading = line.wholeMatch(of: /#+ (.*)/)?.1 {
                    let words = heading.lowercased().filter { $0.isLetter || $0.isNumber || " -_".contains($0) }
                    anchors.insert("\(page.path)#\(words.replacing(" ", with: "-"))")
                }
                anchors.formUnion(line.matches(of: /id="(\w+)"/).map { "\(page.path)#\($0.1)" })
                for link in line.matches(of: #/\]\(([\w./-]*)(#[^)]+)\)/#) {
                    let file = link.1.isEmpty ? page : page.deletingLastPathComponent().appending(path: String(link.1))
                    links.append((path, file.standardized.path + link.2))
                }
            }
        }
        #expect(links.count > 100)
        for link in links where !anchors.contains(link.target) { Issue.record("\(link.page) links to \(link.target)") }
    }

    /// The package installs the manual without the source tree, so its links must stay within what is installed.
    @Test func theInstalledManualLinksOnlyToInstalledFiles() throws {
        let patterns = try (Repository.text("debian/rfmd.docs") + Repository.text("debian/rfmd.examples"))
            .split(separator: "\n").map { Repository.root.standardized.appending(path: String($0)).path }
        func isInstalled(_ file: URL) -> Bool {
            let path = file.standardized.path
            return patterns.contains { fnmatch($0, path, FNM_PATHNAME) == 0 || "\(path)/".hasPrefix("\($0)/") }
        }
        for path in try Repository.files("docs", suffixes: [".md"]) {
            let page = Repository.root.appending(path: path)
            #expect(isInstalled(page), "the package leaves out \(path)")
            for match in try Repository.text(path).matches(of: #/\]\(([\w./-]+)[#)]/#) {
                let target = page.deletingLastPathComponent().appending(path: String(match.1))
                #expect(isInstalled(target), "\(path) links to \(match.1), which the package leaves out")
            }
        }
    }

    /// Checks that documents and comments refer only to docs/ paths that exist.
    @Test func everyReferencedDocumentExists() throws {
        let files =
            try Repository.files("docs", suffixes: [".md"]) + Repository.files("Sources", suffixes: [".swift"])
            + Repository.files("Config", suffixes: [".yaml"]) + ["README.md", "Makefile", "Package.swift"]
            + Repository.files("scripts", suffixes: [".mk", ".sh"])
        let existing = Set(
            try Repository.files("docs", suffixes: [".md", ".json", ".ndjson", ".yaml", ".yml", ".png", ".py"]))
        var count = 0
        for path in files {
            for match in try Repository.text(path).matches(of: /docs\/[A-Za-z0-9\/_.-]*[A-Za-z0-9]/) {
                let name = String(match.0)
                count += 1
                let exists = existing.contains { $0 == name || $0.hasPrefix("\(name)/") || $0.hasPrefix("\(name)-") }
                #expect(exists, "\(path) refers to \(name), which does not exist")
            }
        }
        #expect(count > 40)
    }
}
