// The first customers of an answer, in its order, from all shards: exact, and with no more memory than these take.
import Engine
import Model
import Worker

/// In which order customers stand whose keys are equal.
enum IDOrder: Sendable {
    case ascending, descending

    @inline(__always)
    func puts<Bytes: Sequence<UInt8>>(_ one: Bytes, before other: Bytes) -> Bool {
        self == .ascending ? one.lexicographicallyPrecedes(other) : other.lexicographicallyPrecedes(one)
    }
}

/// The best customers of one shard while it is gone through. The smaller a key, the better.
struct ShardRanking {
    private struct Place {
        var key: Int64
        var ordinal: UInt32
    }

    private let reader: CustomerReader
    private let most: Int
    private let ids: IDOrder
    private var places: [Place] = []
    /// Nobody behind it can be among the first any more.
    private var worst: Int64

    /// `worst`: the last key that can still count, as far as other shards have shown.
    init(_ reader: CustomerReader, most: Int, _ ids: IDOrder, worst: Int64) {
        (self.reader, self.most, self.ids, self.worst) = (reader, most, ids, worst)
    }

    mutating func add(_ ordinal: Int, key: Int64) {
        if key > worst { return }
        places.append(Place(key: key, ordinal: UInt32(ordinal)))
        // Sorted now and then, so that each costs little.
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

    /// In order.
    mutating func finish() -> [(key: Int64, ordinal: Int)] {
        cut()
        return places.map { ($0.key, Int($0.ordinal)) }
    }
}

/// What all shards have in common; filled on the followers' threads.
final class Ranking: @unchecked Sendable {
    struct Row {
        var key: Int64
        var id: [UInt8]
        /// As it is written into the answer.
        var text: [UInt8]
    }

    // Guarded by the lock.
    private let lock = ConditionLock()
    private var best: [Row] = []
    let most: Int
    let ids: IDOrder

    init(most: Int, _ ids: IDOrder = .ascending) { (self.most, self.ids) = (most, ids) }

    /// The last key that can still be among the first.
    var worst: Int64 { lock.withLock { best.count < most ? .max : best.last?.key ?? .max } }

    func merge(_ rows: [Row]) {
        lock.withLock {
            best += rows
            best.sort { a, b in a.key != b.key ? a.key < b.key : ids.puts(a.id, before: b.id) }
            if best.count > most { best.removeSubrange(most...) }
        }
    }

    /// Once all shards have answered.
    var rows: [Row] { lock.withLock { best } }
}
