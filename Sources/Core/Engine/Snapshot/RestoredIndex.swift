// Rebuilds the hash index from customer id to row number (ordinal) while a snapshot is restored. A background thread
// builds the index while the remaining customers are still loading.
import Model

/// An index under construction. Each `IndexingTask` adds a batch of customers to it.
final class RestoredIndex {
    private var index = HashIndex()
    /// The final number of customers.
    private let expected: Int
    /// True if two customers have the same id. The snapshot is then corrupt, and indexing has stopped.
    private(set) var hasDuplicateIDs = false

    init(expected: Int) { self.expected = expected }

    deinit { index.deallocate() }

    func add(_ customers: [PlacedCustomer], _ ids: CustomerIDs) {
        if count == 0 { index.reserve(expected) }
        // How many customers ahead to prefetch index buckets.
        let prefetchDistance = 32
        for customer in customers.prefix(prefetchDistance) { index.prefetch(customer.hash) }
        for (position, customer) in customers.enumerated() where !hasDuplicateIDs {
            if position + prefetchDistance < customers.count {
                index.prefetch(customers[position + prefetchDistance].hash)
            }
            let ordinal = Int(customer.ordinal)
            let isNew = index.insert(
                customer.hash, ordinal, unless: { ids.areSame($0, ordinal) }, hashOf: { ids.hash(of: $0) })
            hasDuplicateIDs = !isNew
        }
    }

    var count: Int { index.count }

    /// Hands the index over to the caller and leaves an empty one behind.
    func take() -> HashIndex {
        defer { index = HashIndex() }
        return index
    }
}

/// A restored customer whose id is stored at its final address.
struct PlacedCustomer {
    var hash: UInt64
    var ordinal: UInt32
}

/// A batch of customers to add to the index. Tasks must run one at a time, in the order they were issued, and must all
/// finish before the restore ends.
///
/// A task is safe to send to another thread because ids never change and nothing else uses the index during the
/// restore. It retains the engine only to keep the ids alive.
package final class IndexingTask: @unchecked Sendable {
    private let engine: Engine
    private let index: RestoredIndex
    private let customers: [PlacedCustomer]
    private let ids: CustomerIDs

    init(_ engine: Engine, _ index: RestoredIndex, _ customers: [PlacedCustomer], _ ids: CustomerIDs) {
        (self.engine, self.index, self.customers, self.ids) = (engine, index, customers, ids.view())
    }

    deinit { ids.endView() }

    package func run() { index.add(customers, ids) }
}
