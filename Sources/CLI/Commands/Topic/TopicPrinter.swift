// `rfmd topic read`: prints the committed records of a topic, and the position from which to resume.
import Config
import Feed
import Glibc
import Hosting
import Model
import Offline
import Options
import Processes
import TextIO
import Worker

final class TopicPrinter {
    enum Start {
        case earliest, latest
        case position([Int64])

        init?(_ text: String) {
            switch text {
            case "earliest": self = .earliest
            case "latest": self = .latest
            default:
                let words = text.split(separator: ",", omittingEmptySubsequences: false)
                let offsets = words.compactMap { Int64($0) }.filter { $0 >= 0 }
                guard offsets.count == words.count else { return nil }
                self = .position(offsets)
            }
        }
    }

    private let partitions: [TopicPartition]
    private let ports: FeedPorts
    /// The first and the end offset of each partition when the command started.
    private let ranges: FeedPorts.Ranges
    private let follows: Bool
    private let printsEnvelopes: Bool
    private let output = Output.standard()
    private let lines = RecordLines()
    /// The next offset of each partition.
    private var position: [Int64] = []

    private var positionText: String { position.map { String($0) }.joined(separator: ",") }

    static func run(_ topic: String, from start: Start, _ configuration: Configuration, _ invocation: Invocation) throws
    {
        let printer = try TopicPrinter(topic, configuration, invocation)
        try printer.seek(to: start, in: topic)
        let result = Result { try printer.printRecords() }
        printer.output.flush()
        // Nobody knows how much of a failed output has arrived, so no position would be true.
        if printer.output.isBrokenPipe { return }
        if let failure = printer.output.failure { throw TextFailure(text: failure) }
        defer { printError("Resume with --from \(printer.positionText)\n") }
        if case .failure(let error) = result { throw invocation.failure(failureText(error)) }
    }

    private init(_ topic: String, _ configuration: Configuration, _ invocation: Invocation) throws {
        let live = try LiveTopics(configuration, .terminal)
        defer { live.close() }
        _ = try live.partitionCount(of: topic)
        ports = FeedPorts(live.brokers, destination: "read")
        ranges = try ports.ranges([topic])
        partitions = ranges.keys.sorted { $0.partition < $1.partition }
        (follows, printsEnvelopes) = (invocation.flags.contains("follow"), invocation.flags.contains("envelope"))
    }

    private func seek(to start: Start, in topic: String) throws(TextFailure) {
        let bounds = partitions.compactMap { ranges[$0] }
        switch start {
        case .earliest: position = bounds.map(\.first)
        case .latest: position = bounds.map(\.end)
        case .position(let offsets): position = offsets
        }
        guard position.count == partitions.count else {
            let advice = position.count < partitions.count ? ". If it has grown, add ,0 for each new partition" : ""
            throw TextFailure(
                text: "the position has \(position.count.counted("offset")), but '\(topic)' has "
                    + "\(partitions.count.counted("partition"))\(advice)")
        }
        for (index, (first, end)) in bounds.enumerated() {
            let (partition, offset) = (partitions[index], position[index])
            if offset < first {
                let rest = zip(position, bounds).map { String(max($0, $1.first)) }.joined(separator: ",")
                throw TextFailure(
                    text: "the records of \(partition) from offset \(offset) to \(first - 1) have been deleted. "
                        + "To go on without them, pass --from \(rest)")
            }
            if offset > end {
                throw TextFailure(
                    text: "offset \(offset) is beyond the end of \(partition), which is \(end). The position is from "
                        + "another topic, or from before a restore or a recount")
            }
        }
    }

    private func printRecords() throws {
        let signals = StopSignals()
        let tail = try TopicTail(ports, from: Dictionary(uniqueKeysWithValues: zip(partitions, position)))
        while partitions.contains(where: isWanted) && output.failure == nil {
            if signals.wait(milliseconds: 0) {
                if follows { return }
                throw TextFailure(text: "stopped by a signal before the end of the topic")
            }
            try tail.poll()
            let moved = try tail.read(where: isWanted) { print($0, of: $1, tail) }
            // On Kafka, this also steps over transaction markers.
            for (partition, offset) in moved { position[Int(partition.partition)] = offset }
            output.flush()
            if moved.isEmpty {
                output.checkReader()
                tail.wait()
            }
        }
    }

    private func isWanted(_ partition: TopicPartition) -> Bool {
        follows || position[Int(partition.partition)] < ranges[partition]?.end ?? 0
    }

    private func print(_ record: RawRecord, of partition: TopicPartition, _ tail: TopicTail) {
        position[Int(partition.partition)] = record.offset + 1
        if printsEnvelopes {
            lines.appendEnvelope(
                CopiedRecord(record, headers: tail.headers(of: record)), partition: partition.partition,
                position: positionText, to: output.buffer)
        } else {
            lines.appendValue(record.value, to: output.buffer)
        }
        output.flushIfNeeded()
    }
}
