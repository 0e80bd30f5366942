// Finds the order number column of an imported table. Candidates are chosen by name, and their values must confirm the
// choice. A visit is a group of rows with the same customer and the same day. All rows of an order normally belong to
// one visit.
import Tables

extension ColumnFinder {
    /// The candidates for `Columns.orderKey` and `Columns.firstRowOrderID`, chosen by name alone.
    typealias OrderNumberColumns = (key: Int?, id: Int?)

    /// Chooses the order number columns by name. `isAllowed` can reject a column based on its values.
    func orderNumbers(time: Int?, isAllowed: (Int) -> Bool = { _ in true }) -> OrderNumberColumns {
        if choices.isDeclaredAbsent(.order) { return (nil, nil) }
        if let chosen = userColumn(for: .order) { return (chosen, nil) }
        // In a file that names no customers, the order number may stand in for them.
        let standIn = userColumn(for: .buyer).flatMap {
            isClearlyOrderNumber($0) && names[$0].normalised != "name" ? $0 : nil
        }
        let free = names.indices.filter { $0 == standIn || !hasRole($0, otherThan: .order) }
        var scored = free.map { ($0, score(asOrderNumber: $0, time)) }.filter { $0.1 > 0 && isAllowed($0.0) }
        // A payment is identified by its own id, as in the webhooks. A subscription has no order in its metadata.
        if scored.contains(where: { names[$0.0].normalised == "id" }) { scored.removeAll { isMetadata($0.0) } }
        // `Work order number` merely contains the name of a plain `Order` column.
        scored = scored.filter { key in
            !names[key.0].isQualified
                || !scored.contains { names[$0.0].has(.order) && $0.1 >= 50 && isPlain($0.0, beside: key.0) }
        }
        guard let maxFilled = scored.map({ profiles[$0.0].filledRows }).max() else { return (nil, nil) }
        var keys = scored.filter { profiles[$0.0].filledRows * 10 >= maxFilled * 9 }
        // If one candidate repeats over several rows, then any candidate that changes on every row is a line number
        // rather than an order number.
        if keys.contains(where: { profiles[$0.0].repeated > 0 && $0.1 >= 30 }) {
            keys.removeAll { profiles[$0.0].repeated == 0 && !names[$0.0].has(.order) }
        }
        guard let key = keys.max(by: { ($0.1, $1.0) < ($1.1, $0.0) }) else { return (nil, nil) }
        let id = scored.filter { $0.1 > key.1 && isFilled($0.0, onFirstRowsOf: key.0) }.max { $0.1 < $1.1 }
        return (key.0, id?.0)
    }

    /// Finds the order number once the customer and time columns are known. All rows of an order must agree on both.
    func findOrder(_ columns: inout Columns) throws(Refusal) {
        let (visits, time) = (Visits(table, columns), columns.times[0])
        let candidates = names.indices.filter { score(asOrderNumber: $0, time) > 0 }
        let groupings = Dictionary(uniqueKeysWithValues: candidates.map { ($0, visits.grouped(by: $0)) })
        (columns.orderKey, columns.firstRowOrderID) = orderNumbers(time: time) { isConfirmedByValues($0, groupings) }
        if columns.orderKey == nil, !choices.isDeclaredAbsent(.order),
            let found = try orderNumberByValues(visits, beside: columns)
        {
            columns.orderKey = found
            columns.reasons[found] = "rows with the same value have the same customer and day"
        }
        guard let key = columns.orderKey else { return }
        let grouping = visits.grouped(by: key)
        columns.areNumbersReused =
            grouping.otherCustomers >= 2 && grouping.otherCustomers > grouping.conflicting - grouping.otherCustomers
        columns.hasOneRowPerOrder = Set(table.sample).count == table.parsed.groups(by: key).count
        let rowsArePayments = names.indices.contains {
            $0 != key && names[$0].hasAll([.paid, .number]) && profiles[$0].isMostlyDistinct
                && profiles[$0].filledRows == profiles[$0].rows
        }
        // Unless the column is named as an order number, a row without a number can still be an order, but only if the
        // rows are payments or many of them lack a number. An occasional row without a number is more likely to be an
        // opening balance.
        columns.isNumberOptional =
            !names[key].has(.order)
            && (rowsArePayments || !names[key].has(.invoice) && profiles[key].filledRows * 5 < profiles[key].rows * 4)
        columns.rowsAreInstalments =
            rowsArePayments && names[time].has(.paid) && grouping.conflicting > grouping.matchingRows
            && !names[columns.amounts[0]].hasAny([.total, .order, .invoice])
    }

    /// Returns true if the column's values are consistent with order numbers. `groupings` covers all candidates that
    /// were chosen by name.
    private func isConfirmedByValues(_ column: Int, _ groupings: [Int: Visits.Grouping]) -> Bool {
        guard let grouping = groupings[column] else { return false }
        let (name, profile) = (names[column], profiles[column])
        // Reject a constant, such as a single invoice number for a whole month. Numbers truncated by a spreadsheet pass
        // this check and are refused later.
        let isTruncated = profile.example.count > 15 || profile.example.uppercased().contains("E+")
        if profile.valueCounts.count == 1 && grouping.conflicting >= 2 && !isTruncated { return false }
        // A clearly named column may repeat its values, because a till reuses receipt numbers and a refund reuses the
        // number of its sale.
        if grouping.conflicting == 0 || isClearlyOrderNumber(column) && name.hasAny([.order, .invoice]) { return true }
        let others = groupings.filter { $0.key != column && profiles[$0.key].filledRows >= profile.filledRows }
        // A value that is scattered over many customers and days may be the id of a branch or of a payment method.
        if grouping.isScattered,
            others.contains(where: {
                $1.isConsistent && isClearlyOrderNumber($0) || $1.conflicting == 0 && names[$0].normalised == "id"
            })
        {
            return false
        }
        if isClearlyOrderNumber(column) { return true }
        if others.values.contains(where: { $0.conflicting == 0 && $0.matchingRows >= max(1, grouping.matchingRows) }) {
            return false
        }
        return name.normalised == "id"
            || !grouping.isPerCustomer && (grouping.isConsistent || grouping.conflicting <= grouping.matchingRows)
    }

    /// Looks for order numbers among the columns with unrecognised names. A column qualifies if its values group the
    /// rows by visit.
    private func orderNumberByValues(_ visits: Visits, beside columns: Columns) throws(Refusal) -> Int? {
        let found = unknownColumns(given: columns).filter { column in
            let profile = profiles[column]
            guard profile.isMostlyFilled, profile.valueCounts.count > 1, profile.endsInDigit || profile.isUppercaseCode,
                !profile.isTime,
                !profile.isTimeOfDay,
                !profile.isYesOrNo,
                !profile.valueCounts.keys.contains(where: { profile.isAmount && $0.contains { ".,-".contains($0) } })
            else { return false }
            let grouping = visits.grouped(by: column)
            // Unless it is the first column, it must also have different values for the same customer. Otherwise it
            // may be a customer attribute such as a postcode, which groups the rows equally well if no one orders
            // twice.
            return grouping.identifiesVisits
                && (grouping.laterVisitsWithNewValue + grouping.newValuesWithinVisit > 0 || column == 0)
        }
        guard let first = found.first else { return nil }
        let grouping = visits.grouped(by: first)
        if found.count == 1 && grouping.matchingRows >= 2 && grouping.laterVisitsWithNewValue > 0
            && grouping.newValuesWithinVisit <= grouping.matchingRows
        {
            return first
        }
        throw Refusal(
            "\(table.name): several rows have the same customer, day and '\(names[first].text)', such as '\(profiles[first].example)'. "
                + "If that column is the order number, pass --order \(quoted(first)). If each row is a separate order, pass --order none",
            asking: [.column(.order, in: table, among: [first])])
    }

    /// Returns true for `Order no`, `Invoice` and Shopify's `Name`, but not for `Purchase month` or a bare `Number`.
    func isClearlyOrderNumber(_ column: Int) -> Bool {
        let name = names[column]
        if name.normalised == "name" { return true }
        return name.hasAny([.order, .invoice, .transaction]) && (name.has(.number) || !name.hasUnknownWord)
    }

    private func score(asOrderNumber column: Int, _ time: Int?) -> Int {
        let (name, profile) = (names[column], profiles[column])
        guard profile.filledRows > 0, !profile.isTime, !profile.isEmail else { return 0 }
        let excludedConcepts: ColumnName.Concepts = [
            .item, .customer, .status, .currency, .otherParty, .incidental, .quantity, .total, .original, .otherAmount,
            .phone,
            .email, .lifetime, .zone, .shipping, .tax, .discount, .laterEvent, .dueOrBirthDate, .returned,
        ]
        if ColumnFinder.orderCountHeaders.contains(name.normalised) && profile.isAmount { return 0 }
        if name.hasAny(excludedConcepts) || !name.has(.number) && (name.has(.time) || profile.isMoney) { return 0 }
        // A name that ends in "by", such as `Invoice approved by`, refers to a person and not to an order.
        if name.normalised.hasSuffix(" by") { return 0 }
        if name.has(.amount) && !name.has(.number) && !isDocument(column) { return 0 }
        if profile.isAmount && ["bruta", "bruto", "neta", "neto", "net"].contains(where: name.normalised.hasSuffix) {
            return 0
        }
        // A column with negative numbers holds amounts such as fees. An order number is never negative.
        if profile.isAmount && profile.valueCounts.keys.contains(where: { $0.hasPrefix("-") }) { return 0 }
        var score = name.has(.order) ? 50 : name.has(.transaction) ? 35 : name.has(.invoice) ? 30 : 0
        if score > 0 && name.has(.paid) { score -= 10 }
        if score > 0 && name.has(.number) { score += 20 }
        if name.normalised == "id" { score = 60 }
        if score == 0, name.normalised == "name", profile.endsInDigit { score = 40 }
        if score == 0, name.has(.number), !name.has(.name), !spansSeveralDays(column, time) { score = 10 }
        // "Orden" may mean a rank or the buyer's own reference, but it is still a better candidate than a house number.
        if score == 10 && name.normalised.hasSuffix("orden") { score = 15 }
        // A column of words rather than numbers holds the title of a deal or the name of the other party.
        let holdsText =
            profile.isMultiWordName || profile.isFreeText || profile.isTextWithoutDigits && !profile.isUppercaseCode
        return holdsText || name.has(.company) && !name.has(.number) || name.has(.name) && name.normalised != "name"
            ? 0 : score
    }

    /// Returns true if the same number occurs on different days, as the id of a shop or a campaign does.
    private func spansSeveralDays(_ column: Int, _ time: Int?) -> Bool {
        guard let time else { return false }
        var lastDayByValue: [String: Int64?] = [:]
        var (sameDayCount, otherDayCount, days) = (0, 0, Set<Int64?>())
        for (row, day) in zip(table.sample, table.parsed.days(time)) where !row[column].isEmpty {
            if let previousDay = lastDayByValue.updateValue(day, forKey: row[column]) {
                if previousDay == day { sameDayCount += 1 } else { otherDayCount += 1 }
            }
            days.insert(day)
        }
        return otherDayCount > sameDayCount || lastDayByValue.count * 2 < days.count
    }

    /// Returns true if the column is filled on the first row of each order and empty on all the others.
    private func isFilled(_ column: Int, onFirstRowsOf key: Int) -> Bool {
        var previous = ""
        for row in table.sample where !row[key].isEmpty {
            if row[column].isEmpty != (row[key] == previous) { return false }
            previous = row[key]
        }
        return true
    }
}
