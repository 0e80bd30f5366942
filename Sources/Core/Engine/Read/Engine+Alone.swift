// One customer's memory in an engine of its own, where he may be left to himself: what becomes of him if he stays silent.
import Model
import Rules

extension Engine {
    /// An engine with this customer alone, as he is at the clock. Nothing is muted in it, and nothing of this one is changed.
    package func alone(_ ordinal: Int) -> Engine {
        let one = Engine(rules: rules, limits: limits, key: key)
        let (header, customer) = (ByteBuffer(capacity: 256), ByteBuffer(capacity: 4_096))
        appendHeader(to: header, customers: 1)
        encode(ordinal, as: 0, into: customer)
        do throws(DamagedState) {
            try one.restoreHeader(header.bytes, oldRules: sweep?.oldRules)
            try one.restoreCustomers(customer.bytes)
            try one.finishRestore()
        } catch { preconditionFailure("what an engine holds it can read: \(error.reason)") }
        return one
    }

    /// Moves the clock to the next instant at which something may change by itself, if that is before `end`, and fires what is due then. False if there
    /// is none. For an engine with one customer.
    package func goToNextChange(before end: Int64) -> Bool {
        precondition(table.count == 1, "others may be due before")
        let due = table.row(0).pointee.due
        guard due < end else { return false }
        finishSlice(advancingTo: due)
        return true
    }
}
