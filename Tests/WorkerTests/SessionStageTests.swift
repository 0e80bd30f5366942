// Tests that a worker session allows only the transitions documented in SessionStage.swift, and tests its partition
// assignment. A session lasts from the creation of a worker's Kafka clients until a failure or a stop request.
import Testing

@testable import Worker

@Suite struct SessionStageTests {
    private final class Member: Membership {}

    @Test func onlyDocumentedTransitionsAreAllowed() {
        let stages: [(name: String, stage: SessionStage)] = [
            ("joining", .joining(retained: [:])),
            ("assigned", .assigned(Assignment(partitions: [], membership: Member()), retained: [:])),
            ("recovering", .recovering), ("stopping", .stopping(nil)), ("ended", .ended),
        ]
        // `running` needs shards with clients, so the simulator covers its transitions.
        let transitions = stages.map { from in
            "\(from.name): " + stages.filter { from.stage.mayBecome($0.stage) }.map(\.name).joined(separator: " ")
        }
        #expect(
            transitions == [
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
        #expect(assignment.missingPartition(["a"]) == nil)
        #expect(assignment.missingPartition(["a", "b"]) == partition("b", 1))
        assignment.partitions.append(partition("b", 1))
        #expect(assignment.missingPartition(["a", "b"]) == nil)
    }
}
