// Applies a table of returns that has order numbers but no amounts. Each listed order was returned in full.
import Codec

extension OrderLedger {
    /// Marks the listed orders as returned, and returns their count. `key` is the column with the order numbers.
    func markReturned(namedIn table: Table, key: Int) throws(Refusal) -> Int {
        let statusColumns = table.columns.indices.filter {
            table.columns[$0].has(.status) || table.columns[$0].has(.returned) && table.profiles[$0].isYesOrNo
        }
        var numbers: Set<String> = []
        try table.rewind()
        while let row = try table.rows.next() {
            if statusColumns.allSatisfy({ OrderLedger.isApproved(row.text($0)) }) {
                numbers.insert(IDSpelling.number(row.text(key)))
            }
        }
        let indexes = orders.indices.filter {
            numbers.contains(orders[$0].id) && !orders[$0].isReplaced && orders[$0].status ?? .sale == .sale
        }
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
