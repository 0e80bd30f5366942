// Caches query results for a few minutes, so that all pages of a list come from the same result.
import Synchronization
import Threads

package final class ResultCache<Value: Sendable>: Sendable {
    private struct Entry {
        var key: [UInt8]
        var value: Value
        var createdAt: Int64
    }

    private let entries = Mutex<[Entry]>([])
    /// Counts the calls of `removeAll`, so that a result which was being computed during one is not kept.
    private let removals = Atomic(0)
    private static var capacity: Int { 8 }
    /// How long a result stays available for paging, in milliseconds.
    private static var retention: Int64 { 300_000 }
    /// The maximum age of a result that still counts as fresh, in milliseconds.
    private let freshAge: Int64
    /// Decides whether a result is cached. One that a missing shard spoiled should be computed again.
    private let keeps: @Sendable (Value) -> Bool

    package init(freshAge: Int64 = 2_000, keeps: @escaping @Sendable (Value) -> Bool = { _ in true }) {
        (self.freshAge, self.keeps) = (freshAge, keeps)
    }

    package func removeAll() {
        removals.add(1, ordering: .sequentiallyConsistent)
        entries.withLock { $0 = [] }
    }

    /// Returns the cached result for `key`, or computes and caches it. If `requiresFresh` is true, a cached result is
    /// only used if it is no older than `freshAge`, and if `isCurrent` accepts it.
    package func value<Failure: Error>(
        _ key: String, requiresFresh: Bool, isCurrent: (Value) -> Bool = { _ in true },
        _ compute: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let now = TrustedClock.monotonic()
        let oldest = now - (requiresFresh ? freshAge : ResultCache.retention)
        // Compare keys byte by byte, the way rules compare strings. `String` equality would treat composed and
        // decomposed accents as equal.
        let key = Array(key.utf8)
        if let cached = entries.withLock({ $0.last { $0.key == key && $0.createdAt >= oldest }?.value }),
            !requiresFresh || isCurrent(cached)
        {
            return cached
        }
        let removalsBefore = removals.load(ordering: .sequentiallyConsistent)
        let value = try compute()
        guard keeps(value) else { return value }
        entries.withLock { entries in
            if removals.load(ordering: .sequentiallyConsistent) != removalsBefore { return }
            entries.removeAll { $0.key == key || $0.createdAt < now - max(freshAge, ResultCache.retention) }
            if entries.count >= ResultCache.capacity { entries.removeFirst() }
            entries.append(Entry(key: key, value: value, createdAt: now))
        }
        return value
    }
}
