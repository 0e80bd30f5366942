// Selects the top rows of a result across all shards. The selection is exact, and its memory use is proportional to the
// number of rows that it keeps.
import Engine
import Model
import Worker

/// The order of customers whose sort keys are equal.
enum IDOrder: Sendable {
    case ascending, descending

    @inline(__always)
    func sorts<Bytes: Sequence<UInt8>>(_ one: Bytes, before other: Bytes) -> Bool {
        self == .ascending ? one.lexicographicallyPrecedes(other) : other.lexicographicallyPrecedes(one)
    }
}

/// Collects the top customers of one shard during a scan. A smaller key ranks higher.
struct ShardRanking {
    private struct Entry {
        var key: Int64
        var ordinal: UInt32
    }

    private let reader: CustomerReader
    private let limit: Int
    private let idOrder: IDOrder
    private var entries: [Entry] = []
    /// A customer whose key is greater than this can no longer be among the top rows.
    private var cutoff: Int64

    /// Creates a ranking. `cutoff` is the largest key that can still qualify, based on the shards scanned so far.
    init(_ reader: CustomerReader, limit: Int, _ idOrder: IDOrder, cutoff: Int64) {
        (self.reader, self.limit, self.idOrder, self.cutoff) = (reader, limit, idOrder, cutoff)
    }

    mutating func add(_ ordinal: Int, key: Int64) {
        if key > cutoff { return }
        entries.append(Entry(key: key, ordinal: UInt32(ordinal)))
        // Sort only occasionally, which keeps the amortised cost per customer low.
        if entries.count >= 2 * limit + 1_024 { trim() }
    }

    private mutating func trim() {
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

    /// Returns the top customers in sorted order.
    mutating func finish() -> [(key: Int64, ordinal: Int)] {
        trim()
        return entries.map { ($0.key, Int($0.ordinal)) }
    }
}

/// The combined ranking of all shards. Each thread that scans a shard merges its rows into it.
final class Ranking: @unchecked Sendable {
    struct Row {
        var key: Int64
        var id: [UInt8]
        /// The row as it appears in the response.
        var text: [UInt8]
    }

    // The lock guards `topRows`.
    private let lock = ConditionLock()
    private var topRows: [Row] = []
    let limit: Int
    let idOrder: IDOrder

    init(limit: Int, _ idOrder: IDOrder = .ascending) { (self.limit, self.idOrder) = (limit, idOrder) }

    /// The largest key that can still qualify for the top rows.
    var cutoff: Int64 { lock.withLock { topRows.count < limit ? .max : topRows.last?.key ?? .max } }

    func merge(_ rows: [Row]) {
        lock.withLock {
            topRows += rows
            topRows.sort { a, b in a.key != b.key ? a.key < b.key : idOrder.sorts(a.id, before: b.id) }
            if topRows.count > limit { topRows.removeSubrange(limit...) }
        }
    }

    /// The top rows. Read them after all shards have responded.
    var rows: [Row] { lock.withLock { topRows } }
}
