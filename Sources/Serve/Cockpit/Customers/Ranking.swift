// Selects the top rows of a result across all shards. The selection is exact, and its memory use is proportional to the
// number of rows that it keeps.
import Engine
import Model
import Worker

/// The order of customers whose sort keys are equal.
enum IDOrder: Sendable {
    case ascending, descending

    @inline(__always)
    func puts<Bytes: Sequence<UInt8>>(_ one: Bytes, before other: Bytes) -> Bool {
        self == .ascending ? one.lexicographicallyPrecedes(other) : other.lexicographicallyPrecedes(one)
    }
}

/// Collects the top customers of one shard during a scan. A smaller key ranks higher.
struct ShardRanking {
    private struct Place {
        var key: Int64
        var ordinal: UInt32
    }

    private let reader: CustomerReader
    private let most: Int
    private let ids: IDOrder
    private var places: [Place] = []
    /// A customer whose key is greater than this can no longer be among the top rows.
    private var worst: Int64

    /// Creates a ranking. `cutoff` is the greatest key that can still qualify, given the shards that were already
    /// scanned.
    init(_ reader: CustomerReader, most: Int, _ ids: IDOrder, worst: Int64) {
        (self.reader, self.most, self.ids, self.worst) = (reader, most, ids, worst)
    }

    mutating func add(_ ordinal: Int, key: Int64) {
        if key > worst { return }
        places.append(Place(key: key, ordinal: UInt32(ordinal)))
        // Sort only occasionally, which keeps the amortised cost per customer low.
        if places.count >= 2 * most + 1_024 { cut() }
    }

    private mutating func cut() {
        places.sort { a, b in
            if a.key != b.key { return a.key < b.key }
            return reader.withID(Int(a.ordinal)) { left in
                reader.withID(Int(b.ordinal)) { right in ids.puts(left, before: right) }
            }
        }
        if places.count >= most {
            places.removeSubrange(most...)
            worst = min(worst, places.last?.key ?? worst)
        }
    }

    /// Returns the top customers in sorted order.
    mutating func finish() -> [(key: Int64, ordinal: Int)] {
        cut()
        return places.map { ($0.key, Int($0.ordinal)) }
    }
}

/// The combined ranking of all shards. The followers' threads merge their rows into it.
final class Ranking: @unchecked Sendable {
    struct Row {
        var key: Int64
        var id: [UInt8]
        /// The row as it appears in the response.
        var text: [UInt8]
    }

    // The lock guards `topRows`.
    private let lock = ConditionLock()
    private var best: [Row] = []
    let most: Int
    let ids: IDOrder

    init(most: Int, _ ids: IDOrder = .ascending) { (self.most, self.ids) = (most, ids) }

    /// The greatest key that can still be among the top rows.
    var worst: Int64 { lock.withLock { best.count < most ? .max : best.last?.key ?? .max } }

    func merge(_ rows: [Row]) {
        lock.withLock {
            best += rows
            best.sort { a, b in a.key != b.key ? a.key < b.key : ids.puts(a.id, before: b.id) }
            if best.count > most { best.removeSubrange(most...) }
        }
    }

    /// The top rows. Read them after all shards have responded.
    var rows: [Row] { lock.withLock { best } }
}
