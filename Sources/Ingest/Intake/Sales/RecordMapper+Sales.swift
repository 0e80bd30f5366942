// Makes a sale count once, however many inputs report it (docs/orders/sources.md). Each event's report is entered in
// the ledger. The first row that fits the resulting sale then decides what becomes of the event:
//
//     the sale                        treatment  example
//     could be either of two orders   holdBack   A cookie's refund names 1305, one order's id and another's number.
//     is just what the event says     keep       The charge ch_1 is the first record of its sale.
//     has no report that may count    holdBack   A charge names no buyer, or its input has `overlap: all`.
//     belongs to an erased customer   drop       Ann has been erased, and Stripe then refunds her charge.
//     is any other                    replace    Order 55 names ch_1, so it is written as an update of ch_1.
//
// If the event is replaced, each sale that has counted so far and is now part of this one may have to be removed:
//
//     the earlier sale                removed    example
//     has another id                  yes        A purchase has counted beside ch_1, and order 55 names both.
//                                                An unpaid order takes back the purchase 55, and becomes 55/order.
//     counted for another customer    yes        Bo's charge turns out to pay for Ann's order.
//     counted for the same customer   no         The update takes its place, so the customer never lacks the order.
import Codec
import Model

extension RecordMapper {
    /// An event of the current record, with what it says about its sale.
    private struct SaleEvent {
        var pending: PendingEvent
        var report: SaleReport
        var rule: MappingRule
        var customer: [UInt8]
    }

    private enum Treatment {
        case keep, holdBack, drop
        /// `buyers` has each source's id for the buyer. The sale counts for the first.
        case replace(SaleLedger.Change, Sale.State, buyers: [Sale.Buyer])
    }

    /// Enters the accepted record's reports in the ledger, and rewrites its events. Returns a reason if it removes any.
    /// It must be called before `storeNewOwners`, because it needs to know who had each sale until now.
    func combineSales() -> SkipReason? {
        guard let policy = mapping.sales, let ledger = owners.sales,
            pendingEvents.contains(where: { $0.event.sale != nil })
        else { return nil }
        var reason: SkipReason?
        for pending in exchange(&pendingEvents, with: []) {
            fields.item = pending.item
            guard let report = pending.event.sale, let rule = pending.rule else {
                pendingEvents.append(pending)
                continue
            }
            let customer = Array(fields.bytes(pending.customer))
            let event = SaleEvent(pending: pending, report: report, rule: rule, customer: customer)
            noteCheckout(of: event, policy)
            switch treatment(of: event, ledger, policy) {
            case .keep: pendingEvents.append(pending)
            case .holdBack where report.isAnonymous: reason = .anonymousCustomer
            case .holdBack where router == nil: reason = .leftToShop
            case .holdBack: pendingEvents.append(onlyLinks(of: pending))
            case .drop: reason = .erased
            case .replace(let change, let state, let buyers): replace(event, after: change, state, buyers)
            }
        }
        return reason
    }

    /// Gives the router the sale's address, if an erasure needs it to find the buyer's own payer.
    private func noteCheckout(of event: SaleEvent, _ policy: SalePolicy) {
        guard let router, router.findsOwnPayers, policy.hasOtherSources, policy.role != .tracker,
            policy.sources.contains(where: { $0.role == .payments }), !event.rule.modifiesOrder,
            !event.customer.isNobody
        else { return }
        let also = fields.customerIDs(event.rule.also, event.rule)
        router.noteCheckout(
            of: event.customer, also: also,
            hasPaidBefore: event.report.hasWeakBuyer && owners.hasOrdered(event.customer))
    }

    /// Returns nil if no other source or import has the sale. The report is then only noted for one that comes later.
    private func enter(_ event: SaleEvent, in ledger: SaleLedger, _ policy: SalePolicy) -> SaleLedger.Change? {
        let report = event.report
        let order = appendToBuffer(report.id.utf8)
        let hasCounted = owner(of: report.id, in: mapping.shop)?.isNobody == false
        guard policy.hasOtherSources || ledger.mayKnow(report) else {
            let isOutdated = report.status == .pending ? hasCounted : report.updatedAt < lastUpdateTime(of: order) ?? 0
            if !isOutdated { ledger.note(report) }
            return nil
        }
        let isBuyer = buyerTest(event.rule, also: event.customer)
        // The ledger lacks the state of an order from before it began. A payment that already counts beside such an
        // order is therefore not joined to it.
        if report.role == .shop || !hasCounted {
            ledger.addEarlierReports(namedBy: report, in: policy.sources, owner: owner(of:in:), isBuyer: isBuyer)
        }
        // The other sources look up this report's buyer, so it is stored even if the mapping itself needs no owners.
        if policy.hasOtherSources && !tracksOwners && !report.isAnonymous
            && owner(of: order, isProvisional: false) == nil
        {
            let isProvisional = report.status != .counts
            newOwners.append(NewOwner(order: order, customer: event.pending.customer, isProvisional: isProvisional))
        }
        return ledger.add(
            report, isPurchase: event.rule.kind != .order, hasCounted: hasCounted, isOnlyShop: policy.isOnlyShop
        ) { isBuyer(storedOwner(of: $0)) }
    }

    /// Enters the event's report, and applies the first table at the top of this file.
    private func treatment(of event: SaleEvent, _ ledger: SaleLedger, _ policy: SalePolicy) -> Treatment {
        if ledger.isAmbiguousRefund(event.report, isSameBuyer: { buyerTest(event.rule)(storedOwner(of: $0)) }) {
            return .holdBack
        }
        guard let change = enter(event, in: ledger, policy), !standsAlone(event, after: change) else { return .keep }
        guard let state = change.sale.state else { return .holdBack }
        let buyers = change.sale.buyers(mapping.identity) { report in
            guard report.isContinued(by: event.report) else { return storedOwner(of: report) }
            // An order update may name a new customer, whereas a refund or a repeated purchase may not.
            return event.rule.kind == .order ? event.customer : storedOwner(of: report) ?? event.customer
        }
        return buyers.first?.id.isNobody == false ? .replace(change, state, buyers: buyers) : .drop
    }

    /// Returns true if the event is the sale's only report, and may count under its own id and customer.
    private func standsAlone(_ event: SaleEvent, after change: SaleLedger.Change) -> Bool {
        let sale = change.sale
        guard sale.reports.count == 1, sale.orderID == event.report.id else { return false }
        // An import from before this input existed has stored the order's owner under another shop's name.
        let changesHands = change.before.flatMap(\.reports).contains {
            $0.shop != mapping.shop && storedOwner(of: $0) ?? event.customer != event.customer
        }
        return !changesHands && !sale.reports[0].isWaiting && !event.report.isAnonymous
    }

    // MARK: Replacing an event

    /// Appends an update of the order that all reports add up to, and the removals of the sale's earlier forms.
    private func replace(
        _ event: SaleEvent, after change: SaleLedger.Change, _ state: Sale.State, _ buyers: [Sale.Buyer]
    ) {
        router?.notePayers(among: buyers)
        let buyer = buyers[0]
        var recordIDs = [event.customer]
        // A guest's record names somebody else's browser, whose holder's address would pass for the guest's.
        if event.pending.event.caller?.kind != .guest { recordIDs += fields.customerIDs(event.rule.also, event.rule) }
        let linked = linkedIDs(of: buyer, among: buyers.dropFirst(), state, recordIDs)
        // If Bo pays for Ann's order, the further ids and the portrait data in his charge are not hers.
        let isFromBuyer = event.customer == buyer.id || linked.contains(event.customer)
        var update = rewriting(event.pending, as: change.sale, state, for: buyer.id)
        update.event.isPayer = buyer.report.role == .payments && buyer.isWeak
        // Only the leading source supplies portrait data, because the others know the order and its buyer less well.
        if !isFromBuyer || !state.lead.isContinued(by: event.report) { update.portraitRule = nil }
        if !isFromBuyer {
            update.event.also = []
            update.event.guests = []
        }
        // An unpaid order links no ids, unless it takes back a purchase, whose customer would otherwise be left over.
        let takesBackPurchase = change.before.contains(where: change.sale.takesBack)
        if takesBackPurchase && isFromBuyer { update.event.also = Array(recordIDs.dropFirst()) }
        if state.status != .pending || takesBackPurchase {
            update.event.also = (linked + update.event.also).filter { $0 != buyer.id }
            update.event.guests = []
        }
        let removals = change.before.compactMap { withdraw($0, replacedBy: change.sale, &update) }
        pendingEvents += [update] + removals
        if router != nil && !isFromBuyer && !event.pending.event.also.isEmpty {
            pendingEvents.append(onlyLinks(of: event.pending))
        }
    }

    /// Returns an event that counts nothing, but still links the ids of the record's own customer.
    private func onlyLinks(of pending: PendingEvent) -> PendingEvent {
        var links = pending
        links.event.isLinkOnly = true
        links.event.formerOwner = nil
        links.portraitRule = nil
        return links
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

    /// Returns the event as an order update that states the whole sale.
    private func rewriting(_ pending: PendingEvent, as sale: Sale, _ state: Sale.State, for buyer: [UInt8])
        -> PendingEvent
    {
        var update = pending
        update.customer = appendToBuffer(buyer)
        let start = json.count
        json.append(contentsOf: "{\"type\":\"order\",\"event_id\":")
        json.appendCopy(pending.eventID)
        json.append(contentsOf: ",\"customer_id\":")
        json.appendJSON(fields.bytes(update.customer))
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
        update.json = start..<json.count
        update.event.kind = .order
        update.event.time = state.occurredAt
        update.event.addsToOrder = false
        update.event.isUndated = false
        update.event.formerOwner = nil
        return update
    }

    /// Applies the second table at the top of this file. Returns the removal, unless `update` carries it or none is due.
    private func withdraw(_ old: Sale, replacedBy sale: Sale, _ update: inout PendingEvent) -> PendingEvent? {
        guard let state = old.state, state.status == .counts,
            let holder = old.buyers(mapping.identity, owner: storedOwner).first?.id, !holder.isNobody
        else { return nil }
        let isReplaced = old.orderID == sale.orderID
        if isReplaced && fields.bytes(update.customer).elementsEqual(holder) { return nil }
        let customer = appendToBuffer(holder)
        // If it were dated after its order, the removed purchase would look like a further order that was refunded.
        let time = sale.takesBack(old) ? update.event.occurredAt : state.occurredAt
        let removal = self.removal(
            of: appendToBuffer(old.orderID.utf8), from: customer, currency: state.currency,
            occurredAt: time,
            updatedAt: sale.updatedAt)
        // Only the router knows whether the two ids are one customer, who must then keep the order.
        if isReplaced && router != nil {
            update.event.formerOwner = (holder, removal)
            return nil
        }
        var event = Event(.order, index: update.event.index, isBackfill: update.event.isBackfill)
        event.time = time
        json.append(contentsOf: removal)
        return PendingEvent(
            event: event, customer: customer, json: json.count - removal.count..<json.count, item: update.item)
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

    /// Returns the customer whom the report's source has named, even if the order is unpaid.
    func storedOwner(of report: SaleReport) -> [UInt8]? {
        owner(of: report.id, in: report.shop) ?? owner(of: report.id, in: Self.pendingShop(of: report.shop))
    }

    func owner(of order: String, in shop: String) -> [UInt8]? {
        Array(order.utf8).withUnsafeBytes { owners.owner(of: $0, source: shop) }
    }

    func appendToBuffer(_ bytes: some Sequence<UInt8>) -> Range<Int> {
        let start = fields.buffer.count
        fields.buffer.append(contentsOf: Array(bytes))
        return start..<fields.buffer.count
    }

    func places(of currency: String) -> Int {
        FieldReader.Currency(code: currency).exponent(mapping.money) ?? mapping.money.exponent
    }
}
