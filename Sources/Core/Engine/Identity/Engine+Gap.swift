// What a rebuild needs in order to continue from a state whose next records are lost. The engine must be settled.
import Model

extension Engine {
    /// The ids that wait for a merged id's state, in byte order.
    package var suspendedIDs: [[UInt8]] { suspensions.keys.sorted { $0.lexicographicallyPrecedes($1) } }

    /// Returns the time of a customer's last event and the ids that were merged into them, or nil for an unknown id.
    package func traces(of id: UnsafeRawBufferPointer) -> (lastEvent: Int64, formerIDs: [[UInt8]])? {
        table.find(id, hash: table.hash(id)).map { (table.row($0).pointee.lastEvent, formerIDs[$0]) }
    }

    /// Returns true if `leave` returned this state for a customer with orders.
    package static func hasOrders(_ state: [UInt8]) -> Bool {
        state.withUnsafeBytes { try? MovedCustomer(encoded: $0) }.map { !$0.isVisitor && $0.body?.hasOrders == true }
            == true
    }

    /// Gives every customer the refusals and playbook entries that the contact memory holds for them.
    package func recallEveryone() {
        for ordinal in 0..<table.count where recall(ordinal) > 0 { reconsider(ordinal) }
    }
}
