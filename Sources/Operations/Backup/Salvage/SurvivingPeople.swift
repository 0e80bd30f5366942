// Works out who is merged and who is erased, from a base and from snapshots that are each of a different age.
//
// A merge moves a customer from one shard to another. If the first shard's snapshot is from before the merge and the
// second's from after it, the customer is in both. In the opposite case they are in neither, and only the base has them.
import Codec
import Engine
import Intake
import Model
import Rules
import Worker

struct SurvivingPeople {
    var erasedInBase = ErasedList()
    var erased = ErasedList()
    /// The base's aliases, as the snapshots have corrected them.
    private(set) var aliases: [Digest: AliasTable.Alias] = [:]
    /// The base's address book, and the entries that the snapshots add to it.
    private var book: [Digest: AddressBook.Entry] = [:]
    private var newAccounts: [AddressBook.Entry] = []
    /// The ids whose state a survivor has in a snapshot.
    private var joined: Set<[UInt8]> = []
    /// The ids whose state the base has in the relay topic.
    private var relayed: Set<[UInt8]> = []
    /// The ids of the base's events in flight, by shard.
    private var inFlight: [Int: Set<[UInt8]>] = [:]
    /// Those of them whom no snapshot has. They come from the base, and so need these events once more.
    private(set) var unjoinedInFlight: Set<[UInt8]> = []
    /// The ids that were removed because they are erased. The list itself has only digests.
    private var removed: Set<[UInt8]> = []

    var newErasures: [ErasedList.Record] { erased.records(missingFrom: erasedInBase) }

    /// Adds a record of the base.
    mutating func add(_ record: CopiedRecord, of topic: BackupTopic, partition: Int) {
        if topic == .events, let id = record.key, !id.isEmpty { inFlight[partition, default: []].insert(id) }
        if topic == .erased { record.withBytes { erasedInBase.load(key: $0, value: $1) } }
        if topic == .relay, let id = record.key { relayed.insert(id) }
        switch topic == .intake ? record.intakeState : nil {
        case .alias(let key, let alias): aliases[key] = alias
        case .addresses(let key, let entry): book[key] = entry
        default: break
        }
    }

    /// The records that bring the base's intake up to date, in a fixed order.
    var intakeRecords: [(key: [UInt8], value: [UInt8])] {
        let records: [IntakeStateRecord] =
            aliases.map { .alias(key: $0, $1) } + newAccounts.map { .addresses(key: Digest(of: $0.id), $0) }
        return records.map { ($0.key, $0.value ?? []) }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// Marks as an account each customer whose first order is later than `saved`, unless their id is an email address.
    ///
    /// The intake never links two accounts, but its record of the new ones is lost. Without the mark, two people who
    /// log in from one browser could be merged. The opposite error is mild: a guest who is taken for an account merely
    /// stays a separate customer.
    mutating func addAccounts(of engine: Engine, since saved: Engine?) {
        let (reader, older) = (CustomerReader(engine), saved.map(CustomerReader.init))
        for ordinal in 0..<reader.customerCount where reader.features(ordinal).ordersTotal > 0 {
            let id = reader.withID(ordinal) { Array($0) }
            if let older, let known = id.withUnsafeBytes(older.ordinal(of:)), older.features(known).ordersTotal > 0 {
                continue
            }
            var entry = (isErasedSinceBase(id) ? nil : book[Digest(of: id)]) ?? AddressBook.Entry(id: id)
            entry.isAccount = true
            if id.plainAddress == nil { newAccounts.append(entry) }
        }
    }

    /// Returns true if all that the base holds under this id belongs to a person who has been erased since.
    func isErasedSinceBase(_ id: [UInt8]) -> Bool { erased[id]?.erasedAt != erasedInBase[id]?.erasedAt }

    /// Makes an alias of each former id in a snapshot. `isSameState` is false if a recount or a restore lies between
    /// the base and the snapshot.
    mutating func addMerges(of engine: Engine, isSameState: Bool) {
        // An alias of the base that is a customer in a later state was unmerged by a recount.
        if !isSameState { aliases = aliases.filter { !$0.value.id.withUnsafeBytes(engine.hasCustomer) } }
        let reader = CustomerReader(engine)
        for ordinal in 0..<reader.customerCount {
            let ids = reader.formerIDs(of: ordinal)
            if ids.isEmpty && !erased.hasUnannounced { continue }
            let survivor = reader.withID(ordinal) { Array($0) }
            if survivor.withUnsafeBytes({ erased.covers($0, in: engine) }) { continue }
            // An erased id that is still here has returned, and announcing its erasure would remove the new customer.
            for id in [survivor] + ids { _ = erased.takeUnannounced(id) }
            for id in ids {
                // A snapshot does not say whether a merge was explicit or a link. Assume that it was explicit, because
                // a recount keeps only those. The exception is a browser that was merged into a guest's address. An
                // explicit merge would keep that guest from being linked to their account when they register.
                let isGuest = survivor.plainAddress != nil && id.plainAddress == nil
                let recovered = AliasTable.Alias(id: id, into: survivor, isExplicit: !isGuest, openMerge: nil)
                var alias = aliases[Digest(of: id)] ?? recovered
                (alias.into, alias.openMerge) = (survivor, nil)
                aliases[Digest(of: id)] = alias
                joined.insert(id)
            }
        }
    }

    /// Drops the aliases of the erased, and returns the table of the others.
    mutating func settleAliases() -> AliasTable {
        for (key, alias) in aliases where !joined.contains(alias.id) && isErasedSinceBase(alias.id) {
            aliases[key] = nil
            removed.insert(alias.id)
        }
        return AliasTable(aliases.values)
    }

    /// Removes the erased customers from a shard. In the base, that is every id that was erased since. A snapshot may
    /// be later than the erasure, so an id that has ordered again stays in it.
    mutating func removeErased(from engine: Engine, isOfBase: Bool) {
        if erased.isEmpty { return }
        let ids = engine.removeErased(from: 0) {
            isOfBase ? isErasedSinceBase(Array($0)) : erased.covers($0, in: engine)
        }
        removed.formUnion(ids)
    }

    /// Returns a removed id once for each erasure that subscribers may have missed. The intake announces the other
    /// erasures when it meets their ids.
    mutating func takeAnnouncements() -> [[UInt8]] {
        removed.sorted { $0.lexicographicallyPrecedes($1) }.flatMap { id in
            // Without a base nothing is marked, but an erasure that no snapshot has applied must be recent.
            let isRecent = isErasedSinceBase(id) && erased[id]?.returnedAt == nil
            return repeatElement(id, count: max(erased.takeUnannounced(id).count, isRecent ? 1 : 0))
        }
    }

    /// Adds to a snapshot's `engine` the customers whom a merge has left in no snapshot. For example, `guest` has left
    /// shard 0 for `ann` in shard 1, whose snapshot is older than that merge. `saved`, the base's shard 0, still has
    /// `guest`, who comes back as a separate customer. The erased must have been removed from `saved`.
    mutating func addUnjoined(of saved: Engine, to engine: Engine, shard: Int) throws {
        for id in inFlight[shard] ?? [] where !joined.contains(id) {
            if !id.withUnsafeBytes({ engine.hasCustomer($0) || engine.hasVisitor($0) }) { unjoinedInFlight.insert(id) }
        }
        // A conversion cannot begin while another change of rules is under way.
        while saved.isSweeping { saved.finishSlice(advancingTo: nil) }
        // Remove everybody else from `saved`. They are not erased, but this call removes any customers.
        _ = saved.removeErased(from: 0) { id in
            if engine.hasCustomer(id) || !saved.hasCustomer(id) || joined.contains(Array(id)) { return true }
            // The base's own records in flight finish the other merges.
            return aliases[Digest(of: id)].map { $0.openMerge == nil || relayed.contains($0.id) } ?? false
        }
        if saved.customerCount > 0 { try engine.adopt(converting: saved) }
    }

    /// Returns the control records that finish the merges of which the shard has seen only the beginning. A customer
    /// whom another shard's survivor already includes gets a `leave`. A survivor who waits for a state that will never
    /// come gets an empty `join`.
    func endsOfMerges(in engine: Engine, _ table: AliasTable) -> [(id: [UInt8], record: ControlRecord)] {
        // The intake ignores the state with which the shard replies, because the merge is closed.
        let doubles = joined.filter { $0.withUnsafeBytes(engine.hasCustomer) }
        let leaves = doubles.sorted { $0.lexicographicallyPrecedes($1) }.map { id in
            var leave = ControlRecord(.leave)
            leave.survivor = table.survivor(of: id)
            return (id: id, record: leave)
        }
        var join = ControlRecord(.join)
        join.isLast = true
        let waiting = Set(table.openMerges.keys.map(table.survivor)).union(doubles)
        return leaves + engine.suspendedIDs.filter { !waiting.contains($0) }.map { ($0, join) }
    }
}
