// Tests `rfmd recount`, which recomputes the state after a mapping was fixed, without emitting past events again.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Recounts {
        private func now() -> String { ISO8601DateFormatter().string(from: Date()) }

        private func order(_ customer: String, _ number: Int) -> NewRecord {
            let json =
                "{\"who\":\"\(customer)\",\"no\":\(number),\"tax\":\"1.90\",\"total\":\"11.90\",\"at\":\"\(now())\"}"
            return NewRecord(key: Array("order-\(number)".utf8), value: Array(json.utf8))
        }

        /// Returns options with a mapping that reads the amount from the field named by `amount`.
        private func mapped(_ scene: Scene, amount: String, emitFrom: String = "first-start") -> (inout Scene.Options)
            -> Void
        {
            { options in
                options.inputYAML = """
                      - topic: \(scene.inputs[0])
                        format: mapped
                        events:
                          - { type: purchase, fields: { customer_id: /who, order_id: /no, amount: /\(amount), occurred_at: /at } }
                    """
                options.clock = "wall"
                options.emitFrom = emitFrom
                options.extraYAML = "partitions: \(scene.partitions)"
            }
        }

        private func amounts(_ scene: Scene) throws -> Set<String> {
            Set(
                try scene.read(scene.outputs.events).compactMap {
                    $0.valueText.firstMatch(of: /"amount":"([^"]*)"/).map { String($0.1) }
                })
        }

        private func recount(_ scene: Scene, _ configure: (inout Scene.Options) -> Void, _ more: String...) throws
            -> Command
        {
            let path = try scene.folder.write(scene.yaml(configure), to: "rfmd.yaml")
            return try Command.run(try Repository.binary(), ["recount", "--config", path] + more)
        }

        private func drain(_ scene: Scene, _ daemon: DaemonProcess) throws {
            try scene.awaitDrained(daemon, group: "\(scene.group)-intake", inputs: scene.inputs)
            try scene.awaitDrained(daemon, inputs: [scene.outputs.events])
        }

        @Test func recountAppliesAFixedMappingWithoutEmittingEvents() throws {
            let scene = try Scene("recounted", partitions: 2)
            let producer = try scene.producer()
            let wrong = try scene.start(mapped(scene, amount: "tax")).awaitReady()
            try producer.send((0..<20).map { order("c\($0)", $0) }, to: scene.inputs[0])
            try scene.awaitEvents("all customers to be new", wrong) {
                $0.count { $0.valueText.contains("\"to\":\"new\"") } == 20
            }
            try drain(scene, wrong)
            try wrong.stop()
            #expect(try amounts(scene) == ["1.90"])
            let eventsBefore = try scene.events().count

            let right = mapped(scene, amount: "total")
            let withEarliest = try recount(scene, mapped(scene, amount: "total", emitFrom: "earliest"))
            #expect(
                withEarliest.status == 1 && withEarliest.errorText.contains("set emit_from: first-start"),
                "\(withEarliest.errorText)")
            #expect(try amounts(scene) == ["1.90"])
            let result = try recount(scene, right)
            #expect(result.status == 0, "\(result.errorText)")
            #expect(
                result.outputText.contains("deleted: the topic '\(scene.outputs.events)'\n"), "\(result.outputText)")
            #expect(
                result.outputText.contains(/deleted: [1-9] snapshots/), "\(result.outputText)")

            let after = try scene.start(right).awaitReady()
            try drain(scene, after)
            #expect(try amounts(scene) == ["11.90"])
            try producer.send([order("c3", 100)], to: scene.inputs[0])
            try scene.awaitEvents("c3 to be active", after) {
                $0.contains { $0.valueText.contains("\"to\":\"active\"") && $0.key == Array("c3".utf8) }
            }
            try after.stop()
            let events = try scene.events()
            #expect(events.count == eventsBefore + 1, "\(events.map(\.valueText))")
            #expect(events.contains { $0.valueText.contains("\"23.80\"") }, "\(events.map(\.valueText))")
        }

        /// If a recount would lose customers, the command reports that before it deletes anything.
        @Test func recountRefusesWhenInputRecordsWereDeleted() throws {
            let scene = try Scene("half-gone", partitions: 2)
            let producer = try scene.producer()
            try producer.send((0..<20).map { order("c\($0)", $0) }, to: scene.inputs[0])
            let partition = TopicPartition(topic: scene.inputs[0], partition: 0)
            let admin = try KafkaAdmin(
                ClientOptions(bootstrap: scene.cluster.bootstrap, group: scene.group, instance: "test"))
            defer { admin.close() }
            try admin.deleteRecords(before: [(partition, 1)])
            let right = mapped(scene, amount: "total")
            let refused = try recount(scene, right)
            #expect(
                refused.status == 1 && refused.errorText.contains("earlier ones were deleted"), "\(refused.errorText)")
            #expect(try recount(scene, right, "--accept-loss").status == 0)
        }
    }
}
