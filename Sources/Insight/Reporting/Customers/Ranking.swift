// Selects the top rows of a result across all shards. The selection is exact, and its memory use is proportional to the
// number of rows that it keeps.
import Engine
import Synchronization
import Worker

/// The order of customers whose sort keys are equal.
package enum IDOrder: Sendable {
    case ascending, descending

    @inline(__always)
    func sorts<Bytes: Sequence<UInt8>>(_ one: Bytes, before other: Bytes) -> Bool {
        self == .ascending ? one.lexicographicallyPrecedes(other) : other.lexicographicallyPrecedes(one)
    }
}

/// Collects the top customers of one shard during a scan. A smaller key ranks higher.
struct ShardRanking {
    struct Entry {
        var key: Int64
        var ordinal: UInt32
    }

    private let reader: CustomerReader
    private let shard: ShardView
    private let rows: ShardRows
    private let ranking: Ranking
    private let limit: Int
    private let idOrder: IDOrder
    private var entries: [Entry] = []
    /// A customer whose key is greater than this can no longer be among the top rows.
    private var cutoff: Int64

    init(_ shard: ShardView, _ rows: ShardRows, for ranking: Ranking) {
        (reader, self.rows, self.shard, self.ranking) = (CustomerReader(shard.engine), rows, shard, ranking)
        (limit, idOrder, cutoff) = (ranking.limit, ranking.idOrder, ranking.cutoff)
    }

    mutating func add(_ ordinal: Int, key: Int64) {
        if key > cutoff { return }
        entries.append(Entry(key: key, ordinal: UInt32(ordinal)))
        // Sort only occasionally, which keeps the amortised cost per customer low.
        if entries.count >= 2 * limit + 1_024 { trim() }
    }

    private mutating func trim() {
        if case .all(let queue) = ranking.kept, ranking.topCount == nil {
            queue.append(entries, of: shard, rows)
            return entries.removeAll(keepingCapacity: true)
        }
        entries.sort { a, b in
            if a.key != b.key { return a.key < b.key }
            return reader.withID(Int(a.ordinal)) { left in
                reader.withID(Int(b.ordinal)) { right in idOrder.sorts(left, before: right) }
            }
        }
        if entries.count >= limit {
            entries.removeSubrange(limit...)
            cutoff = min(cutoff, entries.last?.key ?? cutoff)
        }
    }

    /// Formats the top customers and merges them into the ranking of all shards.
    mutating func finish() {
        trim()
        if case .all(let queue) = ranking.kept { return queue.append(entries, of: shard, rows) }
        ranking.merge(
            entries.compactMap { entry in
                rows.text(of: Int(entry.ordinal)).map {
                    Ranking.Row(key: entry.key, id: reader.id(of: Int(entry.ordinal)), text: $0)
                }
            })
    }
}

/// The combined ranking of all shards. Each thread that scans a shard merges its rows into it.
package final class Ranking: Sendable {
    /// The maximum number of customers in a sorted export.
    package static let maxSortedRows = 100_000

    package enum Kept {
        /// The rows of this many customers, in memory.
        case first(Int)
        /// All customers of an export, on disk.
        case all(ExportQueue)
    }

    package struct Row {
        var key: Int64
        package var id: [UInt8]
        /// The row as it appears in the response.
        package var text: [UInt8]
    }

    private let topRows = Mutex<[Row]>([])
    let kept: Kept
    let idOrder: IDOrder

    init(_ kept: Kept, _ idOrder: IDOrder = .ascending) { (self.kept, self.idOrder) = (kept, idOrder) }

    /// The number of top customers that each shard selects in memory, or nil if it queues all of them.
    var topCount: Int? {
        switch kept {
        case .first(let count): count
        case .all(let queue):
            if case .sorted(_, let count) = queue.order, count <= Ranking.maxSortedRows { count } else { nil }
        }
    }

    /// A shard collects about twice as many customers before it trims or queues them.
    var limit: Int { topCount ?? ExportQueue.chunkSize / 2 }

    /// The largest key that can still qualify for the top rows.
    var cutoff: Int64 { topRows.withLock { $0.count < limit ? .max : $0.last?.key ?? .max } }

    func merge(_ rows: [Row]) {
        topRows.withLock { topRows in
            topRows += rows
            topRows.sort { a, b in a.key != b.key ? a.key < b.key : idOrder.sorts(a.id, before: b.id) }
            if topRows.count > limit { topRows.removeSubrange(limit...) }
        }
    }

    /// The top rows. Read them after all shards have responded.
    var rows: [Row] { topRows.withLock { $0 } }
}
