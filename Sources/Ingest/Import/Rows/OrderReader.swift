// Reads the rows of one imported table into the order ledger, which collects the orders of all tables. Each row is also
// counted in the reconciliation, which verifies that no row or amount is lost.
import Codec
import Guesser
import Tables

final class OrderReader {
    let table: Table
    let tableIndex: Int32
    let columns: Columns
    let ledger: OrderLedger
    let timeParser: TimeParser
    let moneyParser: MoneyParser
    /// Returns a row's product. It is set only if a return may have to be matched with a sale.
    var productName: ((Row) -> String?)?
    let refusals: Refusals
    /// The columns that hold amounts. The first column is the row's main amount.
    let amountColumns: [Int]
    private(set) var unreadable = UnreadableRows()
    /// The unrecognised statuses, by column.
    var unknownStatuses: [Int: Set<String>] = [:]
    /// The remarks that call an order cancelled, and that `--no-sales` does not list.
    var doubtfulRemarks: [(order: Int, column: Int, text: String, row: Int)] = []
    /// The names of guests by order index. A name applies only if no row of the order has a customer id.
    private var guests: [Int: String] = [:]
    /// The amounts of the lines that state a refund, by order index, for orders that have no sold line so far.
    private var refundedLines: [Int: RowSum] = [:]
    private(set) var rowCount = 0
    /// The count and sum of the amounts since the last subtotal that was recognised by its sum.
    var rowsAbove: (count: Int, sum: Int64) = (0, 0)
    /// The sum of all amounts in the table so far.
    var runningTotal: Int64 = 0
    /// The values that `runningTotal` had at the start, and at each total among the items.
    var sectionStarts: Set<Int64> = [0]
    /// The products that mention a total, but are not the sum of the rows above them.
    var doubtfulTotals: Set<String> = []
    private(set) lazy var hasUndatedItems = table.hasUndatedItems(columns)
    /// Whether there has been a footer since the last row with a time or an order number.
    var isInFooter = false
    /// The index of the previous row's order.
    var lastOrder: Int?
    var lastKey = ""
    var rowTimes = RowTimes()
    /// The number of continuation rows whose amount equals the row's price times quantity.
    private(set) var lineTotalRows = 0
    /// The number of continuation rows, which are all rows of an order except the first.
    private(set) var continuationRows = 0
    let closedStatus: OrderStatus
    /// The meaning of each status seen so far, by column. The meaning is nil if the status carries no information.
    var statusCache: [Int: [String: OrderStatus?]] = [:]
    /// The results of `StatusWords.statusOfUnfulfilledReturn`, by the cell's text.
    var unfulfilledReturnCache: [String: OrderStatus?] = [:]
    /// Whether a value to which the user has given a meaning is a word for an unpaid order, by the cell's text.
    var unpaidCache: [String: Bool] = [:]
    /// The cell of each column that was last read as a customer id, and that id. An order's rows repeat the cell.
    var lastIdentifiers: [(cell: String, id: String?)]
    /// Whether the statuses are order states rather than document types such as `Sale` and `Refund`.
    private let statusesAreStates: Bool
    /// Whether the table lists invoices. An invoice and its payment row then count as one sale.
    let hasInvoices: Bool
    /// The previous row's customer, which a ditto mark (`"`) refers to.
    private(set) var lastCustomer: String?
    /// The cells of `Columns.buyerColumns` in the row that named `lastCustomer`. Used only with `--named-once`.
    private(set) var lastBuyerCells: [String]
    /// Whether a row with an empty customer cell inherits the customer from the row above.
    let inheritsCustomerFromAbove: Bool
    /// The first named column, which is used to detect a repeated header.
    private let header: (column: Int, name: [UInt8])?
    let countsUnpaid: Bool
    /// Whether some row is an issued invoice that is left out because it is unpaid.
    var hasUnpaidInvoices = false
    private(set) var undatedRows: UndatedRows
    /// With `--order same-total`, a row that is left out is no further order if it has the time and total of the last.
    private var (invoiceAbove, repeatsRowAbove) = ([Int64?](), false)
    let saleStatuses: Set<String>
    /// The statuses in `saleStatuses` that normally indicate an unpaid order.
    let unpaidSaleStatuses: Set<String>
    /// The statuses that the user excluded with `--no-sales`.
    let nonSaleStatuses: Set<String>
    let knownCustomers: KnownCustomers
    let meanings: StatedMeanings
    let tallies: ValueTallies
    /// The column in which a row of spending has its amount.
    private let spentColumn: Int?
    /// The store for customer attributes and order dimensions (such as categories), and the columns to read them from.
    var portraits: (store: ImportedPortraits, columns: [PortraitColumn])?
    /// The links between email addresses and accounts. This is set only if `identity` is configured.
    var links: CustomerLinks?
    /// Whether the import has a shop's orders, whose customers take precedence over a payment provider's.
    var isBesideShop = false

    /// The error message lists at most this many unknown statuses per column.
    static let maxUnknownStatuses = 20

    init(
        _ evidence: TableEvidence, tableIndex: Int, _ ledger: OrderLedger, _ timeParser: TimeParser,
        _ moneyParser: MoneyParser, _ choices: ImportChoices, knownCustomers: KnownCustomers, _ refusals: Refusals
    ) {
        let (table, columns) = (evidence.table, evidence.columns)
        (self.knownCustomers, self.refusals, amountColumns) = (knownCustomers, refusals, columns.amounts)
        lastBuyerCells = columns.buyerColumns.map { _ in "" }
        lastIdentifiers = table.columns.map { _ in ("", nil) }
        (self.table, self.tableIndex, self.columns, self.ledger) = (table, Int32(tableIndex), columns, ledger)
        (self.timeParser, self.moneyParser) = (timeParser, moneyParser)
        // If the shop also uses "complete", then "closed" means that an order was not completed. WeChat Pay uses `SUCCESS`.
        let statusValues = columns.statuses.flatMap { table.profiles[$0].valueCounts.keys }
        let hasComplete =
            statusValues.contains { ColumnName.normalised($0).contains("complete") }
            || columns.statuses.contains { table.profiles[$0].variety.isSuperset(of: ["SUCCESS", "CLOSED"]) }
        closedStatus = hasComplete ? .gone : .sale
        statusesAreStates =
            statusValues.contains { StatusWords.meaning($0) == .sale }
            && !statusValues.contains(where: StatusWords.isDocumentType)
        hasInvoices = statusValues.contains(where: StatusWords.isInvoice)
        header = table.columns.firstIndex { !$0.text.isEmpty }.map { ($0, Array(table.columns[$0].text.utf8)) }
        meanings = StatedMeanings(table, choices)
        tallies = ValueTallies(table, columns, meanings, separator: moneyParser.separators.values.max())
        spentColumn = (table.rows as? AccountRows)?.flow.amounts?.spending
        inheritsCustomerFromAbove = choices.inheritsCustomerFromAbove
        (countsUnpaid, undatedRows) = (choices.unpaid == .sale, UndatedRows(columns, answer: choices.undated))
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
            read(row)
        }
        for (index, name) in guests.sorted(by: { $0.key < $1.key }) where ledger.orders[index].customer < 0 {
            ledger.orders[index].customer = ledger.customer(name)
        }
        askAboutRemarks()
        for (column, words) in unknownStatuses.sorted(by: { $0.key < $1.key }) {
            refusals.add(
                columns.refundTable == nil
                    ? ColumnFinder.unknownStatus(table, column, Array(words), meanings)
                    : unknownRefundStatus(column, words.sorted()))
        }
    }

    /// Counts the row in the reconciliation, and then either adds it to an order or records why it is left out.
    private func read(_ row: Row) {
        let reconciliation = ledger.reconciliation
        if isHeader(row) {
            reconciliation.read.rows += 1
            return reconciliation.leaveOut(Tally(rows: 1, 0, in: -1), as: .total, table: tableIndex, row: row.number)
        }
        let (isOtherEntry, unknownBefore) = (meanings.isOtherEntry(row), unknownStatuses)
        if isOtherEntry { (row.exclusion, lastOrder) = (row.exclusion ?? .spending, nil) }
        var values = values(row)
        if isOtherEntry {
            remember(customerOf: row, values)
            readRefusals(row, values, order: nil)
        }
        if columns.groupsByTotal {
            let invoice = [values.time?.timestamp, values.amount]
            (repeatsRowAbove, invoiceAbove) = (invoice == invoiceAbove, invoice)
        }
        let orderCount = ledger.orders.count
        let reason = row.exclusion ?? record(row, &values)
        if reason == nil, !values.isReturn, let amount = values.amount {
            undatedRows.add(row, amount, beginsOrder: ledger.orders.count > orderCount)
        }
        if isOtherEntry || values.isReturn && reason == .gone, let customer = values.customer, let time = values.time {
            ledger.skippedTimes[customer, default: []].insert(time.timestamp)
        }
        // A subtotal may have its label in the status column.
        if reason == .total { unknownStatuses = unknownBefore } else { tally(row, values, leftOutAs: reason) }
        let amount = values.signed(values.amount ?? 0)
        reconciliation.read.add(rows: 1, amount, in: values.currency)
        if let reason {
            reconciliation.leaveOut(
                Tally(rows: 1, amount, in: values.currency), as: reason, table: tableIndex, row: row.number)
        }
        if reason == .total || reason == .spending || values.status == .gone || values.status == .open { return }
        if reason == .noCustomer && !columns.listsPayments && columns.refundTable == nil {
            reconciliation.addGuest(amount, in: values.currency, at: values.time?.timestamp)
        }
        let column = unreadableColumn(row, values)
        if column != nil || values.amount != nil { unreadable.checkedRows += 1 }
        guard let column else { return }
        unreadable.rows += 1
        unreadable.first = unreadable.first ?? (row.text(column), row.number, column)
    }

    private func tally(_ row: Row, _ values: RowValues, leftOutAs reason: ExclusionReason?) {
        let isLeftOut = reason != nil
        if isLeftOut && values.time == nil && table.isDecoration(row) { return }
        var (amount, currency) = (values.signed(values.amount ?? 0), values.currency)
        if amount == 0, let column = spentColumn {
            let like = row.isNumber(column) ? column : amountColumns[0]
            amount = moneyParser.minorUnits(row.text(column), in: like, &currency) ?? 0
        }
        var meaning: RowMeaning = values.isReturn ? .refund : .sale
        let isUnpaid = values.status == .gone || values.status == .open
        if isLeftOut || isUnpaid { meaning = .nothing }
        if values.status == .returned && !values.isReturn && row.exclusion == nil { meaning = .refunded }
        var place: ValueTallies.Place = repeatsRowAbove ? .copy : .first
        if !isLeftOut { place = amount == 0 ? .first : self.place(of: amount, isReturn: values.isReturn) }
        tallies.add(
            row, amount, in: currency, at: place, as: meaning, order: lastOrder, lacking: isUnpaid ? nil : reason)
    }

    /// Returns how the row that was just added relates to the earlier rows of its order.
    private func place(of amount: Int64, isReturn: Bool) -> ValueTallies.Place {
        guard let order = lastOrder.map({ ledger.orders[$0] }) else { return .first }
        if isReturn {
            return order.returnRows > 1 && order.deducted == Int64(order.returnRows) &* -amount ? .copy : .first
        }
        return order.amount.rows < 2 ? .first : order.amount.isUniform ? .copy : .further
    }

    /// Adds the row to its order and returns nil, or returns the reason for leaving it out. A row without a currency
    /// inherits the order's currency.
    private func record(_ row: Row, _ values: inout RowValues) -> ExclusionReason? {
        if let refunds = columns.refundTable { return recordRefund(row, &values, refunds) }
        if values.amount != nil && undatedRows.isSubtotal(row) { return .total }
        if isFooter(row, values) || isTotalAmongItems(row, &values) || isSubtotal(row, values.amount) { return .total }
        remember(customerOf: row, values)
        let index: Int
        switch orderIndex(row, &values) {
        case .success(let found): index = found
        case .failure(let reason):
            if reason != .total || values.customer != nil && !row.isTotalRow { readRefusals(row, values, order: nil) }
            if !values.isReturn && values.status != .gone && !values.isVoid && !repeatsRowAbove {
                ledger.reconciliation.noteLostOrder(
                    values.amount ?? 0, in: values.currency, as: reason, table: tableIndex)
            }
            return reason
        }
        readRefusals(row, values, order: index)
        let (status, isReturn) = (values.status, values.isReturn)
        let unpaid: ExclusionReason? = status == .open ? .open : status == .gone ? .gone : nil
        if values.amount != nil && unpaid == nil {
            refusals.attempt(about: .currency) { () throws(Refusal) in
                try moneyParser.checkCurrency(row, amountColumns[0])
            }
        }
        // This negative row is not a refund. It may be a fee that the shop pays, a failed refund or a temporary hold.
        if isReturn, let unpaid {
            if ledger.orders[index].amount.rows == 0 { ledger.orders[index].isReturn = true }
            return unpaid
        }
        guard shareCurrency(&values, with: index) else { return .otherCurrency }
        if isPayment(row) { ledger.orders[index].isPayment = true }
        if values.isPartlyRefunded { ledger.orders[index].isPartlyRefunded = true }
        var currency = values.currency
        let amount = values.amount.map {
            discounted($0, row, isFirst: ledger.orders[index].amount.rows == 0, &currency)
        }
        let discount = values.signed(amount ?? 0) - values.signed(values.amount ?? 0)
        if status == .refundReversed, let amount {
            merge(row, into: index, values, .sale)
            ledger.reconciliation.adjust(.discounts, by: discount, in: currency)
            ledger.orders[index].rows += 1
            // Only record the reversal here. If the newest rows come first, the refund has not been read yet.
            ledger.reverseRefund(index, minorUnits: abs(amount))
            return nil
        }
        if !isReturn && amount != nil && ledger.orders[index].isReturn { beginSale(index, row) }
        let exclusion = isReturn ? nil : excludeLine(status, index)
        merge(row, into: index, values, status)
        defer { readOtherAmounts(row, into: index, amount, isReturn: isReturn, isSold: exclusion == nil, currency) }
        // A line that states a refund stays in the order, because that refund is deducted from the order.
        if let exclusion, !statesRefund(row, amount, currency) {
            if exclusion == .returnedItem { ledger.returnedItems[index, default: RowSum()].add(amount ?? 0) }
            return exclusion
        }
        // An order with other rows still counts, but its total will be too low.
        if hasUnreadableAmount(row, values) { return unpaid ?? .noAmount }
        ledger.reconciliation.adjust(.discounts, by: discount, in: currency)
        if let amount, isReturn {
            addReturn(row, index, values.time?.timestamp, amount, hasRefundStatus: status == .refund)
        } else {
            ledger.orders[index].rows += 1
            if let amount { add(row, amount, to: index) }
            if let amount, ledger.orders[index].status?.lineExclusion != nil, statesRefund(row, amount, currency) {
                refundedLines[index, default: RowSum()].add(amount)
            }
            if let portraits, !isReturn, exclusion == nil { portraits.store.read(row, portraits.columns, into: index) }
        }
        return nil
    }

    /// Remembers the row's customer, because the next row may refer to that customer with a ditto mark or an empty
    /// cell.
    private func remember(customerOf row: Row, _ values: RowValues) {
        let customer = values.customer ?? values.guest
        if inheritsCustomerFromAbove && customer != lastCustomer { lastBuyerCells = columns.buyerColumns.map(row.text) }
        lastCustomer = customer
    }

    /// Gives the row and its order the same currency. Returns false if the row explicitly states a conflicting
    /// currency.
    func shareCurrency(_ values: inout RowValues, with index: Int) -> Bool {
        let order = ledger.orders[index]
        if order.currency < 0 && values.currency >= 0 {
            ledger.reconciliation.restate(order.sumOfRows, from: order.currency, to: values.currency)
            ledger.orders[index].currency = values.currency
        } else if order.currency != values.currency {
            if values.statesCurrency && values.amount ?? 0 != 0 { return false }
            values.currency = order.currency
        }
        if values.statesCurrency { ledger.orders[index].statesCurrency = true }
        return true
    }

    /// Returns whether the row has a returned quantity, or a refund of more than half of its amount. A smaller refund is
    /// more likely to belong to the order, and to be repeated on each line.
    private func statesRefund(_ row: Row, _ amount: Int64?, _ currency: Int16) -> Bool {
        if let column = columns.returnedQuantity, CellAmount.shape(row[column])?.isNonzero == true { return true }
        var currency = currency
        guard let amount, let column = columns.refunded,
            let refund = moneyParser.minorUnits(row, column, &currency)
        else { return false }
        return refund.magnitude > amount.magnitude / 2
    }

    /// Reads the row's shipping costs and refunds. `isSold` is false for a cancelled, unpaid or returned line of an
    /// order that counts. A "returned" flag on such a line does not apply to the whole order.
    private func readOtherAmounts(
        _ row: Row, into index: Int, _ amount: Int64?, isReturn: Bool, isSold: Bool, _ currency: Int16
    ) {
        var currency = currency
        if let column = columns.shipping, !isReturn, let minorUnits = moneyParser.minorUnits(row, column, &currency) {
            ledger.orders[index].shipping.add(abs(minorUnits))
        }
        if let column = columns.returnedQuantity, let amount, let returnedCount = itemCount(row, column),
            returnedCount > 0
        {
            let soldCount = itemCount(row) ?? returnedCount
            let returnedShare = Int64(clamping: Int128(abs(amount)) * Int128(returnedCount) / Int128(max(1, soldCount)))
            ledger.orders[index].returned.add(soldCount <= returnedCount ? abs(amount) : returnedShare)
        }
        if isSold, let column = columns.isReturned, ColumnProfile.isTicked(row.text(column)),
            columns.refunded.map({ CellAmount.shape(row[$0])?.isNonzero == true }) != true
        {
            ledger.orders[index].status = .returned
        }
        if let column = columns.refunded, let minorUnits = moneyParser.minorUnits(row, column, &currency) {
            ledger.orders[index].returned.add(abs(minorUnits))
            if minorUnits != 0, let timeColumn = columns.refundedAt,
                let time = timeParser.parse(row, timeColumn, nil)
            {
                ledger.datedRefunds.append(
                    DatedRefund(order: Int32(index), time: time.timestamp, minorUnits: abs(minorUnits)))
            }
        } else if let column = columns.refundList, !row[column].isEmpty {
            readRefundList(row, column, index, &currency)
        } else if let column = columns.remaining, let minorUnits = moneyParser.minorUnits(row, column, &currency) {
            ledger.orders[index].remaining.add(minorUnits)
        }
    }

    /// Returns whether the row repeats the header, as happens between pages.
    private func isHeader(_ row: Row) -> Bool {
        guard let header, row[header.column].elementsEqual(header.name) else { return false }
        return table.columns.indices.count { !row[$0].isEmpty && row.text($0) == table.columns[$0].text } > 1
    }

    private func merge(_ row: Row, into index: Int, _ values: RowValues, _ status: OrderStatus?) {
        if let guest = values.guest, guests[index] == nil { guests[index] = guest }
        if let customer = values.customer, ledger.orders[index].customer < 0 {
            ledger.orders[index].customer = ledger.customer(customer)
            addAliases(row, ofOrder: index)
            noteAddress(row, ofOrder: Int32(index), customer: customer)
        }
        if let time = values.time, ledger.orders[index].time == nil {
            ledger.orders[index].time = time.timestamp
            ledger.orders[index].offsetQuarterHours = Int8(clamping: time.utcOffset / Order.quarterHour)
        }
        if values.isVoid { ledger.orders[index].isVoid = true }
        if let status, ledger.orders[index].status == nil { ledger.orders[index].status = status }
        if let id = columns.firstRowOrderID, !row[id].isEmpty, !row[id].isSpreadsheetError {
            ledger.orders[index].id = IDSpelling.number(row.text(id))
        }
        ledger.names.read(row, columns, into: Int32(index))
        if let chosen = columns.salesOptionColumn, !row[chosen].isEmpty {
            ledger.orders[index].hasSalesFilterValue = true
        }
        if let paid = columns.paidAt, countsUnpaid || !row[paid].isEmpty { ledger.orders[index].isPaid = true }
        if status == .returned, columns.statuses.contains(where: { StatusWords.isReversed(row.text($0)) }) {
            ledger.orders[index].isReversed = true
        }
        if let test = columns.test {
            let text = row.text(test.column)
            let isTest = ColumnName.normalised(text) == "test" || ColumnFinder.isTestGateway(text)
            if isTest || ColumnProfile.yesOrNo(text) == test.valueForTests { ledger.orders[index].isTest = true }
        }
        if let cancelled = columns.isCancelled, ColumnProfile.yesOrNo(row.text(cancelled)) == true {
            ledger.orders[index].isCancelled = true
        }
        if let cancelled = columns.cancelledAt, !row[cancelled].isEmpty { ledger.orders[index].isCancelled = true }
        if table.listsCancellations { ledger.orders[index].isCancelled = true }
        noteRemarks(row, ofOrder: index, values)
        if status == .gone { ledger.orders[index].hasFailed = hasOnlyFailed(row) }
    }

    /// Turns an entry that has only returns into a sale. If the newest rows come first, a return precedes its sale.
    private func beginSale(_ index: Int, _ row: Row) {
        ledger.orders[index].deductionIsRefund = true
        ledger.orders[index].isReturn = false
        (ledger.orders[index].customer, ledger.orders[index].time, ledger.orders[index].status) = (-1, nil, nil)
        ledger.orders[index].row = Int32(row.number)
    }

    /// Returns the reason to exclude this line from an order that otherwise counts, or nil to keep the line. Some shops
    /// cancel individual items, and the order then consists of the remaining ones. If an order starts with cancelled,
    /// unpaid or returned lines, they are excluded retroactively when the first sold line is read, except for those
    /// that state a refund.
    private func excludeLine(_ status: OrderStatus?, _ index: Int) -> ExclusionReason? {
        let order = ledger.orders[index]
        if status == .sale, let reason = order.status?.lineExclusion {
            let kept = refundedLines.removeValue(forKey: index) ?? RowSum()
            ledger.reconciliation.leaveOut(
                rows: order.rows - kept.rows, order.amount.sum &- kept.sum, of: order, as: reason)
            if reason == .returnedItem {
                ledger.returnedItems[index] = RowSum(first: order.amount.first, sum: order.amount.sum &- kept.sum)
            }
            ledger.orders[index].status = .sale
            (ledger.orders[index].amount, ledger.orders[index].rows) = (kept, kept.rows)
            portraits?.store.discardLines(of: index)
        }
        return order.status == .sale ? status?.lineExclusion : nil
    }

    private func add(_ row: Row, _ amount: Int64, to index: Int) {
        ledger.orders[index].amount.add(amount)
        if ledger.orders[index].amount.rows > 1, let price = columns.price, let quantity = columns.quantity {
            var currency = ledger.orders[index].currency
            continuationRows += 1
            if moneyParser.product(row, price, quantity, &currency) == amount { lineTotalRows += 1 }
        }
        guard case let buyer = ledger.orders[index].customer, buyer >= 0, let product = productName?(row) else {
            return
        }
        ledger.soldLines.append(SoldLine(customer: buyer, product: ledger.product(product), order: Int32(index)))
    }

    private func addReturn(_ row: Row, _ index: Int, _ time: Int64?, _ amount: Int64, hasRefundStatus: Bool) {
        if ledger.orders[index].amount.rows == 0 { ledger.orders[index].isReturn = true }
        if hasRefundStatus || time != ledger.orders[index].time { ledger.orders[index].deductionIsRefund = true }
        ledger.orders[index].deducted &+= abs(amount)
        ledger.orders[index].returnRows += 1
        let isState = hasRefundStatus && statusesAreStates && !meanings.isRefund(row)
        ledger.returns.append(
            Return(
                order: Int32(index),
                original: (columns.originalOrderNumber ?? (row.refund?.isVoucher == false ? columns.orderKey : nil)).map
                {
                    IDSpelling.number(row.text($0))
                } ?? "",
                isOriginalCertain: columns.originalOrderNumber != nil || row.refund?.namesSale == true,
                statusDescribesOrder: isState && row.refund == nil && amount > 0,
                time: time,
                minorUnits: abs(amount), product: productName?(row).map(ledger.product) ?? -1,
                row: Int32(row.number), isCumulative: row.refund?.isCumulative == true))
    }
}

extension OrderStatus {
    /// The reason to exclude a line with this status from an order that otherwise counts.
    fileprivate var lineExclusion: ExclusionReason? {
        switch self {
        case .gone: .gone
        case .open: .open
        case .returned: .returnedItem
        case .sale, .partlyReturned, .refund, .closed, .refundReversed: nil
        }
    }
}
