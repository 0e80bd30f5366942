// Checks the Debian package as far as possible without building it. `make deb-test` tests the installation.
import Foundation
import TestSupport
import Testing

@Suite struct PackageTests {
    /// Returns the versions in the package's changelog, which is made from CHANGELOG.md, newest first.
    private func releases() throws -> [Substring] {
        let changelog = try Command.run(Repository.root.appending(path: "debian/make-changelog.py").path, [])
        #expect(changelog.status == 0, "\(changelog.errorText)")
        return changelog.outputText.matches(of: #/(?m)^rfmd \(([^)]+)\) /#).map(\.1)
    }

    /// debian/build.sh refuses to build a package if the changelog version differs from the program version.
    @Test func changelogStartsWithTheProgramVersion() throws {
        let version = try #require(try releases().first)
        #expect(try Command.run(try Repository.binary(), ["version"]).outputText.hasPrefix("rfmd \(version), "))
    }

    @Test func eachReleaseHasItsOwnNumberAndUpgradeNotes() throws {
        let versions = try releases()
        let numbers = versions.map { $0.split(separator: ".").compactMap { Int($0) } }
        #expect(numbers.count > 2 && zip(numbers, numbers.dropFirst()).allSatisfy { $1.lexicographicallyPrecedes($0) })
        let guide = try ["upgrade", "upgrade-older"].map { try Repository.text("docs/operate/\($0).md") }.joined()
        for version in versions {
            #expect(guide.contains("\n| \(version) |"), "the upgrade guide does not list \(version)")
        }
        for version in versions.dropFirst() { #expect(guide.contains("\n## Coming from \(version)\n")) }
    }
}
