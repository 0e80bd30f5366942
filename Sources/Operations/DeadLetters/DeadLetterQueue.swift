// Reads the dead-letter topic, which holds dead letters and the markers that replays, dismissals and recounts write. A
// replay resends a dead letter to its input. A recount (`rfmd recount`) deletes all state, so that the inputs are read
// again.
import Codec
import Offline
import Worker

/// Identifies a dead letter by its PARTITION:OFFSET in the dead-letter topic.
package struct DeadLetterID: Hashable, CustomStringConvertible {
    package var partition: Int32
    var offset: Int64

    package init(partition: Int32, offset: Int64) {
        self.partition = partition
        self.offset = offset
    }

    package init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let partition = Int32(parts[0]), let offset = Int64(parts[1]), partition >= 0,
            offset >= 0
        else { return nil }
        self.init(partition: partition, offset: offset)
    }

    package var description: String { "\(partition):\(offset)" }
}

extension CopiedRecord {
    /// Returns the value of the last header with this name, because rfmd appends its headers after those of the
    /// original record.
    func header(_ name: String, from start: Int = 0) -> String? {
        headers[start...].last { $0.name == name }?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the value of a header that rfmd added to this dead letter.
    ///
    /// If the rejected record itself came from a dead-letter topic, it already has headers with the same names, and
    /// those come first. rfmd's own headers start with `topic`, so the search starts at the last such header.
    func errorHeader(_ name: String) -> String? {
        let start = headers.lastIndex { $0.name == DeadLetter.headerPrefix + "topic" } ?? 0
        return header(DeadLetter.headerPrefix + name, from: start)
    }
}

package struct StoredDeadLetter {
    package var id: DeadLetterID
    package var record: CopiedRecord
    /// The partition and offset of the rejected record.
    package var source: TopicPartition
    package var offset: Int64
    /// Whether the record has been resent to its input.
    package var isReplayed: Bool
    /// Whether an operator has given the record up, so that a replay skips it.
    package var isDismissed = false
    /// Why the dead letter is obsolete, if rfmd has since read its record again. Always nil for a replayed dead letter.
    package var supersededBy: Supersession.Cause?

    /// Returns nil if the record is not one of rfmd's dead letters.
    package init?(_ record: CopiedRecord, at id: DeadLetterID, isReplayed: Bool) {
        guard record.errorHeader("reason") != nil, let topic = record.errorHeader("topic"),
            let partition = record.errorHeader("partition").flatMap({ Int32($0) }),
            let offset = record.errorHeader("offset").flatMap({ Int64($0) }), (0..<Int64.max).contains(offset)
        else { return nil }
        self.record = record
        self.id = id
        self.isReplayed = isReplayed
        source = TopicPartition(topic: topic, partition: partition)
        self.offset = offset
    }

    package var reason: String { record.errorHeader("reason") ?? "" }
    package var message: String { record.errorHeader("exception.message") ?? "" }
    /// The timestamp of the rejected record, or nil if it had none.
    package var timestamp: Int64? { record.errorHeader("timestamp").flatMap { Int64($0) } }
    /// Whether the original value was replaced by a short note.
    package var isTruncated: Bool { record.errorHeader("truncated") == "true" }
    /// The headers of the rejected record, without those that rfmd added.
    package var originalHeaders: [RecordHeader] { StoredDeadLetter.originalHeaders(record.headers) }

    static func originalHeaders(_ headers: [RecordHeader]) -> [RecordHeader] {
        headers.filter { !$0.name.hasPrefix(DeadLetter.headerPrefix) }
    }
}

/// The contents of the dead-letter topic at the time it was opened. Reads block until any transactions that were open
/// then have finished.
package final class DeadLetterQueue {
    /// The header that identifies a replay marker. Its value is the offset of the replayed dead letter, which is in the
    /// same partition.
    static let replayedHeader = DeadLetter.headerPrefix + "replayed"
    /// The same for the marker of a dismissal.
    private static let dismissedHeader = DeadLetter.headerPrefix + "dismissed"

    package let topic: String
    private let reader: any TopicReader
    /// A second reader, for looking up individual records while `reader` is scanning dead letters.
    private let lookupReader: any TopicReader
    /// The end offset of each partition.
    private var endOffsets: [Int64] = []
    private(set) var replayed: Set<DeadLetterID> = []
    private var dismissed: Set<DeadLetterID> = []
    private var supersession: Supersession
    private let onWait: (String) -> Void

    /// Opens the topic and loads its markers. `topics` has the partition count of every visible topic. `onWait` is
    /// called with a message when a read is slow.
    package init(
        _ client: any Brokers, _ outputs: OutputTopics, topics: [String: Int32], onWait: @escaping (String) -> Void
    )
        throws(TransportFailure)
    {
        topic = outputs.deadLetters
        self.onWait = onWait
        reader = try client.reader()
        lookupReader = try client.reader()
        supersession = Supersession(intakeOutput: outputs.events, requests: outputs.requests)
        let partitions = topics[outputs.deadLetters] ?? 0
        endOffsets = try topics.partitions(of: topic).map(reader.range).map(\.end)
        for partition in 0..<partitions {
            try read(partition) { record throws(TransportFailure) in
                self.supersession.add(record, at: DeadLetterID(partition: partition, offset: record.offset))
                guard record.errorHeader("reason") == nil else { return }
                func marked(by header: String) -> DeadLetterID? {
                    record.header(header).flatMap { Int64($0) }.map { DeadLetterID(partition: partition, offset: $0) }
                }
                if let id = marked(by: DeadLetterQueue.replayedHeader) { self.replayed.insert(id) }
                if let id = marked(by: DeadLetterQueue.dismissedHeader) { self.dismissed.insert(id) }
            }
        }
        do throws(TransportFailure) {
            for journal in topics.partitions(of: outputs.journal) { try loadRebuiltOffsets(journal) }
        } catch {
            guard case .denied(let text) = error else { throw error }
            onWait("cannot tell whether the state was rebuilt, because the journal cannot be read: \(text)")
        }
    }

    /// Loads the input offsets that `rfmd run --rebuild` has read again. They are stored in the journal partition's
    /// last record. The journal is the topic that records each committed batch.
    private func loadRebuiltOffsets(_ journal: TopicPartition) throws(TransportFailure) {
        let last = try reader.lastRecord(ofJournal: journal, onWait: onWait)
        // The genesis describes where the partition's current state began. Every journal record repeats it.
        guard let genesis = last?.genesis else { return }
        for (input, end) in genesis.rebuiltOffsets {
            guard let start = genesis.startOffsets[input], start < end else { continue }
            supersession.rebuilt[TopicPartition(topic: input, partition: journal.partition)] = start..<end
        }
    }

    private func deadLetter(_ record: CopiedRecord, at id: DeadLetterID) -> StoredDeadLetter? {
        guard var deadLetter = StoredDeadLetter(record, at: id, isReplayed: replayed.contains(id)) else { return nil }
        if !deadLetter.isReplayed { deadLetter.supersededBy = supersession.cause(for: deadLetter, replayed: replayed) }
        deadLetter.isDismissed = !deadLetter.isReplayed && dismissed.contains(id)
        return deadLetter
    }

    /// Marks dead letters as dismissed, and returns once the markers are stored. A repeated marker does no harm.
    package func dismiss(_ ids: [DeadLetterID], with producer: any PlainSink) throws(TransportFailure) {
        for id in ids {
            let marker = RecordHeader(DeadLetterQueue.dismissedHeader, String(id.offset))
            try [UInt8]().withUnsafeBufferPointer { empty throws(TransportFailure) in
                try producer.send(
                    to: TopicPartition(topic: topic, partition: id.partition), key: nil, value: .init(empty),
                    headers: [marker], timestamp: nil)
            }
        }
        try producer.flush()
    }

    package func close() {
        reader.close()
        lookupReader.close()
    }

    /// Calls `body` with each dead letter, partition by partition, until it returns false.
    package func forEachDeadLetter(_ body: (StoredDeadLetter) throws(TransportFailure) -> Bool) throws(TransportFailure)
    {
        var shouldContinue = true
        for partition in endOffsets.indices.map(Int32.init) where shouldContinue {
            try read(partition) { record throws(TransportFailure) in
                let id = DeadLetterID(partition: partition, offset: record.offset)
                guard shouldContinue, let deadLetter = self.deadLetter(record, at: id) else { return }
                shouldContinue = try body(deadLetter)
            }
        }
    }

    /// Returns the dead letter with this id, or nil if there is none.
    package func deadLetter(at id: DeadLetterID) throws(TransportFailure) -> StoredDeadLetter? {
        guard Int(id.partition) < endOffsets.count, id.offset < endOffsets[Int(id.partition)] else { return nil }
        let partition = TopicPartition(topic: topic, partition: id.partition)
        guard let record = try record(of: partition, at: id.offset) else { return nil }
        return deadLetter(record, at: id)
    }

    /// Returns the record at the given offset, in any topic, or nil if it has been deleted.
    func record(of partition: TopicPartition, at offset: Int64) throws(TransportFailure) -> CopiedRecord? {
        var found: CopiedRecord?
        try read(lookupReader, partition, from: offset, end: offset + 1) { if $0.offset == offset { found = $0 } }
        return found
    }

    private func read(
        _ partition: Int32, _ body: (CopiedRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        try read(
            reader, TopicPartition(topic: topic, partition: partition), from: 0, end: endOffsets[Int(partition)],
            body)
    }

    private func read(
        _ reader: any TopicReader, _ partition: TopicPartition, from: Int64, end: Int64,
        _ body: (CopiedRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        try reader.scan(
            partition, from: from, end: end, onWait: onWait,
            body: { (raw: RawRecord) throws(TransportFailure) in
                try body(CopiedRecord(raw, headers: reader.headers(of: raw)))
            })
    }
}
