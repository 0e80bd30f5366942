// Reads the rows of one table into the order ledger.
import Model

/// The reason why a row produces no event. The raw value appears in the report.
package enum LeftOut: String, CaseIterable, Sendable {
    case open = "not paid yet"
    case gone = "canceled, failed or lost"
    case returned = "refunded, and no other row has the sale"
    case nobody = "no customer"
    case total = "a total or a remark, not an order"
    case noNumber = "no order number"
    case noTime = "no time that can be read"
    case noAmount = "no amount that can be read"
    case orphan = "refunds an order that is not in the files"
    case future = "lies in the future"
    case test = "a test"
}

final class OrderReader {
    let table: Table
    private let number: Int32
    let columns: Columns
    let book: OrderLedger
    let signs: [Int: UInt8]
    let clock: TimeReading
    let money: MoneyReading
    private let keepsLines: Bool
    private(set) var leftOut: [(reason: LeftOut, row: Int)] = []
    private(set) var rowCount = 0
    /// The count and sum of the amounts since the last subtotal. `sumOfAll` covers the whole table so far.
    private var rowsAbove: (count: Int, sum: Int64) = (0, 0)
    private var sumOfAll: Int64 = 0
    /// The index of the previous row's order.
    private var last: Int?
    private var lastKey = ""
    /// The latest time in the table. The table shows its orders' state as of at least that time.
    var age = Int64.min
    /// The UTC offset in which `latestTime` was written, in ms.
    var offset: Int64 = 0
    /// `continuationRows` counts the rows after an order's first. `lineTotalRows` counts those among them whose amount
    /// equals their own price times quantity.
    private(set) var ownAmounts = 0
    private(set) var furtherAmounts = 0
    let closed: OrderStatus
    /// The meaning of each status seen so far, by column. It is nil for a status that carries no information.
    var statuses: [Int: [String: OrderStatus?]] = [:]
    /// Whether the statuses are order states rather than document types such as `Sale` and `Refund`.
    private let statusesAreStates: Bool
    /// Whether every row is a return, so that its order number refers to the original sale.
    private let isOfReturns: Bool
    /// Whether the table lists invoices. An invoice and its payment row then count as one sale.
    let hasInvoices: Bool
    /// The previous row's customer, which a ditto mark (`"`) refers to.
    var lastCustomer: String?
    /// Whether an empty customer cell means the customer above.
    let isNamedOnce: Bool
    /// The first named column, which is used to detect a repeated header.
    private let header: (column: Int, name: [UInt8])?
    let sales: Set<String>
    /// The statuses in `saleStatuses` that normally mean that an order is not paid yet.
    let openSales: Set<String>
    /// The statuses that the user excluded with `--no-sales`.
    let others: Set<String>
    let known: KnownCustomers

    init(
        _ table: Table, number: Int, _ columns: Columns, _ book: OrderLedger, _ proof: TableProof, _ clock: TimeReading,
        _ money: MoneyReading, signs: [Int: UInt8], _ choices: ImportChoices, known: KnownCustomers
    ) {
        self.known = known
        (self.table, self.number, self.columns, self.book) = (table, Int32(number), columns, book)
        (self.signs, self.clock, self.money) = (signs, clock, money)
        keepsLines = proof.hasReturns && columns.original == nil && columns.product != nil && columns.quantity != nil
        // If the shop also uses "complete", then "closed" means that an order was not completed.
        let words = columns.statuses.flatMap { table.looks[$0].values.keys }
        closed = words.contains { ColumnName.plain($0).contains("complete") } ? .gone : .sale
        statusesAreStates =
            words.contains { StatusWords.meaning($0) == .sale } && !words.contains(where: StatusWords.isKind)
        hasInvoices = words.contains(where: StatusWords.isInvoice)
        isOfReturns = table.isOfReturns && columns.returned == nil
        header = table.columns.firstIndex { !$0.text.isEmpty }.map { ($0, Array(table.columns[$0].text.utf8)) }
        isNamedOnce = choices.isNamedOnce
        sales = Set(choices.sales.map(ColumnName.plain))
        openSales = sales.filter { StatusWords.meaning($0) == .open }
        others = Set(choices.otherStatuses.map(ColumnName.plain))
    }

    /// Reads all rows, and calls `progress` every 10,000 rows.
    func read(_ progress: (Int) -> Void) throws(Refusal) {
        try table.rewind()
        while let row = try table.rows.next() {
            if row.isBlank { continue }
            rowCount += 1
            if rowCount % 10_000 == 0 { progress(rowCount) }
            try read(row)
        }
    }

    private func read(_ row: Row) throws(Refusal) {
        if isHeader(row) { return leave(row, .total) }
        let customer = customer(row)
        let written = try time(row)
        let time = written?.begins
        var currency = money.currency(row)
        var amount = try units(row, &currency)
        // Text that a footer has in the status column must not fail as an unknown status.
        let isRemark = time == nil && amount == nil
        let told = try isOfReturns ? returned(row) : isRemark ? try? status(row) : status(row)
        let status = told == .partlyReturned ? .sale : told
        if isSumOfOthers(row, amount) { return leave(row, .total) }
        lastCustomer = customer
        guard let place = orderPlace(row, customer, time, amount, status) else { return }
        if amount != nil && status != .gone && status != .open { try money.checkCurrency(row) }
        if hasInvoices, columns.statuses.contains(where: { StatusWords.isPayment(row.text($0)) }) {
            book.orders[place].isPayment = true
        }
        if told == .partlyReturned { book.orders[place].isPartlyReturned = true }
        // Decide this before applying discounts, because an order's discount may exceed the amount of its first row.
        let isReturn = isReturn(row, status, amount)
        if let whole = amount, !columns.discounts.isEmpty {
            amount = try discounted(whole, row, isFirst: book.orders[place].amount.rows == 0, &currency)
        }
        if status == .restored, let amount {
            merge(row, into: place, customer, written, .sale, currency)
            // Only record the reversal here. If the newest rows come first, the refund has not been read yet.
            return book.restore(place, units: abs(amount))
        }
        // This negative row is not a refund. It may be a fee that the shop pays, a failed refund or a temporary hold.
        if isReturn && (status == .gone || status == .open) {
            if book.orders[place].amount.rows == 0 { book.orders[place].isReturn = true }
            return leave(row, status == .open ? .open : .gone)
        }
        if !isReturn && amount != nil && book.orders[place].isReturn { beginSale(place, row) }
        let isLeftOut = !isReturn && isLineLeftOut(status, place)
        merge(row, into: place, customer, written, status, currency)
        // Report an unreadable amount. If the order has other rows, it still counts, but with too small a total.
        if amount == nil, let column = columns.amounts.first, !row[column].isEmpty, !row.isCarried(column) {
            leave(row, .noAmount)
        }
        if let amount, !isLeftOut {
            if isReturn {
                giveBack(row, place, time, amount, isNamed: status == .refund)
            } else {
                add(row, amount, to: place)
            }
        }
        if let column = columns.shipping, !isReturn, let units = try money.units(row, column, signs[column], &currency)
        {
            book.orders[place].shipping.add(abs(units))
        }
        if let column = columns.returnedPieces, let amount, let back = pieces(row, column), back > 0 {
            let all = pieces(row) ?? back
            let part = Int64(clamping: Int128(abs(amount)) * Int128(back) / Int128(max(1, all)))
            book.orders[place].returned.add(all <= back ? abs(amount) : part)
        }
        if let column = columns.isReturned, ColumnLook.isTicked(row.text(column)),
            columns.returned.map({ WrittenAmount.look(row[$0])?.hasValue == true }) != true
        {
            book.orders[place].status = .returned
        }
        if let column = columns.returned, let units = try? money.units(row, column, signs[column], &currency) {
            book.orders[place].returned.add(abs(units))
            if units != 0, let told = columns.returnedAt, let time = try clock.instant(row, told, nil) {
                book.toldReturns.append(ToldReturn(order: Int32(place), time: time.begins, units: abs(units)))
            }
        } else if let column = columns.returnedList, !row[column].isEmpty {
            try readList(row, column, place, &currency)
        } else if let column = columns.remaining,
            let units = try money.units(row, column, signs[column], &currency)
        {
            book.orders[place].remaining.add(units)
        }
    }

    /// Returns whether the row repeats the header, as happens between pages.
    private func isHeader(_ row: Row) -> Bool {
        guard let header, row[header.column].elementsEqual(header.name) else { return false }
        return table.columns.indices.count { !row[$0].isEmpty && row.text($0) == table.columns[$0].text } > 1
    }

    /// Returns the status of a row in a table of returns. Some of these returns were only requested, and do not count.
    private func returned(_ row: Row) throws(Refusal) -> OrderStatus {
        let told = try status(row)
        return told == .open || told == .gone ? told ?? .gone : .refund
    }

    private func isReturn(_ row: Row, _ status: OrderStatus?, _ amount: Int64?) -> Bool {
        var isNegative = amount.map { $0 < 0 } ?? false
        if case .parts(let plus, let minus) = columns.amount, !minus.isEmpty, !row.hasMinus(plus[0]),
            WrittenAmount.look(row[plus[0]])?.hasValue == true
        {
            isNegative = false
        }
        return status == .refund || isNegative || isTakenBack(row)
    }

    /// Returns whether the row is a total, such as `2025-09-30, Total September, 70.00`. The customer cell must be a
    /// word for a total, or contain one while the rows above add up to the amount.
    private func isSumOfOthers(_ row: Row, _ amount: Int64?) -> Bool {
        guard let amount else { return false }
        // A row with an order number is an order, whatever its customer is called.
        if let key = columns.key, !row[key].isEmpty { return false }
        if columns.customers.contains(where: { Vocabulary.isTotal(row.text($0)) }) { return true }
        let isSum = rowsAbove.count > 1 && (amount == rowsAbove.sum || amount == sumOfAll)
        if isSum, columns.customers.contains(where: { Vocabulary.speaksOfTotal(row.text($0)) }) {
            rowsAbove = (0, 0)
            return true
        }
        rowsAbove = (rowsAbove.count + 1, rowsAbove.sum &+ amount)
        sumOfAll &+= amount
        return false
    }

    // MARK: Finding a row's order

    /// The maximum length of an order number, in bytes. An event id consists of the order number and a time.
    private static let longestNumber = Limits.eventIDBytes - 32

    private func orderPlace(
        _ row: Row, _ customer: String?, _ time: Int64?, _ amount: Int64?, _ status: OrderStatus?
    ) -> Int? {
        if let last, continues(last, row, customer, time) { return last }
        guard let key = columns.key, !lacksOptionalNumber(row, key, customer, time) else {
            // In a group of rows, often only the first has the date and the customer.
            if customer == nil || isNamedOnce, time == nil, amount != nil, let last, isFurtherLine(row) { return last }
            guard let customer, let time, let amount else {
                leave(row, customer == nil && amount != nil && time != nil ? .nobody : time == nil ? .total : .noAmount)
                return nil
            }
            // Derive the id from the row's content, so that another file with the same rows yields the same ids.
            // Identical orders are numbered in the order in which they appear.
            let content = "\(customer)/\(CivilTime.text(time))/\(amount)"
            var name = content
            var copy = 1
            while book.isKnown(name, in: number) {
                copy += 1
                name = "\(content)/\(copy)"
            }
            let place = book.order(name, table: number, row: row.number)
            last = place
            return place
        }
        let text = row.text(key)
        if row[key].isSpreadsheetError {
            leave(row, .noNumber)
            return nil
        }
        // The cells of the order's rows were merged in a spreadsheet, so only the first row has the values.
        if text.isEmpty, customer == nil, time == nil, let last, let product = columns.product, !row[product].isEmpty,
            !row.isSum
        {
            return last
        }
        if text.isEmpty || text.utf8.count > OrderReader.longestNumber || isTotal(row, text, time) {
            // An order that was started but never paid may not have a number.
            leave(
                row,
                status == .open ? .open : status == .gone ? .gone : time == nil || customer == nil ? .total : .noNumber)
            return nil
        }
        if isOfReturns {
            let place = book.order("\(text)\nreturned", table: number, row: row.number)
            book.orders[place].id = CustomerText.number(text)
            return place
        }
        let isSale = amount != nil && !isReturn(row, status, amount)
        let place = order(CustomerText.number(text), customer, isSale ? time : nil, row)
        last = place
        return place
    }

    /// Returns whether the row continues an order in a table where only the first item has the order number, but every
    /// item has the customer and the time.
    private func continues(_ place: Int, _ row: Row, _ customer: String?, _ time: Int64?) -> Bool {
        guard let key = columns.key, row[key].isEmpty, let product = columns.product, !row[product].isEmpty else {
            return false
        }
        return customer != nil && isOf(customer, place) && time != nil && time == book.orders[place].time
    }

    private func lacksOptionalNumber(_ row: Row, _ key: Int, _ customer: String?, _ time: Int64?) -> Bool {
        columns.isNumberOptional && row[key].isEmpty && customer != nil && time != nil && !isOfReturns
    }

    /// Returns whether the row describes a purchased item rather than a total.
    private func isFurtherLine(_ row: Row) -> Bool {
        guard !row.isSum, row.filledCount > 1 else { return false }
        return table.columns.indices.contains { column in
            !row[column].isEmpty && !columns.amounts.contains(column) && column != columns.quantity
                && !Vocabulary.speaksOfTotal(row.text(column))
        }
    }

    /// Finds or creates the order for a number. Tills restart at 1 every day, so the same number is a different order
    /// if the customer differs or the dates are months apart. `time` is only set for a sale.
    private func order(_ key: String, _ customer: String?, _ time: Int64?, _ row: Row) -> Int {
        if let last, key == lastKey, isOf(customer, last), isOf(time, last), isOfOneDay(time, last) { return last }
        lastKey = key
        var key = key
        var place = book.order(key, table: number, row: row.number)
        if let time, !isOf(time, place) {
            key += "/\(CivilTime.text(time).prefix(10))"
            place = book.order(key, table: number, row: row.number)
        }
        if let customer, !isOf(customer, place) { place = order(key, of: customer, beside: place, row) }
        guard let time, let customer, !isOfOneDay(time, place) else { return place }
        return order("\(key)/\(CivilTime.text(time).prefix(10))", of: customer, beside: place, row)
    }

    /// Finds or creates this customer's order with a number that the order at index `other` also uses.
    private func order(_ id: String, of customer: String, beside other: Int, _ row: Row) -> Int {
        let count = book.orders.count
        let own = book.order("\(id)\n\(customer)", table: number, row: row.number)
        if own == count {
            book.orders[own].id = id
            // Another table may have this order under the number alone.
            if book.orders[own].twin < 0 { book.orders[own].twin = book.orders[other].twin }
        }
        return own
    }

    /// Returns whether `time` is on the order's day. This is only checked in tables that reuse order numbers regularly.
    private func isOfOneDay(_ time: Int64?, _ place: Int) -> Bool {
        guard columns.areNumbersReused, let time, let known = book.orders[place].time else { return true }
        return book.orders[place].day(of: time) == book.orders[place].day(of: known)
    }

    /// Returns whether the order belongs to the customer. It also returns true if either customer is unknown.
    private func isOf(_ customer: String?, _ place: Int) -> Bool {
        let known = book.orders[place].customer
        guard let customer, known >= 0 else { return true }
        return book.place(ofCustomer: customer) == known
    }

    private func isOf(_ time: Int64?, _ place: Int) -> Bool {
        guard let time, let known = book.orders[place].time else { return true }
        return abs(time - known) <= OrderLedger.longestChange
    }

    private func isTotal(_ row: Row, _ key: String, _ time: Int64?) -> Bool {
        if time != nil { return false }
        // The header is repeated where files were concatenated.
        if key == columns.key.map({ table.columns[$0].text }) { return true }
        if row.filledCount <= 2 { return true }
        return ColumnName(key).has(.total)
    }

    private func merge(
        _ row: Row, into place: Int, _ customer: String?, _ time: ReadTime?, _ status: OrderStatus?, _ currency: Int16
    ) {
        if let customer, book.orders[place].customer < 0 {
            book.orders[place].customer = book.customer(customer)
            learnNames(row, of: book.orders[place].customer)
        }
        if let time, book.orders[place].time == nil {
            book.orders[place].time = time.begins
            book.orders[place].quarters = Int8(clamping: time.offset / Order.quarter)
        }
        if let status, book.orders[place].status == nil { book.orders[place].status = status }
        if currency >= 0, book.orders[place].currency < 0 { book.orders[place].currency = currency }
        if let id = columns.id, !row[id].isEmpty, !row[id].isSpreadsheetError {
            book.orders[place].id = CustomerText.number(row.text(id))
        }
        if let chosen = columns.chosenStatus, !row[chosen].isEmpty { book.orders[place].isJudged = true }
        if let paid = columns.paidAt, !row[paid].isEmpty { book.orders[place].isPaid = true }
        if let test = columns.test {
            let text = row.text(test.column)
            let isTest = ColumnName.plain(text) == "test" || ColumnFinder.isBogus(text)
            if isTest || ColumnLook.answer(text) == test.answer { book.orders[place].isTest = true }
        }
        if let cancelled = columns.isCancelled, ColumnLook.answer(row.text(cancelled)) == true {
            book.orders[place].isCancelled = true
        }
        if let cancelled = columns.cancelledAt, !row[cancelled].isEmpty { book.orders[place].isCancelled = true }
    }

    /// Turns an entry that has only returns into a sale. If the newest rows come first, a return precedes its sale.
    private func beginSale(_ place: Int, _ row: Row) {
        book.orders[place].isTakenLater = true
        book.orders[place].isReturn = false
        (book.orders[place].customer, book.orders[place].time, book.orders[place].status) = (-1, nil, nil)
        book.orders[place].row = Int32(row.number)
    }

    /// Returns whether this line is excluded from an order that counts. Some shops cancel single items, and the order
    /// then consists of the remaining ones.
    private func isLineLeftOut(_ status: OrderStatus?, _ place: Int) -> Bool {
        let known = book.orders[place].status
        if status == .sale, known == .gone || known == .open || known == .returned {
            (book.orders[place].status, book.orders[place].amount) = (.sale, RowSum())
        }
        return known == .sale && (status == .gone || status == .open || status == .returned)
    }

    private func add(_ row: Row, _ amount: Int64, to place: Int) {
        book.orders[place].amount.add(amount)
        if book.orders[place].amount.rows > 1, let price = columns.price, let quantity = columns.quantity {
            var currency = book.orders[place].currency
            furtherAmounts += 1
            if (try? money.product(row, price, signs[price], quantity, &currency)) == amount { ownAmounts += 1 }
        }
        guard keepsLines, let product = columns.product, let pieces = pieces(row) else { return }
        let buyer = book.orders[place].customer
        if buyer >= 0 {
            book.lines.append(
                SoldLine(customer: buyer, product: book.product(row.text(product)), order: Int32(place), pieces: pieces)
            )
        }
    }

    private func giveBack(_ row: Row, _ place: Int, _ time: Int64?, _ amount: Int64, isNamed: Bool) {
        if book.orders[place].amount.rows == 0 { book.orders[place].isReturn = true }
        if isNamed || time != book.orders[place].time { book.orders[place].isTakenLater = true }
        book.orders[place].taken &+= abs(amount)
        let product = keepsLines ? columns.product.map { book.product(row.text($0)) } : nil
        book.returns.append(
            Return(
                order: Int32(place),
                original: (columns.original ?? (isOfReturns ? columns.key : nil)).map {
                    CustomerText.number(row.text($0))
                } ?? "",
                isOriginalCertain: columns.original != nil,
                isState: isNamed && statusesAreStates && !isOfReturns && amount > 0,
                time: time,
                units: abs(amount), product: product ?? -1, pieces: Int32(clamping: abs(Int64(pieces(row) ?? 0))),
                row: Int32(row.number)))
    }

    private func leave(_ row: Row, _ reason: LeftOut) { leftOut.append((reason, row.number)) }
}
