// Parses the cells of one row of an imported table: the customer, the time, the amount and the status. A guest is a
// buyer without a customer id. An order is "open" if it is unpaid or undecided, and it "counts" if it is a sale.
import Guesser
import Model
import Tables

/// The values of one row.
struct RowValues {
    var customer: String?
    /// The guest's name. It is set only if `customer` is nil.
    var guest: String?
    var time: ParsedTime?
    /// The amount in minor units before discounts, with the sign that the file gives it.
    var amount: Int64?
    var currency: Int16
    var statesCurrency: Bool
    var status: OrderStatus?
    var isPartlyRefunded: Bool
    var isReturn: Bool
    /// Whether the row is open, and no payment would make it count.
    var isVoid = false
    /// Whether the row belongs to the order above it, although its product mentions a total.
    var isFurtherItem = false

    /// Returns one of this row's amounts with the sign that it has in the report's totals: negative for a return, and
    /// positive for a reversed refund.
    func signed(_ amount: Int64) -> Int64 { status == .refundReversed ? abs(amount) : isReturn ? -abs(amount) : amount }
}

/// Counts the rows that contain an unreadable time or amount. Empty cells are not counted.
struct UnreadableRows {
    var rows = 0
    /// The number of rows that have either an unreadable cell or a readable amount.
    var checkedRows = 0
    var first: (text: String, row: Int, column: Int)?
}

extension OrderReader {
    func values(_ row: Row) -> RowValues {
        let (customer, time) = (customer(row), time(row))
        var currency = moneyParser.currency(row)
        var amount = minorUnits(row, &currency)
        if row.refund?.isCumulative == true, let total = amount, let remaining = columns.remaining {
            amount = moneyParser.minorUnits(row, remaining, &currency).map { $0 - abs(total) }
        }
        // A footer may have arbitrary text in the status column. Do not refuse that text as an unknown status.
        let isFooter = time == nil && amount == nil || row.exclusion != nil
        var status =
            row.refund != nil
            ? .refund : columns.refundTable.map { refundStatus(row, $0) } ?? status(row, isFooter: isFooter)
        let isVoid = status == .open && isVoid(row)
        if status == .open && !isVoid && isIssued(row) {
            if countsUnpaid { status = .sale } else { hasUnpaidInvoices = true }
        }
        // A return that was only requested or was rejected leaves the order's own row a sale. But a row may instead
        // describe the return itself, and then it does not count at all.
        var isReturn = columns.refundTable != nil || self.isReturn(row, status, amount)
        if status == .sale,
            let unfulfilled = statusOfUnfulfilledReturn(row, in: isReturn ? columns.statuses : columns.typeColumns)
        {
            (status, isReturn) = (unfulfilled, true)
        }
        return RowValues(
            customer: customer, guest: customer == nil ? guest(row) : nil, time: time, amount: amount,
            currency: currency, statesCurrency: currency >= 0 && !moneyParser.usesFallback,
            status: status == .partlyReturned ? .sale : status, isPartlyRefunded: status == .partlyReturned,
            isReturn: isReturn, isVoid: isVoid)
    }

    private func statusOfUnfulfilledReturn(_ row: Row, in statusColumns: [Int]) -> OrderStatus? {
        for column in statusColumns where meanings.of(row, column) == nil {
            let text = row.text(column)
            let status = unfulfilledReturnCache[text] ?? StatusWords.statusOfUnfulfilledReturn(text)
            unfulfilledReturnCache[text] = .some(status)
            if let status { return status }
        }
        return nil
    }

    private func isReturn(_ row: Row, _ status: OrderStatus?, _ amount: Int64?) -> Bool {
        var isNegative = amount.map { $0 < 0 } ?? false
        if case .parts(let plus, let minus) = columns.amount, !minus.isEmpty, !row.hasMinus(plus[0]),
            CellAmount.shape(row[plus[0]])?.isNonzero == true
        {
            isNegative = false
        }
        return status == .refund || isNegative || columns.quantity.map(row.hasMinus) ?? false
    }

    /// Returns whether the row's amount column contains text that cannot be parsed as an amount.
    func hasUnreadableAmount(_ row: Row, _ values: RowValues) -> Bool {
        guard values.amount == nil else { return false }
        return !row[amountColumns[0]].isEmpty && !row.isMergedCopy(amountColumns[0])
    }

    /// Returns the first column in which the row has an unreadable time or amount.
    func unreadableColumn(_ row: Row, _ values: RowValues) -> Int? {
        if values.time == nil, let column = columns.times.first(where: { !row[$0].isEmpty }) { return column }
        if hasUnreadableAmount(row, values) {
            guard case .product(let price, let quantity) = columns.amount else { return amountColumns[0] }
            return CellAmount.shape(row[price]) == nil ? price : quantity
        }
        // Skip the discount columns, which come last. They may contain percentages or voucher codes.
        return amountColumns.dropFirst().dropLast(columns.discounts.count).first {
            !row[$0].isEmpty && CellAmount.shape(row[$0]) == nil && !StatusWords.isPlaceholder(row.text($0))
        }
    }

    private func customer(_ row: Row) -> String? {
        if let (given, family) = columns.fullName, !row[given].isEmpty, !row[family].isEmpty,
            let name = name(row, [given, family])
        {
            return name
        }
        for column in columns.customers {
            if CustomerText.isDitto(row[column], isLogin: table.columns[column].has(.login)) { return lastCustomer }
            if let name = identifier(row, column) { return knownCustomers.number(of: name) ?? name }
        }
        return inheritsCustomerFromAbove && !namesAnotherBuyer(row) ? lastCustomer : nil
    }

    /// Returns whether any cell that describes the buyer has text that differs from the same cell in the row that named
    /// the previous customer. Any text counts, even `guest`.
    private func namesAnotherBuyer(_ row: Row) -> Bool {
        zip(columns.buyerColumns, lastBuyerCells).contains { !row[$0].isEmpty && row.text($0) != $1 }
    }

    /// Returns the name of the row's guest, or nil. If the row's email address is a placeholder, the name is assumed to
    /// be a placeholder too.
    private func guest(_ row: Row) -> String? {
        guard let name = name(row, columns.guestName) else { return nil }
        return columns.customers.contains { CustomerText.isPlaceholderAddress(row.text($0)) } ? nil : name
    }

    /// Joins the cells into one name. Returns nil if all of them are empty or placeholders.
    private func name(_ row: Row, _ parts: [Int]) -> String? {
        guard parts.contains(where: { CustomerText.identifier(row[$0]) != nil }) else { return nil }
        return CustomerText.identifier(parts.map(row.text).joined(separator: " "))
    }

    private func identifier(_ row: Row, _ column: Int) -> String? {
        if !row[column].elementsEqual(lastIdentifiers[column].cell.utf8) {
            let id = CustomerText.identifier(row[column], isPhone: table.columns[column].has(.phone))
            lastIdentifiers[column] = (row.text(column), id)
        }
        guard let id = lastIdentifiers[column].id, links?.ignores(id) != true else { return nil }
        return id
    }

    /// Records the row's email address if it differs from the customer id, so that the two can be linked later.
    func noteAddress(_ row: Row, ofOrder index: Int32, customer: String) {
        guard let links, columns.customers.count > 1 || !knownCustomers.file.isEmpty else { return }
        let ids = columns.customers.map { identifier(row, $0) }
        (links.addresses[index], links.guestAddresses[index]) = (nil, nil)
        guard let position = ids.firstIndex(where: { $0?.utf8.contains(0x40) == true }), let address = ids[position],
            address != customer
        else { return }
        if ids[..<position].allSatisfy({ $0 == nil }) {
            links.guestAddresses[index] = links.prefixes.customer(address)
        } else if !table.columns[columns.customers[0]].has(.phone) {
            links.addresses[index] = links.prefixes.customer(address)
        }
    }

    /// Records every identifier in the row as an alias of the order's customer. A payer's address is instead kept for
    /// finding the shop's customer.
    func addAliases(_ row: Row, ofOrder index: Int) {
        if columns.listsPayments && isBesideShop {
            ledger.names.payerAddresses[Int32(index)] =
                columns.customers.compactMap { identifier(row, $0) }.first { $0.utf8.contains(0x40) }
            return
        }
        if columns.customers.count == 1 && knownCustomers.file.isEmpty { return }
        for column in columns.customers {
            if let name = identifier(row, column) { ledger.addAlias(name, of: ledger.orders[index].customer) }
        }
    }

    private func time(_ row: Row) -> ParsedTime? {
        var found: ParsedTime?
        for column in columns.times {
            guard let time = timeParser.parse(row, column, columns) else { continue }
            found = found ?? time
            rowTimes.add(time, inRowOf: found?.timestamp)
        }
        for column in columns.pastTimes {
            if let time = timeParser.parse(row, column, nil) { rowTimes.add(time, inRowOf: found?.timestamp) }
        }
        return found
    }

    private func status(_ row: Row, isFooter: Bool) -> OrderStatus? {
        if let column = columns.balanceImpact, row.text(column).lowercased() == "memo" { return .open }
        var prevailingStatus: OrderStatus? = isCancelledByRemark(row) ? .gone : nil
        var (isPaid, isPartlyRefunded) = (false, false)
        for column in meanings.columns {
            guard let status = statedStatus(row, column) else { continue }
            // The user may count unpaid invoices, but that does not make a draft paid.
            if status == .sale && columns.paymentStatuses.contains(column) && !saysUnpaid(row, column) { isPaid = true }
            if status.precedence > prevailingStatus?.precedence ?? -1 { prevailingStatus = status }
        }
        for column in columns.statuses where !row[column].isEmpty && !row[column].isSpreadsheetError {
            if meanings.of(row, column) != nil { continue }
            let text = row.text(column)
            let resolved: OrderStatus?
            if let found = statusCache[column]?[text] {
                resolved = found
            } else {
                resolved = StatusWords.isPlaceholder(text) ? nil : meaning(text, column)
                let isIgnorable =
                    columns.deliveryStatuses.contains(column) || StatusWords.isPlaceholder(text)
                    || meanings.namesSales(in: column)
                if resolved == nil && !isIgnorable && column != columns.salesOptionColumn && saleStatuses.isEmpty {
                    if !isFooter, unknownStatuses[column, default: []].count < OrderReader.maxUnknownStatuses {
                        unknownStatuses[column, default: []].insert(text)
                    }
                    continue
                }
                statusCache[column, default: [:]][text] = .some(resolved)
            }
            guard var status = resolved else { continue }
            // An open item may only be waiting for shipment.
            if status == .open && columns.itemStatuses.contains(column) { continue }
            if status == .sale && columns.rowsAreInvoices && StatusWords.isSent(text) { status = .open }
            if status == .partlyReturned { isPartlyRefunded = true }
            if status == .refund && columns.paymentStatuses.contains(column) { status = .returned }
            if (status == .sale || status == .partlyReturned) && columns.paymentStatuses.contains(column) {
                isPaid = true
            }
            if status.precedence > prevailingStatus?.precedence ?? -1 { prevailingStatus = status }
        }
        if let column = columns.isPaid, ColumnProfile.yesOrNo(row.text(column)) == false { return .open }
        if isUnpaid(row) { return .open }
        // An order that is both open and paid is only waiting for shipment, so it counts.
        return prevailingStatus == .open && isPaid ? (isPartlyRefunded ? .partlyReturned : .sale) : prevailingStatus
    }

    /// Returns whether an open row is a draft, a provider's memo, or cancelled as well.
    private func isVoid(_ row: Row) -> Bool {
        columns.balanceImpact != nil || isCancelledByRemark(row)
            || meanings.columns.contains { ![nil, .sale].contains(meanings.of(row, $0)) }
            || unpaidStatuses(row).contains { $0.status != .open || StatusWords.isUnissued(row.text($0.column)) }
    }

    /// Returns whether an open row's statuses speak of nothing but a missing payment. A pending order may have failed.
    private func isIssued(_ row: Row) -> Bool {
        unpaidStatuses(row).allSatisfy { column, _ in
            columns.rowsAreInvoices || columns.paymentStatuses.contains(column)
                || columns.itemStatuses.contains(column) || StatusWords.isOwed(row.text(column))
        }
    }

    private func unpaidStatuses(_ row: Row) -> [(column: Int, status: OrderStatus)] {
        columns.statuses.compactMap { column in
            guard let status = statusCache[column]?[row.text(column)] ?? nil, status != .sale else { return nil }
            return (column, status)
        }
    }

    /// Outside the status columns, a sale must not revive an order that its status has cancelled.
    private func statedStatus(_ row: Row, _ column: Int) -> OrderStatus? {
        let status = meanings.of(row, column)?.status
        if let status, status != .sale { return status }
        if columns.statuses.contains(column) && !columns.deliveryStatuses.contains(column) { return status }
        return columns.hasStatus || row[column].isEmpty ? nil : .sale
    }

    /// Returns whether a failure is the only reason that the row's statuses give for not counting it.
    func hasOnlyFailed(_ row: Row) -> Bool {
        let reasons = columns.statuses.filter { statusCache[$0]?[row.text($0)] == OrderStatus.gone }
        return !reasons.isEmpty && reasons.allSatisfy { StatusWords.isFailed(row.text($0)) }
            && !isCancelledByRemark(row)
    }

    private func saysUnpaid(_ row: Row, _ column: Int) -> Bool {
        let text = row.text(column)
        if let known = unpaidCache[text] { return known }
        unpaidCache[text] = StatusWords.meaning(text) == .open
        return unpaidCache[text] == true
    }

    /// Returns whether the paid or owed column shows that nothing has been paid.
    private func isUnpaid(_ row: Row) -> Bool {
        guard columns.paid ?? columns.owed != nil, let amount = columns.mainAmount else { return false }
        // A user who lists an unpaid status in `--sales`, as for cash on delivery, wants those orders to count even
        // though the money is still owed.
        if let chosen = columns.salesOptionColumn, !unpaidSaleStatuses.isEmpty,
            unpaidSaleStatuses.contains(ColumnName.normalised(row.text(chosen)))
        {
            return false
        }
        if meanings.columns.contains(where: { meanings.of(row, $0) == .sale && saysUnpaid(row, $0) }) { return false }
        func isNonzero(_ column: Int) -> Bool? { CellAmount.shape(row[column])?.isNonzero }
        guard isNonzero(amount) == true, !row.hasMinus(amount) else { return false }
        if let paid = columns.paid, isNonzero(paid) == false { return true }
        return columns.owed.map { row[$0].elementsEqual(row[amount]) } ?? false
    }

    private func meaning(_ text: String, _ column: Int) -> OrderStatus? {
        // A payment whose dispute was lost was made and taken back, so the order that it paid is worth nothing too.
        let isLostDispute = table.columns[column].normalised.contains("dispute") && text.lowercased() == "lost"
        let found = isLostDispute ? .returned : StatusWords.meaningOfEntry(text)
        if columns.deliveryStatuses.contains(column) { return cancellationOrReturnStatus(text, found, column) }
        if saleStatuses.contains(ColumnName.normalised(text)) { return .sale }
        // A refund row is not an order, so `--sales` does not exclude it.
        if !saleStatuses.isEmpty && column == columns.salesOptionColumn { return found == .refund ? .refund : .gone }
        if nonSaleStatuses.contains(ColumnName.normalised(text)) { return .gone }
        // `--sales` applies to another column. This column can still mark the order as unpaid or refunded.
        if !saleStatuses.isEmpty { return found == .partlyReturned || found == .closed ? nil : found }
        if found == nil && !nonSaleStatuses.isEmpty { return .sale }
        return found == .closed ? closedStatus : found
    }

    /// Interprets a secondary status column, which can only show that an order was cancelled or returned.
    private func cancellationOrReturnStatus(_ text: String, _ found: OrderStatus?, _ column: Int) -> OrderStatus? {
        let normalisedText = ColumnName.normalised(text)
        // If the table has no other status column, an order that is still in progress counts as a sale.
        let ongoing: OrderStatus? = columns.hasStatus ? nil : .sale
        if saleStatuses.contains(normalisedText) { return ongoing }
        if nonSaleStatuses.contains(normalisedText) { return .gone }
        if found == .returned { return found }
        guard table.columns[column].refersToDelivery else {
            return found == .gone || StatusWords.isUnpaid(text) ? found : ongoing
        }
        // `Label cancelled` and `Delivery failed` refer to the parcel, not to the order.
        return StatusWords.isCancelled(text) && !normalisedText.replacing("order ", with: "").contains(" ")
            ? .gone : ongoing
    }

    func itemCount(_ row: Row) -> Int32? { columns.quantity.flatMap { itemCount(row, $0) } }

    func itemCount(_ row: Row, _ column: Int) -> Int32? {
        guard let number = try? Decimal(row[column]) else { return nil }
        let itemCount = try? number.converted(rate: Decimal(coefficient: 1, scale: 0), exponent: 0)
        return itemCount.flatMap { Int32(exactly: $0) }
    }

    /// Returns the row's amount in minor units, or nil if it has none.
    private func minorUnits(_ row: Row, _ currency: inout Int16) -> Int64? {
        // A credit note has no paid amount, so use its negative total.
        if let credit = columns.creditNoteTotal, row.hasMinus(credit) {
            return moneyParser.minorUnits(row, credit, &currency)
        }
        switch columns.amount {
        case .column(let column):
            return moneyParser.minorUnits(row, column, &currency)
        case .product(let price, let quantity):
            return moneyParser.product(row, price, quantity, &currency)
        case .parts(let plus, let minus):
            // In a sum such as `Cash + Card`, any part may be empty.
            let filled =
                columns.hasStatedSum
                ? (plus + minus).first(where: { !row[$0].isEmpty && !row.isMergedCopy($0) }) : plus.first
            guard let filled, let first = moneyParser.minorUnits(row, filled, &currency) else { return nil }
            var sum = filled == plus[0] ? first : 0
            for column in plus.dropFirst() { sum += moneyParser.minorUnits(row, column, &currency) ?? 0 }
            // A discount makes a return smaller too.
            let sign: Int64 = columns.hasStatedSum && sum < 0 ? -1 : 1
            for column in minus { sum -= sign * abs(moneyParser.minorUnits(row, column, &currency) ?? 0) }
            return sum
        }
    }

    /// Applies the row's discounts to `amount`, which is negative for a return. In a sum of parts, they apply only to
    /// the price, and not to shipping or tax. `isFirst` is true for the order's first row.
    func discounted(
        _ amount: Int64, _ row: Row, isFirst: Bool, _ currency: inout Int16
    ) -> Int64 {
        if columns.discounts.isEmpty { return amount }
        var price = amount
        if case .parts(let plus, _) = columns.amount {
            price = moneyParser.minorUnits(row, plus[0], &currency) ?? 0
        }
        var rest = abs(price)
        for discount in columns.discounts where !row[discount.column].isEmpty {
            let separator: UInt8? = row.isNumber(discount.column) ? 0x2E : moneyParser.separators[discount.column]
            switch discount.form {
            case .share(let denominator):
                rest = Discount.remainder(of: rest, less: row.text(discount.column), of: denominator, separator) ?? rest
            case .money, .moneyPerOrder:
                if discount.form == .moneyPerOrder && !isFirst { continue }
                rest -= abs(moneyParser.minorUnits(row, discount.column, &currency) ?? 0)
            }
        }
        return amount - price + (price < 0 ? -rest : rest)
    }

    /// Reads a list of refunds in one cell, such as `amount:10.00|reason:dented|date:2025-09-16 11:00:00;amount:…`.
    func readRefundList(_ row: Row, _ column: Int, _ index: Int, _ currency: inout Int16) {
        var sum: Int64 = 0
        var last: Int64 = 0
        for (position, part) in row.text(column).split(whereSeparator: { $0 == ";" || $0 == "|" }).enumerated() {
            if part.hasPrefix("amount:") {
                last = abs(moneyParser.minorUnits(String(part.dropFirst("amount:".count)), in: column, &currency) ?? 0)
                sum += last
            } else if part.hasPrefix("date:") {
                guard let time = timeParser.parse(String(part.dropFirst("date:".count)), row, column) else {
                    continue
                }
                rowTimes.add(time, inRowOf: nil)
                ledger.datedRefunds.append(
                    DatedRefund(order: Int32(index), time: time.timestamp, minorUnits: last, position: position))
            }
        }
        ledger.orders[index].returned.add(sum)
    }
}

extension OrderStatus {
    /// When several columns have a status, the one with the highest precedence wins.
    fileprivate var precedence: Int {
        switch self {
        case .sale: 0
        case .partlyReturned: 1
        case .refundReversed: 1
        case .closed: 2
        case .open: 3
        case .returned: 4
        case .refund: 5
        case .gone: 6
        }
    }
}
