// Tests Avro end to end, from records in a topic to events and dead letters, with a schema registry that fails at
// first.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct AvroRecords {
        private static let topics = "Tests/IntakeTests/Topics/avro-with-registry"

        private func records() throws -> [NewRecord] {
            try Repository.text("\(AvroRecords.topics)/records.ndjson").split(separator: "\n").map { line in
                let object = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
                let value = (object?["value_base64"] as? String).flatMap { Data(base64Encoded: $0) }
                return NewRecord(
                    key: nil, value: [UInt8](try #require(value)),
                    timestamp: (object?["timestamp"] as? NSNumber)?.int64Value)
            }
        }

        @Test func recordsWaitForTheirSchemas() throws {
            let registry = try MockSchemaRegistry(
                ["schemas/ids/7": Repository.text("\(AvroRecords.topics)/registry/schemas/ids/7")], ["--failures", "3"])
            let fixture = try DaemonFixture("avro", partitions: 2)
            let producer = try fixture.producer()
            for record in try records() { try producer.send(record, to: fixture.inputs[0], partition: 0) }
            try producer.flush()
            let mapping = try Repository.text("\(AvroRecords.topics)/input.yaml").split(separator: "\n")
            let daemon = try fixture.startDaemon {
                $0.inputYAML = "  - topic: \(fixture.inputs[0])\n" + mapping.map { "    \($0)\n" }.joined()
                $0.extraYAML += """

                    schema_registry: { url: "\(registry.url())" }
                    money: { currency: EUR }
                    partitions: \(fixture.partitions)
                    """
            }.awaitReady()
            func mappedEvents() throws -> [String] {
                try fixture.read(fixture.outputs.events).compactMap { record in
                    let event = try JSONSerialization.jsonObject(with: Data(record.valueText.utf8)) as? [String: Any]
                    guard let event, let id = event["order_id"] as? String else { return nil }
                    return "\(event["type"] ?? "") \(id) \(event["customer_id"] ?? "") \(event["amount"] ?? "")"
                }.sorted()
            }
            let expected = ["purchase V-1 501 59.90", "purchase V-2 502 1.28", "refund V-1 501 9.90"]
            try wait(for: "the events", context: daemon.status + daemon.log) { try mappedEvents() == expected }
            #expect(try registry.requestedPaths().count { $0 == "/schemas/ids/7" } >= 4)
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.map { $0.header("__rfmd.errors.reason") } == ["unknown_schema"])
            try daemon.stop()
        }
    }
}
