// Maps one source record to native events (rfmd's own JSON format), or reports why it was rejected or skipped. An
// order's "owner" is the customer who placed it. "Portrait data" means a customer's attributes, an order's dimensions
// (such as product categories) and a click's action.
import Codec
import Model

/// Maps the records of one source to native events. Not thread-safe.
package final class RecordMapper {
    /// The events of the most recently read record.
    package internal(set) var events: [Event] = []
    /// The refusals of consent that `events` does not carry. The caller must pass them on, whatever the outcome.
    package internal(set) var refusals: [Event] = []
    /// What the most recently read record held, whatever became of it. It is empty if no rule has matched.
    private(set) var contents: [Content] = []
    let refusalBytes = ByteBuffer()
    let hasConsents: Bool
    let direct: DirectReader?

    /// An event of the record that is being read. It holds ranges instead of pointers, because the buffers may still be
    /// reallocated.
    struct PendingEvent {
        var event: Event
        var customer: Range<Int>
        var json: Range<Int>
        var item: TypedNode
        /// The rule used to read the event's portrait data. It is nil if no such data is read: for feedback, for erase
        /// and merge requests, for unpaid orders, and if `identity` is configured and the order's owner overrides the
        /// customer in the record.
        var portraitRule: MappingRule?
        /// The event's rule, and its id as a range in `json`. They are needed only if the event has a `sale`.
        var rule: MappingRule?
        var eventID = 0..<0
    }

    let mapping: SourceMapping
    let rules: [MappingRule]
    let usedPaths: UsedPaths
    let owners: any OrderOwners
    private let valueDecoder: WireFormatDecoder
    /// Nil if the mapping does not use the record key.
    private let keyDecoder: WireFormatDecoder?
    let view: RecordView
    let fields: FieldReader
    /// The portrait writer, or nil if the configuration declares no portrait data.
    let portraits: PortraitWriter?
    /// True if the customer of each order is stored, so that it can be looked up by order id.
    let tracksOwners: Bool
    /// The shop name under which `owners` stores provisional owners. An owner is provisional until the order is paid
    /// and counts as a sale.
    let pendingShop: String
    /// Whether `read` keeps the details that `explanations` needs. It must be set before the call to `read`.
    package var recordsExplanations = false
    /// The indexes of the events in which the order's owner overrode the customer in the record.
    var overriddenCustomers: Set<Int> = []
    /// The router, which knows the erased customers. Their records are skipped, so that their ids never end up in
    /// `owners` or in a dead letter.
    package var router: CustomerRouter?
    /// True once this input's pulled history and the poll after it have been mapped.
    package var hasPulledHistory = false
    let json = ByteBuffer(capacity: 1_024)
    /// The events in `json`, with their portrait data added.
    private let jsonWithPortraits = ByteBuffer()
    /// The current record's events, as ranges in `json`. Their customer ids are ranges in `fields.buffer`.
    var pendingEvents: [PendingEvent] = []
    /// Nil unless the record is a batch.
    var earlierCalls: EarlierCalls?
    /// The current record's orders and their customers, as ranges in `fields.buffer`. They are stored in `owners` only
    /// if the record is accepted.
    var newOwners: [NewOwner] = []

    package init(_ mapping: SourceMapping, owners: any OrderOwners, schemas: (any SchemaSource)? = nil) {
        self.mapping = mapping
        self.owners = owners
        valueDecoder = WireFormatDecoder(.value, of: mapping, schemas)
        let links = mapping.identity != nil
        rules = mapping.events.filter {
            !$0.isOptional || !mapping.schema.attributes.isEmpty || links && !$0.also.isEmpty
        }
        .map { MappingRule($0, schema: mapping.schema, links: links) }
        usedPaths = UsedPaths(mapping, rules)
        keyDecoder = usedPaths.readsKey ? WireFormatDecoder(.key, of: mapping, schemas) : nil
        view = RecordView(matchesNamesLoosely: mapping.namesAreLoose)
        fields = FieldReader(mapping, view)
        portraits = mapping.schema.isEmpty ? nil : PortraitWriter(fields, mapping)
        hasConsents = !mapping.schema.fields(of: .consent).isEmpty
        direct = DirectReader(mapping)
        tracksOwners = mapping.tracksOwners
        pendingShop = Self.pendingShop(of: mapping.shop)
        if mapping.sales?.needsAmountIndex == true { owners.sales?.indexesAmounts = true }
    }

    /// The status of the most recently read record, if the mapping has had to guess what it means.
    package var guessedStatus: String? { fields.guessedStatus }

    package func read(_ record: SourceRecord) -> Outcome {
        (refusals, fields.guessedStatus) = ([], nil)
        contents.removeAll(keepingCapacity: true)
        if record.isLimitedToClicks { contents.append((.click, false, nil)) }
        let outcome = readEvents(record)
        if hasConsents && !record.isLimitedToClicks { findRefusals() }
        return outcome
    }

    private func readEvents(_ record: SourceRecord) -> Outcome {
        events.removeAll(keepingCapacity: true)
        pendingEvents.removeAll(keepingCapacity: true)
        newOwners.removeAll(keepingCapacity: true)
        if recordsExplanations { overriddenCustomers.removeAll() }
        fields.buffer.removeAll()
        json.removeAll()
        view.close()
        guard let bytes = record.value ?? RecordMapper.emptyCloudEventData(record) else { return .skipped(.tombstone) }
        var record = record
        let value: WireFormatDecoder.Decoded
        do throws(WireFormatDecoder.Failure) {
            value = try valueDecoder.read(bytes, record.headers)
            if let keyDecoder, let key = record.key { record.key = try decode(key, record.headers, with: keyDecoder) }
        } catch {
            switch error {
            case .rejected(let rejection): return .rejected(rejection)
            case .waiting(let reason): return .waiting(reason)
            }
        }
        do throws(Rejection) {
            guard view.open(record, value.text, encoding: value.encoding), let root = view.root else {
                throw Rejection(.notJSON)
            }
            direct?.read(record, isPlain: value.encoding == .plain)
            fields.direct = direct?.rule == nil ? nil : direct
            var reason: SkipReason?
            let items = items(of: root)
            earlierCalls = items.count > 1 ? EarlierCalls() : nil
            for (position, item) in items.enumerated() {
                fields.item = item
                do throws(Rejection) {
                    let skipped = try readEvent(position, of: items.count)
                    reason = reason ?? skipped
                    if skipped == nil, let event = pendingEvents.last?.event {
                        contents[contents.count - 1] = (event.kind, event.isBackfill, event.time)
                    }
                } catch {
                    if items.count == 1 { throw error }
                    let position = "event \(position + 1) of the record"
                    throw Rejection(
                        error.reason, field: error.field.map { "\(position): \($0)" } ?? position,
                        expected: error.expected, cause: error.cause)
                }
            }
            if view.exceededDocumentLimit {
                throw Rejection(
                    .notJSON,
                    expected:
                        "at most \(Limits.documentsPerRecord) strings to parse as embedded documents along the mapping's paths"
                )
            }
            // The caller rejects a record that is dated too far in the future, and then does not remove the order from
            // its former owner. Such a record must therefore not change the stored owner.
            let isTooFarInFuture = pendingEvents.contains { $0.event.occurredAt > record.latestEventTime }
            if !isTooFarInFuture { reason = combineSales() ?? reason }
            if !(mapping.movesOrders && isTooFarInFuture) { storeNewOwners() }
            if pendingEvents.isEmpty {
                if let rejection = directRejection(of: items, skippedFor: reason ?? .noMatchingRule) { throw rejection }
                return .skipped(reason ?? .noMatchingRule)
            }
        } catch {
            return .rejected(error)
        }
        if let portraits { addPortraits(portraits) }
        fillEvents(from: portraits == nil ? json : jsonWithPortraits)
        return .events
    }

    /// The customer ids move to `output` too, because any further reading of the record may reallocate `fields.buffer`.
    private func fillEvents(from output: ByteBuffer) {
        var start = output.count
        for pending in pendingEvents { output.append(contentsOf: fields.bytes(pending.customer)) }
        for pending in pendingEvents {
            var event = pending.event
            event.customer = UnsafeRawBufferPointer(rebasing: output.bytes[start..<start + pending.customer.count])
            event.json = UnsafeRawBufferPointer(rebasing: output.bytes[pending.json])
            events.append(event)
            start += pending.customer.count
        }
    }

    /// Adds the portrait data once the record is accepted, so that reading that data cannot use up the record's limit
    /// on embedded documents.
    private func addPortraits(_ writer: PortraitWriter) {
        jsonWithPortraits.removeAll()
        for (index, event) in pendingEvents.enumerated() {
            let start = jsonWithPortraits.count
            jsonWithPortraits.append(contentsOf: UnsafeRawBufferPointer(rebasing: json.bytes[event.json.dropLast()]))
            fields.item = event.item
            writer.paths = recordsExplanations ? PortraitPaths() : nil
            let email = event.event.caller?.contact(of: fields.bytes(event.customer))
            let (hasContact, hasConsent) = writer.write(event.portraitRule, email: email, to: jsonWithPortraits)
            if email != nil && hasContact { pendingEvents[index].event.call = .own }
            if let rule = event.portraitRule {
                if hasConsent { appendNamedAddress(of: event, to: jsonWithPortraits) }
                if hasContact || hasConsent || event.event.also.contains(where: { $0.plainAddress != nil }),
                    event.event.caller?.kind == .guest || isAnonymous(event.customer, by: rule.anonymousCall, rule)
                {
                    pendingEvents[index].event.call = .own
                }
            }
            jsonWithPortraits.append(text: pendingEvents[index].event.call?.ending ?? "}")
            pendingEvents[index].json = start..<jsonWithPortraits.count
            pendingEvents[index].event.portraitPaths = writer.paths
        }
    }

    // MARK: Records

    /// Decodes a record's key. Returns nil if the key cannot be decoded and the mapping can do without it.
    private func decode(
        _ key: UnsafeRawBufferPointer, _ headers: [SourceRecord.Header], with decoder: WireFormatDecoder
    )
        throws(WireFormatDecoder.Failure) -> UnsafeRawBufferPointer?
    {
        do throws(WireFormatDecoder.Failure) { return try decoder.read(key, headers).text } catch {
            if case .rejected = error, !usedPaths.requiresKey { return nil }
            throw error
        }
    }

    /// Returns an empty object for a binary-mode CloudEvent without data, whose attributes are all in headers. Returns
    /// nil for any other record.
    private static func emptyCloudEventData(_ record: SourceRecord) -> UnsafeRawBufferPointer? {
        let object: StaticString = "{}"
        return record.headers.contains { $0.name.elementsEqual("ce_type".utf8) }
            ? UnsafeRawBufferPointer(start: object.utf8Start, count: object.utf8CodeUnitCount) : nil
    }

    /// Returns the record's items, which are the parts that each hold one event. They come from the first path in
    /// `eventPaths` that matches anything.
    func items(of root: TypedNode) -> [TypedNode] {
        if mapping.eventPaths.isEmpty { return [root] }
        for path in mapping.eventPaths where fields.direct == nil || path.isSingleValued {
            let items = view.all(path, in: root)
            if !items.isEmpty { return items }
        }
        return []
    }

    var isBackfill: Bool {
        hasHeader("rfm-backfill") || fields.direct?.event.isBackfill ?? matches(anyOf: mapping.backfillConditions)
    }

    func hasHeader(_ name: String) -> Bool {
        view.record.headers.contains { $0.name.elementsEqual(name.utf8) }
    }

    func matches(anyOf alternatives: [[SourceMapping.Condition]]) -> Bool {
        alternatives.contains { $0.allSatisfy(fields.isMet) }
    }

    /// The path that marks the current item as deleted, or nil if there is none.
    var deletionMark: RecordPath? {
        fields.direct == nil ? mapping.deletionMarks.first { fields.isFlagSet(at: $0) } : nil
    }

    // MARK: Events

    /// Maps the current item. Returns the reason if it was skipped, or nil if it produced an event.
    private func readEvent(_ index: Int, of count: Int) throws(Rejection) -> SkipReason? {
        spareKeptAnonymisedOrder()
        guard let rule = matchingRule else { return .noMatchingRule }
        contents.append(
            (view.record.isLimitedToClicks ? .click : rule.rejection == nil ? rule.kind : .order, false, nil))
        if rule.kind == .skip && rule.rejection == nil { return .skipRule }
        if rule.kind != .click && view.record.isLimitedToClicks { return .notAClick }
        if matches(anyOf: mapping.testConditions) { return .test }
        if rule.kind == .erase || rule.kind == .merge { return try readRequest(rule, index) }
        do throws(Rejection) { return try readEvent(rule, index, of: count) } catch {
            if namesErasedCustomer(rule) { return .erased }
            throw error
        }
    }

    private func readEvent(_ matched: MappingRule, _ index: Int, of count: Int) throws(Rejection) -> SkipReason? {
        if let rejection = matched.rejection { throw rejection }
        var rule = matched
        let isDeleted = deletionMark != nil
        if isDeleted {
            guard let deletionRule = rule.deletionRule, try !wasNeverPaid(rule) else { return .deleted }
            rule = deletionRule
        }
        if rule.kind == .feedback { return try writeFeedback(rule, index, of: count) }
        let status = rule.kind == .order ? try fields.status(rule) : nil
        do throws(Rejection) {
            if mapping.hasQueryRows, let status { return try writeRow(rule, status, index, of: count) }
            if status == "pending", try isUnpaidAgain(rule) {
                return try writeRemoval(rule, "pending", index, of: count)
            }
            return try write(rule, status, index, of: count)
        } catch {
            if rule.isOptional { return .unusableProfile }
            if status == "pending", case .skipped? = direct?.result { return .pending }
            // An unpaid basket and a deleted row may lack any field.
            guard error.reason == .missingField, isDeleted || status == "pending" else { throw error }
            return isDeleted ? .deleted : .pending
        }
    }

    /// Returns true for an unpaid order that no earlier record has counted. The status must be checked too, because an
    /// imported order may count even though the mapper has seen no record for it.
    private func wasNeverPaid(_ rule: MappingRule) throws(Rejection) -> Bool {
        guard rule.kind == .order, (try? fields.status(rule)) == "pending" else { return false }
        let order = try orderID(rule)
        return !mayHaveCounted(order)
    }

    func write(_ rule: MappingRule, _ status: String?, _ index: Int, of count: Int) throws(Rejection) -> SkipReason? {
        let order = rule.concernsOrder ? try orderID(rule) : nil
        if order == nil && (rule.kind == .refund || rule.kind == .order) { throw fields.missing(rule, .orderID) }
        if let order { _ = try lengthChecked(order, .orderID) }
        // A deletion has only an id, which an import from elsewhere may have used for another sale.
        if rule.needsCountedOrder && !mayHaveCounted(order) { return .deleted }
        let caller = findCaller(rule, order)
        var latest = try latestOwner(rule, order, status)
        if let caller, caller.kind == .guest { latest = (customer: appendToBuffer(caller.id), former: nil) }
        let found: Range<Int>? = if let latest { latest.customer } else { try customerOfSale(rule, order) }
        guard let customer = found else {
            if let order { addOwner(anonymousOwner(), of: order, rule, status) }
            return .anonymousCustomer
        }
        if recordsExplanations, let order, try isCustomerOverridden(by: order, rule, customer) {
            overriddenCustomers.insert(index)
        }
        guard var occurredAt = try fields.time(rule, .occurredAt) else { throw fields.missing(rule, .occurredAt) }
        if rule.kind == .profile, occurredAt == view.record.timestamp, let time = view.record.defaultProfileTime {
            occurredAt = time
        }
        let isAhead = occurredAt > view.record.latestEventTime
        if isAhead && status == "pending" && fields.direct != nil { return .pending }
        // Cap the time of a profile update at the record's timestamp, since the change happened before the record was
        // written. A later time would be rejected, or would override the changes that follow.
        if rule.isOptional && (fields.direct == nil || isAhead) && view.record.timestamp > CivilTime.millisecondsPerDay
        {
            occurredAt = min(occurredAt, view.record.timestamp)
        }
        let statedUpdateTime = rule.kind == .order ? try self.statedUpdateTime(rule) : nil
        let updatedAt = try updateTime(rule, order, status, stated: statedUpdateTime, occurredAt: occurredAt)
        let isOrder = rule.kind == .purchase || status == "counts"
        var isErased = false
        // The router drops a profile after it has kept its refusals, and a moved order after it has sent the removal.
        if rule.kind != .profile, let router, let erasure = router.erased[fields.bytes(customer)],
            router.drops(erasure, at: occurredAt, isOrder: isOrder)
        {
            if router.erased.hasUnannounced {
                router.skippedIDs += [Array(fields.bytes(customer))] + fields.customerIDs(rule.also, rule)
            }
            guard repeatsMove(of: order, from: latest?.former, to: customer, erasure, updatedAt) else { return .erased }
            isErased = true
        }
        var status = status
        let amounts = rule.concernsOrder ? try fields.amounts(rule) : nil
        if let amounts, let reason = reasonForNoSale(rule, amounts), status != "gone" {
            // The order is free or wholly excluded, so it is not a sale. It is still passed on if it may have counted
            // earlier, so that it gets removed. A wholly excluded order is always passed on, because it shows that its
            // customer is active.
            let isPassedOn = rule.kind == .order && (reason == .excluded || mayHaveCounted(order))
            guard isPassedOn else {
                // An unpaid order may still get an amount and a customer.
                if status != "pending" { ignoreRefunds(of: order) }
                return reason
            }
            if status == "counts" { status = "gone" }
        }
        // As a pending order, a basket would hold back its own reminder.
        if let order, status == "pending", fields.isBasket(rule) {
            addOwner(customer, of: order, rule, status)
            return .pending
        }
        let start = json.count
        json.append(contentsOf: "{\"type\":\"")
        json.append(text: rule.kind.rawValue)
        json.append(contentsOf: "\",\"event_id\":")
        let idStart = json.count
        try writeEventID(rule, order, statedUpdateTime, index, of: count)
        let eventID = idStart..<json.count
        let isAnonymous = writeCustomer(customer, rule)
        if let order {
            json.append(contentsOf: ",\"order_id\":")
            json.appendJSON(try lengthChecked(order, .orderID))
        }
        json.append(contentsOf: ",\"occurred_at\":")
        json.appendTimestamp(occurredAt)
        if let amounts { try writeMoney(amounts, rule, status) }
        if let status {
            json.append(contentsOf: ",\"status\":\"")
            json.append(text: status)
            json.append(UInt8(ascii: "\""))
        }
        if let updatedAt {
            json.append(contentsOf: ",\"updated_at\":")
            json.appendTimestamp(updatedAt)
        }
        json.append(UInt8(ascii: "}"))
        var event = Event(rule.kind, index: index, isBackfill: isBackfill)
        (event.time, event.isOrder) = (occurredAt, isOrder)
        event.isAnonymous = isAnonymous
        // A replayed dead letter may carry an `updated_at` that the mapper supplied on an earlier attempt.
        event.isUndated = updatedAt != statedUpdateTime || updatedAt != nil && hasHeader(SourceRecord.undatedHeader)
        event.isLinkOnly = rule.kind == .profile && mapping.schema.attributes.isEmpty
        event.addsToOrder = rule.addsToOrder || rule.kind == .purchase && hasHeader("rfm-adds-to-order")
        // If `identity` is configured and the order's stored owner is used instead of the customer in the record, the
        // record's additional ids and portrait data are ignored, because they may be someone else's.
        let namedID = mapping.identity == nil ? nil : try? fields.identifier(rule, .customerID)
        let isOverruled = namedID.map { !fields.bytes($0).hasSameBytes(as: fields.bytes(customer)) } ?? false
        // An unpaid order links no ids, because its customer may still be corrected.
        if namedID != nil && !isOverruled && !view.record.isLimitedToClicks {
            let ids = fields.customerIDs(rule.also, rule)
            if status == "pending" {
                event.guests = ids.filter { $0.plainAddress != nil && owners.hasOrdered($0) }
            } else {
                event.also = ids
            }
            markPayer(in: &event, customer)
        }
        event.sale = saleReport(
            rule, order, customer, amounts, status: status, eventID: eventID, occurredAt: occurredAt,
            updatedAt: updatedAt)
        // Without an order id, a refund names the purchase by its event id.
        if let caller { attach(caller, to: &event, order ?? (try? fields.identifier(rule, .eventID)), customer) }
        let describesGuest = caller?.kind == .guest && caller?.ownsTraits == true
        let hasPortrait = status != "pending" && (!isOverruled || describesGuest)
        if let order, let former = latest?.former {
            let removal = removal(
                of: order, from: former, currency: amounts?.currency.code, occurredAt: occurredAt, updatedAt: updatedAt)
            event.formerOwner = (Array(fields.bytes(former)), removal)
        }
        pendingEvents.append(
            PendingEvent(
                event: event, customer: customer, json: start..<json.count, item: fields.item,
                portraitRule: hasPortrait ? rule : nil, rule: rule, eventID: eventID))
        if let order, !isErased { addOwner(customer, of: order, rule, status, updatedAt: updatedAt) }
        return nil
    }

    private func reasonForNoSale(_ rule: MappingRule, _ amounts: FieldReader.Amounts) -> SkipReason? {
        if amounts.isWhollyExcluded { return .excluded }
        return mapping.skipsFreeOrders && amounts.isFree && rule.kind != .refund ? .free : nil
    }

    private func lengthChecked(
        _ id: Range<Int>, _ field: Field
    ) throws(Rejection) -> UnsafeRawBufferPointer {
        guard id.count <= Limits.eventIDBytes else { throw Rejection(.eventIDLength, field: field.name) }
        return fields.bytes(id)
    }

    /// Writes the event id. If the record has none, the id is derived from values that stay the same when the event is
    /// read again.
    func writeEventID(
        _ rule: MappingRule, _ order: Range<Int>?, _ updatedAt: Int64?, _ index: Int, of count: Int
    ) throws(Rejection) {
        if let id = try fields.identifier(rule, .eventID) { return json.appendJSON(try lengthChecked(id, .eventID)) }
        let start = fields.buffer.count
        if let order, !rule.modifiesOrder {
            fields.buffer.appendCopy(order)
            if let updatedAt {
                fields.buffer.append(UInt8(ascii: "@"))
                fields.buffer.appendDecimal(updatedAt)
            }
        } else {
            fields.buffer.append(text: "\(view.record.topic)-\(view.record.partition)-\(view.record.originalOffset)")
            if count > 1 { fields.buffer.append(text: "-\(index)") }
        }
        json.appendJSON(try lengthChecked(start..<fields.buffer.count, .eventID))
    }

    private func writeMoney(_ amounts: FieldReader.Amounts, _ rule: MappingRule, _ status: String?) throws(Rejection) {
        if amounts.amount == nil && rule.kind != .refund && (status == nil || status == "counts") {
            throw fields.missing(rule, .amount)
        }
        if let amount = amounts.amount {
            json.append(contentsOf: ",\"amount\":")
            json.appendJSON(fields.bytes(amount))
        } else if status != nil {
            json.append(contentsOf: ",\"amount\":\"0\"")
        }
        if let returned = amounts.returned {
            json.append(contentsOf: ",\"returned\":\"")
            if amounts.isLowerBound { json.append(text: OrderState.lowerBoundPrefix) }
            json.append(contentsOf: fields.bytes(returned))
            json.append(UInt8(ascii: "\""))
        }
        if let code = amounts.currency.code {
            json.append(contentsOf: ",\"currency\":")
            json.appendJSON(code)
        }
    }
}
