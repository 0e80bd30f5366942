// Tests what `identity` (customer merging) and `erasure` change in a configuration: its inputs, its topics and its
// ACLs. With either setting, every input goes through the intake, the stage that maps and repartitions records.
import Codec
import Intake
import KafkaTransport
import Settings
import Testing
import Worker

@testable import Config
@testable import Offline
@testable import Setup

@Suite struct IdentityConfigurationTests {
    private func load(_ text: String, input: String = "") throws -> Configuration {
        let whole = "kafka: { bootstrap: b }\ninputs: [{ topic: t\(input) }]\n\(text)"
        return try Configuration.load(
            text: Array(whole.utf8), file: "rfmd.yaml", origin: .operatorFile, usesTopics: false)
    }

    @Test(arguments: ["identity:", "identity: {}", "erasure:"])
    func identityOrErasureRoutesEveryInputThroughTheIntake(key: String) throws {
        let configuration = try load(key, input: ", click_dedup: 1m")
        #expect(configuration.directInputs.isEmpty && configuration.inputTopics == ["t"])
        #expect(configuration.sources.map(\.topic) == ["t", "rfm.requests"])
        #expect(configuration.sources.map(\.movesOrders) == [key != "erasure:", false])
        #expect(configuration.topicForEvents == "rfm.requests")
        #expect(configuration.version.mappings.map(\.clickDeduplicationMilliseconds) == [60_000])
        #expect(configuration.version.mappings[0].kinds["erase"] == nil)
        #expect(try !configuration.keysRequiringRestart(after: load("", input: ", intake: true")).isEmpty)
    }

    @Test(arguments: [
        ("identity: { max_ids: 1 }", "", "from 2 to"), ("identity: { ignore: ['*'] }", "", "expected an id"),
        ("erasure: { within: 10m }", "", "raise erasure.within to 30m, or lower snapshots.every to 100s"),
        ("erasure:\nsnapshots: { keep: 27 }", "", "lower snapshots.keep"),
        ("identity:", ", intake: false", "every input goes through the intake"),
        ("identity:\nladders: [{ name: relay, rungs: [{ name: a }] }]", "", "is taken"),
    ]) func mistakesAreExplained(text: String, input: String, message: String) {
        let error = #expect(throws: SettingsProblems.self) { try load(text, input: input) }
        #expect(error?.problems.contains { $0.message.contains(message) } == true)
    }

    @Test func topicNamesAreNotReservedWithoutIdentityOrErasure() throws {
        let plain = try load("ladders: [{ name: relay, rungs: [{ name: a }] }]\noutputs: { topics: { relay: r } }")
        #expect(plain.outputs.topic(ofLadder: "relay") == "r" && plain.directNativeInput == "t")
        #expect(!KafkaRequirements(plain).text.contains("rfm.requests"))
    }

    @Test(arguments: ["30d", "30m"]) func createdTopicsMeetTheErasureDeadline(within: String) throws {
        let configuration = try load("identity:\nerasure: { within: \(within) }\noutputs: { profiles: true }")
        let retention = try #require(ErasureRetention(configuration))
        let topics = OwnTopics(
            outputs: configuration.outputs, ladders: [], optionalOutputs: configuration.optionalOutputs,
            hasIntake: true, retention: retention
        ).specifications(partitions: 3, maxInputMessageBytes: 0, [:])
        var created: [String: [String: String]] = [:]
        for topic in topics { created[topic.name] = Dictionary(topic.configuration) { $1 } }
        for name in ["identity", "requests", "relay", "erased"] { #expect(created["rfm.\(name)"] != nil) }
        #expect(retention.problem(created) == nil)
        let defaults = ["retention.ms": "604800000", "segment.ms": "604800000"]
        #expect((retention.problem(["rfm.identity": defaults, "rfm.events": defaults]) == nil) == (within == "30d"))
        let problem = retention.problem(["rfm.intake": ["max.compaction.lag.ms": "\(Int64.max)"]])
        #expect(problem?.contains("--entity-name rfm.intake --add-config") == true)
        #expect(retention.problem(["rfm.intake": [:]])?.contains("do not support max.compaction.lag.ms") == true)
        for key in ["max.compaction.lag.ms", "delete.retention.ms"] {
            let slow = try #require(created["rfm.profiles"]).merging([key: "2592000000"]) { $1 }
            #expect(retention.problem(["rfm.profiles": slow])?.contains("--add-config \(key)=") == true)
        }
        #expect(retention.tieringWarning(created) == nil)
        let tiered = ["cleanup.policy": "compact", "redpanda.remote.write": "true"]
        #expect(retention.tieringWarning(["rfm.intake": tiered]) != nil)
        #expect(retention.tieringWarning(["rfm.versions": tiered]) == nil)
        created["rfm.identity"]?["retention.ms"] = "-1"
        #expect(retention.problem(created)?.contains(/--add-config retention.ms=\d+$/) == true)
        #expect(KafkaRequirements(configuration).text.contains("Delete --topic rfm.journal --topic rfm.events"))
    }
}
