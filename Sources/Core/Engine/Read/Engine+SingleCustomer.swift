// Copies one customer into a separate engine, to predict what happens to them if no further event arrives.
import Model
import Rules

extension Engine {
    /// Returns an engine that holds only the customer at index `ordinal`, as of the current clock. The copy never mutes
    /// output events. This engine is left unchanged.
    package func isolatedCopy(_ ordinal: Int) -> Engine {
        let single = Engine(rules: rules, limits: limits, hashKey: hashKey)
        let (header, customer) = (ByteBuffer(capacity: 256), ByteBuffer(capacity: 4_096))
        appendHeader(to: header, customers: 1)
        encode(ordinal, as: 0, into: customer)
        do throws(CorruptState) {
            try single.restoreHeader(header.bytes, oldRules: sweep?.oldRules)
            try single.restoreCustomers(customer.bytes)
            try single.finishRestore()
        } catch { preconditionFailure("cannot restore a customer that this engine encoded: \(error.reason)") }
        single.imports = imports
        return single
    }

    /// Advances the clock to the customer's next timer and fires it. Returns false if no timer is due before `end`. The
    /// engine must hold exactly one customer.
    package func advanceToNextChange(before end: Int64) -> Bool {
        precondition(table.count == 1, "the engine must hold exactly one customer")
        if let time = imports.standstill?.time { return importNothing(after: time, before: end) }
        let due = table.row(0).pointee.due
        guard due < end else { return false }
        finishSlice(advancingTo: due)
        return true
    }

    /// Moves a time that stands still on to the next midnight or the end of a grace period, as a file would that has no
    /// order of the customer.
    private func importNothing(after time: Int64, before end: Int64) -> Bool {
        var next = day(at: time).endsAt
        store.forEach(of: table.row(0)) { entry in
            if entry.kind == .downgrade && entry.time > time { next = min(next, entry.time) }
        }
        guard next < end else { return false }
        beginImport(isAnnounced: true)
        endImport(until: next, at: next)
        finishSlice(advancingTo: next)
        return true
    }
}
