// Marks the rows of a payment bill, a wallet's bill or a cash book that are not sales. Spending and summaries are left
// out before the columns are profiled, so that the shop's suppliers and their statuses do not affect the reading.
import Tables

package final class AccountRows: RowSource {
    private let rows: any RowSource
    package let flow: CashFlow
    private let meanings: StatedMeanings
    /// Whether the rows have the numbers of orders, and not those of their own vouchers.
    private let namesOrders: Bool
    private let bill: PaymentBill?
    private let statuses: [Int]
    private let typeColumns: [Int]
    private let kindColumns: [Int]
    private let moneyColumns: [Int]
    private var isInSummary = false
    /// The columns whose roles follow from the layout.
    private(set) var roles: [ImportChoices.Role: Int]

    /// The column that marks the spending.
    package var spendingColumn: Int? { flow.column }

    private init?(_ table: Table, _ choices: ImportChoices) {
        (rows, flow, bill) = (table.rows, CashFlow(table, choices), PaymentBill(table.columns))
        let stated = StatedMeanings(table, choices)
        let isDayBook = stated.columns.contains { column in
            stated.namesSales(in: column)
                && table.profiles[column].variety.contains { stated.of($0, in: column) == .sale }
        }
        if bill == nil && flow.column == nil && !isDayBook || flow.doubt != nil { return nil }
        meanings = stated
        namesOrders = table.columns.contains { $0.has(.order) }
        statuses = table.columns.indices.filter { table.columns[$0].has(.status) }
        typeColumns = table.columns.indices.filter { table.columns[$0].isType }
        kindColumns = table.columns.indices.filter { table.givesKindOfEntry($0) }
        moneyColumns = table.columns.indices.filter { table.columns[$0].hasAny(.money) }
        roles = (bill?.roles ?? [:]).filter { $0.key == .amount || table.profiles[$0.value].filledRows > 0 }
        // A price is left to the usual rules, which multiply it by the quantity.
        if let income = flow.amounts?.income, !table.columns[income].has(.price) { roles[.amount] = income }
        let summed = choices.sum(in: table)?.columns.first { $0 == flow.amounts?.income }
        if let amount = summed ?? choices.column(.amount, in: table) { roles[.amount] = amount }
    }

    /// Returns the table with its rows marked, or the table itself if it lists only sales.
    static func marking(_ table: Table, _ choices: ImportChoices) throws(Refusal) -> Table {
        guard [nil, .orders].contains(choices.role(of: table)), let rows = AccountRows(table, choices) else {
            return table
        }
        return try Table(
            file: table.file, sheet: table.sheet, rows: rows, format: table.format,
            header: (table.headerRow, table.columns.map(\.text)), isContinuation: table.isContinuation) ?? table
    }

    package func rewind() throws(Refusal) {
        isInSummary = false
        try rows.rewind()
    }

    package func next() throws(Refusal) -> Row? {
        guard let row = try rows.next() else { return nil }
        if row.isBlank { return row }
        let followsSummary = isInSummary
        isInSummary = bill?.beginsSummary(row) == true
        if isInSummary || followsSummary || bill?.isComment(row) == true {
            row.exclusion = .total
        } else if bill?.isOtherMovement(row) == true || meanings.isOtherEntry(row) {
            row.exclusion = .spending
        } else if bill?.isRefund(row) == true {
            markRefund(row)
        } else if meanings.isRefund(row) || flow.isSpending(row) && isCreditNote(row) && !isRefund(row) {
            markRefund(row)
            row.refund?.isVoucher = !namesOrders
        } else if flow.isSpending(row) {
            if isRefund(row) { markRefund(row) } else { row.exclusion = .spending }
        } else if flow.column != nil, isWalletRefund(row), !hasNegativeAmount(row) {
            // A supplier has paid the shop back. Negative income is instead a customer's return.
            row.exclusion = .spending
        }
        return row
    }

    private func isCreditNote(_ row: Row) -> Bool {
        kindColumns.contains { column in
            let kind = row.text(column)
            // On the credit side of a ledger, `Abono` is any payment.
            return meanings.of(row, column) == nil && StatusWords.meaningOfEntry(kind) == .refund
                && kind.lowercased() != "abono"
        }
    }

    /// Returns whether a row of spending pays a customer back. A status such as `已全额退款` or `Refunded` instead describes a
    /// payment that has been refunded, so deducting its row would deduct that refund twice.
    private func isRefund(_ row: Row) -> Bool {
        if statuses.contains(where: { StatusWords.isWalletPartialRefund(row.text($0)) }) { return true }
        let mentions = row.texts.map { Array(ColumnName.normalised($0).utf8) }.filter { text in
            AccountRows.refundWords.contains { $0.occurs(in: text) }
        }
        return !mentions.isEmpty && !mentions.contains { $0.starts(with: "已".utf8) || $0.starts(with: "refunded".utf8) }
    }

    /// Returns whether the row is a refund's own row in WeChat's wallet, and not that of the refunded payment.
    private func isWalletRefund(_ row: Row) -> Bool {
        statuses.contains { StatusWords.isWalletPartialRefund(row.text($0)) }
            || typeColumns.contains { StatusWords.isWalletRefundType(row.text($0)) }
    }

    private func hasNegativeAmount(_ row: Row) -> Bool {
        roles[.amount].map(row.hasMinus) ?? moneyColumns.contains(where: row.hasMinus)
    }

    private static let refundWords = Vocabulary.stems(of: .returned) + Vocabulary.stems("退货, =return")
    /// Words for a refund that was turned down or withdrawn.
    private static let rejectionWords = Vocabulary.stems("=closed, reject, declin, cancel, 关闭")

    /// Moves the refund's amount and time into the columns in which a sale has them.
    private func markRefund(_ row: Row) {
        if let amount = roles[.amount], let source = bill?.refundAmount ?? flow.amounts?.spending,
            CellAmount.shape(row[source])?.isNonzero == true
        {
            row.swapCells(amount, source)
        }
        if let time = roles[.time], let source = bill?.refundTime, !row[source].isEmpty { row.swapCells(time, source) }
        let hasFailed = statuses.contains { column in
            let status = Array(ColumnName.normalised(row.text(column)).utf8)
            return StatusWords.isFailed(row.text(column))
                || AccountRows.rejectionWords.contains { $0.occurs(in: status) }
        }
        if hasFailed { row.exclusion = .gone }
        row.refund = Row.Refund(number: bill?.refundNumber.map(row.text) ?? "", namesSale: bill != nil)
    }
}
