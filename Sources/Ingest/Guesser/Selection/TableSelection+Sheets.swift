// Keeps the sheets of a workbook from being added up if they have different columns, because one of them may be a
// summary or a second view of the same sales.
import Model
import Tables

extension TableSelection {
    /// A sheet that could be read as orders.
    private struct Sheet {
        let table: Table
        /// The names of its customer, time and amount columns. Sheets with the same layout are added up, whatever the
        /// order of their columns, and even if one has an extra column such as a note.
        let layout: [String]
        /// Whether its header names an order number or a date. Otherwise only its values look like orders.
        let isPlausible: Bool

        var amountName: String { layout[2] }
    }

    /// Leaves out each sheet that is not plausible, unless it names its amount as a plausible sheet does. Throws if the
    /// remaining sheets have different layouts, because the user must then choose.
    mutating func selectSheets(ofFile file: Int) throws(Refusal) {
        var sheets = orderSheets(ofFile: file)
        let amountNames = sheets.filter(\.isPlausible).map(\.amountName)
        for sheet in sheets where !amountNames.isEmpty && !amountNames.contains(sheet.amountName) {
            let rows = try sheet.table.countRows().counted("row")
            unread.append(UnreadPart(sheet.table.name, "\(rows), other columns than the orders (--sheet all adds it)"))
            files[file].removeAll { $0.isInSameSheet(as: sheet.table) }
            sheets.removeAll { $0.table === sheet.table }
        }
        guard let other = sheets.first(where: { $0.layout != sheets[0].layout }) else { return }
        let answers = sheetOptions(among: sheets)
        let reason = "\(sheets[0].table.name) and \(other.table.name) have different columns. "
        let options = answers.map { "--sheet \($0.shellQuoted)" }.joined(separator: " or ")
        throw Refusal(
            "\(reason)Choose the orders with \(options), or add them up with --sheet all",
            asking: [.sheet(among: answers + ["all"], because: reason)])
    }

    private func orderSheets(ofFile file: Int) -> [Sheet] {
        var sheets: [Sheet] = []
        for table in files[file] where table.sheet != nil && !table.isContinuation && !table.listsRefunds {
            let finder = finder(table)
            // A sheet whose columns are unclear, so that `find` throws, may still hold orders.
            if case ColumnFinder.Classification.none? = try? finder.find() { continue }
            guard let columns = finder.assumedColumns() else { continue }
            let (customer, time) = (table.columns[columns.customers[0]], table.columns[columns.times[0]])
            let names = [customer, time, table.columns[columns.amounts[0]]].map(\.normalised)
            let twin = sheets.first { $0.table.hasSameColumns(table) }
            let isPlausible = finder.namedOrderKey != nil || time.has(.time)
            sheets.append(Sheet(table: table, layout: twin?.layout ?? names, isPlausible: isPlausible))
        }
        return sheets
    }

    /// Returns one value of `--sheet` for each layout. It names every sheet but those of the other layouts, so that a
    /// sheet of returns is still read. For example, the values may be `Shop,Returns` and `Till,Returns`.
    private func sheetOptions(among sheets: [Sheet]) -> [String] {
        var options: [String] = []
        for chosen in sheets {
            let kept = files.joined().filter { table in
                !sheets.contains { $0.table.isInSameSheet(as: table) && $0.layout != chosen.layout }
            }
            let option = kept.flatMap { $0.orderTables + [$0] }.compactMap(\.sheet).joined(separator: ",")
            if !options.contains(option) { options.append(option) }
        }
        return options
    }
}
