// Tests the topics that rfmd creates. They must pass rfmd's own start-up checks regardless of the broker defaults, and
// must be as durable as the brokers allow.
import KafkaTransport
import Model
import Rules
import Testing
import Worker

@testable import Topics

@Suite struct TopicPreparationTests {
    private static let outputs = OutputTopics(
        ladders: [:], warnings: "warnings", deadLetters: "letters", journal: "journal", versions: "versions")

    private static func preparation() throws -> TopicPreparation {
        TopicPreparation(
            inputs: ["in"], sources: [], eventPartitions: 12, outputs: outputs,
            ladders: [LadderSource(name: "tier", rungs: [])], optionalOutputs: [], snapshotIntervalMilliseconds: 1,
            admin: try KafkaAdmin(ClientOptions(bootstrap: "", group: "g", instance: "i")))
    }

    /// A topic inherits the broker default for every setting that its creator leaves out.
    @Test(arguments: ["compact", "compact,delete", "delete"]) func createdTopicsPassTheStartupChecks(policy: String)
        throws
    {
        let preparation = try TopicPreparationTests.preparation()
        defer { preparation.admin.close() }
        let specifications = preparation.specifications(.init(partitions: 3, maxInputMessageBytes: 1_048_588), [:])
        #expect(specifications.map(\.name) == ["rfm.tier-changes", "warnings", "letters", "journal", "versions"])
        for topic in specifications {
            let defaults = ["cleanup.policy": policy, "retention.ms": "604800000", "retention.bytes": "-1"]
            let configuration = defaults.merging(topic.configuration) { $1 }
            #expect(preparation.ownTopicProblem(topic.name, configuration) == nil, "\(topic.name)")
            #expect(Set(topic.configuration.map(\.0)).count == topic.configuration.count, "\(topic.name)")
        }
    }

    @Test func threeReplicasRequireTwoInSync() {
        let topic = TopicSpecification(name: "t", partitions: 1, configuration: [])
        func durability(_ replicas: String, _ inSync: String) -> String {
            let durability = TopicPreparation.withDurableReplication(
                topic, ["default.replication.factor": replicas, "min.insync.replicas": inSync])
            return "\(durability.replicas ?? -1) " + durability.configuration.map { "\($0)=\($1)" }.joined()
        }
        #expect(durability("3", "1") == "3 min.insync.replicas=2")
        #expect(durability("5", "1") == "5 min.insync.replicas=2")
        // With only two replicas, requiring two in sync would stall writes as soon as one is down. With a single
        // replica, writes would stall permanently.
        #expect(durability("2", "1") == "-1 " && durability("1", "1") == "-1 ")
        #expect(durability("3", "2") == "-1 " && durability("3", "3") == "-1 ")
        #expect(TopicPreparation.withDurableReplication(topic, [:]).replicas == nil)
    }

    @Test func settingsThatEndangerExactlyOnceAreReported() {
        let good = ["min.insync.replicas": "2", "unclean.leader.election.enable": "false"]
        func warnings(_ replicas: Int32, _ changes: [String: String] = [:]) -> [String] {
            TopicPreparation.durabilityWarnings(
                ["a", "b"], ["a": replicas, "b": 3], ["a": good.merging(changes) { $1 }, "b": good]
            ).map { String($0.message.prefix { $0 != ":" }) }
        }
        #expect(warnings(3) == [])
        #expect(warnings(1, ["min.insync.replicas": "1"]) == ["'a' has one replica"])
        #expect(warnings(3, ["min.insync.replicas": "1"]) == ["'a' has min.insync.replicas=1"])
        #expect(warnings(2, ["min.insync.replicas": "1"]) == ["'a' has min.insync.replicas=1"])
        #expect(
            warnings(3, ["unclean.leader.election.enable": "true"]) == ["'a' has unclean.leader.election.enable=true"])
        #expect(TopicPreparation.durabilityWarnings(["new"], [:], [:]) == [])
    }
}
