// Checks that a dead letter is a copy of the rejected record, with the record's origin and the reason in its headers.
import Worker

extension Expected.DeadLetter {
    /// Returns true if `written`, a record from the dead-letter topic, matches this dead letter. Truncation is accepted
    /// only if the original record might have exceeded the topic's size limit.
    func isMatched(by written: LogEntry, _ options: Options) -> Bool {
        let hasMatchingHeaders =
            written.errorHeader("reason") == reason && written.errorHeader("topic") == partition.topic
            && written.errorHeader("partition") == String(partition.partition)
            && written.errorHeader("offset") == String(offset)
            && written.errorHeader("timestamp") == String(entry.timestamp)
        if !hasMatchingHeaders { return false }
        if written.errorHeader("truncated") == "true" {
            return entry.value.map { $0.count > 500 } == true && options.messageBytes < 10_000
        }
        return LogEntry.isSame(written.key, entry.key) && LogEntry.isSame(written.value, entry.value)
            && written.headers.starts(with: entry.headers)
    }
}

extension LogEntry {
    /// Returns the value of one of the error headers that rfmd adds to a dead letter.
    func errorHeader(_ name: String) -> String? {
        headers.first { $0.name == "__rfmd.errors.\(name)" }?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    /// The error headers as a string for violation messages.
    var errorSummary: String {
        ["topic", "partition", "offset", "reason", "truncated"]
            .compactMap { name in errorHeader(name).map { "\(name) \($0)" } }.joined(separator: ", ")
    }

    fileprivate static func isSame(_ lhs: UnsafeRawBufferPointer?, _ rhs: UnsafeRawBufferPointer?) -> Bool {
        guard let lhs, let rhs else { return lhs == nil && rhs == nil }
        return lhs.elementsEqual(rhs)
    }
}
