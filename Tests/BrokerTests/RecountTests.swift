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
                options.more = "partitions: \(scene.partitions)"
            }
        }

        private func amounts(_ scene: Scene) throws -> Set<String> {
            Set(
                try scene.read(scene.outputs.events).compactMap {
                    $0.valueText.firstMatch(of: /"amount":"([^"]*)"/).map { String($0.1) }
                })
        }

        private func recount(_ scene: Scene, _ change: (inout Scene.Options) -> Void, _ more: String...) throws
            -> Command
        {
            let path = try scene.folder.write(scene.yaml(change), to: "rfmd.yaml")
            return try Command.run(try Repository.binary(), ["recount", "--config", path] + more)
        }

        private func drain(_ scene: Scene, _ daemon: DaemonProcess) throws {
            try scene.awaitDrained(daemon, group: "\(scene.group)-intake", inputs: scene.inputs)
            try scene.awaitDrained(daemon, inputs: [scene.outputs.events])
        }

        @Test func aWrongMappingIsCountedAnewAndNobodyIsCalled() throws {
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
            let told = try scene.events().count

            let right = mapped(scene, amount: "total")
            let again = try recount(scene, mapped(scene, amount: "total", emitFrom: "earliest"))
            #expect(again.status == 1 && again.errorText.contains("set emit_from: first-start"), "\(again.errorText)")
            #expect(try amounts(scene) == ["1.90"])
            let done = try recount(scene, right)
            #expect(done.status == 0, "\(done.errorText)")
            #expect(done.outputText.contains("deleted: the topic '\(scene.outputs.events)'\n"), "\(done.outputText)")
            #expect(
                done.outputText.contains(/deleted: [1-9] snapshots/), "\(done.outputText)")

            let after = try scene.start(right).awaitReady()
            try drain(scene, after)
            #expect(try amounts(scene) == ["11.90"])
            try producer.send([order("c3", 100)], to: scene.inputs[0])
            try scene.awaitEvents("c3 to be active", after) {
                $0.contains { $0.valueText.contains("\"to\":\"active\"") && $0.key == Array("c3".utf8) }
            }
            try after.stop()
            let events = try scene.events()
            #expect(events.count == told + 1, "\(events.map(\.valueText))")
            #expect(events.contains { $0.valueText.contains("\"23.80\"") }, "\(events.map(\.valueText))")
        }

        /// If a recount would lose customers, the command reports that before it deletes anything.
        @Test func recordsThatAreGoneCannotBeCountedAgain() throws {
            let scene = try Scene("half-gone", partitions: 2)
            let producer = try scene.producer()
            try producer.send((0..<20).map { order("c\($0)", $0) }, to: scene.inputs[0])
            let bench = TopicPartition(topic: scene.inputs[0], partition: 0)
            let admin = try KafkaAdmin(
                ClientOptions(bootstrap: scene.cluster.bootstrap, group: scene.group, instance: "test"))
            defer { admin.close() }
            try admin.deleteRecords(before: [(bench, 1)])
            let right = mapped(scene, amount: "total")
            let refused = try recount(scene, right)
            #expect(
                refused.status == 1 && refused.errorText.contains("earlier ones were deleted"), "\(refused.errorText)")
            #expect(try recount(scene, right, "--accept-loss").status == 0)
        }
    }
}
