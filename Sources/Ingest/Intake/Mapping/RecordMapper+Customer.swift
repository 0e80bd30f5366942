// Who an event belongs to: whom the record names, or whoever placed the order that it names.
import Codec
import Model

extension RecordMapper {
    /// What a rejection expects where a record is whole, and its order is not known.
    package static let unknownOrder = "the customer of the order"

    /// What is remembered as the customer of an order that has none: no customer can be called so.
    func nobody() -> Range<Int> {
        let start = fields.texts.count
        fields.texts.append(UInt8(ascii: "-"))
        return start..<fields.texts.count
    }

    /// Who ordered it first, as far as that is remembered.
    private func firstOwner(of order: Range<Int>) -> Range<Int>? {
        let known = ordered.last { fields.bytes($0.order).isSame(as: fields.bytes(order)) }
        if let known { return known.customer }
        guard let owner = owners.owner(of: fields.bytes(order), source: mapping.shop) else { return nil }
        let start = fields.texts.count
        fields.texts.append(contentsOf: owner)
        return start..<fields.texts.count
    }

    /// Whether an earlier record of the order named somebody else than this one.
    func isNamed(by order: Range<Int>, _ rule: Rule, _ customer: Range<Int>) throws(Rejection) -> Bool {
        guard asksForOwners, firstOwner(of: order) != nil else { return false }
        guard let own = try fields.identifier(rule, .customerID) else { return true }
        return !fields.bytes(own).isSame(as: fields.bytes(customer))
    }

    /// Whoever ordered it first, if that is remembered: a guest who registers would have ordered twice otherwise.
    /// nil if nobody is named, and that is to be so.
    func customer(_ rule: Rule, _ order: Range<Int>?) throws(Rejection) -> Range<Int>? {
        let owner = asksForOwners ? order.flatMap(firstOwner) : nil
        if let owner, !fields.bytes(owner).isNobody { return owner }
        guard let customer = try fields.identifier(rule, .customerID) else {
            if owner != nil { return nil }
            let sources = rule.sources(.customerID)
            let isOfOwner =
                sources.contains(where: \.isOwner) && (rule.isLater || !sources.contains(where: \.namesSomebody))
            if order == nil && isOfOwner { throw fields.missing(rule, .orderID) }
            if let order, isOfOwner {
                let name = String(decoding: fields.bytes(order).prefix(64), as: UTF8.self)
                throw Rejection(
                    .missingField, field: Field.customerID.name,
                    expected:
                        "\(RecordMapper.unknownOrder) '\(name)', of which no record was read in the inputs of the shop '\(mapping.shop)'"
                )
            }
            if sources.contains(where: { if case .nobody = $0 { true } else { false } }) { return nil }
            throw fields.missing(rule, .customerID)
        }
        guard customer.count <= Limits.customerIDBytes else {
            throw Rejection(.customerIDLength, field: Field.customerID.name)
        }
        return customer
    }
}
