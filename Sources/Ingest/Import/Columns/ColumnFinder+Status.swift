// Finds the columns that determine whether an order counts.
import Model

extension ColumnFinder {
    func findStatus(_ columns: inout Columns) throws(Refusal) {
        if !choices.sales.isEmpty {
            // The user listed the statuses with `--sales`, so use the column that contains them.
            let wanted = Set(choices.sales.map(ColumnName.plain))
            let telling = names.indices.filter { column in
                looks[column].values.keys.contains { wanted.contains(ColumnName.plain($0)) }
            }
            guard let chosen = telling.first(where: { names[$0].has(.status) }) ?? telling.first else {
                throw Refusal("\(table.name): --sales: no column has the value '\(choices.sales[0])'")
            }
            (columns.statuses, columns.chosenStatus) = ([chosen], chosen)
            if isOfPayment(chosen) { columns.payments.insert(chosen) }
        }
        let others = Set(choices.otherStatuses.map(ColumnName.plain))
        let canceled = names.indices.filter { names[$0].has(.cancelled) && !names[$0].isOption }
        columns.isCancelled = canceled.first { looks[$0].isYesOrNo }
        columns.cancelledAt = canceled.first { looks[$0].isTime || isTicked($0, StatusWords.isCanceled) }
        // The `--no-sales` values may be in a column of any name.
        let tellingOthers = names.indices.filter { column in
            looks[column].values.keys.contains { others.contains(ColumnName.plain($0)) }
        }
        let named = tellingOthers.contains { names[$0].has(.status) } ? nil : tellingOthers.first
        for column in names.indices where column != columns.chosenStatus && !looks[column].isTime {
            if isOfParcels(column) {
                addParcels(column, &columns)
                continue
            }
            if column == named, columns.chosenStatus == nil {
                columns.statuses.append(column)
                columns.reasons[column] = "it has the statuses in --no-sales"
                continue
            }
            if names[column].hasAny([.shipping, .other, .aside, .customer, .tax]) { continue }
            if names[column].has(.item) && !isOfItems(column) || names[column].plain.contains("fulfil") { continue }
            if isOfPlace(column) || isOfCustomer(column) || isWayToPay(column) { continue }
            let values = looks[column].values.filter { !StatusWords.saysNothing($0.key) }
            let isNumbered = looks[column].isAmount
            if isNumbered {
                // Some systems use numeric statuses, whose meaning cannot be guessed.
                let isStatus = ColumnFinder.numberedStatuses.contains { names[column].plain.hasSuffix($0) }
                if !isStatus || looks[column].isYesOrNo || !(2...20).contains(values.count) { continue }
            }
            let tellsCanceled = tellsCanceled(column)
            if !names[column].has(.status) && !tellsCanceled { continue }
            // With `--sales`, other status columns apply only if they describe the payment or report a cancellation or
            // return.
            if columns.chosenStatus != nil && !isOfPayment(column) {
                if tellsEnds(column) { addParcels(column, &columns) }
                continue
            }
            let isSettled = values.keys.contains { others.contains(ColumnName.plain($0)) }
            let known = isSettled ? values : values.filter { StatusWords.meaning($0.key) != nil }
            if !known.isEmpty, known.reduce(0, { $0 + $1.value }) * 2 >= values.reduce(0, { $0 + $1.value }) {
                columns.statuses.append(column)
                if names[column].has(.item) { columns.itemStatuses.insert(column) }
                if isOfPayment(column) { columns.payments.insert(column) }
            } else if columns.chosenStatus != nil {
                continue
            } else if leavesSomeOut(column) {
                throw unknownStatus(column)
            } else if values.count <= 20, !names[column].has(.item),
                tellsCanceled || isNumbered
                    || values.count > 1 && isCalledStatus(column, hasKnownWords: !known.isEmpty)
            {
                throw unknownStatus(column)
            }
        }
        // A deal that is won keeps its last pipeline stage, so the stage must not exclude it.
        if columns.statuses.contains(where: { looks[$0].values.keys.contains { ColumnName.plain($0) == "won" } }) {
            columns.statuses.removeAll { column in
                ["stage", "phase", "pipeline"].contains(where: names[column].plain.contains)
                    && !looks[column].values.keys.contains { ColumnName.plain($0).contains("won") }
            }
        }
        columns.isPaid = names.indices.first { column in
            let answers = looks[column].values.keys.compactMap(ColumnLook.answer)
            let isOther = ["prepaid", " by ", " via ", " per "].contains(where: names[column].plain.contains)
            return names[column].has(.paid)
                && !names[column].hasAny([.future, .time, .part, .tax, .shipping, .returned, .aside, .number])
                && !isOther && !isOwed(column)
                && Set(answers).count == 2
                && looks[column].values.count <= 4
        }
        if !columns.hasStatus, columns.isPaid == nil,
            let column = names.indices.first(where: tellsPayments)
        {
            columns.statuses.append(column)
            columns.reasons[column] = "it marks some orders as paid"
        }
        columns.impact = names.firstIndex { $0.plain == "balance impact" }
        findOwed(&columns)
        if !columns.hasStatus && columns.isPaid == nil { findPayment(&columns) }
        // On an invoice, the status "sent" does not mean that it was paid.
        if isOfInvoices(columns), columns.chosenStatus == nil {
            columns.areInvoices = true
            columns.paidAt =
                columns.paidAt
                ?? names.indices.first {
                    names[$0].has(.paid) && !names[$0].has(.future) && looks[$0].isTime
                        && looks[$0].filled < looks[$0].rows
                }
        }
    }

    /// Returns true if the name indicates a status. `State` may be a region and `Type` may be anything, so such names
    /// also need a known status among their values.
    private func isCalledStatus(_ column: Int, hasKnownWords: Bool) -> Bool {
        let name = names[column]
        if name.plain.contains("status") || name.hasAll([.status, .paid]) { return true }
        // The column is used for free-text notes.
        if looks[column].isPhrase && looks[column].isOnceEach && looks[column].values.count > 5 { return false }
        if name.plain.split(separator: " ").contains(where: ColumnFinder.plainStatuses.contains) { return true }
        return hasKnownWords && !namesKinds(column) && looks[column].values.count <= 8
    }

    private static let plainStatuses: Set<Substring> = [
        "statut", "estatus", "stav", "durum", "статус", "状态", "ステータス", "상태",
    ]

    private func isOfPayment(_ column: Int) -> Bool {
        let plain = names[column].plain
        return names[column].has(.paid)
            || ["financial", "transaction"].contains(where: plain.contains)
                && !["type", "kind"].contains(where: plain.contains)
    }

    private func addParcels(_ column: Int, _ columns: inout Columns) {
        columns.statuses.append(column)
        columns.parcels.insert(column)
    }

    /// Returns true for a delivery status column that marks some orders as cancelled or returned.
    private func isOfParcels(_ column: Int) -> Bool {
        let name = names[column]
        return name.has(.status) && name.isOfDelivery
            && !name.hasAny([.aside, .item]) && tellsEnds(column)
    }

    /// Returns true if some of the column's values mean that an order was cancelled or returned.
    private func tellsEnds(_ column: Int) -> Bool {
        guard names[column].has(.status) || tellsCanceled(column) else { return false }
        let others = choices.otherStatuses.map(ColumnName.plain)
        return looks[column].values.keys.contains {
            StatusWords.isUnpaid($0) || [.gone, .returned].contains(StatusWords.meaning($0))
                || others.contains(ColumnName.plain($0))
        }
    }

    /// Returns true for a payment status under an unrecognised name. All of its values must be known statuses, some
    /// that mean "paid" and some that do not count.
    private func tellsPayments(_ column: Int) -> Bool {
        let look = looks[column]
        guard names[column].concepts.isSubset(of: [.order, .invoice]), look.values.count <= 10,
            look.filled * 2 > look.rows, !look.isYesOrNo
        else { return false }
        let meanings = look.values.keys.map(StatusWords.meaning)
        return !meanings.contains(nil) && look.values.keys.contains { StatusWords.isPaid($0) && !$0.contains(" ") }
            && meanings.contains { [.open, .gone, .returned, .refund].contains($0) }
    }

    /// Returns true if the known values of a mostly unknown column show that not every row is a sale.
    private func leavesSomeOut(_ column: Int) -> Bool {
        // Ignore values that start with "new". A new order may be paid, and the word also starts place names.
        let (name, words) = (names[column], looks[column].values.keys.filter { !ColumnName.plain($0).hasPrefix("new") })
        guard words.count <= ColumnFinder.mostStatuses, !name.has(.item) else { return false }
        // `Transfer` can also be a payment method.
        if namesKinds(column) {
            return !name.has(.paid) && words.contains(where: StatusWords.isKind)
                && words.contains { [.gone, .refund].contains(StatusWords.meaning($0)) }
        }
        return name.has(.order) && words.contains { [.open, .gone, .returned].contains(StatusWords.meaning($0)) }
    }

    private static let mostStatuses = 50

    /// Returns true if the column is used as a checkbox: marked in some rows and empty in the others.
    func isTicked(_ column: Int, _ isWord: (String) -> Bool) -> Bool {
        let look = looks[column]
        return look.filled > 0 && look.filled < look.rows && !look.isYesOrNo
            && (look.isMark || look.values.keys.allSatisfy(isWord))
    }

    /// Returns true for a status per item, which marketplaces report.
    private func isOfItems(_ column: Int) -> Bool {
        ["status", "状态", "状態"].contains(where: names[column].plain.contains)
            && looks[column].values.keys.contains { [.gone, .returned].contains(StatusWords.meaning($0)) }
    }

    /// Returns true for a column of payment methods. There, `Transfer` is how the customer paid, not a payout to the
    /// shop's bank.
    private func isWayToPay(_ column: Int) -> Bool {
        let (words, others) = (looks[column].values.keys, choices.otherStatuses.map(ColumnName.plain))
        return names[column].has(.paid) && namesKinds(column)
            && !words.contains { others.contains(ColumnName.plain($0)) }
            && !words.contains {
                StatusWords.isCanceled($0) || [.refund, .returned, .open].contains(StatusWords.meaning($0))
            }
    }

    private func namesKinds(_ column: Int) -> Bool {
        ["typ", "tipo", "soort", "类型"].contains(where: names[column].plain.contains)
    }

    /// Returns true if `State` holds region codes such as TX or OK.
    private func isOfPlace(_ column: Int) -> Bool {
        names[column].plain == "state"
            && looks[column].values.keys.allSatisfy { $0.count <= 3 && $0 == $0.uppercased() }
    }

    /// Returns true if the column describes the customer as new or returning, rather than the order.
    private func isOfCustomer(_ column: Int) -> Bool {
        let words: Set<String> = [
            "new", "returning", "repeat", "existing", "renewal", "neu", "neukunde", "bestandskunde", "stammkunde",
        ]
        return looks[column].values.keys.contains {
            ["returning", "repeat", "existing", "renewal"].contains(ColumnName.plain($0))
        }
            && looks[column].values.keys.allSatisfy { words.contains(ColumnName.plain($0)) }
    }

    static func isBogus(_ gateway: String) -> Bool { gateway.lowercased().contains("bogus") }

    private static let numberedStatuses = ["status", "status id", "statusid", "status code", "状态", "狀態", "ステータス", "상태"]

    /// Finds the payment date or the amount paid in a table that has no status column.
    private func findPayment(_ columns: inout Columns) {
        let paid = names.indices.filter {
            names[$0].has(.paid) && !names[$0].hasAny([.future, .returned, .part]) && !isOwed($0)
                && looks[$0].filled > 0
        }
        let hasGaps = { (column: Int) in looks[column].filled < looks[column].rows }
        columns.paidAt = paid.first {
            looks[$0].isTime && looks[$0].filled * 10 > looks[$0].rows || looks[$0].isMark && hasGaps($0)
        }
        if columns.paidAt != nil || paid.contains(where: { looks[$0].isMark && !looks[$0].isAmount }) { return }
        guard case .column(let amount) = columns.amount else { return }
        columns.paid = paid.first { column in
            guard column != amount, looks[column].isAmount, !names[column].hasAny([.tax, .shipping]) else {
                return false
            }
            // Deposits and payment fees are "paid" too, so the column must usually equal the order amount.
            let some = table.sample.filter { value($0[column])?.coefficient ?? 0 != 0 }
            return some.count { isSame($0[column], $0[amount]) } * 2 > some.count
        }
    }

    /// Finds the amount still owed. An invoice with an open balance is unpaid, whatever its status.
    private func findOwed(_ columns: inout Columns) {
        guard case .column(let amount) = columns.amount else { return }
        let isOfInvoices = names.contains { $0.has(.invoice) }
        columns.owed = names.indices.first { [columns] column in
            let name = names[column].plain
            return column != amount && looks[column].isAmount && looks[column].nonzero > 0
                && !isOfPaidOrders(column, columns)
                && (isOwed(column)
                    || isOfInvoices && ["balance", "open balance", "due"].contains(name)
                        && !isOfAccount(column, beside: amount))
        }
    }

    /// Returns true if paid orders still show their full amount as due, as they do in Stripe's exports.
    private func isOfPaidOrders(_ due: Int, _ columns: Columns) -> Bool {
        guard isOwed(due) else { return false }
        let paid = table.sample.filter { row in columns.statuses.contains { StatusWords.isPaid(row[$0]) } }
        return paid.count { value($0[due])?.coefficient ?? 0 != 0 && isSame($0[due], $0[columns.amounts[0]]) } * 2
            > paid.count
    }

    /// Returns true if the balance belongs to the account rather than to the invoice. An account's balance usually
    /// exceeds the row's amount, whereas an invoice's is lower.
    private func isOfAccount(_ balance: Int, beside amount: Int) -> Bool {
        let differences = table.sample.compactMap { row -> Decimal? in
            guard let amount = value(row[amount]), amount.coefficient > 0 else { return nil }
            return value(row[balance])?.adding(Decimal(coefficient: -amount.coefficient, scale: amount.scale))
        }
        return differences.count { $0.coefficient > 0 } > differences.count { $0.coefficient < 0 }
    }

    private func isOfInvoices(_ columns: Columns) -> Bool {
        columns.key.map { names[$0].has(.invoice) && !names[$0].has(.order) } == true
            && columns.statuses.contains { looks[$0].values.keys.contains(where: StatusWords.isPaid) }
    }

    private static let owed = [
        "balance due", "amount due", "outstanding", "open amount", "offener betrag", "offen", "restbetrag", "solde",
        "saldo pendiente", "openstaand", "未払", "未付金额", "unpaid", "unbezahlt", "reste a payer", "a payer", "impaye",
        "onbetaald", "obetal", "ubetalt", "non pagat", "da pagare", "no pagad", "por pagar", "nao pago", "a pagar",
        "niezaplac", "do zaplaty", "nezaplac",
    ]

    /// Returns true if the column holds an unpaid amount, even though its name may contain a word for paying.
    func isOwed(_ column: Int) -> Bool { ColumnFinder.owed.contains(where: names[column].plain.contains) }

    /// Finds the column that marks test payments, which many exports mix with real ones.
    func test() -> (column: Int, answer: Bool)? {
        let modes = names.indices.first { column in
            ["mode", "environment"].contains(names[column].plain)
                && looks[column].values.keys.contains { ColumnName.plain($0) == "test" }
        }
        if let modes { return (modes, true) }
        // Shopify's test gateway is called "bogus".
        let gateways = names.indices.first { column in
            names[column].plain == "payment method" && looks[column].values.keys.contains(where: ColumnFinder.isBogus)
        }
        if let gateways { return (gateways, true) }
        let answers = names.indices.filter { looks[$0].isYesOrNo }
        if let column = answers.first(where: { names[$0].has(.test) }) { return (column, true) }
        let live = answers.first { ["livemode", "live mode", "is live"].contains(names[$0].plain) }
        return live.map { ($0, false) }
    }

    /// Returns true if the column has a value that means "cancelled". Cancelled orders must not count, whatever the
    /// column's name or language.
    private func tellsCanceled(_ column: Int) -> Bool {
        let look = looks[column]
        return look.values.count <= 20 && look.filled * 2 > look.rows && !look.isYesOrNo
            && look.values.keys.contains(where: StatusWords.isCanceled)
    }

    private func unknownStatus(_ column: Int) -> Refusal {
        ColumnFinder.unknownStatus(table, column, looks[column].values.keys.sorted())
    }

    /// Returns the refusal for unknown statuses. `values` are taken from the column, and at least one of them is
    /// unknown.
    static func unknownStatus(_ table: Table, _ column: Int, _ values: [String]) -> Refusal {
        // List all statuses at once, because a user who copies the suggested option also decides the statuses that it
        // omits.
        let all = Set(values + table.looks[column].values.keys.sorted().prefix(mostStatuses))
        let unknown = all.filter { StatusWords.meaning($0) == nil && !StatusWords.saysNothing($0) }.sorted()
        let sales = all.filter { StatusWords.meaning($0) == .sale }.sorted()
        let others = all.filter { [.open, .gone].contains(StatusWords.meaning($0)) }.sorted()
        func list(_ words: some Sequence<String>) -> String { words.joined(separator: ",").shellQuoted }
        return Refusal(
            "\(table.name): which orders count? '\(table.columns[column].text)' says \(unknown.map { "'\($0)'" }.joined(separator: ", ")). "
                + "List those that are not sales, separated by commas: --no-sales \(list(unknown)). If they count, list them with the "
                + "others: --sales \(list(sales + unknown))"
                + (others.isEmpty ? "" : ". \(list(others)) count only if they are listed there too"))
    }
}
