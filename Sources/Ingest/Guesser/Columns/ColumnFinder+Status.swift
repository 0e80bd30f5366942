// Finds the columns of an imported table that determine whether an order counts as a sale: statuses, payments,
// cancellations and test markers. The user can list the statuses that count with `--sales`, or the statuses that do not
// with `--no-sales`. A status that rfmd does not know stops the import with an error, a `Refusal`.
import Model
import Tables

extension ColumnFinder {
    func findStatus(_ columns: inout Columns) throws(Refusal) {
        defer { columns.typeColumns = columns.statuses.filter(isTypeColumn) }
        if !choices.saleStatuses.isEmpty {
            // The user listed the statuses with `--sales`, so use the column that contains them.
            let columnsWithSales = names.indices.filter { hasValue($0, among: choices.saleStatuses) }
            guard let chosen = columnsWithSales.first(where: { names[$0].has(.status) }) ?? columnsWithSales.first
            else {
                throw Refusal(
                    FileProblem(.answers, table.name, cell: choices.saleStatuses[0]),
                    "\(table.name): --sales: no column has the value '\(choices.saleStatuses[0])'")
            }
            (columns.statuses, columns.salesOptionColumn) = ([chosen], chosen)
            if isPaymentStatus(chosen) { columns.paymentStatuses.insert(chosen) }
        }
        let nonSales = Set(choices.nonSaleStatuses.map(ColumnName.normalised))
        // A cancelled newsletter or a declined consent says nothing about the order.
        let candidates = names.indices.filter { column in
            !ConsentHeader(names[column].text).isRecognised && !profiles[column].hasUnsubscribes
                || profiles[column].valueCounts.keys.contains(where: StatusWords.isPaid)
        }
        let cancellationColumns = candidates.filter { names[$0].has(.cancelled) && !names[$0].isHypothetical }
        columns.isCancelled = cancellationColumns.first { profiles[$0].isYesOrNo }
        columns.cancelledAt = cancellationColumns.first {
            profiles[$0].isTime || isCheckbox($0, StatusWords.isCancelled)
        }
        let ledgerColumn = ledgerColumn
        let stated = StatedMeanings(table, choices)
        defer {
            let used = columns.used
            columns.remarks = candidates.filter { isRemark($0) && !used.contains($0) }
        }
        // The `--no-sales` values may be in any column, whatever its name. A remark that cancels an order does not make
        // statuses of the other remarks.
        let columnsWithNonSales = names.indices.filter { column in
            let values = choices.nonSaleStatuses.filter { !isRemark(column) || !StatusWords.isBareCancellation($0) }
            return column != ledgerColumn && hasValue(column, among: values)
        }
        let nonSalesColumn = columnsWithNonSales.contains { names[$0].has(.status) } ? nil : columnsWithNonSales.first
        let chosenColumns = ImportChoices.Role.allCases.filter { $0 != .refunded }.compactMap {
            choices.column($0, in: table)
        }
        for column in candidates where column != columns.salesOptionColumn && !profiles[column].isTime {
            if column == ledgerColumn {
                readLedgerColumn(column, &columns)
                continue
            }
            // Beside the refunded amounts, the word "refunded" does not mean a full refund.
            let lacksRefunds = columns.refunded ?? columns.refundList ?? columns.remaining == nil
            if isDeliveryStatus(column) || lacksRefunds && saysWhetherRefunded(column) {
                addDeliveryStatus(column, &columns)
                continue
            }
            if column == nonSalesColumn, columns.salesOptionColumn == nil {
                columns.statuses.append(column)
                columns.reasons[column] = "it contains the statuses listed in --no-sales"
                continue
            }
            // Tally writes `(cancelled)` in the place of the buyer, which does not make statuses of the other buyers.
            if chosenColumns.contains(column) { continue }
            if names[column].hasAny([.shipping, .otherParty, .incidental, .customer, .tax]) { continue }
            if names[column].has(.item) && !isItemStatus(column) || names[column].normalised.contains("fulfil") {
                continue
            }
            // If a bill has a status beside its kinds of row, these may be anything that the shop sells.
            if names[column].normalised == "业务类型", names.index(named: "交易状态") != nil, PaymentBill(names) != nil {
                continue
            }
            if isRegion(column) || isCustomerType(column) || isPaymentMethod(column) { continue }
            let values = profiles[column].valueCounts.filter { !StatusWords.isPlaceholder($0.key) }
            let isNumeric = profiles[column].isAmount
            if isNumeric {
                // Some systems use numeric statuses, whose meaning cannot be guessed.
                let isStatus = ColumnFinder.numericStatusHeaders.contains { names[column].normalised.hasSuffix($0) }
                if !isStatus || profiles[column].isYesOrNo || !(2...20).contains(values.count) { continue }
            }
            let hasCancellations = hasCancellations(column)
            if !names[column].has(.status) && !hasCancellations { continue }
            // With `--sales`, other status columns apply only if they describe the payment or report a cancellation or
            // return.
            if columns.salesOptionColumn != nil && !isPaymentStatus(column) {
                if hasCancellationsOrReturns(column) { addDeliveryStatus(column, &columns) }
                continue
            }
            let isListedByUser = values.keys.contains { nonSales.contains(ColumnName.normalised($0)) }
            let known = isListedByUser ? values : values.filter { StatusWords.meaning($0.key) != nil }
            let mayBeStatus =
                hasCancellations || isNumeric
                || values.count > 1 && isNamedLikeStatus(column, hasKnownWords: !known.isEmpty)
            if !known.isEmpty, known.reduce(0, { $0 + $1.value }) * 2 >= values.reduce(0, { $0 + $1.value }) {
                columns.statuses.append(column)
                if names[column].has(.item) { columns.itemStatuses.insert(column) }
                if isPaymentStatus(column) { columns.paymentStatuses.insert(column) }
            } else if columns.salesOptionColumn != nil {
                continue
            } else if hasNonSales(column) || values.count <= 20 && !names[column].has(.item) && mayBeStatus {
                // A second `Estado` is the buyer's province.
                if !hasCancellations, columns.statuses.contains(where: { names[$0].text == names[column].text }) {
                    continue
                }
                let hasEntries = values.keys.contains { StatusWords.meaning($0) != StatusWords.meaningOfEntry($0) }
                let isAnswered = stated.columns.contains(column) || choices.nonSaleStatuses.contains(Question.emptyList)
                guard hasEntries || isAnswered else {
                    throw ColumnFinder.unknownStatus(table, column, profiles[column].valueCounts.keys.sorted(), stated)
                }
                // The reader asks about the values that remain unknown.
                columns.statuses.append(column)
            }
        }
        // In a CRM export, a won deal keeps its last pipeline stage, so the stage must not be used to exclude the deal.
        if columns.statuses.contains(where: { hasValue($0, among: ["won"]) }) {
            columns.statuses.removeAll { column in
                ["stage", "phase", "pipeline"].contains(where: names[column].normalised.contains)
                    && !profiles[column].valueCounts.keys.contains { ColumnName.normalised($0).contains("won") }
            }
        }
        columns.isPaid = names.indices.first { column in
            let flags = profiles[column].valueCounts.keys.compactMap(ColumnProfile.yesOrNo)
            let isOther = ["prepaid", " by ", " via ", " per "].contains(where: names[column].normalised.contains)
            return names[column].has(.paid)
                && !names[column].hasAny([
                    .dueOrBirthDate, .time, .otherAmount, .tax, .shipping, .returned, .incidental, .number,
                ])
                && !isOther && !isOwed(column)
                && Set(flags).count == 2
                && profiles[column].valueCounts.count <= 4
        }
        if !columns.hasStatus, columns.isPaid == nil,
            let column = names.indices.first(where: looksLikePaymentStatus)
        {
            columns.statuses.append(column)
            columns.reasons[column] = "it marks some orders as paid"
        }
        columns.balanceImpact = names.firstIndex { $0.normalised == "balance impact" }
        findOwed(&columns)
        if !columns.hasStatus && columns.isPaid == nil { findPayment(&columns) }
        // On an invoice, the status "sent" does not mean that it was paid.
        if isInvoiceTable(columns), columns.salesOptionColumn == nil {
            columns.rowsAreInvoices = true
            columns.paidAt =
                columns.paidAt
                ?? names.indices.first {
                    names[$0].has(.paid) && !names[$0].has(.dueOrBirthDate) && profiles[$0].isTime
                        && profiles[$0].filledRows < profiles[$0].rows
                }
        }
    }

    /// Returns true if the column contains one of the `values`, apart from case and punctuation.
    func hasValue(_ column: Int, among values: [String]) -> Bool {
        let wanted = Set(values.map(ColumnName.normalised))
        return profiles[column].valueCounts.keys.contains { wanted.contains(ColumnName.normalised($0)) }
    }

    /// Returns true if the name indicates a status. `State` may be a region and `Type` may be anything, so columns with
    /// such names must also contain a known status.
    private func isNamedLikeStatus(_ column: Int, hasKnownWords: Bool) -> Bool {
        let name = names[column]
        if name.normalised.contains("status") || name.hasAll([.status, .paid]) { return true }
        // A column with many distinct phrases holds free-text notes, not statuses.
        if profiles[column].isFreeText && profiles[column].isMostlyDistinct && profiles[column].valueCounts.count > 5 {
            return false
        }
        if name.normalised.split(separator: " ").contains(where: ColumnFinder.statusHeaderWords.contains) {
            return true
        }
        return hasKnownWords && !isTypeColumn(column) && profiles[column].valueCounts.count <= 8
    }

    private static let statusHeaderWords: Set<Substring> = [
        "statut", "estatus", "stav", "durum", "статус", "状态", "ステータス", "상태",
    ]

    private func isPaymentStatus(_ column: Int) -> Bool {
        let header = names[column].normalised
        return names[column].has(.paid)
            || ["financial", "transaction"].contains(where: header.contains)
                && !["type", "kind"].contains(where: header.contains)
    }

    private func addDeliveryStatus(_ column: Int, _ columns: inout Columns) {
        columns.statuses.append(column)
        columns.deliveryStatuses.insert(column)
    }

    /// Returns true for a delivery status column that marks some orders as cancelled or returned.
    private func isDeliveryStatus(_ column: Int) -> Bool {
        let name = names[column]
        return name.has(.status) && name.refersToDelivery
            && !name.hasAny([.incidental, .item]) && hasCancellationsOrReturns(column)
    }

    /// Returns true if some of the column's values mean that an order was cancelled or returned.
    private func hasCancellationsOrReturns(_ column: Int) -> Bool {
        hasValue(column, among: choices.nonSaleStatuses)
            || profiles[column].valueCounts.keys.contains {
                StatusWords.isUnpaid($0) || [.gone, .returned].contains(StatusWords.meaning($0))
            }
    }

    /// Returns true for a payment status column with an unrecognised name. All of its values must be known statuses. At
    /// least one must mean "paid", and at least one must mean unpaid, cancelled or refunded.
    func looksLikePaymentStatus(_ column: Int) -> Bool {
        let profile = profiles[column]
        guard names[column].concepts.isSubset(of: [.order, .invoice]), profile.valueCounts.count <= 10,
            profile.filledRows * 2 > profile.rows, !profile.isYesOrNo
        else { return false }
        let meanings = profile.valueCounts.keys.map(StatusWords.meaning)
        return !meanings.contains(nil)
            && profile.valueCounts.keys.contains { StatusWords.isPaid($0) && !$0.contains(" ") }
            && meanings.contains { [.open, .gone, .returned, .refund].contains($0) }
    }

    /// Returns true if the few recognised values in the column show that some rows are not sales.
    private func hasNonSales(_ column: Int) -> Bool {
        // Ignore values that start with "new". A new order may be paid, and some place names start with "New" too.
        let (name, words) = (
            names[column], profiles[column].valueCounts.keys.filter { !ColumnName.normalised($0).hasPrefix("new") }
        )
        guard words.count <= ColumnFinder.maxStatuses, !name.has(.item) else { return false }
        // A type column counts only if it lists document types and is not about the payment, because a value such as
        // `Transfer` can also be a payment method.
        if isTypeColumn(column) {
            return !name.has(.paid) && words.contains(where: StatusWords.isDocumentType)
                && words.contains {
                    [.gone, .refund].contains(StatusWords.meaning($0))
                        || StatusWords.statusOfUnfulfilledReturn($0) != nil
                }
        }
        return name.has(.order) && words.contains { [.open, .gone, .returned].contains(StatusWords.meaning($0)) }
    }

    private static let maxStatuses = 50

    /// Returns true if the column is used as a checkbox: marked in some rows and empty in the others.
    func isCheckbox(_ column: Int, _ isMarkerWord: (String) -> Bool) -> Bool {
        let profile = profiles[column]
        return profile.filledRows > 0 && profile.filledRows < profile.rows && !profile.isYesOrNo
            && (profile.isCheckMark || profile.valueCounts.keys.allSatisfy(isMarkerWord))
    }

    /// Returns true for a per-item status column, as found in marketplace exports.
    private func isItemStatus(_ column: Int) -> Bool {
        ["status", "状态", "状態"].contains(where: names[column].normalised.contains)
            && profiles[column].valueCounts.keys.contains { [.gone, .returned].contains(StatusWords.meaning($0)) }
    }

    /// Returns true for a column of payment methods. There, `Transfer` is how the customer paid, not a payout to the
    /// shop's bank.
    private func isPaymentMethod(_ column: Int) -> Bool {
        names[column].has(.paid) && isTypeColumn(column) && !hasValue(column, among: choices.nonSaleStatuses)
            && !profiles[column].valueCounts.keys.contains {
                StatusWords.isCancelled($0) || [.refund, .returned, .open].contains(StatusWords.meaning($0))
            }
    }

    func isTypeColumn(_ column: Int) -> Bool { names[column].isType }

    /// Returns true if `State` holds region codes such as TX or OK.
    private func isRegion(_ column: Int) -> Bool {
        names[column].normalised == "state"
            && profiles[column].valueCounts.keys.allSatisfy { $0.count <= 3 && $0 == $0.uppercased() }
    }

    /// Returns true if the column describes the customer as new or returning, rather than the order.
    private func isCustomerType(_ column: Int) -> Bool {
        let returning = ["returning", "repeat", "existing", "renewal"]
        let words = returning + ["new", "neu", "neukunde", "bestandskunde", "stammkunde"]
        return hasValue(column, among: returning)
            && profiles[column].valueCounts.keys.allSatisfy { words.contains(ColumnName.normalised($0)) }
    }

    package static func isTestGateway(_ gateway: String) -> Bool { gateway.lowercased().contains("bogus") }

    private static let numericStatusHeaders = [
        "status", "status id", "statusid", "status code", "状态", "狀態", "ステータス", "상태",
    ]

    /// Finds the payment date or the amount paid in a table that has no status column.
    private func findPayment(_ columns: inout Columns) {
        let paid = names.indices.filter {
            names[$0].has(.paid) && !names[$0].hasAny([.dueOrBirthDate, .returned, .otherAmount]) && !isOwed($0)
                && profiles[$0].filledRows > 0
        }
        let hasGaps = { (column: Int) in profiles[column].filledRows < profiles[column].rows }
        // A column that is nearly empty was introduced late, and says nothing about the other orders.
        columns.paidAt = paid.first {
            (profiles[$0].isTime || profiles[$0].isCheckMark && hasGaps($0))
                && profiles[$0].filledRows * 10 > profiles[$0].rows
        }
        if columns.paidAt != nil || paid.contains(where: { profiles[$0].isCheckMark && !profiles[$0].isAmount }) {
            return
        }
        guard let amount = columns.mainAmount else { return }
        let parts = columns.amount.columns
        columns.paid = paid.first { column in
            guard !parts.contains(column), profiles[column].isAmount, !names[column].hasAny([.tax, .shipping]) else {
                return false
            }
            // Deposits and payment fees are "paid" too, so the column must usually equal the order amount.
            let nonzeroRows = table.sample.filter { parseAmount($0[column])?.coefficient ?? 0 != 0 }
            return nonzeroRows.mostly { isSameAmount($0[column], $0[amount]) }
        }
    }

    /// Finds the amount still owed. An invoice with an open balance is unpaid, whatever its status.
    private func findOwed(_ columns: inout Columns) {
        guard let amount = columns.mainAmount else { return }
        let isInvoiceTable = names.contains { $0.has(.invoice) }
        columns.owed = names.indices.first { [columns] column in
            let name = names[column].normalised
            return column != amount && profiles[column].isAmount && profiles[column].nonzeroRows > 0
                && !staysDueAfterPayment(column, columns)
                && (isOwed(column)
                    || isInvoiceTable && ["balance", "open balance", "due"].contains(name)
                        && !isAccountBalance(column, beside: amount))
        }
    }

    /// Returns true if paid orders still show their full amount as due, as they do in Stripe's exports.
    private func staysDueAfterPayment(_ due: Int, _ columns: Columns) -> Bool {
        guard isOwed(due) else { return false }
        let paid = table.sample.filter { row in columns.statuses.contains { StatusWords.isPaid(row[$0]) } }
        return paid.mostly { $0[due].hasNonzeroDigit && isSameAmount($0[due], $0[columns.amounts[0]]) }
    }

    /// Returns true if the balance belongs to the account rather than to the invoice. An account's balance usually
    /// exceeds the row's amount, whereas an invoice's balance is lower.
    private func isAccountBalance(_ balance: Int, beside amount: Int) -> Bool {
        let differences = table.sample.compactMap { row -> Decimal? in
            guard let amount = parseAmount(row[amount]), amount.coefficient > 0 else { return nil }
            return parseAmount(row[balance])?.adding(Decimal(coefficient: -amount.coefficient, scale: amount.scale))
        }
        return differences.count { $0.coefficient > 0 } > differences.count { $0.coefficient < 0 }
    }

    private func isInvoiceTable(_ columns: Columns) -> Bool {
        columns.orderKey.map { names[$0].has(.invoice) && !names[$0].has(.order) } == true
            && columns.statuses.contains { profiles[$0].valueCounts.keys.contains(where: StatusWords.isPaid) }
    }

    private static let owedWords = [
        "balance due", "amount due", "outstanding", "open amount", "offener betrag", "offen", "restbetrag", "solde",
        "saldo pendiente", "openstaand", "未払", "未付金额", "unpaid", "unbezahlt", "reste a payer", "a payer", "impaye",
        "onbetaald", "obetal", "ubetalt", "non pagat", "da pagare", "no pagad", "por pagar", "nao pago", "a pagar",
        "niezaplac", "do zaplaty", "nezaplac",
    ]

    /// Returns true if the column holds an unpaid amount, even though its name may contain a word for paying.
    func isOwed(_ column: Int) -> Bool { ColumnFinder.owedWords.contains(where: names[column].normalised.contains) }

    /// Finds the column that marks test payments, which many exports mix with real ones.
    func testMarker() -> (column: Int, valueForTests: Bool)? {
        let modeColumn = names.indices.first { column in
            ["mode", "environment"].contains(names[column].normalised) && hasValue(column, among: ["test"])
        }
        if let modeColumn { return (modeColumn, true) }
        // Shopify's test gateway is called "bogus".
        let gatewayColumn = names.indices.first { column in
            names[column].normalised == "payment method"
                && profiles[column].valueCounts.keys.contains(where: ColumnFinder.isTestGateway)
        }
        if let gatewayColumn { return (gatewayColumn, true) }
        let flags = names.indices.filter { profiles[$0].isYesOrNo }
        if let column = flags.first(where: { names[$0].has(.test) }) { return (column, true) }
        let live = flags.first { ["livemode", "live mode", "is live"].contains(names[$0].normalised) }
        return live.map { ($0, false) }
    }

    /// Returns true if the column has a value that means "cancelled". Cancelled orders must not count, whatever the
    /// column's name or language.
    private func hasCancellations(_ column: Int) -> Bool {
        let profile = profiles[column]
        return profile.valueCounts.count <= 20 && profile.filledRows * 2 > profile.rows && !profile.isYesOrNo
            && profile.valueCounts.keys.contains(where: StatusWords.isCancelled)
    }

    /// Returns the refusal for unknown statuses. `values` holds statuses from the column, at least one of which is
    /// unknown.
    package static func unknownStatus(_ table: Table, _ column: Int, _ values: [String], _ stated: StatedMeanings)
        -> Refusal
    {
        // List all statuses at once. The user may copy the suggested option as it is, and that option also decides the
        // meaning of every status that it omits.
        let all = Set(values + table.profiles[column].valueCounts.keys.sorted().prefix(maxStatuses))
            .filter { stated.of($0, in: column) == nil }
        let unknown = all.filter { StatusWords.meaningOfEntry($0) == nil && !StatusWords.isPlaceholder($0) }.sorted()
        let sales = all.filter { StatusWords.meaningOfEntry($0) == .sale }.sorted()
        let nonSales = all.filter { [.open, .gone].contains(StatusWords.meaning($0)) }.sorted()
        let known = table.profiles[column].valueCounts.keys.sorted().compactMap { value -> String? in
            guard let status = stated.of(value, in: column)?.status ?? StatusWords.meaningOfEntry(value) else {
                return nil
            }
            return "'\(value)'" + ([.sale, .partlyReturned].contains(status) ? " (counts as a sale)" : "")
        }
        let others =
            known.isEmpty ? "" : ". Its other values, which --meaning can change, are \(known.joined(separator: ", "))"
        func list(_ words: some Sequence<String>) -> String { words.joined(separator: ",").shellQuoted }
        return Refusal(
            "\(table.name): which orders count? '\(table.columns[column].text)' has values that are not recognised: \(unknown.map { "'\($0)'" }.joined(separator: ", ")). "
                + "List those that are not sales, separated by commas, as in --no-sales \(list(unknown)). If they are sales, list them with the "
                + "other sale statuses, as in --sales \(list(sales + unknown))"
                + (nonSales.isEmpty
                    ? "" : ". Orders marked \(list(nonSales)) count only if you list those statuses in --sales too")
                + others,
            asking: [.nonSales(in: table, column: column, among: unknown)])
    }
}
