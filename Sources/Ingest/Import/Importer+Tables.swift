// Opens the tables of an import, and decides which of them contain orders.
import Guesser
import Tables

/// A table that contains no orders.
struct SkippedTable {
    var table: Table
    /// The path of the table's file, as the user gave it.
    var path: String
    var kind: ColumnFinder.NonOrderKind
    var reason: String
    /// The questions about the columns that were not found.
    var questions: [Question]
    /// For a customer table, the number of imported customers whose customer id it contains.
    var matchCount = 0
    /// The number of rows in the table.
    var rows = 0

    var refusal: Refusal { Refusal(FileProblem(.columns, table.name), "\(table.name): \(reason)", asking: questions) }
}

extension Importer {
    /// Returns the tables that contain orders, with the roles of their columns, and the tables of refunds. Other tables
    /// go to `skippedTables`.
    func open(_ files: [any ImportFile]) throws(Refusal) -> (orders: [TableEvidence], refunds: [Table]) {
        var tables: [(file: Int, table: Table, columns: Columns?, skipped: SkippedTable?)] = []
        var byFile: [[Table]] = []
        for file in files {
            if choices.tableRoles[file.shortName.lowercased()] == .ignored {
                byFile.append([])
                unreadParts.append(UnreadPart(file.shortName, "named in --table"))
                continue
            }
            let found = try TableFinder.contents(of: file, limit: unpackLimit)
            if found.tables.isEmpty && !(found.lacksDates && files.count > 1) {
                throw missingHeader(in: file, isAlone: files.count == 1)
            }
            byFile.append(found.tables)
            unreadParts += found.unread
        }
        environment.noteHeaders(byFile.joined().map { $0.columns.map(\.text) })
        if !files.isEmpty, files.allSatisfy({ choices.tableRoles[$0.shortName.lowercased()] == .ignored }) {
            throw Refusal(FileProblem(.empty), "every file is left out by --table. Import the shop's orders instead")
        }
        if let file = files.first, byFile.joined().isEmpty { throw missingHeader(in: file, isAlone: true) }
        let sources: [TableFile] = byFile.joined().map(\.file)
        for source in sources {
            source.hasNamesake = sources.contains { $0 !== source && $0.name == source.name }
        }
        let selection = try TableSelection(byFile, choices, currency: environment.currency)
        byFile = selection.files
        unreadParts += selection.unread
        for role in ImportChoices.Role.allCases {
            refusals.attempt { () throws(Refusal) in try choices.check(role, against: byFile.flatMap(\.self)) }
        }
        try refusals.throwIfAny()
        try choices.checkMeanings(against: selection.saleTables)
        unmatchedMeanings = try choices.unmatchedMeanings(in: selection.saleTables)
        for (index, file) in files.enumerated() {
            for table in byFile[index] where !table.listsRefunds {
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
        let refunds = byFile.joined().filter(\.listsRefunds)
        if !hasOrders, environment.earlierOrders == nil, let table = refunds.first,
            tables.allSatisfy({ $0.skipped?.kind == .noPurchases })
        {
            throw choices.refusal(
                table, "it lists refunds: import it together with the orders, unless its rows are sales", or: [.orders])
        }
        var all: [TableEvidence] = []
        for (file, table, found, skipped) in tables {
            var columns = found
            if columns == nil, var skipped {
                if table.lentColumn.map({ !ColumnName($0).hasAny(.money) }) == true { skipped.kind = .customers }
                let refusal =
                    hasOrders
                    ? objection(
                        to: skipped, isBesideOrders: tables.contains { $0.file == file && $0.columns != nil },
                        isBesideJoin: tables.contains { !$0.table.orderTables.isEmpty })
                    : ShiftedCells.refusal(for: table) ?? skipped.refusal
                guard let refusal else {
                    skipped.rows = try table.countRows()
                    skippedTables.append(skipped)
                    continue
                }
                refusals.add(refusal)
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
        return (all, refunds)
    }

    private func missingHeader(in file: any ImportFile, isAlone: Bool) -> Refusal {
        if isAlone, let shifted = ShiftedCells.refusal(for: file) { return shifted }
        let question = choices.question(
            about: file.shortName, labelled: file.shortName, among: isAlone ? [] : [.ignored])
        return Refusal(
            FileProblem(.columns, file.shortName),
            "\(file.shortName): no header row with order columns was found. Export the orders as CSV or XLSX, with a header "
                + "row that names the customer, time and amount columns\(isAlone ? "" : ", or pass \(question.advice)")",
            asking: [question])
    }

    /// Returns the refusal for a table in which no orders were found, or nil if it may be left out. `isBesideOrders`
    /// is true if its own file has orders.
    private func objection(to skipped: SkippedTable, isBesideOrders: Bool, isBesideJoin: Bool) -> Refusal? {
        let table = skipped.table
        let finder = ColumnFinder(table: table, choices: choices, refusals: Refusals())
        if table.isQuotationOrCartTable || table.lentColumn != nil { return nil }
        if choices.role(of: table) == .orders { return skipped.refusal }
        let namesOrders = !finder.orderReferences.isEmpty && skipped.kind != .customers
        if namesOrders && finder.mayListRefunds {
            return choices.refusal(
                table, "it has no orders, but its name or some of its rows suggest refunds", or: [.refunds, .ignored])
        }
        if isBesideOrders || skipped.kind != .unclear { return nil }
        if !table.orderTables.isEmpty { return skipped.refusal }
        // Namesakes keep a table such as `clientes.csv` from having one row for each customer.
        let title = ColumnName(Table.distinctiveWords(of: table.ownName).joined(separator: " "))
        let mentionsSales = table.columns.contains { $0.hasAny([.order, .invoice, .transaction]) }
        if title.concepts == .customer && !title.hasUnknownWord && !mentionsSales { return nil }
        let hasTime = zip(table.columns, table.profiles).contains { $0.has(.time) || $1.isTime }
        let hasMoney = !table.plausibleAmounts.isEmpty || table.columns.contains { $0.hasAny([.amount, .total]) }
        let hasBuyer = table.columns.contains { $0.hasAny([.customer, .email]) }
        // A database export has further tables, such as tracks, suppliers, or the orders' shipments and payments.
        let mayBeSales = hasMoney ? hasTime || hasBuyer : hasTime && hasBuyer && !table.possibleAmounts.isEmpty
        let isUnrelated = !namesOrders && !mayBeSales
        let isDetail = !hasBuyer && (isBesideJoin || namesOrders && (!hasMoney || finder.listsPayments))
        if isUnrelated || isDetail || isBesideJoin && !hasTime && !hasMoney { return nil }
        return choices.refusal(
            table, skipped.reason, or: [.orders] + (hasMoney ? [.refunds] : []) + [.ignored], kind: .columns)
    }
}
