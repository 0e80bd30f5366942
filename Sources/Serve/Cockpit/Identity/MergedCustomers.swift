// Finds customers by the ids that were merged into them. The shards' state is the source, because the event of a merge
// may never have been emitted or may have expired.
import Engine
import Rules
import Synchronization
import Worker

extension CustomerReader {
    /// Returns the ordinal of the customer who has this id, or into whom it was merged.
    func ordinal(ofAnyID id: [UInt8]) -> Int? { id.withUnsafeBytes { ordinal(of: $0) ?? ordinal(ofFormerID: $0) } }

    func id(of ordinal: Int) -> [UInt8] { withID(ordinal) { [UInt8]($0) } }

    /// Returns true for a new customer who has no rung (segment) yet, because a merge into them is still under way.
    /// Lists and counts leave them out.
    func awaitsFirstDecision(_ ordinal: Int) -> Bool {
        isBeingMerged(ordinal) && !query.rules.ladders.isEmpty
            && query.rules.ladders.indices.allSatisfy { rung(of: ordinal, on: $0) == nil }
    }
}

extension FollowedShards {
    private final class Matches<Value: Sendable>: Sendable {
        let values = Mutex<[[UInt8]: Value]>([:])
    }

    /// Returns what `read` finds for each id in any shard. The shards apply updates between two batches of ids.
    private func lookUp<Value: Sendable>(
        _ ids: [[UInt8]], _ read: @escaping @Sendable ([UInt8], CustomerReader) -> Value?
    ) -> [[UInt8]: Value] {
        let matches = Matches<Value>()
        let batchSize = 10_000
        for first in stride(from: 0, to: ids.count, by: batchSize) {
            query { shard in
                let reader = CustomerReader(shard.engine)
                for id in ids[first...].prefix(batchSize) {
                    if let value = read(id, reader) { matches.values.withLock { $0[id] = value } }
                }
            }
        }
        return matches.values.withLock { $0 }
    }

    /// Returns, for each of the ids that was merged away, the id that it was merged into.
    func survivors(of ids: [[UInt8]]) -> [[UInt8]: [UInt8]] {
        lookUp(ids) { id, reader -> [UInt8]? in
            guard let ordinal = id.withUnsafeBytes({ reader.ordinal(ofFormerID: $0) }) else { return nil }
            return reader.id(of: ordinal)
        }
    }

    /// Returns the present and the former ids of the customer whom `id` names, or only `id` if it names nobody.
    func allIDs(of id: [UInt8]) -> [[UInt8]] {
        let found = lookUp([id]) { id, reader -> [[UInt8]]? in
            guard let ordinal = reader.ordinal(ofAnyID: id) else { return nil }
            return [reader.id(of: ordinal)] + reader.formerIDs(of: ordinal)
        }
        return found[id] ?? [id]
    }

    /// Returns those of the ids that a customer has now.
    func existing(_ ids: [[UInt8]]) -> Set<[UInt8]> {
        Set(lookUp(ids) { id, reader -> Int? in id.withUnsafeBytes { reader.ordinal(of: $0) } }.keys)
    }
}
