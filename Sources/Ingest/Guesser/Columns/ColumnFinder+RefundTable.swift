// Recognises a table of refunds or returns, and finds its columns. Unlike a table of orders, it may lack a customer, a
// date and an amount.
import Tables

extension ColumnFinder {
    /// Returns whether every row is a refund. Throws if only the table's name suggests so. `others` are the import's
    /// tables that have different columns.
    func listsRefunds(beside others: [Table]) throws(Refusal) -> Bool {
        if table.sample.isEmpty || table.isQuotationOrCartTable { return false }
        if let role = choices.role(of: table) { return role.listsRefunds }
        let isDated = hasCustomerAndTime
        let isComplete = isDated && hasAmount
        if Table.meansRefunds(table.ownName) { return !(isComplete && others.isEmpty && listsSalesWithFewRefunds) }
        let isHinted = nameSuggestsRefunds(beside: others) && !(isComplete && ColumnName(table.ownName).qualifiesSales)
        let chosen = userColumn(for: .refunded).flatMap { column in
            others.allSatisfy { $0.column(named: names[column].text) == nil } ? column : nil
        }
        let filled = names.indices.filter { (names[$0].mentionsReturn || $0 == chosen) && describesEveryRow($0) }
        let time = (try? orderTimes())?.first
        // A rented item has a date of return too, beside that of its order.
        let facts = filled.filter { !profiles[$0].isTime || !isDated || $0 == time }
        if isComplete {
            let amount = (try? amount())?.columns[0]
            if facts.contains(where: { $0 == amount || $0 == time }) { return true }
            // A shop may give every order a code for returns. A table's own id comes before its amount.
            let seemsOrders =
                others.isEmpty || ColumnName(table.ownName).namesSales || time.map { names[$0].has(.order) } == true
            if facts.contains(where: { isRefundID($0) && (isHinted || !seemsOrders || $0 < amount ?? 0) }) {
                return true
            }
            let isNegative = amount.map { table.parsed.values($0).allSatisfy { $0 < 0 } } == true
            let isRefundType = refundStatuses.contains { meanings(in: $0) == [.refund] }
            // The few orders below a new header may all have had a refund.
            let hasRefundInEveryRow =
                !table.isContinuation && facts.contains { profiles[$0].isAmount && !isRefundID($0) }
            if !others.isEmpty, isNegative || isRefundType || hasRefundInEveryRow { return true }
            // An export of orders may be named after the refunds that it includes.
            let showsRefunds = amount.map { table.parsed.values($0).contains { $0 < 0 } } == true || mentionsRefunds
            if showsRefunds || names.contains(where: \.mentionsReturn) && facts.isEmpty { return false }
        } else if isHinted || !orderReferences.isEmpty || isDated
            || names.contains(where: { $0.hasAll([.order, .item]) })
        {
            if !facts.isEmpty || !refundFlags.isEmpty && !isDated && !hasAmount && quantity == nil { return true }
        }
        guard isHinted else { return false }
        throw choices.refusal(
            table, "its name suggests refunds, but its columns do not show whether every row is one",
            or: [.refunds, .orders, .ignored])
    }

    private func nameSuggestsRefunds(beside others: [Table]) -> Bool {
        let name = ColumnName(table.ownName)
        if name.mentionsReturn || Table.meansRefunds(table.file.ownName) { return true }
        if name.mentions(ColumnName.reversalWords) && !orderReferences.isEmpty && !others.isEmpty { return true }
        return table.file.folders.last.map { Table.meansRefunds(String($0)) } == true
            && others.contains { $0.file.folders != table.file.folders }
    }

    /// Whether a table such as `order_refund_report` has all the sales, of which fewer than half were refunded.
    private var listsSalesWithFewRefunds: Bool {
        guard ColumnName(table.ownName).namesSales, let amount = (try? amount())?.columns[0] else { return false }
        let refunded = names.indices.filter { names[$0].has(.returned) && table.mayHoldMoney($0) }
        let negative = table.parsed.values(amount).count { $0 < 0 }
        let count = refunded.map { column in table.parsed.values(column).count { $0 != 0 } }.max() ?? negative
        return count > 0 && count * 2 < table.sample.count
    }

    /// Returns whether a table that could be read as orders is one such as `cancelled_orders`. Throws if its name says
    /// only that something was cancelled, or if its rows cannot take the place of the orders.
    func listsCancellations(isAlone: Bool) throws(Refusal) -> Bool {
        let name = ColumnName(table.ownName)
        guard choices.role(of: table) == nil, Table.meansCancellations(table.ownName), hasCustomerAndTime else {
            return false
        }
        // A column such as `Cancellation status` or `Cancellation fee` shows that an order may still count.
        let isWhole = !names.contains { $0.has(.cancelled) && $0.hasAny([.status, .money, .otherAmount]) }
        let isNegative = (try? amount()).map { table.parsed.values($0.columns[0]).contains { $0 < 0 } } == true
        if name.has(.order) && hasAmount && isWhole && orderNumbers(time: nil).key != nil { return true }
        if isAlone || isNegative || refundStatuses.contains(where: { meanings(in: $0).contains(.gone) }) {
            return false
        }
        throw choices.refusal(
            table, "its name suggests cancellations, but its columns do not show what they take off the orders",
            or: [.fullRefunds, .refunds, .orders, .ignored])
    }

    /// Whether some rows state a refund, by a column of their own or by their status.
    var mentionsRefunds: Bool {
        names.indices.contains { names[$0].mentionsReturn && (profiles[$0].nonzeroRows > 0 || profiles[$0].isTime) }
            || refundFlags.contains { profiles[$0].valueCounts.keys.contains(where: ColumnProfile.isTicked) }
            || refundStatuses.contains { !meanings(in: $0).isDisjoint(with: [.refund, .returned, .partlyReturned]) }
    }

    /// Whether a table that names orders may take money off them, although it does not say so in plain words.
    package var mayListRefunds: Bool {
        let name = ColumnName(table.ownName)
        if mentionsRefunds || name.has(.cancelled) || name.mentions(ColumnName.reversalWords) { return true }
        // A negative item is a discount, which the order's total includes.
        return !names.contains { $0.hasAny([.item, .quantity, .discount]) }
            && (try? amount()).map { table.parsed.values($0.columns[0]).contains { $0 < 0 } } == true
    }

    private func meanings(in column: Int) -> Set<OrderStatus?> {
        Set(profiles[column].valueCounts.keys.map(StatusWords.meaning))
    }

    /// Returns whether nearly every row has a date, an id, a number other than 0, or a reason in this column.
    private func describesEveryRow(_ column: Int) -> Bool {
        let (name, profile) = (names[column], profiles[column])
        guard profile.isMostlyFilled, !refundFlags.contains(column), !isRate(column),
            !name.hasAny([.status, .dueOrBirthDate, .remaining, .lifetime, .shipping]), !name.isIncidental
        else { return false }
        if profile.isAmount { return !profile.isSparse }
        return profile.isTime || profile.endsInDigit || isRefundID(column)
            || name.isReason && !profile.valueCounts.keys.contains(where: StatusWords.isPlaceholder)
    }

    private func isRefundID(_ column: Int) -> Bool {
        names[column].mentionsReturn && names[column].has(.number) && profiles[column].example.hasNonzeroDigit
            && !names[column].hasAny([.amount, .quantity, .original, .customer, .shipping, .status])
            && !names[column].isIncidental
            && !names[column].isReason && !names[column].isIrrelevantNumber
    }

    /// The columns that say yes or no to the refund, as `Returned` does and `Refunded in full` does not.
    private var refundFlags: [Int] {
        names.indices.filter {
            names[$0].mentionsReturn && names[$0].concepts.isSubset(of: [.returned, .laterEvent, .order, .item])
                && !names[$0].mentionsQualifier && (profiles[$0].isYesOrNo || profiles[$0].isCheckMark)
        }
    }

    /// The status columns, except for those that describe the order or a parcel.
    private var refundStatuses: [Int] {
        let all = names.indices.filter { column in
            let (name, profile) = (names[column], profiles[column])
            if profile.isYesOrNo && name.isApproval { return true }
            // These are states of the sale, which a full refund closes.
            let tradeStates = [StatusWords.successfulTrade, StatusWords.closedTrade]
            if !name.mentionsReturn, profile.valueCounts.keys.allSatisfy(tradeStates.contains) { return false }
            let others: ColumnName.Concepts = name.mentionsReturn ? [] : [.order, .item, .customer, .laterEvent]
            return name.has(.status) && profile.filledRows > 0 && !profile.isTime && !name.isReason
                && !name.hasAny(others.union([.shipping, .otherParty])) && !name.isIncidental
                && (name.normalised != "state" || !meanings(in: column).isSubset(of: [nil]))
        }
        // A full refund closes the sale, so `交易状态` says nothing beside the refund's own status.
        guard all.contains(where: { names[$0].mentionsReturn && !isTypeColumn($0) }) else { return all }
        return all.filter { names[$0].mentionsReturn || names[$0].has(.paid) || !names[$0].has(.transaction) }
    }

    /// The columns whose names allow them to hold the number of the refunded order.
    package var orderReferences: [Int] {
        names.indices.filter {
            names[$0].hasAny([.order, .invoice, .transaction, .original]) && profiles[$0].example.hasNonzeroDigit
                && !profiles[$0].isTime && (names[$0].has(.number) || !table.holdsMoney($0))
                && !names[$0].hasAny([.item, .status, .quantity, .customer, .lifetime, .incidental])
        }
    }

    /// The columns that may identify the returned item or its product, ids first.
    package var itemReferences: [Int] {
        let all = names.indices.filter {
            names[$0].has(.item) && profiles[$0].filledRows > 0 && !profiles[$0].isTime && !isRefundID($0)
                && !names[$0].hasAny([.money, .quantity, .status, .returned, .discount, .tax])
        }
        return all.filter { names[$0].has(.number) } + all.filter { !names[$0].has(.number) }
    }

    package var returnedQuantity: Int? {
        let returned = names.indices.first { column in
            // A bare `Returned` beside a product counts pieces, unless it has decimals.
            let isCount =
                ["returned", "returns", "退货", "退回", "返品"].contains(names[column].normalised) && !itemReferences.isEmpty
                && profiles[column].valueCounts.keys.allSatisfy { Int8($0) != nil } && !refundFlags.contains(column)
            return names[column].mentionsReturn && profiles[column].isAmount && column != userColumn(for: .refunded)
                && (names[column].has(.quantity) || isCount)
        }
        return returned ?? quantity
    }

    private func isRefundedShare(_ column: Int) -> Bool {
        isRate(column) && profiles[column].nonzeroRows > 0
            && !names[column].hasAny([.tax, .discount, .currency, .otherAmount])
            && (names[column].mentionsReturn || !hasAmount)
    }

    /// Returns the amount of a row, or nil if the row stands for a returned item or a whole order.
    package func refundAmount(key: Int?) throws(Refusal) -> Columns.Amount? {
        if choices.role(of: table) == .fullRefunds { return nil }
        let count = returnedQuantity
        func reading(_ column: Int) -> Columns.Amount {
            Columns.Amount(column, times: names[column].has(.unit) ? count : nil)
        }
        if let chosen = userColumn(for: .refunded) { return reading(chosen) }
        let numbers = names.indices.filter { column in
            profiles[column].isAmount && profiles[column].nonzeroRows > 0 && !isRate(column)
                && ![key, count].contains(column) && !(refundFlags + refundStatuses + itemReferences).contains(column)
                && !names[column].hasAny([.number, .quantity, .time, .dueOrBirthDate, .customer, .phone, .status])
                && !names[column].isIncidental
                && !names[column].isReason && (!profiles[column].isYesOrNo || names[column].hasAny(.money))
        }
        let named = numbers.filter {
            names[$0].mentionsReturn && !names[$0].hasAny([.tax, .shipping, .discount, .converted, .remaining])
                && (!names[$0].has(.otherAmount) || names[$0].normalised.contains("credit"))
        }
        let totals = named.filter { names[$0].has(.total) }
        var candidates = totals.isEmpty ? named : totals
        if let chosen = userColumn(for: .amount), named.contains(chosen) { return reading(chosen) }
        let otherSums = numbers.filter {
            table.mayHoldMoney($0) && !names[$0].hasAny([.tax, .shipping, .discount, .converted, .net, .price])
                && (!names[$0].has(.otherAmount) || names[$0].normalised.contains("credit"))
        }
        if candidates.isEmpty, let rate = names.indices.first(where: isRefundedShare) {
            var question = Question.column(.refunded, in: table, among: otherSums)
            question.choices.removeLast()
            throw choices.refusal(
                table,
                "'\(names[rate].text)' gives the refunds as percentages. If no column has the refunded amount, add one",
                or: [.ignored], columns: question)
        }
        if let first = candidates.first {
            // Whole numbers under a bare `Return` may be the returns' own numbers.
            if !table.holdsMoney(first) && !names[first].has(.returned) { candidates += otherSums }
            let values = table.parsed.values(first).map(abs)
            if candidates.allSatisfy({ table.parsed.values($0).map(abs) == values }) { return reading(first) }
        } else if let amount = try? amount() {
            let name = names[amount.columns[0]]
            if let count, amount.quantity != nil || name.has(.price) && !name.has(.total) && count != quantity {
                return .product(price: amount.columns[0], quantity: count)
            }
            // The amount is that of the sale, of which only a part may have come back.
            let isPart = count != nil && quantity != nil && count != quantity
            let isOrderTotal = name.hasAny([.order, .original]) && (count != nil || !itemReferences.isEmpty)
            // Either of `Order total` and `Amount` may be what went back.
            let values = table.parsed.values(amount.columns[0])
            let rivals = otherSums.filter { !amount.columns.contains($0) && table.parsed.values($0) != values }
            if rivals.isEmpty { return isPart || isOrderTotal ? nil : amount }
            candidates = (rivals + [amount.columns[0]]).sorted()
        } else {
            candidates = numbers
            if candidates.isEmpty { return nil }
        }
        var question = Question.column(.refunded, in: table, among: candidates)
        question.choices.removeLast()
        throw choices.refusal(
            table, "it lists refunds, but it is not clear which column has the refunded amount",
            or: (key == nil ? [] : [.fullRefunds]) + [.ignored], columns: question)
    }

    /// Returns the roles of the columns. `blank` is an empty column, which takes the roles that the table lacks.
    package func refundColumns(key: Int?, amount: Columns.Amount?, blank: Int) -> Columns {
        let dates =
            names.indices.filter { names[$0].mentionsReturn && profiles[$0].isTime } + ((try? orderTimes()) ?? [])
        let customers = customers()
        var columns = Columns(
            customers: customers.isEmpty ? [blank] : customers, times: [dates.first ?? blank],
            amount: amount ?? .column(blank))
        if !customers.isEmpty {
            findCustomerAndTimeParts(&columns)
            findGuestName(&columns)
        }
        var money = columns
        findMoney(&money)
        if amount?.quantity != nil { refusals.attempt { () throws(Refusal) in try findDiscounts(&columns) } }
        let id = names.indices.first { $0 != key && isRefundID($0) && !names[$0].has(.item) }
        let numbers = names.indices.filter { isRefundID($0) || names[$0].normalised == "id" }
        columns.orderKey = id ?? (numbers + (key == nil ? orderReferences : [])).first { $0 != key }
        (columns.originalOrderNumber, columns.currency, columns.pastTimes) = (key, money.currency, [])
        (columns.statuses, columns.typeColumns) = (refundStatuses, refundStatuses.filter(isTypeColumn))
        (columns.quantity, columns.product) = (amount?.quantity, itemReferences.first)
        let (tableName, amountName) = (ColumnName(table.ownName), names[columns.amounts[0]])
        // Money may go back without the goods, so a no under `Item returned` does not cancel a refund.
        let isPaidBack = amount != nil && [tableName, amountName].contains(where: \.mentionsRepayment)
        columns.refundTable = Columns.RefundTable(
            flags: refundFlags.filter { !isPaidBack || names[$0].mentionsRepayment }, listsWholeOrders: amount == nil,
            hasPayments: tableName.hasAny([.paid, .transaction]) && !tableName.mentionsReturn
                && !amountName.mentionsReturn && refundFlags.isEmpty && mayListRefunds)
        return columns
    }
}

extension Table {
    /// Returns whether the name of a file or a sheet is one such as `Retouren 2025`, `order_item_refunds` or `退货明细`.
    package static func meansRefunds(_ name: String) -> Bool {
        subjects(of: name)?.allSatisfy(\.mentionsReturn) == true
    }

    /// Returns whether the name is one such as `cancelled_orders`, `Stornos` or `已取消订单`.
    fileprivate static func meansCancellations(_ name: String) -> Bool {
        guard let words = subjects(of: name)?.filter({ $0.has(.cancelled) || !$0.has(.order) }) else { return false }
        return !words.isEmpty
            && words.allSatisfy { word in
                word.has(.cancelled) && !["un", "no"].contains(where: word.normalised.hasPrefix)
            }
    }

    /// Returns the words that say what a table lists, or nil if there are none or they may be negated.
    private static func subjects(of name: String) -> [ColumnName]? {
        let words = distinctiveWords(of: name).filter { !neutralWords.contains($0) }
        // Chinese and Japanese names have no spaces, so look for "and", "with" and "without" inside the word.
        return words.isEmpty || name.contains { "含及和与與无無未不と".contains($0) } ? nil : words.map(ColumnName.init)
    }

    /// Unlike `holdsMoney`, this accepts round sums such as `15.00` under an unfamiliar name.
    func mayHoldMoney(_ column: Int) -> Bool {
        holdsMoney(column)
            || profiles[column].isAmount
                && profiles[column].variety.contains { $0.hasSuffix(".00") || $0.hasSuffix(",00") }
    }

    private static let neutralWords: Set<String> = [
        "order", "item", "items", "line", "lines", "customer", "product", "export", "report", "list", "data", "raw",
        "all", "details", "requests",
    ]
}

extension ColumnName {
    /// Whether the name is about a return. That includes words which are too vague to mark a refund among orders.
    package var mentionsReturn: Bool {
        (has(.returned) || mentions(ColumnName.returnWords)) && !isHypothetical && !mentions(ColumnName.otherReturns)
    }

    fileprivate var namesSales: Bool { hasAny([.order, .invoice, .transaction]) || mentions(ColumnName.salesWords) }

    /// Whether a table's name mentions refunds only to say what its sales include, as `orders_and_returns` does.
    fileprivate var qualifiesSales: Bool {
        let bytes = Array(normalised.utf8)
        func subject(before words: [Vocabulary.Stem]) -> ColumnName? {
            let end = words.compactMap { $0.firstIndex(in: bytes) }.min()
            let subject = end.map { ColumnName(String(decoding: bytes[..<$0], as: UTF8.self)) }
            return subject?.mentionsReturn == false ? subject : nil
        }
        return subject(before: ColumnName.prepositions) != nil
            || subject(before: ColumnName.conjunctions)?.namesSales == true
    }

    /// A credit note is no note.
    var isIncidental: Bool { has(.incidental) && !normalised.contains("credit") }
    var isReason: Bool { mentions(ColumnName.reasonWords) }
    fileprivate var isApproval: Bool { mentions(ColumnName.approvalWords) }
    fileprivate var mentionsRepayment: Bool { mentions(ColumnName.repaymentWords) }
    fileprivate var mentionsQualifier: Bool { mentions(ColumnName.qualifiers) }

    private static let returnWords = Vocabulary.stems(
        """
        =return, credit note, creditnote, credit memo, creditmemo, nota de credito, nota di credito, =rma, rucksend, \
        ruckgabe, zuruckgegeben, devuelt, =retours, =avoirs, =resi, =retur, returer, palautu, vratk, iadeler, 售后, 售後, 退单, 实退
        """)
    /// Words for the terms of a return, and for other meanings of the word.
    private static let otherReturns = Vocabulary.stems(
        "deadline, window, =by, eligib, 无理由, label, retourenschein, rucksendeschein, etikett, flight, =trip, tax return, return customer, 电话"
    )
    private static let salesWords = Vocabulary.stems("revenue, umsatz, 销售, 銷售, 売上")
    private static let conjunctions = Vocabulary.stems("=and, =und, =et, =y, =e, =en, 及, 和, 与, 與, と")
    private static let prepositions = Vocabulary.stems(
        """
        =with, =without, =incl, including, =excl, =ex, excluding, =no, =net of, =less, =minus, =after, =before, \
        =mit, =ohne, =inkl, =exkl, =avec, =sans, =hors, =con, =sin, =senza, =sem, 含, 无, 無, 扣除
        """)
    private static let repaymentWords = Vocabulary.stems("refund, erstatt, rembours, reembols, rimbors, 退款, 返金, 환불")
    fileprivate static let reversalWords = Vocabulary.stems("=credits, revers, disput, adjustment")
    private static let reasonWords = Vocabulary.stems("reason, grund, motif, motivo, reden, powod, причин, 原因, 理由, 사유")
    private static let approvalWords = Vocabulary.stems("approved, accepted, genehmigt, approuve, aprobad, 同意, 通过")
    private static let qualifiers = Vocabulary.stems("full, partial, teil, stock, label, 部分, 全额")
}
