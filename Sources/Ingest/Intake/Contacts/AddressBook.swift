// Records which ids use which email addresses, where the alias table does not say so: for an address that two accounts
// share, that is only a contact attribute, or that an id spells in its own way. It also records which ids are accounts.
import Model

package struct AddressBook: Sendable {
    package struct Entry: Equatable, Sendable {
        package var id: [UInt8]
        /// The id's addresses in their plain spelling, the newest last.
        package var addresses: [[UInt8]]
        /// True if the id has ordered as an account. It is recorded only with `identity.link_accounts: false`.
        package var isAccount: Bool
        /// True if the id has given an address in an anonymous call.
        package var isBrowser = false
        /// True if the id is an address that an anonymous order has counted for.
        package var isGuest = false
        /// True if the id is an address that has subscribed in somebody else's browser.
        var isSubscriber = false
        /// The digests of the addresses in a tracker's calls and in logins that were signed in as this id, the newest last.
        package var logins: [Digest] = []
        /// After a recount, the digests of the addresses that the deleted imports had linked to this id.
        package var imported: [Digest] = []
        /// The salted digest of the first address with which a tracker has reported an anonymous order for this id.
        package var firstBuyer: Digest?
        /// Without `identity`, the digest of the address that all sales of this id have given.
        var checkout: Digest?
        /// Without `identity`, the digest of the only buyer whose orders this id has paid.
        var paysFor: Digest?

        /// The addresses by which a guest is recognised as this account.
        var claims: [Digest] { logins + imported }

        package init(id: [UInt8], addresses: [[UInt8]] = [], isAccount: Bool = false) {
            (self.id, self.addresses, self.isAccount) = (id, addresses, isAccount)
        }
    }

    /// An id keeps this many of its newest addresses, which bounds the size of its record.
    static let addressesPerID = 16

    private var entries: [[UInt8]: Entry] = [:]
    private var users: [[UInt8]: Set<[UInt8]>] = [:]
    private var accountsByLogin: [Digest: Set<[UInt8]>] = [:]
    private var payersByBuyer: [Digest: Set<[UInt8]>] = [:]

    package init(_ stored: some Sequence<Entry> = []) { for entry in stored { self[entry.id] = entry } }

    subscript(id: [UInt8]) -> Entry? {
        get { entries[id] }
        set {
            if let old = entries[id] {
                for address in old.addresses { Self.remove(id, from: &users[address]) }
                for login in old.claims { Self.remove(id, from: &accountsByLogin[login]) }
                if let buyer = old.paysFor { Self.remove(id, from: &payersByBuyer[buyer]) }
            }
            entries[id] = newValue
            if let buyer = newValue?.paysFor { payersByBuyer[buyer, default: []].insert(id) }
            for login in newValue?.claims ?? [] { accountsByLogin[login, default: []].insert(id) }
            for address in newValue?.addresses ?? [] { users[address, default: []].insert(id) }
        }
    }

    /// Drops an index's key together with its last id.
    private static func remove(_ id: [UInt8], from ids: inout Set<[UInt8]>?) {
        ids?.remove(id)
        if ids?.isEmpty == true { ids = nil }
    }

    func accounts(with login: Digest) -> Set<[UInt8]> { accountsByLogin[login] ?? [] }

    func payers(of buyer: [UInt8]) -> Set<[UInt8]> { payersByBuyer[Digest(of: buyer)] ?? [] }

    func isCrowded(_ address: [UInt8]) -> Bool { (users[address]?.count ?? 0) > 100 }

    /// Returns the ids that use an address, in byte order.
    func users(of address: [UInt8]) -> [[UInt8]] { (users[address] ?? []).sorted { $0.lexicographicallyPrecedes($1) } }
}

extension AddressBook.Entry {
    /// The fields of the entry's record (docs/development/formats/intake.md).
    package var fields: [[UInt8]] {
        var words = [isAccount ? "account" : "id"]
        if isBrowser { words.append("browser") }
        if isGuest { words.append("guest") }
        if isSubscriber { words.append("subscriber") }
        if let firstBuyer { words.append("buyer=\(firstBuyer)") }
        if let checkout { words.append("checkout=\(checkout)") }
        if let paysFor { words.append("pays=\(paysFor)") }
        words += logins.map { "login=\($0)" }
        words += imported.map { "imported=\($0)" }
        let marks: [[UInt8]] = words.map { Array($0.utf8) }
        return [id] + marks + addresses
    }

    /// There must be at least two fields.
    package init(fields: [[UInt8]]) {
        self.init(id: fields[0], isAccount: fields[1].elementsEqual("account".utf8))
        for field in fields[2...] {
            if field.elementsEqual("browser".utf8) {
                isBrowser = true
            } else if field.elementsEqual("guest".utf8) {
                isGuest = true
            } else if field.elementsEqual("subscriber".utf8) {
                isSubscriber = true
            } else if let buyer = Self.digest(in: field, after: "buyer=") {
                firstBuyer = buyer
            } else if let address = Self.digest(in: field, after: "checkout=") {
                checkout = address
            } else if let buyer = Self.digest(in: field, after: "pays=") {
                paysFor = buyer
            } else if let login = Self.digest(in: field, after: "login=") {
                logins.append(login)
            } else if let address = Self.digest(in: field, after: "imported=") {
                imported.append(address)
            } else {
                addresses.append(field)
            }
        }
    }

    private static func digest(in field: [UInt8], after prefix: String) -> Digest? {
        field.starts(with: prefix.utf8) ? Digest(hexBytes: field.dropFirst(prefix.count)) : nil
    }
}
