// Reads the rows below an order whose product mentions a total. `Order total` adds up the rows above it, whereas
// `Shipping total` and `Total Care Shampoo` are further items. The import asks only if neither the sum nor the form of
// the table's other items shows which it is.
import Guesser
import Tables

extension OrderReader {
    /// Returns true if such a row is a total. Otherwise marks it as an item, and asks unless the user has said so.
    func isTotalAmongItems(_ row: Row, _ values: inout RowValues) -> Bool {
        guard values.time == nil, let product = columns.product, let lastOrder, let amount = values.amount, amount != 0,
            columns.orderKey.map({ row[$0].isEmpty }) ?? true, matches(values.customer, lastOrder),
            (0..<row.count).first(where: { !row[$0].isEmpty }) == product, row.isTotalRow
        else { return false }
        let stated = meanings.of(row, product)
        let isSum = amount == ledger.orders[lastOrder].amount.sum || sectionStarts.contains(runningTotal &- amount)
        let mayBeItem =
            hasUndatedItems || ColumnName(row.text(product)).hasAny([.shipping, .tax, .discount, .otherAmount])
        if stated == .nothing || stated == nil && (isSum || !mayBeItem) {
            sectionStarts.insert(runningTotal)
            return true
        }
        values.isFurtherItem = true
        guard stated == nil, doubtfulTotals.count < OrderReader.maxUnknownStatuses else { return false }
        let (label, name) = (row.text(product), table.uniqueName(of: product))
        let question = Question.meaning(of: label, in: name, table: table.name, among: [.nothing, .sale])
        doubtfulTotals.insert(label)
        refusals.add(
            Refusal(
                "\(table.name): '\(label)' in '\(name)' may be a total or an item of the order above it: choose with "
                    + question.advice, asking: [question]))
        return false
    }
}

extension Table {
    /// Returns whether some items leave out their order's date. If none does, a row without a date is no item.
    func hasUndatedItems(_ columns: Columns) -> Bool {
        guard let product = columns.product else { return false }
        return sample.contains { row in
            !row[product].isEmpty && columns.times.allSatisfy { row[$0].isEmpty }
                && !Vocabulary.mentionsTotal(row[product]) && !Vocabulary.isFooterLabel(row[product])
        }
    }
}
