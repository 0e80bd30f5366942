// Finds the columns that describe refunds.
import Model

extension ColumnFinder {
    func findRefunds(_ columns: inout Columns) {
        let returned = names.indices.filter {
            names[$0].has(.returned) && !names[$0].isOption
                && !names[$0].hasAny([.number, .converted, .quantity, .time, .part, .shipping, .tax, .remaining])
                && looks[$0].filled > 0
        }
        // In a table with an outbound journey, "retour" means the return journey.
        let isOfTravel = names.contains {
            ["aller", "hin", "hinfahrt", "hinreise", "heen", "outbound"].contains($0.plain)
        }
        // Ignore the column if the amount is already net of refunds, or they would be deducted twice.
        columns.returned =
            isSettled(.refunded)
            ? chosen(.refunded)
            : returned.first {
                looks[$0].isAmount && !looks[$0].isYesOrNo && !isOfTravel && !isOff($0, columns.amount)
            }
        if columns.returned == nil { findRemaining(&columns) }
        // Rented items such as glasses are returned too. Returned quantities therefore count as refunds only if there
        // is also a refund status column.
        if columns.returned == nil, quantity != nil, names.contains(where: { $0.has(.returned) && $0.has(.status) }) {
            columns.returnedPieces = names.indices.first {
                names[$0].has(.returned) && names[$0].has(.quantity) && looks[$0].isAmount && looks[$0].nonzero > 0
            }
        }
        columns.returnedAt = names.indices.first { names[$0].has(.returned) && looks[$0].isTime }
        let flags = returned.filter {
            (looks[$0].isYesOrNo || isTicked($0) { StatusWords.meaning($0) == .returned })
                && !names[$0].plain.hasPrefix("partial") && names[$0].plain != "retour"
        }
        columns.isReturned = flags.first { names[$0].plain.contains("full") } ?? flags.first
        columns.returnedList = returned.first { looks[$0].example.contains("amount:") }
    }

    /// Looks for refunds in a column with an unrecognised name. Such a column has amounts for only a few orders, and
    /// they never exceed the order total.
    func findUnnamedRefunds(_ columns: inout Columns) throws(Refusal) {
        guard case .column(let amount) = columns.amount, !isSettled(.refunded),
            columns.returned ?? columns.remaining ?? columns.returnedList == nil
        else { return }
        let sums = table.parsed.numbers(amount)
        let isToldBack = table.sample.map { row in
            columns.statuses.contains { [.returned, .partlyReturned].contains(StatusWords.meaning(row[$0])) }
        }
        for column in unknownColumns(beside: columns)
        where looks[column].isAmount && !looks[column].isYesOrNo && looks[column].nonzero * 2 < looks[column].rows {
            let parts = table.parsed.numbers(column).map { abs($0 ?? 0) }
            let rows = parts.indices.filter { parts[$0] > 0 }
            guard !rows.isEmpty, rows.allSatisfy({ parts[$0] <= sums[$0] ?? 0 }) else { continue }
            if rows.count >= 2, rows == isToldBack.indices.filter({ isToldBack[$0] }),
                rows.allSatisfy({ row in
                    parts[row] == sums[row]
                        || !columns.statuses.contains { StatusWords.meaning(table.sample[row][$0]) == .returned }
                })
            {
                columns.returned = column
                columns.reasons[column] = "it has an amount exactly where the status reports a refund"
                return
            }
            guard let row = rows.first(where: { parts[$0] == sums[$0] }) else { continue }
            throw Refusal(
                "\(table.name): '\(names[column].text)' has an amount for some orders, and it equals the order total in row "
                    + "\(table.sampleNumbers[row]). If it is the refunded amount: --refunded \(quoted(column)). If not: --refunded none"
            )
        }
    }

    /// Returns true if the amount is already net of refunds. That is the case in sales reports, where gross minus
    /// discounts and refunds equals net.
    private func isOff(_ returned: Int, _ amount: Columns.Amount) -> Bool {
        func column(_ words: [String]) -> Int? {
            names.indices.first { looks[$0].isAmount && words.contains(where: names[$0].plain.contains) }
        }
        guard let gross = column(["gross", "brutto"]), let net = column(["net "]), amount != .column(gross) else {
            return false
        }
        let discount = names.indices.first { names[$0].has(.discount) && looks[$0].isAmount }
        let rows = table.sample.filter { value($0[returned])?.coefficient ?? 0 != 0 }
        func less(_ cell: String) -> Decimal? {
            value(cell).map { Decimal(coefficient: -abs($0.coefficient), scale: $0.scale) }
        }
        return !rows.isEmpty
            && rows.allSatisfy { row in
                var rest = value(row[gross])
                for column in [discount, returned].compactMap(\.self) where !row[column].isEmpty {
                    rest = rest.flatMap { rest in less(row[column]).flatMap(rest.adding) }
                }
                return rest != nil && rest == value(row[net])
            }
    }

    private func findRemaining(_ columns: inout Columns) {
        guard case .column(let amount) = columns.amount else { return }
        columns.remaining = names.indices.first {
            $0 != amount && names[$0].has(.remaining) && !names[$0].hasAny([.net, .discount, .tax, .shipping])
                && looks[$0].isAmount
                && looks[$0].nonzero > 0
        }
        guard let remaining = columns.remaining else { return }
        let whole = table.sample.contains {
            $0[remaining] == $0[amount] && $0[amount].contains { $0 >= "1" && $0 <= "9" }
        }
        columns.remainsOnlyIfReturned = !whole
    }
}
