// Checks that the topics that rfmd creates pass its own checks at the next start, whatever the broker defaults are, and
// that they are as durable as the brokers allow.
import KafkaTransport
import Model
import Testing
import Worker

@testable import Daemon

@Suite struct TopicPreparationTests {
    private static let outputs = OutputTopics(
        ladders: [:], warnings: "warnings", deadLetters: "letters", journal: "journal", versions: "versions")

    private static func preparation() throws -> TopicPreparation {
        TopicPreparation(
            inputs: ["in"], sources: [], eventPartitions: 12, outputs: outputs, ladders: ["tier"], snapshotEvery: 1,
            admin: try KafkaAdmin(ClientOptions(bootstrap: "", group: "g", instance: "i")))
    }

    /// A topic inherits the broker default for every setting that its creator leaves out.
    @Test(arguments: ["compact", "compact,delete", "delete"]) func whatIsMadeIsTaken(policy: String) throws {
        let preparation = try TopicPreparationTests.preparation()
        defer { preparation.admin.close() }
        let made = preparation.specifications(.init(partitions: 3, largestInput: 1_048_588), [:])
        #expect(made.map(\.name) == ["rfm.tier-changes", "warnings", "letters", "journal", "versions"])
        for topic in made {
            let defaults = ["cleanup.policy": policy, "retention.ms": "604800000", "retention.bytes": "-1"]
            let configuration = defaults.merging(topic.configuration) { $1 }
            #expect(preparation.ownTopic(topic.name, configuration) == nil, "\(topic.name)")
            #expect(Set(topic.configuration.map(\.0)).count == topic.configuration.count, "\(topic.name)")
        }
    }

    @Test func threeReplicasConfirmByTwo() {
        let topic = TopicSpecification(name: "t", partitions: 1, configuration: [])
        func made(_ replicas: String, _ inSync: String) -> String {
            let made = TopicPreparation.durable(
                topic, ["default.replication.factor": replicas, "min.insync.replicas": inSync])
            return "\(made.replicas ?? -1) " + made.configuration.map { "\($0)=\($1)" }.joined()
        }
        #expect(made("3", "1") == "3 min.insync.replicas=2")
        #expect(made("5", "1") == "5 min.insync.replicas=2")
        // With fewer replicas, writes would stall as soon as one replica is down, or permanently.
        #expect(made("2", "1") == "-1 " && made("1", "1") == "-1 ")
        #expect(made("3", "2") == "-1 " && made("3", "3") == "-1 ")
        #expect(TopicPreparation.durable(topic, [:]).replicas == nil)
    }

    @Test func whatDoesNotHoldExactlyOnceIsTold() {
        let good = ["min.insync.replicas": "2", "unclean.leader.election.enable": "false"]
        func told(_ replicas: Int32, _ changes: [String: String] = [:]) -> [String] {
            TopicPreparation.weaknesses(
                ["a", "b"], ["a": replicas, "b": 3], ["a": good.merging(changes) { $1 }, "b": good]
            ).map { String($0.message.prefix { $0 != ":" }) }
        }
        #expect(told(3) == [])
        #expect(told(1, ["min.insync.replicas": "1"]) == ["'a' has one replica"])
        #expect(told(3, ["min.insync.replicas": "1"]) == ["'a' has min.insync.replicas=1"])
        #expect(told(2, ["min.insync.replicas": "1"]) == ["'a' has min.insync.replicas=1"])
        #expect(
            told(3, ["unclean.leader.election.enable": "true"]) == ["'a' has unclean.leader.election.enable=true"])
        #expect(TopicPreparation.weaknesses(["new"], [:], [:]) == [])
    }
}
