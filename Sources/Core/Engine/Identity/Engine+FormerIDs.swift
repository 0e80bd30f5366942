// Directly sets a customer's former ids, which are the ids that were merged into that customer. This is for analyses
// that assign all events to the surviving id beforehand, so that the engine never sees the merge.
import Model

extension Engine {
    /// Replaces the former ids of the customer `id`. Does nothing if the customer is unknown.
    package func setFormerIDs(_ ids: [[UInt8]], of id: UnsafeRawBufferPointer) {
        guard let ordinal = table.find(id, hash: table.hash(id)) else { return }
        formerIDs[ordinal] = Array(FormerIDs.sorted(ids).prefix(Limits.idsPerCustomer))
    }
}
