// Checks that no table of refunds is left out unnoticed, is subtracted twice, or is read in the wrong unit.
import Guesser
import Model
import Tables

extension Importer {
    /// The rows of one table of refunds that have amounts, by the ledger index of the order that they name.
    private typealias RefundList = (parsed: ParsedTable, refunds: [Int: [Return]])

    /// Two tables may date one refund differently, such as by the parcel's arrival and by the payout.
    private static let maxPayoutDelay = 14 * CivilTime.millisecondsPerDay

    /// The number of rows of a refund table that should have been subtracted, but were not.
    private func missedRefunds(in index: Int) -> Int {
        guard tables[index].columns.refundTable != nil else { return 0 }
        let reasons: [ExclusionReason] = [.orphanRefund, .noNumber, .noCustomer, .noAmount, .otherCurrency]
        return reasons.reduce(0) { $0 + ledger.reconciliation.exclusion($1, table: index).tally.rows }
    }

    /// Throws if no row of a refund table has reached an order, although some should have.
    private func refuseUnmatchedRefunds() throws(Refusal) {
        for (index, parsed) in tables.enumerated() where missedRefunds(in: index) > 0 {
            let idle = [.total, .notRefunded].map { ledger.reconciliation.exclusion($0, table: index).tally.rows }
            guard missedRefunds(in: index) + idle.reduce(0, +) == parsed.rows else { continue }
            let column = parsed.columns.originalOrderNumber ?? parsed.columns.customers[0]
            throw choices.refusal(
                parsed.table,
                "none of its refunds can be subtracted from an order in the files, going by '\(parsed.table.columns[column].text)', "
                    + "such as '\(parsed.table.profiles[column].example)'. Add the export that has these orders, or leave the table out",
                or: [.ignored])
        }
    }

    /// Throws if a file that could not be read is named like a table of refunds.
    package func refuseUnreadRefunds() throws(Refusal) {
        for part in unreadParts {
            let names = part.name.split(separator: ": ").compactMap { $0.split(separator: "/").last.map(String.init) }
            for name in names where choices.tableRoles[name.lowercased()] == nil {
                guard let dot = name.lastIndex(of: "."), Table.meansRefunds(String(name[..<dot])) else { continue }
                let question = choices.question(about: name, labelled: name, among: [.ignored])
                throw Refusal(
                    FileProblem(.format, name),
                    "\(part.text). It seems to list refunds. To leave it out, pass \(question.advice)",
                    asking: [question])
            }
        }
    }

    var refundDoubts: [Doubt] {
        let advice =
            environment.earlierOrders == nil
            ? "If their orders are in an earlier export, import that export together with this table."
            : "Earlier imports were searched too. The report lists the rows."
        let missed = tables.indices.filter { missedRefunds(in: $0) > 0 }.map {
            "\(missedRefunds(in: $0).counted("refund")) in \(tables[$0].table.name) could not be subtracted from any order. "
                + advice
        }
        let misfits: [String] = refundLists.compactMap { list in
            misfit(of: list).map { "\(list.parsed.table.name): \($0)." }
        }
        return missed.map { Doubt(.missed, $0) } + misfits.map { Doubt(.other, $0) }
    }

    /// Throws if it is not clear what a table of refunds takes off the orders.
    func refuseUnclearRefunds() throws(Refusal) {
        try refuseUnmatchedRefunds()
        let lists = refundLists
        for (index, list) in lists.enumerated() {
            let (table, amount) = (list.parsed.table, list.parsed.columns.amounts[0])
            if ![.refunds, .refundsInCents].contains(choices.role(of: table)), let misfit = misfit(of: list) {
                let cents: [TableRole] = table.hasOnlyWholeNumbers(in: amount) ? [.refundsInCents] : []
                throw choices.refusal(table, misfit, or: cents + [.ignored, .refunds])
            }
            for earlier in lists[..<index] { try refuseIfRefundsMayRepeat(earlier, list) }
        }
    }

    private var refundLists: [RefundList] {
        let amended = reportedOrders.amended.map { Int($0.order.ledgerIndex) }
        let earlier = Dictionary(amended.map { (ledger.orders[$0].id, $0) }, uniquingKeysWith: min)
        var lists: [Int32: [Int: [Return]]] = [:]
        for refund in ledger.returns where refund.listLayout != nil && !refund.isWhole {
            guard let order = ledger.order(named: refund.original) ?? earlier[refund.original] else { continue }
            lists[ledger.orders[Int(refund.order)].table, default: [:]][order, default: []].append(refund)
        }
        return lists.sorted { $0.key < $1.key }.map { (tables[Int($0.key)], $0.value) }
    }

    /// Throws if two tables refund the same order, and their rows do not show whether they mean the same refund.
    private func refuseIfRefundsMayRepeat(_ one: RefundList, _ other: RefundList) throws(Refusal) {
        let (table, columns) = (other.parsed.table, other.parsed.columns)
        if choices.role(of: table) == .repeatedRefunds { return }
        if [one.parsed.table, table].contains(where: { choices.role(of: $0) == .extraRefunds }) { return }
        var shared = other.refunds.compactMap { order, refunds in one.refunds[order].map { (one: $0, other: refunds) } }
        if columns.refundTable?.layout == one.parsed.columns.refundTable?.layout {
            // In exports of one list, an id, a date or another amount tells two refunds apart.
            shared = shared.filter { pair in
                let amounts = Set(pair.one.map(\.minorUnits))
                return columns.orderKey == nil
                    && pair.other.contains { $0.time == nil && amounts.contains($0.minorUnits) }
            }
        } else {
            // Two views of the same refunds, such as the returns and their payouts, agree on most of their orders.
            let agreeing = shared.count { pair in
                let times = [pair.one, pair.other].compactMap { $0.compactMap(\.time).min() }
                guard let first = times.min(), let last = times.max() else { return false }
                return pair.one.total == pair.other.total && last - first <= Importer.maxPayoutDelay
            }
            if agreeing * 2 > min(one.refunds.count, other.refunds.count) { return }
        }
        guard let number = shared.map({ $0.other[0].original }).min() else { return }
        throw choices.refusal(
            table,
            "\(one.parsed.table.name) also has a refund of the order '\(number)', which may or may not be the same",
            or: [.extraRefunds, .repeatedRefunds])
    }

    /// Describes a sign that the refunds have another unit than the orders, or are already deducted from them.
    private func misfit(of list: RefundList) -> String? {
        let orders = (reportedOrders.orders + reportedOrders.amended.map(\.order)).compactMap { order in
            list.refunds[Int(order.ledgerIndex)].map {
                (index: Int(order.ledgerIndex), amount: order.amount, refund: $0.total)
            }
        }
        // A refund may include the shipping that the order's amount lacks, so a small excess says nothing.
        let excessive = orders.filter { $0.refund / 2 > $0.amount }
        if excessive.count * 10 > orders.count, excessive.count > orders.count(where: { $0.refund == $0.amount }) {
            return
                "its refunds far exceed their orders, such as '\(ledger.orders[excessive[0].index].id)', so they may be "
                + "in another unit or already deducted"
        }
        guard let first = orders.first(where: { !ledger.orders[$0.index].isEarlier }) else { return nil }
        let sales = tables[Int(ledger.orders[first.index].table)]
        let name = sales.table.columns[sales.columns.amounts[0]]
        let totals = Dictionary(uniqueKeysWithValues: orders.map { ($0.index, $0.amount &+ $0.refund) })
        guard
            name.has(.remaining) && sales.columns.refunded == nil
                || [sales, list.parsed].contains(where: { hasColumn(with: totals, in: $0) })
        else { return nil }
        return "its refunds seem to be already deducted from '\(name.text)' in \(sales.table.name)"
    }

    /// Returns whether a column that is not read has these totals for most of their orders. The keys are ledger indexes.
    private func hasColumn(with totals: [Int: Int64], in parsed: ParsedTable) -> Bool {
        let (table, columns) = (parsed.table, parsed.columns)
        guard let key = columns.refundTable == nil ? columns.orderKey : columns.originalOrderNumber else {
            return false
        }
        let rows = table.sample.indices.compactMap { row -> (index: Int, total: Double)? in
            guard let order = order(namedIn: table.sample[row][key]),
                let total = totals[order]
            else { return nil }
            let exponent = ledger.exponent(of: ledger.orders[order].currency)
            return (row, (0..<exponent).reduce(Double(total)) { value, _ in value / 10 })
        }
        return table.possibleAmounts.filter { !columns.amounts.contains($0) }.contains { column in
            let values = table.parsed.values(column)
            return rows.mostly { ParsedSample.areEqual(values[$0.index], $0.total) }
        }
    }
}

extension [Return] {
    fileprivate var total: Int64 { reduce(0) { $0 &+ $1.minorUnits } }
}
