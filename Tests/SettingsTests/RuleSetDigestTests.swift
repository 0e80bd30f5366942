// Checks which changes to a file make its rules a new set.
import Model
import TestSupport
import Testing

@testable import Config
@testable import Settings

@Suite struct RuleSetDigestTests {
    private static let file = """
        services: [daemon]
        kafka: { bootstrap: "kafka-1:9092" }
        inputs: [{ topic: orders }]
        preset: four-tier
        ladders: [{ name: value, rungs: [{ name: high, when: "spend_total >= 100" }, { name: low }] }]

        """

    private func group(_ text: String) throws -> GroupSettings {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        return try #require(Configuration.load(folder.write(text, to: "rfmd.yaml"), usesTopics: false).settings.group)
    }

    /// A group's numbers refer to the digest, so no release may change it. The expected value is the XXH3-128 of the text
    /// that docs/development/formats/versions-topic.md describes.
    @Test func theDigestOfAFileNeverChanges() throws {
        #expect(try group(Self.file).ruleSet.description == "8ff46c3a83ab043ae7487a99188942c9")
    }

    @Test(arguments: [
        ("kafka-1", "kafka-2"), ("[daemon]", "[daemon, cockpit]\ninstance: b\nworkers: 2"), ("total >=", "total   >="),
        ("inputs: [{ topic: orders }]", "# The shop's orders\ninputs:\n  - topic: 'orders'"),
    ])
    func layoutAndAMachinesOwnSettingsMakeNoNewSet(old: String, new: String) throws {
        #expect(try group(Self.file.replacing(old, with: new)).ruleSet == group(Self.file).ruleSet)
    }

    @Test(arguments: [
        (">= 100", ">= 50", false), ("four-tier", "adaptive", false),
        ("preset", "attributes: { vip: flag }\npreset", false),
        ("preset", "outputs: { profiles: true }\npreset", false), ("orders }", "orders }, { topic: clicks }", true),
    ])
    func aChangeOfTheRulesOrTheInputsMakesANewSet(old: String, new: String, changesInputs: Bool) throws {
        let (before, after) = (try group(Self.file), try group(Self.file.replacing(old, with: new)))
        #expect(before.ruleSet != after.ruleSet && (before.inputs != after.inputs) == changesInputs)
    }

    @Test func aMisspeltServiceIsRefused() {
        let error = #expect(throws: (any Error).self) { try group(Self.file.replacing("[daemon]", with: "[cokpit]")) }
        #expect("\(error as Any)".contains("is not one of daemon, cockpit, sender, receiver"))
    }
}
