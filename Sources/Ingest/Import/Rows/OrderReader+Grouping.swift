// Finds the order that a row of an imported table belongs to. An order is identified by its index in the ledger, which
// collects the orders of all tables. A guest is a buyer who has a name but no customer id.
import Codec
import Guesser
import Model
import Tables

extension OrderReader {
    /// The maximum length of an order number, in bytes. An event id consists of the order number and a time.
    private static let maxNumberBytes = Limits.eventIDBytes - 32

    /// Returns the index of the row's order, or the reason why it has none.
    func orderIndex(_ row: Row, _ values: inout RowValues) -> Result<Int, ExclusionReason> {
        let (time, amount, status) = (values.time?.timestamp, values.amount, values.status)
        // If the order number is missing or reused, the guest's name is needed to identify the order. Otherwise the
        // name is held back, because another row of the order may have a customer id.
        if time != nil, columns.areNumbersReused || columns.orderKey.map({ row[$0].isEmpty }) ?? true {
            values.customer = values.customer ?? values.guest
        }
        let customer = values.customer
        if let lastOrder, row.refund == nil, continues(lastOrder, row, values) { return .success(lastOrder) }
        guard let key = columns.orderKey, !lacksOptionalNumber(row, key, customer, time) else {
            // In a group of rows, often only the first has the date and the customer.
            if customer == nil || inheritsCustomerFromAbove, time == nil, amount != nil, let lastOrder,
                isContinuationLine(row)
            {
                return .success(lastOrder)
            }
            guard let customer, let time, let amount else { return .failure(missingValue(row, values)) }
            if columns.groupsByDay, !values.isReturn, !standsAlone(row) {
                let day = CivilTime.text(time + (values.time?.utcOffset ?? 0)).prefix(10)
                let index = ledger.order("\(OrderLedger.key(customer))/\(day)", table: tableIndex, row: row.number)
                lastOrder = index
                return .success(index)
            }
            // Derive the id from the row's content, so that another file with the same rows yields the same ids.
            // Identical orders are numbered in the order in which they appear.
            let content = "\(customer)/\(CivilTime.text(time))/\(amount)"
            var id = content
            var copy = 1
            while !columns.groupsByTotal && ledger.isKnown(id, in: tableIndex) {
                copy += 1
                id = "\(content)/\(copy)"
            }
            let index = ledger.order(id, table: tableIndex, row: row.number)
            lastOrder = index
            return .success(index)
        }
        let text = row.text(key)
        if row[key].isSpreadsheetError { return .failure(.noNumber) }
        if text.isEmpty || text.utf8.count > OrderReader.maxNumberBytes || isTotal(row, text, time) {
            // An order that was started but never paid may not have a number.
            if status == .open || status == .gone { return .failure(status == .open ? .open : .gone) }
            if time == nil || customer == nil && amount == nil { return .failure(.total) }
            return .failure(customer == nil ? .noCustomer : .noNumber)
        }
        if let refund = row.refund {
            // The sale may be in another day's bill, and an order may have several refunds.
            let number = refund.number.contains { $0 != "0" } ? refund.number : "\(time ?? 0)"
            let id = "\(IDSpelling.number(text))/\(number)"
            return .success(ledger.order(id, table: tableIndex, row: row.number))
        }
        let isSale = amount != nil && !values.isReturn
        let index = order(IDSpelling.number(text), customer, isSale ? time : nil, row)
        lastOrder = index
        return .success(index)
    }

    /// Returns whether the row has a mark that would cancel or refund all of its customer's day.
    private func standsAlone(_ row: Row) -> Bool {
        let flags = [columns.isCancelled, columns.isReturned].compactMap(\.self)
        return flags.contains { ColumnProfile.isTicked(row.text($0)) } || isPayment(row)
            || columns.cancelledAt.map { row[$0].isEmpty } == false
    }

    func isPayment(_ row: Row) -> Bool {
        hasInvoices && columns.statuses.contains { StatusWords.isPayment(row.text($0)) && meanings.of(row, $0) == nil }
    }

    /// Returns the reason for excluding a row that has no order number and also lacks a customer, a time or an amount.
    private func missingValue(_ row: Row, _ values: RowValues) -> ExclusionReason {
        let (isNamed, isUnreadable) = (values.customer != nil || values.guest != nil, hasUnreadableAmount(row, values))
        if values.time != nil {
            return values.amount != nil ? .noCustomer : isNamed || isUnreadable ? .noAmount : .total
        }
        let hasAmount = values.amount != nil || isUnreadable && !row[columns.times[0]].isEmpty
        return hasAmount && isNamed && !row.isTotalRow ? .noTime : .total
    }

    /// Returns whether the row is a further item of the order at `index`. In some tables, only the first item has the
    /// order number. The others repeat the customer and the time, or leave them empty as merged cells do.
    private func continues(_ index: Int, _ row: Row, _ values: RowValues) -> Bool {
        if values.isFurtherItem { return true }
        // Without order numbers, a row that has an amount may be an order whose date was forgotten.
        guard columns.orderKey.map({ row[$0].isEmpty }) ?? (values.amount == nil && values.time == nil),
            let product = columns.product, !row[product].isEmpty, matches(values.customer, index)
        else { return false }
        guard let time = values.time else { return !row.isTotalRow }
        return time.timestamp == ledger.orders[index].time
    }

    private func lacksOptionalNumber(_ row: Row, _ key: Int, _ customer: String?, _ time: Int64?) -> Bool {
        columns.isNumberOptional && row[key].isEmpty && customer != nil && time != nil
    }

    /// Returns whether the row describes a purchased item rather than a total.
    private func isContinuationLine(_ row: Row) -> Bool {
        guard !row.isTotalRow, row.filledCount > 1 else { return false }
        return table.columns.indices.contains { column in
            !row[column].isEmpty && !columns.amounts.contains(column) && column != columns.quantity
                && !Vocabulary.mentionsTotal(row.text(column))
        }
    }

    /// Finds or creates the order for a number. Tills restart their numbering at 1 every day, so the same number refers
    /// to a different order if the customer differs or the dates are months apart. `time` is nil for a return, because
    /// a return may be dated long after its sale.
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
            key += Order.dateSuffix(time)
            index = ledger.order(key, table: tableIndex, row: row.number)
        }
        if let customer, !matches(customer, index) { index = order(key, of: customer, sharingNumberWith: index, row) }
        guard let time, let customer, !matchesDay(time, index) else { return index }
        return order(key + Order.dateSuffix(time), of: customer, sharingNumberWith: index, row)
    }

    /// Finds or creates this customer's order when its number is already taken by the order at index `other`.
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

    /// Returns whether `time` falls on the same day as the order. This is only checked in tables that reuse order
    /// numbers regularly.
    private func matchesDay(_ time: Int64?, _ index: Int) -> Bool {
        guard columns.areNumbersReused, let time, let orderTime = ledger.orders[index].time else { return true }
        return ledger.orders[index].day(of: time) == ledger.orders[index].day(of: orderTime)
    }

    /// Returns whether the order belongs to the customer. It also returns true if either customer is unknown.
    func matches(_ customer: String?, _ index: Int) -> Bool {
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
}
