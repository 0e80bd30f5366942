// Gives analyses access to all of a shop's customers, who are spread across several instances of the rules engine, one
// per Kafka partition. Also defines the deterministic sample that bounds the work on a large shop.
import Engine
import Model

package protocol CustomerSource {
    associatedtype Failure: Error

    /// Calls `body` once for every engine, possibly on several threads, and returns the results in any order. `time` is
    /// the time in ms up to which the engine knows the orders, or nil if it has no customers. It throws if an engine is
    /// missing.
    func scan<Part: Sendable>(
        _ body: @escaping @Sendable (Engine, _ time: Int64?) -> Part
    ) throws(Failure) -> [Part]
}

extension [Engine]: CustomerSource {
    package func scan<Part: Sendable>(_ body: @escaping @Sendable (Engine, _ time: Int64?) -> Part) -> [Part] {
        map { body($0, $0.clock.map($0.endOfOrders)) }
    }
}

/// One shard or all of them, which may know the orders only up to the end of a shop's files.
package protocol OrderKnowledge {
    var ordersKnownUntil: Int64? { get }
}

extension OrderKnowledge {
    /// Returns the time up to which the orders are known when the clock shows `now`. Reports and fits end there. The
    /// rules may have seen a later time before the first file, and `Engine.rulesTime` returns that one.
    package func endOfOrders(at now: Int64) -> Int64 { min(now, ordersKnownUntil ?? now) }
}

extension Engine: OrderKnowledge {}

/// Selects customers by a hash of their id, so that the choice is independent of partitioning and event order.
struct Sample: Sendable {
    private let maxHash: UInt64

    /// Selects about `size` out of `total` customers, or all of them if `total` is at most `size`.
    init(_ size: Int, of total: Int) { maxHash = total <= size ? .max : .max / UInt64(total) * UInt64(size) }

    func contains(_ ordinal: Int, _ reader: CustomerReader) -> Bool {
        maxHash == .max || reader.idHash(ordinal) <= maxHash
    }
}

extension CustomerReader {
    func idHash(_ ordinal: Int) -> UInt64 { withID(ordinal) { Digest(of: $0).high } }
}
