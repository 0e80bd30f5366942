// Makes a sale count once if both the shop and its payment provider report it, in the files or in the live records, and
// makes its buyer one customer. A payer is a customer id that the provider has made up, such as Stripe's `cus_…`.
import Guesser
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
    /// The events that take a sale away from a customer, because it has counted twice or for its payer. Their orders
    /// follow those of the files in the ledger.
    var removals: [FinalOrder] = []
    /// The ledger indexes of the orders that go from their payer to the shop's buyer.
    var movedOrders: [Int32] = []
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
        let (moved, repeated) = (joinResult.movedOrders.count, joinResult.removals.count - joinResult.movedOrders.count)
        if moved > 0 { text += "\(moved.counted("sale moves", "sales move")) from the payer to the shop's buyer\n" }
        if repeated > 0 {
            text += "\(repeated.counted("sale has", "sales have")) counted twice so far, which is corrected\n"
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

    /// Takes those of the ledger's records to which the files add nothing but a later export time, and returns them with
    /// that time. Overlapping files consist mostly of such sales, and matching them would take most of the import's time.
    package func takeRepeatedSales(from records: inout [UInt64: [UInt8]], _ known: KnownSales)
        -> [Int32: (key: UInt64, value: [UInt8])]
    {
        if sources.payments || records.isEmpty { return [:] }
        let reporter = SaleReporter(self, known)
        var repeated: [Int32: (key: UInt64, value: [UInt8])] = [:]
        for order in reportedOrders.orders {
            let sale = Sale(reporter.report(of: (order, .counts)))
            guard let record = records[sale.key] else { continue }
            let encoded = sale.encoded
            if record != encoded {
                guard var old = Sale(key: sale.key, encoded: record), old.updatedAt <= sale.updatedAt else { continue }
                old.updatedAt = sale.updatedAt
                old.reports[0].updatedAt = sale.updatedAt
                if old != sale { continue }
            }
            repeated[order.ledgerIndex] = (sale.key, encoded)
            records[sale.key] = nil
        }
        return repeated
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
        let shared = sales.filter { $0.reports.count > 1 }
        joinResult = JoinResult(
            count: shared.count,
            example: shared.first.map { "'\($0.reports[1].id)' is the order '\($0.reports[0].id)'" } ?? "",
            suspects: known.sales.suspectedSales.filter { $0.state?.status == .counts },
            removals: reporter.absorbed.compactMap {
                removal(of: $0, at: max($0.updatedAt + 1, environment.now), known)
            })
        for sale in sales { linkPayers(of: sale, reporter) }
        let combined = sales.map { combinedOrder(of: $0, reporter) }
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
        guard let state = sale.state else { return join }
        let forms = [reporter.earlier[sale.key], sale].compactMap(\.self)
        let holder = forms.compactMap { reporter.known.holder(of: $0, links.identity) }.first
        // If the files have only the payment, it is sent only for a refund that the shop has not reported.
        let addsRefund =
            state.status == .counts && holder != nil && state.returned > state.lead.returned ?? 0
            && sale.reports.allSatisfy { $0.currency == state.currency }
        // If a payment outweighs a failed order, that order still says whose sale it is.
        let failedOrder = sale.reports[0].hasFailed ? reporter.order(of: sale.reports[0]) : nil
        guard
            var order = reporter.order(of: state.lead) ?? failedOrder
                ?? members.first(where: { addsRefund && $0.returned > 0 })
        else { return join }
        let index = order.ledgerIndex
        let isAnonymous = reportedOrders.anonymousPayments[index] != nil
        if isAnonymous && holder == nil && failedOrder == nil { return join }
        // The files may have an older state than the ledger.
        join.isCancelled = state.status != .counts
        (order.amount, order.returned) = (state.amount, join.isCancelled ? 0 : state.returned)
        (order.time, order.updatedAt) = (state.occurredAt, sale.updatedAt)
        join.order = order
        join.keepsRefundDates = !sale.reports.contains { reporter.order(of: $0) == nil && $0.returned ?? 0 > 0 }
        if sale.orderID != ownID(index) { ledger.names.saleIDs[index] = sale.orderID }
        if index == failedOrder?.ledgerIndex && !join.isCancelled {
            ledger.orders[Int(index)].currency = ledger.currency(state.currency)
        }
        var customer = ledger.orders[Int(failedOrder?.ledgerIndex ?? index)].customer
        if let buyer = takeFromPayer(sale, reporter) {
            customer = ledger.customer(buyer)
            joinResult.movedOrders.append(index)
        } else if let holder,
            isAnonymous || holder.report.id != ownID(index)
                || holder.report.role == .tracker && !holder.report.isWaiting
        {
            // The order must reach the customer who has it, even if no link unites them with the buyer in the files.
            customer = ledger.customer(holder.customer)
            ledger.orders[Int(index)].isAlreadyKnown = true
        }
        for member in [order, failedOrder].compactMap(\.self) {
            ledger.orders[Int(member.ledgerIndex)].customer = customer
            paymentsByOrder[member.ledgerIndex] = members.last?.ledgerIndex
        }
        return join
    }

    /// Removes the sale from a payer or a cookie that is not the shop's buyer, and returns that buyer. Returns nil if the
    /// sale stays where it is, as it does without `identity`, where two ids may well be one person's.
    private func takeFromPayer(_ sale: Sale, _ reporter: SaleReporter) -> String? {
        guard links.identity != nil, sale.reports[0].role == .shop, let buyer = reporter.buyer(of: sale.reports[0]),
            let earlier = reporter.earlier[sale.key], let payer = reporter.known.holder(of: earlier, links.identity),
            payer.report.role != .shop, person(payer.customer) != person(buyer)
        else { return nil }
        // An account keeps the sale unless its address is another, because the files may only lack that account's id.
        let isAccount = !payer.report.hasWeakBuyer && CustomerIDKind(payer.customer) != .emailAddress
        if isAccount && aliases.mayBeOnePerson([Array(payer.customer.utf8)], [Array(buyer.utf8)], isBuyerKnown: true) {
            return nil
        }
        // If the two are merged later, the order outlasts a removal of the same time.
        guard let removal = removal(of: earlier, at: sale.updatedAt, reporter.known) else { return nil }
        joinResult.removals.append(removal)
        return buyer
    }

    /// Returns true for an order that has failed, although it names a payment or has been joined to one. rfmd must learn
    /// its buyer, because the payment counts for them.
    func hasFailedDespitePayment(_ index: Int32) -> Bool {
        let isJoined = paymentsByOrder[index] != nil
        return ledger.orders[Int(index)].hasFailed && !isPayment(index)
            && (isJoined || ledger.names.paymentIDs[index] != nil)
    }

    /// The ids and the buyers of those orders.
    package var failedOrdersWithPayments: [(order: String, customer: String)] {
        reportedOrders.cancellations.map(\.ledgerIndex)
            .filter { hasFailedDespitePayment($0) && !links.erasedOrders.contains($0) }
            .map { (ownID($0), customer(of: ledger.orders[Int($0)])) }
    }

    /// Returns the cancellation that takes a sale away from the customer for whom it has counted.
    private func removal(of sale: Sale, at time: Int64, _ known: KnownSales) -> FinalOrder? {
        guard let lead = sale.state?.lead, let holder = known.holder(of: sale, links.identity) else { return nil }
        var entry = Order(id: sale.orderID, table: 0, row: 0)
        (entry.customer, entry.currency) = (ledger.customer(holder.customer), ledger.currency(lead.currency))
        entry.isAlreadyKnown = true
        ledger.orders.append(entry)
        return FinalOrder(
            ledgerIndex: Int32(ledger.orders.count - 1), time: lead.occurredAt, amount: 0, returned: 0,
            updatedAt: time)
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
        let buyerID = String(decoding: buyer.id, as: UTF8.self)
        for payer in buyers where payer.report.role != .shop && payer.isWeak {
            let address = reporter.order(of: payer.report).flatMap(payerAddress).map { [Array($0.utf8)] } ?? []
            // Without `identity`, the links do not hold the addresses of the shop's accounts.
            let isBuyerKnown = links.identity != nil && buyer.report.status != .pending && !buyer.report.hasFailed
            if aliases.mayBeOnePerson([payer.id] + address, [buyer.id], isBuyerKnown: isBuyerKnown) {
                links.add(payer: String(decoding: payer.id, as: UTF8.self), to: buyerID, at: payer.report.occurredAt)
            } else if links.identity != nil, let payment = reporter.order(of: payer.report) {
                // The intake may never learn this payer's address. If it had their id, it would link them to the buyer.
                ledger.orders[Int(payment.ledgerIndex)].customer = ledger.customer(buyerID)
            }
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
