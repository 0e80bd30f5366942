// Reads the rows below an order whose product mentions a total. `Order total` adds up the rows above it, whereas
// `Shipping total` and `Total Care Shampoo` are further items. Unless the sum shows which it is, the import asks.
import Tables

extension OrderReader {
    /// Returns true if such a row is a total. Otherwise marks it as an item, and keeps its label for a question.
    func isTotalAmongItems(_ row: Row, _ values: inout RowValues) -> Bool {
        guard values.time == nil, let product = columns.product, let lastOrder, let amount = values.amount, amount != 0,
            columns.orderKey.map({ row[$0].isEmpty }) ?? true, matches(values.customer, lastOrder),
            (0..<row.count).first(where: { !row[$0].isEmpty }) == product, row.isTotalRow
        else { return false }
        let (label, order) = (row.text(product), ledger.orders[lastOrder])
        if amount == order.amount.sum || sectionStarts.contains(runningTotal &- amount)
            || nonSaleStatuses.contains(ColumnName.normalised(label))
        {
            sectionStarts.insert(runningTotal)
            return true
        }
        if doubtfulTotals.count < OrderReader.maxUnknownStatuses { doubtfulTotals.insert(label) }
        values.isFurtherItem = true
        return false
    }

    func askAboutTotals() {
        guard let product = columns.product, !doubtfulTotals.isEmpty,
            !nonSaleStatuses.contains(ColumnName.normalised(Question.emptyList))
        else { return }
        let labels = doubtfulTotals.sorted()
        refusals.add(
            Refusal(
                "\(table.name): '\(labels[0])' in '\(table.columns[product].text)' may be a total or an item of the order "
                    + "above it. List the totals, as in --no-sales \(labels.joined(separator: ",").shellQuoted). If the "
                    + "others are items, put \(Question.emptyList) in that list. \(Question.unknownStatusesCount)",
                asking: [
                    .values(
                        "no-sales", "Which of these rows are totals, and not items that the customer paid for?",
                        labels.map { ($0, "") }
                    ).about(table, column: table.columns[product].text)
                ]))
    }
}
