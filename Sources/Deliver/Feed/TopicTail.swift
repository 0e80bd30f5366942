// Follows partitions without a consumer group, for a feed that stores its offsets together with its rows. Each feed
// chooses its own start offsets, because lost records mean something different to each (decision 0060).
import Threads
import Worker

package struct FeedPorts: Sendable {
    package typealias Ranges = [TopicPartition: (first: Int64, end: Int64)]

    /// Creates a consumer for this many partitions.
    let source: @Sendable (Int) throws -> any RecordSource
    /// Returns the log start offset and the end offset of every partition of the given topics.
    package let ranges: @Sendable ([String]) throws -> Ranges

    package init(
        source: @escaping @Sendable (Int) throws -> any RecordSource,
        ranges: @escaping @Sendable ([String]) throws -> Ranges
    ) { (self.source, self.ranges) = (source, ranges) }
}

/// Only one thread may use a tail. After an error, the feed must replace it and resume from its stored offsets.
package final class TopicTail {
    package typealias Offsets = [TopicPartition: Int64]

    private let source: any RecordSource
    private let partitions: [TopicPartition]
    /// The next offset to read in each partition.
    package private(set) var offsets: Offsets
    /// Rotates which partition is read first, so that a limit starves none of them.
    private var round = 0

    private static let recordsPerPartition = 5_000
    /// The interval between the writes of `copy`, in ms.
    private static let writeInterval: Int64 = 1_000

    package init(_ ports: FeedPorts, from offsets: Offsets) throws {
        self.offsets = offsets
        partitions = offsets.keys.sorted { ($0.topic, $0.partition) < ($1.topic, $1.partition) }
        source = try ports.source(offsets.count)
        try source.assign(offsets)
    }

    deinit { source.close() }

    /// Begins a round of reads. Throws if the consumer has failed.
    package func poll() throws {
        round += 1
        while let event = source.poll(timeout: 0) { if case .failed(let failure) = event { throw failure } }
    }

    /// Calls `body` for at most `limit` records that have arrived, and returns the offsets that have moved. A record is
    /// valid only during its call.
    package func read(
        limit: Int = .max, where isWanted: (TopicPartition) -> Bool = { _ in true },
        body: (RawRecord, TopicPartition) throws -> Void
    ) throws -> Offsets {
        let wanted = partitions.filter(isWanted)
        let first = round % max(1, wanted.count)
        var (room, moved) = (limit, Offsets())
        for partition in wanted[first...] + wanted[..<first] where room > 0 {
            var records: [RawRecord] = []
            defer { source.release(records[...]) }
            let end = try source.take(partition, limit: min(room, TopicTail.recordsPerPartition), into: &records)
            room -= records.count
            for record in records { try body(record, partition) }
            if let offset = end ?? records.last.map({ $0.offset + 1 }), offset != offsets[partition] {
                (offsets[partition], moved[partition]) = (offset, offset)
            }
        }
        return moved
    }

    package func headers(of record: RawRecord) -> [RecordHeader] { source.headers(of: record) }

    /// Waits a short while for records.
    package func wait() { source.idle(timeout: 200) }

    package func endOffset(of partition: TopicPartition) -> Int64? { source.endOffset(of: partition)?.offset }

    /// Returns a time in ms before which every committed record has been read, or nil while the partition lags.
    package func caughtUpAt(_ partition: TopicPartition) -> Int64? {
        source.endOffset(of: partition).flatMap { $0.offset <= offsets[partition] ?? 0 ? $0.requestedAt : nil }
    }

    /// Passes records to `add` until `thread` is stopped. Once a second, or as soon as the batch `isFull`, `write` must
    /// store the batch and the offsets in one transaction. After each round, `progress` gets a time before which every
    /// committed record has been written, or nil if records are unread or unwritten.
    package func copy(
        on thread: FeedThread, clock: TrustedClock, add: (RawRecord, TopicPartition) throws -> Void,
        isFull: () -> Bool, write: (Offsets) throws -> Void, progress: (Int64?) -> Void
    ) throws {
        var (unwritten, writtenAt) = (Offsets(), clock.elapsed())
        while thread.shouldRun {
            try poll()
            let moved = try read(body: add)
            unwritten.merge(moved) { $1 }
            let now = clock.elapsed()
            if isFull() || !unwritten.isEmpty && now - writtenAt >= TopicTail.writeInterval {
                try write(unwritten)
                (unwritten, writtenAt) = ([:], now)
            }
            let times = partitions.compactMap(caughtUpAt)
            progress(unwritten.isEmpty && times.count == partitions.count ? times.min() ?? .max : nil)
            if moved.isEmpty { wait() }
        }
    }
}
