// Resends each dead letter to its input topic exactly once.
//
// One transaction writes the record to its input and a replay marker to the dead-letter topic. A replay first fences
// the previous one, and only then reads the markers. As a result, no dead letter is sent twice, even if a replay is
// killed or two replays run concurrently (docs/development/decisions/0014).
import Codec
import Intake
import Model
import Threads
import Worker

package final class DeadLetterReplay {
    package enum Skipped: String, CaseIterable {
        case replayedBefore = "already replayed"
        case dismissed = "dismissed; use --force to replay it all the same"
        case recounted = "superseded: a recount has read its record again"
        case rebuilt = "superseded: a rebuild has read its record again; use --force if the rebuild rejected it too"
        case otherDeadLetter = "superseded: another dead letter for the same record is newer or has been replayed"
        case notAnInput = "its topic is no longer a configured input"
        case noSuchPartition = "its partition no longer exists in the input"
        case gone = "it was truncated, and the original record is no longer in the input"
        case controlRecord = "it is a control record, which only the intake may write"
        case erased = "it refers to an erased customer; use --force if it belongs to someone else"
        case tooLarge = "it is too large for the input topic"
    }

    /// The maximum number of dead letters per transaction. `maxBytes` limits their total size.
    private static let maxDeadLetters = 1_000
    private static let maxBytes = 8 << 20

    private let producer: (any TransactionSink)?
    private let queue: DeadLetterQueue
    /// The partition count of each input topic.
    private let inputs: [String: Int32]
    /// The inputs that the intake (the mapping and repartition stage) reads.
    private let sources: [String]
    /// The intake's output topic, and the topic that its dead letters are resent to. The two differ if `identity` or
    /// `erasure` is configured.
    private let events: (topic: String, replacement: String)
    private let erased: ErasedDeadLetters
    private let isForced: Bool
    private var pending: [(deadLetter: StoredDeadLetter, record: CopiedRecord)] = []
    private var pendingBytes = 0
    /// The number of dead letters that have been resent, or that a dry run would resend.
    package private(set) var replayed = 0
    /// The number of dead letters skipped for each reason.
    package private(set) var skipped: [Skipped: Int] = [:]
    private let onSkip: (StoredDeadLetter, Skipped) -> Void

    /// `queue` must be opened after `producer` is initialised, so that it sees every marker that an earlier replay
    /// committed. Without a producer this is a dry run, which counts dead letters as if they were sent.
    package init(
        _ producer: (any TransactionSink)?, _ queue: DeadLetterQueue, inputs: [String: Int32], sources: [String],
        events: (topic: String, replacement: String), erased: ErasedDeadLetters, isForced: Bool,
        onSkip: @escaping (StoredDeadLetter, Skipped) -> Void
    ) {
        self.producer = producer
        self.queue = queue
        self.inputs = inputs
        self.sources = sources
        self.events = events
        self.erased = erased
        self.isForced = isForced
        self.onSkip = onSkip
    }

    /// Creates this group's replay producer. Doing so fences any earlier replay so that it can no longer commit.
    package static func makeProducer(_ client: any Brokers, name: String = "dlq") throws(TransportFailure)
        -> any TransactionSink
    {
        let producer = try client.transactionalProducer(name: name, messageBytes: DeadLetterReplay.messageBytes)
        var until = TrustedClock.monotonic() + DeadLetterReplay.timeoutMilliseconds
        do throws(TransportFailure) { try producer.initialize { TrustedClock.monotonic() > until } } catch {
            producer.close()
            throw error
        }
        // The producer retains the closure, so disable the timeout now. It should apply only to initialisation.
        until = .max
        return producer
    }

    /// Use the highest client limit, so that the topic's own limit decides whether a record is too large.
    private static let messageBytes = OutputMessage.maxBytes
    /// How long to wait for the brokers, in milliseconds.
    private static let timeoutMilliseconds: Int64 = 30_000

    private enum Plan {
        case send(CopiedRecord)
        case skip(Skipped)
    }

    /// Returns the partition to resend a dead letter to. If `identity` or `erasure` is configured, a record from the
    /// intake's events topic must go through the intake again, because its customer may have been merged or erased in
    /// the meantime.
    private func destination(of deadLetter: StoredDeadLetter) -> TopicPartition {
        guard deadLetter.source.topic == events.topic, events.replacement != events.topic else {
            return deadLetter.source
        }
        return TopicPartition(topic: events.replacement, partition: 0)
    }

    private func plan(_ deadLetter: StoredDeadLetter) throws(TransportFailure) -> Plan {
        if deadLetter.isReplayed { return .skip(.replayedBefore) }
        if deadLetter.isDismissed && !isForced { return .skip(.dismissed) }
        if let cause = deadLetter.supersededBy, !isForced {
            switch cause {
            case .recount: return .skip(.recounted)
            case .rebuild: return .skip(.rebuilt)
            case .otherDeadLetter: return .skip(.otherDeadLetter)
            }
        }
        if !isForced && erased.contains(deadLetter) { return .skip(.erased) }
        let target = destination(of: deadLetter)
        guard let partitions = inputs[target.topic] else { return .skip(.notAnInput) }
        guard (0..<partitions).contains(target.partition) else { return .skip(.noSuchPartition) }
        var record = deadLetter.record
        if deadLetter.isTruncated {
            let note = String(decoding: deadLetter.record.value ?? [], as: UTF8.self)
            guard let original = try queue.record(of: deadLetter.source, at: deadLetter.offset),
                let value = original.value,
                note.contains("\(Digest(of: value))")
            else { return .skip(.gone) }
            record = original
        } else {
            record.timestamp = deadLetter.timestamp
        }
        if deadLetter.source.topic == events.topic, (record.value ?? []).withUnsafeBytes({ ControlRecord($0) != nil }) {
            return .skip(.controlRecord)
        }
        record.headers = StoredDeadLetter.originalHeaders(record.headers).filter {
            $0.name != SourceRecord.replayHeader
        }
        let location = "\(queue.topic)[\(deadLetter.id.partition)]@\(deadLetter.id.offset)"
        record.headers.append(RecordHeader(name: SourceRecord.replayHeader, value: Array(location.utf8)))
        // The header is already present if the record has been replayed before.
        let originalOffset = SourceRecord.originalOffsetHeader
        if sources.contains(deadLetter.source.topic) && record.header(originalOffset) == nil {
            record.headers.append(RecordHeader(name: originalOffset, value: Array(String(deadLetter.offset).utf8)))
        }
        return .send(record)
    }

    package func add(_ deadLetter: StoredDeadLetter) throws(TransportFailure) {
        switch try plan(deadLetter) {
        case .skip(let reason): skip(deadLetter, reason)
        case .send(let record):
            pending.append((deadLetter, record))
            pendingBytes += (record.key?.count ?? 0) + (record.value?.count ?? 0)
            if pending.count >= DeadLetterReplay.maxDeadLetters || pendingBytes >= DeadLetterReplay.maxBytes {
                try flush()
            }
        }
    }

    private func skip(_ deadLetter: StoredDeadLetter, _ reason: Skipped) {
        skipped[reason, default: 0] += 1
        onSkip(deadLetter, reason)
    }

    /// Sends the pending dead letters.
    package func flush() throws(TransportFailure) {
        let deadLetters = pending
        (pending, pendingBytes) = ([], 0)
        if deadLetters.isEmpty { return }
        guard let producer else {
            replayed += deadLetters.count
            return
        }
        if try commitWithRetries(deadLetters, producer) {
            replayed += deadLetters.count
            return
        }
        // One oversized record makes the broker reject a whole batch. Retry one by one, so that only that record is
        // skipped.
        for entry in deadLetters {
            if try commitWithRetries([entry], producer) { replayed += 1 } else { skip(entry.deadLetter, .tooLarge) }
        }
        try producer.abortAbandonedTransaction()
    }

    /// Commits the dead letters in one transaction, retrying if needed. Returns false if a broker rejects one as too
    /// large.
    private func commitWithRetries(
        _ deadLetters: [(deadLetter: StoredDeadLetter, record: CopiedRecord)], _ producer: any TransactionSink
    ) throws(TransportFailure) -> Bool {
        var records: [(TopicPartition, CopiedRecord)] = []
        for (deadLetter, record) in deadLetters {
            let id = deadLetter.id
            let marker = RecordHeader(name: DeadLetterQueue.replayedHeader, value: Array(String(id.offset).utf8))
            records.append((destination(of: deadLetter), record))
            records.append(
                (TopicPartition(topic: queue.topic, partition: id.partition), CopiedRecord(headers: [marker])))
        }
        return if case .committed = try producer.commit(records: records) { true } else { false }
    }
}
