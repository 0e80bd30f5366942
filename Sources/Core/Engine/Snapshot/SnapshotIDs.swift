// Searches a snapshot for a customer id. This requires neither a restore nor the rules.

package enum SnapshotIDs {
    /// Returns how many customers in a chunk written by `Engine.continueSnapshot` have this id, either as their own id
    /// or as one that was merged into them.
    package static func count(_ id: [UInt8], in chunk: UnsafeRawBufferPointer) throws(Engine.CorruptState) -> Int {
        var (customers, count) = (EncodedCustomerIterator(chunk), 0)
        while let customer = try customers.next() {
            let formerIDs = customer.formerIDs.flatMap { try? FormerIDs.decode($0) } ?? []
            if customer.id.elementsEqual(id) || formerIDs.contains(id) { count += 1 }
        }
        return count
    }
}
