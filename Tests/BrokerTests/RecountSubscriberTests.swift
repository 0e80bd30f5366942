// Tests that a subscriber who reads only the events has the right view of every customer after `rfmd recount`.
import Foundation
import SnapshotStore
import TestSupport
import Testing
import Worker

/// Folds events, and notes each one that does not follow from the earlier ones.
private struct EventSubscriber {
    var rungs: [String: String] = [:]
    /// Each customer's open warnings and tags.
    var open: [String: Set<String>] = [:]
    /// When each pending downgrade takes effect.
    var pending: [String: String] = [:]
    var problems: [String] = []
    private var ids: Set<String> = []
    private var seen: Set<String> = []

    /// Reads the records that it has not seen, and returns the types of their events.
    @discardableResult mutating func read(_ records: [StoredRecord]) throws -> [String] {
        try records.filter { seen.insert("\($0.partition) \($0.offset)").inserted }.map { record in
            let event = try #require(JSONSerialization.jsonObject(with: Data(record.value ?? [])) as? [String: Any])
            let data = try #require(event["data"] as? [String: Any])
            let (type, id) = (event["type"] as? String ?? "", String(decoding: record.key ?? [], as: UTF8.self))
            let subject = data["warning"] as? String ?? data["tag"] as? String ?? ""
            let isNew = ids.insert(event["id"] as? String ?? "").inserted
            let follows: Bool
            switch type.split(separator: ".").dropLast().last {
            case "changed":
                follows =
                    rungs.updateValue(data["to"] as? String ?? "", forKey: id) == data["from"] as? String
            case "raised", "entered": follows = open[id, default: []].insert(subject).inserted
            case "resolved", "left": follows = open[id]?.remove(subject) != nil
            case "pending":
                follows = pending.updateValue(data["effective_at"] as? String ?? "", forKey: id) == nil
            case "withdrawn": follows = pending.removeValue(forKey: id) != nil
            case "merged": follows = rungs.removeValue(forKey: id) != nil
            default: follows = false
            }
            if !follows || !isNew { problems.append(record.valueText) }
            return type
        }
    }

    /// For example, `gold pending big`.
    subscript(id: String) -> String {
        ([rungs[id] ?? "unknown"] + (pending[id] == nil ? [] : ["pending"]) + (open[id] ?? []).sorted())
            .joined(separator: " ")
    }
}

extension TransportTests {
    @Suite(.prefersLog) final class RecountSubscribers {
        private let fixture: DaemonFixture
        private var subscriber = EventSubscriber()
        private var partitions: Int32 = 2
        /// The mapping of an input that goes through the intake, or nil if the input is read directly.
        private var mapping: String?
        private var orders = 0
        private var backup: String { fixture.folder.url("saved").path }
        private let time = ISO8601DateFormatter().string(from: Date().addingTimeInterval(-60))

        init() throws {
            fixture = try DaemonFixture("recount-view", partitions: 2, ladders: ["level"])
            (fixture.hasGrace, fixture.hasTags) = (true, true)
        }

        private func configure(_ options: inout DaemonFixture.Options) {
            (options.clock, options.emitFrom, options.preset) = ("wall", "first-start", "none")
            options.properties[0...1] = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "300")]
            options.inputYAML = mapping
            options.extraYAML = """
                ladders:
                  - name: level
                    grace: 30d
                    rungs:
                      - { name: gold, when: "spend_total >= 100" }
                      - { name: silver, when: "spend_total >= 30" }
                      - { name: bronze }
                warnings: [{ name: small, when: "orders_total > 0 && spend_total < 15" }]
                tags: [{ name: big, when: "spend_total >= 100" }]
                \(fixture.hasIdentity ? "identity: {}\npartitions: \(partitions)" : "")
                """
        }

        private func map(amount: String, types: String) {
            mapping = """
                  - topic: \(fixture.inputs[0])
                    format: mapped
                    events:
                      - { type: purchase, when: { /type: [\(types)] }, fields: { customer_id: /customer_id, order_id: /order_id, amount: /\(amount), occurred_at: /occurred_at } }
                      - { type: refund, when: { /type: refund }, fields: { customer_id: /customer_id, order_id: /order_id, event_id: /event_id, amount: /amount, occurred_at: /occurred_at } }
                      - { type: merge, when: { /type: [merge\(types.contains("test") ? ", gift" : "")] }, fields: { customer_id: /customer_id, into: /into } }
                """
        }

        private func event(_ type: String, _ id: String, _ amount: Int = 0, wrong: Int? = nil, into: String = "")
            -> NewRecord
        {
            if type != "refund" { orders += 1 }
            return NewRecord(
                id,
                #"{"type":"\#(type)","event_id":"\#(type)\#(orders)","customer_id":"\#(id)","order_id":"o\#(orders)","amount":"\#(amount)","wrong":"\#(wrong ?? amount)","occurred_at":"\#(time)","into":"\#(into)"}"#
            )
        }

        /// Sends records, and reads events until the subscriber has the expected view of these customers.
        @discardableResult
        private func expect(_ view: [String: String], after records: [NewRecord] = [], _ daemon: DaemonProcess) throws
            -> [String]
        {
            if !records.isEmpty { try fixture.producer().send(records, to: fixture.inputs[0]) }
            let topics = fixture.eventTopics.filter { !$0.hasSuffix(".tier") && !$0.hasSuffix(".lifecycle") }
            var types: [String] = []
            var differences: [String] {
                view.filter { subscriber[$0] != $1 }.map { "\($0.key): \(subscriber[$0.key])" }
            }
            try wait(for: "the subscriber's view", context: "\(differences.sorted().prefix(9))\n\(daemon.log)") {
                types += try subscriber.read(
                    topics.flatMap { try fixture.read($0, partitions: partitions) })
                return differences.isEmpty
            }
            #expect(subscriber.problems.prefix(3) == [])
            return types
        }

        @discardableResult private func recount(_ arguments: String..., status: Int32 = 0) throws -> String {
            try run(["recount"] + arguments, status: status)
        }

        @discardableResult private func run(_ arguments: [String], status: Int32 = 0) throws -> String {
            let path = try fixture.folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let result = try Command.run(try Repository.binary(), arguments + ["--config", path])
            try #require(result.status == status, "\(result.errorText)")
            return result.outputText + result.errorText
        }

        private func withoutSnapshots(ofShard shard: Int32, _ body: () throws -> Void) throws {
            let (files, folder) = (FileManager.default, fixture.folder)
            let names = SnapshotScan.identities(in: folder.url.path, group: fixture.group).filter { $0.1 == shard }.map(
                \.0)
            try #require(!names.isEmpty)
            for name in names { try files.moveItem(at: folder.url(name), to: folder.url("hidden-\(name).away")) }
            try body()
            for name in names { try files.moveItem(at: folder.url("hidden-\(name).away"), to: folder.url(name)) }
        }

        /// The wrong mapping reads another amount, counts test orders, and takes gifts for merges. The recount also
        /// changes the partition count, and the daemon is killed while it catches up.
        @Test func aCorrectedMappingReachesSubscribersAndKeepsGracePeriodsAndMerges() throws {
            fixture.hasIdentity = true
            map(amount: "wrong", types: "purchase, test")
            var daemon = try fixture.startDaemon(configure).awaitReady()
            let expiring = [event("purchase", "old", 20), event("purchase", "new", 20)]
            try expect(
                ["waiting": "gold pending small", "old": "bronze", "new": "bronze"],
                after: expiring + [event("purchase", "waiting", 100), event("refund", "waiting", 90)], daemon)
            try expect(["old": "unknown", "new": "silver"], after: [event("merge", "old", into: "new")], daemon)
            let promised = subscriber.pending["waiting"]
            try fixture.brokers.expire(fixture.inputs[0])

            // Each partition's oldest record says since when the input is complete.
            let crowd = (0..<7_000).map { "c\($0)" }
            let underrated = crowd.map { event("purchase", $0, 30, wrong: 20) }
            let others = [
                event("purchase", "up", 100, wrong: 10), event("purchase", "down", 10, wrong: 100),
                event("test", "tester", 100), event("purchase", "giver", 20),
            ]
            var view = ["up": "bronze small", "down": "gold big", "tester": "gold big", "giver": "bronze"]
            for id in crowd { view[id] = "bronze" }
            try expect(view, after: underrated + others, daemon)
            try expect(["giver": "unknown", "up": "silver"], after: [event("gift", "giver", into: "up")], daemon)
            try daemon.stop()

            map(amount: "amount", types: "purchase")
            partitions = 3
            let report = try recount("--keep-orders")
            #expect(report.contains("kept: 1 merge\n  \"old\" into \"new\"\n"), "\(report)")
            daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure)
            try wait(for: "a correction", context: daemon.log) {
                try fixture.read(fixture.outputs.tags, partitions: 3).count > 4
            }
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure).awaitReady()
            view = [
                "up": "gold big", "down": "gold pending small", "tester": "gold pending", "giver": "bronze",
                "waiting": "gold pending small", "old": "unknown", "new": "silver",
            ]
            for id in crowd { view[id] = "silver" }
            // Besides the crowd, `up` and `down` get two and three events, `tester` two, and `giver` one.
            #expect(try expect(view, daemon).count == crowd.count + 8)
            #expect(subscriber.pending["waiting"] == promised)
            try expect(["old": "unknown", "new": "gold big"], after: [event("purchase", "old", 60)], daemon)
            try daemon.stop()
        }

        /// The corrected file changes one amount. Nobody else may get an event, except for a live order.
        @Test(.needsKafka) func aNewImportAfterARecountGivesTheRightRungs() throws {
            fixture.hasIdentity = true
            let crowd = (0..<8).map { "c\($0)" }
            func importFile(firstTotal: Int) throws {
                let rows = crowd.map { "old-\($0),\($0),\(time),\($0 == "c0" ? firstTotal : 30).00\n" }
                let path = try fixture.folder.write("order_id,customer_id,date,total\n" + rows.joined(), to: "old.csv")
                try run(["import", path, "--zone", "UTC", "--currency", "USD", "--send"])
            }
            func awaitCount(_ count: Int, of rule: String) throws {
                try wait(for: rule) {
                    let arguments = ["query", "--count", rule, "--config", fixture.folder.url("rfmd.yaml").path]
                    return try Command.run(try Repository.binary(), arguments).outputText == "\(count)\n"
                }
            }
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try importFile(firstTotal: 30)
            try awaitCount(8, of: "spend_total == 30")
            // An import emits no events, so the subscriber loads its customers.
            for id in crowd { subscriber.rungs[id] = "silver" }
            try daemon.stop()

            try recount()
            daemon = try fixture.startDaemon(configure).awaitReady()
            #expect(try expect(["c8": "bronze"], after: [event("purchase", "c8", 20)], daemon).count == 1)
            try importFile(firstTotal: 100)
            try daemon.kill9()
            daemon = try fixture.startDaemon(configure).awaitReady()
            #expect(try expect(["c0": "gold big"], daemon).count == 2)
            try awaitCount(7, of: #"level == "silver""#)
            try daemon.stop()
        }

        /// The restored state knows only a digest of the customer who came after the backup.
        @Test func aRecountWaitsUntilARestoreHasCaughtUp() throws {
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try expect(["early": "silver"], after: [event("purchase", "early", 50)], daemon)
            try run(["backup", backup])
            try expect(["late": "gold big"], after: [event("purchase", "late", 100)], daemon)
            try daemon.stop()
            try run(["restore", "--yes", backup])
            #expect(try recount(status: 1).contains("has not caught up since its restore, so a recount would repeat"))

            daemon = try fixture.startDaemon(configure).awaitReady()
            try wait(for: "the catch-up", context: daemon.log) { daemon.log.ranges(of: "restore_caught_up").count == 2 }
            try daemon.stop()
            try recount()
            daemon = try fixture.startDaemon(configure).awaitReady()
            try wait(for: "the catch-up", context: daemon.log) { daemon.log.ranges(of: "restore_caught_up").count == 2 }
            #expect(try expect(["early": "silver", "late": "gold big"], daemon) == [])
            try daemon.stop()
        }

        @Test(.needsKafka) func aRestoreAnnouncesTheMergeThatARecountHadUndone() throws {
            fixture.hasIdentity = true
            var daemon = try fixture.startDaemon(configure).awaitReady()
            try expect(
                ["old": "bronze", "new": "bronze"], after: ["old", "new"].map { event("purchase", $0, 20) }, daemon)
            try run(["merge", "old", "new", "--yes"])
            try expect(["old": "unknown", "new": "silver"], daemon)
            try daemon.stop()
            try run(["backup", backup])
            try recount("--undo-merges")
            daemon = try fixture.startDaemon(configure).awaitReady()
            try expect(["old": "bronze", "new": "silver pending"], daemon)
            try daemon.stop()

            try run(["restore", "--yes", "--exact", backup])
            daemon = try fixture.startDaemon(configure).awaitReady()
            try expect(["old": "unknown", "new": "silver"], daemon)
            try daemon.stop()
        }

        @Test func aDirectInputThatHasLostRecordsIsCorrectedToo() throws {
            var daemon = try fixture.startDaemon(configure).awaitReady()
            let ids = (0..<8).map { "c\($0)" }
            func view(_ value: String) -> [String: String] { Dictionary(uniqueKeysWithValues: ids.map { ($0, value) }) }
            try expect(view("silver"), after: ids.map { event("purchase", $0, 90) }, daemon)
            try daemon.stop()
            try fixture.brokers.delete(fixture.inputs[0])
            try fixture.brokers.create(fixture.inputs, partitions: 2, configuration: [("retention.ms", "-1")])
            try withoutSnapshots(ofShard: 0) {
                let refusal = try recount("--keep-orders", status: 1)
                #expect(refusal.contains("was recreated: it holds no records"), "\(refusal)")
            }
            try fixture.producer().send((ids + ids).map { event("purchase", $0, 5) }, to: fixture.inputs[0])
            #expect(try recount(status: 1).contains("run 'rfmd restore'"))

            // The journal is lost too, so the snapshots and the event topics say what subscribers know.
            try fixture.brokers.delete(fixture.outputs.journal)
            try recount("--accept-loss")
            daemon = try fixture.startDaemon(configure).awaitReady()
            try expect(view("silver pending"), daemon)
            try daemon.stop()
        }
    }
}
