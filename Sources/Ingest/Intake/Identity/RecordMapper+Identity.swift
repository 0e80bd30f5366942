// Maps requests to erase or merge customers. It also handles moved orders: with `identity`, an order moves when a newer
// update names a different customer. The order must then be removed from its former owner, the customer who had it
// before. The owner of an order that has never been paid is only provisional.
import Codec
import Model

extension RecordMapper {
    /// Maps an erase or merge request. Only the customer ids are required, so that a problem in another field cannot
    /// cause the request to be lost.
    func readRequest(_ rule: MappingRule, _ index: Int) throws(Rejection) -> SkipReason? {
        if rule.kind == .erase && !mapping.erases { throw Rejection(.erasureOff) }
        if rule.kind == .merge && mapping.identity == nil { return .skipRule }
        var named = try fields.identifier(rule, .customerID)
        if named == nil, let order = try orderID(rule) {
            named = try personToErase(of: order, rule)
            if named == nil { return .anonymousCustomer }
        }
        guard let customer = named else { throw fields.missing(rule, .customerID) }
        if customer.count > Limits.customerIDBytes { throw Rejection(.customerIDLength, field: Field.customerID.name) }
        var event = Event(rule.kind, index: index, isBackfill: isBackfill)
        // Cap the time at the record's timestamp. An erasure that is dated in the future would drop the person's new
        // orders too, and keep them from becoming a customer again.
        event.time = (try? fields.time(rule, .occurredAt)).map { min($0, view.record.timestamp) }
        event.also = fields.customerIDs(rule.also, rule)
        event.isWholePerson = fields.text(of: rule.person)?.text == "true"
        if rule.kind == .merge {
            guard let into = fields.customerIDs(rule.into, rule).first else {
                throw Rejection(
                    .missingField, field: "into", expected: "a customer id\(FieldReader.pathList(rule.into))")
            }
            event.into = into
        }
        let start = json.count
        json.append(text: "{\"type\":\"\(rule.kind.rawValue)\",\"customer_id\":")
        json.appendJSON(fields.bytes(customer))
        json.append(UInt8(ascii: "}"))
        pendingEvents.append(
            PendingEvent(event: event, customer: customer, json: start..<json.count, item: fields.item))
        return nil
    }

    /// Returns the customer of an order whose record no longer names one. Returns nil if they have been erased already,
    /// or were never known.
    private func personToErase(of order: Range<Int>, _ rule: MappingRule) throws(Rejection) -> Range<Int>? {
        let isDoubtful = rule.isForAnonymisedOrder && !wasIntactAfterSwitch
        if isDoubtful { spareOrder() }
        let known =
            owner(of: order, isProvisional: false) ?? owner(of: order, isProvisional: true) ?? importedOwner(rule)
        if known == nil && isBackfill {
            // The order was anonymised before rfmd first read it. Its later copies are skipped too.
            ignoreRefunds(of: order)
            return nil
        }
        if let known, fields.bytes(known).isPlaceholderCustomer { return nil }
        // Owners expire, and a clerk owns the orders that they entered for others. The request must not vanish then.
        guard let known, router?.isStaff(Array(fields.bytes(known))) != true else {
            throw Rejection(
                .missingField, field: Field.customerID.name,
                expected:
                    "the customer of an order that rfmd does not remember: if rfmd knows this person, run 'rfmd erase'")
        }
        if isDoubtful {
            throw Rejection(
                .missingField, field: Field.customerID.name,
                expected:
                    "a request to erase, but a retention period may have anonymised this order: if its customer has asked to be erased, run 'rfmd erase'"
            )
        }
        return known
    }

    /// Returns the customer that an order event belongs to, taking into account that orders can move. `former` is the
    /// previous owner if this event moves the order. Returns nil if `customer(_:_:)` must find the customer instead.
    func latestOwner(_ rule: MappingRule, _ order: Range<Int>?, _ status: String?) throws(Rejection) -> (
        customer: Range<Int>?, former: Range<Int>?
    )? {
        guard mapping.movesOrders, let order, rule.kind != .purchase else { return nil }
        guard let owner = owner(of: order, isProvisional: false), !fields.bytes(owner).isPlaceholderCustomer else {
            // The first reading gave this outdated update to an owner who has been erased since.
            if owner(of: order, isProvisional: false) != nil, let named = try? fields.identifier(rule, .customerID),
                router?.declinesMove(of: fields.bytes(order), to: fields.bytes(named), now: false) == true
            {
                return (nil, nil)
            }
            // If the order's cancellation was read first, an older update must go to the customer who received the
            // cancellation.
            guard rule.kind == .order, let cancelledAt = lastUpdateTime(of: order, isProvisional: true),
                try statedUpdateTime(rule) ?? .max < cancelledAt,
                let owner = owner(of: order, isProvisional: true), !fields.bytes(owner).isPlaceholderCustomer
            else { return nil }
            return (owner, nil)
        }
        let lastUpdatedAt = lastUpdateTime(of: order, isProvisional: false)
        if rule.kind == .refund { return lastUpdatedAt == nil ? nil : (owner, nil) }
        // An unpaid update does not move the order, and an older update must not move it back.
        guard status != "pending", let namedID = try fields.identifier(rule, .customerID),
            namedID.count <= Limits.customerIDBytes, !fields.bytes(namedID).hasSameBytes(as: fields.bytes(owner))
        else { return (owner, nil) }
        if try statedUpdateTime(rule) ?? .max >= lastUpdatedAt ?? .min { return (namedID, owner) }
        router?.declinesMove(of: fields.bytes(order), to: fields.bytes(namedID), now: true)
        return (owner, nil)
    }

    /// Makes an erased id's order anonymous. Returns true if the first reading took it from `former` before the erasure.
    func repeatsMove(
        of order: Range<Int>?, from former: Range<Int>?, to id: Range<Int>, _ erasure: ErasedList.Erasure,
        _ time: Int64?
    ) -> Bool {
        guard let order, let router else { return false }
        let isEarlier = router.mayPrecede(erasure)
        let moves =
            former != nil && !router.declinesMove(of: fields.bytes(order), to: fields.bytes(id), now: !isEarlier)
        if moves || !mayHaveCounted(order)
            || isEarlier && mapping.movesOrders && owner(of: order, isProvisional: false) == nil
        {
            newOwners.append(
                NewOwner(order: order, customer: anonymousOwner(), isProvisional: false, updatedAt: moves ? time : nil))
        }
        return moves
    }

    /// Returns the time at which the record says that its order had this state. A pulled order still had it when it was
    /// read, so an edit that did not move `updated_at` replaces the earlier state too.
    func statedUpdateTime(_ rule: MappingRule) throws(Rejection) -> Int64? {
        let modifiedAt = try fields.time(rule, .updatedAt)
        return view.record.readAt.map { max($0, modifiedAt ?? $0) } ?? modifiedAt
    }

    /// Returns the `updated_at` to write for an event. `stated` is the value in the record.
    ///
    /// If orders can move, an undated update is given a time here, later than all previous updates of the order.
    /// Otherwise each shard would date the update by its own clock, and a merge could not tell which of two updates is
    /// newer.
    func updateTime(_ rule: MappingRule, _ order: Range<Int>?, _ status: String?, stated: Int64?, occurredAt: Int64)
        throws(Rejection) -> Int64?
    {
        guard mapping.movesOrders, rule.kind == .order, status != "pending", let order else { return stated }
        if let stated {
            // Reject the update now. Otherwise the order would change its owner here, and the shards would then reject
            // the update.
            if stated > view.record.latestUpdateTime { throw .updatedInFuture }
            return stated
        }
        guard let time = view.record.defaultUpdateTime else { return nil }
        let earlier = lastUpdateTime(of: order)
        return min(max(time, occurredAt, earlier.map { $0 + 1 } ?? .min), Limits.latestTime)
    }

    /// Returns the JSON of the event that removes a moved order from its former owner. The event keeps the order's
    /// currency, because converting the order's refunds to the base currency and back would introduce rounding errors.
    func removal(
        of order: Range<Int>, from customer: Range<Int>, currency: String?, occurredAt: Int64, updatedAt: Int64?
    ) -> [UInt8] {
        let json = ByteBuffer()
        json.append(contentsOf: "{\"type\":\"order\",\"event_id\":")
        json.appendJSON(fields.bytes(order))
        json.append(contentsOf: ",\"customer_id\":")
        json.appendJSON(fields.bytes(customer))
        json.append(contentsOf: ",\"order_id\":")
        json.appendJSON(fields.bytes(order))
        json.append(contentsOf: ",\"amount\":\"0\",\"status\":\"gone\",\"occurred_at\":")
        json.appendTimestamp(occurredAt)
        if let updatedAt {
            json.append(contentsOf: ",\"updated_at\":")
            json.appendTimestamp(updatedAt)
        }
        if let currency {
            json.append(contentsOf: ",\"currency\":")
            json.appendJSON(currency)
        }
        json.append(UInt8(ascii: "}"))
        return json.array
    }

    /// Writes the first email address among the event's ids, because a shard sees only the id that survives.
    func appendNamedAddress(of pending: PendingEvent, to json: ByteBuffer) {
        guard mapping.identity != nil else { return }
        let ids = [Array(fields.bytes(pending.customer))] + pending.event.also
        guard let address = ids.lazy.compactMap(\.plainAddress).first else { return }
        json.append(text: ",\"\(PortraitUpdate.namedAddressKey)\":")
        address.withUnsafeBytes(json.appendJSON)
    }

    /// Returns true if a record that is about to be rejected names an erased customer. Such a record must be skipped,
    /// because its dead letter would store the id again.
    func namesErasedCustomer(_ rule: MappingRule) -> Bool {
        guard let erased = router?.erased, !erased.isEmpty, let customer = try? fields.identifier(rule, .customerID),
            let erasure = erased[fields.bytes(customer)]
        else { return false }
        return erasure.covers((try? fields.time(rule, .occurredAt)) ?? .max)
    }

    /// Returns true if the record that was just read names an erased id or address in an order from before that erasure,
    /// even if it was rejected or skipped. Somebody who was erased by address would otherwise return under their account.
    package func hasOrderFromBeforeErasure() -> Bool {
        guard let erased = router?.erased, let root = view.root else { return false }
        return items(of: root).contains { item in
            fields.item = item
            // A rule that rejects has no paths for the date and the address.
            let rule = matchingRule.flatMap { $0.rejection == nil ? $0 : rules.last(where: \.concernsOrder) }
            guard let rule, rule.kind != .erase else { return false }
            var ids = mapping.identity == nil ? [] : fields.customerIDs(rule.also, rule)
            if let customer = try? fields.identifier(rule, .customerID) { ids.append(Array(fields.bytes(customer))) }
            let time = (try? fields.time(rule, .occurredAt)) ?? .min
            return ids.compactMap { erased[$0] }.contains { time <= $0.cutoff }
        }
    }
}

extension RecordMapper.Event {
    /// The ids to merge into the event's customer. `also` lists ids from the strongest (such as an account) to the
    /// weakest (such as a cookie). If it contains the customer's own id, only the ids after that one are merged. No
    /// id is weaker than an anonymous one.
    var weakerIDs: ArraySlice<[UInt8]> {
        isAnonymous ? [] : also[(also.firstIndex { $0.elementsEqual(customer) }.map { $0 + 1 } ?? 0)...]
    }

    func replacingJSON(_ json: UnsafeRawBufferPointer) -> Self {
        var event = self
        (event.json, event.call) = (json, nil)
        return event
    }

    /// Appends the event's JSON with another customer id, which is not anonymous unless `staysAnonymous` is set.
    package func appendJSON(for customer: [UInt8], to buffer: ByteBuffer) {
        // Quotes inside strings are escaped, so the first match is the JSON key and not part of a value.
        let key = ",\"customer_id\":".utf8
        guard let start = json.indices.first(where: { json[$0...].starts(with: key) }).map({ $0 + key.count }) else {
            preconditionFailure("an event has no customer")
        }
        var end = start + 1
        while json[end] != UInt8(ascii: "\"") { end += json[end] == UInt8(ascii: "\\") ? 2 : 1 }
        if !staysAnonymous && json[(end + 1)...].starts(with: AnonymousRule.member.utf8) {
            end += AnonymousRule.member.utf8.count
        }
        buffer.append(contentsOf: UnsafeRawBufferPointer(rebasing: json[..<start]))
        customer.withUnsafeBytes(buffer.appendJSON)
        let ending = call == nil ? 0 : AnonymousCall.own.ending.utf8.count
        buffer.append(contentsOf: UnsafeRawBufferPointer(rebasing: json[(end + 1)...].dropLast(ending)))
        if let call { buffer.append(text: (call == .own ? .alias : call).ending) }
    }
}
