// Tests where a destination starts to read a topic, and that it reports the same starting point.
import Feed
import FoundationEssentials
import TestSupport
import Testing
import Threads
import Worker

@testable import Delivery

@Suite struct TopicFeedTests {
    @Test func aRestoredQueueDoubtsTheGapAndReadsItBeforeAnAddedPartition() throws {
        let folder = try TemporaryFolder()
        let queue = try DeliveryQueue(folder.url("erp.db").path)
        let (old, added) = (TopicPartition(topic: "t", partition: 0), TopicPartition(topic: "t", partition: 1))
        try queue.append([], offsets: [old: 0], now: 0)
        try queue.readFirst(below: [old: 2, added: 0])
        try queue.noteRestore(deduplicates: false, now: 1)
        let ports = FeedPorts(source: { _ in ShortPartitions() }, ranges: { _ in [old: (0, 4), added: (0, 4)] })
        let feed = TopicFeed(
            Destination(name: "erp", kind: .webhook), DestinationTopics(events: ["t"], ladders: []), queue, ports,
            clock: TrustedClock(), report: { _ in })
        for _ in 0..<3 { _ = try feed.step() }
        var states: [MessageState] = []
        try queue.forEachMessage(includesOpen: true) {
            states.append($0.state)
            return true
        }
        #expect(states == [.inDoubt, .inDoubt, .new, .new, .new, .new])
        #expect(try [queue.counts().inDoubt, queue.counts().waiting] == [2, 4])
    }

    /// An action is a message from an automated campaign. Earlier actions went to another destination, so an existing
    /// destination skips them even with `start: earliest`.
    @Test func anExistingDestinationStartsAtTheEndOfTheActionsTopic() throws {
        let folder = try TemporaryFolder()
        let queue = try DeliveryQueue(folder.url("erp.db").path)
        var destination = Destination(name: "erp", kind: .webhook)
        destination.startsAtEarliest = true
        let ports = FeedPorts(
            source: { _ throws(TransportFailure) in throw .retriable("no consumer is needed") },
            ranges: { topics in
                Dictionary(
                    uniqueKeysWithValues: topics.map { (TopicPartition(topic: $0, partition: 0), (first: 0, end: 7)) })
            })
        var reported: [String] = []
        for actions in [nil, "actions"] {
            let topics = DestinationTopics(events: ["tiers"], ladders: [], actions: actions)
            let feed = TopicFeed(destination, topics, queue, ports, clock: TrustedClock()) { event in
                if case .beginsTopic(let topic, let atEnd) = event { reported.append("\(topic) \(atEnd)") }
            }
            #expect(throws: TransportFailure.retriable("no consumer is needed")) { try feed.step() }
        }
        let offsets = try queue.offsets()
        #expect(["tiers", "actions"].map { offsets[TopicPartition(topic: $0, partition: 0)] } == [0, 7])
        #expect(reported == ["tiers false", "actions true"])
    }
}
