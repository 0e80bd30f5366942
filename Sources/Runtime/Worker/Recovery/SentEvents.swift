// Until when events were sent, as their topics tell: for a rebuild that has no journal to ask.
import Model

enum SentEvents {
    /// How many of the newest offsets of a partition are looked at: events come nearly in the order of their instants.
    private static let offsets: Int64 = 10_000
    private static let mark = Array("\"decided_at\":\"".utf8)
    /// `2026-11-23T10:00:00.123Z`
    private static let instantLength = 24

    /// The latest `decided_at` among the newest events of these partitions, ms; nil if there is none.
    static func latest(
        in partitions: [TopicPartition], _ reader: any LogReader, progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> Int64? {
        var latest: Int64?
        for partition in partitions {
            let (first, end) = try reader.range(of: partition)
            try reader.read(partition, from: max(first, end - offsets), end: end, progress: progress) {
                (raw: RawRecord) throws(TransportFailure) in
                guard let decided = raw.value.flatMap(decidedAt) else { return }
                latest = max(latest ?? decided, decided)
            }
        }
        return latest
    }

    /// It stands near the end. Quotes inside of texts are escaped, so the mark stands nowhere else.
    private static func decidedAt(_ event: UnsafeRawBufferPointer) -> Int64? {
        var start = event.endIndex - mark.count - instantLength
        while start >= event.startIndex {
            if event[start] == mark[0] && event[start..<start + mark.count].elementsEqual(mark) {
                let place = start + mark.count
                return CivilTime.parse(UnsafeRawBufferPointer(rebasing: event[place..<place + instantLength]))
            }
            start -= 1
        }
        return nil
    }
}
