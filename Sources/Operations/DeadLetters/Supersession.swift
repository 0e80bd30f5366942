// Decides which dead letters are superseded. A dead letter is superseded if rfmd has read its record again since
// rejecting it. Replaying such a dead letter could count its record twice (docs/development/decisions/0014). Records
// are read again after `rfmd recount`, which deletes all state, and by `rfmd run --rebuild`, which rebuilds state that
// cannot be recovered.
import Worker

/// The record that `rfmd recount` writes to each partition of the dead-letter topic, after the existing dead letters.
package struct RecountMarker {
    static let headerName = DeadLetter.headerPrefix + "recounted"

    /// The log start offset of each input partition that had already lost its oldest records. The recount cannot read
    /// the deleted records again.
    package var firstOffsets: [TopicPartition: Int64] = [:]

    /// A restore keeps what earlier recounts have counted, so their markers still apply.
    package var isRestore = false

    package init(firstOffsets: [TopicPartition: Int64] = [:], isRestore: Bool = false) {
        self.firstOffsets = firstOffsets
        self.isRestore = isRestore
    }

    private static let restoreHeader = RecordHeader(name: DeadLetter.headerPrefix + "restored", value: nil)

    package var headers: [RecordHeader] { isRestore ? [Self.restoreHeader, header] : [header] }

    /// The marker's last header. Its value lists each entry of `firstOffsets` as `TOPIC:PARTITION:OFFSET`.
    var header: RecordHeader {
        let entries = firstOffsets.map { "\($0.key.topic):\($0.key.partition):\($0.value)" }.sorted()
        return RecordHeader(name: RecountMarker.headerName, value: Array(entries.joined(separator: " ").utf8))
    }
}

extension RecountMarker {
    /// Returns nil if the record is not a recount marker.
    init?(_ record: CopiedRecord) {
        guard let header = record.headers.last, header.name == RecountMarker.headerName else { return nil }
        self.init(isRestore: record.headers.contains(Self.restoreHeader))
        for entry in String(decoding: header.value ?? [], as: UTF8.self).split(separator: " ") {
            let parts = entry.split(separator: ":")
            guard parts.count == 3, let partition = Int32(parts[1]), let offset = Int64(parts[2]) else { return nil }
            firstOffsets[TopicPartition(topic: String(parts[0]), partition: partition)] = offset
        }
    }
}

/// What the dead-letter topic and the journal reveal about records that were read more than once.
package struct Supersession {
    package enum Cause {
        /// A recount read the record again, and either accepted it or wrote a new dead letter.
        case recount
        /// A rebuild read the record again. A rebuild writes no new dead letters, so the record may still be missing.
        case rebuild
        /// The same record has another dead letter, which was replayed or is newer.
        case otherDeadLetter
    }

    /// Identifies a rejected record. The timestamp distinguishes records that have the same offset because the topic
    /// was recreated.
    private struct Original: Hashable {
        var source: TopicPartition
        var offset: Int64
        var timestamp: Int64?
        /// The offset of the last recount marker before the dead letter. Set only for records from topics that a
        /// recount deletes, because offsets in those topics are reused.
        var recount: Int64?
    }

    private let recreatedTopics: [String?]
    /// The offsets that `--rebuild` read again.
    var rebuilt: [TopicPartition: Range<Int64>] = [:]
    /// The recount markers in each partition of the dead-letter topic, oldest first.
    private var recounts: [Int32: [(offset: Int64, marker: RecountMarker)]] = [:]
    private var deadLetters: [Original: [DeadLetterID]] = [:]

    init(intakeOutput: String, requests: String? = nil) { recreatedTopics = [intakeOutput, requests] }

    /// Indexes a record of the dead-letter topic. Call it for all records of each partition, in order.
    mutating func add(_ record: CopiedRecord, at id: DeadLetterID) {
        if let deadLetter = StoredDeadLetter(record, at: id, isReplayed: false) {
            let original = original(of: deadLetter)
            deadLetters[original, default: []].append(id)
        } else if let marker = RecountMarker(record) {
            recounts[id.partition, default: []].append((id.offset, marker))
        }
    }

    private func original(of deadLetter: StoredDeadLetter) -> Original {
        let recount = recounts[deadLetter.id.partition]?.last { $0.offset < deadLetter.id.offset }
        return Original(
            source: deadLetter.source, offset: deadLetter.offset, timestamp: deadLetter.timestamp,
            recount: recreatedTopics.contains(deadLetter.source.topic) ? recount?.offset : nil)
    }

    /// Returns why a dead letter is superseded, or nil if replaying it is the only way to count its record.
    func cause(for deadLetter: StoredDeadLetter, replayed: Set<DeadLetterID>) -> Cause? {
        for (offset, marker) in recounts[deadLetter.id.partition, default: []].reversed()
        where deadLetter.id.offset < offset {
            if deadLetter.offset >= marker.firstOffsets[deadLetter.source] ?? 0 { return .recount }
            if !marker.isRestore { break }
        }
        let all = deadLetters[original(of: deadLetter)] ?? [deadLetter.id]
        if all.last != deadLetter.id || all.dropLast().contains(where: replayed.contains) { return .otherDeadLetter }
        return rebuilt[deadLetter.source]?.contains(deadLetter.offset) == true ? .rebuild : nil
    }
}
