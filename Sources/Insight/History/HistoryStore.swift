// An SQLite store for data that the current state no longer holds, namely customers' past changes and daily aggregates.
// It can be rebuilt from Kafka, as far back as topic retention allows.
import Synchronization

package final class HistoryStore: StatementRunner, Sendable {
    package struct Limits: Sendable {
        package var days: Int64
        package var bytes: Int64

        package init(days: Int64, bytes: Int64) { (self.days, self.bytes) = (days, bytes) }
    }

    /// The database connection and its cached ids.
    struct State {
        let database: Database
        var idsByName: [String: Int64] = [:]
        /// The sequence number of the next change. It distinguishes and orders changes that have the same time.
        var nextSequence: Int64 = 0
        /// The sequence number of the next reconstructed change. It stays negative, and SQLite can store it in four
        /// bytes.
        var nextReconstructed = Int64(Int32.min)
        /// Why `checkIntegrity` rejected the file.
        var failedCheck: String?
        var findErasure: ErasureLookup = { _ in nil }
        /// The ids of the anonymous rows that represent erased customers, keyed by a hash of the customer id. The hash
        /// is valid only within this process.
        var anonymousIDs: [Int: Int64] = [:]
    }

    let state: Mutex<State>
    package let path: String
    package let limits: Limits
    /// The error that caused the previous file to be moved aside when this store was opened, if any.
    package let damageAtOpening: String?

    private static let schemaVersion: Int64 = 1
    // `standing` holds the number of customers on each rung (segment) of a ladder (segmentation) at the end of a day.
    // `flows` holds the number of moves between each pair of rungs on a day. In `flows`, rung 0 means no rung: a move
    // from 0 is a new customer, and a move to 0 is a merged or erased one. An erased customer has no name in
    // `customers`. `positions` holds Kafka offsets, `words` holds interned names, `figures` holds daily aggregates, and
    // `facts` holds metadata. The `trails` index finds one customer's changes.
    private static let schema = """
        CREATE TABLE positions (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE words (id INTEGER PRIMARY KEY, word TEXT UNIQUE);
        CREATE TABLE customers (id INTEGER PRIMARY KEY, name BLOB UNIQUE);
        CREATE TABLE changes (at INTEGER, number INTEGER, kind INTEGER, subject INTEGER, "from" INTEGER, "to" INTEGER, cause INTEGER,
            customer INTEGER, PRIMARY KEY (at, number)) WITHOUT ROWID;
        CREATE INDEX trails ON changes (customer);
        CREATE TABLE flows (day INTEGER, ladder INTEGER, "from" INTEGER, "to" INTEGER, customers INTEGER,
            PRIMARY KEY (day, ladder, "from", "to")) WITHOUT ROWID;
        CREATE TABLE standing (day INTEGER, ladder INTEGER, rung INTEGER, customers INTEGER,
            PRIMARY KEY (day, ladder, rung)) WITHOUT ROWID;
        CREATE TABLE figures (name TEXT, day INTEGER, value INTEGER, PRIMARY KEY (name, day)) WITHOUT ROWID;
        CREATE TABLE hours (hour INTEGER, name TEXT, is_reason INTEGER, count INTEGER, last INTEGER,
            PRIMARY KEY (hour, name, is_reason)) WITHOUT ROWID;
        CREATE TABLE versions (version TEXT PRIMARY KEY, at INTEGER, customers INTEGER) WITHOUT ROWID;
        CREATE TABLE facts (name TEXT PRIMARY KEY, value INTEGER) WITHOUT ROWID;
        """

    /// Opens the store. A damaged file is moved to `damagedPath`, and the history restarts empty.
    package init(_ path: String, _ limits: Limits) throws(DatabaseFailure) {
        (self.path, self.limits) = (path, limits)
        let opened: State
        var damage: String?
        do throws(DatabaseFailure) { opened = try HistoryStore.open(path) } catch {
            guard error.isCorrupt else { throw error }
            damage = error.text
            try SetAsideCopy.make(of: path, label: HistoryStore.damagedLabel)
            opened = try HistoryStore.open(path)
        }
        damageAtOpening = damage
        state = Mutex(opened)
    }

    private static func open(_ path: String) throws(DatabaseFailure) -> State {
        let database = try Database(store: path, layout: "PRAGMA auto_vacuum = INCREMENTAL")
        try database.execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL")
        // Checkpoint only every 64 MiB. Each checkpoint waits for the disk, and also stalls other writers to that disk.
        try database.execute("PRAGMA wal_autocheckpoint = 16384")
        try database.prepareSchema(schema, version: schemaVersion, purpose: "history tables")
        try recordEarlierPruning(database)
        try addProspectsTable(database)
        let nextSequence = try database.number("SELECT value FROM facts WHERE name = 'next'") ?? 0
        return State(database: database, nextSequence: nextSequence)
    }

    /// Fills in the first retained day for files from release 0.2 or earlier. Those releases pruned changes without
    /// recording that day. Daily flows are kept longer than changes, so they reveal the pruning. The day is computed in
    /// UTC and rounded up, because the time zone is not known here.
    private static func recordEarlierPruning(_ database: Database) throws(DatabaseFailure) {
        guard let firstFlow = try database.number("SELECT min(day) FROM flows"),
            let oldest = try database.number("SELECT at FROM changes ORDER BY at LIMIT 1"),
            oldest / 86_400_000 > firstFlow + 1
        else { return }
        try database.run("INSERT OR IGNORE INTO facts VALUES ('retained from', ?)", .number(oldest / 86_400_000 + 1))
    }

    package func run(_ sql: String, all values: [Database.Value], body: (Database.Row) -> Void) throws(DatabaseFailure)
    {
        try withDatabase { database throws(DatabaseFailure) in try database.run(sql, all: values, body: body) }
    }

    private func withDatabase(_ body: (Database) throws(DatabaseFailure) -> Void) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in try body(state.database) }
    }

    // MARK: Damage

    /// A description of any damage that a statement or `checkIntegrity` has found. Reading it never blocks, and yields
    /// nil while a statement is running.
    package var damage: String? { state.withLockIfAvailable { $0.failedCheck ?? $0.database.damage } ?? nil }

    /// Reads the whole file and sets `damage` if necessary. It uses its own connection, so queries need not wait.
    package func checkIntegrity() {
        do throws(DatabaseFailure) { try Database(path).checkIntegrity() } catch {
            if error.isCorrupt { state.withLock { $0.failedCheck = error.text } }
        }
    }

    private static let damagedLabel = "damaged"
    /// Where the latest damaged file is set aside.
    package var damagedPath: String { SetAsideCopy.path(of: path, label: HistoryStore.damagedLabel) }

    /// Closes this store for good, moves its file to `damagedPath`, and returns an empty store in its place.
    package func replacement() throws(DatabaseFailure) -> HistoryStore {
        state.withLock { $0.database.close() }
        try SetAsideCopy.make(of: path, label: HistoryStore.damagedLabel)
        return try HistoryStore(path, limits)
    }

    // MARK: Writing

    /// Returns the next offset to read in each partition.
    package func offsets() throws(DatabaseFailure) -> [HistoryBatch.Partition: Int64] {
        var offsets: [HistoryBatch.Partition: Int64] = [:]
        try run("SELECT topic, partition, next FROM positions") {
            offsets[HistoryBatch.Partition($0.text(0), Int32($0.number(1)))] = $0.number(2)
        }
        return offsets
    }

    package func write(_ batch: HistoryBatch) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in try state.write(batch) }
    }

    /// A daemon that was restored without its output topics announces changes again that this store already has. For a
    /// week, each change is therefore compared with the customer's previous one.
    package func expectRepeats(after time: Int64) throws(DatabaseFailure) {
        try setMetadataValue("repeats until", time + 7 * 86_400_000)
    }

    /// Runs `body` in one transaction. If it fails, the cached ids are rolled back too.
    func transaction(_ body: (inout State) throws(DatabaseFailure) -> Void) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            let before = state
            do throws(DatabaseFailure) {
                try state.database.execute("BEGIN IMMEDIATE")
                try body(&state)
                try state.database.execute("COMMIT")
            } catch {
                try? state.database.execute("ROLLBACK")
                state = before
                throw error
            }
        }
    }

    // MARK: Retention

    /// Returns the first day whose changes `prune` has kept, or nil if nothing has been pruned.
    package func firstRetainedDay() throws(DatabaseFailure) -> Int64? { try metadataValue("retained from") }

    /// Deletes changes, oldest first, until the store is within its age and size limits. Daily aggregates are kept.
    /// Returns true if any change was deleted.
    package func prune(today: Int64, startOf: (_ day: Int64) -> Int64) throws(DatabaseFailure) -> Bool {
        try state.withLock { state throws(DatabaseFailure) in
            let database = state.database
            var first = today - limits.days
            var hasDeleted = try database.deleteChanges(before: startOf(first))
            try database.run("DELETE FROM hours WHERE hour < ?", .number(startOf(today - 60) / 3_600_000))
            while try database.usedBytes() > limits.bytes, first < today {
                first += 1
                if try database.deleteChanges(before: startOf(first)) { hasDeleted = true }
            }
            if hasDeleted {
                try database.recordFirstRetainedDay(from: first)
                try database.run("DELETE FROM customers WHERE id NOT IN (SELECT customer FROM changes)")
                state.anonymousIDs = [:]
                try database.execute("PRAGMA incremental_vacuum")
            }
            return hasDeleted
        }
    }
}

extension Database {
    /// Records that changes before `day` are missing.
    func recordFirstRetainedDay(from day: Int64) throws(DatabaseFailure) {
        try run(
            "INSERT INTO facts VALUES ('retained from', ?) ON CONFLICT DO UPDATE SET value = max(value, excluded.value)",
            .number(day))
    }

    fileprivate func usedBytes() throws(DatabaseFailure) -> Int64 {
        let pages = try number("PRAGMA page_count") ?? 0
        return (pages - (try number("PRAGMA freelist_count") ?? 0)) * (try number("PRAGMA page_size") ?? 0)
    }

    /// Deletes the changes before `time`. Returns true if there were any.
    fileprivate func deleteChanges(before time: Int64) throws(DatabaseFailure) -> Bool {
        guard let oldest = try number("SELECT at FROM changes ORDER BY at LIMIT 1"), oldest < time else {
            return false
        }
        try run("DELETE FROM changes WHERE at < ?", .number(time))
        return true
    }
}

extension HistoryStore.State {
    /// Returns the id that represents a name in the tables, and assigns one if necessary. Returns 0 for nil.
    mutating func id(of word: String?) throws(DatabaseFailure) -> Int64 {
        guard let word else { return 0 }
        if let known = idsByName[word] { return known }
        try database.run("INSERT OR IGNORE INTO words (word) VALUES (?)", .text(word))
        let id = try database.number("SELECT id FROM words WHERE word = ?", .text(word)) ?? 0
        idsByName[word] = id
        return id
    }

    func id(ofCustomer name: [UInt8]) throws(DatabaseFailure) -> Int64 {
        if let known = try database.number("SELECT id FROM customers WHERE name = ?", .bytes(name)) { return known }
        return try database.number("INSERT INTO customers (name) VALUES (?) RETURNING id", .bytes(name)) ?? 0
    }

    func addFlow(day: Int64, ladder: Int64, from: Int64, to: Int64, count: Int64) throws(DatabaseFailure) {
        try database.run(
            """
            INSERT INTO flows VALUES (?, ?, ?, ?, ?)
            ON CONFLICT DO UPDATE SET customers = customers + excluded.customers
            """, .number(day), .number(ladder), .number(from), .number(to), .number(count))
    }

    private struct Flow: Hashable {
        var day: Int64
        var ladder: Int64
        var from: Int64
        var to: Int64
    }

    fileprivate mutating func write(_ batch: HistoryBatch) throws(DatabaseFailure) {
        var flows: [Flow: Int64] = [:]
        var versions: [String: (at: Int64, customers: Int64)] = [:]
        var erased: [Int64: CustomerErasure] = [:]
        let repeatsUntil = try database.number("SELECT value FROM facts WHERE name = 'repeats until'") ?? .min
        for change in batch.changes {
            let customer: Int64
            if let erasure = findErasure(change.customer), erasure.covers(change.at) {
                guard change.kind == .rung else { continue }
                customer = try anonymousID(of: change.customer, erasure)
                erased[customer] = erasure
            } else {
                customer = try id(ofCustomer: change.customer)
            }
            if change.isProspect { try noteProspect(customer) }
            let subject = try id(of: change.subject)
            var (from, to) = (try id(of: change.from), try id(of: change.to))
            if change.at < repeatsUntil {
                var isRepeat = false
                try database.run(
                    """
                    SELECT kind, "to" FROM changes INDEXED BY trails WHERE customer = ? AND subject = ?
                        AND (kind = 0) = (? = 0) AND number >= 0 AND at <= ? ORDER BY at DESC, number DESC LIMIT 1
                    """, .number(customer), .number(subject), .number(change.kind.rawValue), .number(change.at)
                ) { (isRepeat, from) = ($0.number(0) == change.kind.rawValue && $0.number(1) == to, $0.number(1)) }
                if isRepeat { continue }
            }
            try database.run(
                "INSERT INTO changes VALUES (?, ?, ?, ?, ?, ?, ?, ?)", .number(change.at), .number(nextSequence),
                .number(change.kind.rawValue), .number(subject), .number(from), .number(to),
                .number(change.cause.rawValue), .number(customer))
            nextSequence += 1
            let movesCausedByVersion: Int64
            switch change.kind {
            case .rung:
                flows[Flow(day: change.day, ladder: subject, from: from, to: to), default: 0] += 1
                movesCausedByVersion = change.cause == .version ? 1 : 0
            case .raised, .resolved:
                movesCausedByVersion = 0
            }
            let known = versions[change.version] ?? (change.at, 0)
            versions[change.version] = (min(known.at, change.at), known.customers + movesCausedByVersion)
        }
        for (customer, erasure) in erased { try recordDeparture(of: customer, erasure) }
        for (rulesVersion, totals) in versions {
            try database.run(
                """
                INSERT INTO versions VALUES (?, ?, ?)
                ON CONFLICT DO UPDATE SET at = min(at, excluded.at), customers = customers + excluded.customers
                """, .text(rulesVersion), .number(totals.at), .number(totals.customers))
        }
        for (flow, count) in flows {
            try addFlow(day: flow.day, ladder: flow.ladder, from: flow.from, to: flow.to, count: count)
        }
        for (hour, totals) in batch.hours {
            try database.run(
                """
                INSERT INTO hours VALUES (?, ?, ?, ?, ?)
                ON CONFLICT DO UPDATE SET count = count + excluded.count, last = max(last, excluded.last)
                """, .number(hour.number), .text(hour.name), .number(hour.isDeadLetterReason ? 1 : 0),
                .number(totals.count),
                .number(totals.last))
        }
        for (partition, offset) in batch.offsets {
            try database.run(
                "INSERT OR REPLACE INTO positions VALUES (?, ?, ?)", .text(partition.topic),
                .number(Int64(partition.partition)), .number(offset))
        }
        try database.run("INSERT OR REPLACE INTO facts VALUES ('next', ?)", .number(nextSequence))
    }
}
