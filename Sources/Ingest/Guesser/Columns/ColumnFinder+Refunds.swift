// Finds the columns of an imported table that describe refunds: their amounts, quantities, dates and flags.
import Model
import Tables

extension ColumnFinder {
    func findRefunds(_ columns: inout Columns) {
        let returned = names.indices.filter {
            names[$0].has(.returned) && !names[$0].isHypothetical
                && !names[$0].hasAny([.number, .converted, .quantity, .time, .otherAmount, .shipping, .tax, .remaining])
                && profiles[$0].filledRows > 0 && !(columns.hasStatedSum && columns.amount.columns.contains($0))
        }
        // In a table with an outbound journey, "retour" means the return journey.
        let isTravelTable = names.contains {
            ["aller", "hin", "hinfahrt", "hinreise", "heen", "outbound"].contains($0.normalised)
        }
        // The option may be meant for a table of refunds whose column has the same name as the orders' amount.
        let isAmount = userColumn(for: .refunded).map(columns.amount.columns.contains) == true
        columns.refunded =
            isSpecified(.refunded) && !isAmount && userColumn(for: .refunded).map(saysWhetherRefunded) != true
            ? userColumn(for: .refunded)
            : plainestColumn {
                returned.contains($0) && profiles[$0].isAmount && !profiles[$0].isYesOrNo && !isRate($0)
                    && !isTravelTable
            }
        avoidDeductingTwice(&columns)
        if columns.refunded == nil { findRemainingAmount(&columns) }
        // Rented items such as glasses are returned too. Returned quantities therefore count as refunds only if there
        // is also a refund status column.
        if columns.refunded == nil, quantity != nil, names.contains(where: { $0.has(.returned) && $0.has(.status) }) {
            columns.returnedQuantity = nonzeroColumns(.returned).first { names[$0].has(.quantity) }
        }
        columns.refundedAt = names.indices.first { names[$0].has(.returned) && profiles[$0].isTime }
        let flags = returned.filter {
            (profiles[$0].isYesOrNo || isCheckbox($0) { StatusWords.meaning($0) == .returned })
                && !names[$0].normalised.hasPrefix("partial") && names[$0].normalised != "retour"
        }
        columns.isReturned = flags.first { names[$0].normalised.contains("full") } ?? flags.first
        columns.refundList = returned.first { profiles[$0].example.contains("amount:") }
    }

    /// Returns true for a column such as `Refunded` with the values `refunded` and `not refunded`, which is a status.
    func saysWhetherRefunded(_ column: Int) -> Bool {
        let (isNamed, profile) = (names[column].isPlainRefund, profiles[column])
        guard isSpecified(.refunded) ? column == userColumn(for: .refunded) : isNamed, profile.isMostlyFilled else {
            return false
        }
        let words = profile.valueCounts.keys.filter {
            ColumnProfile.yesOrNo($0) != false && !StatusWords.isPlaceholder($0)
        }
        let known: [OrderStatus?] = [.sale, .returned, .partlyReturned]
        return !words.isEmpty && !profile.isYesOrNo && words.allSatisfy { known.contains(StatusWords.meaning($0)) }
    }

    /// Looks for refunds in a column with an unrecognised name. Such a column has amounts for only a few orders, and
    /// those amounts never exceed the order total. The column is used if the statuses confirm it. Otherwise, if one of
    /// its amounts equals the order total, the import stops and asks the user.
    func findUnnamedRefunds(_ columns: inout Columns) throws(Refusal) {
        guard !isSpecified(.refunded), columns.refunded ?? columns.remaining ?? columns.refundList == nil else {
            return
        }
        try refuseRefundRates(&columns)
        guard case .column(let amount) = columns.amount else { return }
        let totals = table.parsed.numbers(amount)
        let statuses = table.sample.map { row in columns.statuses.map { StatusWords.meaning(row[$0]) } }
        let refundRows = statuses.indices.filter { statuses[$0].contains { $0 == .returned || $0 == .partlyReturned } }
        for column in unknownColumns(given: columns)
        where profiles[column].isAmount && !profiles[column].isYesOrNo
            && profiles[column].nonzeroRows * 2 < profiles[column].rows
        {
            let refundAmounts = table.parsed.numbers(column).map { abs($0 ?? 0) }
            let rows = refundAmounts.indices.filter { refundAmounts[$0] > 0 }
            guard !rows.isEmpty, rows.allSatisfy({ refundAmounts[$0] <= totals[$0] ?? 0 }) else { continue }
            if rows.count >= 2, rows == refundRows,
                rows.allSatisfy({ refundAmounts[$0] == totals[$0] || !statuses[$0].contains(.returned) })
            {
                columns.refunded = column
                columns.reasons[column] = "it has an amount in exactly the rows whose status indicates a refund"
                return
            }
            guard let row = rows.first(where: { refundAmounts[$0] == totals[$0] }) else { continue }
            throw Refusal(
                "\(table.name): '\(names[column].text)' has an amount for only some orders, and that amount equals the order total in row "
                    + "\(table.sampleRowNumbers[row]). If it is the refunded amount, pass --refunded \(quoted(column)). Otherwise, pass --refunded none",
                asking: [.column(.refunded, in: table, among: [column])])
        }
    }

    /// Throws if the table gives its refunds only in per cent, because the orders would otherwise count in full.
    private func refuseRefundRates(_ columns: inout Columns) throws(Refusal) {
        func isNonzeroNumber(_ cell: String) -> Bool {
            parseAmount(cell.replacing("%", with: ""))?.coefficient ?? 0 != 0
        }
        let rates = names.indices.filter { column in
            guard names[column].has(.returned), !names[column].isHypothetical, column != columns.isReturned,
                !names[column].hasAny([.customer, .tax, .shipping, .converted]),
                !names[column].isReason, !names[column].isIncidental,
                isRate(column) || profiles[column].variety.contains(where: { $0.hasSuffix("%") && isNonzeroNumber($0) })
            else { return false }
            return columns.returnedQuantity == nil && table.sample.contains { isNonzeroNumber($0[column]) }
        }
        // A `Return rate` that all rows have is more likely to describe the product or the customer.
        let statistics = rates.filter { column in
            names[column].mentions(Vocabulary.stems("=rate, quote, taux, tasa, 率")) && profiles[column].isMostlyFilled
                && table.sample.count(where: { isNonzeroNumber($0[column]) }) * 2 >= table.sample.count
        }
        columns.doubts += statistics.map {
            Doubt(
                .percent, column: names[$0].text,
                "'\(names[$0].text)' is not subtracted. If it gives the refunds of these orders, add a column "
                    + "'Refunded amount'. Otherwise pass --refunded none.")
        }
        guard let column = rates.first(where: { !statistics.contains($0) }) else { return }
        throw Refusal(
            FileProblem(.refunds, table.name, column: names[column].text),
            "\(table.name): '\(names[column].text)' gives refunds in per cent, but only amounts can be subtracted. Add a "
                + "column 'Refunded amount', or pass --refunded none to ignore these percentages",
            asking: [.column(.refunded, in: table, among: [])])
    }

    /// If the amount is already net of the refunds, adds them back so that they are deducted once, and a fully refunded
    /// order stops counting. If the rows cannot be added up in that way, ignores the refund column instead.
    private func avoidDeductingTwice(_ columns: inout Columns) {
        if case .product = columns.amount { return }
        let amount = columns.amounts[0]
        let isRowPerOrder = table.parsed.groups(by: columns.orderKey).count == table.sample.count
        guard let refunded = columns.refunded, isDeducted(refunded, from: amount, isRowPerOrder) else { return }
        let reason = "already deducted from '\(names[amount].text)'"
        if isSpecified(.refunded) {
            return columns.doubts.append(
                Doubt(
                    .refunded, column: names[refunded].text,
                    "'\(names[refunded].text)' seems to be \(reason). If so, pass --refunded none."))
        }
        columns.reasons[refunded] = "it is \(reason)"
        if columns.amount == .column(amount),
            isRowPerOrder, table.parsed.pairs(amount, refunded).allSatisfy({ $0 >= 0 && $1 >= 0 })
        {
            columns.amount = .parts(plus: [amount, refunded], minus: [])
        } else {
            columns.refunded = nil
        }
    }

    /// Returns true if other columns add up to the amount only once the refund is deducted, or if a full refund leaves
    /// nothing paid.
    private func isDeducted(_ refunded: Int, from amount: Int, _ isRowPerOrder: Bool) -> Bool {
        let (amounts, refunds) = (table.parsed.values(amount), table.parsed.values(refunded).map(abs))
        // If an order has several rows, one without an amount may be the refund's own.
        let rows = refunds.indices.filter { refunds[$0] > 0 && (isRowPerOrder || amounts[$0] != 0) }
        let others = refunds.indices.filter { refunds[$0] == 0 && amounts[$0] != 0 }
        let emptied = rows.count { amounts[$0] == 0 }
        if names[amount].has(.paid) && emptied > rows.count(where: { amounts[$0] == refunds[$0] }) { return true }
        let unrefunded = zip(amounts, refunds).map(+)
        return table.possibleAmounts.contains { base in
            let formulas = base == amount || rows.isEmpty ? [] : formulas(startingFrom: base)
            return !formulas.contains { $0.matches(amounts, in: rows) * 2 > rows.count }
                && formulas.contains {
                    $0.matches(unrefunded, in: rows) * 2 > rows.count
                        && $0.matches(amounts, in: others) * 3 >= others.count
                }
        }
    }

    private func findRemainingAmount(_ columns: inout Columns) {
        guard case .column(let amount) = columns.amount else { return }
        columns.remaining = nonzeroColumns(.remaining, except: [.net, .discount, .tax, .shipping]).first {
            $0 != amount
        }
        guard let remaining = columns.remaining else { return }
        let hasUnrefundedTotal = table.sample.contains { $0[remaining] == $0[amount] && $0[amount].hasNonzeroDigit }
        columns.zeroMeansNoRefund = !hasUnrefundedTotal
    }
}

extension ColumnName {
    /// True for a name such as `Refunded`, but not for `Refundable` or `Refund reason`.
    package var isPlainRefund: Bool {
        concepts.subtracting([.order, .item, .laterEvent]) == .returned && !isHypothetical && !hasUnknownWord
            && !isReason
    }
}
