// Keeps what a stranger enters in a shared browser away from the account that the browser is linked to, whether it is
// entered before or after the link (docs/development/details/identity.md).
import Model
import Rules

extension ConsentStatement {
    /// The statement as one that cannot lift the account's refusal. Without an address, it confirms nothing either.
    var weakened: ConsentStatement {
        guard kind == .granted || kind == .confirmed else { return self }
        return ConsentStatement(address == .absent ? .implied : .confirmed, address: address, time: time)
    }
}

extension Engine {
    /// Returns true if an attribute counts for the account although the call came from an anonymous alias, and gave
    /// `address`. A grant for another address is harmless, because it counts only if the account moves there.
    func accepts(_ value: PortraitUpdate.Value, from call: AnonymousCall, address: AddressDigest?, _ ordinal: Int)
        -> Bool
    {
        if call == .own { return true }
        let isOwnAddress = address == self.address(of: ordinal)
        if call == .stranger && !isOwnAddress { return false }
        switch rules.schema.attributes[value.field].type {
        case .contact: return isOwnAddress && value.field != rules.addressField
        case .consent:
            return value.consent == .refused || isOwnAddress
                || address != nil && rules.addressedConsents.contains(value.field)
        default: return true
        }
    }

    /// Returns the time of the customer's earliest order of any status, or `.max` if they have none.
    func firstOrderTime(of ordinal: Int) -> Int64 {
        let row = table.row(ordinal)
        var first = row.pointee.contents.contains(.rolledUp) ? table.rolledUpOrders(ordinal).pointee.first : .max
        store.forEach(of: row) { if $0.kind == .order { first = min(first, $0.time) } }
        return first
    }

    /// Returns the part of a merged id's portrait that a survivor with the address `own` may have. It is the whole,
    /// unless the contacts and consents come from anonymous calls.
    func portrait(_ moved: [MovedCustomer.NamedItem], joining own: AddressDigest, firstOrderAt: Int64)
        -> [MovedCustomer.NamedItem]
    {
        guard moved.contains(where: { $0.item.kind == .anonymous }) else { return moved }
        let login = Login(moved, own: own, firstOrderAt: firstOrderAt, rules)
        return moved.flatMap { named in
            login.items(for: named).map { MovedCustomer.NamedItem(item: $0, name: named.name, text: named.text) }
        }
    }
}

/// The link of an anonymous id to an account. It decides what the account gets of the anonymous id's portrait.
private struct Login {
    private let moved: [MovedCustomer.NamedItem]
    private let rules: Ruleset
    /// The names that moved items have for the attributes.
    private let names: [String]
    /// The account's address.
    private let own: AddressDigest
    /// The anonymous id's address.
    private let theirs: AddressDigest
    /// True if the account had ordered before the sign-up, and so is not that of a visitor who has registered since.
    private let hasOlderOrder: Bool

    init(_ moved: [MovedCustomer.NamedItem], own: AddressDigest, firstOrderAt: Int64, _ rules: Ruleset) {
        let names = rules.schema.names(of: .attribute)
        func contact(_ field: Int) -> MovedCustomer.NamedItem? {
            moved.first { $0.item.kind == .attribute && $0.name == names[field] && !$0.text.isEmpty }
        }
        let email = rules.addressField.flatMap(contact)
        let signedUpAt =
            email?.item.time ?? rules.schema.fields(of: .contact).compactMap(contact).map(\.item.time).max()
        (self.moved, self.rules, self.names, self.own) = (moved, rules, names, own)
        theirs = email?.text.withUnsafeBytes(AddressDigest.init(of:)) ?? .absent
        hasOlderOrder = firstOrderAt < signedUpAt ?? .min
    }

    private var isSamePerson: Bool { own != .absent && own == theirs }

    /// Returns the items that the account gets in place of one item of the anonymous id.
    func items(for named: MovedCustomer.NamedItem) -> [PortraitItem] {
        if named.item.kind == .anonymous { return [] }
        guard named.item.kind == .attribute || named.item.kind == .statement,
            let field = names.firstIndex(of: named.name)
        else { return [named.item] }
        return switch rules.schema.attributes[field].type {
        case .contact where !isSamePerson || field == rules.addressField: contact(named)
        case .consent where !isSamePerson: consent(named, isAddressed: rules.addressedConsents.contains(field))
        default: [named.item]
        }
    }

    /// A contact only fills a gap. The earliest time lets the account's own value win, even one that has not arrived yet.
    private func contact(_ named: MovedCustomer.NamedItem) -> [PortraitItem] {
        let fillsGap = !named.text.isEmpty && (isSamePerson || own == .absent && !hasOlderOrder)
        return fillsGap ? [PortraitItem(.attribute, time: Limits.earliestTime)] : []
    }

    /// Returns what the account gets of a consent attribute or a statement, if the two may be different people.
    private func consent(_ named: MovedCustomer.NamedItem, isAddressed: Bool) -> [PortraitItem] {
        guard var statement = ConsentStatement(named.item) else { return [] }
        let isAttribute = named.item.kind == .attribute
        // A refusal in force is in the attribute. One that was lifted is of no concern to the account.
        if statement.kind == .refused { return isAttribute ? [named.item] : [] }
        if isAttribute && moved.contains(where: { $0.item.kind == .statement && $0.name == named.name }) { return [] }
        // No address limits a grant for another channel, so it would count for the account's own phone number.
        if !isAddressed && (hasOlderOrder || own != .absent && theirs != .absent) { return [] }
        if isAddressed && statement.address == .absent { statement.address = theirs }
        return [statement.weakened.item(field: 0), statement.weakened.attribute(field: 0)].compactMap { $0 }
    }
}
