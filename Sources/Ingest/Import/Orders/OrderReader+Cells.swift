// Parses the cells of one row: the customer, the time, the amount and the status.
import Model

extension OrderReader {
    func customer(_ row: Row) -> String? {
        if let (given, family) = columns.fullName, !row[given].isEmpty, !row[family].isEmpty,
            let name = CustomerText.identifier("\(row.text(given)) \(row.text(family))")
        {
            return name
        }
        for column in columns.customers {
            if CustomerText.isDitto(row[column], isLogin: table.columns[column].has(.login)) { return lastCustomer }
            if let name = identifier(row, column) { return known.number(of: name) ?? name }
        }
        return isNamedOnce ? lastCustomer : nil
    }

    private func identifier(_ row: Row, _ column: Int) -> String? {
        CustomerText.identifier(row[column], isPhone: table.columns[column].has(.phone))
    }

    /// Records every identifier in the row as an alias of the customer.
    func learnNames(_ row: Row, of customer: Int32) {
        if columns.customers.count == 1 && known.file.isEmpty { return }
        for column in columns.customers {
            if let name = identifier(row, column) { book.learn(name, of: customer) }
        }
    }

    func time(_ row: Row) throws(Refusal) -> ReadTime? {
        var found: ReadTime?
        for column in columns.times {
            guard let time = try clock.instant(row, column, columns) else { continue }
            found = found ?? time
            grow(to: time)
        }
        for column in columns.pastTimes {
            if let time = try clock.instant(row, column, nil) { grow(to: time) }
        }
        return found
    }

    private func grow(to time: ReadTime) {
        if time.ends > age { (age, offset) = (time.ends, time.offset) }
    }

    func status(_ row: Row) throws(Refusal) -> OrderStatus? {
        if let column = columns.impact, row.text(column).lowercased() == "memo" { return .open }
        var worst: OrderStatus?
        var (isPaid, isPartlyReturned) = (false, false)
        for column in columns.statuses where !row[column].isEmpty && !row[column].isSpreadsheetError {
            let text = row.text(column)
            let known: OrderStatus?
            if let found = statuses[column]?[text] {
                known = found
            } else {
                known = StatusWords.saysNothing(text) ? nil : meaning(text, column)
                let isSilent = columns.parcels.contains(column) || StatusWords.saysNothing(text)
                if known == nil && !isSilent && column != columns.chosenStatus && sales.isEmpty {
                    throw ColumnFinder.unknownStatus(table, column, [text])
                }
                statuses[column, default: [:]][text] = .some(known)
            }
            guard var status = known else { continue }
            // An open item may only be waiting for shipment.
            if status == .open && columns.itemStatuses.contains(column) { continue }
            if status == .sale && columns.areInvoices && StatusWords.isSent(text) { status = .open }
            if status == .partlyReturned { isPartlyReturned = true }
            if status == .refund && columns.payments.contains(column) { status = .returned }
            if (status == .sale || status == .partlyReturned) && columns.payments.contains(column) { isPaid = true }
            if status.weight > worst?.weight ?? -1 { worst = status }
        }
        if let column = columns.isPaid, ColumnLook.answer(row.text(column)) == false { return .open }
        if isOwed(row) { return .open }
        // An order that is both open and paid is only waiting for shipment, so it counts.
        return worst == .open && isPaid ? (isPartlyReturned ? .partlyReturned : .sale) : worst
    }

    /// Returns whether the paid or owed column shows that nothing has been paid.
    private func isOwed(_ row: Row) -> Bool {
        guard columns.paid ?? columns.owed != nil, case .column(let amount) = columns.amount else { return false }
        // A user who lists an unpaid status in `--sales`, as for cash on delivery, knows that the money is still owed.
        if let chosen = columns.chosenStatus, !openSales.isEmpty, openSales.contains(ColumnName.plain(row.text(chosen)))
        {
            return false
        }
        func hasValue(_ column: Int) -> Bool? { WrittenAmount.look(row[column])?.hasValue }
        guard hasValue(amount) == true, !row.hasMinus(amount) else { return false }
        if let paid = columns.paid, hasValue(paid) == false { return true }
        return columns.owed.map { row[$0].elementsEqual(row[amount]) } ?? false
    }

    private func meaning(_ text: String, _ column: Int) -> OrderStatus? {
        let found = StatusWords.meaning(text)
        if columns.parcels.contains(column) { return ending(text, found, column) }
        if !sales.isEmpty && column != columns.chosenStatus {
            if sales.contains(ColumnName.plain(text)) { return .sale }
            if others.contains(ColumnName.plain(text)) { return .gone }
            // `--sales` applies to another column. This column can still mark the order as unpaid or refunded.
            return found == .partlyReturned || found == .closed ? nil : found
        }
        if !sales.isEmpty {
            if sales.contains(ColumnName.plain(text)) { return .sale }
            // A refund row is not an order, so `--sales` does not exclude it.
            return found == .refund ? .refund : .gone
        }
        if others.contains(ColumnName.plain(text)) { return .gone }
        if found == nil && !others.isEmpty { return .sale }
        return found == .closed ? closed : found
    }

    /// Interprets a column that does not decide whether an order counts, but can show that it was cancelled or
    /// returned.
    private func ending(_ text: String, _ found: OrderStatus?, _ column: Int) -> OrderStatus? {
        let plain = ColumnName.plain(text)
        // If the table has no other status column, a row that is still in progress keeps its order counting.
        let goesOn: OrderStatus? = columns.hasStatus ? nil : .sale
        if sales.contains(plain) { return goesOn }
        if others.contains(plain) { return .gone }
        if found == .returned { return found }
        guard table.columns[column].isOfDelivery else {
            return found == .gone || StatusWords.isUnpaid(text) ? found : goesOn
        }
        // `Label cancelled` and `Delivery failed` refer to the parcel, not to the order.
        return StatusWords.isCanceled(text) && !plain.replacing("order ", with: "").contains(" ") ? .gone : goesOn
    }

    func pieces(_ row: Row) -> Int32? { columns.quantity.flatMap { pieces(row, $0) } }

    func pieces(_ row: Row, _ column: Int) -> Int32? {
        guard let number = try? Decimal(row[column]) else { return nil }
        let pieces = try? number.converted(rate: Decimal(coefficient: 1, scale: 0), exponent: 0)
        return pieces.flatMap { Int32(exactly: $0) }
    }

    func isTakenBack(_ row: Row) -> Bool { columns.quantity.map(row.hasMinus) ?? false }

    /// Returns the row's amount in minor units, or nil if it has none.
    func units(_ row: Row, _ currency: inout Int16) throws(Refusal) -> Int64? {
        switch columns.amount {
        case .column(let column):
            // A credit note has no paid amount, so use its negative total.
            if let credit = columns.credit, row.hasMinus(credit) {
                return try money.units(row, credit, signs[credit] ?? signs[column], &currency)
            }
            return try money.units(row, column, signs[column], &currency)
        case .product(let price, let quantity):
            return try money.product(row, price, signs[price], quantity, &currency)
        case .parts(let plus, let minus):
            guard var sum = try money.units(row, plus[0], signs[plus[0]], &currency) else { return nil }
            for column in plus.dropFirst() { sum += try money.units(row, column, signs[column], &currency) ?? 0 }
            for column in minus { sum -= abs(try money.units(row, column, signs[column], &currency) ?? 0) }
            return sum
        }
    }

    /// Applies the row's discounts to `amount`, which is price times quantity and is negative for a return. `isFirst`
    /// is true for the order's first row.
    func discounted(
        _ amount: Int64, _ row: Row, isFirst: Bool, _ currency: inout Int16
    ) throws(Refusal) -> Int64 {
        var rest = abs(amount)
        for discount in columns.discounts where !row[discount.column].isEmpty {
            let sign = signs[discount.column]
            switch discount.form {
            case .share(let whole):
                rest = Discount.rest(of: rest, less: row.text(discount.column), of: whole, sign) ?? rest
            case .money, .moneyOfTheOrder:
                if discount.form == .moneyOfTheOrder && !isFirst { continue }
                rest -= abs(try money.units(row, discount.column, sign, &currency) ?? 0)
            }
        }
        return amount < 0 ? -rest : rest
    }

    /// Reads a list of refunds in one cell, such as `amount:10.00|reason:dented|date:2025-09-16 11:00:00;amount:…`.
    func readList(_ row: Row, _ column: Int, _ place: Int, _ currency: inout Int16) throws(Refusal) {
        var sum: Int64 = 0
        var last: Int64 = 0
        for part in row.text(column).split(whereSeparator: { $0 == ";" || $0 == "|" }) {
            if part.hasPrefix("amount:") {
                last = abs(money.units(String(part.dropFirst("amount:".count)), signs[column], &currency) ?? 0)
                sum += last
            } else if part.hasPrefix("date:") {
                guard let time = try clock.instant(String(part.dropFirst("date:".count)), row, column) else { continue }
                grow(to: time)
                book.toldReturns.append(ToldReturn(order: Int32(place), time: time.begins, units: last))
            }
        }
        book.orders[place].returned.add(sum)
    }
}

extension OrderStatus {
    /// When several columns have a status, the one with the highest precedence wins.
    fileprivate var weight: Int {
        switch self {
        case .sale: 0
        case .partlyReturned: 1
        case .restored: 1
        case .closed: 2
        case .open: 3
        case .returned: 4
        case .refund: 5
        case .gone: 6
        }
    }
}
