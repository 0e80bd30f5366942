// Connects a command to the brokers, and words their delays and failures for the user.
import Codec
import Model
import Worker

extension Brokers {
    package func failure(_ failure: TransportFailure) -> TextFailure {
        guard case .retriable(let text) = failure else { return TextFailure(text: failure.text) }
        return TextFailure(text: terms.clusterDetail("no response from the brokers at \(address): ") + text)
    }

    /// Makes a request, and words its failure for the user.
    package func ask<Result>(_ request: @autoclosure () throws(TransportFailure) -> Result) throws(TextFailure)
        -> Result
    {
        do { return try request() } catch { throw failure(error) }
    }
}

extension TopicReader {
    /// The number of consecutive empty one-second polls after which the user is notified.
    private static var emptyPollsBeforeNotice: Int { 5 }

    /// Reads a range of offsets for an interactive command. If no records arrive for a while, or some are deleted before
    /// they are read, it calls `onWait` with an explanation.
    package func scan(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void = {},
        onWait: (String) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        var emptyPolls = 0
        try readSkippingDeleted(
            partition, from: from, end: end,
            progress: { () throws(TransportFailure) in
                try progress()
                emptyPolls += 1
                if emptyPolls == Self.emptyPollsBeforeNotice {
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
    package func lastRecord(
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
