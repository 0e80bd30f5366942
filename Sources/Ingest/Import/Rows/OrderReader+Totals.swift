// Recognises the rows that are totals, and no orders or items.
import Guesser
import Tables

extension OrderReader {
    /// Returns whether the row is a footer with its label in the product column, where it would pass for a further item.
    /// Either the label or the sum shows that. The rows below it, such as the tax, belong to the footer too.
    func isFooter(_ row: Row, _ values: RowValues) -> Bool {
        guard values.time == nil, let product = columns.product, columns.orderKey.map({ row[$0].isEmpty }) ?? true
        else {
            isInFooter = false
            return false
        }
        // An item may by chance cost as much as the first few rows together.
        let isSum =
            values.amount == runningTotal
            && (rowsAbove.count >= 10 || ledger.orders.count > 1 && row.number == table.sampleRowNumbers.last)
        isInFooter = isInFooter || isSum || Vocabulary.isFooterLabel(row.text(product))
        return isInFooter
    }

    /// Returns whether the row is a total, such as `2025-09-30, Total September, 70.00`. A row qualifies if its
    /// customer cell is a label such as `Total`. If the cell merely contains such a word, the row qualifies only if the
    /// rows above add up to the row's amount.
    func isSubtotal(_ row: Row, _ amount: Int64?) -> Bool {
        guard let amount else { return false }
        // A row with an order number is an order, whatever its customer is called.
        let lacksNumber = columns.orderKey.map { row[$0].isEmpty } ?? true
        if lacksNumber, columns.customers.contains(where: { Vocabulary.isTotal(row.text($0)) }) { return true }
        let isSum = lacksNumber && rowsAbove.count > 1 && (amount == rowsAbove.sum || amount == runningTotal)
        if isSum, columns.customers.contains(where: { Vocabulary.mentionsTotal(row.text($0)) }) {
            rowsAbove = (0, 0)
            return true
        }
        rowsAbove = (rowsAbove.count + 1, rowsAbove.sum &+ amount)
        runningTotal &+= amount
        return false
    }

    /// Returns true if a row below an order is a total. `Order total` adds up the rows above it, whereas `Shipping
    /// total` and `Total Care Shampoo` are further items. If neither the sum nor the form of the table's other items
    /// shows which it is, marks it as an item, and asks unless the user has said so.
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
