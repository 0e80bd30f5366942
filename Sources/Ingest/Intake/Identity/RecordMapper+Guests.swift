// Decides whose order an input reports from a browser in which nobody is signed in
// (docs/development/details/identity.md, "Orders of guests"). If the order has an email address, that address is the
// customer if rfmd knows it, or if the browser is somebody else's.
import Codec
import Model

/// The person who has made a call, such as a tracker's.
struct Caller {
    enum Kind {
        /// The caller is signed in.
        case account
        /// The caller links a browser in an input that is no tracker. That only notes their address.
        case member
        /// The caller is not signed in, and the call concerns no order.
        case visitor
        /// The caller orders under the browser's anonymous id.
        case buyer
        /// The caller orders with a known address or in somebody else's browser, so their id is their address.
        case guest
    }

    var kind: Kind
    /// The customer id in the record.
    var namedID: [UInt8]
    var address: [UInt8]?
    /// False if the call's traits may be those of somebody else than the guest.
    var ownsTraits = true
    /// True if a guest orders in a browser that is nobody else's, and that is therefore linked to them.
    var takesBrowser = false
    /// True if an anonymous order has the address only from its checkout.
    var isKnownByCheckout = false

    var id: [UInt8] { kind == .guest ? address ?? namedID : namedID }
    var addressDigest: Digest? { address.map { Digest(of: $0) } }

    /// Returns the email contact that the call's traits lack, unless the order has gone to another customer.
    func contact(of customer: UnsafeRawBufferPointer) -> [UInt8]? {
        isKnownByCheckout && customer.elementsEqual(id) ? address : nil
    }
}

/// The email addresses in a call.
private struct GivenAddresses {
    let inTraits: [UInt8]?
    let atCheckout: [UInt8]?

    /// The checkout comes first, because a browser may keep the traits of its previous user.
    var ofBuyer: [UInt8]? { atCheckout ?? inTraits }

    func guest(in browser: [UInt8]) -> Caller {
        Caller(
            kind: .guest, namedID: browser, address: ofBuyer, ownsTraits: (inTraits ?? ofBuyer) == ofBuyer,
            isKnownByCheckout: inTraits != ofBuyer)
    }
}

/// What the earlier calls of the current batch have said, which the router has not seen yet.
struct EarlierCalls {
    fileprivate var addresses: [Caller.Kind: [[UInt8]: Set<Digest>]] = [:]
    /// The first account that has signed in to each browser.
    fileprivate var logins: [[UInt8]: [UInt8]] = [:]
    /// The addresses of accounts and guests.
    fileprivate var known: Set<Digest> = []

    fileprivate mutating func add(_ caller: Caller, in browsers: [[UInt8]]) {
        if let address = caller.addressDigest {
            addresses[caller.kind, default: [:]][caller.id, default: []].insert(address)
            if caller.kind == .account || caller.kind == .guest { known.insert(address) }
            if caller.takesBrowser { addresses[.buyer, default: [:]][caller.namedID, default: []].insert(address) }
        }
        for browser in browsers where caller.kind == .account && logins[browser] == nil { logins[browser] = caller.id }
    }
}

extension RecordMapper {
    /// Returns nil if the current item says nothing about who uses the browser.
    func findCaller(_ rule: MappingRule, _ order: Range<Int>?) -> Caller? {
        guard !view.record.isLimitedToClicks, let router, let marks = rule.anonymousCaller,
            let named = try? fields.identifier(rule, .customerID)
        else { return nil }
        let isSignedIn = !isAnonymous(named, by: marks, rule)
        // A refund or a repeat follows its order, whoever uses the browser by now.
        if !isSignedIn || rule.kind == .refund, let order, let stored = owner(of: order, isProvisional: false),
            !fields.bytes(stored).isPlaceholderCustomer
        {
            let buyer = Array(fields.bytes(stored))
            let given = givenAddresses(rule, router)
            if router.book[buyer]?.isGuest == true || !earlierAddresses(of: buyer, as: .guest).isEmpty {
                return Caller(
                    kind: .guest, namedID: Array(fields.bytes(named)), address: buyer,
                    ownsTraits: (given.inTraits ?? given.atCheckout) == buyer)
            }
            if !isSignedIn && given.ofBuyer != buyer { return nil }
        }
        if mapping.isTracker { return trackerCaller(Array(fields.bytes(named)), isSignedIn: isSignedIn, rule, router) }
        return isSignedIn ? member(named, rule, router) : nativeGuest(named, rule, router)
    }

    private func trackerCaller(_ id: [UInt8], isSignedIn: Bool, _ rule: MappingRule, _ router: CustomerRouter)
        -> Caller?
    {
        let given = givenAddresses(rule, router)
        if isSignedIn {
            // An account may order for somebody else, so the checkout's address only stands in for an unknown one.
            let standIn = given.atCheckout != nil && router.ownAddresses(of: id).isEmpty ? given.atCheckout : nil
            return router.isStaff(id) ? nil : Caller(kind: .account, namedID: id, address: given.inTraits ?? standIn)
        }
        guard let address = given.ofBuyer else { return nil }
        if !rule.concernsOrder { return Caller(kind: .visitor, namedID: id, address: address) }
        let isBrowserFree = isFree(id, for: address, router)
        let looksLikeGuest =
            isBrowserFree
            ? isKnown(address, router)
            : addressesOfHolder(of: id, router)?.contains(Digest(of: address).salted(with: id)) == false
        if ordersAsGuest(address, in: id, looksLikeGuest: looksLikeGuest, rule, router) {
            var guest = given.guest(in: id)
            guest.takesBrowser = rule.kind != .refund && router.erased[id] == nil && isBrowserFree
            return guest
        }
        if rule.kind == .refund { return nil }
        // Traits with another address keep it, so that their consent is not taken for the buyer's.
        return Caller(kind: .buyer, namedID: id, address: address, isKnownByCheckout: given.inTraits == nil)
    }

    /// Returns the account that links a browser in an input that is no tracker, if it gives an address.
    private func member(_ named: Range<Int>, _ rule: MappingRule, _ router: CustomerRouter) -> Caller? {
        guard fields.customerIDs(rule.also, rule).contains(where: { $0.plainAddress == nil }),
            let address = givenAddresses(rule, router).inTraits
        else { return nil }
        let id = Array(fields.bytes(named))
        return id.plainAddress != nil || router.isStaff(id) ? nil : Caller(kind: .member, namedID: id, address: address)
    }

    /// An input that is no tracker names its customers itself. It is overruled only for an anonymous order in the
    /// browser of an account that is known by other addresses.
    private func nativeGuest(_ named: Range<Int>, _ rule: MappingRule, _ router: CustomerRouter) -> Caller? {
        guard rule.kind == .purchase || rule.kind == .order else { return nil }
        let (id, given) = (Array(fields.bytes(named)), givenAddresses(rule, router))
        guard let address = given.ofBuyer, !router.isStaff(id) else { return nil }
        let known = router.aliases[id] == nil ? [] : router.ownAddresses(of: id)
        let looksLikeGuest = !known.isEmpty && !known.contains(Digest(of: address))
        return ordersAsGuest(address, in: id, looksLikeGuest: looksLikeGuest, rule, router) ? given.guest(in: id) : nil
    }

    /// Passes the caller on to the router, and stores the owner of an anonymous purchase for its refunds.
    func attach(_ caller: Caller, to event: inout Event, _ order: Range<Int>?, _ customer: Range<Int>) {
        guard fields.bytes(customer).elementsEqual(caller.id) else { return }
        event.caller = caller
        earlierCalls?.add(caller, in: event.also)
        if caller.kind == .guest { event.sale?.hasWeakBuyer = true }
        if caller.kind == .buyer || caller.kind == .guest, event.kind == .purchase, let order {
            newOwners.append(NewOwner(order: order, customer: customer, isProvisional: false))
        }
    }

    /// Returns true if the current item is an anonymous call in a browser whose holder has only other addresses.
    func isStranger(with addresses: [[UInt8]], _ rule: MappingRule) -> Bool {
        guard !addresses.isEmpty, let router, let named = try? fields.identifier(rule, .customerID),
            isAnonymous(named, by: rule.anonymousCaller, rule)
        else { return false }
        guard mapping.isTracker else { return nativeGuest(named, rule, router) != nil }
        let browser = Array(fields.bytes(named))
        let known = addressesOfHolder(of: browser, router) ?? []
        return !known.isEmpty && !addresses.contains { known.contains(Digest(of: $0).salted(with: browser)) }
    }

    private func givenAddresses(_ rule: MappingRule, _ router: CustomerRouter) -> GivenAddresses {
        GivenAddresses(
            inTraits: router.usableAddresses(fields.customerIDs(rule.portrait.addresses, rule)).first,
            atCheckout: router.usableAddresses(fields.customerIDs(rule.portrait.checkoutAddresses, rule)).first)
    }

    /// Returns true if an earlier reading has found this guest, or if the order looks like that of a new one.
    private func ordersAsGuest(
        _ address: [UInt8], in browser: [UInt8], looksLikeGuest: Bool, _ rule: MappingRule, _ router: CustomerRouter
    ) -> Bool {
        router.wasGuest(address, in: browser) || looksLikeGuest && !precedesErasure(of: browser, rule, router)
    }

    /// Returns true for an order from before the browser's erasure. It may be the erased person's, and must not return
    /// under their address.
    private func precedesErasure(of browser: [UInt8], _ rule: MappingRule, _ router: CustomerRouter) -> Bool {
        guard let erasure = router.erased[browser], let time = try? fields.time(rule, .occurredAt) else { return false }
        return router.drops(erasure, at: time, isOrder: true)
    }

    /// Returns true if the browser is not linked, and nobody with another address holds it.
    private func isFree(_ browser: [UInt8], for address: [UInt8], _ router: CustomerRouter) -> Bool {
        guard router.aliases[browser] == nil, earlierCalls?.logins[browser] == nil else { return false }
        return addressesOfHolder(of: browser, router)?.contains(Digest(of: address).salted(with: browser)) ?? true
    }

    /// Returns true if the address is an account's, or is itself the id of a buyer.
    private func isKnown(_ address: [UInt8], _ router: CustomerRouter) -> Bool {
        let digest = Digest(of: address)
        if router.aliases[address] != nil || !router.book.accounts(with: digest).isEmpty { return true }
        return owners.hasOrdered(address) || earlierCalls?.known.contains(digest) == true
    }

    /// Returns the salted addresses of the browser's account. If it has none, they are those that were given in the
    /// browser before the login. Returns nil if the browser is nobody's yet.
    private func addressesOfHolder(of browser: [UInt8], _ router: CustomerRouter) -> [Digest]? {
        let buyers = earlierAddresses(of: browser, as: .buyer).map { $0.salted(with: browser) }
        let anonymous = router.anonymousHolder(of: browser) + buyers
        var account = router.aliases.survivor(of: browser)
        if account == browser {
            if !anonymous.isEmpty { return anonymous }
            guard let login = earlierCalls?.logins[browser] else { return nil }
            account = login
        }
        let own = router.ownAddresses(of: account) + earlierAddresses(of: account, as: .account)
        if !own.isEmpty { return own.map { $0.salted(with: browser) } }
        let given: [[UInt8]] = router.book[browser]?.addresses ?? []
        return anonymous + given.map { Digest(of: $0).salted(with: browser) }
    }

    private func earlierAddresses(of id: [UInt8], as kind: Caller.Kind) -> Set<Digest> {
        earlierCalls?.addresses[kind]?[id] ?? []
    }
}
