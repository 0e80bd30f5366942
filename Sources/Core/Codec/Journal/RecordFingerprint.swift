// Identifies an input record. Kafka's clients do not show when a topic is deleted and recreated, but a partition that
// still has this record at this offset is the one that was read.
import Model

package struct RecordFingerprint: Equatable, Sendable {
    package var offset: Int64
    /// The Kafka timestamp in ms, or nil if the record has none.
    package var timestamp: Int64?
    /// The digest of the key and the value.
    package var digest: Digest

    package init(offset: Int64, timestamp: Int64?, digest: Digest) {
        (self.offset, self.timestamp, self.digest) = (offset, timestamp, digest)
    }

    package init(offset: Int64, timestamp: Int64?, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) {
        let empty = UnsafeRawBufferPointer(start: nil, count: 0)
        let digest = Digest(of: value ?? empty, seed: Digest(of: key ?? empty).low)
        self.init(offset: offset, timestamp: timestamp, digest: digest)
    }

    /// Returns the fields as text, separated by spaces. A missing timestamp is written as `-`.
    package var text: String { "\(offset) \(timestamp.map { String($0) } ?? "-") \(digest)" }

    package init?(text: String) {
        let fields = text.split(separator: " ")
        guard fields.count == 3, let offset = Int64(fields[0]), let digest = Digest(hex: fields[2]) else { return nil }
        self.init(offset: offset, timestamp: Int64(fields[1]), digest: digest)
    }
}
