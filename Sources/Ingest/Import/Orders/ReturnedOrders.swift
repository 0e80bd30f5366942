// Applies a table of returns that has order numbers but no amounts. Each listed order was returned in full.
import Codec

extension OrderLedger {
    /// Marks the listed orders as returned, and returns their count. `key` is the column with the order numbers.
    func markReturned(namedIn table: Table, key: Int) throws(Refusal) -> Int {
        let statusColumns = table.columns.indices.filter {
            table.columns[$0].has(.status) || table.columns[$0].has(.returned) && table.profiles[$0].isYesOrNo
        }
        let customerColumns = table.columns.indices.filter { table.columns[$0].hasAny([.customer, .email]) }
        func counts(_ index: Int) -> Bool { !orders[index].isReplaced && orders[index].status ?? .sale == .sale }
        var numbers: Set<String> = []
        var indexes: Set<Int> = []
        try table.rewind()
        while let row = try table.rows.next() {
            guard statusColumns.allSatisfy({ OrderLedger.isApproved(row.text($0)) }) else { continue }
            let number = IDSpelling.number(row.text(key))
            let named = customerColumns.compactMap { index(ofCustomer: row.text($0)) }
            if !sharedNumbers.contains(number) { numbers.insert(number) }
            if let index = sharedNumbers.refund(number, customers: named, at: nil, counts: counts) {
                indexes.insert(index)
            }
        }
        indexes.formUnion(orders.indices.filter { numbers.contains(orders[$0].id) && counts($0) })
        for index in indexes { orders[index].status = .returned }
        return indexes.count
    }

    /// Returns whether the return was approved. The table may also list returns that were only requested or were
    /// rejected.
    private static func isApproved(_ word: String) -> Bool {
        if let flag = ColumnProfile.yesOrNo(word) { return flag }
        if StatusWords.statusOfUnfulfilledReturn(word) != nil { return false }
        let meaning = StatusWords.meaning(word)
        // `Completed` refers to the return, whereas `Not returned` means that the order still counts.
        return meaning == .sale ? !StatusWords.mentionsReturn(word) : meaning == .returned || meaning == .refund
    }
}
