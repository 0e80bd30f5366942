// A table of returns that has nothing but the numbers of orders: each went back whole.

extension OrderLedger {
    /// How many orders it names. `key` is the column of their numbers.
    func giveBack(namedIn table: Table, key: Int) throws(Refusal) -> Int {
        let telling = table.columns.indices.filter {
            table.columns[$0].has(.status) || table.columns[$0].has(.returned) && table.looks[$0].isYesOrNo
        }
        var numbers: Set<String> = []
        try table.rewind()
        while let row = try table.rows.next() {
            if telling.allSatisfy({ OrderLedger.isGranted(row.text($0)) }) {
                numbers.insert(CustomerText.number(row.text(key)))
            }
        }
        let places = orders.indices.filter {
            numbers.contains(orders[$0].id) && !orders[$0].isReplaced && orders[$0].status ?? .sale == .sale
        }
        for place in places { orders[place].status = .returned }
        return places.count
    }

    /// Some were only asked for, or refused.
    private static func isGranted(_ word: String) -> Bool {
        if let answer = ColumnLook.answer(word) { return answer }
        let meaning = StatusWords.meaning(word)
        // `Completed` speaks of the return; `Return rejected` means that the order counts.
        return meaning == .sale ? !StatusWords.speaksOfReturn(word) : meaning == .returned || meaning == .refund
    }
}
