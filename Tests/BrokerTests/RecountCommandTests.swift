// Tests `rfmd recount`, which recomputes the state after a mapping has been fixed, without re-emitting past events.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct RecountCommand {
        private func now() -> String { ISO8601DateFormatter().string(from: Date()) }

        private func order(_ customer: String, _ number: Int) -> NewRecord {
            let json =
                "{\"who\":\"\(customer)\",\"no\":\(number),\"tax\":\"1.90\",\"total\":\"11.90\",\"at\":\"\(now())\"}"
            return NewRecord(key: Array("order-\(number)".utf8), value: Array(json.utf8))
        }

        /// Returns options with a mapping that reads the amount from the field named by `amount`.
        private func mappingOptions(_ fixture: DaemonFixture, amount: String, emitFrom: String = "first-start") -> (
            inout DaemonFixture.Options
        )
            -> Void
        {
            { options in
                options.inputYAML = """
                      - topic: \(fixture.inputs[0])
                        format: mapped
                        events:
                          - { type: purchase, fields: { customer_id: /who, order_id: /no, amount: /\(amount), occurred_at: /at } }
                    """
                options.clock = "wall"
                options.emitFrom = emitFrom
                options.extraYAML = "partitions: \(fixture.partitions)"
            }
        }

        private func amounts(_ fixture: DaemonFixture) throws -> Set<String> {
            Set(
                try fixture.read(fixture.outputs.events).compactMap {
                    $0.valueText.firstMatch(of: /"amount":"([^"]*)"/).map { String($0.1) }
                })
        }

        private func recount(
            _ fixture: DaemonFixture, _ configure: (inout DaemonFixture.Options) -> Void, _ arguments: String...
        ) throws
            -> Command
        {
            let path = try fixture.folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            return try Command.run(try Repository.binary(), ["recount", "--config", path] + arguments)
        }

        private func drain(_ fixture: DaemonFixture, _ daemon: DaemonProcess) throws {
            try fixture.awaitDrained(daemon, group: "\(fixture.group)-intake", inputs: fixture.inputs)
            try fixture.awaitDrained(daemon, inputs: [fixture.outputs.events])
        }

        @Test func aRecountPublishesNoEarlierProfile() throws {
            let fixture = try DaemonFixture("withheld", partitions: 2)
            fixture.hasProfiles = true
            let options = mappingOptions(fixture, amount: "total")
            try fixture.producer().send((0..<25_000).map { order("c\($0 % 250)", $0) }, to: fixture.inputs[0])
            func run() throws -> [StoredRecord] {
                let daemon = try fixture.startDaemon {
                    options(&$0)
                    $0.properties = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "500")]
                }.awaitReady()
                try fixture.awaitProfiles(Set((0..<250).map { "c\($0) 100" }))
                try daemon.stop()
                return try fixture.read(fixture.outputs.profiles)
            }
            _ = try run()
            #expect(try recount(fixture, options).status == 0)
            try fixture.cluster.delete(fixture.outputs.profiles)
            #expect(try run().count { !$0.valueText.contains(#""orders_total":100,"#) } == 0)
        }

        @Test func recountAppliesAFixedMappingWithoutRepeatingEvents() throws {
            let fixture = try DaemonFixture("recounted", partitions: 2)
            fixture.hasProfiles = true
            let producer = try fixture.producer()
            let withWrongMapping = try fixture.startDaemon(mappingOptions(fixture, amount: "tax")).awaitReady()
            try producer.send((0..<20).map { order("c\($0)", $0) }, to: fixture.inputs[0])
            try fixture.awaitEvents("all customers to be new", withWrongMapping) {
                $0.count { $0.valueText.contains("\"to\":\"new\"") } == 20
            }
            try drain(fixture, withWrongMapping)
            try withWrongMapping.stop()
            #expect(try amounts(fixture) == ["1.90"])
            let eventsBefore = try fixture.events().count

            let fixedMapping = mappingOptions(fixture, amount: "total")
            let withEarliest = try recount(fixture, mappingOptions(fixture, amount: "total", emitFrom: "earliest"))
            #expect(
                withEarliest.status == 1 && withEarliest.errorText.contains("set emit_from: first-start"),
                "\(withEarliest.errorText)")
            #expect(try amounts(fixture) == ["1.90"])
            let result = try recount(fixture, fixedMapping)
            #expect(result.status == 0, "\(result.errorText)")
            let deleted = try #require(result.outputText.firstMatch(of: /deleted: the former state .*/)).0
            #expect(deleted.contains(", \(fixture.outputs.events), "), "\(deleted)")
            #expect(
                result.outputText.contains(/set aside: [1-9] snapshots/), "\(result.outputText)")

            try producer.send([NewRecord("stale", "{}")], to: fixture.outputs.profiles)
            let after = try fixture.startDaemon {
                fixedMapping(&$0)
                $0.properties = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "500")]
            }.awaitReady()
            try drain(fixture, after)
            #expect(try amounts(fixture) == ["11.90"])
            try fixture.awaitProfiles(Set((0..<20).map { "c\($0) 11.90" }), ["spend_total"])
            try producer.send([order("c3", 100)], to: fixture.inputs[0])
            try fixture.awaitEvents("c3 to be active", after) {
                $0.contains { $0.valueText.contains("\"to\":\"active\"") && $0.key == Array("c3".utf8) }
            }
            try after.stop()
            let events = try fixture.events()
            #expect(events.count == eventsBefore + 1, "\(events.map(\.valueText))")
            #expect(events.contains { $0.valueText.contains("\"23.80\"") }, "\(events.map(\.valueText))")

            let resized = try recount(fixture) {
                fixedMapping(&$0)
                $0.extraYAML = "partitions: 3"
            }
            #expect([result, resized].map { $0.outputText.contains(fixture.outputs.profiles) } == [false, true])
        }

        /// The mapping reads the two records as refunds. Both are rejected at first and become dead letters. One is
        /// replayed before the recount, and the other is not.
        @Test func noDeadLetterCountsTwiceAfterARecount() throws {
            let fixture = try DaemonFixture("recounted-letters", partitions: 1)
            func mapping(_ amount: String) -> (inout DaemonFixture.Options) -> Void {
                { options in
                    self.mappingOptions(fixture, amount: amount)(&options)
                    options.inputYAML = options.inputYAML?.replacing("type: purchase", with: "type: refund")
                    options.properties = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "500")]
                }
            }
            func run(_ amount: String) throws {
                let daemon = try fixture.startDaemon(mapping(amount)).awaitReady()
                try wait(for: "the inputs to be read", context: daemon.log) {
                    try fixture.read(fixture.outputs.deadLetters).count >= 2
                        && (amount == "who" || fixture.read(fixture.outputs.events).count == 3)
                }
                try daemon.stop()
            }
            let path = try fixture.folder.write(fixture.yaml(mapping("total")), to: "dlq.yaml")
            func dlq(_ arguments: String...) throws -> String {
                try Command.run(try Repository.binary(), ["dlq"] + arguments + ["--config", path]).outputText
            }
            try fixture.producer().send([order("ann", 1), order("bo", 2)], to: fixture.inputs[0])
            try run("who")
            #expect(try dlq("replay", "0:0") == "1 dead letter replayed\n")
            #expect(try recount(fixture, mapping("total")).status == 0)
            try run("total")

            let ids = try fixture.read(fixture.outputs.events).compactMap {
                $0.valueText.firstMatch(of: /"event_id":"([^"]*)"/).map { String($0.1) }
            }
            #expect(ids.count == 3 && Set(ids).count == 2, "\(ids)")
            #expect(try dlq("list").contains("(superseded)"))
            #expect(
                try dlq("replay", "--all", "--json")
                    == "{\"replayed\":0,\"dry_run\":false,\"skipped\":{\"replayedBefore\":1,\"recounted\":1}}\n")
            #expect(try dlq("replay", "--all", "--force", "--dry-run").hasPrefix("1 dead letter would be replayed"))
        }

        @Test func aRecountCreatesALostSnapshotFolder() throws {
            let fixture = try DaemonFixture("lost-folder", partitions: 1)
            let options = mappingOptions(fixture, amount: "total")
            let yaml = fixture.yaml {
                options(&$0)
                $0.properties = [("session.timeout.ms", "2000"), ("heartbeat.interval.ms", "500")]
            }
            try DaemonProcess(yaml).awaitReady().stop()
            let folder = fixture.folder.url.path
            let path = try fixture.folder.write(yaml.replacing(folder, with: "\(folder)/new"), to: "rfmd.yaml")
            let result = try Command.run(try Repository.binary(), ["recount", "--config", path])
            #expect(result.status == 0 && result.outputText.contains("It then emits"), "\(result.errorText)")
        }

        @Test func aTopicThatTheBrokersRefuseToDeleteIsReported() throws {
            let cluster = try TestCluster(brokers: 1, settings: [("delete.topic.enable", "false")])
            try cluster.start()
            try cluster.create(["journal"], partitions: 1)
            let admin = try KafkaAdmin(cluster.options)
            defer { admin.close() }
            let message = "delete topic journal: the brokers refused. Check that they have delete.topic.enable=true"
            #expect(throws: TransportFailure.fatal(message)) { try admin.delete(["journal"]) }
        }

        /// If a recount would lose customers, the command says so before it deletes anything.
        @Test func recountRefusesWhenInputRecordsWereDeleted() throws {
            let fixture = try DaemonFixture("truncated-input", partitions: 2)
            let producer = try fixture.producer()
            try producer.send((0..<20).map { order("c\($0)", $0) }, to: fixture.inputs[0])
            let partition = TopicPartition(topic: fixture.inputs[0], partition: 0)
            let admin = try KafkaAdmin(
                ClientOptions(bootstrap: fixture.cluster.bootstrap, group: fixture.group, instance: "test"))
            defer { admin.close() }
            try admin.deleteRecords(before: [(partition, 1)])
            let fixedMapping = mappingOptions(fixture, amount: "total")
            let refused = try recount(fixture, fixedMapping)
            #expect(
                refused.status == 1 && refused.errorText.contains("earlier ones were deleted"), "\(refused.errorText)")
            #expect(try recount(fixture, fixedMapping, "--accept-loss").status == 0)
        }
    }
}
