// WooCommerce's own export (Analytics, Orders). Its `Net Sales` lack tax and shipping, which webhooks include. The gross
// total is in `N. Revenue (formatted)`, where a refunded order has both its total and what is left: `€59.90 €54.90`.
// Each refund has a further row, which repeats that cell and has no gross amount of its own.
import Tables

package struct AnalyticsExport {
    package let customer: Int
    /// The column of gross totals. It is nil if the export lacks it, or if the user has chosen another amount.
    package let total: Int?

    /// The headers are translated, so the columns are known by their places.
    private enum Place {
        static let order = 1
        static let total = 2
        static let customerType = 5
        static let itemsSold = 7
        static let netSales = 9
    }

    /// Returns the table with the two amounts in separate columns, or the table itself if it is not this export.
    static func marking(_ table: Table, _ choices: ImportChoices) throws(Refusal) -> Table {
        let type = table.columns.indices.dropFirst().dropLast(4).first { column in
            let values = table.profiles[column].valueCounts.keys
            return !values.isEmpty && values.allSatisfy { $0 == "new" || $0 == "returning" }
                && (table.columns[column + 1].text == "Product(s)" || table.profiles[column + 1].example.contains("× "))
        }
        guard let type, [nil, .orders].contains(choices.role(of: table)) else { return table }
        let readsGross =
            type == Place.customerType && (choices.column(.amount, in: table) ?? Place.total) == Place.total
            && choices.sum(in: table) == nil && table.columns[Place.total].text.contains { $0 == "(" || $0 == "（" }
        var marked = table
        if readsGross { marked = try table.appending(["After refunds"]) { separateAmounts(in: $1) } }
        marked.analytics = AnalyticsExport(customer: type - 1, total: readsGross ? Place.total : nil)
        return marked
    }

    private static func separateAmounts(in row: Row) {
        guard let (total, remaining) = amounts(in: row.text(Place.total)) else { return }
        // A refund of only the shipping has neither items nor net sales.
        let figures = [Place.itemsSold, Place.netSales].map(row.text)
        let isRefund = figures.contains { $0.hasPrefix("-") } || !figures.contains(where: \.hasNonzeroDigit)
        if isRefund { row.refund = Row.Refund(number: "", namesSale: true, isCumulative: true) }
        row.appendCell(remaining)
        row.appendCell(isRefund ? "-\(total)" : total)
        row.swapCells(Place.total, row.count - 1)
    }

    /// Splits a cell into two amounts with the same symbol. An amount may contain spaces too, as in `1 059,90 €`.
    private static func amounts(in cell: String) -> (String, String)? {
        func symbols(_ text: String) -> [String] {
            [String(text.prefix { !$0.isNumber }), String(text.reversed().prefix { !$0.isNumber })]
        }
        for space in cell.prefix(40).indices where cell[space] == " " {
            let (first, second) = (String(cell[..<space]), String(cell[space...].dropFirst()))
            if symbols(first) == symbols(second) && symbols(first) != ["", ""] { return (first, second) }
        }
        return nil
    }

    /// Replaces what was guessed about the money of the marked `table`.
    func assignRoles(_ columns: inout Columns, in table: Table) {
        guard let total else { return }
        (columns.amount, columns.discounts, columns.doubts) = (.column(total), [], [])
        (columns.refunded, columns.remaining, columns.zeroMeansNoRefund) = (nil, table.columns.count - 1, false)
        columns.originalOrderNumber = Place.order
        columns.reasons[total] = "it includes tax and shipping"
    }
}
