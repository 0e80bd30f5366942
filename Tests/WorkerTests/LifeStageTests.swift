// Tests that a worker session allows only the transitions in the diagram in SessionStage.swift.
import Testing

@testable import Worker

@Suite struct LifeStageTests {
    private final class Member: Membership {}

    @Test func onlyTheStepsThatAreDrawnAreTaken() {
        let stages: [(name: String, stage: SessionStage)] = [
            ("joining", .joining(kept: [:])),
            ("assigned", .assigned(Assignment(partitions: [], membership: Member()), kept: [:])),
            ("recovering", .recovering), ("stopping", .stopping(nil)), ("ended", .ended),
        ]
        // `running` needs shards with clients, so the simulator covers its transitions.
        let steps = stages.map { from in
            "\(from.name): " + stages.filter { from.stage.mayBecome($0.stage) }.map(\.name).joined(separator: " ")
        }
        #expect(
            steps == [
                "joining: assigned stopping ended", "assigned: joining assigned recovering stopping ended",
                "recovering: ended", "stopping: ended", "ended: ",
            ])
    }

    @Test func anAssignmentHasEveryInputOfItsShards() {
        func partition(_ topic: String, _ index: Int32) -> TopicPartition {
            TopicPartition(topic: topic, partition: index)
        }
        var assignment = Assignment(
            partitions: [partition("b", 3), partition("a", 3), partition("a", 1)], membership: Member())
        #expect(assignment.shards == [1, 3])
        #expect(assignment.missing(["a"]) == nil)
        #expect(assignment.missing(["a", "b"]) == partition("b", 1))
        assignment.partitions.append(partition("b", 1))
        #expect(assignment.missing(["a", "b"]) == nil)
    }
}
