// Checks that run after all rows have been read. They refuse an import whose result would be wrong or incomplete.
import Guesser
import Tables

extension Importer {
    /// The maximum percentage of unreadable rows in a table. A single unreadable row is always tolerated.
    private static let maxUnreadablePercent = 5

    /// Throws if too many of a table's rows cannot be read. No option overrides this check, because the incomplete
    /// result would look complete.
    func refuseUnreadableRows() throws(Refusal) {
        for (index, parsed) in tables.enumerated() {
            let (name, unreadable) = (parsed.table.name, parsed.unreadable)
            if let cell = unreadable.first, unreadable.rows > 1,
                unreadable.rows * 100 > unreadable.checkedRows * Importer.maxUnreadablePercent
            {
                throw Refusal(
                    FileProblem(
                        .cell, name, row: cell.row, column: parsed.table.columns[cell.column].text, cell: cell.text),
                    "\(name): \(unreadable.rows) of \(unreadable.checkedRows) rows cannot be read, such as '\(cell.text)' in "
                        + "'\(parsed.table.columns[cell.column].text)', row \(cell.row). Correct these cells, or export again. If that is "
                        + "the wrong column, choose another one with --amount COLUMN or --time COLUMN",
                    asking: [.column(parsed.columns.times.contains(cell.column) ? .time : .amount, in: parsed.table)])
            }
            if let share = describeMajority(leftOutAs: [.noAmount, .noTime], index, atLeast: 2) {
                var advice =
                    "Fill in the missing values, or choose other columns with --amount COLUMN and --time COLUMN"
                var questions: [Question] = [.column(.amount, in: parsed.table), .column(.time, in: parsed.table)]
                if case .column(let amount) = parsed.columns.amount,
                    describeMajority(leftOutAs: [.noAmount], index, atLeast: 2) != nil
                {
                    let empty = Question.meaning(
                        of: "", in: parsed.table.uniqueName(of: amount), table: name, among: [.nothing])
                    advice += ". If these rows are visits without a purchase, pass \(empty.advice)"
                    if choices.columns[.amount] != nil { questions = [empty] }
                }
                throw Refusal(
                    FileProblem(.columns, name), "\(name): \(share). \(describeChosenColumns(parsed)). \(advice)",
                    asking: questions)
            }
        }
    }

    /// Throws if a table has some orders but consists mostly of refunds without a matching sale. This suggests that the
    /// wrong columns were detected. The check is skipped if the user chose the amount or the time column.
    func refuseIfMostlyRefunds() throws(Refusal) {
        guard choices.columns[.amount] ?? choices.columns[.time] == nil else { return }
        let tablesWithOrders = Set(finalOrders.orders.lazy.map { Int(self.ledger.orders[Int($0.ledgerIndex)].table) })
        for (index, parsed) in tables.enumerated() where tablesWithOrders.contains(index) {
            guard let share = describeMajority(leftOutAs: [.orphanRefund, .excessRefund], index, atLeast: 10) else {
                continue
            }
            throw Refusal(
                FileProblem(.refunds, parsed.table.name),
                "\(parsed.table.name): \(share). \(describeChosenColumns(parsed)). Pass --amount COLUMN and --time COLUMN "
                    + "to confirm these columns or to choose different ones",
                asking: [.column(.amount, in: parsed.table), .column(.time, in: parsed.table)])
        }
    }

    /// The first table, if five or more orders all have one customer in a column that the user did not name.
    var tableOfSingleCustomer: ParsedTable? {
        finalOrders.orders.count >= 5 && choices.columns[.buyer] == nil && buyers.count == 1 ? tables.first : nil
    }

    /// Throws if a hundred orders all have one customer, who is then likely to be the shop itself or its counter. Fewer
    /// may be the export of one buyer, and so may rows with an email address or with a bill's layout.
    func refuseSingleCustomer() throws(Refusal) {
        guard finalOrders.orders.count >= 100, let parsed = tableOfSingleCustomer,
            PaymentBill(parsed.table.columns) == nil,
            !parsed.columns.buyerColumns.contains(where: { parsed.table.profiles[$0].isEmail })
        else { return }
        let finder = ColumnFinder(table: parsed.table, choices: choices, refusals: Refusals())
        throw finder.refusal(ofCustomer: parsed.columns.customers[0], "is the same in every order")
    }

    /// Describes the rows that are left out for the given reasons. Returns a description only if those rows make up
    /// most of the table.
    private func describeMajority(leftOutAs reasons: [ExclusionReason], _ index: Int, atLeast minimum: Int) -> String? {
        let exclusions = reasons.map { (reason: $0, exclusion: ledger.reconciliation.exclusion($0, table: index)) }
        let count = exclusions.reduce(0) { $0 + $1.exclusion.tally.rows }
        // If a sheet was split into several tables, their excluded rows are all recorded under the first table's index.
        // The count is therefore compared with the row count of the whole sheet.
        let table = tables[index].table
        let rows = tables.filter { $0.table.isInSameSheet(as: table) }.reduce(0) { $0 + $1.rows }
        guard count >= minimum, count * 2 > rows, let first = exclusions.first(where: { $0.exclusion.tally.rows > 0 }),
            let row = first.exclusion.rowNumbers.min()
        else { return nil }
        return "\(count) of \(rows) rows would be left out, such as row \(row): \(first.reason.rawValue)"
    }

    private func describeChosenColumns(_ parsed: ParsedTable) -> String {
        let (names, columns) = (parsed.table.columns, parsed.columns)
        return
            "'\(names[columns.amounts[0]].text)' was read as the amount, and '\(names[columns.times[0]].text)' as the time"
    }

    func refuseWithoutCurrency() throws(Refusal) {
        guard let order = finalOrders.orders.first(where: { ledger.orders[Int($0.ledgerIndex)].currency < 0 }) else {
            return
        }
        let found = ledger.orders[Int(order.ledgerIndex)]
        let parsed = tables[Int(found.table)]
        let column = parsed.columns.amounts.first.map { parsed.table.columns[$0].text } ?? ""
        throw Refusal(
            "\(parsed.table.name): the amounts in '\(column)' have no currency (see row \(found.row)): specify one "
                + "with --currency, such as --currency EUR",
            asking: [.currency()])
    }
}
