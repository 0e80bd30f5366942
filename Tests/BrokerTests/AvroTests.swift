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
            #expect(try registry.requestedPaths().count { $0.hasPrefix("/schemas/ids/7") } >= 4)
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.map { $0.header("__rfmd.errors.reason") } == ["unknown_schema"])
            try daemon.stop()
        }

        /// The record is rejected at first because its input bypasses the intake, the stage that decodes Avro and maps
        /// records. The dead letter keeps the record's binary headers.
        @Test func recordWithSchemaIDsInHeadersIsReadAfterAReplay() throws {
            let fields = #"[{"name":"note","type":["null","string"]},{"name":"at","type":"string"}]"#
            let registry = try MockSchemaRegistry([
                "schemas/guids/00000000-0000-0000-0000-0000000000ff": MockSchemaRegistry.schemaResponse(
                    #"{"type":"record","name":"Click","fields":\#(fields)}"#),
                "schemas/guids/00000000-0000-0000-0000-0000000000fe": MockSchemaRegistry.schemaResponse("\"long\""),
            ])
            let start = [1] + [UInt8](repeating: 0, count: 15)
            let headers = [
                RecordHeader(name: "__value_schema_id", value: start + [0xFF]),
                RecordHeader(name: "__key_schema_id", value: start + [0xFE]),
            ]
            let time = Array("2025-01-01T12:00:00Z".utf8)
            let fixture = try DaemonFixture("avro-header", partitions: 1)
            let producer = try fixture.producer()
            let record = NewRecord(key: [84], value: [2, 0, 40] + time, headers: headers)
            try producer.send(record, to: fixture.inputs[0], partition: 0)
            try producer.flush()
            let direct = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(direct)
            try direct.stop()
            let deadLetter = try #require(try fixture.read(fixture.outputs.deadLetters).first)
            #expect(deadLetter.header("__rfmd.errors.exception.message")?.contains("intake: true") == true)

            let configure: (inout DaemonFixture.Options) -> Void = {
                $0.inputYAML = """
                      - topic: \(fixture.inputs[0])
                        format: mapped
                        events: [{ type: click, fields: { customer_id: key, occurred_at: /at } }]

                    """
                $0.extraYAML += "\nschema_registry: { url: \"\(registry.url())\" }\npartitions: 1"
            }
            let folder = try TemporaryFolder()
            let file = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.awaitLog("code=intake_input_taken_over")
            let sent = try Command.run(try Repository.binary(), ["dlq", "replay", "--all", "--config", file])
            #expect(sent.status == 0, "\(sent.errorText)")
            try wait(for: "the event", context: daemon.log) {
                try fixture.read(fixture.outputs.events).contains { $0.valueText.contains(#""customer_id":"42""#) }
            }
            try daemon.stop()
        }
    }
}
