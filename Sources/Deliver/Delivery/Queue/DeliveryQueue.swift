// One destination's queue: an SQLite file that holds its messages and its consumer offsets. The sender process and the
// `rfmd deliver` subcommands may have it open at the same time. docs/development/formats/queue.md describes the file.
import Glibc
import Model
import SQLite
import Synchronization
import Worker

package final class DeliveryQueue: StatementRunner, Sendable {
    /// A message that is about to be queued.
    package struct Entry: Sendable {
        package var message: Message
        package var type: String
        /// The customer's id. It is empty for an alert.
        package var customer: String
        /// The action or withdrawal that the event carries, if any. An action is a request from a playbook (an
        /// automated campaign) to contact a customer. A withdrawal without `sendsEvent` cancels its action, and is
        /// never queued itself.
        var action: OutputEvent.Action?
        /// Where the event's record is. A sync's profile has none.
        var origin: (partition: TopicPartition, offset: Int64)?
        /// When the message counts as queued, if that is not now.
        var queuedAt: Int64?
        var isInDoubt = false
        /// Whether a receiver that deduplicates may have got the message before the queue was restored.
        var mayHaveArrived = false

        package init(_ event: OutputEvent, body: [UInt8], sendsEvent: Bool = true, updatesProfile: Bool = false) {
            (message, type, customer) = (Message(number: 0, id: event.id, body: body), event.type, event.customer ?? "")
            (message.sendsEvent, message.updatesProfile) = (sendsEvent, updatesProfile)
            action = event.action
        }

        var originValues: [Database.Value] {
            guard let (partition, offset) = origin else { return [.none, .none, .none] }
            return [.text(partition.topic), .number(Int64(partition.partition)), .number(offset)]
        }

        /// Messages with the same hash are sent in order. Each playbook's actions are ordered separately, so that a
        /// waiting action does not hold up the customer's other events.
        fileprivate var customerHash: Int64 {
            let key = action.map { "\(customer)\0\($0.route.playbook)" } ?? customer
            return Int64(bitPattern: Digest(of: Array(key.utf8)).low)
        }
    }

    package let path: String
    private let database: Mutex<Database>
    /// A lock on this file prevents new events from being queued while `rfmd deliver sync` queues the customers'
    /// profiles.
    private let readingLock: Int32

    // States below 3 are open, which means waiting or being sent (see MessageState). New messages are left out of the
    // `customers` index, because writing to its scattered pages would cost more than sending them.
    private static let schema = """
        CREATE TABLE messages (number INTEGER PRIMARY KEY AUTOINCREMENT, customer_hash INTEGER, state INTEGER, due INTEGER,
            attempts INTEGER, queued_at INTEGER, sends_event INTEGER, updates_profile INTEGER, reason TEXT, id TEXT,
            type TEXT, customer TEXT, body BLOB);
        CREATE INDEX new ON messages (number) WHERE state = -1;
        CREATE INDEX customers ON messages (customer_hash) WHERE state >= 0 AND state < 3;
        CREATE INDEX ready ON messages (due) WHERE state = 0;
        CREATE INDEX open ON messages (number) WHERE state < 3;
        CREATE INDEX set_aside ON messages (number) WHERE state > 1;
        CREATE TABLE offsets (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE synced_offsets (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE counts (read, skipped, waiting, sending, done, refused, in_doubt, discarded, lost);
        INSERT INTO counts VALUES (0, 0, 0, 0, 0, 0, 0, 0, 0);
        CREATE TABLE facts (name TEXT PRIMARY KEY, value INTEGER) WITHOUT ROWID;
        """

    fileprivate static let countColumns = QueueCounts.all.map(\.name).joined(separator: ", ")
    private static let storeCounts =
        "REPLACE INTO counts (rowid, \(countColumns)) VALUES (1\(String(repeating: ", ?", count: QueueCounts.all.count)))"

    /// Returns the path of a destination's queue.
    package static func path(of destination: String, in folder: String) -> String { "\(folder)/\(destination).db" }

    /// Opens the queue, creating it if necessary. With `overwritesDeleted`, SQLite overwrites deleted rows, as customer
    /// erasure requires.
    package init(_ path: String, overwritesDeleted: Bool = false) throws(DatabaseFailure) {
        self.path = path
        database = Mutex(try DeliveryQueue.open(path, overwritesDeleted))
        readingLock = Glibc.open("\(path).lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0o644)
        if readingLock < 0 { throw DatabaseFailure(text: "\(path).lock: \(String(cString: strerror(errno)))") }
    }

    deinit { if readingLock >= 0 { close(readingLock) } }

    private static func open(_ path: String, _ overwritesDeleted: Bool) throws(DatabaseFailure) -> Database {
        // A new file begins in WAL mode, because SQLite does not wait when two connections switch to it at once.
        let layout = "PRAGMA page_size = 16384; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL"
        let database = try Database(store: path, layout: layout)
        // A power failure may undo the last transactions. Their events are then read and sent again.
        try database.execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL")
        try database.execute(
            "PRAGMA journal_size_limit = 67108864; PRAGMA wal_autocheckpoint = 2048; PRAGMA secure_delete = FAST")
        if overwritesDeleted { try database.execute("PRAGMA secure_delete = ON") }
        let steps = [schema, actionSchema, sentActionSchema + ownerSchema, inboxSchema, originSchema]
        for (version, step) in zip(Int64(1)..., steps) {
            try database.prepareSchema(step, version: version, newest: Int64(steps.count), purpose: "queued messages")
        }
        try database.execute(undeliveredSchema)
        // Earlier releases ignore this table, so it needs no new format.
        try database.execute(
            "CREATE TABLE IF NOT EXISTS restored_offsets (topic, partition, next, PRIMARY KEY (topic, partition))")
        return database
    }

    func reading<Result: Sendable>(_ body: (Database) throws(DatabaseFailure) -> Result) throws(DatabaseFailure)
        -> Result
    {
        try database.withLock { database throws(DatabaseFailure) in try body(database) }
    }

    package func run(_ sql: String, all values: [Database.Value], body: (Database.Row) -> Void) throws(DatabaseFailure)
    {
        try reading { database throws(DatabaseFailure) in try database.run(sql, all: values, body: body) }
    }

    /// Runs `body` in a transaction, and then stores the updated counts. If `isDurable` is set, the transaction is on
    /// disk when this returns.
    func writing<Result: Sendable>(
        isDurable: Bool = false, _ body: (Database, inout QueueCounts) throws(DatabaseFailure) -> Result
    ) throws(DatabaseFailure) -> Result {
        try reading { database throws(DatabaseFailure) in
            if isDurable { try database.execute("PRAGMA synchronous = FULL") }
            defer { if isDurable { try? database.execute("PRAGMA synchronous = NORMAL") } }
            return try database.transaction { () throws(DatabaseFailure) in
                var counts = try database.counts()
                let result = try body(database, &counts)
                try database.run(
                    DeliveryQueue.storeCounts,
                    all: QueueCounts.all.map { .number(counts[keyPath: $0.count]) })
                return result
            }
        }
    }

    package func counts() throws(DatabaseFailure) -> QueueCounts {
        try reading { database throws(DatabaseFailure) in try database.counts() }
    }

    // MARK: Adding

    /// Returns the next offset to read in each partition. Partition -1 marks a topic that did not exist yet.
    package func offsets() throws(DatabaseFailure) -> [TopicPartition: Int64] { try offsets(in: "offsets") }

    /// Returns the offsets at which the last sync was taken. In a sync, `rfmd deliver sync` queues the current profile
    /// of every customer. Those profiles already reflect every event below the offsets.
    func syncedOffsets() throws(DatabaseFailure) -> [TopicPartition: Int64] { try offsets(in: "synced_offsets") }

    /// Records that the profiles about to be queued reflect every event below `offsets`. Topics that the destination
    /// has not read before start at those offsets.
    package func beginSync(at offsets: [TopicPartition: Int64], now: Int64) throws(DatabaseFailure) {
        let knownTopics = Set(try self.offsets().keys.map(\.topic))
        try writing { database, _ throws(DatabaseFailure) in
            try database.store(offsets.filter { !knownTopics.contains($0.key.topic) }, in: "offsets")
            try database.store(offsets, in: "synced_offsets")
            for fact in [Fact.syncedAt, .syncingSince] {
                try database.run("REPLACE INTO facts VALUES (?, ?)", .text(fact.rawValue), .number(now))
            }
        }
    }

    /// Records that all profiles of a sync are queued. The receiver then lacks no customer's state.
    package func endSync() throws(DatabaseFailure) {
        for fact in [Fact.syncLostAt, .gapAt, .syncingSince] { try set(fact, to: nil) }
    }

    /// Resets the synced offset of a partition that has been replaced.
    func forgetSyncedOffset(of partition: TopicPartition) throws(DatabaseFailure) {
        try reading { database throws(DatabaseFailure) in try database.store([partition: 0], in: "synced_offsets") }
    }

    func offsets(in table: String) throws(DatabaseFailure) -> [TopicPartition: Int64] {
        var offsets: [TopicPartition: Int64] = [:]
        try run("SELECT topic, partition, next FROM \(table)") {
            offsets[TopicPartition(topic: $0.text(0), partition: Int32($0.number(1)))] = $0.number(2)
        }
        return offsets
    }

    /// Adds messages and advances the offsets in a single transaction. `skipped` is the number of records that produced
    /// no message. `lost` is the number of offsets that were deleted before they were read.
    package func append(
        _ entries: [Entry], skipped: Int = 0, lost: Int64 = 0, offsets: [TopicPartition: Int64] = [:], now: Int64,
        isDurable: Bool = false
    ) throws(DatabaseFailure) {
        try writing(isDurable: isDurable) { database, counts throws(DatabaseFailure) in
            var queuedCount = 0
            for entry in entries {
                if let action = entry.action, try !database.admit(entry, action) { continue }
                let state: MessageState = entry.isInDoubt ? .inDoubt : .new
                try database.insert(
                    entry, state: state, queuedAt: entry.queuedAt ?? now,
                    reason: entry.isInDoubt ? Self.restoredReason : nil)
                counts[state] += 1
                if let action = entry.action { try database.remember(action, of: entry) }
                queuedCount += 1
            }
            try database.store(offsets, in: "offsets")
            counts.read += Int64(entries.count + skipped)
            counts.skipped += Int64(entries.count - queuedCount + skipped)
            counts.lost += lost
        }
    }

    /// Deletes the offsets of all topics except `topics`, so that a topic that is added back later does not resume from
    /// a stale offset.
    func keepOffsets(of topics: Set<String>) throws(DatabaseFailure) {
        let others = Set(try offsets().keys.map(\.topic)).subtracting(topics)
        try reading { database throws(DatabaseFailure) in
            for topic in others { try database.run("DELETE FROM offsets WHERE topic = ?", .text(topic)) }
        }
    }

    /// Runs `body` while the sender is blocked from queuing events. Any customer state that `body` fetches and queues
    /// is therefore newer than every event ahead of it in the queue, and no later event can overtake it.
    package func withReadingPaused<Result, Failure: Error>(_ body: () throws(Failure) -> Result) throws(Failure)
        -> Result
    {
        while flock(readingLock, LOCK_EX) != 0 && errno == EINTR {}
        defer { flock(readingLock, LOCK_UN) }
        return try body()
    }

    /// Runs `body` and returns true, unless another process has paused reading.
    func unlessPaused<Failure: Error>(_ body: () throws(Failure) -> Void) throws(Failure) -> Bool {
        guard flock(readingLock, LOCK_SH | LOCK_NB) == 0 else { return false }
        defer { flock(readingLock, LOCK_UN) }
        try body()
        return true
    }

    // MARK: Facts

    /// A stored number that survives restarts. Times are in ms since 1970.
    package enum Fact: String, Sendable {
        /// No request may start before this time.
        case notBefore = "not_before"
        case lastDigestAt = "last_digest_at"
        case lastActionDigestAt = "last_action_digest_at"
        /// When the most recent run of late records on the actions topic began. A record is late if it is read long
        /// after the daemon's decision (see `ActionHold.lateness`).
        case lateSince = "late_since"
        /// When the most recent late record was read.
        case lateAt = "late_at"
        /// When the receiver responded with 410. Nothing is sent until `resume` is called.
        case goneAt = "gone_at"
        /// When `resume` was last called.
        case resumedAt = "resumed_at"
        /// When `rfmd deliver sync` last began. From then on, every segment change updates the profile.
        case syncedAt = "synced_at"
        /// When events were last found to be lost to retention.
        case lostAt = "lost_at"
        /// When the file was last rewritten for erasure.
        case vacuumedAt = "vacuumed_at"
        /// Records up to this timestamp may have been sent before the file was restored.
        case inDoubtUntil = "in_doubt_until"
        /// The same for a receiver that deduplicates, which gets those records again.
        case repeatsUntil = "repeats_until"
        /// When this queue began, although an earlier sender had had another. Nil once an operator has dealt with that.
        case gapAt = "gap_at"
        /// When the destination's marker was written to `rfm.versions`.
        case markedAt = "marked_at"
        /// When a sync began that has not queued all profiles yet, and when a takeover dropped an unfinished one.
        case syncingSince = "syncing_since"
        case syncLostAt = "sync_lost_at"
        /// When the first request failed that no delivery has followed.
        case failingSince = "failing_since"
        /// These three are no times: the status of the latest such failure, 1 once those failures count whatever
        /// becomes of their messages, and how many messages in a row have lacked an address (see `Arrivals`).
        case failingStatus = "failing_status"
        case failingCounts = "failing_counts"
        case addressless
        /// These two are no times: the random identity under which the file commits its position, and how often it has.
        case writer, commits
    }

    package func value(of fact: Fact) throws(DatabaseFailure) -> Int64? {
        try number("SELECT value FROM facts WHERE name = ?", .text(fact.rawValue))
    }

    package func set(_ fact: Fact, to value: Int64?) throws(DatabaseFailure) {
        try run("REPLACE INTO facts VALUES (?, ?)", .text(fact.rawValue), value.map { .number($0) } ?? .none)
    }

    /// Releases some of the file's free pages to the file system.
    func shrink() throws(DatabaseFailure) {
        try reading { database throws(DatabaseFailure) in
            if try database.number("PRAGMA freelist_count") ?? 0 > 256 {
                try database.execute("PRAGMA incremental_vacuum(1000)")
            }
        }
    }
}

extension Database {
    package func store(_ offsets: [TopicPartition: Int64], in table: String) throws(DatabaseFailure) {
        for (partition, offset) in offsets {
            try run(
                "REPLACE INTO \(table) VALUES (?, ?, ?)", .text(partition.topic), .number(Int64(partition.partition)),
                .number(offset))
        }
    }

    /// Without a `number`, the message gets the next one.
    func insert(
        _ entry: DeliveryQueue.Entry, number: Int64? = nil, state: MessageState, queuedAt: Int64, reason: String?
    )
        throws(DatabaseFailure)
    {
        let message = entry.message
        let values: [Value] = [
            number.map { .number($0) } ?? .none, .number(entry.customerHash), .number(state.rawValue),
            .number(queuedAt),
            .number(message.sendsEvent ? 1 : 0), .number(message.updatesProfile ? 1 : 0),
            reason.map { .text($0) } ?? .none, .text(message.id), .text(entry.type), .text(entry.customer),
            .bytes(message.body),
        ]
        try run(
            "INSERT INTO messages VALUES (?, ?, ?, 0, 0, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            all: values + entry.originValues,
            body: { _ in })
    }

    func counts() throws(DatabaseFailure) -> QueueCounts {
        var counts = QueueCounts()
        try run("SELECT \(DeliveryQueue.countColumns) FROM counts") { row in
            for (column, field) in QueueCounts.all.enumerated() {
                counts[keyPath: field.count] = row.number(Int32(column))
            }
        }
        return counts
    }

    /// Deletes those of the messages that exist, and unblocks their successors. `outcome` returns the count that a
    /// message adds to, given its number and type.
    func removeMessages(
        _ numbers: [Int64], _ counts: inout QueueCounts,
        outcome: (Int64, String) -> WritableKeyPath<QueueCounts, Int64>
    ) throws(DatabaseFailure) {
        var unblocked: [(customerHash: Int64, number: Int64)] = []
        for number in numbers {
            let found = try rows("SELECT state, customer_hash, type FROM messages WHERE number = ?", .number(number)) {
                (state: MessageState(rawValue: $0.number(0)), customerHash: $0.number(1), type: $0.text(2))
            }
            guard let message = found.first, let state = message.state else { continue }
            try run("DELETE FROM messages WHERE number = ?", .number(number))
            counts[state] -= 1
            counts[keyPath: outcome(number, message.type)] += 1
            if state == .new || state == .ready { unblocked.append((message.customerHash, number)) }
        }
        for (customerHash, number) in unblocked { try promoteNext(in: customerHash, after: number) }
    }

    /// Unblocks a customer's first open message, provided that its number is greater than `after`.
    func promoteNext(in customerHash: Int64, after: Int64 = 0) throws(DatabaseFailure) {
        let first = try rows(
            "SELECT number, state FROM messages INDEXED BY customers WHERE customer_hash = ? AND state >= 0 AND state < 3 ORDER BY number LIMIT 1",
            .number(customerHash)
        ) { (number: $0.number(0), state: $0.number(1)) }.first
        guard let first, first.number > after, first.state == MessageState.blocked.rawValue else { return }
        try run("UPDATE messages SET state = 0 WHERE number = ?", .number(first.number))
    }
}
