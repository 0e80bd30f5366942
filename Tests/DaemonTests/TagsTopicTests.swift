// Tests when the output topic for tag events is in use, and what rfmd reports when the declared customer attributes,
// click actions or tags change. A tag is a named rule, and a customer has every tag whose rule is true.
import Codec
import Foundation
import Settings
import TestSupport
import Testing
import Worker

@testable import Commands
@testable import Config
@testable import Setup

@Suite struct TagsTopicTests {
    private static let tag = "tags: [{ name: recent, when: recency < 3 }]\n"
    private static let renamed = "outputs: { topics: { tags: mine } }\n"
    private static let ladder = "ladders: [{ name: tags, rungs: [{ name: all }] }]\n"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func text(_ more: String) -> String {
        "kafka: { bootstrap: b }\ninputs: [{ topic: in }]\nsnapshots: { folder: \"\(folder.url.path)\" }\n\(more)"
    }

    private func load(_ more: String) throws(SettingsProblems) -> Configuration {
        try Configuration.load(text: Array(text(more).utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    private func problem(_ more: String) -> String {
        do throws(SettingsProblems) { _ = try load(more) } catch { return error.problems.map(\.description).joined() }
        return ""
    }

    /// Saves the declared names next to the snapshots, as a daemon with this configuration would.
    private func saveNames(_ more: String) throws {
        let configuration = try load(more)
        try PortraitNames(configuration).save(to: configuration.portraitNamesPath)
    }

    @Test func onlyTagsAndTheirRemovalNeedTheTopic() throws {
        #expect(!KafkaRequirements(try load("attributes: { region: text }")).text.contains("tags"))
        #expect(!KafkaRequirements(try load(Self.renamed)).text.contains("mine"))
        #expect(KafkaRequirements(try load(Self.tag)).text.contains("--topic rfm.tags"))
        #expect(KafkaRequirements(try load(Self.tag + Self.renamed)).text.contains("--topic mine"))
        try saveNames(Self.tag)
        #expect(KafkaRequirements(try load("")).text.contains("--topic rfm.tags"))
        try saveNames("")
        #expect(!KafkaRequirements(try load("")).text.contains("tags"))
    }

    @Test func aReloadCanAddAndRemoveTagsButCannotRenameTheirTopic() throws {
        let (plain, tagged) = (try load(""), try load(Self.tag))
        let (unused, renamed) = (try load(Self.renamed), try load(Self.tag + Self.renamed))
        #expect(tagged.keysRequiringRestart(after: plain) == [] && plain.keysRequiringRestart(after: tagged) == [])
        #expect(plain.keysRequiringRestart(after: renamed) == ["outputs.topics"])
        #expect(unused.keysRequiringRestart(after: plain) == [])
        #expect(renamed.keysRequiringRestart(after: unused) == [])
        #expect(renamed.keysRequiringRestart(after: unused, writingTo: plain.outputs) == ["outputs.topics"])
    }

    @Test func profilesNeedTheirTopicAndItsKeyOnlyWhileTheyAreOn() throws {
        let (on, ladder) = ("outputs: { profiles: true }\n", Self.ladder.replacing("tags", with: "profiles"))
        #expect(!KafkaRequirements(try load("")).text.contains("profiles"))
        #expect(KafkaRequirements(try load(on)).text.contains("--topic rfm.profiles"))
        #expect(try load(on).keysRequiringRestart(after: load("")) == [])
        #expect(problem(ladder) == "" && problem(on + ladder).contains("'profiles' is taken"))
    }

    @Test func aLadderNamedTagsWorksUntilThereAreTags() throws {
        let outputs = try load(Self.ladder + Self.renamed).outputs
        #expect(outputs.topic(ofLadder: "tags") == "mine" && outputs.tags == "rfm.tags")
        #expect(problem(Self.ladder + Self.tag).contains("the name 'tags' is taken by the tags topic"))
    }

    @Test func theDefaultTopicCannotHaveASecondPurpose() {
        let outputs = "outputs: { topics: { tier: rfm.tags } }"
        #expect(problem(Self.tag + outputs).contains("is already the tags topic"))
        #expect(problem(outputs) == "")
    }

    @Test func validateListsChangesAndWarnsOfDeletedValues() throws {
        let path = try folder.write(text("attributes: { born: date, region: text }\nactions: [cart]"), to: "rfmd.yaml")
        func validate() throws -> Command { try Command.run(try Repository.binary(), ["validate", path]) }
        #expect(try !validate().errorText.contains("deletes"))
        try saveNames("attributes: { region: text, marketing: consent, born: text }\n" + Self.tag)
        let result = try validate()
        let warnings = result.errorText.split(separator: "\n").filter { $0.contains("deletes") }
        #expect(result.status == 0)
        #expect(
            warnings.map { String($0.dropFirst(path.count)) } == [
                ":1:1: warning: attributes: the consent attribute 'marketing' is removed, which permanently deletes its stored values, including every opt-out",
                ":1:1: warning: attributes: the text attribute 'born' changes type to date, which permanently deletes its stored values",
            ])
        #expect(result.outputText.contains("the tag 'recent' is removed, so all customers lose it"))
        #expect(result.outputText.contains("the action 'cart' is added") && !result.outputText.contains("'region'"))
    }

    @Test func replayReportsDroppedValues() throws {
        let event =
            #"{"type":"profile","event_id":"e","customer_id":"c","occurred_at":"2026-03-01T09:00:00Z","attributes":{"born":"soon"}}"#
        let arguments = [
            "replay", "--config", try folder.write("attributes: { born: date }", to: "rfmd.yaml"),
            try folder.write(event, to: "events.ndjson"),
        ]
        let errors = try Command.run(try Repository.binary(), arguments).errorText
        #expect(
            errors.contains(#"{"warning":"portrait_values_dropped","values":1,"#) && errors.contains(#""accepted":1"#))
    }
}
