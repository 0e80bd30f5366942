// Which column numbers the orders: its name proposes it, and its values must bear that out.

extension ColumnFinder {
    /// What `Columns` has as `key` and `id`, by names alone.
    typealias Numbers = (key: Int?, id: Int?)

    /// `holds`: whether the values of a column allow it.
    func orderNumbers(time: Int?, holds: (Int) -> Bool = { _ in true }) -> Numbers {
        if choices.lacks(.order) { return (nil, nil) }
        if let chosen = chosen(.order) { return (chosen, nil) }
        let scored = names.indices.map { ($0, score(ofNumber: $0, time)) }.filter { $0.1 > 0 && holds($0.0) }
        guard let fullest = scored.map({ looks[$0.0].filled }).max() else { return (nil, nil) }
        var keys = scored.filter { looks[$0.0].filled * 10 >= fullest * 9 }
        // A number for each row is none of the order if another one is the same on several.
        if keys.contains(where: { looks[$0.0].repeated > 0 && $0.1 >= 30 }) {
            keys.removeAll { looks[$0.0].isUnique && !names[$0.0].has(.order) }
        }
        guard let key = keys.max(by: { ($0.1, $1.0) < ($1.1, $0.0) }) else { return (nil, nil) }
        let id = scored.filter { $0.1 > key.1 && stands($0.0, onFirstRowsOf: key.0) }.max { $0.1 < $1.1 }
        return (key.0, id?.0)
    }

    /// Once it is known who bought, and when: the rows of one order agree in both.
    func findOrder(_ columns: inout Columns) throws(Refusal) {
        let visits = Visits(table, columns)
        let time = columns.times[0]
        let groupings = Dictionary(
            uniqueKeysWithValues: names.indices.filter { score(ofNumber: $0, time) > 0 }.map {
                ($0, visits.grouped(by: $0))
            })
        (columns.key, columns.id) = orderNumbers(time: time) { column in
            guard let rows = groupings[column] else { return false }
            // The number of one invoice for a whole month, say. Numbers that a spreadsheet cut are refused later.
            let isCut = looks[column].example.count > 15 || looks[column].example.uppercased().contains("E+")
            if looks[column].values.count == 1 && rows.apart >= 2 && !isCut { return false }
            if rows.apart == 0 { return true }
            // The number of a way to pay, say, where the rows have a number of their own.
            if rows.ofOthers > 10 * max(1, rows.together), !names[column].hasAny([.order, .invoice]),
                groupings.contains(where: { $1.apart == 0 && score(ofNumber: $0, time) >= 30 })
            {
                return false
            }
            if isPlainlyNumber(column) { return true }
            let isOutdone = groupings.values.contains { $0.apart == 0 && $0.together >= max(1, rows.together) }
            return !isOutdone && (names[column].plain == "id" || !rows.isOfCustomers && rows.apart <= rows.together)
        }
        let isOfRows =
            columns.key.map {
                looks[$0].isUnique && looks[$0].filled == looks[$0].rows
                    && !names[$0].hasAny([.order, .invoice, .deal])
            } ?? true
        if isOfRows, !isSettled(.order), let found = try numberByValues(visits, beside: columns) {
            (columns.key, columns.id) = (found, nil)
            columns.reasons[found] = "the rows with one of them have one customer and one day"
        }
        guard let key = columns.key else { return }
        let rows = visits.grouped(by: key)
        columns.areNumbersReused = rows.ofOthers >= 2 && rows.ofOthers > rows.apart - rows.ofOthers
        let orders = Dictionary(grouping: table.sample) { $0[key] }.values
        columns.hasOneRowEach = orders.allSatisfy { rows in rows.allSatisfy { $0 == rows[0] } }
        let areRowsPayments = names.indices.contains {
            $0 != key && names[$0].hasAll([.paid, .number]) && looks[$0].isOnceEach
                && looks[$0].filled == looks[$0].rows
        }
        columns.isNumberOptional = !names[key].has(.order) && (!names[key].has(.invoice) || areRowsPayments)
        columns.areInstalments = areRowsPayments && names[time].has(.paid) && rows.apart > rows.together
    }

    /// A column whose name says nothing, and that holds the rows of a visit together.
    private func numberByValues(_ visits: Visits, beside columns: Columns) throws(Refusal) -> Int? {
        let found = unknownColumns(beside: columns).filter { column in
            let look = looks[column]
            guard look.filled * 10 >= look.rows * 9, look.isNumbered || look.isCode, !look.isTime, !look.isClock,
                !look.isYesOrNo,
                !look.values.keys.contains(where: { look.isAmount && $0.contains { ".,-".contains($0) } })
            else { return false }
            let rows = visits.grouped(by: column)
            return rows.together > (rows.split == 0 ? 0 : 1) && rows.apart * 20 <= rows.together
                && rows.kept * 20 <= rows.changed && look.values.count > 1
        }
        guard let first = found.first else { return nil }
        // Where nobody comes twice, a postcode holds them together as well.
        let rows = visits.grouped(by: first)
        if found.count == 1 && rows.together >= 2 && rows.changed + rows.split > 0 && rows.split <= rows.together {
            return first
        }
        throw Refusal(
            "\(table.name): several rows have the same customer, day and '\(names[first].text)', such as '\(looks[first].example)'. "
                + "If that is the number of their order: --order \(quoted(first)). If each row is an order: --order "
                + (columns.key.map(quoted) ?? "none"))
    }

    /// `Order no`, `Invoice`, Shopify's `Name`; and not `Purchase month`, or a bare `Number`.
    private func isPlainlyNumber(_ column: Int) -> Bool {
        let name = names[column]
        if name.plain == "name" { return true }
        return name.hasAny([.order, .invoice, .deal]) && (name.has(.number) || !name.hasUnknownWord)
    }

    private func score(ofNumber column: Int, _ time: Int?) -> Int {
        let (name, look) = (names[column], looks[column])
        guard look.filled > 0, !look.isTime, !look.isEmail else { return 0 }
        let others: ColumnName.Concepts = [
            .item, .customer, .status, .currency, .other, .aside, .quantity, .total, .original, .part, .phone,
            .email, .lifetime, .zone, .shipping, .tax, .discount, .later, .future, .returned,
        ]
        if ColumnFinder.counts.contains(name.plain) && look.isAmount { return 0 }
        if name.hasAny(others) || !name.has(.number) && (name.has(.time) || look.isMoney) { return 0 }
        // `Invoice approved by`.
        if name.plain.hasSuffix(" by") { return 0 }
        let isDocument = ColumnFinder.documents.contains(where: name.plain.contains)
        if name.has(.amount) && !name.has(.number) && !isDocument { return 0 }
        // A fee has a minus, and no number has.
        if look.isAmount && look.values.keys.contains(where: { $0.hasPrefix("-") }) { return 0 }
        var score = name.has(.order) ? 50 : name.has(.deal) ? 35 : name.has(.invoice) ? 30 : 0
        if score > 0 && name.has(.paid) { score -= 10 }
        if score > 0 && name.has(.number) { score += 20 }
        if name.plain == "id" { score = 60 }
        if score == 0, name.plain == "name", look.isNumbered { score = 40 }
        if score == 0, name.has(.number), !name.has(.name), !isOfSeveralDays(column, time) { score = 10 }
        // It may be a rank, or the buyer's own number; but it is more than the number of a house.
        if score == 10 && name.plain.hasSuffix("orden") { score = 15 }
        // Words where a number should be: the name of a deal, or who it is made with.
        let isWords = look.isName || look.isPhrase || look.isWord && !look.isCode
        return isWords || name.has(.company) && !name.has(.number) || name.has(.name) && name.plain != "name"
            ? 0 : score
    }

    /// The same number stands on rows of different days: it is a shop's, or a campaign's.
    private func isOfSeveralDays(_ column: Int, _ time: Int?) -> Bool {
        guard let time else { return false }
        var last: [String: Int64?] = [:]
        var (same, other, days) = (0, 0, Set<Int64?>())
        for (row, day) in zip(table.sample, table.parsed.days(time)) where !row[column].isEmpty {
            if let known = last.updateValue(day, forKey: row[column]) {
                if known == day { same += 1 } else { other += 1 }
            }
            days.insert(day)
        }
        return other > same || last.count * 2 < days.count
    }

    /// The column is empty where a row goes on with the order of the one before, and only there.
    private func stands(_ column: Int, onFirstRowsOf key: Int) -> Bool {
        var before = ""
        for row in table.sample where !row[key].isEmpty {
            if row[column].isEmpty != (row[key] == before) { return false }
            before = row[key]
        }
        return true
    }
}
