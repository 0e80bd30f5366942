// Tests the whole pipeline: an input record produces the expected events, in the right partition and format.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct BasicPipeline {
        @Test func inputRecordProducesTheExpectedEvents() throws {
            let fixture = try DaemonFixture("pipeline")
            let producer = try fixture.producer()
            try producer.send(
                [
                    NewRecord(
                        "c7", purchase("c7", "e1", "120.00", "2025-01-01T10:00:00Z"), timestamp: 1_735_725_600_000),
                    NewRecord("c8", purchase("c8", "e2", "5.00", "2025-01-01T11:00:00Z"), timestamp: 1_735_729_200_000),
                ], to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.accepted == 2)

            let stored = try fixture.read(fixture.inputs[0])
            let tiers = try fixture.read(fixture.name + ".tier")
            #expect(Set(tiers.map { String(decoding: $0.key ?? [], as: UTF8.self) }) == ["c7", "c8"])
            for event in tiers {
                let input = try #require(stored.first { $0.key == event.key })
                #expect(event.partition.partition == input.partition.partition)
                #expect(event.header("content-type") == "application/cloudevents+json; charset=UTF-8")
                let object = try #require(
                    try JSONSerialization.jsonObject(with: Data(event.value ?? [])) as? [String: Any])
                #expect(object["type"] as? String == "rfm.tier.changed.v1")
                let data = try #require(object["data"] as? [String: Any])
                #expect(data["from"] is NSNull)
                #expect(data["to"] as? String == "potential")
                #expect((data["cause"] as? [String: Any])?["kind"] as? String == "event")
            }
            #expect(try fixture.read(fixture.name + ".lifecycle").count == 2)
            #expect(try fixture.read(fixture.outputs.warnings).isEmpty)
        }

        /// Checks that the Java client, which shares no code with librdkafka, sees the same committed records.
        @Test func javaConsumerSeesTheSameEvents() throws {
            let fixture = try DaemonFixture("java")
            var generator = EventGenerator(seed: 3, customers: 50, meanInterval: 3_600_000)
            try fixture.producer().send((0..<2_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let topic = fixture.name + ".tier"
            let expected = try fixture.read(topic).map(\.valueText).sorted()
            #expect(!expected.isEmpty)
            let java = try Kafka.tool(
                "kafka-console-consumer.sh",
                [
                    "--bootstrap-server", fixture.cluster.bootstrap, "--topic", topic, "--from-beginning",
                    "--isolation-level", "read_committed",
                    "--max-messages", "\(expected.count)", "--timeout-ms", "30000",
                ])
            #expect(java.outputText.split(separator: "\n").map(String.init).sorted() == expected)
        }

        @Test func binaryModePutsAttributesInHeaders() throws {
            let fixture = try DaemonFixture("binary")
            try fixture.producer().send(
                [NewRecord("c7", purchase("c7", "e1", "120.00", "2025-01-01T10:00:00Z"), timestamp: 1_735_725_600_000)],
                to: fixture.inputs[0])
            let yaml = fixture.yaml().replacingOccurrences(of: "outputs: { ", with: "outputs: { format: binary, ")
            let daemon = try DaemonProcess(yaml).awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let event = try #require(try fixture.read(fixture.name + ".tier").first)
            #expect(event.header("ce_type") == "rfm.tier.changed.v1")
            #expect(event.header("ce_subject") == "c7")
            #expect(event.header("content-type") == "application/json")
            let data = try #require(try JSONSerialization.jsonObject(with: Data(event.value ?? [])) as? [String: Any])
            #expect(data["to"] as? String == "potential")
        }
    }
}
