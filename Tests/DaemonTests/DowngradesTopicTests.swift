// Tests that the pending-downgrades topic exists only if a ladder (a customer segmentation) has a grace period.
// Otherwise the topic's name and its configuration key remain available for other uses.
import Codec
import Foundation
import Settings
import Testing
import Worker

@testable import Config
@testable import Setup

@Suite struct DowngradesTopicTests {
    private static let grace = "{ name: vip, grace: 7d, rungs: [{ name: all }] }"

    private func load(ladders: String, _ more: String = "") throws(SettingsProblems) -> Configuration {
        let text = "kafka: { bootstrap: b }\ninputs: [{ topic: in }]\nladders: [\(ladders)]\n\(more)"
        return try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    private func problem(ladders: String, _ more: String = "") -> String {
        do throws(SettingsProblems) { _ = try load(ladders: ladders, more) } catch {
            return error.problems.map(\.description).joined()
        }
        return ""
    }

    @Test func onlyAGracePeriodNeedsTheTopic() throws {
        let (plain, renamed) = ("{ name: vip, rungs: [{ name: all }] }", "outputs: { topics: { downgrades: soon } }")
        #expect(!KafkaRequirements(try load(ladders: plain)).text.contains("downgrades"))
        #expect(!KafkaRequirements(try load(ladders: plain, renamed)).text.contains("soon"))
        #expect(KafkaRequirements(try load(ladders: Self.grace)).text.contains("--topic rfm.pending-downgrades"))
        #expect(KafkaRequirements(try load(ladders: Self.grace, renamed)).text.contains("--topic soon"))
        #expect(try load(ladders: Self.grace).keysRequiringRestart(after: load(ladders: plain)) == [])
        #expect(
            try load(ladders: Self.grace, renamed).keysRequiringRestart(after: load(ladders: Self.grace))
                == ["outputs.topics"])
    }

    @Test func aLadderNamedDowngradesKeepsItsTopic() throws {
        let configuration = try load(
            ladders: "{ name: downgrades, rungs: [{ name: all }] }", "outputs: { topics: { downgrades: mine } }")
        #expect(configuration.outputs.eventTopics(of: configuration.version).contains("mine"))
    }

    @Test(arguments: [
        ("downgrades", grace), ("pending_downgrades", grace),
        ("scores", "{ name: vip, rungs: [{ name: top, when: r_score > 4 }, { name: rest }] }"),
        ("scores", "{ name: vip, rungs: [{ name: top, when: churn_risk < 0.1 }, { name: rest }] }"),
    ]) func aLadderNameIsRefusedOnlyWhereItCollides(name: String, other: String) {
        let ladder = "{ name: \(name), rungs: [{ name: all }] }"
        #expect(problem(ladders: ladder) == "")
        #expect(problem(ladders: "\(ladder), \(other)").contains("the name '\(name)' is taken by"))
    }

    @Test func theDefaultTopicCannotHaveASecondPurpose() {
        let outputs = "outputs: { topics: { tier: rfm.pending-downgrades } }"
        #expect(problem(ladders: Self.grace, outputs).contains("is already the downgrades topic"))
        #expect(problem(ladders: "", outputs) == "")
    }
}
