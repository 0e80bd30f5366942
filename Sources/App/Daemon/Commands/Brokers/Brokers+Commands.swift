// Connects a command to the brokers, and words their delays and failures for the user.
import Codec
import KafkaTransport
import Settings
import Worker

extension ClientOptions {
    /// Creates the client options for a command that runs alongside the daemon. `instance` distinguishes its clients
    /// from the daemon's.
    init(_ configuration: Configuration, instance: String) {
        let kafka = configuration.settings.kafka
        self.init(
            bootstrap: kafka.bootstrap, group: kafka.group, instance: instance,
            properties: kafka.properties.map { ($0.name, $0.value.value) },
            onLog: { level, _, text in if level <= 3 { printError("librdkafka: \(text)\n") } })
        // Use the highest client limit, so that the topic's own limit decides whether a record is too large.
        maxRecordBytes = ClientOptions.maxMessageBytes
    }
}

extension Brokers {
    /// The same brokers, as the intake's consumer group sees them.
    var ofIntake: Self {
        var brokers = self
        brokers.group = Service.intakeGroup(group)
        return brokers
    }

    func failure(_ failure: TransportFailure) -> CommandFailure {
        guard case .retriable(let text) = failure else { return CommandFailure(message: failure.text) }
        return CommandFailure(message: "no response from the brokers at \(bootstrap): \(text)")
    }

    /// Makes a request, and words its failure for the user.
    func ask<Result>(_ request: @autoclosure () throws(TransportFailure) -> Result) throws(CommandFailure) -> Result {
        do { return try request() } catch { throw failure(error) }
    }
}

extension PartitionReader {
    /// The number of consecutive empty one-second polls after which the user is notified.
    private static let emptyPollsBeforeNotice = 5

    /// Reads a range of offsets for an interactive command. If no records arrive for a while, or some are deleted before
    /// they are read, it calls `onWait` with an explanation.
    func scan(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void = {},
        onWait: (String) -> Void = { printError("\($0)\n") },
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        var emptyPolls = 0
        try readSkippingDeleted(
            partition, from: from, end: end,
            progress: { () throws(TransportFailure) in
                try progress()
                emptyPolls += 1
                if emptyPolls == PartitionReader.emptyPollsBeforeNotice {
                    onWait("\(partition): waiting for the broker, or for an open transaction to end")
                }
            },
            onGap: { onWait("\(partition): skipping records that erasure or retention has just deleted") },
            body: { (record: RawRecord) throws(TransportFailure) in
                emptyPolls = 0
                try body(record)
            })
    }

    /// Returns the last record of a journal partition.
    func lastRecord(
        ofJournal journal: TopicPartition, progress: () throws(TransportFailure) -> Void = {},
        onWait: (String) -> Void = { _ in }
    ) throws(TransportFailure) -> JournalRecord? {
        let (first, end) = try range(of: journal)
        var last: JournalRecord?
        // The last offsets may belong to transaction markers and aborted records, so read back in growing steps.
        var (from, step) = (end, Int64(16))
        while last == nil && from > first {
            (from, step) = (max(first, end - step), step * 8)
            try scan(journal, from: from, end: end, progress: progress, onWait: onWait) { record in
                last = record.value.flatMap { JournalRecord($0) } ?? last
            }
        }
        return last
    }
}
