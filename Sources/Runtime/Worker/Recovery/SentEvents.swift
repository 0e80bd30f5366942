// Reads the output topics to find the time up to which events have already been sent. The journal topic normally
// records that time. If the journal is lost, `rfmd run --rebuild` uses this instead to avoid resending events.
import Model

enum SentEvents {
    /// The number of offsets to scan at the end of each partition. The tail is enough, because events are written
    /// almost in order of decision time.
    private static let tailLength: Int64 = 10_000
    private static let fieldPrefix = Array("\"decided_at\":\"".utf8)
    /// The length of a timestamp such as `2026-11-23T10:00:00.123Z`.
    private static let timestampLength = 24

    /// Returns the latest `decided_at` among the newest events in these partitions, in ms, or nil if there is none.
    static func latest(
        in partitions: [TopicPartition], _ reader: any LogReader, progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> Int64? {
        var latest: Int64?
        for partition in partitions {
            let (first, end) = try reader.range(of: partition)
            try reader.read(partition, from: max(first, end - tailLength), end: end, progress: progress) {
                (raw: RawRecord) throws(TransportFailure) in
                guard let decided = raw.value.flatMap(decidedAt) else { return }
                latest = max(latest ?? decided, decided)
            }
        }
        return latest
    }

    /// Extracts `decided_at` from an event. The field is near the end, so the search runs backwards. Quotes inside JSON
    /// strings are escaped, so the prefix cannot match anywhere else.
    private static func decidedAt(_ event: UnsafeRawBufferPointer) -> Int64? {
        var start = event.endIndex - fieldPrefix.count - timestampLength
        while start >= event.startIndex {
            if event[start] == fieldPrefix[0] && event[start..<start + fieldPrefix.count].elementsEqual(fieldPrefix) {
                let valueStart = start + fieldPrefix.count
                return CivilTime.parse(
                    UnsafeRawBufferPointer(rebasing: event[valueStart..<valueStart + timestampLength]))
            }
            start -= 1
        }
        return nil
    }
}
