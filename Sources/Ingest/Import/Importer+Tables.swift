// Opens the tables of an import, and decides which of them contain orders.

/// A table that contains no orders.
struct SkippedTable {
    var table: Table
    /// The path of the table's file, as the user gave it.
    var path: String
    var kind: ColumnFinder.NonOrderKind
    var reason: String
    /// The questions about the columns that were not found.
    var questions: [Question]
    /// For a customer table, the number of imported customers whose customer id it contains. For a returns table, the
    /// number of orders that it matches.
    var matchCount = 0
    /// The number of rows in the table.
    var rows = 0
}

extension Importer {
    /// Returns the tables that contain orders, with the roles of their columns. Other tables go to `skippedTables`.
    func open(_ files: [any ImportFile]) throws(Refusal) -> [TableEvidence] {
        var tables: [(file: Int, table: Table, columns: Columns?, skipped: SkippedTable?)] = []
        var byFile: [[Table]] = []
        for file in files {
            let found = try TableFinder.contents(of: file)
            if found.tables.isEmpty {
                throw Refusal(
                    "\(file.shortName): no header row with order columns was found. Export the orders as CSV or XLSX, with a header row that names the customer, time and amount columns"
                )
            }
            byFile.append(found.tables)
            unreadParts += found.unread
        }
        environment.noteHeaders(byFile.joined().map { $0.columns.map(\.text) })
        let sources: [TableFile] = byFile.joined().map(\.file)
        for source in sources {
            source.hasNamesake = sources.contains { $0 !== source && $0.name == source.name }
        }
        let selection = try TableSelection(byFile, choices)
        byFile = selection.files
        unreadParts += selection.unread
        for role in ImportChoices.Role.allCases {
            refusals.attempt { () throws(Refusal) in try choices.check(role, against: byFile.flatMap(\.self)) }
        }
        try refusals.throwIfAny()
        for (index, file) in files.enumerated() {
            for table in byFile[index] {
                let finder = ColumnFinder(table: table, choices: choices, refusals: refusals)
                switch refusals.attempt(finder.find) {
                case .some(.orders(let columns)): tables.append((index, table, columns, nil))
                case .some(.none(let kind, let reason, let questions)):
                    let skipped = SkippedTable(
                        table: table, path: file.name, kind: kind, reason: reason, questions: questions)
                    tables.append((index, table, nil, skipped))
                case nil: tables.append((index, table, finder.assumedColumns(), nil))
                }
            }
        }
        // A short sheet may have too few rows to detect its columns. Reuse the columns detected in a table with the
        // same header.
        for index in tables.indices where tables[index].columns == nil && !tables[index].table.isQuotationOrCartTable {
            tables[index].columns =
                tables.first { $0.columns != nil && $0.table.hasSameColumns(tables[index].table) }?.columns
        }
        let hasOrders = tables.contains { $0.columns != nil }
        var all: [TableEvidence] = []
        for (file, table, found, skipped) in tables {
            var columns = found
            if columns == nil, var skipped {
                if table.lentColumn != nil { skipped.kind = .customers }
                // It is an error if a table may contain orders that cannot be read, unless another table in the same
                // file has orders.
                let fileHasOrders = tables.contains { $0.file == file && $0.columns != nil }
                // A database export may have further tables about the joined orders, such as their payments or suppliers.
                let mayHaveSales = zip(table.columns, table.profiles).contains {
                    $0.hasAny([.time, .money]) || $1.isTime || $1.isMoney
                }
                let isDetail =
                    tables.contains { !$0.table.orderTables.isEmpty } && !table.isReturnsTable
                    && !table.columns.contains { $0.has(.returned) || mayHaveSales && $0.hasAny([.customer, .email]) }
                if fileHasOrders || isDetail && table.orderTables.isEmpty || hasOrders && skipped.kind != .unclear {
                    skipped.rows = try table.countRows()
                    skippedTables.append(skipped)
                    continue
                }
                refusals.add(Refusal("\(table.name): \(skipped.reason)", asking: skipped.questions))
                if skipped.kind == .customers || table.isQuotationOrCartTable { continue }
                columns = ColumnFinder(table: table, choices: choices, refusals: refusals).assumedColumns()
            }
            guard let columns else { continue }
            refusals.attempt { () throws(Refusal) in all.append(try TableEvidence(table, columns, environment.progress))
            }
        }
        for index in all.indices {
            for opened in all where opened.table.hasSameColumns(all[index].table) {
                all[index].learn(from: opened)
            }
        }
        return all
    }
}
