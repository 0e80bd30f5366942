// Tests that a queue on another machine continues from a committed position. The topic is on a real embedded log, and a
// dictionary stands for the topic of the positions.
import Foundation
import HTTPClient
import Intake
import LocalLog
import Model
import SQLite
import TestSupport
import Testing
import Worker

@testable import Delivery

private final class Senders {
    static let partition = TopicPartition(topic: "events", partition: 0)

    private(set) var active: SenderSimulation
    private(set) var position: QueuePosition?
    let log: LocalLog
    private let folder: TemporaryFolder
    private var tracker: PositionTracker
    private var next: Int64 = 0

    init(_ kind: KindName = .webhook) throws {
        folder = try TemporaryFolder()
        log = LocalLog(folder: folder.url("log").path, group: "test", instance: "test")
        try log.create()
        try log.declare([TopicSpecification(name: "events", partitions: 1, configuration: [])])
        active = try SenderSimulation.forActions(kind)
        tracker = try PositionTracker(DeliveryQueue(active.queue.path), committed: nil)
    }

    /// Writes an event to the topic, and queues it as the feed does.
    func publish(_ id: Int, _ type: String = "tier.changed", of customer: String, _ more: String = "") throws {
        let json = """
            {"id":"\(id)","type":"rfm.\(type).v1","time":"\(CivilTime.text(active.now))",\
            "data":{"customer_id":"\(customer)"\(more)}}
            """
        let (body, producer) = (Array(json.utf8), try log.producer(name: "test"))
        try body.withUnsafeBytes {
            try producer.send(to: Self.partition, key: [], value: $0, headers: [], timestamp: nil)
        }
        try producer.flush()
        let parsed = body.withUnsafeBytes { OutputEvent($0, Document()) }
        let event = try #require(parsed)
        var entry: DeliveryQueue.Entry? = DeliveryQueue.Entry(event, body: body)
        if let action = event.action { entry = DeliveryQueue.Entry(event, action, body: body, for: active.destination) }
        entry?.origin = (Self.partition, next)
        next += 1
        try active.queue.append([try #require(entry)], offsets: [Self.partition: next], now: active.now)
    }

    func publishAction(_ id: Int, _ type: String, trial: Int) throws {
        let fields = """
            ,"playbook":"win_back","arm":"coupon","trial":"t\(trial)","phase":"0a1b2c3d","reason":"ordered",\
            "expires_at":"\(CivilTime.text(active.now + 3_600_000))"
            """
        try publish(id, "action.\(type)", of: "c\(trial)", fields)
    }

    func commit() throws {
        guard let changes = try tracker.takeChanges() else { return }
        let blocks = (position?.blocks ?? [:]).merging(changes.blocks) { $1 }.filter { !$0.value.isEmpty }
        position = QueuePosition(head: changes.head, blocks: blocks)
    }

    /// Continues on an empty disk, and returns the number of lost messages.
    @discardableResult func takeOver() throws -> Int {
        let (former, committed) = (active, try #require(position))
        active = try SenderSimulation.forActions(former.destination.kind)
        active.now = former.now
        var takeover = QueueTakeover(active.queue, from: committed)
        let lost = try takeover.run(log.reader(), counts: log.topics(), now: active.now) {}
        tracker = try PositionTracker(DeliveryQueue(active.queue.path), committed: committed)
        try commit()
        try active.restart()
        return lost
    }
}

private func answer(_ status: Int) -> (outcome: WebPool.Outcome, delay: Int64) {
    (.response(WebPool.Response(status: status, body: Array("ok".utf8))), 10)
}

@Suite struct TakeoverTests {
    @Test func aSuccessorSendsWhatWasUnsettledInItsOrder() throws {
        let senders = try Senders()
        senders.active.respond = { answer($0 % 100 == 7 ? 500 : 200) }
        for id in 0..<600 {
            try senders.publish(id, of: "customer-\(id % 100)")
            if id % 70 == 0 { try senders.commit() }
        }
        try senders.active.run(for: 20_000)
        try senders.commit()
        let former = senders.active
        let committed = try #require(senders.position)
        #expect(
            !String(decoding: committed.head + committed.blocks.values.joined(), as: UTF8.self).contains("customer"))
        #expect(try former.queue.isCurrent(with: committed))

        #expect(try senders.takeOver() == 0)
        try senders.active.run(for: 20_000)
        #expect(senders.active.sent == [7, 107, 207, 307, 407, 507])
        #expect(try senders.active.states() == ["done": 600])
        #expect(try senders.active.queue.offsets()[Senders.partition] == 600)
        #expect(try !former.queue.isCurrent(with: senders.position))
    }

    @Test func actionsAreWithdrawnAndExpireAfterATakeover() throws {
        let senders = try Senders()
        senders.active.respond = { $0 == 1 ? answer(200) : (.notSent("refused"), 10) }
        for trial in 1...3 { try senders.publishAction(trial, "due", trial: trial) }
        try senders.active.run(for: 2_000)
        try senders.commit()
        try senders.takeOver()
        for trial in 1...2 { try senders.publishAction(1_000 + trial, "withdrawn", trial: trial) }
        senders.active.respond = { $0 == 3 ? (.notSent("refused"), 10) : answer(200) }
        try senders.active.run(for: 3_700_000)
        #expect(senders.active.sent.contains(1_001) && !senders.active.sent.contains { $0 == 1 || $0 == 2 })
        let states = try senders.active.states()
        #expect(states["expired"] == 1 && states["waiting"] == nil, "\(states)")
    }

    @Test func onlyTheDigestThatWasCommittedAsBeingSentIsInDoubt() throws {
        let senders = try Senders(.slack)
        senders.active.allowsRequest = { [unowned senders] isRepeatable in
            !isRepeatable && (try? senders.commit()) != nil
        }
        senders.active.respond = { _ in (answer(200).outcome, 600_000) }
        try senders.publish(1, of: "c1")
        try senders.active.run(for: 60_000)
        try senders.publish(2, of: "c2")
        try senders.commit()
        #expect(senders.active.requests.count == 1)
        try senders.takeOver()
        #expect(try senders.active.states() == ["in_doubt": 1, "waiting": 1])
    }

    @Test(arguments: [KindName.webhook, .slack]) func nothingIsSentWithoutACommit(kind: KindName) throws {
        let simulation = try SenderSimulation(kind: kind)
        simulation.respond = { _ in answer(200) }
        simulation.allowsRequest = { _ in false }
        try simulation.add(0..<3, customers: 2)
        try simulation.run(for: 120_000)
        #expect(try simulation.requests.isEmpty && simulation.states() == ["waiting": 3])
        simulation.allowsRequest = { _ in true }
        try simulation.run(for: 60_000)
        #expect(try simulation.states() == ["done": 3])
    }

    @Test func whatTheTopicsLackIsReported() throws {
        let senders = try Senders()
        try senders.active.add(0..<2, customers: 2)
        try senders.active.queue.set(.syncingSince, to: 1)
        try senders.commit()
        #expect(try senders.takeOver() == 2)
        #expect(try senders.active.queue.counts().lost == 2 && senders.active.queue.value(of: .syncLostAt) != nil)
        try senders.active.queue.endSync()
        #expect(try senders.active.queue.value(of: .syncLostAt) == nil)
    }

    @Test func aQueueOfFormatFourOpensWhole() throws {
        let folder = try TemporaryFolder()
        let path = try Format2Queue.write("crm", in: folder, expiresAt: 4_102_444_800_000)
        let drops = ["messages", "actions"].flatMap { table in
            ["topic", "partition", "record"].map { "ALTER TABLE \(table) DROP COLUMN \($0);" }
        }
        try DeliveryQueue(path).writing { database, _ throws(DatabaseFailure) in
            try database.execute(drops.joined() + "PRAGMA user_version = 4")
        }
        let simulation = try SenderSimulation(queue: DeliveryQueue(path))
        simulation.destination.actions.routes = [.init(playbook: "win_back", arm: "coupon")]
        try simulation.restart()
        try simulation.run(for: 2_000)
        #expect(simulation.sent.sorted() == [2, 3])
    }
}
