// Reads remarks such as `cancelled`, with which someone has struck an order off a hand-kept table.
import Guesser
import Tables

extension OrderReader {
    /// Returns whether `--no-sales` lists a remark that calls the row cancelled. The remark is then the row's status.
    func isCancelledByRemark(_ row: Row) -> Bool {
        !nonSaleStatuses.isEmpty
            && cancellingRemarks(row).contains { nonSaleStatuses.contains(ColumnName.normalised($0.text)) }
    }

    /// Keeps the remarks for a question if they call the row cancelled although it counts.
    func noteRemarks(_ row: Row, ofOrder index: Int, _ values: RowValues) {
        guard !values.isReturn, values.status == nil || values.status == .sale else { return }
        for (column, text) in cancellingRemarks(row) { doubtfulRemarks.append((index, column, text, row.number)) }
    }

    private func cancellingRemarks(_ row: Row) -> [(column: Int, text: String)] {
        columns.remarks.compactMap { column in
            guard (1...OrderReader.maxRemarkBytes).contains(row[column].count) else { return nil }
            let text = row.text(column)
            return StatusWords.isBareCancellation(text) ? (column, text) : nil
        }
    }

    /// Anything longer is a sentence.
    private static let maxRemarkBytes = 32

    /// Asks about the remarks of those orders that would otherwise count.
    func askAboutRemarks() {
        if nonSaleStatuses.contains(ColumnName.normalised(Question.emptyList)) { return }
        let open = doubtfulRemarks.filter { remark in
            let order = ledger.orders[remark.order]
            return [nil, .sale].contains(order.status) && !order.isCancelled && !order.isTest
                && (order.isPaid || columns.paidAt == nil) && order.returned.sum == 0 && order.deducted == 0
        }
        for (column, remarks) in Dictionary(grouping: open, by: \.column).sorted(by: { $0.key < $1.key }) {
            let words = Set(remarks.map(\.text)).sorted()
            refusals.add(
                Refusal(
                    "\(table.name): '\(table.columns[column].text)' says '\(remarks[0].text)' in row \(remarks[0].row). If "
                        + "such orders are cancelled, pass --no-sales \(words.joined(separator: ",").shellQuoted). If they "
                        + "count, pass --no-sales \(Question.emptyList). \(Question.unknownStatusesCount)",
                    asking: [.nonSales(in: table, column: column, among: words)]))
        }
    }
}
