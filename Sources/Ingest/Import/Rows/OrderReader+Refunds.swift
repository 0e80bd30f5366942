// Reads the rows of a table of refunds into the ledger, as returns. `FinalOrders` subtracts them from their orders.
import Codec
import Guesser
import Tables

extension OrderReader {
    /// Returns `.refund` if the row's refund has taken place, and otherwise `.gone`.
    func refundStatus(_ row: Row, _ refunds: Columns.RefundTable) -> OrderStatus {
        if !refunds.flags.isEmpty && !refunds.flags.contains(where: { ColumnProfile.isTicked(row.text($0)) }) {
            return .gone
        }
        // A list of all orders may mark the returned ones only by their date.
        let date = columns.times[0]
        if refunds.listsWholeOrders && refunds.flags.isEmpty && columns.statuses.isEmpty && row[date].isEmpty
            && table.columns[date].mentionsReturn && !table.profiles[date].isMostlyFilled
        {
            return .gone
        }
        if refunds.hasPayments {
            let meanings = columns.statuses.map { StatusWords.meaning(row.text($0)) }
            let isMarked = row.hasMinus(amountColumns[0]) || meanings.contains { $0 == .refund || $0 == .returned }
            if !isMarked { return .gone }
        }
        for column in columns.statuses where !row[column].isEmpty && !table.isDecoration(row) {
            let text = row.text(column)
            let status = statusCache[column]?[text] ?? refundStatus(text, column)
            statusCache[column, default: [:]][text] = .some(status)
            if status == .gone { return .gone }
            if status == nil, unknownStatuses[column, default: []].count < OrderReader.maxUnknownStatuses {
                unknownStatuses[column, default: []].insert(text)
            }
        }
        return .refund
    }

    private func refundStatus(_ text: String, _ column: Int) -> OrderStatus? {
        let name = ColumnName(text)
        if saleStatuses.contains(name.normalised) || StatusWords.isPlaceholder(text) { return .refund }
        if nonSaleStatuses.contains(name.normalised) || name.mentions(OrderReader.exchangeWords) { return .gone }
        if let flag = ColumnProfile.yesOrNo(text) { return flag ? .refund : .gone }
        // In such a table, a bare `Requested` is about the refund.
        if StatusWords.statusOfUnfulfilledReturn("\(text) refund") != nil { return .gone }
        // A type such as `Transfer` or `Cancellation` says how or why the money went back.
        if columns.typeColumns.contains(column) { return .refund }
        // A sale is closed once it is refunded in full, but a refund is closed when it is turned down.
        if text == StatusWords.closedTrade { return nonSaleStatuses.isEmpty ? nil : .refund }
        if name.mentions(OrderReader.unrefundedWords) { return .gone }
        switch StatusWords.meaning(text) {
        // If unpaid invoices count, so do the credit notes that have not been paid out.
        case .open: return countsUnpaid && StatusWords.isUnpaid(text) && !StatusWords.isUnissued(text) ? .refund : .gone
        case .gone, .refundReversed: return .gone
        // `Completed` refers to the return, whereas `Not returned` means that the order still counts.
        case .sale: return name.mentionsReturn ? .gone : .refund
        case .refund, .returned, .partlyReturned, .closed: return .refund
        case nil: return nonSaleStatuses.isEmpty ? nil : .refund
        }
    }

    private static let exchangeWords = Vocabulary.stems("exchang, replac, umtausch, echange, 换货, 換貨, 交換, 교환")
    /// Words for a return that is under way or was turned down.
    private static let unrefundedWords = Vocabulary.stems(
        """
        processing, in transit, in progress, in bearbeitung, expired, =kept, \
        拒绝, 拒絕, 驳回, 撤销, 取消, 关闭, 失败, 待, 却下, 拒否, 거절, 거부, отклон, afgewezen, odrzuc, recusad
        """)

    func unknownRefundStatus(_ column: Int, _ words: [String]) -> Refusal {
        let name = table.columns[column].text
        return Refusal(
            "\(table.name): '\(name)' has values that are not recognised: \(words.map { "'\($0)'" }.joined(separator: ", ")). "
                + "List those that mean that no money went back, as in --no-sales \(words.joined(separator: ",").shellQuoted). "
                + "If all of them are refunds, pass --no-sales \(Question.emptyList)",
            asking: [
                .values(
                    "no-sales", "Which values of '\(name)' in \(table.name) mean that no money went back?",
                    words.map { ($0, "") }
                ).about(table, column: name, kind: "refunds")
            ])
    }

    /// Adds the row to the ledger's returns and returns nil, or returns the reason for leaving it out.
    func recordRefund(_ row: Row, _ values: inout RowValues, _ refunds: Columns.RefundTable) -> ExclusionReason? {
        func id(_ column: Int?) -> String { column.map { IDSpelling.number(row.text($0)) } ?? "" }
        let (number, ownID) = (ledger.spelling(ofNumber: id(columns.originalOrderNumber)), id(columns.orderKey))
        let (customer, time) = (values.customer ?? values.guest, values.time?.timestamp)
        let isKnown = ledger.order(named: number) != nil
        let isRemark = table.isDecoration(row) && (row.isTotalRow || !number.hasNonzeroDigit)
        if !isKnown && (isRemark || customer.map(Vocabulary.isTotal) == true) { return .total }
        if values.status == .gone || values.amount == 0 { return .notRefunded }
        if number.isEmpty && (customer == nil || refunds.listsWholeOrders) { return .noNumber }
        if values.amount == nil && !refunds.listsWholeOrders {
            // A table with many empty amounts also lists what was not refunded.
            let profile = table.profiles[amountColumns[0]]
            if row[amountColumns[0]].isEmpty && profile.filledRows * 2 < profile.rows && columns.quantity == nil {
                return .notRefunded
            }
            return isKnown || number.isEmpty ? .noAmount : .orphanRefund
        }
        let amount = abs(values.amount ?? 0)
        refusals.attempt(about: .currency) { () throws(Refusal) in try moneyParser.checkCurrency(row, amountColumns[0])
        }
        // The same key in another table marks the same refund: in an overlapping export, or among the orders.
        let isAmongOrders = ledger.order(named: ownID).map { ledger.orders[$0].isReturn } == true
        var key = "\(ownID)\n\(number.isEmpty ? customer ?? "" : number)\n\(time ?? (ownID.isEmpty ? amount : 0))"
        if refunds.layout == .extra { key += "\n\(tableIndex)" }
        let index = ledger.order(isAmongOrders ? ownID : key, table: tableIndex, row: row.number)
        guard shareCurrency(&values, with: index) else { return .otherCurrency }
        // Each line of a credit note may repeat its total.
        let name = table.columns[amountColumns[0]]
        if !ownID.isEmpty, let last = ledger.returns.last, last.order == index, last.minorUnits == amount,
            name.has(.total), !name.has(.item)
        {
            return .repeated
        }
        var currency = values.currency
        let net = discounted(amount, row, isFirst: ledger.orders[index].returnRows == 0, &currency)
        ledger.reconciliation.adjust(.discounts, by: amount - net, in: currency)
        (ledger.orders[index].id, ledger.orders[index].isReturn, ledger.orders[index].time) = (ownID, true, time)
        ledger.orders[index].customer = customer.map(ledger.customer) ?? -1
        ledger.orders[index].deducted &+= net
        ledger.orders[index].returnRows += 1
        ledger.returns.append(
            Return(
                order: Int32(index), original: number, isOriginalCertain: true, statusDescribesOrder: false, time: time,
                minorUnits: net, product: -1, row: Int32(row.number), listLayout: refunds.layout,
                isWhole: refunds.listsWholeOrders))
        return nil
    }
}
