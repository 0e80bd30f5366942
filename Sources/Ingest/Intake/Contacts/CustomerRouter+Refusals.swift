// Carries a refusal from the person to their email addresses, and from an address to everyone who uses it
// (docs/people/consent.md). It does not go on to their other addresses, except for one that is their id, so one shared
// address cannot silence a chain of strangers.
import Codec
import Model

extension CustomerRouter {
    /// Passes what an event says about consents on to its addresses, and gives its customer the refusals of those
    /// addresses. It also marks a stranger's call. Call it after the event's links, and before the event is passed on.
    func routeConsents(of event: inout RecordMapper.Event, receivedAt: Int64, now: Int64, _ emit: (Output) -> Void) {
        guard identity != nil, let (said, contacts) = consents?.read(event, receivedAt: receivedAt, now: now) else {
            return
        }
        let namedID = Array(event.customer)
        let (person, given) = (aliases.survivor(of: namedID), addresses(in: event, contacts))
        if event.call != nil && person != namedID {
            // An anonymous call from a linked browser lifts no refusal, and gives the account no address.
            let imported: [Digest] = book[person]?.imported ?? []
            let used = addingAddresses(of: person, to: []).map { Digest(of: $0) } + imported
            guard !given.isEmpty && !used.isEmpty && !given.contains(where: { used.contains(Digest(of: $0)) }) else {
                return apply(said.refusals, toAddressesOf: namedID, given, event, emit)
            }
            event.call = .stranger
        }
        if event.call == .stranger {
            for address in given { apply(said.refusals, toAddress: address, from: person, event, emit) }
            return
        }
        // An anonymous click makes no entry in the book, because nothing would ever remove it. A visitor who signs up
        // with an address needs one, or a later refusal by that address would miss the customer they become.
        let isAnonymousClick = event.kind == .click && (event.isAnonymous || event.also.contains(namedID))
        if isStaff(namedID) || isAnonymousClick { return apply(said, toAddressesOf: namedID, given, event, emit) }
        for address in given where aliases.survivor(of: address) != person { noteUse(of: address, by: person) }
        if event.call != nil, event.caller?.kind != .guest, var entry = book[person], !entry.isAccount {
            entry.isBrowser = true
            setBookEntry(entry, for: person)
        }
        apply(said, toAddressesOf: namedID, given, event, emit)
        var inherited = said
        inherited.add(refusals(of: said.isEmpty ? given : addingAddresses(of: namedID, to: given)))
        inherited.statements.removeAll(where: said.statements.contains)
        apply(inherited, toCustomer: person, event, emit)
    }

    /// Applies a person's own statements to the addresses that the event has `given`, and to those that they use.
    private func apply(
        _ said: ContactHistory, toAddressesOf id: [UInt8], _ given: [[UInt8]], _ event: RecordMapper.Event,
        _ emit: (Output) -> Void
    ) {
        if said.isEmpty { return }
        let person = aliases.survivor(of: id)
        // A grant that names its address lifts no refusal of the person's other addresses.
        let general = ContactHistory(statements: said.statements.filter { $0.address == .absent })
        for address in addingAddresses(of: id, to: given) where identity != nil {
            apply(given.contains(address) ? said : general, toAddress: address, from: person, event, emit)
        }
        apply(said, toID: person, except: person, event, emit)
    }

    /// Returns true if an anonymous call in a linked browser lists an address that the account does not use. A link
    /// would give the account the contacts and grants of whoever has that address.
    func isAddressOfStranger(_ id: [UInt8], in event: RecordMapper.Event) -> Bool {
        guard event.call != nil, aliases[Array(event.customer)] != nil, let address = id.plainAddress else {
            return false
        }
        return !addingAddresses(of: Array(event.customer), to: []).contains(address)
    }

    /// Gives the survivor the refusals of a merged id and its addresses. Its shard has them only if it was a customer.
    func passRefusals(of id: [UInt8], to survivor: [UInt8], _ event: RecordMapper.Event, _ emit: (Output) -> Void) {
        apply(refusals(of: [id] + (book[id]?.addresses ?? [])), toCustomer: survivor, event, emit)
    }

    /// Returns true for an order with which an erased id may return.
    func mayReturn(with event: RecordMapper.Event) -> Bool {
        event.isOrder && !erased.isEmpty && isGone(Array(event.customer))
    }

    /// Sends the grants in the ledger to the shard of an id that returns. That shard may remember a refusal of the id,
    /// but the grant that lifted it went to the person's shard. An address is left out, because before 0.8.0 its
    /// history also held the grant of any account that uses it.
    func passLiftingGrants(_ event: RecordMapper.Event, _ emit: (Output) -> Void) {
        guard Array(event.customer).plainAddress == nil, let history = ledger.recall(event.customer) else { return }
        let grants = ContactHistory(statements: history.statements.filter { !$0.isRefusal }, erasedAt: history.erasedAt)
        sendToShard(grants, of: Array(event.customer), event, emit)
    }

    /// Keeps the refusals in an event that is dropped because its id was erased. The person may return or have returned,
    /// and others may use the address.
    func keepRefusals(ofErased event: RecordMapper.Event, receivedAt: Int64, now: Int64, _ emit: (Output) -> Void) {
        guard let (said, contacts) = consents?.read(event, receivedAt: receivedAt, now: now), !said.refusals.isEmpty
        else { return }
        let namedID = Array(event.customer)
        apply(said.refusals, toAddressesOf: namedID, addresses(in: event, contacts), event, emit)
        sendToShard(said.refusals, of: aliases.survivor(of: namedID), event, emit)
    }

    /// Returns the plain spelling if the event is an unsubscribe that spells an address in a new way. Under its own
    /// spelling, the event would make a second, empty customer.
    func plainAddress(ofUnsubscribe event: RecordMapper.Event) -> [UInt8]? {
        guard identity != nil, event.kind == .feedback, event.time == nil, book[Array(event.customer)] == nil,
            let address = event.customer.respelledAddress, !isGone(address)
        else { return nil }
        return address
    }

    func refusals(in event: RecordMapper.Event, receivedAt: Int64, now: Int64) -> ContactHistory {
        consents?.read(event, receivedAt: receivedAt, now: now).said.refusals ?? ContactHistory()
    }

    func refusals(of ids: [[UInt8]]) -> ContactHistory {
        ids.compactMap { ledger[$0] }.reduce(into: ContactHistory()) { $0.add($1.refusals) }
    }

    /// Returns true for an erased id, which must not be written to a topic again.
    private func isGone(_ id: [UInt8]) -> Bool { erased[id].map { $0.returnedAt == nil } ?? false }

    func addToLedger(_ history: ContactHistory, for id: [UInt8]) {
        let record = id.withUnsafeBytes { ledger.add(history, for: $0, writer: ContactLedger.intakeWriter) }
        if let record { changes.contactRecords.append(record) }
    }

    func noteUse(of address: [UInt8], by id: [UInt8]) {
        var entry = book[id] ?? AddressBook.Entry(id: id)
        if entry.addresses.contains(address) { return }
        entry.addresses = entry.addresses.suffix(AddressBook.addressesPerID - 1) + [address]
        setBookEntry(entry, for: id)
    }

    func setBookEntry(_ entry: AddressBook.Entry?, for id: [UInt8]) {
        if book[id] == entry { return }
        book[id] = entry
        changes.bookEntries.append((id, entry))
    }

    private func addresses(in event: RecordMapper.Event, _ contacts: [[UInt8]]) -> [[UInt8]] {
        usableAddresses([Array(event.customer)] + event.also + event.addresses + contacts)
    }

    private func addingAddresses(of id: [UInt8], to addresses: [[UInt8]]) -> [[UInt8]] {
        if isStaff(id) { return addresses }
        let person = aliases.survivor(of: id)
        let ids = [person] + aliases.aliases(of: person)
        return usableAddresses(addresses + ids + ids.flatMap { book[$0]?.addresses ?? [] })
    }

    func usableAddresses(_ texts: [[UInt8]]) -> [[UInt8]] {
        var seen: Set<[UInt8]> = []
        return texts.compactMap(\.plainAddress).filter {
            $0.count <= Limits.customerIDBytes && identity?.ignores($0) != true
                && !$0.withUnsafeBytes(\.isPlaceholderCustomer) && seen.insert($0).inserted
        }
    }

    /// Records statements for an address, and sends them to its other users. A grant reaches them only if the address
    /// itself is the event's customer, because one account cannot agree for another.
    private func apply(
        _ said: ContactHistory, toAddress address: [UInt8], from person: [UInt8], _ event: RecordMapper.Event,
        _ emit: (Output) -> Void
    ) {
        // A crowd gets no repeats, or thousands of accounts with one made-up address would all write to each other.
        let refused = book.isCrowded(address) ? ledger[address]?.refusals.statements.map(\.consent) ?? [] : []
        if aliases.survivor(of: address) == person {
            addToLedger(said, for: address)
        } else {
            addToLedger(said.refusals, for: address)
            let record = address.withUnsafeBytes { ledger.addGrants(ofUser: said, for: $0) }
            if let record { changes.contactRecords.append(record) }
        }
        var news = said
        if Array(event.customer).plainAddress != address {
            news.statements.removeAll { !$0.isRefusal || refused.contains($0.consent) }
        }
        if news.isEmpty { return }
        for (index, statement) in news.statements.enumerated()
        where !statement.isRefusal && consents?.readsAddresses == true {
            news.statements[index].address = address.withUnsafeBytes(AddressDigest.init(of:))
        }
        for user in users(of: address) where user != person {
            apply(news, toCustomer: user, except: person, event, emit)
        }
    }

    private func users(of address: [UInt8]) -> [[UInt8]] {
        var seen: Set<[UInt8]> = []
        return ([address] + book.users(of: address)).map(aliases.survivor).filter { seen.insert($0).inserted }
    }

    /// Applies statements to a customer's id and to their state in the shard. `author` is the customer whose own event carries them.
    private func apply(
        _ history: ContactHistory, toCustomer id: [UInt8], except author: [UInt8]? = nil, _ event: RecordMapper.Event,
        _ emit: (Output) -> Void
    ) {
        if history.isEmpty || isGone(id) { return }
        apply(history, toID: id, except: author ?? id, event, emit)
        sendToShard(history, of: id, event, emit)
    }

    /// Records statements for an id. If the id is an address, that address now refuses too, so a refusal that is new to
    /// it goes on to its users. A new customer under another spelling would get it from the ledger in any case.
    private func apply(
        _ history: ContactHistory, toID id: [UInt8], except author: [UInt8], _ event: RecordMapper.Event,
        _ emit: (Output) -> Void
    ) {
        var waiting = [(history, id)]
        while let (history, id) = waiting.popLast() {
            let before = refusals(of: [id]).statements
            addToLedger(history, for: id)
            guard identity != nil, let address = usableAddresses([id]).first else { continue }
            var news = refusals(of: [id])
            news.statements.removeAll { new in
                before.contains { $0 == new || $0.consent == new.consent && book.isCrowded(address) }
            }
            if news.isEmpty { continue }
            for user in users(of: address) where user != id && user != author && !isGone(user) {
                waiting.append((news, user))
                emit(control(news, for: user, event))
            }
        }
    }

    /// Gives statements to one customer, and to nobody else.
    func sendToShard(_ history: ContactHistory, of id: [UInt8], _ event: RecordMapper.Event, _ emit: (Output) -> Void) {
        if history.isEmpty || isGone(id) { return }
        // The shard notes this too, but the router would see that only after a restart.
        addToLedger(history, for: id)
        emit(control(history, for: id, event))
    }

    private func control(_ history: ContactHistory, for id: [UInt8], _ event: RecordMapper.Event) -> Output {
        var record = ControlRecord(.consent, time: event.time ?? history.statements.map(\.time).max())
        record.state = history.encoded
        return .control(record, customer: id, isBackfill: event.isBackfill)
    }
}
