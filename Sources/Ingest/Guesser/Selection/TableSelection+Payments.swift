// Prepares the tables of payments for their join with the orders: finds their unit, and the payments that several list.
import Model
import Tables

extension TableSelection {
    /// Returns the amount column if the user says that it is in cents. Throws if it may be, because databases often
    /// keep payments as whole numbers of cents.
    func centsColumn(of payments: ColumnFinder) throws(Refusal) -> Int? {
        guard let column = (try? payments.amount())?.columns[0] else { return nil }
        let table = payments.table
        if let role = choices.role(of: table) { return role == .paymentsInCents ? column : nil }
        guard table.hasOnlyWholeNumbers(in: column), table.sample.compactMap({ Int($0[column]) }).mostly({ $0 >= 500 }),
            currency.flatMap(Currencies.exponent) != 0,
            !CellCurrency.mentionsUnit(table.columns[column].text)
        else { return nil }
        throw choices.refusal(
            table,
            "'\(table.columns[column].text)' has only whole numbers, such as \(table.profiles[column].example), which may be cents",
            or: [.paymentsInCents, .payments], kind: .cents)
    }

    /// Sorts tables by their latest date. Without dates, a later file counts as newer.
    func newestFirst(_ tables: [ColumnFinder]) -> [ColumnFinder] {
        func latestDay(_ table: Table) -> Int64 {
            table.columns.indices.filter { table.profiles[$0].isTime }.flatMap(table.parsed.days).compactMap(\.self)
                .max() ?? 0
        }
        return tables.map { (finder: $0, day: latestDay($0.table)) }.sorted { $0.day < $1.day }.reversed().map(\.finder)
    }

    /// Returns the numbers of the rows whose payment a newer table of the same orders has too. Throws if such a row has
    /// neither an id nor a date, because it may just as well be a second instalment.
    func repeatedRows(of payments: ColumnFinder, key: Int, _ orders: OrderRows) throws(Refusal) -> Set<Int> {
        let (table, names) = (payments.table, payments.names)
        let id = names.indices.first { column in
            column != key && table.profiles[column].isMostlyFilled && names[column].has(.number)
                && names[column].concepts.isSubset(of: [.number, .paid, .transaction])
        }
        // A payment with an id stays the same when its status changes.
        let identity = id.map { [key, $0] + ((try? payments.amount())?.columns ?? []) } ?? Array(names.indices)
        var (own, repeated) = (Set<[String]>(), Set<Int>())
        try table.rewind()
        while let row = try table.rows.next() {
            if table.isDecoration(row) { continue }
            let payment = identity.map(row.text)
            if orders.payments.contains(payment) { repeated.insert(row.number) } else { own.insert(payment) }
        }
        orders.payments.formUnion(own)
        guard let row = repeated.min(), id == nil, !table.profiles.contains(where: \.isTime) else { return repeated }
        throw choices.refusal(
            table,
            "row \(row) equals a row in another table of payments, and no id or date shows whether it is the same payment. "
                + "If the table has further payments, put all payments into one table", or: [.ignored], kind: .overlap)
    }
}
