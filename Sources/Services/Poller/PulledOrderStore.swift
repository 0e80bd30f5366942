// Remembers what was last written of each order and whether it counts, so that only changes and retries are written.
// The file is disposable: without it, every order is written once more, and still counts once.
import Config
import Disk
import Glibc
import Intake
import Pull
import Reporting
import SQLite

final class PulledOrderStore {
    typealias Order = (id: String, placedAt: Int64?)

    struct Row {
        /// It changes only through an event of `PulledOrderState`.
        fileprivate(set) var state = PulledOrderState.initial
        var digest: Int64 = 0
        /// The update time that rfmd got with the latest record.
        var dated: Int64 = 0
        var placedAt: Int64?
        var outcome = OrderOutcome.unjudged
        /// Whether a record has made the order count, and none has cancelled it since.
        var hasCounted = false
        /// The latest reading that had the order with this digest.
        var reading: Int64 = 0

        var isUpToDate: Bool { state.isUpToDate }
        var mayCount: Bool { outcome == .counts || outcome == .unjudged }
    }

    // Conditions on a row.
    static let isNamed = "id NOT LIKE '\(PulledOrder.unnamedPrefix)%'"
    static let isInSource = PulledOrderState.condition(\.isInSource)
    private static let mayCount = "outcome IN ('counts', 'unjudged')"

    private static let firstSchema = """
        CREATE TABLE orders (
            id TEXT PRIMARY KEY, digest INTEGER, dated INTEGER, seen INTEGER, placed INTEGER, batch INTEGER
        ) WITHOUT ROWID;
        CREATE TABLE progress (batch INTEGER, source INTEGER, id_rule INTEGER);
        INSERT INTO progress VALUES (0, 0, 0);
        """

    /// In the first schema, `seen` was -1 for an overridden order, and the greatest number for a removed one.
    private static let secondSchema = """
        ALTER TABLE orders ADD state TEXT DEFAULT 'stale';
        ALTER TABLE orders ADD outcome TEXT DEFAULT 'unjudged';
        ALTER TABLE orders ADD has_counted INTEGER DEFAULT 0;
        ALTER TABLE orders ADD net INTEGER DEFAULT 0;
        ALTER TABLE orders ADD reason TEXT;
        ALTER TABLE orders ADD due INTEGER;
        ALTER TABLE orders ADD reading INTEGER DEFAULT 0;
        ALTER TABLE progress ADD zone TEXT;
        UPDATE orders SET state = 'overridden', due = dated WHERE seen = -1;
        UPDATE orders SET state = 'removed', outcome = 'cancelled' WHERE seen = \(Int64.max);
        DROP INDEX IF EXISTS overridden;
        UPDATE orders SET seen = 0;
        CREATE INDEX due ON orders (due) WHERE due IS NOT NULL;
        """

    let database: Database
    private let path: String
    private let lock: FileLock

    init(_ path: String, lock: FileLock) throws(DatabaseFailure) {
        // SQLite would apply a deleted file's write-ahead log to the new file.
        if access(path, F_OK) != 0 { Self.delete(path) }
        let opened: Database
        do { opened = try Self.open(path) } catch {
            guard error.isCorrupt else { throw error }
            Self.delete(path)
            opened = try Self.open(path)
        }
        (database, self.path, self.lock) = (opened, path, lock)
    }

    deinit {
        database.close()
        if database.damage != nil { Self.delete(path) }
    }

    private static func open(_ path: String) throws(DatabaseFailure) -> Database {
        let database = try Database(store: path, isPrivate: true)
        try database.execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -8192")
        let purpose = "digests of the fetched orders"
        try database.prepareSchema(firstSchema, version: 1, newest: 2, purpose: purpose)
        // With another identity, the file counts as lost, so a reread judges all of its orders.
        let identity = "PRAGMA application_id = \(Int32.random(in: 1 ... .max))"
        try database.prepareSchema(secondSchema + identity, version: 2, purpose: purpose)
        return database
    }

    private static func delete(_ path: String) {
        for suffix in ["", "-wal", "-shm"] { unlink(path + suffix) }
    }

    // MARK: The file and the mark

    private func identity(_ plan: PullPlan, limits: Int64) throws(DatabaseFailure) -> Int64 {
        try database.identity() ^ Int64(bitPattern: plan.mappingDigest) ^ limits
    }

    /// Whether this file knows all records that were written up to the mark.
    func covers(_ mark: PullMark, _ plan: PullPlan, limits: Int64) throws(DatabaseFailure) -> Bool {
        let batch = try database.number("SELECT batch FROM progress") ?? 0
        return try identity(plan, limits: limits) == mark.file && batch >= mark.batch
    }

    /// Forgets the digests of the records that `stored` does not cover, and returns the mark with which to continue.
    /// `limits` identifies the shards' limits, which may have made them reject any order.
    func resume(at stored: PullMark, _ plan: PullPlan, limits: Int64, zone: String?, findsDeletions: Bool)
        throws(DatabaseFailure)
        -> PullMark
    {
        try database.transaction { () throws(DatabaseFailure) in
            var mark = stored
            let batch = try database.number("SELECT batch FROM progress") ?? 0
            // The numbers never fall, or an old copy of the file would reuse those that a backup has.
            mark.batch = max(batch, stored.batch)
            // Another mapping needs the history again, including the unchanged orders, as if the file were lost.
            mark.source = plan.fingerprint ^ plan.mappingDigest
            mark.file = try identity(plan, limits: limits)
            if try !covers(stored, plan, limits: limits) {
                try forgetDigests(afterBatch: 0)
                mark.apply(.fileLost)
            } else if batch > stored.batch {
                try forgetDigests(afterBatch: stored.batch)
                // Polls do not list an old order whose retry was lost, so it is looked up.
                try database.run(
                    "UPDATE orders SET due = dated WHERE batch > ? AND \(PulledOrderState.condition { $0 == .stale })",
                    .number(stored.batch))
            }
            if mark.source != stored.source { mark.apply(.sourceChanged) }
            if findsDeletions {
                try database.execute("CREATE INDEX IF NOT EXISTS placed ON orders (placed)")
                // Another shop would say of this shop's orders that they do not exist.
                if try formerSource()?.fingerprint != plan.fingerprint { try keepOrders(unseenSince: .max) }
            }
            try database.run(
                "UPDATE progress SET batch = ?, source = ?, zone = ?", .number(mark.batch),
                .number(Int64(bitPattern: plan.fingerprint)), .text(zone ?? ""))
            return mark
        }
    }

    /// Returns nil if the file has no orders.
    func formerSource() throws(DatabaseFailure) -> (fingerprint: UInt64, zone: String?)? {
        try database.rows("SELECT source, zone FROM progress, orders LIMIT 1") {
            (UInt64(bitPattern: $0.number(0)), $0.nonEmptyText(1))
        }.first
    }

    func forgetDigests(afterBatch batch: Int64) throws(DatabaseFailure) {
        try apply(.recordLost, alsoSetting: "seen = 0", where: "batch > ?1", .number(batch))
    }

    /// Applies the event to those of the selected rows whose state allows it.
    private func apply(
        _ event: PulledOrderState.Event, alsoSetting assignments: String, where selection: String,
        _ values: Database.Value...
    ) throws(DatabaseFailure) {
        try database.run(
            "UPDATE orders SET \(event.assignment), \(assignments) WHERE (\(selection)) AND \(event.condition)",
            all: values
        ) { _ in }
    }

    func save(batch: Int64) throws(DatabaseFailure) {
        try database.run("UPDATE progress SET batch = ?", .number(batch))
    }

    // MARK: One order

    func row(of id: String) throws(DatabaseFailure) -> Row? {
        try database.rows(
            "SELECT state, digest, dated, placed, outcome, reading, has_counted FROM orders WHERE id = ?", .text(id)
        ) {
            Row(
                state: PulledOrderState(rawValue: $0.text(0)) ?? .initial, digest: $0.number(1), dated: $0.number(2),
                placedAt: $0.isNull(3) ? nil : $0.number(3), outcome: OrderOutcome(rawValue: $0.text(4)) ?? .unjudged,
                hasCounted: $0.number(6) == 1, reading: $0.number(5))
        }.first
    }

    /// Saves what a reading has found, and applies its event to the row's state. `batch` is the one that has the order's
    /// record, or nil if this reading writes none.
    func save(
        _ row: Row, after event: PulledOrderState.Event, _ verdict: Verdict, of id: String, seen: Int64, batch: Int64?
    ) throws(DatabaseFailure) {
        try database.run(
            "REPLACE INTO orders (id, state, digest, dated, placed, reading, seen, outcome, has_counted, net, reason, due, batch) "
                + "VALUES (?1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, coalesce(?, (SELECT batch FROM orders WHERE id = ?1), 0))",
            .text(id), .text(row.state.after(event).rawValue), .number(row.digest), .number(row.dated),
            .optional(row.placedAt),
            .number(row.reading), .number(seen), .text(row.outcome.rawValue), .number(row.hasCounted ? 1 : 0),
            .number(verdict.net),
            verdict.reason.map { .text($0) } ?? Database.Value.none, .optional(verdict.due), .optional(batch))
    }

    func save(seen: Int64, reading: Int64?, of id: String) throws(DatabaseFailure) {
        try database.run(
            "UPDATE orders SET seen = ?, reading = coalesce(?, reading) WHERE id = ?", .number(seen),
            .optional(reading), .text(id))
    }

    func save(placedAt: Int64?, reading: Int64, of id: String) throws(DatabaseFailure) {
        try database.run(
            "UPDATE orders SET placed = ?, reading = ? WHERE id = ?", .optional(placedAt), .number(reading), .text(id))
    }

    func save(due: Int64?, of id: String) throws(DatabaseFailure) {
        try database.run("UPDATE orders SET due = ? WHERE id = ?", .optional(due), .text(id))
    }

    /// Leaves it to the next reread whether this deleted order keeps counting.
    func forgetOutcome(of id: String) throws(DatabaseFailure) {
        try database.run("UPDATE orders SET outcome = 'unjudged', reason = NULL, due = NULL WHERE id = ?", .text(id))
    }

    /// Notes that a webhook of this time overrides the order, unless a later record is known to have been written.
    func noteWebhook(about id: String, at time: Int64) throws(DatabaseFailure) {
        guard let row = try row(of: id) else { return }
        try apply(
            time < row.dated ? .olderWebhook : .webhook, alsoSetting: "dated = max(dated, ?1), due = ?1",
            where: "id = ?2", .number(time), .text(id))
    }

    // MARK: Orders to look up

    /// The choice is random, so that orders whose requests always fail cannot block the others.
    func dueOrders(at time: Int64, limit: Int) throws(DatabaseFailure) -> [Order] {
        try orders("due <= ? ORDER BY random()", limit: limit, .number(time))
    }

    /// An order without an id cannot be looked up, so it counts only until its retry is due.
    func skippedOrders(at time: Int64) throws(DatabaseFailure) -> Int64 {
        try database.number(
            "SELECT count(*) FROM orders WHERE due IS NOT NULL AND outcome = 'unreadable' AND (\(Self.isNamed) OR due > ?)",
            .number(time)) ?? 0
    }

    func firstOrder(after id: String, unseenSince time: Int64) throws(DatabaseFailure) -> Order? {
        try orders("id > ? AND seen < ? AND \(Self.isInSource) ORDER BY id", limit: 1, .text(id), .number(time)).first
    }

    /// Notes that the source no longer has these orders. `date` limits that to the older ones, and leaves out the cancelled
    /// ones, whose removal may have to be written again.
    func keepOrders(unseenSince time: Int64, placedBefore date: Int64? = nil) throws(DatabaseFailure) {
        guard let date else {
            return try apply(.abandoned, alsoSetting: "due = NULL", where: "seen < ?1", .number(time))
        }
        // An order without an id cannot be looked up, however recent it is.
        try apply(.abandoned, alsoSetting: "due = NULL", where: "seen < ?1 AND NOT \(Self.isNamed)", .number(time))
        try apply(
            .pruned, alsoSetting: "due = NULL", where: "seen < ?1 AND placed < ?2 AND outcome <> 'cancelled'",
            .number(time), .number(date))
    }

    // MARK: Orders that count

    func countedOrders(placedSince date: Int64 = .min) throws(DatabaseFailure) -> Int {
        Int(
            try database.number("SELECT count(*) FROM orders WHERE \(Self.mayCount) AND placed >= ?", .number(date))
                ?? 0)
    }

    func missingOrders(placedSince date: Int64, unseenSince time: Int64) throws(DatabaseFailure) -> (
        counted: Int, unjudged: Int
    ) {
        try database.rows(
            "SELECT total(outcome = 'counts'), total(outcome = 'unjudged') FROM orders WHERE placed >= ? AND seen < ? AND \(Self.isInSource)",
            .number(date), .number(time)
        ) { (Int($0.number(0)), Int($0.number(1))) }.first ?? (0, 0)
    }

    func sample(placedSince date: Int64, unseenSince time: Int64, limit: Int) throws(DatabaseFailure) -> [Order] {
        try orders(
            "\(Self.mayCount) AND placed >= ? AND seen < ? AND \(Self.isInSource) ORDER BY random()", limit: limit,
            .number(date), .number(time))
    }

    /// The later ones come first, because the earlier ones may have been pruned.
    func orders(near date: Int64, includingKept: Bool, limit: Int) throws(DatabaseFailure) -> [Order] {
        try orders(
            "\(Self.mayCount) AND placed IS NOT NULL AND (?2 OR \(PulledOrderState.condition { $0 != .kept })) ORDER BY placed < ?1, abs(placed - ?1)",
            limit: limit,
            .number(date), .number(includingKept ? 1 : 0))
    }

    /// Returns the nearest order whose time differs from `date` by whole quarter-hours, as zones do.
    func twin(placedAt date: Int64, within distance: Int64, unseenSince time: Int64) throws(DatabaseFailure) -> Order? {
        try orders(
            "placed BETWEEN ?1 - ?2 AND ?1 + ?2 AND (placed - ?1) % 900000 = 0 AND seen < ?3 AND \(Self.mayCount) ORDER BY abs(placed - ?1)",
            limit: 1, .number(date), .number(distance), .number(time)
        ).first
    }

    private func orders(_ selection: String, limit: Int, _ values: Database.Value...) throws(DatabaseFailure) -> [Order]
    {
        var found: [Order] = []
        try database.run("SELECT id, placed FROM orders WHERE \(selection) LIMIT \(limit)", all: values) {
            found.append((id: $0.text(0), placedAt: $0.isNull(1) ? nil : $0.number(1)))
        }
        return found
    }
}

extension Database.Value {
    fileprivate static func optional(_ number: Int64?) -> Self { number.map { .number($0) } ?? Self.none }
}
