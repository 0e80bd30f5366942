// Ties a grant to the email address that gave it (docs/development/decisions/0079). A consent attribute holds what the
// person has said, whatever the address. Beside it, `statement` items hold the latest statement of each kind for each
// address, and a `withheld` item hides a grant that does not count for the customer's present address.
import Model
import Rules

extension Engine {
    /// The digest of the customer's email address. If they have no such attribute, their id may be their address.
    func address(of ordinal: Int) -> AddressDigest {
        let items = portraits.items(ordinal)
        let index = rules.addressField.flatMap { items.index(of: .attribute, field: $0) }
        return index.flatMap { items[$0].textCode(rules.schema) }.map { AddressDigest(of: portraits.texts[$0]) }
            ?? table.withID(ordinal) { address(inID: $0) }
    }

    /// The digest of an id that is an email address, provided that the rules collect addresses.
    func address(inID id: UnsafeRawBufferPointer) -> AddressDigest {
        rules.addressField != nil && id.contains(UInt8(ascii: "@")) ? AddressDigest(of: id) : .absent
    }

    /// Applies what an event says about a consent. Returns true if the attribute has changed.
    func setConsent(_ statement: ConsentStatement, field: Int, _ ordinal: Int) -> Bool {
        note(statement, field: field, ordinal)
        guard let new = statement.attribute(field: field) else { return false }
        let items = portraits.items(ordinal)
        let old = items.index(of: .attribute, field: field).map { items[$0] }
        if let old, !new.replacesConsent(old) {
            if new.value == 0 && old.value != 0 { remember(ordinal, after: new) }
            return false
        }
        uniteAttribute(new, text: [], ordinal)
        if new.value != PortraitItem.impliedConsent { remember(ordinal) }
        // A first implied grant changes the profile only if it counts, which the caller finds out.
        let isFirstImplied = old == nil && new.value == PortraitItem.impliedConsent
        if old?.value != new.value && !isFirstImplied { profileMarks?.insert(ordinal) }
        return old?.value != new.value
    }

    /// Stores a statement as an item, if the attribute alone cannot express it. Call it before the attribute changes,
    /// and call `settleGrants` afterwards.
    func note(_ statement: ConsentStatement, field: Int, _ ordinal: Int) {
        var statement = statement
        if statement.kind == .refused || !rules.addressedConsents.contains(field) { statement.address = .absent }
        let isPlain = statement.address == .absent && statement.kind != .pending && statement.kind != .confirmed
        if isPlain && portraits.items(ordinal).statements(about: field).isEmpty { return }
        add(statement, field: field, ordinal)
    }

    /// Stores a statement as an item.
    func add(_ statement: ConsentStatement, field: Int, _ ordinal: Int) {
        guard rules.edition >= .third else { return }
        let items = portraits.items(ordinal)
        // Until now, the attribute has stood for itself. It came without an address, or from an earlier release.
        if items.statements(about: field).isEmpty, let index = items.index(of: .attribute, field: field),
            let earlier = ConsentStatement(items[index])
        {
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
            let address = address(of: ordinal)
            forgetSurplusAddresses(field: field, except: address, ordinal)
            let items = portraits.items(ordinal)
            let isWithheld =
                items.index(of: .attribute, field: field).map { items[$0].value != 0 } == true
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
