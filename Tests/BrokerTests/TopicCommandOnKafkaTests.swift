// Runs `rfmd topic append` and `rfmd topic read` on Kafka, where offsets also count markers and aborted records.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct TopicCommandOnKafka {
        @Test func appendedRecordsJoinTheirCustomersAndAreReadOnce() throws {
            let fixture = try DaemonFixture("topic", partitions: 3)
            let (config, input) = (try fixture.folder.write(fixture.yaml(), to: "rfmd.yaml"), fixture.inputs[0])
            func topic(_ arguments: String..., lines: [String] = []) throws -> Command {
                try Command.run(
                    try Repository.binary(), ["topic"] + arguments + [input, "-c", config],
                    input: Data(lines.joined(separator: "\n").utf8))
            }
            func orders(_ id: String) -> [String] {
                (0..<9).map { purchase("c\($0)", id, "10", "2025-01-01T12:00:00Z") }
            }
            func values(_ run: Command) -> [String] {
                run.outputText.split(separator: "\n").map { String($0) }.sorted()
            }

            let producer = try TestProducer(fixture.cluster.bootstrap, transactionalID: fixture.name)
            for id in ["committed", "aborted"] {
                try producer.begin()
                try producer.send(orders(id).enumerated().map { NewRecord("c\($0)", $1) }, to: input)
                if id == "committed" { try producer.commit() } else { try producer.abort() }
            }
            try wait(for: "the commit markers") { try values(topic("read")).count == 9 }
            let first = try topic("read")
            #expect(first.status == 0 && values(first) == orders("committed").sorted(), "\(first.errorText)")
            let position = String(try #require(first.errorText.split(whereSeparator: \.isWhitespace).last))

            let tooLarge = purchase("c0", String(repeating: "x", count: 2 << 20), "10", "2025-01-01T12:00:00Z")
            let append = try topic("append", lines: orders("appended") + [tooLarge] + orders("late"))
            #expect(append.status == 1 && append.errorText.hasPrefix("rfmd topic: line 10: "), "\(append.errorText)")
            #expect(append.errorText.contains("Lines 1 to 9 were stored in '\(input)' (9 records), and no later line"))
            #expect(values(try topic("read", "--from", position)) == orders("appended").sorted())
            let partitions = Dictionary(grouping: try fixture.read(input), by: \.key).values.map { $0.map(\.partition) }
            #expect(partitions.count == 9 && partitions.allSatisfy { $0.count == 2 && $0[0] == $0[1] })
        }
    }
}
