// Makes a sale count once, however many inputs report it (docs/several-sources.md). An event whose sale nobody else has
// reported stays as it is. Any other is replaced by one update of the order that all reports add up to.
import Codec
import Model

extension RecordMapper {
    /// Enters the accepted record's reports in the ledger, and rewrites its events. Returns a reason if it removes any.
    /// It must be called before `storeNewOwners`, because it needs to know who had each sale until now.
    func combineSales() -> SkipReason? {
        guard let policy = mapping.sales, let ledger = owners.sales,
            pendingEvents.contains(where: { $0.event.sale != nil })
        else { return nil }
        var reason: SkipReason?
        for pending in exchange(&pendingEvents, with: []) {
            fields.item = pending.item
            if let report = pending.event.sale, let rule = pending.rule,
                let change = enter(report, of: pending, rule, policy, ledger)
            {
                reason = replace(pending, report, rule, by: change) ?? reason
            } else {
                pendingEvents.append(pending)
            }
        }
        return reason
    }

    /// Returns nil if the event can stay as it is.
    private func enter(
        _ report: SaleReport, of pending: PendingEvent, _ rule: MappingRule, _ policy: SalePolicy, _ ledger: SaleLedger
    ) -> SaleLedger.Change? {
        let (order, customer) = (range(of: report.id), Array(fields.bytes(pending.customer)))
        let hasCounted = owner(of: report.id, in: mapping.shop)?.isNobody == false
        guard policy.hasOtherSources || ledger.mayKnow(report) else {
            let isOutdated = report.status == .pending ? hasCounted : report.updatedAt < lastUpdateTime(of: order) ?? 0
            if !isOutdated { ledger.note(report) }
            return nil
        }
        let isBuyer = buyerTest(rule, also: customer)
        // A payment that has counted beside an earlier order cannot take its place, because that order's state is unknown.
        if report.role == .shop || !hasCounted {
            ledger.addEarlierReports(namedBy: report, in: policy.sources, owner: owner(of:in:), isBuyer: isBuyer)
        }
        let (sale, before) = ledger.add(
            report, isPurchase: rule.kind != .order, hasCounted: hasCounted, isOnlyShop: policy.isOnlyShop
        ) { isBuyer(storedOwner(of: $0)) }
        // Not every mapping stores its owners.
        if policy.hasOtherSources && !tracksOwners && !report.isAnonymous
            && owner(of: order, isProvisional: false) == nil
        {
            let isProvisional = report.status != .counts
            newOwners.append(NewOwner(order: order, customer: pending.customer, isProvisional: isProvisional))
        }
        // The input's own owners do not cover an order that was imported before the input existed.
        let changesHands = before.flatMap(\.reports).contains {
            $0.shop != mapping.shop && storedOwner(of: $0) ?? customer != customer
        }
        let standsAlone = sale.reports.count == 1 && !sale.reports[0].isWaiting && !report.isAnonymous
        return standsAlone && sale.orderID == report.id && !changesHands ? nil : (sale, before)
    }

    /// Appends the events that take the place of `pending`. Returns a reason if there are none.
    private func replace(
        _ pending: PendingEvent, _ report: SaleReport, _ rule: MappingRule, by change: SaleLedger.Change
    ) -> SkipReason? {
        let (sale, customer) = (change.sale, Array(fields.bytes(pending.customer)))
        // Even if the sale is not theirs, the record links its own customer's ids.
        var ownLinks = pending
        (ownLinks.event.isLinkOnly, ownLinks.event.formerOwner, ownLinks.portraitRule) = (true, nil, nil)
        guard let state = sale.state else {
            if report.isAnonymous { return .anonymousCustomer }
            if router == nil { return .leftToShop }
            pendingEvents.append(ownLinks)
            return nil
        }
        let buyers = sale.buyers(mapping.identity) { other in
            guard other.isContinued(by: report) else { return storedOwner(of: other) }
            return rule.kind == .order ? customer : storedOwner(of: other) ?? customer
        }
        guard let buyer = buyers.first, !buyer.id.isNobody else { return .erased }
        let linked = linkedIDs(
            of: buyer, among: buyers.dropFirst(), state, [customer] + fields.customerIDs(rule.also, rule))
        let isFromBuyer = customer == buyer.id || linked.contains(customer)
        var combined = rewriting(pending, as: sale, state, for: buyer.id)
        // Other sources do not know the order's products, or know the customer less well.
        if !state.lead.isContinued(by: report) || !isFromBuyer { combined.portraitRule = nil }
        combined.event.isPayer = buyer.report.role == .payments && buyer.isWeak
        if !isFromBuyer { (combined.event.also, combined.event.guests) = ([], []) }
        if state.status != .pending {
            (combined.event.also, combined.event.guests) = (
                (linked + combined.event.also).filter { $0 != buyer.id }, []
            )
        }
        let removals = change.before.compactMap { withdraw($0, replacedBy: sale, &combined) }
        pendingEvents += [combined] + removals
        if router != nil && !isFromBuyer && !pending.event.also.isEmpty { pendingEvents.append(ownLinks) }
        return nil
    }

    /// Returns the ids of those `others` who are the buyer too. `recordIDs` are the record's, with its customer first.
    private func linkedIDs(
        of buyer: Sale.Buyer, among others: ArraySlice<Sale.Buyer>, _ state: Sale.State, _ recordIDs: [[UInt8]]
    ) -> [[UInt8]] {
        let aliases = router?.aliases ?? AliasTable()
        let buyerIDs = buyer.id == recordIDs[0] ? recordIDs : [buyer.id]
        return others.filter { other in
            // Somebody with orders of their own is not taken for a buyer whose address is unknown.
            other.isLinkable(to: buyer, isOnlyShop: mapping.sales?.isOnlyShop == true)
                && aliases.mayBeOnePerson(
                    other.id == recordIDs[0] ? recordIDs : [other.id], buyerIDs,
                    isBuyerKnown: state.lead.isPaidOrder && !other.report.hasRepeatBuyer)
        }.map(\.id)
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

    /// Returns the event that removes an earlier form of the sale. That is needed if it had another id or another buyer,
    /// or if it was a tracker's purchase whose order has turned out to be unpaid.
    private func withdraw(_ old: Sale, replacedBy sale: Sale, _ combined: inout PendingEvent) -> PendingEvent? {
        guard let state = old.state, state.status == .counts,
            let holder = old.buyers(mapping.identity, owner: storedOwner).first?.id, !holder.isNobody
        else { return nil }
        let isUnpaid = state.lead.role == .tracker && sale.state?.status == .pending
        let isReplaced = old.orderID == sale.orderID && !isUnpaid
        if isReplaced && fields.bytes(combined.customer).elementsEqual(holder) { return nil }
        let customer = range(of: holder)
        let removal = self.removal(
            of: range(of: old.orderID), from: customer, currency: state.currency, occurredAt: state.occurredAt,
            updatedAt: sale.updatedAt)
        // Only the router knows whether the two ids are one customer, who must then keep the order.
        if isReplaced && router != nil {
            combined.event.formerOwner = (holder, removal)
            return nil
        }
        var event = Event(.order, index: combined.event.index, isBackfill: combined.event.isBackfill)
        event.time = state.occurredAt
        json.append(contentsOf: removal)
        return PendingEvent(
            event: event, customer: customer, json: json.count - removal.count..<json.count, item: combined.item)
    }

    // MARK: Buyers and buffers

    /// Returns a test for whether an id belongs to the customer that the current item names.
    func buyerTest(_ rule: MappingRule, also customer: [UInt8]? = nil) -> ([UInt8]?) -> Bool {
        let aliases = router?.aliases ?? AliasTable()
        let named = (try? fields.identifier(rule, .customerID)).map { Array(fields.bytes($0)) }
        let ids = (fields.customerIDs(rule.also, rule) + [named, customer].compactMap(\.self)).filter { !$0.isNobody }
        let people = ids.map(aliases.survivor)
        return { $0.map { people.contains(aliases.survivor(of: $0)) } == true }
    }

    func storedOwner(of report: SaleReport) -> [UInt8]? {
        owner(of: report.id, in: report.shop) ?? owner(of: report.id, in: Self.pendingShop(of: report.shop))
    }

    private func owner(of order: String, in shop: String) -> [UInt8]? {
        Array(order.utf8).withUnsafeBytes { owners.owner(of: $0, source: shop) }
    }

    func range(of text: String) -> Range<Int> { range(of: Array(text.utf8)) }

    func range(of bytes: [UInt8]) -> Range<Int> {
        fields.buffer.append(contentsOf: bytes)
        return fields.buffer.count - bytes.count..<fields.buffer.count
    }

    func places(of currency: String) -> Int {
        FieldReader.Currency(code: currency).exponent(mapping.money) ?? mapping.money.exponent
    }
}
