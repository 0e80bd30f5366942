// Counts the buyers of a history in memory, because the poller's file must hold nothing about customers.

final class BuyerCount {
    private var knownIDs: Set<UInt64> = []
    private(set) var count: Int64 = 0

    /// A guest who registers later is one buyer, because both orders have their address.
    func add(_ ids: [UInt64]) {
        if !ids.isEmpty && knownIDs.isDisjoint(with: ids) { count += 1 }
        knownIDs.formUnion(ids)
    }
}
