// What a dead letter must be: the copy of its record, with its place and the reason in headers.
import Worker

extension Expected.Letter {
    /// `written`, from the topic of dead letters, is this one: whole, or cut short if the topic may not take all of it.
    func isTold(by written: LogEntry, _ options: Options) -> Bool {
        let isNamed =
            written.errorHeader("reason") == reason && written.errorHeader("topic") == partition.topic
            && written.errorHeader("partition") == String(partition.partition)
            && written.errorHeader("offset") == String(offset)
            && written.errorHeader("timestamp") == String(entry.timestamp)
        if !isNamed { return false }
        if written.errorHeader("truncated") == "true" {
            return entry.value.map { $0.count > 500 } == true && options.messageBytes < 10_000
        }
        return LogEntry.isSame(written.key, entry.key) && LogEntry.isSame(written.value, entry.value)
            && written.headers.starts(with: entry.headers)
    }
}

extension LogEntry {
    /// What a dead letter says of itself.
    func errorHeader(_ name: String) -> String? {
        headers.first { $0.name == "__rfmd.errors.\(name)" }?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Its own headers, for people.
    var errorText: String {
        ["topic", "partition", "offset", "reason", "truncated"]
            .compactMap { name in errorHeader(name).map { "\(name) \($0)" } }.joined(separator: ", ")
    }

    fileprivate static func isSame(_ one: UnsafeRawBufferPointer?, _ other: UnsafeRawBufferPointer?) -> Bool {
        guard let one, let other else { return one == nil && other == nil }
        return one.elementsEqual(other)
    }
}
