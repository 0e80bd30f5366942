// Removes a customer from the engine. The last customer in the table takes over the freed ordinal (row number), so
// ordinals stay dense and scans never have to skip gaps.
import Model
import Rules

extension Engine {
    /// Removes the customer at `ordinal`. The caller must already have called `catchUpVersion` and
    /// `preserveForSnapshot` for this customer, and the customer's entries must not be open (see `EntryStore.open`).
    func removeCustomer(_ ordinal: Int) {
        let (row, last) = (table.row(ordinal), table.count - 1)
        // The last customer is about to move, so preserve them for any snapshot in progress and bring them up to date.
        // If all customers are being re-evaluated under new rules, that pass may already be beyond their new ordinal
        // and would miss them.
        preserveForSnapshot(last)
        catchUpVersion(last, table.row(last))

        let savedBlock = store.open(row)
        removeAllEntries(row)
        store.close(row, savedBlock)
        removePortrait(ordinal)
        playbookStates[ordinal] = PlaybookState()
        formerIDs[ordinal] = []
        undo.verdicts[ordinal] = nil
        tableSize -= StateSize.customer(idLength: Int(row.pointee.idLength))
        customerCounters.removeRungs(of: row)
        customerCounters.moveDeadline(from: row.pointee.due, to: CustomerRow.never)
        archive?.remove(ordinal, movingIn: last)
        profileMarks?.remove(table.withID(ordinal) { Array($0) }, at: ordinal, movingIn: last)

        wheel.remove(ordinal, table.rows)
        wheel.remove(last, table.rows)
        table.remove(ordinal)
        if ordinal != last {
            portraits.move(from: last, to: ordinal)
            playbookStates[ordinal] = exchange(&playbookStates[last], with: PlaybookState())
            formerIDs[ordinal] = exchange(&formerIDs[last], with: [])
            undo.verdicts[ordinal] = undo.verdicts.removeValue(forKey: last)
            wheel.schedule(ordinal, table.rows)
        }
        (fireCursor, pruneCursor) = (min(fireCursor, last), min(pruneCursor, last))
        if let cursor = sweep?.cursor { sweep?.cursor = min(cursor, last) }
        removedCustomers += 1
    }

    func removeAllEntries(_ row: UnsafeMutablePointer<CustomerRow>) {
        while row.pointee.entryCount > 0 { remove(Int(row.pointee.entryCount) - 1, row) }
    }

    private func removePortrait(_ ordinal: Int) {
        let items = portraits.items(ordinal)
        for item in items { if let code = item.textCode(rules.schema) { portraits.texts.release(code) } }
        portraits.remove(items.indices, of: ordinal)
    }
}
