// Determines which customer each mapped event belongs to, and turns merges and erase requests into control records for
// the shards (docs/development/decisions/0051). The router sees all records in a single order, so it alone decides who
// is merged or erased.
//
// An id that was merged is an alias, and the id that remains is its survivor. A merge is either explicitly requested or
// inferred. An inferred merge, called a link, happens when an event lists additional ids for its customer. The router
// sends `leave` to the alias's shard and `suspend` to the survivor's. The alias's shard replies with the alias's state
// on the relay topic, and the router forwards that state in a `join`. Until then, the merge is open.
import Codec
import Model

package final class CustomerRouter {
    package enum Output {
        /// An event for `survivor`. If `survivor` is nil, the event is for the customer that it names.
        case event(RecordMapper.Event, survivor: [UInt8]?)
        case control(ControlRecord, customer: [UInt8], isBackfill: Bool)
    }

    /// The changes to the router's state. They must be stored in the same transaction as the outputs.
    package struct Changes {
        /// The aliases that have changed. `alias` is nil if the alias was removed.
        package var aliases: [(id: [UInt8], alias: AliasTable.Alias?)] = []
        package var erasedRecords: [ErasedList.Record] = []
        package var erasedIDs: [[UInt8]] = []
        /// `entry` is nil if it was removed from the address book.
        package var bookEntries: [(id: [UInt8], entry: AddressBook.Entry?)] = []
        package var contactRecords: [VersionsRecord.Encoded] = []
    }

    package struct Counts: Equatable, Sendable {
        package var merges: UInt64 = 0
        package var links: UInt64 = 0
        /// The number of links refused because the id belongs to someone else or the person has too many ids.
        package var refusedLinks: UInt64 = 0
        /// Those of the refused links that `identity.max_addresses` stopped.
        package var surplusAddresses: UInt64 = 0
        package var movedOrders: UInt64 = 0
        package var erasures: UInt64 = 0
        /// The number of events dropped because they name an erased id.
        package var droppedEvents: UInt64 = 0

        package init() {}
    }

    package var identity: IdentityPolicy?
    package var erasure: ErasurePolicy?
    package private(set) var aliases: AliasTable
    package private(set) var erased: ErasedList
    package var counts = Counts()
    /// Nil if no consent is declared.
    package var consents: ConsentReader?
    package var ledger = ContactLedger()
    /// The record that is being mapped and routed. Offline commands, which read nothing twice, leave it nil.
    package var position: (topic: String, partition: Int, offset: Int64, timestamp: Int64)?
    /// Returns the next offset in each partition of each source. That of `position`'s partition may lag.
    package var sourceOffsets: () -> [String: [Int64]] = { [:] }
    /// The latest Kafka timestamp that has been read from any source.
    package var latestRead: Int64?
    package var requestsTopic: String?
    var book: AddressBook
    var changes = Changes()
    /// The latest merge number. Merge numbers always increase, and are at least 1,000 times the merge's start time in
    /// ms.
    private var lastMerge: Int64
    /// The times of the erasures in the last hour, in ms.
    private var recentErasures: ArraySlice<Int64> = []
    /// The ids of records that the mapper has skipped because of an erasure, for the next call of `route`.
    var skippedIDs: [[UInt8]] = []

    package init(
        identity: IdentityPolicy?, erasure: ErasurePolicy?, aliases: AliasTable = AliasTable(),
        erased: ErasedList = ErasedList(), book: AddressBook = AddressBook()
    ) {
        (self.identity, self.erasure, self.aliases, self.erased) = (identity, erasure, aliases, erased)
        recentErasures = erased.erasureTimes[...]
        lastMerge = aliases.openMerges.values.max() ?? 0
        self.book = book
        // Aliases can be older than the book.
        for alias in aliases.all { for id in [alias.id, alias.into] { id.withUnsafeBytes(noteSpelling) } }
        changes = Changes()
    }

    package func takeChanges() -> Changes { exchange(&changes, with: Changes()) }

    /// Returns the start time of the merge with this number, in ms.
    package static func start(ofMerge number: Int64) -> Int64 { number / 1_000 }

    /// Routes the events of one record. `receivedAt` is the record's Kafka timestamp. If an event is rejected, the
    /// other events are still routed, and the first rejection is returned. `attempt` tells a replayed dead letter from
    /// its original. Without it, declined requests are not remembered.
    package func route(
        _ events: [RecordMapper.Event], receivedAt: Int64, now: Int64, attempt: @autoclosure () -> [UInt8]? = nil,
        _ emit: (Output) -> Void
    ) -> Rejection? {
        if erased.hasUnannounced {
            let named = events.flatMap { [Array($0.customer), $0.into] + $0.also }
            announceErasures(of: exchange(&skippedIDs, with: []) + named, emit)
        }
        var rejection: Rejection?
        for event in events {
            let request = event.kind == .erase || event.kind == .merge ? digest(event, receivedAt, attempt()) : nil
            do throws(Rejection) {
                switch event.kind {
                case .erase: try erase(event, request, receivedAt: receivedAt, now: now, emit)
                case .merge: try merge(event, request, receivedAt: receivedAt, now: now, emit)
                default: forward(event, receivedAt: receivedAt, now: now, emit)
                }
            } catch {
                decline(request, error.reason)
                rejection = rejection ?? error
            }
        }
        return rejection
    }

    // MARK: Events

    /// Returns true if `forward` would only emit an event of this id that has no further ids and no portrait data.
    func onlyForwards(_ id: UnsafeRawBufferPointer, mayBeOrder: Bool) -> Bool {
        if id.contains(UInt8(ascii: "@")) && (consents != nil || id.respelledAddress != nil) { return false }
        if mayBeOrder && identity?.linksAccounts == false && book[Array(id)]?.isAccount != true { return false }
        return !aliases.mayContain(id) && erased[id] == nil
    }

    private func forward(_ event: RecordMapper.Event, receivedAt: Int64, now: Int64, _ emit: (Output) -> Void) {
        let (time, isReturn) = (event.time ?? receivedAt, consents != nil && mayReturn(with: event))
        guard admits(event.customer, at: time, isOrder: event.isOrder) else {
            counts.droppedEvents += 1
            removeFromFormerOwner(event, at: time, newOwner: nil, emit)
            return keepRefusals(ofErased: event, receivedAt: receivedAt, now: now, emit)
        }
        if let address = plainAddress(ofUnsubscribe: event) {
            // A shard may know this spelling from before the router first ran.
            sendToShard(refusals(in: event, receivedAt: receivedAt, now: now), of: Array(event.customer), event, emit)
            address.withUnsafeBytes {
                var respelled = event
                respelled.customer = $0
                routeConsents(of: &respelled, receivedAt: receivedAt, now: now, emit)
            }
            return emit(.event(event, survivor: aliases.survivor(of: address)))
        }
        if isReturn { passLiftingGrants(event, emit) }
        // The id's shard has not seen the refusals that were kept while the id was erased.
        if event.isOrder && erased[event.customer] != nil {
            let id = Array(event.customer)
            passRefusals(of: id, to: aliases.survivor(of: id), event, emit)
        }
        // A guest who registers is linked only by the payment, and must not be won back while it is on its way.
        for guest in event.guests where aliases[guest] == nil && guest != aliases.survivor(of: Array(event.customer)) {
            if !drops(erased[guest], at: time) { emit(.event(event, survivor: guest)) }
        }
        noteSpelling(event.customer)
        if event.isOrder && identity?.linksAccounts == false && !event.isPayer { noteAccount(of: event) }
        if event.isOrder && event.isBackfill { noteImportedOrder(event) }
        noteCaller(of: event, at: time, now: now, emit)
        let isPlain = event.also.isEmpty && event.formerOwner == nil && !event.isLinkOnly && event.call == nil
        if isPlain && aliases.isEmpty && consents == nil {
            return emit(.event(event, survivor: nil))
        }
        let namedID = Array(event.customer)
        for id in event.weakerIDs where !isAddressOfStranger(id, in: event) && !leavesToHolder(id, in: event) {
            link(id, to: namedID, event, at: time, now: now, emit)
            forgetStrangers(in: id, event)
        }
        var event = event
        if isStrangerToBuyer(event) { event.call = .stranger }
        routeConsents(of: &event, receivedAt: receivedAt, now: now, emit)
        passOnSignUp(event, at: time, now: now, emit)
        // A stranger's unsubscribe has now reached their address, and says nothing about the account.
        if event.call == .stranger && event.kind == .feedback { return }
        let survivor = aliases.survivor(of: namedID)
        removeFromFormerOwner(event, at: time, newOwner: survivor, emit)
        // If no attribute is declared, a profile update is read only to link its ids, and is not passed on.
        if event.isLinkOnly { return }
        // Only an event with a survivor is written anew, which the mark of a stranger's call needs too.
        emit(.event(event, survivor: survivor == namedID && event.call != .stranger ? nil : survivor))
    }

    private func removeFromFormerOwner(
        _ event: RecordMapper.Event, at time: Int64, newOwner: [UInt8]?, _ emit: (Output) -> Void
    ) {
        guard let (owner, removal) = event.formerOwner, !drops(erased[owner], at: time),
            case let former = aliases.survivor(of: owner), former != newOwner
        else { return }
        counts.movedOrders += 1
        removal.withUnsafeBytes { emit(.event(event.replacingJSON($0), survivor: former)) }
    }

    /// Returns false if an event must be dropped because its id was erased. An order after the erasure is admitted, and
    /// is recorded as the start of a new customer with that id.
    private func admits(_ id: UnsafeRawBufferPointer, at time: Int64, isOrder: Bool) -> Bool {
        guard var erasure = erased[id] else { return true }
        if drops(erasure, at: time, isOrder: isOrder) { return false }
        if time < erasure.returnedAt ?? .max {
            if erasure.returnedAt == nil, let position {
                erasure.offsetsAtReturn = sourceOffsets()
                erasure.offsetsAtReturn[position.topic]?[position.partition] = position.offset
                erasure.latestReadAtReturn = latestRead
            }
            erasure.returnedAt = time
            if erased[exactly: Array(id)] == nil { erasure.count = 0 }
            changes.erasedRecords += erased.set(erasure, for: Array(id))
        }
        return true
    }

    private func noteSpelling(_ id: UnsafeRawBufferPointer) {
        if let address = id.respelledAddress { noteUse(of: address, by: Array(id)) }
    }

    /// Records the customer of an order as an account, unless their id is an address or one of the order's weaker ids.
    private func noteAccount(of event: RecordMapper.Event) {
        var entry = book[Array(event.customer)] ?? AddressBook.Entry(id: Array(event.customer))
        entry.isAccount = entry.id.plainAddress == nil && !event.also.contains(entry.id)
        if entry.isAccount { setBookEntry(entry, for: entry.id) }
    }

    // MARK: Links and merges

    /// Returns true for a clerk's account, and for an alias of one.
    func isStaff(_ id: [UInt8]) -> Bool {
        identity.map { $0.isStaff(id) || $0.isStaff(aliases.survivor(of: id)) } == true
    }

    /// Links `id` to the event's customer, `namedID`, if it is safe to do so. An id that is already someone else's
    /// alias is not linked, so that a shared device or address never joins two accounts. For the same reason, the
    /// survivor of an explicit merge is not linked, because an account may have been merged into it.
    func link(
        _ id: [UInt8], to namedID: [UInt8], _ event: RecordMapper.Event, at time: Int64, now: Int64,
        _ emit: (Output) -> Void
    ) {
        let (id, survivor) = endsOfLink(from: id, to: namedID, event)
        guard let identity, !isStaff(namedID), !isStaff(survivor), aliases.survivor(of: id) != survivor else { return }
        guard aliases[id] == nil, !aliases.aliases(of: id).contains(where: { aliases[$0]?.isExplicit == true }),
            aliases.hasRoom(for: id, in: survivor, isExplicit: false, identity),
            identity.linksAccounts || book[id]?.isAccount != true || isPayer(id)
        else {
            counts.refusedLinks += 1
            return
        }
        // An account that takes over one guest after another belongs to a clerk rather than to those guests.
        if let address = id.plainAddress,
            Set(aliases.aliases(of: survivor).compactMap(\.plainAddress) + [address]).count > identity.maxAddresses
        {
            counts.refusedLinks += 1
            counts.surplusAddresses += 1
            return
        }
        // A second reading knows too early that an erased id has returned, and must not add the links from before that.
        if !event.isOrder && [id, namedID].contains(where: { drops(erased[$0]?.untilReturn, at: time) }) { return }
        guard id.withUnsafeBytes({ admits($0, at: time, isOrder: event.isOrder) }) else { return }
        counts.links += 1
        beginMerge(of: id, into: survivor, event, now: now, emit)
    }

    private func merge(
        _ event: RecordMapper.Event, _ request: Digest?, receivedAt: Int64, now: Int64, _ emit: (Output) -> Void
    )
        throws(Rejection)
    {
        let (namedID, time) = (Array(event.customer), event.time ?? receivedAt)
        let (old, survivor) = (aliases.survivor(of: namedID), aliases.survivor(of: event.into))
        let wasDropped = request.flatMap { erased.declined[$0] } == .some(nil)
        if wasDropped || drops(erased[namedID], at: time) {
            counts.droppedEvents += 1
            return decline(request, nil)
        }
        if let earlier = erased[event.into], drops(earlier, at: time) {
            if time > earlier.cutoff {
                counts.droppedEvents += 1
                return decline(request, nil)
            }
            // The merge predates the erasure of its target, so the two ids were one person and this id is erased too.
            // An alias is rejected instead, because it may be a shared device whose survivor is someone else.
            if aliases[namedID] != nil { throw Rejection(.erasesAlias) }
            try countErasure(request, at: now)
            let cutoff = max(earlier.cutoff, receivedAt)
            return erase(withOtherSpellings([old]), cutoff: cutoff, time: event.time, now: now, emit)
        }
        if old == survivor { return }
        guard aliases.hasRoom(for: old, in: survivor, isExplicit: true, identity) else { throw Rejection(.limitIDs) }
        counts.merges += 1
        beginMerge(of: old, into: survivor, event, now: now, emit)
    }

    private func beginMerge(
        of id: [UInt8], into survivor: [UInt8], _ event: RecordMapper.Event, now: Int64, _ emit: (Output) -> Void
    ) {
        // The number is based on the clock, so that a process that takes over the routing does not reuse a merge
        // number.
        lastMerge = max(lastMerge + 1, now * 1_000)
        var alias = AliasTable.Alias(id: id, into: survivor, isExplicit: event.kind == .merge, openMerge: lastMerge)
        alias.isFromInput = alias.isExplicit && position?.topic != requestsTopic
        alias.isOfPayer = event.isPayer && event.customer.elementsEqual(survivor)
        noteOrigin(of: &alias, event)
        aliases.add(alias)
        changes.aliases.append((id, alias))
        var leave = ControlRecord(.leave, time: event.time)
        (leave.merge, leave.survivor, leave.announcesUnknown) = (lastMerge, survivor, alias.isExplicit)
        emit(.control(leave, customer: id, isBackfill: event.isBackfill))
        emit(.control(ControlRecord(.suspend, time: event.time), customer: survivor, isBackfill: event.isBackfill))
        for id in [id, survivor] { id.withUnsafeBytes(noteSpelling) }
        passRefusals(of: id, to: survivor, event, emit)
    }

    /// Takes a merged id's state from the relay topic, forwards it to the id's current survivor, and closes the merge.
    /// The state is dropped if the merge is no longer open, for example because the person has been erased.
    package func receive(_ state: ControlRecord, of id: [UInt8], _ emit: (Output) -> Void) {
        guard state.kind == .state, aliases.openMerges[id] == state.merge else { return }
        aliases.closeMerge(of: id)
        changes.aliases.append((id, aliases[id]))
        let survivor = aliases.survivor(of: id)
        var join = ControlRecord(.join)
        join.state = state.state
        join.isLast = !aliases.aliases(of: survivor).contains { aliases.openMerges[$0] != nil }
        emit(.control(join, customer: survivor, isBackfill: false))
    }

    /// Sends `leave` again for every open merge. If a shard's first reply was lost, its second reply has an empty
    /// state, which still completes the merge.
    package func repeatOpenMerges(_ emit: (Output) -> Void) {
        for (id, number) in aliases.openMerges.sorted(by: { $0.value < $1.value }) {
            var leave = ControlRecord(.leave)
            (leave.merge, leave.survivor) = (number, aliases.survivor(of: id))
            emit(.control(leave, customer: id, isBackfill: false))
        }
    }

    // MARK: Erasure

    /// The erased list has only digests, so a restore may be unable to name someone who was erased after its backup.
    /// The first record that names the id then announces the erasure.
    private func announceErasures(of ids: [[UInt8]], _ emit: (Output) -> Void) {
        for id in ids + ids.compactMap(\.plainAddress) where !id.isEmpty {
            let (count, records) = erased.takeUnannounced(id)
            for _ in 0..<count { emit(.control(.announcedErasure, customer: id, isBackfill: false)) }
            changes.erasedRecords += records
        }
    }

    /// Returns true if the current record was first read before the erasure, and a restore or a recount reads it again.
    /// Whatever its date, it then belongs to the erased person.
    func precedes(_ erasure: ErasedList.Erasure) -> Bool {
        guard let (topic, partition, offset, timestamp) = position else { return false }
        guard let offsets = erasure.offsets[topic] else {
            // A repeated request moves the cutoff, but not what had been read when the person was erased.
            return timestamp > CivilTime.millisecondsPerDay && timestamp < erasure.cutoff
                && timestamp <= erasure.latestRead ?? .max
        }
        // A topic that was recreated uses its offsets again, but with later timestamps.
        return offset < offsets.dropFirst(partition).first ?? 0
            && timestamp <= max(erasure.latestRead ?? .min, max(erasure.cutoff, erasure.erasedAt) + 60_000)
    }

    /// Like `precedes`, but once the offsets are lost, it also accepts any timestamp that had been read by the erasure.
    /// The caller must have noted its decision if the record was first read later.
    func mayPrecede(_ erasure: ErasedList.Erasure) -> Bool {
        guard let position, erasure.offsets[position.topic] == nil else { return precedes(erasure) }
        return precedes(erasure) || erasure.hadRead(position.timestamp)
    }

    /// Returns true if an erasure covers an event of the current record.
    func drops(_ erasure: ErasedList.Erasure?, at time: Int64, isOrder: Bool = false) -> Bool {
        guard let erasure else { return false }
        if erasure.drops(at: time, isOrder: isOrder) { return true }
        guard let position else { return false }
        let hasOffsets = erasure.offsets[position.topic] != nil
        guard erasure.hadRead(position.timestamp) else {
            return precedes(erasure) && (hasOffsets || time < erasure.returnedAt ?? .max)
        }
        // Only its offset shows that such a record followed the erasure, so that is noted before a move changes it.
        let coverage = erasure.note(ofEventAt: position.timestamp, dated: time)
        if !hasOffsets { return erased.declined[coverage] == nil }
        if precedes(erasure) { return true }
        decline(coverage, nil)
        return false
    }

    /// Returns true if any reading of this record has declined to move the order to `id`. `now` makes this one do so.
    @discardableResult
    func declinesMove(of order: UnsafeRawBufferPointer, to id: UnsafeRawBufferPointer, now: Bool) -> Bool {
        guard erasure != nil, let position else { return now }
        let move = Digest(of: order, seed: Digest(of: id, seed: UInt64(bitPattern: position.timestamp)).low)
        if now { decline(move, nil) }
        return erased.declined[move] != nil
    }

    private func erase(
        _ event: RecordMapper.Event, _ request: Digest?, receivedAt: Int64, now: Int64, _ emit: (Output) -> Void
    )
        throws(Rejection)
    {
        if erasure == nil { throw Rejection(.erasureOff) }
        let named = spellings(of: Array(event.customer))
        let cutoff = max(event.time ?? .min, receivedAt)
        // A restore from snapshots may read a request again whose id has since returned and been merged into someone.
        if position != nil, aliases[named[0]] != nil, let earlier = erased[exactly: named[0]],
            cutoff <= earlier.cutoff || precedes(earlier)
        {
            return
        }
        if named.contains(where: { !named.contains(aliases.survivor(of: $0)) }) && !event.isWholePerson {
            throw Rejection(.erasesAlias)
        }
        // Also erase the request's additional ids, except for aliases. The person's own aliases are erased with the
        // survivor anyway, and someone else's aliases must stay.
        let survivors = withOtherSpellings(named.map(aliases.survivor) + event.also.filter { aliases[$0] == nil })
        let isRepeated = survivors.allSatisfy { id in
            erased[id].map { $0.returnedAt == nil || cutoff <= $0.cutoff || precedes($0) } == true
        }
        // A request that was rejected must not move a cutoff. It gets no second dead letter, as its ids are erased by now.
        if isRepeated, let request, erased.declined[request] != nil { return }
        if !isRepeated { try countErasure(request, at: now) }
        erase(survivors, cutoff: cutoff, time: event.time, now: now, emit)
    }

    /// Returns the id, followed by its other known spellings if it is an email address.
    private func spellings(of id: [UInt8]) -> [[UInt8]] {
        guard let address = id.plainAddress else { return [id] }
        return [id] + ([address] + book.users(of: address)).filter { $0 != id && $0.plainAddress == address }
    }

    /// Adds the ids that spell an address of these people in another way, and are nobody's alias.
    private func withOtherSpellings(_ survivors: [[UInt8]]) -> [[UInt8]] {
        let others = survivors.flatMap { [$0] + aliases.aliases(of: $0) }.flatMap(spellings)
        var seen: Set<[UInt8]> = []
        return (survivors + others.filter { aliases[$0] == nil }).filter { seen.insert($0).inserted }
    }

    /// Identifies a request without its offset, which changes in a move to another cluster.
    @inline(never) private func digest(_ event: RecordMapper.Event, _ receivedAt: Int64, _ attempt: [UInt8]?) -> Digest?
    {
        guard erasure != nil, let attempt else { return nil }
        let parts = [Array(event.customer), event.into, Array("\(receivedAt) \(event.isWholePerson)".utf8), attempt]
        return Digest(of: Array(parts.joined(separator: [0xFF])))
    }

    /// Remembers a request, so that it erases nobody when a restore or a recount reads it again.
    func decline(_ request: Digest?, _ reason: RejectionReason?) {
        if let request { changes.erasedRecords += erased.decline(request, reason) }
    }

    /// Counts an erasure towards `erasure.max_per_hour`. Throws at that limit, or if the request was rejected before.
    private func countErasure(_ request: Digest?, at now: Int64) throws(Rejection) {
        if let request, case let reason?? = erased.declined[request] { throw Rejection(reason) }
        // A time from a clock that was ahead would otherwise keep all later ones from expiring.
        recentErasures = recentErasures.drop { abs(now - $0) >= 3_600_000 }
        guard recentErasures.count < erasure?.maxPerHour ?? 0 else { throw Rejection(.limitErasures) }
        recentErasures.append(now)
    }

    private func erase(_ survivors: [[UInt8]], cutoff: Int64, time: Int64?, now: Int64, _ emit: (Output) -> Void) {
        var isNew = false
        var addresses: [[UInt8]] = []
        var offsets = sourceOffsets()
        if let position { offsets[position.topic]?[position.partition] = position.offset + 1 }
        for survivor in survivors {
            // Skip a request that was already carried out. The id may belong to a returning customer by now.
            if let earlier = erased[exactly: survivor], cutoff <= earlier.cutoff || precedes(earlier) { continue }
            let removed = aliases.removeAliases(of: survivor)
            let payers = findsOwnPayers ? book.ownPayers(of: survivor) : []
            let ids = [survivor] + removed + payers
            // Each id keeps the person's refusals, because they may return under any of them.
            var kept = ContactHistory(erasedAt: cutoff)
            for id in ids { kept.add(ContactHistory(statements: id.withUnsafeBytes(ledger.recall)?.statements ?? [])) }
            changes.aliases += removed.map { ($0, nil) }
            for id in ids {
                let earlier = erased[exactly: id]
                var record = ControlRecord(.erase, time: time)
                record.announcesUnknown = earlier == nil || earlier?.returnedAt != nil
                let new = ErasedList.Erasure(
                    cutoff: cutoff, erasedAt: now, count: (earlier?.count ?? 0) + 1, offsets: offsets,
                    latestRead: latestRead.map { max($0, cutoff) }, earlierNotes: erased.declined.count)
                var erasure = record.announcesUnknown ? new : earlier ?? new
                erasure.cutoff = max(cutoff, earlier?.cutoff ?? .min)
                if erasure != earlier { changes.erasedRecords += erased.set(erasure, for: id) }
                isNew = isNew || record.announcesUnknown
                changes.erasedIDs.append(id)
                setBookEntry(nil, for: id)
                addToLedger(kept, for: id)
                if id.plainAddress == id { addresses.append(id) }
                // Send the record even for a repeated request, because the shard's state may have been restored from a
                // backup.
                emit(.control(record, customer: id, isBackfill: false))
            }
        }
        // The shards may know spellings from before the router first ran.
        for address in addresses {
            emit(.control(ControlRecord(.eraseSpellings, time: time), customer: address, isBackfill: false))
        }
        if isNew { counts.erasures += 1 }
    }
}
