// Ties a grant to the email address that gave it (docs/development/decisions/0079). A consent attribute holds what the
// person has said, whatever the address. Beside it, `statement` items hold the latest statement of each kind for each
// address, and a `withheld` item hides a grant that does not count for the customer's present address.
import Model
import Rules

extension AddressDigest {
    /// The address of a statement that counts while the customer has no address.
    static let whileMissing = AddressDigest(rawValue: .max)
}

extension Engine {
    /// The digest of the customer's email address. If they have no such attribute, their id may be their address.
    func address(of ordinal: Int) -> AddressDigest {
        let code = rules.addressField.flatMap { portraits.items(ordinal).attribute($0)?.textCode(rules.schema) }
        return code.map { AddressDigest(of: portraits.texts[$0]) } ?? table.withID(ordinal) { address(inID: $0) }
    }

    /// The digest of an id that is an email address, provided that the rules collect addresses.
    func address(inID id: UnsafeRawBufferPointer) -> AddressDigest {
        rules.addressField != nil && id.contains(UInt8(ascii: "@")) ? AddressDigest(of: id) : .absent
    }

    /// Returns what an event says by giving a consent the value `kind`.
    func statements(_ kind: ConsentStatement.Kind, in input: EngineInput) -> [ConsentStatement] {
        let update = PortraitUpdate(input.portrait)
        let given = update.address(in: rules.addressField)
        var said = ConsentStatement(kind, address: given ?? .absent, time: input.occurredAt)
        switch kind {
        case .granted where !input.isLiveProfile: said.kind = .implied
        // An order or a backfill may repeat a state that is out of date, so it cannot undo a confirmation.
        case .pending where !input.isLiveProfile: said.time = Limits.earliestTime
        // An order update repeats the customer's present state, which may be newer than the order.
        case .confirmed where !input.isImported: said.time = max(said.time, input.orderState?.pointee.updatedAt ?? .min)
        default: break
        }
        if [.alias, .stranger].contains(update.anonymousCall) { return [said.weakened] }
        // An id stands in for a missing address. A `pending` without one is about every address.
        guard given == nil, kind != .pending, rules.edition >= .third else { return [said] }
        said.address = update.namedAddress ?? address(inID: input.customer)
        if said.address == .absent || update.anonymousCall != nil { return [said] }
        // An account may have the address only as an alias, and has then not moved away from it.
        return [said, ConsentStatement(said.kind, address: .whileMissing, time: said.time)]
    }

    /// Applies what an event says about a consent. Returns true if the attribute has changed.
    func setConsent(_ statement: ConsentStatement, field: Int, _ ordinal: Int) -> Bool {
        addStatementUnlessPlain(statement, field: field, ordinal)
        guard let new = statement.attribute(field: field) else { return false }
        let old = portraits.items(ordinal).attribute(field)
        if let old, !new.replacesConsent(old) {
            if new.consent == .refused && old.consent != .refused { remember(ordinal, after: new) }
            return false
        }
        uniteAttribute(new, text: [], ordinal)
        if new.consent != .implied { remember(ordinal) }
        // A first implied grant changes the profile only if it counts, which the caller finds out.
        let isFirstImplied = old == nil && new.consent == .implied
        if old?.value != new.value && !isFirstImplied { profileMarks?.insert(ordinal) }
        return old?.value != new.value
    }

    /// Stores a statement as an item, if the attribute alone cannot express it. Call it before the attribute changes,
    /// and call `settleGrants` afterwards.
    func addStatementUnlessPlain(_ statement: ConsentStatement, field: Int, _ ordinal: Int) {
        var statement = statement
        if statement.kind == .refused || !rules.addressedConsents.contains(field) { statement.address = .absent }
        let isPlain = statement.address == .absent && statement.kind != .pending && statement.kind != .confirmed
        if isPlain && portraits.items(ordinal).statements(about: field).isEmpty { return }
        addStatement(statement, field: field, ordinal)
    }

    func addStatement(_ statement: ConsentStatement, field: Int, _ ordinal: Int) {
        guard rules.edition >= .third else { return }
        let items = portraits.items(ordinal)
        // Until now, the attribute has stood for itself. It came without an address, or from an earlier release.
        if items.statements(about: field).isEmpty, let earlier = items.attribute(field).flatMap(ConsentStatement.init) {
            keepLatest(earlier.item(field: field), ordinal)
        }
        keepLatest(statement.item(field: field), ordinal)
    }

    private func keepLatest(_ item: PortraitItem, _ ordinal: Int) {
        let items = portraits.items(ordinal)
        let index = items.lowerBound(item)
        if index == items.count || item.precedes(items[index]) {
            portraits.insert(item, at: index, of: ordinal)
        } else if item.time > items[index].time {
            portraits.replace(at: index, with: item, of: ordinal)
        }
    }

    func statements(about field: Int, _ ordinal: Int) -> [ConsentStatement] {
        let items = portraits.items(ordinal)
        return items[items.statements(about: field)].compactMap(ConsentStatement.init)
    }

    /// Decides which grants count for the customer's present address.
    func settleGrants(_ ordinal: Int) {
        for field in rules.consentFields where !portraits.items(ordinal).statements(about: field).isEmpty {
            let own = address(of: ordinal)
            let address = own == .absent ? .whileMissing : own
            forgetSurplusAddresses(field: field, except: address, ordinal)
            let isWithheld =
                [.granted, .implied].contains(portraits.items(ordinal).attribute(field)?.consent)
                && !statements(about: field, ordinal).grant(for: rules.addressField == nil ? nil : address)
            setMark(.withheld, field: field, to: isWithheld, ordinal)
        }
    }

    /// Forgets the addresses that have been silent for longest. All statements of an address go together, so that a
    /// ticked box never outlasts its pending confirmation.
    private func forgetSurplusAddresses(field: Int, except present: AddressDigest, _ ordinal: Int) {
        if portraits.items(ordinal).statements(about: field).count <= Limits.formerAddresses { return }
        let former = statements(about: field, ordinal).filter { $0.address != .absent && $0.address != present }
        let latest = Dictionary(former.map { ($0.address.rawValue, $0.time) }, uniquingKeysWith: max)
        let surplus = latest.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.dropLast(Limits.formerAddresses)
        for index in portraits.items(ordinal).statements(about: field).reversed() {
            let address = ConsentStatement(portraits.items(ordinal)[index])?.address.rawValue
            if surplus.contains(where: { $0.key == address }) { portraits.remove(index..<index + 1, of: ordinal) }
        }
    }

    /// Adds or removes an item that has no value.
    func setMark(_ kind: PortraitItem.Kind, field: Int = 0, to isSet: Bool, _ ordinal: Int) {
        let (items, mark) = (portraits.items(ordinal), PortraitItem(kind, field: field))
        let index = items.index(of: kind, field: field)
        if let index, !isSet { portraits.remove(index..<index + 1, of: ordinal) }
        if index == nil && isSet { portraits.insert(mark, at: items.lowerBound(mark), of: ordinal) }
    }
}
