// Keeps the people who share a browser apart by the email addresses in a tracker's calls, and joins a guest to the
// account with their address (docs/development/details/identity.md, "Orders of guests"). An account's addresses are
// erased with it.
import Model

extension Digest {
    /// Salts an address's digest for what is noted about a browser, which the person's erasure may not reach.
    func salted(with browser: [UInt8]) -> Digest {
        Array(description.utf8).withUnsafeBytes { Digest(of: $0, salt: browser) }
    }
}

extension CustomerRouter {
    /// Returns the salted addresses of whoever holds a browser because they have ordered or refused in it anonymously.
    func anonymousHolder(of browser: [UInt8]) -> [Digest] {
        guard let entry = book[browser], entry.isBrowser else { return [] }
        if let buyer = entry.firstBuyer { return [buyer] }
        return refusals(of: entry.addresses).isEmpty ? [] : entry.addresses.map { Digest(of: $0).salted(with: browser) }
    }

    /// Returns a person's addresses, except for those from anonymous calls, which may be a stranger's.
    func ownAddresses(of id: [UInt8]) -> [Digest] {
        let person = aliases.survivor(of: id)
        let ids = [person] + aliases.aliases(of: person)
        let entries = ids.compactMap { book[$0] }.filter { !$0.isBrowser }
        let addresses = usableAddresses(ids + entries.flatMap(\.addresses))
        return addresses.map { Digest(of: $0) } + entries.flatMap(\.claims)
    }

    /// Returns true if any reading has found this guest in the browser. A recount cannot find that out again once the
    /// browser's holder is erased.
    func wasGuest(_ address: [UInt8], in browser: [UInt8]) -> Bool {
        erased.declined[Digest(of: address).salted(with: browser)] != nil
    }

    /// Notes the caller's address. If a guest and an account both have it, the guest is linked to the account.
    func noteCaller(of event: RecordMapper.Event, at time: Int64, now: Int64, _ emit: (Output) -> Void) {
        guard let caller = event.caller, let address = caller.address, event.kind != .refund else { return }
        let digest = Digest(of: address)
        var entry = book[caller.id] ?? AddressBook.Entry(id: caller.id)
        switch caller.kind {
        case .visitor: return
        case .buyer:
            entry.isBrowser = true
            entry.firstBuyer = entry.firstBuyer ?? digest.salted(with: caller.id)
        case .guest:
            entry.isGuest = true
            if erasure != nil { decline(digest.salted(with: caller.namedID), nil) }
        case .account, .member:
            if entry.logins.contains(digest) { return }
            entry.logins = entry.logins.suffix(AddressBook.addressesPerID - 1) + [digest]
        }
        setBookEntry(entry, for: caller.id)
        if event.customer.elementsEqual(caller.id) { linkToAccount(address, event, at: time, now: now, emit) }
        // If the shop has reported the sale too, the event names the shop's buyer.
        if caller.takesBrowser { link(caller.namedID, to: Array(event.customer), event, at: time, now: now, emit) }
    }

    /// Sends a stranger's sign-up to their address too. It keeps the mark of a stranger's call, so the engine accepts it
    /// only for a customer who has that address at present.
    func passOnSignUp(_ event: RecordMapper.Event, at time: Int64, now: Int64, _ emit: (Output) -> Void) {
        guard event.call == .stranger, event.kind == .profile, let address = event.caller?.address,
            !drops(erased[address], at: time), consents?.isSignUp(event) == true
        else { return }
        var entry = book[address] ?? AddressBook.Entry(id: address)
        entry.isSubscriber = true
        setBookEntry(entry, for: address)
        linkToAccount(address, event, at: time, now: now, emit)
        var signUp = event
        signUp.staysAnonymous = aliases[address] == nil
        emit(.event(signUp, survivor: aliases.survivor(of: address)))
    }

    /// Links a guest or a subscriber to the account that an import gave their address, or else to the only one that
    /// has signed in with it.
    private func linkToAccount(
        _ address: [UInt8], _ event: RecordMapper.Event, at time: Int64, now: Int64, _ emit: (Output) -> Void
    ) {
        // An address that has signed in is an account itself.
        guard let entry = book[address], entry.logins.isEmpty, aliases[address] == nil else { return }
        let digest = Digest(of: address)
        let claimants = book.accounts(with: digest)
        let imported = claimants.filter { book[$0]?.imported.contains(digest) == true }
        let accounts = Set((imported.isEmpty ? claimants : imported).map(aliases.survivor))
        guard accounts.count == 1, let account = accounts.first else { return }
        // An account that merely changes to a subscriber's address may be somebody else's, who has not agreed.
        if entry.isGuest || entry.isSubscriber && Set(ownAddresses(of: account)) == [digest] {
            link(address, to: account, event, at: time, now: now, emit)
        }
    }

    /// Returns true if a login must not link a browser, because it holds somebody else's orders or refusals.
    func leavesToHolder(_ browser: [UInt8], in event: RecordMapper.Event) -> Bool {
        guard let caller = event.caller, caller.kind == .account, aliases[browser] == nil else { return false }
        let holder = anonymousHolder(of: browser)
        if holder.isEmpty { return false }
        let own = ownAddresses(of: caller.id)
        if own.isEmpty || own.contains(where: { holder.contains($0.salted(with: browser)) }) { return false }
        counts.refusedLinks += 1
        return true
    }

    /// Forgets what strangers gave as their address in an account's browser. The account must have signed in with an
    /// address, because otherwise it may have taken the browser's as its contact, whose refusals must still reach it.
    func forgetStrangers(in browser: [UInt8], _ event: RecordMapper.Event) {
        guard let caller = event.caller, caller.kind != .member, var entry = book[browser], entry.isBrowser,
            !entry.addresses.isEmpty,
            book[caller.id]?.logins.isEmpty == false, aliases.survivor(of: browser) == aliases.survivor(of: caller.id)
        else { return }
        let own = ownAddresses(of: caller.id)
        entry.addresses.removeAll { !own.contains(Digest(of: $0)) }
        setBookEntry(entry, for: browser)
    }

    /// Returns true if an anonymous call gives only new addresses in an unlinked browser in which somebody has ordered.
    func isStrangerToBuyer(_ event: RecordMapper.Event) -> Bool {
        guard event.call != nil, let entry = book[Array(event.customer)], entry.isBrowser, aliases[entry.id] == nil,
            let buyer = entry.firstBuyer
        else { return false }
        var given = event.addresses
        if let address = event.caller?.address { given.append(address) }
        return !given.isEmpty
            && !given.contains { Digest(of: $0).salted(with: entry.id) == buyer || entry.addresses.contains($0) }
    }
}
