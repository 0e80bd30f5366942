// Passes on a native record that neither the mapping nor the router would change (docs/development/decisions/0055).
import Codec
import Model

extension RecordMapper {
    /// An event that is ready for its shard. Its buffers are valid until the next record is read.
    package struct PassedEvent {
        package var kind: SourceMapping.Kind
        package var customer: UnsafeRawBufferPointer
        package var json: UnsafeRawBufferPointer
        package var time: Int64
    }

    /// Has the effect of `read` followed by the router's `route`, for a record without headers. Returns nil, and stores
    /// nothing, if the record needs those two. The limits are those of `SourceRecord`.
    package func passThrough(_ value: UnsafeRawBufferPointer, latestEventTime: Int64, latestUpdateTime: Int64)
        -> PassedEvent?
    {
        guard let direct, let members = direct.members, members.locate(in: value), direct.readEvent(value) else {
            return nil
        }
        let (kind, customer, time) = (direct.event.kind, direct.event.customer, direct.event.occurredAt)
        guard time <= latestEventTime, !fields.isIgnored(customer),
            kind == .click || mapping.sales?.hasOtherSources != true,
            kind == .click || !mapping.isTracker || mapping.identity == nil,  // It may be a guest's.
            router?.onlyForwards(customer, mayBeOrder: kind != .click) == true,
            kind == .click || kind.concernsOrder && (try? keepOwner(direct, latestUpdateTime: latestUpdateTime)) == true
        else { return nil }
        return PassedEvent(
            kind: direct.rule?.kind ?? .skip, customer: customer, json: members.event(kind, in: value), time: time)
    }

    /// Stores the order's owner. Returns false instead if the order is another customer's or its update needs a time.
    @inline(never)
    private func keepOwner(_ direct: DirectReader, latestUpdateTime: Int64) throws(Rejection) -> Bool {
        fields.buffer.removeAll()
        fields.direct = direct
        newOwners.removeAll(keepingCapacity: true)
        guard let rule = direct.rule, let customer = try fields.identifier(rule, .customerID) else { return false }
        guard let order = try fields.identifier(rule, .orderID) else { return true }
        let status = rule.kind == .order ? direct.status : nil
        let updatedAt = rule.kind == .order ? direct.time(.updatedAt) : nil
        if rule.kind == .order && updatedAt.map({ $0 <= latestUpdateTime }) != true { return false }
        if let latest = try latestOwner(rule, order, status),
            latest.former != nil || latest.customer.map(fields.bytes)?.hasSameBytes(as: fields.bytes(customer)) != true
        {
            return false
        }
        addOwner(customer, of: order, rule, status, updatedAt: updatedAt)
        storeNewOwners()
        return true
    }
}
