// Reads what a record says about its sale: the id under which the order counts, its customer, and the report that
// `RecordMapper+Sales` enters in the ledger.
import Codec
import Model

extension RecordMapper {
    private static let maxNamesPerRecord = 8
    private static let failureStatuses = ["*fail*", "*declined*", "*失败*"].map { TextPattern($0) }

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
        let known = others.first { !$0.isImported && $0.ownID == report.ownID }
        let mayBeImported = report.hasOwnNumber && time != nil && !others.isEmpty
        return range(of: known?.id ?? (mayBeImported ? id(of: report, among: others, rule) : report.id))
    }

    private func id(of order: SaleReport, among others: [SaleReport], _ rule: MappingRule) -> String {
        var order = order
        if let amounts = try? fields.amounts(rule), let amount = amounts.amount {
            order.amount = units(amount, in: amounts.currency.code ?? mapping.money.currency) ?? 0
        }
        let isBuyer = buyerTest(rule)
        let twin = order.twin(among: others.filter(\.isImported)) { isBuyer(storedOwner(of: $0)) }
        return twin?.id ?? order.freeID(among: others)
    }

    /// Returns the event's customer, or the placeholder for an anonymous payment. Such a payment is reported all the
    /// same, because its order may follow, and must then have the payment's refunds.
    func customerOfSale(_ rule: MappingRule, _ order: Range<Int>?) throws(Rejection) -> Range<Int>? {
        do throws(Rejection) {
            if let customer = try customer(rule, order) ?? knownBuyer(rule, order) { return customer }
        } catch {
            guard error.reason == .missingField, let buyer = knownBuyer(rule, order) else { throw error }
            return buyer
        }
        let mayGetBuyer = order != nil && mapping.sales.map { $0.role == .payments && $0.hasOtherSources } == true
        return mayGetBuyer && owners.sales != nil ? anonymousOwner() : nil
    }

    /// A payment belongs to the buyer of the order that refers to it, and a refund to the buyer of the imported order.
    private func knownBuyer(_ rule: MappingRule, _ order: Range<Int>?) -> Range<Int>? {
        guard let policy = mapping.sales, let order, let ledger = owners.sales, !ledger.isEmpty else { return nil }
        let (id, own) = (text(order), ownID(order, policy))
        let reports = ledger.sales(named: own).flatMap(\.reports).filter {
            policy.role == .payments
                ? $0.allReferences.contains(own) : rule.modifiesOrder && $0.isImported && $0.id == id
        }
        return reports.compactMap(storedOwner).first.flatMap { $0.isNobody ? nil : range(of: $0) }
    }

    /// Marks an event whose customer id a payment provider has made up. `also` must be set.
    func markPayer(in event: inout Event, _ customer: Range<Int>) {
        guard mapping.sales?.hasPayerIDs == true, mapping.identity?.joinsPayers == true,
            Array(fields.bytes(customer)).plainAddress == nil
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
        (report.numbers, report.references) = (names(rule.orderNumbers, rule), names(rule.references, rule))
        guard policy.hasOtherSources || report.hasOwnNumber || ledger.mayKnow(report) else { return nil }
        report.overlap = policy.overlap
        report.status = rule.kind == .refund ? .unknown : status.flatMap(SaleReport.Status.init) ?? .counts
        if rule.kind == .order {
            report.updatedAt = updatedAt ?? max(occurredAt, view.record.defaultUpdateTime ?? view.record.timestamp)
        }
        addMoney(amounts, to: &report, rule, eventID: eventID)
        report.hasFailed = report.status == .gone && policy.role == .shop && statesFailure(rule)
        describeBuyer(Array(fields.bytes(customer)), in: &report, rule, policy)
        return report
    }

    /// Returns true if the source's own word for the order's status is that of a failed payment.
    private func statesFailure(_ rule: MappingRule) -> Bool {
        guard let path = (try? fields.statusAndPath(rule))?.path, let status = fields.scalar(path) else { return false }
        return Self.failureStatuses.contains { $0.matches(status.bytes) }
    }

    private func addMoney(
        _ amounts: FieldReader.Amounts, to report: inout SaleReport, _ rule: MappingRule, eventID: Range<Int>
    ) {
        // A refund without a currency is in that of its order.
        let isMinor = amounts.currency.code == RecordDecoder.minorUnitsOfOrder
        let stated = isMinor ? nil : amounts.currency.code
        let implied = stated == nil && rule.kind == .refund ? owners.sales?.sales(named: report.ownID).first : nil
        let currency = stated ?? implied?.reports[0].currency ?? mapping.money.currency
        let amount = amounts.amount.map { (isMinor ? Int64(text($0)) : units($0, in: currency)) ?? 0 }
        (report.currency, report.amount) = (currency, rule.kind == .refund ? 0 : amount ?? 0)
        report.returned = amounts.returned.flatMap { units($0, in: currency) }
        guard rule.modifiesOrder else { return }
        let key = Digest(of: UnsafeRawBufferPointer(rebasing: json.bytes[eventID]), seed: rule.addsToOrder ? 1 : 0)
        report.changes = [.init(key: key.low, time: report.occurredAt, refund: rule.kind == .refund ? amount : 0)]
    }

    private func describeBuyer(_ id: [UInt8], in report: inout SaleReport, _ rule: MappingRule, _ policy: SalePolicy) {
        if policy.role == .shop { return }
        let also = fields.customerIDs(rule.also, rule)
        let isNamed = (try? fields.identifier(rule, .customerID)).map { fields.bytes($0).elementsEqual(id) } == true
        report.isAnonymous = id.isNobody
        report.hasRepeatBuyer = !id.isNobody && (also + [id]).contains(where: owners.hasOrdered)
        report.hasWeakBuyer =
            policy.role == .tracker ? also.contains(id) : policy.hasPayerIDs && isNamed && id.plainAddress == nil
    }

    /// Reads an order's numbers or references. In a refund, the same paths hold the refund's own, so it gives none.
    private func names(_ sources: [SourceMapping.Source], _ rule: MappingRule) -> [String] {
        if rule.modifiesOrder { return [] }
        let found = fields.customerIDs(sources, rule).prefix(Self.maxNamesPerRecord)
        return found.map { SaleReport.plain(String(decoding: $0, as: UTF8.self)) }.reduce(into: []) { names, name in
            if !name.isEmpty && !names.contains(name) { names.append(name) }
        }
    }

    private func ownID(_ order: Range<Int>, _ policy: SalePolicy) -> String {
        let (id, prefix) = (fields.bytes(order), policy.prefix.utf8)
        return SaleReport.plain(
            String(decoding: id.dropFirst(id.starts(with: prefix) ? prefix.count : 0), as: UTF8.self))
    }

    private func text(_ range: Range<Int>) -> String { String(decoding: fields.bytes(range), as: UTF8.self) }

    private func units(_ amount: Range<Int>, in currency: String) -> Int64? {
        try? Decimal(fields.bytes(amount)).minorUnits(exponent: places(of: currency))
    }
}
