// The report that shows the user how the files were interpreted: columns, orders, totals, rows that were left out, and
// an example event.
import Guesser
import Model
import Tables

extension Importer {
    package var report: String { overview(usesTopics: true) + examplesSection.sanitised }

    /// The report without the example event, and without advice about sending events to Kafka.
    package var summary: String { overview(usesTopics: false) }

    private func overview(usesTopics: Bool) -> String {
        var text = ""
        for index in tables.indices {
            text += describe(tables[index], usesTopics: usesTopics) + meanings[index].text + "\n"
        }
        for entry in unmatchedMeanings { text += "No row matches --meaning \(entry.shellQuoted)\n" }
        text += customerColumnsSection
        if tables.isEmpty { return (text + portraitsSection).sanitised }
        text +=
            skippedTablesSection + totalsSection + unmatchedCustomersSection + duplicatesSection
            + amountsSection + reconciliationSection + uncertainSection + portraitsSection
        return text.sanitised
    }

    // MARK: Columns

    private typealias ColumnLine = (role: String, column: Int?, reason: String)

    /// Returns a line for each column that has a role in an order, or a particular reason to have none.
    private func columnLines(_ parsed: ParsedTable) -> [ColumnLine] {
        let table = parsed.table
        var lines: [ColumnLine] = []
        let columns = parsed.columns
        var reasons = columns.reasons
        for role in ImportChoices.Role.allCases {
            if let column = choices.column(role, in: table) { reasons[column] = "chosen with --\(role.rawValue)" }
        }
        for column in columns.amount.columns where columns.hasStatedSum { reasons[column] = "chosen with --amount" }
        if let column = columns.salesOptionColumn { reasons[column] = "it contains the statuses listed in --sales" }
        let contacts = contactColumns(parsed)
        func add(_ role: String, _ column: Int?, _ notes: String...) {
            // A table of refunds has a blank column for the roles that it lacks.
            guard let column, !table.columns[column].text.isEmpty || table.profiles[column].filledRows > 0 else {
                return
            }
            // A second line of the header, such as Tally's `Inwards Qty`, is no example of an amount.
            let row =
                columns.amounts.contains(column) ? table.sample.first(where: { $0[column].amountShape != nil }) : nil
            let value: String = row?[column] ?? table.profiles[column].example
            let example = contacts.contains(column) ? "contact details, not shown" : "such as \(value.prefix(32))"
            lines.append((role, column, ([example] + notes.filter { !$0.isEmpty }).joined(separator: "; ")))
        }
        func addWithReason(_ role: String, _ column: Int?, _ note: String = "") {
            guard let column else { return }
            add(
                role, column,
                reasons[column]
                    ?? (table.columns[column].concepts.isEmpty ? "detected from its values" : "detected from its name"),
                note)
        }
        if columns.refundTable != nil { addWithReason("order", columns.originalOrderNumber) }
        addWithReason(
            columns.refundTable == nil ? "order" : "refund", columns.firstRowOrderID ?? columns.orderKey,
            columns.areNumbersReused ? "numbers are reused on other days" : "")
        if columns.groupsByDay {
            lines.append(("order", nil, "a customer's rows of one day are an order"))
        } else if columns.groupsByTotal {
            lines.append(("order", nil, "a customer's rows with one time and amount are an order"))
        } else if columns.orderKey == nil && columns.refundTable == nil {
            lines.append(("order", nil, "each row is an order: use --order to choose a column of order numbers"))
        }
        if columns.firstRowOrderID != nil { add("  grouped by", columns.orderKey) }
        if columns.shownNumber != columns.orderKey { add("  number", columns.shownNumber) }
        add("  payment", columns.paymentID)
        for column in columns.paidOrders { add("  pays for", column) }
        for (index, column) in columns.customers.enumerated() {
            let name = table.columns[column]
            let isName = table.profiles[column].isTextWithoutDigits && !name.hasAny([.login, .number, .email])
            let likeness = table.profiles[column].isMasked ? "masked id" : isName ? "name" : nil
            addWithReason(
                index == 0 ? "customer" : "  fallback", column,
                likeness.map { "two people with the same \($0) count as one customer" } ?? "")
        }
        add("  with", columns.fullName.map { $0.given == columns.customers[0] ? $0.family : $0.given })
        add("  fallback", columns.guestName.first, "for guests", "two guests with the same name count as one customer")
        add("  with", columns.guestName.dropFirst().first)
        for (index, column) in columns.times.enumerated() {
            let showsDateOrder = parsed.dateOrder != nil && table.profiles[column].isTime
            addWithReason(
                index == 0 ? "time" : "  fallback", column,
                showsDateOrder ? (parsed.dateOrder == .dayFirst ? "day first" : "month first") : "")
        }
        add("  time of day", columns.timeOfDay)
        add("  time zone", columns.zone)
        switch columns.amount {
        case .column(let column) where columns.refundTable != nil:
            addWithReason("refunded", column)
            if columns.refundTable?.listsWholeOrders == true {
                lines.append(("refunded", nil, "each listed order was returned in full"))
            }
        case .column(let column):
            addWithReason(
                "amount", column,
                parsed.isSummed && !parsed.startsWithTotal ? "the rows of an order are added up" : "once for each order"
            )
        case .product(let price, let quantity):
            let rows = parsed.isSummed ? "the rows of an order are added up" : "a duplicate row counts once"
            addWithReason("amount", price, "times '\(table.columns[quantity].text)', \(rows)")
        case .parts(let plus, let minus):
            for (index, column) in plus.enumerated() { addWithReason(index == 0 ? "amount" : "  plus", column) }
            for column in minus { add("  minus", column) }
        }
        add("  plus", columns.shipping, "once for each order")
        for discount in columns.discounts { add("  minus", discount.column, discount.note) }
        addWithReason(
            "refunded", columns.refunded ?? columns.refundList, parsed.repeatsRefunds ? "once for each order" : "")
        add("refund", columns.remaining, "what remains after refunds")
        addWithReason("currency", columns.currency)
        for column in columns.statuses {
            addWithReason(
                "status", column, columns.deliveryStatuses.contains(column) ? "only for cancellations and returns" : "")
        }
        let account = table.rows as? AccountRows
        if let column = account?.spendingColumn, !columns.statuses.contains(column) {
            add("status", column, "it tells sales from spending")
        }
        if let column = account?.flow.amounts?.spending, column != account?.spendingColumn {
            lines.append(("refund", column, "read only in the rows that are refunds"))
        }
        for column in StatedMeanings(table, choices).columns where !lines.contains(where: { $0.column == column }) {
            add("status", column, "named in --meaning")
        }
        addWithReason("paid", columns.paidAt, "unpaid if empty")
        addWithReason("paid", columns.isPaid, "yes or no")
        addWithReason("paid", columns.paid, "unpaid if 0")
        addWithReason("owed", columns.owed, "unpaid if it is the full amount")
        addWithReason("paid", columns.balanceImpact, "unpaid if it says Memo")
        addWithReason("cancelled", columns.isCancelled ?? columns.cancelledAt)
        for column in columns.remarks where choices.nonSaleStatuses.contains(where: StatusWords.isBareCancellation) {
            lines.append(("cancelled", column, "only by the words listed in --no-sales"))
        }
        let factor = columns.amount.quantity
        addWithReason("quantity", factor ?? columns.quantity, factor == nil ? "the amount is not multiplied by it" : "")
        let others: KeyValuePairs<String, [Int?]> = [
            "amount": [columns.creditNoteTotal], "test": [columns.test?.column],
            "refund": [columns.refundedAt, columns.returnedQuantity, columns.isReturned, columns.originalOrderNumber]
                + (columns.refundTable?.flags ?? []),
            "item": [columns.product],
        ]
        for (role, candidates) in others {
            for column in candidates where !lines.contains(where: { $0.column == column }) {
                addWithReason(role, column)
            }
        }
        let hints = reasons.filter { hint in !lines.contains { $0.column == hint.key } }
        for (column, hint) in hints.merging(alternatives(table, columns), uniquingKeysWith: { $1 }).sorted(by: <) {
            add(columns.guestName.contains(column) ? "  or" : "not read", column, hint)
        }
        return lines
    }

    private func portraitColumns(of table: Table) -> [Int] {
        portraits.columns.filter { $0.table === table }.flatMap(\.sources).flatMap(\.columns)
    }

    func readColumns(_ parsed: ParsedTable) -> [Int] {
        columnLines(parsed).filter { $0.role != "not read" }.compactMap(\.column) + portraitColumns(of: parsed.table)
    }

    /// Every column of each table of orders. A column without roles was not read.
    package var columnRoles: [(name: String, columns: [(name: String, roles: [String])])] {
        tables.map { parsed in
            var roles: [Int: Set<String>] = [:]
            var role = ""
            for line in columnLines(parsed) where !["not read", "  or"].contains(line.role) {
                // An indented line continues the role above it.
                if line.role.first != " " { role = line.role }
                if let column = line.column { roles[column, default: []].insert(role) }
            }
            for column in portraitColumns(of: parsed.table) { roles[column, default: []].insert("portrait") }
            return (parsed.table.name, parsed.table.labels.map { ($0.text, roles[$0.column]?.sorted() ?? []) })
        }
    }

    private func describe(_ parsed: ParsedTable, usesTopics: Bool) -> String {
        let (table, described) = (parsed.table, columnLines(parsed))
        var lines = described.map {
            (role: $0.role, column: $0.column.map { table.columns[$0].text } ?? "none", reason: $0.reason)
        }
        let time =
            parsed.exportTime > .min
            ? ", as of \(CivilTime.text(parsed.exportTime + parsed.utcOffset).prefix(16).replacing("T", with: " "))"
            : ""
        let header = table.headerRow == 1 ? "" : ", header in row \(table.headerRow)"
        if usesTopics && parsed.columns.refundTable == nil && !parsed.isExportTimeKnown && parsed.reportsRefunds {
            lines.append(
                (
                    "exported", "time unknown",
                    "later refunds in the live topic may be deducted twice: add --exported TIME"
                ))
        }
        let widths = (lines.map(\.role.count).max() ?? 0, lines.map { min($0.column.count, 32) }.max() ?? 0)
        let rows = parsed.rows.counted("row") + (parsed.columns.refundTable == nil ? "" : " of refunds")
        var text = "\(table.name): \(rows), \(table.format)\(header)\(time)\n"
        for line in lines {
            text += "  \(line.role.padded(widths.0))  \(line.column.padded(widths.1))  \(line.reason)\n"
        }
        // The other columns are listed without values, which may be personal data.
        let others = table.labels.filter { label in !described.contains { $0.column == label.column } }
        let portraits = portraitColumns(of: table)
        for (role, isRead) in [("portrait", true), ("not read", false)] {
            let names = others.filter { portraits.contains($0.column) == isRead }.map(\.text)
            if !names.isEmpty { text += "  \(role.padded(widths.0))  \(names.joined(separator: ", "))\n" }
        }
        return text
    }

    /// Returns the unused columns that could also be the customer or the order time, and that differ from the chosen
    /// ones.
    private func alternatives(_ table: Table, _ columns: Columns) -> [(Int, String)] {
        let others: ColumnName.Concepts = [
            .laterEvent, .dueOrBirthDate, .paid, .otherParty, .incidental, .status, .item, .phone, .email, .tax,
        ]
        func isBareDate(_ column: Int) -> Bool {
            let time: CellTime? = Array(table.profiles[column].example.utf8).withUnsafeBytes { CellTime($0) }
            return time != nil && time?.timeOfDay == nil
        }
        return table.columns.indices.compactMap { column in
            let (name, profile) = (table.columns[column], table.profiles[column])
            let isUnused = !columns.used.contains(column) || columns.guestName.contains(column)
            guard isUnused, profile.filledRows * 2 > profile.rows, !name.hasAny(others) else {
                return nil
            }
            if profile.isTime {
                let days = zip(table.parsed.days(column), table.parsed.days(columns.times[0]))
                let differs = days.contains { other, chosen in other != nil && other != chosen }
                if differs { return (column, "differs from the order date: choose it with --time") }
                // The guesser must not prefer it, because the id of an order without a number contains its time.
                let isFiner = columns.timeOfDay == nil && isBareDate(columns.times[0]) && !isBareDate(column)
                return isFiner
                    ? (column, "has the time of day, which the order date lacks: choose it with --time") : nil
            }
            let hasMoreCustomers = profile.valueCounts.count > table.profiles[columns.customers[0]].valueCounts.count
            return name.has(.customer) && name.hasAny([.number, .name]) && hasMoreCustomers
                && ColumnFinder(table: table, choices: choices, refusals: Refusals()).lastingID != columns.customers[0]
                ? (column, "it distinguishes more customers: choose it with --buyer") : nil
        }
    }

    // MARK: Customers

    /// Lists the columns of customer exports that the section `Portraits` does not account for.
    private var customerColumnsSection: String {
        var seen = Set(tables.map { ObjectIdentifier($0.table) })
        return portraits.columns.map(\.table).filter { seen.insert(ObjectIdentifier($0)).inserted }.map { table in
            let names = table.labels.filter { !portraitColumns(of: table).contains($0.column) }.map(\.text)
            return names.isEmpty ? "" : "\(table.name): not read as attributes: \(names.joined(separator: ", "))\n\n"
        }.joined()
    }

    private var skippedTablesSection: String {
        var text = ""
        for part in unreadParts { text += "\(part.text). It is left out\n" }
        for skipped in skippedTables {
            let contents = skipped.kind == .customers ? "one per customer, with no orders" : "no orders"
            let use = skipped.table.lentColumn.map { "Only '\($0)' is read" } ?? "It is left out"
            text += "\(skipped.table.name): \(skipped.rows.counted("row")), \(contents). \(use)\n"
            if skipped.kind == .unclear { text += "  If it should contain orders, note that \(skipped.reason)\n" }
            if skipped.matchCount == 0 { continue }
            text +=
                "  It has customer numbers for \(skipped.matchCount.counted("customer")) identified differently in the orders: pass --customers \(skipped.path.shellQuoted) to use those numbers\n"
        }
        return text.isEmpty ? "" : "\(text)\n"
    }

    /// Reports the customers who are missing from the customer export (`--customers`).
    private var unmatchedCustomersSection: String {
        if knownCustomers.file.isEmpty { return "" }
        let unmatched = Set(knownCustomers.unmatched(among: customers))
        if unmatched.isEmpty { return "" }
        let orders = finalOrders.orders.count {
            unmatched.contains(ledger.customerID(ofOrder: $0.ledgerIndex))
        }
        let isOne = unmatched.count == 1
        let examples = unmatched.sorted().prefix(3).map { "'\($0)'" }.joined(separator: ", ")
        return
            "  \(unmatched.count.counted("customer")) with \(orders.counted("order")) \(isOne ? "is" : "are") not in \(knownCustomers.file), and \(isOne ? "keeps their original id" : "keep their original ids"), such as \(examples).\n"
            + "    This is expected for guests, who have no customer number. Anyone else would be counted as two customers: export all customers again\n"
    }

    // MARK: Orders

    private var totalsSection: String {
        let headline = headline
        guard let days = headline.days else { return "No orders.\n" }
        func counted(_ orders: [FinalOrder]) -> String {
            "\(orders.count.counted("order")) of \(customerCount(of: orders).counted("customer"))"
        }
        var text = "\(counted(finalOrders.orders)), from \(days.first) to \(days.last)\n"
        for (currency, paid, refunded) in headline.revenue {
            text += "  \(currency.code) \(money(paid, currency.exponent))"
            text += refunded > 0 ? ", of which \(money(refunded, currency.exponent)) was refunded\n" : "\n"
        }
        let kept = finalOrders.orders.filter { $0.returned == 0 || $0.remaining > 0 }
        if kept.count < finalOrders.orders.count { text += "  Full refunds leave \(counted(kept))\n" }
        return text + linksLine + joinedSalesLine
    }

    func money(_ units: Int64, _ exponent: Int) -> String {
        let buffer = ByteBuffer()
        Decimal.append(units, exponent: exponent, to: buffer)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    private var duplicatesSection: String {
        var text = ""
        let duplicates = ledger.orders.count { $0.isReplaced }
        if duplicates > 0 {
            text +=
                "  \(duplicates) order\(duplicates > 1 ? "s appear" : " appears") in several tables, and count\(duplicates > 1 ? "" : "s") once\n"
        }
        if let (kept, replaced) = ledger.conflicts.first.map({ (ledger.orders[$0.kept], ledger.orders[$0.other]) }) {
            let exponent = ledger.currencies[max(0, Int(kept.currency))].exponent
            func sum(_ order: Order) -> String {
                "\(money(order.amount.sum, exponent)) in \(tables[Int(order.table)].table.name)"
            }
            text +=
                "    \(ledger.conflicts.count) of them with different amounts: '\(kept.id)' counts as \(sum(kept)) rather than \(sum(replaced))\n"
        }
        return text
    }

    /// Reports the orders that count in full although they were partly refunded, because the files do not give the
    /// refunded amount.
    private var uncertainSection: String {
        let orders = finalOrders.partlyReturned.map { ledger.orders[Int($0.ledgerIndex)] }
        var text = sharedNumberLines
        for (number, parsed) in tables.enumerated() {
            let rows = orders.filter { Int($0.table) == number }.map { Int($0.row) }.sorted()
            if rows.isEmpty { continue }
            let (subject, verb) = (rows.count.counted("order was", "orders were"), rows.count == 1 ? "counts" : "count")
            let list = rowList(of: rows, count: rows.count, parsed)
            text += "  \(subject) partly refunded by an unknown amount and \(verb) in full: \(list)\n"
        }
        return text.isEmpty ? "" : "Uncertain\n\(text)"
    }

    /// What the user must decide before the events can be sent, or nil if there is nothing to decide.
    package var pendingDecision: Refusal? {
        guard let order = finalOrders.partlyReturned.first.map({ ledger.orders[Int($0.ledgerIndex)] }) else {
            return nil
        }
        let parsed = tables[Int(order.table)]
        let status = parsed.columns.statuses.first { !parsed.columns.deliveryStatuses.contains($0) }
        let words = status.map { Array(parsed.table.profiles[$0].valueCounts.keys) } ?? []
        let sales = words.filter { [.sale, .partlyReturned].contains(StatusWords.meaning($0)) }.sorted().joined(
            separator: ",")
        let question = Question(
            option: "sales", text: "The files do not say how much was refunded. Should these orders count in full?",
            choices: [Question.Choice(name: "yes", detail: "count them in full", options: ["sales": sales])])
        return Refusal(
            FileProblem(.refunds, parsed.table.name, row: Int(order.row)),
            "\(finalOrders.partlyReturned.count.counted("order was", "orders were")) partly refunded by an unknown amount, as in row \(order.row) of \(parsed.table.name). "
                + "Export the orders with a refund column, or count them in full by passing --sales \(sales.shellQuoted)",
            asking: sales.isEmpty ? [] : [question.about(parsed.table)])
    }

    /// Warns if stray orders have made the table seem older than its rows, because they may be a quiet shop's real ones.
    private func strayOrderWarning(_ parsed: ParsedTable) -> String? {
        guard let strays = parsed.strays, strays.latest > parsed.exportTime else { return nil }
        func day(_ time: Int64) -> Substring { CivilTime.text(time + parsed.utcOffset).prefix(10) }
        return "\(parsed.table.name) counts as exported on \(day(parsed.exportTime)), because the date "
            + "\(day(strays.first)) follows a long pause and may be mistyped. If it is right, pass --exported "
            + "TIME, so that the file's corrections replace older records."
    }

    // MARK: Examples

    private var amountsSection: String {
        var text = (doubts + tables.compactMap(strayOrderWarning)).map { "Warning: \($0)\n" }.joined()
        if !rivals.isEmpty { text += "Other columns would give, instead of \(total)\n" }
        for rival in rivals { text += "  \(rival.total ?? "a further question") with \(rival.options)\n" }
        guard let order = workedOrder else { return text }
        let file = tables[Int(ledger.orders[Int(order.order.ledgerIndex)].table)].table.name
        text += "One order worked out: \(order.customer) on \(order.day), in \(file)\n"
        return text + order.rows.map { "  row \($0.number): \($0.formula)\n" }.joined() + "  = \(order.amount)\n"
    }

    private var examplesSection: String {
        guard let order = workedOrder?.order ?? finalOrders.orders.first else { return "" }
        let buffer = ByteBuffer()
        append(order, hidesContacts: true, to: buffer)
        return "For example\n  \(String(decoding: buffer.bytes, as: UTF8.self))\n"
    }
}

extension Table {
    /// The columns that have a name or values. One without a name is labelled by its position, such as `#3`.
    fileprivate var labels: [(column: Int, text: String)] {
        columns.enumerated().filter { !$1.text.isEmpty || profiles[$0].filledRows > 0 }
            .map { ($0, $1.text.isEmpty ? "#\($0 + 1)" : $1.text) }
    }
}

extension String {
    package func padded(_ width: Int) -> String {
        count > width ? "\(prefix(width))" : self + String(repeating: " ", count: width - count)
    }

    /// The string without terminal control characters. Cell contents are untrusted and must not control the user's
    /// terminal.
    fileprivate var sanitised: String {
        String(String.UnicodeScalarView(unicodeScalars.map { $0 != "\n" && $0.isTerminalControl ? " " : $0 }))
    }
}
