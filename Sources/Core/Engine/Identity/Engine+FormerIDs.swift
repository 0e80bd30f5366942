// Gives former ids to a customer whose events were united before they reached the engine.
import Model

extension Engine {
    /// Does nothing if the customer is unknown.
    package func setFormerIDs(_ ids: [[UInt8]], of id: UnsafeRawBufferPointer) {
        guard let ordinal = table.find(id, hash: table.hash(id)) else { return }
        formerIDs[ordinal] = Array(FormerIDs.sorted(ids).prefix(Limits.idsPerCustomer))
    }
}
