// Tests when the two output topics for playbooks (automated campaigns) are in use, and what rfmd reports about a
// changed playbook. `rfm.actions` carries requests to contact a customer. `rfm.trials` carries the events that are used
// to measure the results.
import Codec
import Foundation
import Settings
import TestSupport
import Testing
import Worker

@testable import Config
@testable import Setup

@Suite struct PlaybookTopicsTests {
    private static let playbook = "playbooks: [{ name: p, trigger: { warning: overdue } }]\n"
    private static let feedback = "attributes: { marketing: consent }\ncampaigns: { feedback: true }\n"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func load(_ more: String) throws(SettingsProblems) -> Configuration {
        let text = "kafka: { bootstrap: b }\ninputs: [{ topic: in }]\nsnapshots: { folder: \"\(folder.url.path)\" }\n"
        return try Configuration.load(
            text: Array((text + more).utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    private func problem(_ more: String) -> String {
        do throws(SettingsProblems) { _ = try load(more) } catch { return error.problems.map(\.description).joined() }
        return ""
    }

    /// Saves the declared names beside the snapshots, as a daemon with this configuration would have done.
    private func saveNames(_ more: String) throws {
        let configuration = try load(more)
        try PortraitNames(configuration).save(to: configuration.portraitNamesPath)
    }

    private func neededTopics(_ more: String) throws -> [String] {
        let text = KafkaRequirements(try load(more)).text
        return ["rfm.actions", "rfm.trials", "rfm.tags", "mine"].filter { text.contains("--topic \($0)") }
    }

    @Test func onlyPlaybooksTheirRemovalAndFeedbackNeedTheTopics() throws {
        let renamed = "outputs: { topics: { trials: mine } }"
        #expect(try neededTopics("") == [] && neededTopics(renamed) == [])
        #expect(try neededTopics(Self.playbook) == ["rfm.actions", "rfm.trials"])
        #expect(try neededTopics(Self.playbook + renamed) == ["rfm.actions", "mine"])
        #expect(try neededTopics(Self.feedback) == ["rfm.trials"])
        try saveNames(Self.playbook)
        #expect(try neededTopics("") == ["rfm.actions", "rfm.trials"])
        try saveNames(Self.feedback)
        #expect(try neededTopics("") == [])
    }

    @Test(arguments: ["actions", "trials"])
    func aReloadCanAddAndRemovePlaybooksButCannotRenameTheirTopics(key: String) throws {
        let (plain, active) = (try load(""), try load(Self.playbook))
        let renamed = try load(Self.playbook + "outputs: { topics: { \(key): mine } }")
        #expect(active.keysRequiringRestart(after: plain) == [] && plain.keysRequiringRestart(after: active) == [])
        #expect(plain.keysRequiringRestart(after: renamed) == ["outputs.topics"])
        #expect(renamed.keysRequiringRestart(after: active) == ["outputs.topics"])
    }

    @Test(arguments: ["actions", "trials"]) func aLadderKeepsItsNameUntilThereIsAPlaybook(name: String) throws {
        let ladder = "ladders: [{ name: \(name), rungs: [{ name: all }] }]\n"
        let outputs = try load(ladder + "outputs: { topics: { \(name): mine } }").outputs
        #expect(outputs.topic(ofLadder: name) == "mine")
        #expect(outputs.actions == "rfm.actions" && outputs.trials == "rfm.trials")
        #expect(problem(ladder + Self.playbook).contains("the name '\(name)' is taken by the \(name) topic"))
        #expect(problem(ladder + Self.feedback).isEmpty == (name == "actions"))
    }

    @Test(arguments: [
        "actions: rfm.trials", "trials: rfm.actions", "tier: rfm.trials", "trials: rfm.churn-warnings",
        "actions: both, trials: both", "alerts: rfm.trials", "trials: in",
    ])
    func theTrialsTopicCannotBeShared(topics: String) {
        #expect(problem(Self.playbook + "outputs: { topics: { \(topics) } }").contains("' is already "))
    }

    @Test func eventsThatADestinationLosesToAPlaybookAreListed() throws {
        let crm = "destinations:\n- name: crm\n  kind: klaviyo\n  key: k\n"
        let routed = "playbooks: [{ name: p, trigger: { warning: overdue }, to: crm }]\n" + crm
        try saveNames(Self.playbook + crm)
        #expect(
            try load(routed).portraitChanges.map { String($0.text.prefix { $0 != ":" }) }
                == ["tier", "warnings"].map { "the destination 'crm' no longer gets '\($0)' events" })
        #expect(try load(routed + "  events: [tier, warnings]").portraitChanges.isEmpty)
    }

    @Test func aDestinationThatLosesItsLastPlaybookIsWarnedOf() throws {
        let crm = "destinations:\n- name: crm\n  kind: klaviyo\n  key: k\n"
        try saveNames("playbooks: [{ name: p, trigger: { warning: overdue }, to: crm }]\n" + crm)
        let warnings = try load(crm).changeWarnings.map { $0.message }
        #expect(warnings.count == 1 && warnings[0].hasPrefix("the destination 'crm' now gets"))
        #expect(try load(Self.playbook + crm + "  events: [tier]").portraitChanges.isEmpty)
        #expect(try load(Self.playbook).portraitChanges.isEmpty)
    }

    @Test func addedChangedAndRemovedPlaybooksAreListed() throws {
        func changes(_ more: String) throws -> [String] { try load(more).portraitChanges.map(\.text) }
        try saveNames(Self.playbook)
        #expect(try changes("playbooks: [{ name: p, trigger: { warning: overdue }, wait: 1d }]") == [])
        #expect(
            try changes("playbooks: [{ name: p, trigger: { warning: overdue }, holdout: 10% }]") == [
                "the campaign 'p' begins a new phase, which is measured separately"
            ])
        #expect(
            try changes("playbooks: [{ name: q, trigger: { warning: overdue } }]") == [
                "the campaign 'p' is removed, so its actions are withdrawn", "the campaign 'q' is added",
            ])
        #expect(try load("").changeWarnings.isEmpty)
    }
}
