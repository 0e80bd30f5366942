// Finds the columns that are no statuses, but may still show that a row is no sale: a ledger's kinds of entry, and
// remarks. Only the user knows whether such rows count, so the import asks for `--no-sales`.
import Tables

extension ColumnFinder {
    /// Returns the column that tells a ledger's sales from the money that customers pay in for them. If both counted,
    /// every sale would count twice. In a cash book or a payment bill, both are income.
    var ledgerColumn: Int? {
        if table.rows is AccountRows { return nil }
        return names.indices.first { column in
            let values = profiles[column].valueCounts.keys
            return profiles[column].isMostlyFilled && values.count <= 20 && !names[column].hasAny([.paid, .item])
                && values.contains(where: StatusWords.isSaleEntry) && values.contains(where: StatusWords.isMoneyPaidIn)
        }
    }

    /// Makes the `ledgerColumn` a status column if the user has said which of its rows count, and otherwise asks.
    func readLedgerColumn(_ column: Int, _ columns: inout Columns) {
        let values = profiles[column].valueCounts.keys.sorted()
        let isSettled = StatedMeanings(table, choices).settles(values.filter(StatusWords.isMoneyPaidIn), in: column)
        if isSettled || hasValue(column, among: choices.nonSaleStatuses)
            || choices.nonSaleStatuses.contains(Question.emptyList)
        {
            columns.statuses.append(column)
            columns.entryKind = column
            columns.reasons[column] = "it tells sales from the money paid in"
            return
        }
        // The answer to which of this column's values are sales settles the money paid in too.
        if CashFlow(table, choices).doubt?.questions.first?.column == names[column].text { return }
        let paidIn = values.filter(StatusWords.isMoneyPaidIn).joined(separator: ",")
        let unclear = values.filter { [nil, .sale].contains(StatusWords.meaning($0)) || StatusWords.isMoneyPaidIn($0) }
        refusals.add(
            Refusal(
                "\(table.name): '\(names[column].text)' lists both sales and the money that customers pay in, so a sale "
                    + "may count twice. List the values that are not sales, as in --no-sales \(paidIn.shellQuoted). If "
                    + "all of them are sales, pass --no-sales \(Question.emptyList). \(Question.unknownStatusesCount)",
                asking: [.nonSales(in: table, column: column, among: unclear)]))
    }

    /// Returns true for a column of remarks. It has such a name. In a table without statuses, it may instead have an
    /// unknown name and a text in only some rows.
    func isRemark(_ column: Int) -> Bool {
        let (name, profile) = (names[column], profiles[column])
        guard profile.textsWithoutDigits > 0, !name.hasAny([.status, .shipping, .otherParty]) else { return false }
        return name.mentions(ColumnFinder.remarkHeaders)
            || name.concepts.isEmpty && profile.filledRows * 2 <= profile.rows && !showsStatuses
    }

    /// Whether a column evidently holds statuses. Unlike `Columns.hasStatus`, this is known before they are chosen.
    private var showsStatuses: Bool {
        names.indices.contains { column in
            names[column].has(.status) && profiles[column].valueCounts.keys.contains { StatusWords.meaning($0) != nil }
                || looksLikePaymentStatus(column)
        }
    }

    private static let remarkHeaders = Vocabulary.stems(
        """
        note, remark, comment, =memo, notiz, bemerkung, anmerkung, kommentar, remarque, =nota, =notas, observa, \
        comentari, opmerking, =uwagi, catatan, примечан, коммент, 备注, 備註, 備考, 비고
        """)
}
