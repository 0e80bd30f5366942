// Dead letters as messages of a transaction, cut short if a broker refuses them for their size.
import Codec
import Model

final class DeadLetterWriter {
    private let run: RunWriter
    private let topic: String
    /// Lengths of the letters' values by the number of their message.
    private var sizes: [Int: Int] = [:]
    /// Numbers of the letters that go as notes, their values being too large.
    private var shortened: Set<Int> = []
    var count: Int { sizes.count }
    var truncated: Int { shortened.count }

    init(_ run: RunWriter, topic: String) {
        self.run = run
        self.topic = topic
    }

    /// Other letters are to be written: none is known to be too large.
    func forget() { shortened = [] }

    /// The same letters are written once more, under the same numbers.
    func begin() { sizes = [:] }

    func write(_ letter: DeadLetter, partition: Int32) throws(TransportFailure) {
        let isShortened = shortened.contains(run.number)
        sizes[run.number] = isShortened ? 0 : letter.recordBytes
        let topic = run.topicNumber(topic)
        if isShortened {
            let headers = DeadLetterWriter.errorHeaders(letter) + [DeadLetterWriter.truncatedHeader]
            try run.add(
                topic: topic, partition: partition, key: letter.key.flatMap { $0.count > 65_536 ? nil : $0 },
                value: DeadLetterWriter.note(letter, letter.value ?? []), headers: run.headersNumber(headers))
        } else {
            let headers = letter.headers + DeadLetterWriter.errorHeaders(letter)
            try run.add(
                topic: topic, partition: partition, key: letter.key, value: letter.value,
                headers: run.headersNumber(headers))
        }
    }

    private static let truncatedHeader = RecordHeader(
        name: "\(DeadLetter.headerPrefix)truncated", value: Array("true".utf8))

    /// What stands in place of the value of a record that is too large, be it for its key or its headers.
    private static func note(_ letter: DeadLetter, _ value: [UInt8]) -> [UInt8] {
        let source = letter.source
        return Array(
            "{\"truncated\":true,\"topic\":\"\(source.topic)\",\"partition\":\(source.partition),\"offset\":\(letter.offset),\"length\":\(value.count),\"xxh3_128\":\"\(Digest(of: value))\"}"
                .utf8)
    }

    /// Kafka Connect's names under `__rfmd.errors.`, behind the record's own headers: of two with one name the last is rfmd's.
    private static func errorHeaders(_ letter: DeadLetter) -> [RecordHeader] {
        let reason = letter.rejection.reason.name
        let headers: [(String, String)] = [
            ("topic", letter.source.topic), ("partition", String(letter.source.partition)),
            ("offset", String(letter.offset)),
            ("timestamp", letter.timestamp.map { String($0) } ?? ""), ("connector.name", "rfmd"),
            ("task.id", String(letter.source.partition)),
            ("stage", "VALUE_CONVERTER"), ("class.name", "rfmd"), ("exception.class.name", reason),
            ("exception.message", letter.rejection.message), ("reason", reason),
        ]
        return headers.map { ("\(DeadLetter.headerPrefix)\($0.0)", $0.1) }
            .map { RecordHeader(name: $0.0, value: Array($0.1.utf8)) }
    }

    /// Notes which of the refused messages are to be shortened; false if none can be.
    ///
    /// The broker refuses whole batches of messages. Which of them was too large is not told, so the largest letters go first: those that
    /// have at least half the size of the largest.
    func shorten(_ refused: [Int]) -> Bool {
        let sizes = refused.map { self.sizes[$0] ?? 0 }
        guard let largest = sizes.max(), largest > 0 else { return false }
        shortened.formUnion(zip(refused, sizes).filter { $0.1 * 2 >= largest }.map(\.0))
        return true
    }
}
