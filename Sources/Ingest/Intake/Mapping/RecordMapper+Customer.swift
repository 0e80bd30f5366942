// Determines an event's customer, either from the record itself or from the order that it refers to.
import Codec
import Model

extension RecordMapper {
    /// The prefix of `Rejection.expected` when a record is valid but its order is unknown.
    package static let unknownOrderPrefix = "the customer of the order"

    /// Appends the placeholder that is stored as the owner of an anonymous order. It is not a valid customer id.
    func anonymousOwner() -> Range<Int> {
        let start = fields.buffer.count
        fields.buffer.append(UInt8(ascii: "-"))
        return start..<fields.buffer.count
    }

    /// Returns the first customer that was recorded for an order, if that is still known.
    private func firstOwner(of order: Range<Int>) -> Range<Int>? {
        let known = pendingOwners.last { fields.bytes($0.order).hasSameBytes(as: fields.bytes(order)) }
        if let known { return known.customer }
        guard let owner = owners.owner(of: fields.bytes(order), source: mapping.shop) else { return nil }
        let start = fields.buffer.count
        fields.buffer.append(contentsOf: owner)
        return start..<fields.buffer.count
    }

    /// Returns false if it is certain that no earlier record of the order was passed on.
    func mayHaveCounted(_ order: Range<Int>?) -> Bool {
        !tracksOwners || order.flatMap(firstOwner).map { !fields.bytes($0).isPlaceholderID } == true
    }

    /// Records a skipped order as anonymous, so that its refunds are skipped too instead of being rejected.
    func ignoreRefunds(of order: Range<Int>?) {
        if let order, !mayHaveCounted(order) { pendingOwners.append((order, anonymousOwner())) }
    }

    /// Returns true if an earlier record of the order named a different customer from the current record.
    func isCustomerOverridden(by order: Range<Int>, _ rule: MappingRule, _ customer: Range<Int>) throws(Rejection)
        -> Bool
    {
        guard tracksOwners, firstOwner(of: order) != nil else { return false }
        guard let recordCustomer = try fields.identifier(rule, .customerID) else { return true }
        return !fields.bytes(recordCustomer).hasSameBytes(as: fields.bytes(customer))
    }

    /// Returns the event's customer. The order's first known owner takes precedence, or a guest who registers later
    /// would appear to have ordered twice. Returns nil if the event is anonymous and the mapping allows that.
    func customer(_ rule: MappingRule, _ order: Range<Int>?) throws(Rejection) -> Range<Int>? {
        let owner = tracksOwners ? order.flatMap(firstOwner) : nil
        if let owner, !fields.bytes(owner).isPlaceholderID { return owner }
        guard let customer = try fields.identifier(rule, .customerID) else {
            if owner != nil { return nil }
            let sources = rule.sources(.customerID)
            let needsOrderLookup =
                sources.contains(where: \.isCustomerOfOrder)
                && (rule.modifiesOrder || !sources.contains(where: \.readsCustomerID))
            if order == nil && needsOrderLookup { throw fields.missing(rule, .orderID) }
            if let order, needsOrderLookup {
                let name = String(decoding: fields.bytes(order).prefix(64), as: UTF8.self)
                throw Rejection(
                    .missingField, field: Field.customerID.name,
                    expected:
                        "\(RecordMapper.unknownOrderPrefix) '\(name)', but that order has not been seen in the inputs of the shop '\(mapping.shop)'"
                )
            }
            if sources.contains(where: { if case .anonymous = $0 { true } else { false } }) { return nil }
            throw fields.missing(rule, .customerID)
        }
        guard customer.count <= Limits.customerIDBytes else {
            throw Rejection(.customerIDLength, field: Field.customerID.name)
        }
        return customer
    }
}
