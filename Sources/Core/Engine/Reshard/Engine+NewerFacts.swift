// Applies the erasures and refusals that are newer than a restored state, without producing effects. Both functions work
// on the customers from the ordinal `first` on, who must belong to the current rules.
import Model

extension Engine {
    /// Removes the erased customers, visitors and suspensions. Returns the ids of the customers.
    package func removeErased(from first: Int, _ isErased: (UnsafeRawBufferPointer) -> Bool) -> [[UInt8]] {
        suspensions = suspensions.filter { !$0.key.withUnsafeBytes(isErased) }
        _ = visitors?.removeErased(from: 0, isErased)
        var ids: [[UInt8]] = []
        for ordinal in (first..<table.count).reversed() where table.withID(ordinal, isErased) {
            ids.append(table.withID(ordinal) { Array($0) })
            forget(ordinal)
        }
        return ids
    }

    /// Gives the customers the statements that `memory` holds for them, and its playbook entries if `withEntries`.
    package func recallConsents(from first: Int, in memory: any ContactMemory, withEntries: Bool) {
        for ordinal in first..<table.count {
            let (before, playbooks) = (consents(of: ordinal), playbookStates[ordinal])
            contactMemory = memory
            if recall(ordinal) == 0 { continue }
            // Otherwise the catch-up adopts the newer entries, together with the waits that they ended.
            if !withEntries { playbookStates[ordinal] = playbooks }
            if consents(of: ordinal) != before { reconsider(ordinal) }
        }
        contactMemory = nil
    }

    /// Makes the next slice evaluate a customer, unless they are suspended.
    func reconsider(_ ordinal: Int) {
        guard let clock, table.withID(ordinal, { suspensions[Array($0)] == nil }) else { return }
        setExpiry(of: ordinal, to: min(clock, table.row(ordinal).pointee.due))
    }
}
