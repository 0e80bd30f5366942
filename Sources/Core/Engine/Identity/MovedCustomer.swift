// The state of a merged id, as it is sent to the shard of the surviving customer (docs/development/formats/intake.md).
// It contains exchange rates and field names instead of indexes, because the two shards have different lookup tables
// and may run different rules versions.
import Model
import Rules

struct MovedCustomer {
    /// One item of the customer's portrait, or profile, together with its field name and its text. An item is an
    /// attribute, a click count, or a fact about an order such as its category. For an attribute, `name` also includes
    /// the type.
    struct NamedItem {
        var item: PortraitItem
        var name: String
        var text: [UInt8]
    }

    struct Body {
        var clock: Int64
        var firstSeen: Int64
        var lastEvent: Int64
        var rolledUp: RolledUpOrders?
        var activity: Activity?
        /// The exchange rates that `entries` refer to.
        var rates: [ExchangeRate] = []
        var entries: [Entry] = []
        var playbookEntries: [PlaybookState.Entry] = []
        var waits: [PlaybookState.Step] = []
        /// The verdicts without the latest edit, if they differ from the real ones.
        var shadow: Verdicts?
        var portrait: [NamedItem] = []

        var hasOrders: Bool { rolledUp != nil || entries.contains { $0.kind == .order } }

        /// True if not every order has failed.
        var hasPaid: Bool {
            let failures = entries.count { $0.kind == .orderState && $0.flags.contains(.failed) }
            return rolledUp != nil || entries.count { $0.kind == .order } > failures
        }
    }

    /// The id that is merged away, and the ids that were merged into it earlier.
    var ids: [[UInt8]]
    /// The customer's data, or nil if the id was never a customer.
    var body: Body?

    /// A visitor's state has no ids, because a visitor does not become a former id.
    var isVisitor: Bool { ids.isEmpty }

    private static let format: UInt8 = 1
    private static let formatWithWaits: UInt8 = 2
    private static let formatWithShadow: UInt8 = 3

    init(ids: [[UInt8]]) { self.ids = ids }

    init(_ ordinal: Int, of engine: Engine) {
        let row = engine.table.row(ordinal)
        let own = engine.table.withID(ordinal) { Array($0) }
        ids = FormerIDs.sorted(engine.formerIDs[ordinal].prefix(Limits.idsPerCustomer - 1) + [own])
        var body = Body(clock: engine.clock ?? 0, firstSeen: row.pointee.firstSeen, lastEvent: row.pointee.lastEvent)
        if row.pointee.contents.contains(.rolledUp) { body.rolledUp = engine.table.rolledUpOrders(ordinal).pointee }
        if row.pointee.contents.contains(.activity) { body.activity = engine.table.activity(ordinal).pointee }
        engine.store.forEach(of: row) { entry in
            guard let index = entry.rateIndex(among: engine.paidRates.count) else { return body.entries.append(entry) }
            let rate = engine.paidRates[index]
            if !body.rates.contains(rate) { body.rates.append(rate) }
            body.entries.append(entry.with(rateIndex: body.rates.firstIndex(of: rate) ?? 0))
        }
        body.playbookEntries = engine.playbookStates[ordinal].entries
        if engine.rules.edition >= .second { body.waits = engine.playbookStates[ordinal].steps.filter { !$0.isAction } }
        body.shadow = engine.undo[ordinal]
        let schema = engine.rules.schema
        for var item in engine.portraits.items(ordinal) where item.kind != .tags && item.kind != .withheld {
            let text = item.textCode(schema).map { Array(engine.portraits.texts[$0]) } ?? []
            // A text attribute's `value` is a code in this engine's table of texts, and means nothing to another.
            if item.kind == .attribute && !text.isEmpty { item.value = 0 }
            body.portrait.append(NamedItem(item: item, name: schema.names(of: item.kind)[Int(item.field)], text: text))
        }
        self.body = body
    }

    // MARK: Encoding

    /// Encodes the state. Once the result exceeds `Limits.movedCustomerBytes`, further dimension values of orders are
    /// left out and counted in `dropped`.
    func encoded(dropped: inout UInt64) -> [UInt8] {
        let (buffer, list) = (ByteBuffer(), ByteBuffer())
        // The state is written in the oldest format that can hold it.
        var format = Self.format
        if body?.waits.isEmpty == false { format = Self.formatWithWaits }
        if body?.shadow != nil { format = Self.formatWithShadow }
        buffer.append(format)
        FormerIDs.append(ids, to: list)
        buffer.appendLengthPrefixed(list.bytes)
        guard let body else { return buffer.array }
        for time in [body.clock, body.firstSeen, body.lastEvent] { buffer.append(time) }
        buffer.appendRaw(body.rolledUp?.movedBytes ?? [])
        buffer.appendRaw(body.activity.map { [$0] } ?? [])
        buffer.append(UInt32(body.rates.count))
        for rate in body.rates { buffer.append(rate) }
        buffer.appendRaw(body.entries)
        buffer.append(UInt32(body.playbookEntries.count))
        for entry in body.playbookEntries {
            buffer.appendLengthPrefixed(entry.playbook)
            buffer.append(entry.time)
        }
        if format >= Self.formatWithWaits {
            let waits = ByteBuffer()
            if !body.waits.isEmpty { PlaybookState(steps: body.waits).append(to: waits) }
            buffer.appendLengthPrefixed(waits.bytes)
        }
        if let shadow = body.shadow { buffer.appendRaw(shadow.encoded) }
        for named in body.portrait {
            if named.item.kind == .orderValue && buffer.count > Limits.movedCustomerBytes {
                dropped += 1
                continue
            }
            buffer.append(named.item.kind.rawValue)
            buffer.appendLengthPrefixed(named.name)
            buffer.append(named.item.value)
            buffer.append(named.item.kind == .orderValue ? 0 : named.item.time)
            named.text.withUnsafeBytes(buffer.appendLengthPrefixed)
        }
        return buffer.array
    }

    /// Decodes a state. It is validated as strictly as a snapshot, because it comes from a topic.
    init(encoded bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        var reader = ByteReader(bytes)
        let format = try reader.read(UInt8.self)
        guard (Self.format...Self.formatWithShadow).contains(format) else { throw .init(offset: 0) }
        ids = try FormerIDs.decode(try reader.readLengthPrefixed())
        if reader.remaining == 0 { return }
        var body = Body(clock: try reader.read(), firstSeen: try reader.read(), lastEvent: try reader.read())
        body.rolledUp = try reader.readRolledUpOrders()
        body.activity = try reader.readRaw(Activity.self).first
        for _ in 0..<(try reader.read(UInt32.self)) { body.rates.append(try reader.readRate()) }
        body.entries = try reader.readRaw(Entry.self)
        for _ in 0..<(try reader.read(UInt32.self)) {
            body.playbookEntries.append(.init(playbook: try reader.readString(), time: try reader.read()))
        }
        if format >= Self.formatWithWaits {
            let waits = try reader.readLengthPrefixed()
            if !waits.isEmpty { body.waits = try PlaybookState(encoded: waits).steps }
        }
        if format == Self.formatWithShadow { body.shadow = try Verdicts(encoded: try reader.readLengthPrefixed()) }
        while reader.remaining > 0 {
            guard let kind = PortraitItem.Kind(rawValue: try reader.read()) else { throw .init(offset: reader.offset) }
            let (name, value, time) = (
                try reader.readString(), try reader.read(Int64.self), try reader.read(Int64.self)
            )
            let text = Array(try reader.readLengthPrefixed())
            guard Engine.isValidTime(time), text.count <= Limits.portraitTextBytes else { throw .init(offset: 0) }
            body.portrait.append(NamedItem(item: PortraitItem(kind, value: value, time: time), name: name, text: text))
        }
        guard body.isValid else { throw .init(offset: reader.offset) }
        self.body = body
    }
}

extension MovedCustomer.Body {
    fileprivate var isValid: Bool {
        Entry.canRepresent(clock) && Engine.isValidTime(firstSeen) && Engine.isValidTime(lastEvent)
            && firstSeen <= lastEvent && rolledUp.map(Engine.isValid) != false && activity.map(Engine.isValid) != false
            && rates.allSatisfy(\.isValid) && !waits.contains(where: \.isAction)
            && entries.withUnsafeBytes { Engine.checkedUnpacked($0, rates: rates.count) } != nil
            && (playbookEntries.isEmpty || PlaybookState(entries: playbookEntries).isValid)
    }

    /// True if real events could have led to these values. A state that is merely valid can push the survivor beyond
    /// the limits of a snapshot or of the contact ledger, which could then not be read back.
    var isPlausible: Bool {
        let raises = (entries + (shadow?.entries ?? [])).filter { $0.kind == .warning }.compactMap(
            \.announcedRaise?.time)
        let sum = entries.reduce(0) { $0 + ($1.kind == .order ? abs($1.sum) : 0) }
        return ([clock] + raises + playbookEntries.map(\.time)).allSatisfy(Engine.isValidTime)
            && sum <= Int64(entries.count) * Limits.amountMinorUnits
            && activity.map { max($0.sum0, $0.sum1) < Double(UInt32.max) } != false
    }
}

extension PortraitSchema {
    /// Returns the names used to match moved items of this kind, in field order.
    func names(of kind: PortraitItem.Kind) -> [String] {
        switch kind {
        case .attribute, .statement, .withheld: attributes.map { "\($0.name) \($0.type.rawValue)" }
        case .clicks: actions
        case .orderValue: dimensions
        case .onlyProfiles, .tags, .anonymous: [""]
        }
    }
}

extension [Entry] {
    /// Marks the warnings with these keys as open, unless they were raised without an event.
    mutating func markOpen(warnings keys: [UInt64]) {
        for (index, entry) in enumerated()
        where entry.kind == .warning && keys.contains(entry.key) && !entry.flags.contains(.muted) {
            self[index].flags = .open
        }
    }
}

extension Entry {
    /// Returns the index of the exchange rate that this entry refers to, if any.
    func rateIndex(among rates: Int) -> Int? {
        if kind == .paid { return rateIndex }
        guard kind == .pendingRefund, case .rate(let index)? = PendingAmount(value: value, rates: rates)?.currency
        else { return nil }
        return index
    }

    func with(rateIndex index: Int) -> Entry {
        if kind == .paid { return Entry(paid: value, rateIndex: index, order: key) }
        // Changing the rate index changes the pending refund's `pendingID`, while its `appliedEvent` entry keeps the
        // old one. `OrderRecords` can still pair the two entries.
        var entry = self
        entry.value =
            PendingAmount(PendingAmount(value: value, rates: Limits.paidRates)?.units ?? 0, .rate(index)).value
        return entry
    }
}

extension ByteBuffer {
    fileprivate func appendRaw<Element: BitwiseCopyable>(_ elements: [Element]) {
        elements.withUnsafeBytes(appendLengthPrefixed)
    }
}

extension RolledUpOrders {
    fileprivate static let bytesWithoutGaps = 32

    fileprivate var movedBytes: [UInt8] {
        withUnsafeBytes(of: self) { Array($0.prefix(latestGaps == 0 ? Self.bytesWithoutGaps : $0.count)) }
    }
}

extension ByteReader {
    fileprivate mutating func readRolledUpOrders() throws(CorruptDataError) -> RolledUpOrders? {
        let bytes = try readLengthPrefixed()
        if bytes.isEmpty { return nil }
        var orders = RolledUpOrders(net: 0, first: 0, last: 0, count: 0)
        withUnsafeMutableBytes(of: &orders) { $0.copyBytes(from: bytes.prefix($0.count)) }
        guard orders.movedBytes.count == bytes.count else { throw CorruptDataError(offset: offset) }
        return orders
    }

    fileprivate mutating func readRaw<Element: BitwiseCopyable>(_ type: Element.Type) throws(CorruptDataError)
        -> [Element]
    {
        let (bytes, size) = (try readLengthPrefixed(), MemoryLayout<Element>.stride)
        guard bytes.count % size == 0 else { throw CorruptDataError(offset: offset) }
        return stride(from: 0, to: bytes.count, by: size).map { bytes.loadUnaligned(fromByteOffset: $0, as: type) }
    }
}
