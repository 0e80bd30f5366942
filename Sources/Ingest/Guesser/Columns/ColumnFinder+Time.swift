// Finds the columns of an imported table that hold the time at which an order was placed.
import Tables

extension ColumnFinder {
    /// Returns the time columns in order of preference. For each row, the first one that holds a time is used.
    func orderTimes() throws(Refusal) -> [Int] {
        if let chosen = userColumn(for: .time) {
            guard profiles[chosen].times + profiles[chosen].serialTimes > 0 else {
                throw Refusal(
                    FileProblem(.cell, table.name, column: names[chosen].text),
                    "\(table.name): --time: \(lackOfDates(in: chosen))", asking: [.column(.time, in: table)])
            }
            return [chosen]
        }
        let scores = timeScores
        guard let first = bestColumn({ scores[$0] }) else { return [] }
        let paid = bestColumn { $0 != first && names[$0].has(.paid) ? scores[$0] : 0 }
        return [first] + [paid].compactMap { $0 }
    }

    func lackOfDates(in column: Int) -> String {
        "'\(names[column].text)' has no readable dates, only values such as '\(profiles[column].example)'"
    }

    /// Refuses the table if the values suggest that the wrong time column was chosen, and no column name clearly
    /// identifies the order date.
    func checkTime(_ columns: Columns) throws(Refusal) {
        guard userColumn(for: .time) == nil else { return }
        let (time, scores) = (columns.times[0], timeScores)
        if !names[time].has(.time), names[time].hasAny([.quantity, .price, .total, .email]) {
            throw Refusal(
                FileProblem(.columns, table.name, column: names[time].text),
                "\(table.name): '\(names[time].text)' unexpectedly contains dates, such as '\(profiles[time].example)'. Check that the headers in row \(table.headerRow) line up with "
                    + "their columns. If it is the order date, pass --time \(quoted(time))",
                asking: [.column(.time, in: table)])
        }
        let isGenericDate =
            scores[time] == ColumnFinder.genericTimeScore
            && ColumnFinder.genericDateHeaders.contains(names[time].normalised.replacing(" utc", with: ""))
        guard scores[time] <= ColumnFinder.genericTimeScore, !isGenericDate else { return }
        let visits = Visits(table, columns)
        for other in names.indices
        where other != time && scores[other] > 0 && profiles[other].filledRows >= profiles[time].filledRows {
            guard !names[other].hasAny([.laterEvent, .paid, .signUp, .customer, .item]) else { continue }
            var alternative = columns
            alternative.times = [other]
            // The chosen column is suspect if it is the same on all of a customer's rows, as a sign-up date is.
            let isPerCustomer =
                Visits(table, alternative).grouped(by: time).isPerCustomer
                && visits.grouped(by: other).laterVisitsWithNewValue == 0
            guard isPerCustomer || isShortlyBefore(other, time) else { continue }
            throw Refusal(
                "\(table.name): two columns could be the order date, '\(names[time].text)' and '\(names[other].text)': "
                    + "choose one with --time \(quoted(time)) or --time \(quoted(other))",
                asking: [.column(.time, in: table, among: [time, other])])
        }
    }

    /// Returns true if `one` is consistently a little earlier than `other`. An order is placed before anything else
    /// happens to it. The gap must be short, because a date of birth is earlier too.
    private func isShortlyBefore(_ one: Int, _ other: Int) -> Bool {
        let gaps = zip(table.parsed.days(one), table.parsed.days(other)).compactMap { one, other in
            one.flatMap { one in other.map { $0 - one } }
        }
        return gaps.allSatisfy { $0 >= 0 } && gaps.contains { $0 > 0 } && gaps.count { $0 <= 90 } * 2 > gaps.count
    }

    /// Headers that simply mean "date". Such a column is assumed to hold the date of whatever the row represents.
    private static let genericDateHeaders: Set<String> = [
        "date", "day", "time", "date time", "datetime", "timestamp", "datum", "fecha", "data", "dato", "tarih",
        "tanggal", "дата",
        "日期", "日付", "时间", "날짜",
    ]

    /// The score for a column name that indicates a time without saying what happened at that time.
    private static let genericTimeScore = 40

    /// The score of each column. A name that merely contains a better one, such as `Estimate order date`, ranks below a
    /// plain `Date`.
    private var timeScores: [Int] {
        let (scores, generic) = (scoresOfNames, ColumnFinder.genericTimeScore)
        return scores.indices.map { column in
            guard (generic..<ColumnFinder.closingScore).contains(scores[column]), !isAboutSale(column) else {
                return scores[column]
            }
            let hasRival = scores.indices.contains {
                scores[$0] >= generic && isPlain($0, beside: column) && isAboutSale($0)
            }
            return hasRival ? generic - 1 : scores[column]
        }
    }

    /// Returns false for a name such as `Account created`, `First order date` or `Workorder date`.
    private func isAboutSale(_ column: Int) -> Bool {
        let name = names[column]
        return !name.isQualified && !name.hasAny([.lifetime, .original])
            && (!name.hasAny([.customer, .item]) || name.hasAny([.order, .invoice, .transaction]))
    }

    private static let closingScore = 65

    private var scoresOfNames: [Int] {
        let isDealTable = names.contains { name in
            ["stage", "deal", "opportunity", "phase"].contains { name.normalised.contains($0) }
        }
        let hasOrders = names.contains { $0.has(.order) }
        return names.indices.map { column in
            let (name, profile) = (names[column], profiles[column])
            // Numbers count as spreadsheet serial dates only if the name indicates a time and not a price. Prices, such
            // as `Compare at price`, may fall in the same range.
            let isSerial = profile.isSerialTime && name.has(.time) && !name.hasAny([.zone, .price, .total])
            guard profile.isTime || isSerial, !name.has(.dueOrBirthDate), !table.beginsLate(column) else { return 0 }
            if name.has(.laterEvent) { return name.has(.created) ? 30 : 5 }
            // In a CRM export, a deal becomes a sale when it is closed.
            if isDealTable && ["close", "closing", "won", "gewonnen"].contains(where: name.normalised.contains) {
                return ColumnFinder.closingScore
            }
            if name.has(.created) { return name.has(.order) ? 62 : 60 }
            // The date of the sale ranks above the creation date, because a record may be created long after the sale.
            let isInvoiceDate = name.normalised == "invoice date" && !hasOrders
            if (isInvoiceDate || ColumnFinder.saleDateHeaders.contains(name.normalised))
                && profile.filledRows == profile.rows
            {
                return 61
            }
            if name.has(.paid) { return 30 }
            if name.hasAny([.order, .invoice, .transaction]) { return 55 }
            if name.has(.signUp) { return 15 }
            return name.has(.time) ? ColumnFinder.genericTimeScore : 20
        }
    }

    private static let saleDateHeaders: Set<String> = [
        "order date", "date ordered", "ordered at", "transaction date", "txn date", "sale date", "purchase date",
        "bestelldatum", "订单日期",
    ]
}
