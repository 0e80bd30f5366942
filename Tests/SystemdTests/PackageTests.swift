// Checks on the Debian package that do not require building it. `make deb-test` tests the installation.
import TestSupport
import Testing

@Suite struct PackageTests {
    /// debian/build.sh refuses to build a package if the two versions differ.
    @Test func changelogStartsWithTheProgramVersion() throws {
        let first = try Repository.text("debian/changelog").prefix { $0 != "\n" }
        let version = try #require(first.firstMatch(of: #/^rfmd \(([^)]+)\) /#)?.1)
        #expect(try Command.run(try Repository.binary(), ["version"]).outputText.hasPrefix("rfmd \(version), "))
    }
}
