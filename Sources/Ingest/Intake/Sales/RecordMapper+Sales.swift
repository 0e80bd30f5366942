// Makes a sale count once, however many inputs report it (docs/several-sources.md). An event whose sale nobody else has
// reported stays as it is. Any other is replaced by one update of the order that all reports add up to.
import Codec
import Model

extension RecordMapper {
    // MARK: Reading a record

    /// Returns the id of the item's order. An order that was imported under its number keeps that number as its id.
    func orderID(_ rule: MappingRule) throws(Rejection) -> Range<Int>? {
        guard let order = try fields.identifier(rule, .orderID) else { return nil }
        guard let policy = mapping.sales, policy.role == .shop, !rule.orderNumbers.isEmpty, let ledger = owners.sales,
            !ledger.isEmpty
        else { return order }
        let time = try? fields.time(rule, .occurredAt)
        var report = SaleReport(role: .shop, shop: mapping.shop, id: text(order), occurredAt: time ?? 0)
        (report.ownID, report.numbers) = (ownID(order, policy), names(rule.orderNumbers, rule))
        let others = ledger.orders(namedLike: report).filter {
            $0.isImported ? $0.id.hasPrefix(policy.prefix) : $0.shop == mapping.shop
        }
        if let known = others.first(where: { !$0.isImported && $0.ownID == report.ownID }) {
            return range(of: known.id)
        }
        guard report.hasOwnNumber, time != nil, !others.isEmpty else { return order }
        if let amounts = try? fields.amounts(rule), let amount = amounts.amount {
            report.amount = units(amount, in: amounts.currency.code ?? mapping.money.currency) ?? 0
        }
        let isBuyer = buyerTest(rule)
        let twin = report.twin(among: others.filter(\.isImported)) { isBuyer(storedOwner(of: $0)) }
        return range(of: twin?.id ?? report.freeID(among: others))
    }

    /// Returns the event's customer. If the record and the input's owners name none, a payment belongs to the buyer of
    /// the order that refers to it, and a refund to the buyer of the imported order.
    func customerOfSale(_ rule: MappingRule, _ order: Range<Int>?) throws(Rejection) -> Range<Int>? {
        func buyer() -> Range<Int>? {
            guard let policy = mapping.sales, let order, let ledger = owners.sales, !ledger.isEmpty else { return nil }
            let (id, own) = (text(order), ownID(order, policy))
            let reports = ledger.sales(named: own).flatMap(\.reports).filter {
                policy.role == .payments
                    ? $0.allReferences.contains(own) : rule.modifiesOrder && $0.isImported && $0.id == id
            }
            guard let buyer = reports.compactMap(storedOwner).first, !buyer.withUnsafeBytes(\.isPlaceholderCustomer)
            else { return nil }
            return range(of: buyer)
        }
        do throws(Rejection) { return try customer(rule, order) ?? buyer() } catch {
            guard error.reason == .missingField, let buyer = buyer() else { throw error }
            return buyer
        }
    }

    /// Marks an event whose customer id a payment provider has made up. `also` must be set.
    func markPayer(in event: inout Event, _ customer: Range<Int>) {
        guard mapping.sales?.hasPayerIDs == true, mapping.identity?.joinsPayers == true,
            !fields.bytes(customer).contains(UInt8(ascii: "@"))
        else { return }
        (event.isPayer, event.hasGuestAddress) = (true, event.also.contains(where: owners.hasOrdered))
    }

    /// Returns what an event says about its sale, or nil if no other source or import can have that sale.
    func saleReport(
        _ rule: MappingRule, _ order: Range<Int>?, _ customer: Range<Int>, _ amounts: FieldReader.Amounts?,
        status: String?, eventID: Range<Int>, occurredAt: Int64, updatedAt: Int64?
    ) -> SaleReport? {
        guard let policy = mapping.sales, let ledger = owners.sales, let amounts,
            policy.hasOtherSources || !ledger.isEmpty || policy.role == .shop && !rule.orderNumbers.isEmpty,
            let order = order ?? (try? fields.identifier(rule, .eventID)),
            updatedAt ?? .min <= view.record.latestUpdateTime
        else { return nil }
        var report = SaleReport(role: policy.role, shop: mapping.shop, id: text(order), occurredAt: occurredAt)
        report.ownID = ownID((try? fields.identifier(rule, .orderID)) ?? order, policy)
        report.numbers = names(rule.orderNumbers, rule)
        let isNeeded = policy.hasOtherSources || report.hasOwnNumber
        guard isNeeded || !ledger.isEmpty else { return nil }
        report.references = names(rule.references, rule)
        guard isNeeded || ledger.mayKnow(report) else { return nil }
        report.overlap = policy.overlap
        report.status = rule.kind == .refund ? .unknown : status.flatMap(SaleReport.Status.init) ?? .counts
        if rule.kind == .order {
            report.updatedAt = updatedAt ?? max(occurredAt, view.record.defaultUpdateTime ?? view.record.timestamp)
        }
        // A refund without a currency is in that of its order.
        let isMinor = amounts.currency.code == RecordDecoder.minorUnitsOfOrder
        let stated = isMinor ? nil : amounts.currency.code
        let implied = stated == nil && rule.kind == .refund ? ledger.sales(named: report.ownID).first : nil
        report.currency = stated ?? implied?.reports[0].currency ?? mapping.money.currency
        let amount = amounts.amount.flatMap { isMinor ? Int64(text($0)) : units($0, in: report.currency) }
        report.amount = rule.kind == .refund ? 0 : amount ?? 0
        report.returned = amounts.returned.flatMap { units($0, in: report.currency) }
        if rule.modifiesOrder {
            let key = Digest(of: UnsafeRawBufferPointer(rebasing: json.bytes[eventID]), seed: rule.addsToOrder ? 1 : 0)
            let refund = rule.kind != .refund ? 0 : amounts.amount == nil ? nil : amount ?? 0
            report.changes = [.init(key: key.low, time: occurredAt, refund: refund)]
        }
        let id = Array(fields.bytes(customer))
        let isNamed = (try? fields.identifier(rule, .customerID)).map { fields.bytes($0).elementsEqual(id) } == true
        report.hasWeakBuyer =
            policy.role == .tracker
            ? fields.customerIDs(rule.also, rule).contains(id) : policy.hasPayerIDs && isNamed && id.plainAddress == nil
        return report
    }

    /// Reads an order's numbers or references. In a refund, the same paths hold the refund's own, so it gives none.
    private func names(_ sources: [SourceMapping.Source], _ rule: MappingRule) -> [String] {
        if rule.modifiesOrder { return [] }
        return fields.customerIDs(sources, rule).prefix(8).map(Self.name).reduce(into: []) { names, name in
            if !name.isEmpty && !names.contains(name) { names.append(name) }
        }
    }

    private static func name(_ bytes: [UInt8]) -> String { SaleReport.plain(String(decoding: bytes, as: UTF8.self)) }

    private func ownID(_ order: Range<Int>, _ policy: SalePolicy) -> String {
        let id = fields.bytes(order)
        return Self.name(Array(id.dropFirst(id.starts(with: policy.prefix.utf8) ? policy.prefix.utf8.count : 0)))
    }

    // MARK: Joining

    /// Enters the accepted record's reports in the ledger, and rewrites its events. Returns a reason if it removes any.
    /// It must be called before `storeNewOwners`, because it needs to know who had each sale until now.
    func joinSales() -> SkipReason? {
        guard let policy = mapping.sales, let ledger = owners.sales,
            pendingEvents.contains(where: { $0.event.sale != nil })
        else { return nil }
        var reason: SkipReason?
        for pending in exchange(&pendingEvents, with: []) {
            if let report = pending.event.sale, let rule = pending.rule {
                reason = enter(pending, report, rule, policy, ledger) ?? reason
            } else {
                pendingEvents.append(pending)
            }
        }
        return reason
    }

    private func enter(
        _ pending: PendingEvent, _ report: SaleReport, _ rule: MappingRule, _ policy: SalePolicy, _ ledger: SaleLedger
    ) -> SkipReason? {
        fields.item = pending.item
        let (order, customer) = (range(of: report.id), Array(fields.bytes(pending.customer)))
        let isBuyer = buyerTest(rule, also: customer)
        let counted = owners.owner(of: fields.bytes(order), source: mapping.shop)
        let hasCounted = counted?.withUnsafeBytes(\.isPlaceholderCustomer) == false
        if report.role != .shop && !hasCounted { addEarlierOrders(named: report, policy, ledger, isBuyer) }
        let (sale, before) = ledger.add(
            report, isPurchase: rule.kind != .order, hasCounted: hasCounted, isOnlyShop: policy.isOnlyShop
        ) { isBuyer(storedOwner(of: $0)) }
        // Not every mapping stores its owners.
        if policy.hasOtherSources && !tracksOwners && owner(of: order, isProvisional: false) == nil {
            let isProvisional = report.status != .counts
            newOwners.append(NewOwner(order: order, customer: pending.customer, isProvisional: isProvisional))
        }
        // The input's own owners do not cover an order that was imported before the input existed.
        let changesHands = before.flatMap(\.reports).contains {
            $0.shop != mapping.shop && storedOwner(of: $0) ?? customer != customer
        }
        if sale.reports.count == 1 && !sale.reports[0].isWaiting && sale.orderID == report.id && !changesHands {
            pendingEvents.append(pending)
            return nil
        }
        // Even if the sale is not theirs, the record links its own customer's ids.
        var ownLinks = pending
        (ownLinks.event.isLinkOnly, ownLinks.event.formerOwner, ownLinks.portraitRule) = (true, nil, nil)
        guard let state = sale.state else {
            if router == nil { return .leftToShop }
            pendingEvents.append(ownLinks)
            return nil
        }
        let buyers = sale.buyers(mapping.identity) { other in
            guard other.isContinued(by: report) else { return storedOwner(of: other) }
            return rule.kind == .order ? customer : storedOwner(of: other) ?? customer
        }
        guard let buyer = buyers.first, !buyer.id.withUnsafeBytes(\.isPlaceholderCustomer) else { return .erased }
        let aliases = router?.aliases ?? AliasTable()
        func ids(_ id: [UInt8]) -> [[UInt8]] { id == customer ? [id] + fields.customerIDs(rule.also, rule) : [id] }
        let linked = buyers.dropFirst().filter {
            $0.isLinkable(to: buyer, isOnlyShop: policy.isOnlyShop)
                && aliases.mayBeOnePerson(ids($0.id), ids(buyer.id), isBuyerKnown: state.lead.isPaidOrder)
        }
        let isFromBuyer = customer == buyer.id || linked.contains { $0.id == customer }
        var combined = rewriting(pending, as: sale, state, for: buyer.id)
        // Other sources do not know the order's products, or know the customer less well.
        if !state.lead.isContinued(by: report) || !isFromBuyer { combined.portraitRule = nil }
        combined.event.isPayer = buyer.report.role == .payments && buyer.isWeak
        if state.status != .pending {
            let also = linked.map(\.id) + (isFromBuyer ? pending.event.also : [])
            (combined.event.also, combined.event.guests) = (also.filter { $0 != buyer.id }, [])
        } else if !isFromBuyer {
            (combined.event.also, combined.event.guests) = ([], [])
        }
        let removals = before.compactMap { withdraw($0, replacedBy: sale, &combined) }
        pendingEvents += [combined] + removals
        if router != nil && !isFromBuyer && !pending.event.also.isEmpty { pendingEvents.append(ownLinks) }
        return nil
    }

    /// Enters the orders that a report names, and that the shop reported before the ledger kept them.
    private func addEarlierOrders(
        named report: SaleReport, _ policy: SalePolicy, _ ledger: SaleLedger, _ isBuyer: ([UInt8]?) -> Bool
    ) {
        for shop in policy.shops {
            for number in report.allNumbers {
                let id = shop.prefix + number
                guard isBuyer(Array(id.utf8).withUnsafeBytes { owners.owner(of: $0, source: shop.name) }),
                    !ledger.sales(named: id, by: [.shop]).contains(where: { $0.reports[0].id == id })
                else { continue }
                var order = SaleReport(role: .shop, shop: shop.name, id: id, occurredAt: report.occurredAt)
                (order.ownID, order.status) = (number, .unknown)
                ledger.add(order) { _ in false }
            }
        }
    }

    private func rewriting(_ pending: PendingEvent, as sale: Sale, _ state: Sale.State, for buyer: [UInt8])
        -> PendingEvent
    {
        var combined = pending
        combined.customer = range(of: buyer)
        let start = json.count
        json.append(contentsOf: "{\"type\":\"order\",\"event_id\":")
        json.appendCopy(pending.eventID)
        json.append(contentsOf: ",\"customer_id\":")
        json.appendJSON(fields.bytes(combined.customer))
        json.append(contentsOf: ",\"order_id\":")
        json.appendJSON(sale.orderID)
        for (name, time) in [("occurred_at", state.occurredAt), ("updated_at", sale.updatedAt)] {
            json.append(text: ",\"\(name)\":")
            json.appendTimestamp(time)
        }
        for (name, units) in [("amount", state.amount), ("returned", state.returned)] {
            json.append(text: ",\"\(name)\":\"")
            json.appendDecimal(units, places: places(of: state.currency))
            json.append(UInt8(ascii: "\""))
        }
        json.append(contentsOf: ",\"currency\":")
        json.appendJSON(state.currency)
        json.append(text: ",\"status\":\"\(state.status.rawValue)\"}")
        combined.json = start..<json.count
        (combined.event.kind, combined.event.time) = (.order, state.occurredAt)
        (combined.event.addsToOrder, combined.event.isUndated, combined.event.formerOwner) = (false, false, nil)
        return combined
    }

    /// Returns the event that removes an earlier form of the sale, if it had another id or another buyer.
    private func withdraw(_ old: Sale, replacedBy sale: Sale, _ combined: inout PendingEvent) -> PendingEvent? {
        guard let state = old.state, state.status == .counts,
            let holder = old.buyers(mapping.identity, owner: storedOwner).first?.id,
            !holder.withUnsafeBytes(\.isPlaceholderCustomer),
            old.orderID != sale.orderID || !fields.bytes(combined.customer).elementsEqual(holder)
        else { return nil }
        let customer = range(of: holder)
        let removal = self.removal(
            of: range(of: old.orderID), from: customer, currency: state.currency, occurredAt: state.occurredAt,
            updatedAt: sale.updatedAt)
        // Only the router knows whether the two ids are one customer, who must then keep the order.
        if router != nil && old.orderID == sale.orderID {
            combined.event.formerOwner = (holder, removal)
            return nil
        }
        var event = Event(.order, index: combined.event.index, isBackfill: combined.event.isBackfill)
        event.time = state.occurredAt
        json.append(contentsOf: removal)
        return PendingEvent(
            event: event, customer: customer, json: json.count - removal.count..<json.count, item: combined.item)
    }

    // MARK: Buyers

    /// Returns a test for whether an id belongs to the customer that the current item names.
    private func buyerTest(_ rule: MappingRule, also customer: [UInt8]? = nil) -> ([UInt8]?) -> Bool {
        func survivor(_ id: [UInt8]) -> [UInt8] { router?.aliases.survivor(of: id) ?? id }
        let named = (try? fields.identifier(rule, .customerID)).map { Array(fields.bytes($0)) }
        let ids = (fields.customerIDs(rule.also, rule) + [named, customer].compactMap(\.self)).map(survivor)
        return { $0.map { ids.contains(survivor($0)) } == true }
    }

    private func storedOwner(of report: SaleReport) -> [UInt8]? {
        Array(report.id.utf8).withUnsafeBytes {
            owners.owner(of: $0, source: report.shop) ?? owners.owner(of: $0, source: Self.pendingShop(of: report.shop))
        }
    }

    // MARK: Conversions

    private func text(_ range: Range<Int>) -> String { String(decoding: fields.bytes(range), as: UTF8.self) }

    private func range(of text: String) -> Range<Int> { range(of: Array(text.utf8)) }

    private func range(of bytes: [UInt8]) -> Range<Int> {
        fields.buffer.append(contentsOf: bytes)
        return fields.buffer.count - bytes.count..<fields.buffer.count
    }

    private func places(of currency: String) -> Int {
        FieldReader.Currency(code: currency).exponent(mapping.money) ?? mapping.money.exponent
    }

    private func units(_ amount: Range<Int>, in currency: String) -> Int64? {
        try? Decimal(fields.bytes(amount)).minorUnits(exponent: places(of: currency))
    }
}
