// Stores who entered each campaign and what they then bought, in an SQLite file that cannot be rebuilt from Kafka
// (docs/development/formats/cockpit.md). This source file contains the schema and the write operations.
//
// A playbook is an automated campaign, whose results are kept per phase. An external campaign is run by another system.
// An arm is a variant of a campaign, and a mark is feedback such as "opened" or "clicked".
import Glibc
import Synchronization

package final class CampaignStore: StatementRunner, Sendable {
    package let path: String
    /// The connection. It is nil until the file is first written, so no file is created for a shop without campaigns.
    private let database: Mutex<Database?>
    let erasures = Mutex(Erasures())
    let expectsMerges = Atomic(false)

    private static let schema = """
        CREATE TABLE positions (topic TEXT, partition INTEGER, next INTEGER, PRIMARY KEY (topic, partition)) WITHOUT ROWID;
        CREATE TABLE campaigns (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL, phase TEXT NOT NULL,
            kind TEXT NOT NULL, span INTEGER NOT NULL, margin REAL, spend_limit INTEGER, cost REAL NOT NULL DEFAULT 0,
            cost_per_order REAL NOT NULL DEFAULT 0, UNIQUE (name, phase));
        CREATE TABLE arms (campaign INTEGER, arm TEXT, share REAL NOT NULL, cost REAL, cost_per_order REAL,
            delivered INTEGER, PRIMARY KEY (campaign, arm)) WITHOUT ROWID;
        CREATE TABLE members (campaign INTEGER, customer BLOB, arm TEXT NOT NULL, rung TEXT NOT NULL,
            entered_at INTEGER NOT NULL, measured_at INTEGER, orders INTEGER, spend INTEGER, orders_before INTEGER,
            spend_before INTEGER, PRIMARY KEY (campaign, customer)) WITHOUT ROWID;
        CREATE INDEX unmeasured ON members (campaign, entered_at) WHERE measured_at IS NULL;
        CREATE TABLE marks (name TEXT, customer BLOB, mark INTEGER, first_at INTEGER NOT NULL, last_at INTEGER NOT NULL,
            PRIMARY KEY (name, customer, mark)) WITHOUT ROWID;
        CREATE TABLE skips (name TEXT, customer BLOB, triggered_at INTEGER, at INTEGER NOT NULL, reason TEXT NOT NULL,
            PRIMARY KEY (name, customer, triggered_at)) WITHOUT ROWID;
        """

    /// Opens the file if it exists, and throws if it is damaged.
    package init(_ path: String) throws(DatabaseFailure) {
        self.path = path
        database = Mutex(nil)
        if access(String(path.trimmingPrefix(Database.inMemory)), F_OK) == 0 { try withDatabase { _ in } }
    }

    private static func open(_ path: String) throws(DatabaseFailure) -> Database {
        let database = try Database(store: path)
        try database.checkIntegrity()
        try database.prepareSchema(schema, version: 1, purpose: "campaigns")
        // Earlier releases ignore this table, so it needs no new format.
        try database.execute(
            """
            CREATE TABLE IF NOT EXISTS selections (campaign INTEGER, parameter TEXT, value TEXT NOT NULL,
                PRIMARY KEY (campaign, parameter)) WITHOUT ROWID
            """)
        if path != Database.inMemory {
            close(Glibc.open("\(path.dropLast(3)).created", O_RDONLY | O_CREAT | O_CLOEXEC, 0o600))
        }
        return database
    }

    /// Returns true, once, if a store was at this path and has vanished.
    package static func noticeLoss(at path: String) -> Bool {
        access(path, F_OK) != 0 && unlink("\(path.dropLast(3)).created") == 0
    }

    /// Whether anything has ever been stored.
    package var exists: Bool { database.withLock { $0 != nil } }

    private func withDatabase(_ body: (Database) throws(DatabaseFailure) -> Void) throws(DatabaseFailure) {
        try database.withLock { database throws(DatabaseFailure) in
            if database == nil { database = try CampaignStore.open(path) }
            if let database { try body(database) }
        }
    }

    /// Runs `body` only if the file exists.
    func read(_ body: (Database) throws(DatabaseFailure) -> Void) throws(DatabaseFailure) {
        if exists { try withDatabase(body) }
    }

    /// Runs the statement only if the file exists.
    package func run(_ sql: String, all values: [Database.Value], body: (Database.Row) -> Void) throws(DatabaseFailure)
    {
        try read { database throws(DatabaseFailure) in try database.run(sql, all: values, body: body) }
    }

    /// Runs `body` in a transaction, and creates the file if necessary.
    func write(_ body: (Database) throws(DatabaseFailure) -> Void) throws(DatabaseFailure) {
        try withDatabase { database throws(DatabaseFailure) in
            try database.transaction { () throws(DatabaseFailure) in try body(database) }
        }
    }

    // MARK: Events

    /// Returns the next offset to read in each partition of a topic.
    package func offsets(of topic: String) throws(DatabaseFailure) -> [Int32: Int64] {
        var offsets: [Int32: Int64] = [:]
        try run("SELECT partition, next FROM positions WHERE topic = ?", .text(topic)) {
            offsets[Int32($0.number(0))] = $0.number(1)
        }
        return offsets
    }

    package func forgetOffsets(of topic: String) throws(DatabaseFailure) {
        try run("DELETE FROM positions WHERE topic = ?", .text(topic)) { _ in }
    }

    /// Stores events together with the next offsets to read. Duplicate events have no effect. Feedback can create an
    /// external campaign, whose orders are then measured for `window` ms after each entry. That does not happen if the
    /// campaign name is in `playbooks` or already belongs to another kind of campaign.
    package func record(
        _ events: [TrialEvent], offsets: [Int32: Int64], of topic: String, playbooks: Set<String>, window: Int64
    ) throws(DatabaseFailure) {
        try write { database throws(DatabaseFailure) in
            for event in events {
                switch event {
                case .entered(let campaign, let member):
                    if isErased(member.customer, at: member.enteredAt) { continue }
                    let id = try database.id(creating: campaign)
                    if expectsMerges.load(ordering: .relaxed) {
                        _ = try database.addEarliest(member, to: id)
                    } else {
                        _ = try database.add(member, to: id)
                    }
                case .skipped(let playbook, let customer, let reason, let triggeredAt, let at):
                    if isErased(customer, at: triggeredAt) { continue }
                    try database.run(
                        "INSERT OR IGNORE INTO skips VALUES (?, ?, ?, ?, ?)", .text(playbook), .bytes(customer),
                        .number(triggeredAt), .number(at), .text(reason))
                case .feedback(let name, let member, let mark, let joins):
                    if isErased(member.customer, at: member.enteredAt) { continue }
                    if let mark { try database.add(mark, of: member, to: name) }
                    guard joins, !playbooks.contains(name), try database.kind(of: name) ?? .external == .external
                    else { continue }
                    let campaign = CampaignRecord(name: name, kind: .external, window: window)
                    _ = try database.addEarliest(member, to: try database.id(creating: campaign))
                }
            }
            for (partition, offset) in offsets {
                try database.run(
                    "INSERT OR REPLACE INTO positions VALUES (?, ?, ?)", .text(topic), .number(Int64(partition)),
                    .number(offset))
            }
        }
    }

    // MARK: Changes by users

    /// Returns the kind of the campaign with this name, or nil if there is none. A playbook takes precedence.
    package func kind(of name: String) throws(DatabaseFailure) -> CampaignRecord.Kind? {
        var kind: CampaignRecord.Kind?
        try read { database throws(DatabaseFailure) in kind = try database.kind(of: name) }
        return kind
    }

    /// Creates the campaign if necessary, applies `changes` and adds the members. Returns the number of new members, or
    /// nil if the name is taken. Only external campaigns accept more members after they are created.
    package func add(
        _ members: [CampaignMember], to campaign: CampaignRecord, _ changes: CampaignChanges
    ) throws(DatabaseFailure) -> Int? {
        var added: Int?
        try write { database throws(DatabaseFailure) in
            if let kind = try database.kind(of: campaign.name), kind != .external || campaign.kind != kind { return }
            let id = try database.id(creating: campaign)
            try database.apply(changes, to: id)
            var count = 0
            for member in members where !isErased(member.customer, at: member.enteredAt) {
                if try database.addEarliest(member, to: id) { count += 1 }
            }
            added = count
        }
        return added
    }

    /// Changes a one-off or external campaign, if there is one with this name.
    package func change(_ name: String, _ changes: CampaignChanges) throws(DatabaseFailure) {
        try write { database throws(DatabaseFailure) in
            if let id = try database.id(of: name, phase: "") { try database.apply(changes, to: id) }
        }
    }

    /// Deletes all phases of a campaign. Returns false if nothing was stored under that name.
    package func delete(_ name: String) throws(DatabaseFailure) -> Bool {
        guard exists else { return false }
        var hasDeleted = false
        try write { database throws(DatabaseFailure) in
            for table in ["members", "arms", "selections"] {
                try database.run(
                    "DELETE FROM \(table) WHERE campaign IN (SELECT id FROM campaigns WHERE name = ?)", .text(name))
            }
            for table in ["campaigns", "marks", "skips"] {
                try database.run("DELETE FROM \(table) WHERE name = ?", .text(name))
                if database.changedRows > 0 { hasDeleted = true }
            }
        }
        return hasDeleted
    }

    /// Has the members measured again who were measured since `time`. An erased member keeps their outcome.
    package func forgetOutcomes(since time: Int64) throws(DatabaseFailure) {
        try run("UPDATE members SET \(Database.unmeasured) WHERE measured_at >= ? AND customer > 0", .number(time))
    }

    // MARK: Playbooks

    /// Stores a playbook's margin, spend limit and costs for all of its phases. An arm that is not in `costs` keeps its
    /// last known costs. Only rows whose values have changed are written.
    package func setEconomics(
        ofPlaybook name: String, margin: Double, spendLimit: Int64?, costs: [String: CampaignRecord.Costs],
        defaultCosts: CampaignRecord.Costs
    ) throws(DatabaseFailure) {
        guard exists else { return }
        try write { database throws(DatabaseFailure) in
            try database.run(
                """
                UPDATE campaigns SET (margin, spend_limit, cost, cost_per_order) = (?2, ?3, ?4, ?5)
                WHERE name = ?1 AND phase != '' AND (margin, spend_limit, cost, cost_per_order) IS NOT (?2, ?3, ?4, ?5)
                """, .text(name), .real(margin), spendLimit.map(Database.Value.number) ?? .none,
                .real(defaultCosts.perCustomer), .real(defaultCosts.perOrder))
            for (arm, costs) in costs {
                try database.run(
                    """
                    UPDATE arms SET (cost, cost_per_order) = (?3, ?4)
                    WHERE campaign IN (SELECT id FROM campaigns WHERE name = ?1 AND phase != '') AND arm = ?2
                        AND (cost, cost_per_order) IS NOT (?3, ?4)
                    """, .text(name), .text(arm), .real(costs.perCustomer), .real(costs.perOrder))
            }
        }
    }

    /// Stores how many of an arm's requests to contact a customer the sender, `rfmd deliver`, has delivered. A lower
    /// count than the stored one is ignored, because the sender restarts from zero if it loses its file.
    package func setDelivered(_ count: Int, playbook: String, phase: String, arm: String) throws(DatabaseFailure) {
        try run(
            """
            UPDATE arms SET delivered = ?4 WHERE campaign = (SELECT id FROM campaigns WHERE name = ?1 AND phase = ?2)
                AND arm = ?3 AND coalesce(delivered, -1) < ?4
            """, .text(playbook), .text(phase), .text(arm), .number(Int64(count)))
    }
}

extension Database {
    fileprivate static let unmeasured =
        "measured_at = NULL, orders = NULL, spend = NULL, orders_before = NULL, spend_before = NULL"

    func id(of name: String, phase: String) throws(DatabaseFailure) -> Int64? {
        try number("SELECT id FROM campaigns WHERE name = ? AND phase = ?", .text(name), .text(phase))
    }

    fileprivate func kind(of name: String) throws(DatabaseFailure) -> CampaignRecord.Kind? {
        try rows("SELECT kind FROM campaigns WHERE name = ? ORDER BY phase DESC LIMIT 1", .text(name)) { $0.text(0) }
            .first.flatMap(CampaignRecord.Kind.init)
    }

    fileprivate func id(creating campaign: CampaignRecord) throws(DatabaseFailure) -> Int64 {
        if let id = try id(of: campaign.name, phase: campaign.phase) { return id }
        try run(
            "INSERT INTO campaigns (name, phase, kind, span) VALUES (?, ?, ?, ?)", .text(campaign.name),
            .text(campaign.phase), .text(campaign.kind.rawValue), .number(campaign.window))
        let id = try number("SELECT last_insert_rowid()") ?? 0
        for (arm, share) in campaign.shares {
            try run("INSERT INTO arms (campaign, arm, share) VALUES (?, ?, ?)", .number(id), .text(arm), .real(share))
        }
        for (parameter, value) in campaign.selection {
            try run("INSERT INTO selections VALUES (?, ?, ?)", .number(id), .text(parameter), .text(value))
        }
        return id
    }

    /// Returns false, and changes nothing, if the customer is already a member.
    fileprivate func add(_ member: CampaignMember, to campaign: Int64) throws(DatabaseFailure) -> Bool {
        try run(
            "INSERT OR IGNORE INTO members (campaign, customer, arm, rung, entered_at) VALUES (?, ?, ?, ?, ?)",
            .number(campaign), .bytes(member.customer), .text(member.arm), .text(member.rung), .number(member.enteredAt)
        )
        return changedRows > 0
    }

    /// Like `add`, but an earlier entry replaces a later one. Entries can arrive out of order, because other systems
    /// report them in any order and merged ids are read from different partitions.
    fileprivate func addEarliest(_ member: CampaignMember, to campaign: Int64) throws(DatabaseFailure) -> Bool {
        if try add(member, to: campaign) { return true }
        try run(
            """
            UPDATE members SET arm = ?3, rung = ?4, entered_at = ?5, \(Database.unmeasured)
            WHERE campaign = ?1 AND customer = ?2 AND entered_at > ?5
            """, .number(campaign), .bytes(member.customer), .text(member.arm), .text(member.rung),
            .number(member.enteredAt))
        return false
    }

    fileprivate func add(_ mark: CampaignMark, of member: CampaignMember, to name: String) throws(DatabaseFailure) {
        try run(
            """
            INSERT INTO marks VALUES (?1, ?2, ?3, ?4, ?4)
            ON CONFLICT DO UPDATE SET first_at = min(first_at, ?4), last_at = max(last_at, ?4)
            """, .text(name), .bytes(member.customer), .number(mark.rawValue), .number(member.enteredAt))
    }

    /// Applies a user's changes. If the measurement window changes, all members are remeasured, and erased members lose
    /// their outcome. An erased member has a negative number in place of a customer id.
    fileprivate func apply(_ changes: CampaignChanges, to campaign: Int64) throws(DatabaseFailure) {
        func value(_ real: Double?) -> Value { real.map(Value.real) ?? .none }
        try run(
            """
            UPDATE campaigns SET margin = coalesce(?2, margin), cost = coalesce(?3, cost),
                cost_per_order = coalesce(?4, cost_per_order) WHERE id = ?1
            """, .number(campaign), value(changes.margin), value(changes.costPerCustomer), value(changes.costPerOrder))
        guard let window = changes.window else { return }
        try run("UPDATE campaigns SET span = ?2 WHERE id = ?1 AND span != ?2", .number(campaign), .number(window))
        if changedRows > 0 {
            try run("UPDATE members SET \(Database.unmeasured) WHERE campaign = ?", .number(campaign))
            try run("UPDATE members SET measured_at = 0 WHERE campaign = ? AND customer < 0", .number(campaign))
        }
    }
}
