// Reads topics with Kafka's console consumer, which shares no code with librdkafka.
import Foundation
import Synchronization
import TestSupport
import Worker

enum JavaConsoleConsumer {
    /// Returns every committed record of each topic, sorted by partition and offset. The topics are read in parallel,
    /// because each consumer ends only after an idle timeout.
    static func read(_ topics: [String], _ bootstrap: String) throws -> [String: [StoredRecord]] {
        let results = Mutex<[String: Result<Command, any Error>]>([:])
        for topic in topics {
            Thread.detachNewThread {
                let result = Result { try consume(topic, bootstrap) }
                results.withLock { $0[topic] = result }
            }
        }
        try wait(for: "Kafka's console consumers", seconds: 600) { results.withLock { $0.count == topics.count } }
        return try results.withLock { $0 }.mapValues { try parse(try $0.get()) }
            .reduce(into: [:]) { result, entry in
                result[entry.key] = entry.value.map { record in
                    var record = record
                    record.partition.topic = entry.key
                    return record
                }
            }
    }

    /// Runs the console consumer until no record has arrived for `idleSeconds`.
    private static func consume(_ topic: String, _ bootstrap: String, idleSeconds: Int = 10) throws -> Command {
        let properties = ["print.partition=true", "print.offset=true", "print.key=true", "null.literal=\u{1}"]
        let command = try Kafka.tool(
            "kafka-console-consumer.sh",
            [
                "--bootstrap-server", bootstrap, "--topic", topic, "--from-beginning",
                "--isolation-level", "read_committed", "--timeout-ms", "\(idleSeconds)000",
            ] + properties.flatMap { ["--formatter-property", $0] })
        // On a busy machine, the timeout may expire before the consumer has started.
        let hasStarted = !command.errorText.contains("Processed a total of 0 messages")
        return hasStarted || idleSeconds > 20 ? command : try consume(topic, bootstrap, idleSeconds: 90)
    }

    private static func parse(_ command: Command) throws -> [StoredRecord] {
        let records = try command.outputText.split(separator: "\n").map { line in
            // Partition:0  Offset:17  key  value
            let fields = line.split(separator: "\t", maxSplits: 3, omittingEmptySubsequences: false)
            guard fields.count == 4, let partition = Int32(fields[0].dropFirst(10)),
                let offset = Int64(fields[1].dropFirst(7))
            else { throw UnmetExpectation("cannot parse a line from the console consumer: '\(line)'") }
            let parts = fields[2...].map { $0 == "\u{1}" ? nil : [UInt8]($0.utf8) }
            return StoredRecord(
                partition: TopicPartition(topic: "", partition: partition), offset: offset, timestamp: nil,
                key: parts[0], value: parts[1], headers: [])
        }
        guard command.errorText.contains("Processed a total of \(records.count) messages") else {
            throw UnmetExpectation(
                "parsed \(records.count) records, but the console consumer reports: \(command.errorText)")
        }
        return records.sorted { ($0.partition.partition, $0.offset) < ($1.partition.partition, $1.offset) }
    }
}
