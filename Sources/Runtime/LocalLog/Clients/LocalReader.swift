// Reads ranges of the embedded log. No transaction is ever open there, so both watermarks are the next offset.
import Worker

final class LocalReader: TopicReader {
    private let file: LogFile
    private let group: String

    init(_ file: LogFile, group: String) { (self.file, self.group) = (file, group) }

    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
        let stored = try file.catalog().partition(partition)
        return (stored.first, stored.next)
    }

    func highWatermarks(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        let catalog = try file.catalog()
        var ends: [TopicPartition: Int64] = [:]
        for partition in partitions { ends[partition] = try catalog.partition(partition).next }
        return ends
    }

    func lastStableOffsets(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try highWatermarks(of: partitions)
    }

    func openTransactions(in partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition] {
        _ = try highWatermarks(of: partitions)
        return []
    }

    func committed(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try file.read { try $0.committedOffsets(of: group, in: partitions) }
    }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let stored = try file.catalog().partition(partition)
        try file.forEachPage(of: stored, from: max(from, stored.first), to: min(end, stored.next)) {
            (records) throws(TransportFailure) in
            try progress()
            for record in records { try body(record) }
            return true
        }
    }

    /// Scans from the start, because only a restore asks.
    func offset(in partition: TopicPartition, at time: Int64) throws(TransportFailure) -> Int64? {
        let stored = try file.catalog().partition(partition)
        var offset: Int64?
        try file.forEachPage(of: stored, from: stored.first, to: stored.next) { records in
            offset = records.first { $0.timestamp ?? .min >= time }?.offset
            return offset == nil
        }
        return offset
    }

    func headers(of record: RawRecord) -> [RecordHeader] { Page.of(record).headers(of: record) }

    func close() {}
}

extension LogFile {
    /// Passes on the records in `from..<end`, a page at a time, until `wantsMore` returns false.
    func forEachPage(
        of partition: StoredPartition, from: Int64, to end: Int64,
        while wantsMore: ([RawRecord]) throws(TransportFailure) -> Bool
    ) throws(TransportFailure) {
        var next = from
        while next < end {
            let page = try Page(next..<end, of: partition, in: self)
            defer { withExtendedLifetime(page) {} }
            guard try wantsMore(page.records(in: next..<end, of: self)) else { return }
            next = page.end
        }
    }
}
