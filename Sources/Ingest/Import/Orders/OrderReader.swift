// Reads the rows of one table into the order ledger.
import Model

/// The reason why a row produces no event. The raw value appears in the report.
package enum ExclusionReason: String, CaseIterable, Sendable {
    case open = "not paid yet"
    case gone = "canceled, failed or lost"
    case refundedWithoutSale = "refunded, and no other row has the sale"
    case noCustomer = "no customer"
    case total = "a total or a remark, not an order"
    case noNumber = "no order number"
    case noTime = "no time that can be read"
    case noAmount = "no amount that can be read"
    case orphanRefund = "refund of an order that is not in the files"
    case future = "lies in the future"
    case test = "a test"
}

final class OrderReader {
    let table: Table
    private let tableIndex: Int32
    let columns: Columns
    let ledger: OrderLedger
    let decimalSeparators: [Int: UInt8]
    let timeParser: TimeParser
    let moneyParser: MoneyParser
    private let recordsSoldLines: Bool
    private(set) var excludedRows: [(reason: ExclusionReason, row: Int)] = []
    private(set) var rowCount = 0
    /// The count and sum of the amounts since the last subtotal. `runningTotal` covers the whole table so far.
    private var rowsAbove: (count: Int, sum: Int64) = (0, 0)
    private var runningTotal: Int64 = 0
    /// The index of the previous row's order.
    private var lastOrder: Int?
    private var lastKey = ""
    /// The latest time in the table. The table shows its orders' state as of at least that time.
    var latestTime = Int64.min
    /// The UTC offset in which `latestTime` was written, in ms.
    var utcOffset: Int64 = 0
    /// `continuationRows` counts the rows after an order's first. `lineTotalRows` counts those among them whose amount
    /// equals their own price times quantity.
    private(set) var lineTotalRows = 0
    private(set) var continuationRows = 0
    let closedStatus: OrderStatus
    /// The meaning of each status seen so far, by column. It is nil for a status that carries no information.
    var statusCache: [Int: [String: OrderStatus?]] = [:]
    /// Whether the statuses are order states rather than document types such as `Sale` and `Refund`.
    private let statusesAreStates: Bool
    /// Whether every row is a return, so that its order number refers to the original sale.
    private let isReturnsTable: Bool
    /// Whether the table lists invoices. An invoice and its payment row then count as one sale.
    let hasInvoices: Bool
    /// The previous row's customer, which a ditto mark (`"`) refers to.
    var lastCustomer: String?
    /// Whether an empty customer cell means the customer above.
    let inheritsCustomerFromAbove: Bool
    /// The first named column, which is used to detect a repeated header.
    private let header: (column: Int, name: [UInt8])?
    let saleStatuses: Set<String>
    /// The statuses in `saleStatuses` that normally mean that an order is not paid yet.
    let unpaidSaleStatuses: Set<String>
    /// The statuses that the user excluded with `--no-sales`.
    let nonSaleStatuses: Set<String>
    let knownCustomers: KnownCustomers

    init(
        _ table: Table, tableIndex: Int, _ columns: Columns, _ ledger: OrderLedger, _ evidence: TableEvidence,
        _ timeParser: TimeParser,
        _ moneyParser: MoneyParser, decimalSeparators: [Int: UInt8], _ choices: ImportChoices,
        knownCustomers: KnownCustomers
    ) {
        self.knownCustomers = knownCustomers
        (self.table, self.tableIndex, self.columns, self.ledger) = (table, Int32(tableIndex), columns, ledger)
        (self.decimalSeparators, self.timeParser, self.moneyParser) = (decimalSeparators, timeParser, moneyParser)
        recordsSoldLines =
            evidence.hasReturns && columns.originalOrderNumber == nil && columns.product != nil
            && columns.quantity != nil
        // If the shop also uses "complete", then "closed" means that an order was not completed.
        let statusValues = columns.statuses.flatMap { table.profiles[$0].valueCounts.keys }
        closedStatus = statusValues.contains { ColumnName.normalised($0).contains("complete") } ? .gone : .sale
        statusesAreStates =
            statusValues.contains { StatusWords.meaning($0) == .sale }
            && !statusValues.contains(where: StatusWords.isDocumentType)
        hasInvoices = statusValues.contains(where: StatusWords.isInvoice)
        isReturnsTable = table.isReturnsTable && columns.refunded == nil
        header = table.columns.firstIndex { !$0.text.isEmpty }.map { ($0, Array(table.columns[$0].text.utf8)) }
        inheritsCustomerFromAbove = choices.inheritsCustomerFromAbove
        saleStatuses = Set(choices.saleStatuses.map(ColumnName.normalised))
        unpaidSaleStatuses = saleStatuses.filter { StatusWords.meaning($0) == .open }
        nonSaleStatuses = Set(choices.nonSaleStatuses.map(ColumnName.normalised))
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
        if isHeader(row) { return skip(row, .total) }
        let customer = customer(row)
        let parsedTime = try time(row)
        let time = parsedTime?.timestamp
        var currency = moneyParser.currency(row)
        var amount = try minorUnits(row, &currency)
        // A footer may have arbitrary text in the status column. Do not refuse that text as an unknown status.
        let isFooter = time == nil && amount == nil
        let reportedStatus = try isReturnsTable ? returnStatus(row) : isFooter ? try? status(row) : status(row)
        let status = reportedStatus == .partlyReturned ? .sale : reportedStatus
        if isSubtotal(row, amount) { return skip(row, .total) }
        lastCustomer = customer
        guard let index = orderIndex(row, customer, time, amount, status) else { return }
        if amount != nil && status != .gone && status != .open { try moneyParser.checkCurrency(row) }
        if hasInvoices, columns.statuses.contains(where: { StatusWords.isPayment(row.text($0)) }) {
            ledger.orders[index].isPayment = true
        }
        if reportedStatus == .partlyReturned { ledger.orders[index].isPartlyRefunded = true }
        // Decide this before applying discounts, because an order's discount may exceed the amount of its first row.
        let isReturn = isReturn(row, status, amount)
        if let undiscounted = amount, !columns.discounts.isEmpty {
            amount = try discounted(undiscounted, row, isFirst: ledger.orders[index].amount.rows == 0, &currency)
        }
        if status == .refundReversed, let amount {
            merge(row, into: index, customer, parsedTime, .sale, currency)
            // Only record the reversal here. If the newest rows come first, the refund has not been read yet.
            return ledger.reverseRefund(index, minorUnits: abs(amount))
        }
        // This negative row is not a refund. It may be a fee that the shop pays, a failed refund or a temporary hold.
        if isReturn && (status == .gone || status == .open) {
            if ledger.orders[index].amount.rows == 0 { ledger.orders[index].isReturn = true }
            return skip(row, status == .open ? .open : .gone)
        }
        if !isReturn && amount != nil && ledger.orders[index].isReturn { beginSale(index, row) }
        let isExcluded = !isReturn && isLineExcluded(status, index)
        merge(row, into: index, customer, parsedTime, status, currency)
        // Report an unreadable amount. If the order has other rows, it still counts, but with too small a total.
        if amount == nil, let column = columns.amounts.first, !row[column].isEmpty, !row.isMergedCopy(column) {
            skip(row, .noAmount)
        }
        if let amount, !isExcluded {
            if isReturn {
                addReturn(row, index, time, amount, hasRefundStatus: status == .refund)
            } else {
                add(row, amount, to: index)
            }
        }
        if let column = columns.shipping, !isReturn,
            let minorUnits = try moneyParser.minorUnits(row, column, decimalSeparators[column], &currency)
        {
            ledger.orders[index].shipping.add(abs(minorUnits))
        }
        if let column = columns.returnedQuantity, let amount, let returnedCount = itemCount(row, column),
            returnedCount > 0
        {
            let soldCount = itemCount(row) ?? returnedCount
            let returnedShare = Int64(clamping: Int128(abs(amount)) * Int128(returnedCount) / Int128(max(1, soldCount)))
            ledger.orders[index].returned.add(soldCount <= returnedCount ? abs(amount) : returnedShare)
        }
        if let column = columns.isReturned, ColumnProfile.isTicked(row.text(column)),
            columns.refunded.map({ CellAmount.shape(row[$0])?.isNonzero == true }) != true
        {
            ledger.orders[index].status = .returned
        }
        if let column = columns.refunded,
            let minorUnits = try? moneyParser.minorUnits(row, column, decimalSeparators[column], &currency)
        {
            ledger.orders[index].returned.add(abs(minorUnits))
            if minorUnits != 0, let timeColumn = columns.refundedAt,
                let time = try timeParser.parse(row, timeColumn, nil)
            {
                ledger.datedRefunds.append(
                    DatedRefund(order: Int32(index), time: time.timestamp, minorUnits: abs(minorUnits)))
            }
        } else if let column = columns.refundList, !row[column].isEmpty {
            try readRefundList(row, column, index, &currency)
        } else if let column = columns.remaining,
            let minorUnits = try moneyParser.minorUnits(row, column, decimalSeparators[column], &currency)
        {
            ledger.orders[index].remaining.add(minorUnits)
        }
    }

    /// Returns whether the row repeats the header, as happens between pages.
    private func isHeader(_ row: Row) -> Bool {
        guard let header, row[header.column].elementsEqual(header.name) else { return false }
        return table.columns.indices.count { !row[$0].isEmpty && row.text($0) == table.columns[$0].text } > 1
    }

    /// Returns the status of a row in a table of returns. Some of these returns were only requested, and do not count.
    private func returnStatus(_ row: Row) throws(Refusal) -> OrderStatus {
        let reportedStatus = try status(row)
        return reportedStatus == .open || reportedStatus == .gone ? reportedStatus ?? .gone : .refund
    }

    private func isReturn(_ row: Row, _ status: OrderStatus?, _ amount: Int64?) -> Bool {
        var isNegative = amount.map { $0 < 0 } ?? false
        if case .parts(let plus, let minus) = columns.amount, !minus.isEmpty, !row.hasMinus(plus[0]),
            CellAmount.shape(row[plus[0]])?.isNonzero == true
        {
            isNegative = false
        }
        return status == .refund || isNegative || hasNegativeQuantity(row)
    }

    /// Returns whether the row is a total, such as `2025-09-30, Total September, 70.00`. The customer cell must be a
    /// word for a total, or contain one while the rows above add up to the amount.
    private func isSubtotal(_ row: Row, _ amount: Int64?) -> Bool {
        guard let amount else { return false }
        // A row with an order number is an order, whatever its customer is called.
        if let key = columns.orderKey, !row[key].isEmpty { return false }
        if columns.customers.contains(where: { Vocabulary.isTotal(row.text($0)) }) { return true }
        let isSum = rowsAbove.count > 1 && (amount == rowsAbove.sum || amount == runningTotal)
        if isSum, columns.customers.contains(where: { Vocabulary.mentionsTotal(row.text($0)) }) {
            rowsAbove = (0, 0)
            return true
        }
        rowsAbove = (rowsAbove.count + 1, rowsAbove.sum &+ amount)
        runningTotal &+= amount
        return false
    }

    // MARK: Finding a row's order

    /// The maximum length of an order number, in bytes. An event id consists of the order number and a time.
    private static let maxNumberBytes = Limits.eventIDBytes - 32

    private func orderIndex(
        _ row: Row, _ customer: String?, _ time: Int64?, _ amount: Int64?, _ status: OrderStatus?
    ) -> Int? {
        if let lastOrder, continues(lastOrder, row, customer, time) { return lastOrder }
        guard let key = columns.orderKey, !lacksOptionalNumber(row, key, customer, time) else {
            // In a group of rows, often only the first has the date and the customer.
            if customer == nil || inheritsCustomerFromAbove, time == nil, amount != nil, let lastOrder,
                isContinuationLine(row)
            {
                return lastOrder
            }
            guard let customer, let time, let amount else {
                skip(
                    row,
                    customer == nil && amount != nil && time != nil ? .noCustomer : time == nil ? .total : .noAmount)
                return nil
            }
            // Derive the id from the row's content, so that another file with the same rows yields the same ids.
            // Identical orders are numbered in the order in which they appear.
            let content = "\(customer)/\(CivilTime.text(time))/\(amount)"
            var id = content
            var copy = 1
            while ledger.isKnown(id, in: tableIndex) {
                copy += 1
                id = "\(content)/\(copy)"
            }
            let index = ledger.order(id, table: tableIndex, row: row.number)
            lastOrder = index
            return index
        }
        let text = row.text(key)
        if row[key].isSpreadsheetError {
            skip(row, .noNumber)
            return nil
        }
        // The cells of the order's rows were merged in a spreadsheet, so only the first row has the values.
        if text.isEmpty, customer == nil, time == nil, let lastOrder, let product = columns.product,
            !row[product].isEmpty,
            !row.isTotalRow
        {
            return lastOrder
        }
        if text.isEmpty || text.utf8.count > OrderReader.maxNumberBytes || isTotal(row, text, time) {
            // An order that was started but never paid may not have a number.
            skip(
                row,
                status == .open ? .open : status == .gone ? .gone : time == nil || customer == nil ? .total : .noNumber)
            return nil
        }
        if isReturnsTable {
            let index = ledger.order("\(text)\nreturned", table: tableIndex, row: row.number)
            ledger.orders[index].id = CustomerText.number(text)
            return index
        }
        let isSale = amount != nil && !isReturn(row, status, amount)
        let index = order(CustomerText.number(text), customer, isSale ? time : nil, row)
        lastOrder = index
        return index
    }

    /// Returns whether the row continues an order in a table where only the first item has the order number, but every
    /// item has the customer and the time.
    private func continues(_ index: Int, _ row: Row, _ customer: String?, _ time: Int64?) -> Bool {
        guard let key = columns.orderKey, row[key].isEmpty, let product = columns.product, !row[product].isEmpty else {
            return false
        }
        return customer != nil && matches(customer, index) && time != nil && time == ledger.orders[index].time
    }

    private func lacksOptionalNumber(_ row: Row, _ key: Int, _ customer: String?, _ time: Int64?) -> Bool {
        columns.isNumberOptional && row[key].isEmpty && customer != nil && time != nil && !isReturnsTable
    }

    /// Returns whether the row describes a purchased item rather than a total.
    private func isContinuationLine(_ row: Row) -> Bool {
        guard !row.isTotalRow, row.filledCount > 1 else { return false }
        return table.columns.indices.contains { column in
            !row[column].isEmpty && !columns.amounts.contains(column) && column != columns.quantity
                && !Vocabulary.mentionsTotal(row.text(column))
        }
    }

    /// Finds or creates the order for a number. Tills restart at 1 every day, so the same number is a different order
    /// if the customer differs or the dates are months apart. `time` is only set for a sale.
    private func order(_ key: String, _ customer: String?, _ time: Int64?, _ row: Row) -> Int {
        if let lastOrder, key == lastKey, matches(customer, lastOrder), matches(time, lastOrder),
            matchesDay(time, lastOrder)
        {
            return lastOrder
        }
        lastKey = key
        var key = key
        var index = ledger.order(key, table: tableIndex, row: row.number)
        if let time, !matches(time, index) {
            key += "/\(CivilTime.text(time).prefix(10))"
            index = ledger.order(key, table: tableIndex, row: row.number)
        }
        if let customer, !matches(customer, index) { index = order(key, of: customer, sharingNumberWith: index, row) }
        guard let time, let customer, !matchesDay(time, index) else { return index }
        return order("\(key)/\(CivilTime.text(time).prefix(10))", of: customer, sharingNumberWith: index, row)
    }

    /// Finds or creates this customer's order with a number that the order at index `other` also uses.
    private func order(_ id: String, of customer: String, sharingNumberWith other: Int, _ row: Row) -> Int {
        let count = ledger.orders.count
        let customerOrder = ledger.order("\(id)\n\(customer)", table: tableIndex, row: row.number)
        if customerOrder == count {
            ledger.orders[customerOrder].id = id
            // Another table may have this order under the number alone.
            if ledger.orders[customerOrder].duplicateOf < 0 {
                ledger.orders[customerOrder].duplicateOf = ledger.orders[other].duplicateOf
            }
        }
        return customerOrder
    }

    /// Returns whether `time` is on the order's day. This is only checked in tables that reuse order numbers regularly.
    private func matchesDay(_ time: Int64?, _ index: Int) -> Bool {
        guard columns.areNumbersReused, let time, let orderTime = ledger.orders[index].time else { return true }
        return ledger.orders[index].day(of: time) == ledger.orders[index].day(of: orderTime)
    }

    /// Returns whether the order belongs to the customer. It also returns true if either customer is unknown.
    private func matches(_ customer: String?, _ index: Int) -> Bool {
        let existing = ledger.orders[index].customer
        guard let customer, existing >= 0 else { return true }
        return ledger.index(ofCustomer: customer) == existing
    }

    private func matches(_ time: Int64?, _ index: Int) -> Bool {
        guard let time, let existing = ledger.orders[index].time else { return true }
        return abs(time - existing) <= OrderLedger.maxDateDifference
    }

    private func isTotal(_ row: Row, _ key: String, _ time: Int64?) -> Bool {
        if time != nil { return false }
        // The header is repeated where files were concatenated.
        if key == columns.orderKey.map({ table.columns[$0].text }) { return true }
        if row.filledCount <= 2 { return true }
        return ColumnName(key).has(.total)
    }

    private func merge(
        _ row: Row, into index: Int, _ customer: String?, _ time: ParsedTime?, _ status: OrderStatus?, _ currency: Int16
    ) {
        if let customer, ledger.orders[index].customer < 0 {
            ledger.orders[index].customer = ledger.customer(customer)
            addAliases(row, of: ledger.orders[index].customer)
        }
        if let time, ledger.orders[index].time == nil {
            ledger.orders[index].time = time.timestamp
            ledger.orders[index].offsetQuarterHours = Int8(clamping: time.utcOffset / Order.quarterHour)
        }
        if let status, ledger.orders[index].status == nil { ledger.orders[index].status = status }
        if currency >= 0, ledger.orders[index].currency < 0 { ledger.orders[index].currency = currency }
        if let id = columns.firstRowOrderID, !row[id].isEmpty, !row[id].isSpreadsheetError {
            ledger.orders[index].id = CustomerText.number(row.text(id))
        }
        if let chosen = columns.salesOptionColumn, !row[chosen].isEmpty {
            ledger.orders[index].hasSalesFilterValue = true
        }
        if let paid = columns.paidAt, !row[paid].isEmpty { ledger.orders[index].isPaid = true }
        if let test = columns.test {
            let text = row.text(test.column)
            let isTest = ColumnName.normalised(text) == "test" || ColumnFinder.isTestGateway(text)
            if isTest || ColumnProfile.yesOrNo(text) == test.valueForTests { ledger.orders[index].isTest = true }
        }
        if let cancelled = columns.isCancelled, ColumnProfile.yesOrNo(row.text(cancelled)) == true {
            ledger.orders[index].isCancelled = true
        }
        if let cancelled = columns.cancelledAt, !row[cancelled].isEmpty { ledger.orders[index].isCancelled = true }
    }

    /// Turns an entry that has only returns into a sale. If the newest rows come first, a return precedes its sale.
    private func beginSale(_ index: Int, _ row: Row) {
        ledger.orders[index].deductionIsRefund = true
        ledger.orders[index].isReturn = false
        (ledger.orders[index].customer, ledger.orders[index].time, ledger.orders[index].status) = (-1, nil, nil)
        ledger.orders[index].row = Int32(row.number)
    }

    /// Returns whether this line is excluded from an order that counts. Some shops cancel single items, and the order
    /// then consists of the remaining ones.
    private func isLineExcluded(_ status: OrderStatus?, _ index: Int) -> Bool {
        let orderStatus = ledger.orders[index].status
        if status == .sale, orderStatus == .gone || orderStatus == .open || orderStatus == .returned {
            (ledger.orders[index].status, ledger.orders[index].amount) = (.sale, RowSum())
        }
        return orderStatus == .sale && (status == .gone || status == .open || status == .returned)
    }

    private func add(_ row: Row, _ amount: Int64, to index: Int) {
        ledger.orders[index].amount.add(amount)
        if ledger.orders[index].amount.rows > 1, let price = columns.price, let quantity = columns.quantity {
            var currency = ledger.orders[index].currency
            continuationRows += 1
            if (try? moneyParser.product(row, price, decimalSeparators[price], quantity, &currency)) == amount {
                lineTotalRows += 1
            }
        }
        guard recordsSoldLines, let product = columns.product, let itemCount = itemCount(row) else { return }
        let buyer = ledger.orders[index].customer
        if buyer >= 0 {
            ledger.soldLines.append(
                SoldLine(
                    customer: buyer, product: ledger.product(row.text(product)), order: Int32(index),
                    itemCount: itemCount)
            )
        }
    }

    private func addReturn(_ row: Row, _ index: Int, _ time: Int64?, _ amount: Int64, hasRefundStatus: Bool) {
        if ledger.orders[index].amount.rows == 0 { ledger.orders[index].isReturn = true }
        if hasRefundStatus || time != ledger.orders[index].time { ledger.orders[index].deductionIsRefund = true }
        ledger.orders[index].deducted &+= abs(amount)
        let product = recordsSoldLines ? columns.product.map { ledger.product(row.text($0)) } : nil
        ledger.returns.append(
            Return(
                order: Int32(index),
                original: (columns.originalOrderNumber ?? (isReturnsTable ? columns.orderKey : nil)).map {
                    CustomerText.number(row.text($0))
                } ?? "",
                isOriginalCertain: columns.originalOrderNumber != nil,
                statusDescribesOrder: hasRefundStatus && statusesAreStates && !isReturnsTable && amount > 0,
                time: time,
                minorUnits: abs(amount), product: product ?? -1,
                itemCount: Int32(clamping: abs(Int64(itemCount(row) ?? 0))),
                row: Int32(row.number)))
    }

    private func skip(_ row: Row, _ reason: ExclusionReason) { excludedRows.append((reason, row.number)) }
}
