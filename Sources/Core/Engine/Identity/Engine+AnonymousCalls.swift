// Keeps what a stranger enters in a shared browser away from the account that the browser is linked to, whether it is
// entered before or after the link (docs/visitors.md).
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
    func accepts(_ value: PortraitUpdate.Value, from call: AnonymousCall, address: AddressDigest, _ ordinal: Int)
        -> Bool
    {
        if call == .own { return true }
        let isOwnAddress = address != .absent && address == self.address(of: ordinal)
        if call == .stranger && !isOwnAddress { return false }
        switch rules.schema.attributes[value.field].type {
        case .contact: return isOwnAddress && value.field != rules.addressField
        case .consent:
            return value.consent == .refused || isOwnAddress
                || address != .absent && rules.addressedConsents.contains(value.field)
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
        let names = rules.schema.names(of: .attribute)
        let email = moved.first { $0.item.kind == .attribute && $0.name == rules.addressField.map { names[$0] } }
        let text = email?.text ?? []
        let theirs: AddressDigest = text.isEmpty ? .absent : text.withUnsafeBytes(AddressDigest.init(of:))
        let login = Login(own: own, theirs: theirs, signedUpAt: email?.item.time ?? .min, firstOrderAt: firstOrderAt)
        return moved.flatMap { named -> [MovedCustomer.NamedItem] in
            guard named.item.kind == .attribute || named.item.kind == .statement,
                let field = names.firstIndex(of: named.name)
            else { return named.item.kind == .anonymous ? [] : [named] }
            var items = [named.item]
            switch rules.schema.attributes[field].type {
            case .contact where !login.isSamePerson || field == rules.addressField:
                items = named.text.isEmpty ? [] : login.contact(givenAt: named.item.time)
            case .consent where !login.isSamePerson:
                let hasStatements = moved.contains { $0.item.kind == .statement && $0.name == named.name }
                items = login.consent(
                    named.item, isAddressed: rules.addressedConsents.contains(field), hasStatements: hasStatements)
            default: break
            }
            return items.map { MovedCustomer.NamedItem(item: $0, name: named.name, text: named.text) }
        }
    }
}

/// The link of an anonymous id with the address `theirs` to an account with the address `own`.
private struct Login {
    let own: AddressDigest
    let theirs: AddressDigest
    /// When the anonymous id gave its address.
    let signedUpAt: Int64
    let firstOrderAt: Int64

    var isSamePerson: Bool { own != .absent && own == theirs }

    /// Returns true if the account may be that of a visitor who gave a contact at this time, and has registered since.
    private func mayHaveRegistered(after time: Int64) -> Bool { own == .absent && time <= firstOrderAt }

    /// Returns the item, if any, with which a contact of the anonymous id fills a gap of the account.
    func contact(givenAt time: Int64) -> [PortraitItem] {
        // The earliest time lets the account's own value win, even one that has not arrived yet.
        isSamePerson || mayHaveRegistered(after: time) ? [PortraitItem(.attribute, time: Limits.earliestTime)] : []
    }

    /// Returns what the account gets of a consent attribute or a statement, if the two may be different people.
    func consent(_ item: PortraitItem, isAddressed: Bool, hasStatements: Bool) -> [PortraitItem] {
        guard var statement = ConsentStatement(item) else { return [] }
        // A refusal in force is in the attribute. One that was lifted is of no concern to the account.
        if statement.kind == .refused { return item.kind == .attribute ? [item] : [] }
        if item.kind == .attribute && hasStatements { return [] }
        if !isAddressed && theirs != .absent && !mayHaveRegistered(after: signedUpAt) { return [] }
        if isAddressed && statement.address == .absent { statement.address = theirs }
        return [statement.weakened.item(field: 0), statement.weakened.attribute(field: 0)].compactMap { $0 }
    }
}
