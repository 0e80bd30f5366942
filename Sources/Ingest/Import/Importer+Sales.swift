// Makes a sale count once if both the shop and its payment provider report it, in the files or in the live records, and
// makes its buyer one customer. A payer is a customer id that the provider has made up, such as Stripe's `cus_…`.
import Intake
import Model
import Tables

/// What joining the reports has found.
struct JoinResult {
    /// The number of sales that have several reports, and one of them in words.
    var count = 0
    var example = ""
    /// The payments that resemble an order, although nothing proves that they paid it.
    var suspects: [Sale] = []
    /// The events that remove the second copy of a sale which rfmd has counted twice.
    var removals: [FinalOrder] = []
}

extension Importer {
    var overlap: SaleOverlap { choices.overlap ?? environment.overlap }

    package var keepsSalesApart: Bool { choices.keepsSalesApart || tables.contains(where: \.columns.isSeparate) }

    func isPayment(_ index: Int32) -> Bool { tables[Int(ledger.orders[Int(index)].table)].columns.listsPayments }

    /// Whether the files have a provider's payments, and whether they have a shop's orders.
    var sources: (payments: Bool, shop: Bool) {
        (tables.contains(where: \.columns.listsPayments), tables.contains { !$0.columns.listsPayments })
    }

    /// Whether the files or the options show that the sales have several sources.
    package var expectsOtherSources: Bool { sources.payments && sources.shop || overlap != .proven }

    /// Whether another source may know the files' sales by a further name.
    package var hasOtherNames: Bool {
        sources.payments || !ledger.names.numbers.isEmpty || !ledger.names.paymentIDs.isEmpty
    }

    /// The number of payments that name an order, and are sent as orders of their own.
    package var unmatchedPaymentCount: Int {
        finalOrders.orders.count { isPayment($0.ledgerIndex) && ledger.names.numbers[$0.ledgerIndex] != nil }
    }

    /// Returns the tables whose rows another table names as its payments.
    var tablesOfNamedPayments: Set<Int> {
        let named = ledger.names.paymentIDs.compactMap { order, id -> Int? in
            guard let table = ledger.order(named: id).map({ Int(ledger.orders[$0].table) }) else { return nil }
            return tables[table].table.hasSameColumns(tables[Int(ledger.orders[Int(order)].table)].table) ? nil : table
        }
        return Set(named)
    }

    /// Matches the payments in the files with the orders in the files, and accounts for that in the reconciliation.
    func matchPaymentsInFiles() {
        guard sources.payments, sources.shop || overlap == .all else { return }
        combineReports(with: KnownSales())
        let kept = Dictionary(finalOrders.orders.map { ($0.ledgerIndex, $0) }) { first, _ in first }
        for order in reportedOrders.orders {
            let (entry, now) = (ledger.orders[Int(order.ledgerIndex)], kept[order.ledgerIndex])
            let (rows, reconciliation) = (now == nil ? entry.rows : 0, ledger.reconciliation)
            reconciliation.orders.add(rows: -Int(rows), (now?.amount ?? 0) - order.amount, in: entry.currency)
            reconciliation.refunds.add(order.returned - (now?.returned ?? 0), in: entry.currency)
            // If only a payment knows of a refund, that refund is not left out.
            let payment =
                now == nil ? entry : paymentsByOrder[order.ledgerIndex].map { ledger.orders[Int($0)] } ?? entry
            reconciliation.leaveOut(
                Tally(rows: Int(rows), order.remaining - (now?.remaining ?? 0), in: entry.currency), as: .paidOrder,
                table: payment.table, row: Int(payment.row))
        }
    }

    /// Matches the files' orders and payments with those that rfmd knows, and returns a summary for the user. Call it
    /// after `use`, and before the files are compared with the live records.
    package func matchSales(with known: KnownSales) -> String {
        if known.sales.isEmpty && !hasOtherNames { return "" }
        liveSales = LiveSales(known)
        let (inFiles, ids) = (joinResult, SaleReporter(self, known).adoptKnownIDs())
        combineReports(with: known)
        var text = ""
        if let (own, known) = ids.first {
            text +=
                "\(ids.count.counted("order keeps the id", "orders keep the ids")) that rfmd already has; for example, "
                + "'\(own)' in the files is imported as '\(known)'\n"
        }
        if joinResult.count > inFiles.count {
            let count = (joinResult.count - inFiles.count).counted("sale is", "sales are")
            text +=
                "\(count) already known from another source, and will count once; for example, \(joinResult.example)\n"
        }
        if !joinResult.removals.isEmpty {
            text +=
                "\(joinResult.removals.count.counted("sale has", "sales have")) counted twice so far, which is corrected\n"
        }
        if joinResult.suspects.count > inFiles.suspects.count, let overlapWarning {
            text += "Warning: \(overlapWarning)\n"
        }
        return text + trackerWarning(known)
    }

    /// Warns of the purchases that may name an order by its id, if the files have only its number.
    private func trackerWarning(_ known: KnownSales) -> String {
        guard !keepsSalesApart, tables.contains(where: { $0.mayHaveOnlyNumbers && !$0.columns.listsPayments }),
            let first = reportedOrders.orders.first?.time, let last = reportedOrders.orders.last?.time
        else { return "" }
        // An export may have only dates.
        let day = CivilTime.millisecondsPerDay
        let purchases = known.sales.salesOfTrackersAlone.map { $0.reports[0] }.filter {
            $0.occurredAt >= first - day && $0.occurredAt <= last + day
        }
        guard let example = purchases.first else { return "" }
        return
            "Warning: a tracker has reported \(purchases.count.counted("purchase")) in the period of the files without a "
            + "matching order number, such as '\(example.ownID)'. If that is an order's id, the sale counts twice. To correct "
            + "it, export the orders with both their ids and their numbers, and import them again\n"
    }

    /// Enters the imported orders in the intake's ledger, whose changes the caller must store.
    package func enterSales(in known: KnownSales) {
        var reporter = SaleReporter(self, known)
        reporter.enterAll()
    }

    /// Replaces the orders of each sale that has several reports by the one order that they add up to.
    private func combineReports(with known: KnownSales) {
        var reporter = SaleReporter(self, known)
        reporter.enterAll()
        liveSales.addJoins(of: reporter)
        let sales = reporter.joined.values.sorted { ($0.orderID, $0.key) < ($1.orderID, $1.key) }
        (ledger.names.saleIDs, paymentsByOrder) = ([:], [:])
        let combined = sales.map { combinedOrder(of: $0, reporter) }
        let shared = sales.filter { $0.reports.count > 1 }
        joinResult = JoinResult(
            count: shared.count,
            example: shared.first.map { "'\($0.reports[1].id)' is the order '\($0.reports[0].id)'" } ?? "",
            suspects: known.sales.suspectedSales.filter { $0.state?.status == .counts },
            removals: reporter.absorbed.compactMap { removal(of: $0, known) })
        // Without `identity` no link is sent, so the payments themselves go to the shop's customer.
        for order in reportedOrders.orders where links.identity == nil && isPayment(order.ledgerIndex) {
            let buyer = person(ledger.customerID(ofOrder: order.ledgerIndex))
            ledger.orders[Int(order.ledgerIndex)].customer = ledger.customer(buyer)
        }
        setFinalOrders(reportedOrders.joining(combined))
    }

    private func combinedOrder(of sale: Sale, _ reporter: SaleReporter) -> FinalOrders.Join {
        let members = sale.reports.compactMap(reporter.order)
        var join = FinalOrders.Join(members: members.map(\.ledgerIndex))
        linkPayers(of: sale, reporter)
        guard let state = sale.state else { return join }
        let holder = reporter.known.holder(of: sale, links.identity)
        // If the files have only the payment, it is sent only for a refund that the shop has not reported.
        let addsRefund =
            state.status == .counts && holder != nil && state.returned > state.lead.returned ?? 0
            && sale.reports.allSatisfy { $0.currency == state.currency }
        guard var order = reporter.order(of: state.lead) ?? members.first(where: { addsRefund && $0.returned > 0 })
        else { return join }
        let index = order.ledgerIndex
        let isAnonymous = reportedOrders.anonymousPayments[index] != nil
        if isAnonymous && holder == nil { return join }
        // The files may have an older state than the ledger.
        join.isCancelled = state.status != .counts
        (order.amount, order.returned) = (state.amount, join.isCancelled ? 0 : state.returned)
        (order.time, order.updatedAt) = (state.occurredAt, sale.updatedAt)
        join.order = order
        join.keepsRefundDates = !sale.reports.contains { reporter.order(of: $0) == nil && $0.returned ?? 0 > 0 }
        if sale.orderID != ownID(index) { ledger.names.saleIDs[index] = sale.orderID }
        paymentsByOrder[index] = members.last?.ledgerIndex
        // The order must reach the customer who has it, even if no link unites them with the buyer in the files.
        if let holder,
            isAnonymous || holder.report.id != ownID(index)
                || holder.report.role == .tracker && !holder.report.isWaiting
        {
            ledger.orders[Int(index)].customer = ledger.customer(holder.customer)
            ledger.orders[Int(index)].isAlreadyKnown = true
        }
        return join
    }

    /// Returns the cancellation that takes a sale away from the customer for whom it has counted.
    private func removal(of sale: Sale, _ known: KnownSales) -> FinalOrder? {
        guard let lead = sale.state?.lead, let holder = known.holder(of: sale, links.identity) else { return nil }
        var entry = Order(id: sale.orderID, table: 0, row: 0)
        (entry.customer, entry.currency) = (ledger.customer(holder.customer), ledger.currency(lead.currency))
        entry.isAlreadyKnown = true
        ledger.orders.append(entry)
        return FinalOrder(
            ledgerIndex: Int32(ledger.orders.count - 1), time: lead.occurredAt, amount: 0, returned: 0,
            updatedAt: max(sale.updatedAt + 1, environment.now))
    }

    // MARK: Payers

    /// Links each payer to the shop's customer who has the same address.
    func linkPayersByAddress() {
        guard sources.payments, sources.shop else { return }
        for order in finalOrders.orders {
            guard let address = payerAddress(of: order),
                let buyer = ledger.customer(withAlias: address) ?? ledger.index(ofCustomer: address),
                case let payer = ledger.customerID(ofOrder: order.ledgerIndex),
                CustomerLinks.isPayer(payer) || payer == address
            else { continue }
            links.add(payer: payer, to: ledger.customers[Int(buyer)], at: order.time)
        }
    }

    /// Links whoever paid for a sale to its buyer, unless their addresses differ. A tracker's cookie is linked too.
    private func linkPayers(of sale: Sale, _ reporter: SaleReporter) {
        let buyers = sale.buyers(nil) { report in reporter.buyer(of: report).map { Array($0.utf8) } }
        guard let buyer = buyers.first, buyer.report.role == .shop else { return }
        for payer in buyers where payer.report.role != .shop && payer.isWeak {
            let address = reporter.order(of: payer.report).flatMap(payerAddress).map { [Array($0.utf8)] } ?? []
            // Without `identity`, the links do not hold the addresses of the shop's accounts.
            guard aliases.mayBeOnePerson([payer.id] + address, [buyer.id], isBuyerKnown: links.identity != nil)
            else { continue }
            links.add(
                payer: String(decoding: payer.id, as: UTF8.self), to: String(decoding: buyer.id, as: UTF8.self),
                at: payer.report.occurredAt)
        }
    }

    func payerAddress(of payment: FinalOrder) -> String? {
        ledger.names.payerAddresses[payment.ledgerIndex].map(links.prefixes.customer)
    }

    // MARK: The report

    /// The report's line about the payments that belong to orders in the files.
    var joinedSalesLine: String {
        if joinResult.count == 0 { return "" }
        let count = joinResult.count.counted("sale is", "sales are")
        return
            "  \(count) in both the shop's and the payment provider's export, and \(joinResult.count == 1 ? "counts" : "count") "
            + "once; for example, \(joinResult.example)\n"
    }

    var overlapWarning: String? {
        guard let example = joinResult.suspects.first, !keepsSalesApart else { return nil }
        return
            "\(joinResult.suspects.count.counted("payment has", "payments have")) the buyer, the amount and the time of an order "
            + "without naming it, such as '\(example.orderID)', so both count. If they are the same sales, add --overlap likely, "
            + "and set 'overlap: likely' on the provider's input. If they are not, add --overlap none"
    }
}
