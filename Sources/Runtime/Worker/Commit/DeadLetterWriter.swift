// Writes dead letters into a transaction, and truncates those that the broker rejects as too large.
import Codec
import Model

final class DeadLetterWriter {
    private let messageWriter: MessageWriter
    private let topic: String
    /// The size of each dead letter's original record, by message index. The size is 0 if the dead letter is already
    /// truncated.
    private var sizes: [Int: Int] = [:]
    /// The message indexes of the dead letters that are too large and are sent as placeholders.
    private var truncatedMessages: Set<Int> = []
    var count: Int { sizes.count }
    var truncated: Int { truncatedMessages.count }

    init(_ messageWriter: MessageWriter, topic: String) {
        self.messageWriter = messageWriter
        self.topic = topic
    }

    /// Starts a new batch, and forgets which dead letters were too large.
    func beginBatch() { truncatedMessages = [] }

    /// Starts an attempt to write the batch. Its dead letters have the same message indexes in every attempt.
    func beginAttempt() { sizes = [:] }

    func write(_ deadLetter: DeadLetter, partition: Int32) throws(TransportFailure) {
        let isTruncated = truncatedMessages.contains(messageWriter.nextMessageIndex)
        sizes[messageWriter.nextMessageIndex] = isTruncated ? 0 : deadLetter.recordBytes
        let topic = messageWriter.topicIndex(topic)
        if isTruncated {
            let headers = DeadLetterWriter.errorHeaders(deadLetter) + [DeadLetterWriter.truncatedHeader]
            try messageWriter.add(
                topic: topic, partition: partition, key: deadLetter.key.flatMap { $0.count > 65_536 ? nil : $0 },
                value: DeadLetterWriter.placeholder(deadLetter, deadLetter.value ?? []),
                headers: messageWriter.addHeaders(headers))
        } else {
            let headers = deadLetter.headers + DeadLetterWriter.errorHeaders(deadLetter)
            try messageWriter.add(
                topic: topic, partition: partition, key: deadLetter.key, value: deadLetter.value,
                headers: messageWriter.addHeaders(headers))
        }
    }

    private static let truncatedHeader = RecordHeader(
        name: "\(DeadLetter.headerPrefix)truncated", value: Array("true".utf8))

    /// Returns the JSON that replaces the value of an oversized record. The value is replaced even if the key or the
    /// headers made the record too large.
    private static func placeholder(_ deadLetter: DeadLetter, _ value: [UInt8]) -> [UInt8] {
        let source = deadLetter.source
        return Array(
            "{\"truncated\":true,\"topic\":\"\(source.topic)\",\"partition\":\(source.partition),\"offset\":\(deadLetter.offset),\"length\":\(value.count),\"xxh3_128\":\"\(Digest(of: value))\"}"
                .utf8)
    }

    /// Returns the error headers, which use Kafka Connect's names with the prefix `__rfmd.errors.`. They follow the
    /// record's own headers, so if a name occurs twice, the last one is rfmd's.
    private static func errorHeaders(_ deadLetter: DeadLetter) -> [RecordHeader] {
        let reason = deadLetter.rejection.reason.name
        let headers: [(String, String)] = [
            ("topic", deadLetter.source.topic), ("partition", String(deadLetter.source.partition)),
            ("offset", String(deadLetter.offset)),
            ("timestamp", deadLetter.timestamp.map { String($0) } ?? ""), ("connector.name", "rfmd"),
            ("task.id", String(deadLetter.source.partition)),
            ("stage", "VALUE_CONVERTER"), ("class.name", "rfmd"), ("exception.class.name", reason),
            ("exception.message", deadLetter.rejection.message), ("reason", reason),
        ]
        return headers.map { ("\(DeadLetter.headerPrefix)\($0.0)", $0.1) }
            .map { RecordHeader(name: $0.0, value: Array($0.1.utf8)) }
    }

    /// Marks the largest dead letters among the refused messages for truncation. Returns false if none of them can be
    /// truncated.
    ///
    /// The broker rejects a whole record batch and does not say which message was too large. This method therefore
    /// picks every dead letter that is at least half the size of the largest.
    func truncateLargest(_ refused: [Int]) -> Bool {
        let sizes = refused.map { self.sizes[$0] ?? 0 }
        guard let largest = sizes.max(), largest > 0 else { return false }
        truncatedMessages.formUnion(zip(refused, sizes).filter { $0.1 * 2 >= largest }.map(\.0))
        return true
    }
}
