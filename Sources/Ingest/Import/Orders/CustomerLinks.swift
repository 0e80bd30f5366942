// Links the email addresses in the imported files to customer accounts, and tracks which customers have been erased. It
// uses the same `CustomerRouter` as the daemon, so imported and live orders are linked by the same rules. Live records
// are the ones that are already in Kafka.
import Codec
import Intake
import Model

/// The links of one import. A link merges an email address into the account that it belongs to. They take effect only
/// if the configuration has `identity` or `erasure`. All stored ids include the shop's id prefixes.
final class CustomerLinks {
    /// Evidence from one row that an email address belongs to an account.
    struct Claim {
        var address: String
        var account: String
        var time: Int64
        /// True if `address` is a payer, which no order lists in `also`. The link then gets an event of its own.
        var isOfPayer = false
    }

    let identity: IdentityPolicy?
    let prefixes: ShopPrefixes
    /// The email address of each order whose row has both an address and an account id, keyed by ledger index.
    var addresses: [Int32: String] = [:]
    /// The original email address of each order that the import has reassigned to an account, keyed by ledger index.
    var guestAddresses: [Int32: String] = [:]
    /// The ledger indexes of the orders that belong to erased people.
    var erasedOrders: Set<Int32> = []
    /// True if the live records are incomplete. Any address may then already be a customer in rfmd, so all links are
    /// postponed until after the orders.
    var postponesAllLinks = false
    /// The merges that rfmd has already carried out.
    private(set) var liveAliases = AliasTable()
    var erased = ErasedList()
    /// Without `identity`, the shop's customer for each payer.
    private var buyersOfPayers: [String: String] = [:]
    private var router: CustomerRouter
    private var claims: [Claim] = []
    /// The claims that resulted in a link.
    private(set) var accepted: [Claim] = []
    /// The linked addresses from the customer export, keyed by account.
    private var exportedAddresses: [String: [String]] = [:]
    /// The linked addresses that appear as customer ids in the live records.
    private var liveGuests: Set<[UInt8]> = []

    init(_ identity: IdentityPolicy?, _ prefixes: ShopPrefixes, joinsPayers: Bool) {
        var identity = identity
        identity?.joinsPayers = joinsPayers
        (self.identity, self.prefixes) = (identity, prefixes)
        router = CustomerRouter(identity: identity, erasure: nil)
    }

    static func isPayer(_ id: String) -> Bool { id.hasPrefix(CustomerRouter.payerPrefix) }

    var aliases: AliasTable { router.aliases }

    /// Returns true if `identity.ignore` matches `id`. Pass the id as it appears in the files, without prefixes.
    func ignores(_ id: String) -> Bool {
        guard let identity, !identity.ignored.isEmpty else { return false }
        return identity.ignores(Array(prefixes.customer(id).utf8))
    }

    // MARK: Linking

    /// Adds an alternative identifier, such as an email address, that the customer export lists for an account. Returns
    /// false if `name` must not be mapped to that account.
    func addFromCustomerExport(_ name: String, of account: String) -> Bool {
        if ignores(name) || ignores(account) { return false }
        guard identity != nil, name.utf8.contains(0x40) else { return true }
        let claim = Claim(
            address: prefixes.customer(name), account: prefixes.customer(account), time: Limits.earliestTime)
        guard add(claim) else { return false }
        exportedAddresses[claim.account, default: []].append(claim.address)
        return true
    }

    /// Adds a claim, and returns true if it results in a link. The first claim to an address wins.
    @discardableResult
    func add(_ claim: Claim) -> Bool {
        claims.append(claim)
        let (holder, claimant) = (person(claim.address), person(claim.account))
        guard router.link(Array(claim.address.utf8), to: Array(claim.account.utf8), at: claim.time) else {
            return false
        }
        // If a payer shares the address with another customer, the router has linked the payer instead.
        if person(claimant) != claimant {
            accepted.append(Claim(address: claimant, account: holder, time: claim.time, isOfPayer: true))
        } else if holder != claim.address {
            accepted.append(Claim(address: holder, account: claimant, time: claim.time, isOfPayer: true))
        } else {
            accepted.append(claim)
        }
        return true
    }

    /// Links the id that a payment provider has for a buyer to the shop's id. The first claim to a payer wins.
    func add(payer: String, to buyer: String, at time: Int64) {
        if person(payer) == person(buyer) { return }
        if identity == nil {
            if buyersOfPayers[payer] == nil { buyersOfPayers[payer] = person(buyer) }
        } else {
            add(Claim(address: payer, account: buyer, time: time, isOfPayer: true))
        }
    }

    /// Returns the id that remains once all links have taken effect.
    func person(_ id: String) -> String {
        if router.aliases.isEmpty { return buyersOfPayers[id] ?? id }
        return String(decoding: router.aliases.survivor(of: Array(id.utf8)), as: UTF8.self)
    }

    /// Recomputes all links from the claims, taking into account the merges and erasures that rfmd has already carried
    /// out.
    func recomputeLinks(after aliases: AliasTable) {
        liveAliases = aliases
        router = CustomerRouter(identity: identity, erasure: nil, aliases: aliases, erased: erased)
        accepted = []
        for claim in exchange(&claims, with: []) { add(claim) }
    }

    /// Records that the live records have a customer with this id.
    func addLiveCustomer(_ id: String) {
        if accepted.isEmpty { return }
        let id = Array(id.utf8)
        if router.aliases[id] != nil { liveGuests.insert(id) }
    }

    /// Returns true if this address must be linked only after all orders have been sent. If rfmd already knows the
    /// guest, it may have kept only the totals of the guest's old orders. Those orders would count twice if they were
    /// sent to the account before the merge has finished.
    func isPostponed(_ id: [UInt8]) -> Bool {
        (postponesAllLinks || liveGuests.contains(id)) && router.aliases[id] != nil && liveAliases[id] == nil
    }

    // MARK: Results

    /// Returns the id under which a customer's events are written.
    func customer(_ id: String) -> String {
        if router.aliases.isEmpty { return id }
        let live = liveAliases.survivor(of: Array(id.utf8))
        return String(decoding: isPostponed(live) ? live : router.aliases.survivor(of: live), as: UTF8.self)
    }

    /// Appends the JSON member `also` to an event. This member lists the customer's other ids, and is omitted if the
    /// customer has no linked addresses. `id` is the customer's id in the ledger.
    func appendAlso(of id: String, order: Int32?, at time: Int64, to buffer: ByteBuffer) {
        if accepted.isEmpty { return }
        let (written, person) = (customer(id), router.aliases.survivor(of: Array(id.utf8)))
        let orderAddress: String? = order.flatMap { addresses[$0] ?? guestAddresses[$0] }
        var candidates = [orderAddress ?? id]
        candidates += exportedAddresses[written] ?? []
        var seen: Set<String> = [written]
        for address in candidates {
            let bytes = Array(address.utf8)
            guard router.aliases[bytes] != nil, router.aliases.survivor(of: bytes) == person, !isPostponed(bytes),
                !isErased(address, at: time, isOrder: order != nil), seen.insert(address).inserted
            else { continue }
            buffer.append(text: seen.count == 2 ? ",\"also\":[" : ",")
            buffer.appendJSON(address)
        }
        if seen.count > 1 { buffer.append(UInt8(ascii: "]")) }
    }

    // MARK: Erasure

    /// Returns true if an event at `time` is covered by an erasure of this id or of its linked account.
    func isErased(_ id: String, at time: Int64, isOrder: Bool) -> Bool {
        if erased.isEmpty { return false }
        let id = Array(id.utf8)
        let person = liveAliases[id] == nil ? router.aliases.survivor(of: id) : id
        return [id, person].contains { erased[$0]?.drops(at: time, isOrder: isOrder) == true }
    }
}
