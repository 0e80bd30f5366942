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
            let isRefusal = value.kind == .integer && value.integer == 0
            return isRefusal || isOwnAddress || address != .absent && rules.addressedConsents.contains(value.field)
        default: return true
        }
    }

    /// Returns the part of a merged id's portrait that a survivor with the address `own` may have. It is the whole,
    /// unless the contacts and consents come from anonymous calls.
    func portrait(_ moved: [MovedCustomer.NamedItem], joining own: AddressDigest) -> [MovedCustomer.NamedItem] {
        guard moved.contains(where: { $0.item.kind == .anonymous }) else { return moved }
        let names = rules.schema.names(of: .attribute)
        let text = moved.first { $0.item.kind == .attribute && $0.name == rules.addressField.map { names[$0] } }?.text
        let theirs = text.flatMap { $0.isEmpty ? nil : $0.withUnsafeBytes(AddressDigest.init(of:)) } ?? .absent
        let isSamePerson = own != .absent && own == theirs
        return moved.flatMap { named -> [MovedCustomer.NamedItem] in
            guard named.item.kind == .attribute || named.item.kind == .statement,
                let field = names.firstIndex(of: named.name)
            else { return named.item.kind == .anonymous ? [] : [named] }
            var items = [named.item]
            switch rules.schema.attributes[field].type {
            case .contact where !isSamePerson || field == rules.addressField:
                // The earliest time lets the account's own value win, even one that has not arrived yet.
                let fillsGap = (own == .absent || isSamePerson) && !named.text.isEmpty
                items = fillsGap ? [PortraitItem(.attribute, time: Limits.earliestTime)] : []
            case .consent where !isSamePerson:
                guard var statement = ConsentStatement(named.item) else { return [] }
                // A refusal in force is in the attribute. One that was lifted is of no concern to the account.
                if statement.kind == .refused { return named.item.kind == .attribute ? [named] : [] }
                let hasStatements = moved.contains { $0.item.kind == .statement && $0.name == named.name }
                if named.item.kind == .attribute && hasStatements { return [] }
                if rules.addressedConsents.contains(field) {
                    if statement.address == .absent { statement.address = theirs }
                } else if own != .absent && theirs != .absent {
                    return []
                }
                items = [statement.weakened.item(field: 0), statement.weakened.attribute(field: 0)].compactMap { $0 }
            default: break
            }
            return items.map { MovedCustomer.NamedItem(item: $0, name: named.name, text: named.text) }
        }
    }
}
