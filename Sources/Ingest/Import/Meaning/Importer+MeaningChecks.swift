// Asks whether the rows that were counted as orders are orders. These checks never change a reading by themselves.
import Guesser
import Model
import Tables

extension Question {
    package static func grouping(in table: String) -> Question {
        var question = values(
            "order", "What is one order in \(table)?",
            [(ImportChoices.customerDay, "a customer's rows of one day"), ("none", "each row")])
        (question.table, question.facts) = (table, ["kind": "grouping"])
        return question
    }
}

extension Importer {
    /// Fewer orders may be alike by chance.
    private static let minDoubtedOrders = 5

    /// Throws if entries that are no sales have been counted. Returns the doubts that need not stop a script.
    func checkMeanings() throws(Refusal) -> [Doubt] {
        var doubts: [Doubt?] = []
        let byTable = Dictionary(grouping: reportedOrders.orders) { Int(ledger.orders[Int($0.ledgerIndex)].table) }
        for (index, parsed) in tables.enumerated() {
            refuseCredits(parsed)
            for column in meanings[index].columns {
                doubts.append(checkKinds(in: column, meanings[index], parsed))
                refuseCountedRefunds(in: column, meanings[index], parsed)
            }
            guard let orders = byTable[index], orders.count >= Self.minDoubtedOrders else { continue }
            doubts.append(checkZeros(orders, parsed) ?? checkDays(orders, parsed))
        }
        try refusals.throwIfAny()
        return doubts.compactMap(\.self)
    }

    private func checkKinds(in column: TableMeaning.Column, _ meaning: TableMeaning, _ parsed: ParsedTable) -> Doubt? {
        guard parsed.table.givesKindOfEntry(column.index), column.index != parsed.columns.salesOptionColumn else {
            return nil
        }
        let stated = StatedMeanings(parsed.table, choices)
        let open = column.values.filter { $0.beginsOrders && stated.of($0.text, in: column.index) == nil }
        let sales = open.map(\.text).filter(StatusWords.namesSale)
        let others = open.map(\.text).filter { !sales.contains($0) }
        let isRead = parsed.columns.statuses.contains(column.index)
        // Beside invoices, a payment counts only if its customer has none. Outside a day book, it may be a cash sale.
        let isDayBook = column.values.contains { StatusWords.isBookkeeping($0.text) }
        let mayBeCash = isRead && !isDayBook && sales.contains(where: StatusWords.isInvoice)
        let isWrong = others.contains { StatusWords.isBookkeeping($0) || StatusWords.isPayment($0) && !mayBeCash }
        let stops = stated.namesSales(in: column.index) ? !open.isEmpty : !sales.isEmpty && isWrong
        // Nobody has been asked about the other kinds that count. In an unread column, `Invoice` may be a way to pay.
        let isUnasked =
            !(parsed.table.rows is AccountRows)
            && (isRead ? choices.nonSaleStatuses.isEmpty : sales.contains(where: StatusWords.isSaleEntry))
        let isDoubtful = others.contains { StatusWords.isDocumentType($0) || isUnasked && !$0.isEmpty }
        guard stops || !sales.isEmpty && isDoubtful else { return nil }
        let entries = (sales + others).map { value -> String in
            let other: RowMeaning = StatusWords.meaningOfEntry(value) == .refund ? .refund : .nothing
            return (sales.contains(value) ? RowMeaning.sale : other).entry(column.name, value)
        }
        let advice = entries.map { "--meaning \($0.shellQuoted)" }.joined(separator: " ")
        let all = column.values.map { "'\($0.label)' (\($0.figures))" }.joined(separator: ", ")
        let doubt = Refusal(
            "\(meaning.name): '\(column.name)' has entries that may not be sales. Its values are \(all). Say whether "
                + "each of the following is a sale, a refund or nothing, as in \(advice)",
            asking: open.map { meaning.question(about: $0, in: column) })
        if stops { refusals.add(doubt) }
        return Doubt(.meaning, "\(doubt.message).", asking: doubt.questions)
    }

    /// Asks about an unread column such as `Returned`, if it calls orders refunded and no other column has refunds.
    private func refuseCountedRefunds(in column: TableMeaning.Column, _ meaning: TableMeaning, _ parsed: ParsedTable) {
        let roles = parsed.columns
        guard parsed.table.columns[column.index].isPlainRefund, !roles.statuses.contains(column.index),
            !parsed.reportsRefunds, roles.isReturned ?? roles.remaining == nil, !choices.isDeclaredAbsent(.refunded),
            !tables.contains(where: { $0.table.listsRefunds })
        else { return }
        let stated = StatedMeanings(parsed.table, choices)
        for value in column.values where value.meaning == .sale && stated.of(value.text, in: column.index) == nil {
            guard [.returned, .refund].contains(StatusWords.meaning(value.text)) else { continue }
            let question = Question.meaning(
                of: value.text, in: column.name, table: meaning.name, among: [.refunded, .refund, .sale])
            refusals.add(
                Refusal(
                    "\(meaning.name): '\(value.text)' in '\(column.name)' (\(value.figures)) would count in full: "
                        + "choose with \(question.advice)", asking: [question]))
        }
    }

    /// Credits are the sales in the account of the revenue, but the credit notes in that of a customer.
    private func refuseCredits(_ parsed: ParsedTable) {
        guard let sides = parsed.table.sides, !parsed.table.listsRefunds else { return }
        for column in parsed.columns.amount.columns
        where sides.hasMostlyCredits(column) && sides.isCreditPositive[column] == nil {
            let (table, name) = (parsed.table.name, parsed.table.uniqueName(of: column))
            let question = Question.meaning(of: "Cr", in: name, table: table, among: [.refund, .sale])
            refusals.add(
                Refusal("\(table): most of '\(name)' is marked Cr: choose with \(question.advice)", asking: [question]))
        }
    }

    private func checkZeros(_ orders: [FinalOrder], _ parsed: ParsedTable) -> Doubt? {
        let (table, amount) = (parsed.table, parsed.columns.amount)
        let zeros = orders.count { $0.amount == 0 }
        let factors = [amount.columns[0], amount.quantity].compactMap(\.self)
        // One part of the user's own sum may be zero in a sale too.
        guard zeros * 2 > orders.count, !parsed.columns.hasStatedSum,
            let column = factors.min(by: { table.profiles[$0].nonzeroRows < table.profiles[$1].nonzeroRows }),
            StatedMeanings(table, choices).of("0", in: column) == nil
        else { return nil }
        let name = table.uniqueName(of: column)
        let question = Question.meaning(of: "0", in: name, table: table.name, among: [.nothing, .sale])
        return Doubt(
            .meaning,
            "\(table.name): \(zeros) of \(orders.count) orders have 0 in '\(name)', and may be visits without a "
                + "purchase. Choose with \(question.advice).",
            asking: [question])
    }

    private func checkDays(_ orders: [FinalOrder], _ parsed: ParsedTable) -> Doubt? {
        guard parsed.columns.orderKey == nil, !choices.isDeclaredAbsent(.order) else { return nil }
        var visits: [String: Int] = [:]
        for order in orders {
            let entry = ledger.orders[Int(order.ledgerIndex)]
            visits["\(entry.customer)/\(entry.day(of: order.time))", default: 0] += 1
        }
        let shared = orders.count - visits.values.count { $0 == 1 }
        guard shared * 2 > orders.count else { return nil }
        return Doubt(
            .grouping,
            "\(parsed.table.name): \(shared) of \(orders.count) rows share their customer and day with another row. If "
                + "they are items of one order, pass --order \(ImportChoices.customerDay). Otherwise pass --order none.",
            asking: [.grouping(in: parsed.table.name)])
    }
}
