// Finds customers by the ids that were merged into them. Lookups use the shards' state rather than merge events,
// because an event may have expired or may never have been emitted.
import Engine
import Rules
import Synchronization
import Worker

extension CustomerReader {
    package func id(of ordinal: Int) -> [UInt8] { withID(ordinal) { [UInt8]($0) } }

    /// Returns true for a new customer who has no rung (segment) yet because they are the target of an unfinished
    /// merge. Lists and counts omit such customers.
    func awaitsFirstDecision(_ ordinal: Int) -> Bool {
        isBeingMerged(ordinal) && !query.rules.ladders.isEmpty
            && query.rules.ladders.indices.allSatisfy { rung(of: ordinal, on: $0) == nil }
    }
}

extension FollowedShards {
    /// Calls `read` for each id in every shard and returns the non-nil results. The ids are processed in batches, so
    /// that the shards can apply updates in between.
    private func lookUp<Value: Sendable>(
        _ ids: [[UInt8]], _ read: @escaping @Sendable ([UInt8], CustomerReader) -> Value?
    ) -> [[UInt8]: Value] {
        let matches = Mutex<[[UInt8]: Value]>([:])
        let batchSize = 10_000
        for first in stride(from: 0, to: ids.count, by: batchSize) {
            query { shard in
                let reader = CustomerReader(shard.engine)
                for id in ids[first...].prefix(batchSize) {
                    if let value = read(id, reader) { matches.withLock { $0[id] = value } }
                }
            }
        }
        return matches.withLock { $0 }
    }

    /// Maps each merged id in `ids` to the id that it was merged into.
    func survivors(of ids: [[UInt8]]) -> [[UInt8]: [UInt8]] {
        lookUp(ids) { id, reader -> [UInt8]? in
            guard let ordinal = id.withUnsafeBytes({ reader.ordinal(ofFormerID: $0) }) else { return nil }
            return reader.id(of: ordinal)
        }
    }

    /// Returns the current and former ids of the customer identified by `id`, or just `id` if there is no such
    /// customer.
    package func allIDs(of id: [UInt8]) -> [[UInt8]] {
        let found = lookUp([id]) { id, reader -> [[UInt8]]? in
            guard let ordinal = reader.ordinal(ofAnyID: id) else { return nil }
            return reader.allIDs(of: ordinal)
        }
        return found[id] ?? [id]
    }

    /// Returns the subset of `ids` that are current customer ids, optionally only of those who may be contacted.
    package func existing(_ ids: [[UInt8]], onlyContactable: Bool) -> Set<[UInt8]> {
        let found = lookUp(ids) { id, reader -> Int? in
            guard let ordinal = id.withUnsafeBytes({ reader.ordinal(of: $0) }) else { return nil }
            return !onlyContactable || reader.mayContact(ordinal) ? ordinal : nil
        }
        return Set(found.keys)
    }
}
