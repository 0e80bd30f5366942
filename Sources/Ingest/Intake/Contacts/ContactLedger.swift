// The contact histories of one consumer group, by the salted digest of each id (docs/development/formats/contacts.md).
// They are stored in `rfm.versions`, which neither a recount nor a rebuild deletes.
//
// Each shard and the intake write under keys of their own, so compaction never lets one overwrite another. A reader
// adds up all records of a digest. Only the shards forget entries into finished one-off campaigns, because only they
// know which campaigns are still configured.
//
// Any account that uses an address can lift its refusal, but cannot agree for a customer whose id is that address. Such
// grants therefore have a key of their own, and are no part of what a customer recalls.
import Codec
import Model

package final class ContactLedger: ContactMemory {
    /// The name under which the intake writes. A shard writes under its number.
    package static let intakeWriter = "intake"
    /// The name under which the intake writes the grants of an address's users.
    private static let usersWriter = "users"

    private struct Table {
        let salt: String
        /// True for a table that holds only the grants of the addresses' users.
        let isOfUsers: Bool
        var histories: [Digest: [UInt8]] = [:]
    }

    private let group: String
    /// The salt to use if the topic has none.
    private let newSalt: String
    /// The encoded histories for each salt. There are several salts only if their first writers began at the same time.
    private var tables: [Table] = []
    /// The shards that have written the history of all their customers.
    private var completeShards: Set<Int32> = []
    /// True if a record could not be read.
    package private(set) var isDamaged = false
    /// An upper bound for the encoded size of one history.
    package var largestHistory: Int { largestRecord * tables.count }
    private var largestRecord = 0
    /// What all rules versions in the topic need. It also covers the campaigns of earlier releases.
    private var retention = EntryRetention()
    /// What the shards' current rules need, or nil in a ledger that belongs to no worker.
    private var configured: EntryRetention?

    /// `now` seeds a new salt. The salt is public, so it only has to differ between installations.
    package init(group: String = "", now: Int64 = 0) {
        (self.group, newSalt) = (group, Digest(of: Array("\(group) \(now)".utf8)).short)
    }

    package var isEmpty: Bool { tables.isEmpty }

    /// Loads one record of `rfm.versions`, and ignores it if it does not belong to the ledger.
    package func load(_ record: VersionsRecord) {
        guard let value = record.value else { return }
        switch record.key {
        case .rules: if let version = record.version { retention.add(version.retention) }
        case .complete(let shard): completeShards.insert(shard)
        case .history(let writer, let salt, let digest):
            guard let history = record.history else {
                isDamaged = true
                return
            }
            let table = table(salt: salt, isOfUsers: writer == ContactLedger.usersWriter)
            store(self.history(digest, in: table).map { sum(history, $0).encoded } ?? value, digest, in: table)
        default: break
        }
    }

    /// Adds up two copies of a history. The one with the later entry shows which entries a shard has forgotten, so the
    /// other cannot bring them back.
    private func sum(_ new: ContactHistory, _ known: ContactHistory) -> ContactHistory {
        let latest = known.entries.last?.time ?? .min > new.entries.last?.time ?? .min ? known : new
        var sum = new
        sum.add(known)
        retention.prune(&sum.entries, isKept: latest.entries.contains)
        return sum
    }

    /// Tells a worker's ledger the rules that its shards run from now on. The first call also shrinks the loaded
    /// histories, which an earlier release may have written.
    package func follow(_ version: Version) {
        retention.add(version.retention)
        guard exchange(&configured, with: version.retention) == nil, retention.hasOneOffs else { return }
        largestRecord = 0
        for table in tables.indices {
            tables[table].histories = tables[table].histories.mapValues { bytes in
                var history = bytes.withUnsafeBytes { ContactHistory(encoded: $0) } ?? ContactHistory()
                let value = forgetFinished(&history) ? history.encoded : bytes
                largestRecord = max(largestRecord, value.count)
                return value
            }
        }
    }

    /// Returns true if it has removed an entry.
    @discardableResult
    private func forgetFinished(_ history: inout ContactHistory) -> Bool {
        guard let configured else { return false }
        let count = history.entries.count
        retention.prune(&history.entries) { configured.knows(playbook: $0.playbook) }
        return history.entries.count < count
    }

    package func isComplete(shard: Int32) -> Bool { completeShards.contains(shard) }

    package func markComplete(shard: Int32) -> VersionsRecord.Encoded {
        completeShards.insert(shard)
        return VersionsRecord(.complete(shard: shard), text: "1").encoded(group: group)
    }

    /// Returns the history of the customer with this id. All spellings of an email address share one.
    package func recall(_ id: UnsafeRawBufferPointer) -> ContactHistory? {
        let history = history(of: id)
        return history.isEmpty ? nil : history
    }

    /// Returns the whole history of an id. For an address, it includes the grants of its users.
    package subscript(id: [UInt8]) -> ContactHistory? {
        let history = id.withUnsafeBytes { self.history(of: $0, withUsers: true) }
        return history.isEmpty ? nil : history
    }

    /// Even an empty result may have the time of an erasure.
    private func history(of id: UnsafeRawBufferPointer, withUsers: Bool = false) -> ContactHistory {
        var sum = ContactHistory()
        for table in tables.indices where withUsers || !tables[table].isOfUsers {
            if let part = history(digest(id, in: table), in: table) { sum.add(part) }
        }
        return sum
    }

    /// Adds to the history of an id, in memory only.
    package func note(_ history: ContactHistory, for id: UnsafeRawBufferPointer) {
        _ = add(history, for: id, writer: "")
    }

    /// Adds to the history of an id, and returns the record to write, or nil if nothing is new. A grant is kept only if
    /// it follows a refusal.
    package func add(_ news: ContactHistory, for id: UnsafeRawBufferPointer, writer: String) -> VersionsRecord.Encoded?
    {
        let known = history(of: id)
        var (history, news) = (known, news)
        news.statements.removeAll { new in !new.isRefusal && !known.statements.contains { $0.consent == new.consent } }
        history.add(news)
        forgetFinished(&history)
        if (history.statements, history.inForce, history.entries) == (known.statements, known.inForce, known.entries) {
            return nil
        }
        return write(history, for: id, writer: writer)
    }

    /// Lifts the refusals of an address with the grants in `said`, which are those of an account that uses it. Returns
    /// the record to write, or nil if nothing is new.
    func addGrants(ofUser said: ContactHistory, for address: UnsafeRawBufferPointer) -> VersionsRecord.Encoded? {
        let known = history(of: address, withUsers: true)
        var history = known
        for grant in said.statements
        where !grant.isRefusal && known.statements.contains(where: { $0.consent == grant.consent }) {
            history.add(ContactHistory(statements: [.init(grant.consent, at: grant.time, isRefusal: false)]))
        }
        if history.statements == known.statements { return nil }
        let grants = ContactHistory(statements: history.statements.filter { !$0.isRefusal })
        return write(grants, for: address, writer: ContactLedger.usersWriter)
    }

    private func write(_ history: ContactHistory, for id: UnsafeRawBufferPointer, writer: String)
        -> VersionsRecord.Encoded
    {
        // Keep to a salt that the id already has, so that the new record replaces the old one.
        let known = tables.indices.first { tables[$0].histories[self.digest(id, in: $0)] != nil }
        let salt = known.map { tables[$0].salt } ?? tables.first?.salt ?? newSalt
        let table = table(salt: salt, isOfUsers: writer == ContactLedger.usersWriter)
        let (digest, value) = (self.digest(id, in: table), history.encoded)
        store(value, digest, in: table)
        return VersionsRecord(.history(writer: writer, salt: salt, person: digest), value).encoded(group: group)
    }

    /// Returns the index of a table, and adds the table if it is new.
    private func table(salt: String, isOfUsers: Bool) -> Int {
        if let index = tables.firstIndex(where: { $0.salt == salt && $0.isOfUsers == isOfUsers }) { return index }
        tables.append(Table(salt: salt, isOfUsers: isOfUsers))
        return tables.count - 1
    }

    private func history(_ digest: Digest, in table: Int) -> ContactHistory? {
        tables[table].histories[digest]?.withUnsafeBytes { ContactHistory(encoded: $0) }
    }

    private func store(_ value: [UInt8], _ digest: Digest, in table: Int) {
        tables[table].histories[digest] = value
        largestRecord = max(largestRecord, value.count)
    }

    private func digest(_ id: UnsafeRawBufferPointer, in table: Int) -> Digest {
        let salt = Array(tables[table].salt.utf8)
        return id.respelledAddress?.withUnsafeBytes { Digest(of: $0, salt: salt) } ?? Digest(of: id, salt: salt)
    }
}
