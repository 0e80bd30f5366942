// Stores which at-risk customers were followed up, by whom, when and with what outcome. Each such record is called a
// mark, or a tick in the SQL. Marks are entered by users and cannot be rebuilt from Kafka, so the operator must back up
// the file.
import Disk
import Glibc
import Synchronization

package struct FollowUpMark: Sendable, Equatable {
    package enum Outcome: String, Sendable, CaseIterable {
        case reached
        case noAnswer = "no_answer"
        case willOrder = "will_order"
        case notInterested = "not_interested"
        case wrongContact = "wrong_contact"
    }

    package static let maxNoteBytes = 2_000
    /// The reason of a mark that puts a follow-up off. Its episode is the day of the call, in days since 1970.
    package static let putOff = "put-off"
    /// The reason of a mark that is only a note, and settles no follow-up.
    package static let noteOnly = "note-only"
    /// The reason of a call after which the customer was put back on the list. It no longer settles a follow-up.
    package static let putBack = "put-back"

    /// Why the customer was on the follow-up list, such as the name of a warning. The same reason can recur, and
    /// `episode` identifies the occurrence. Both values come from the list.
    package var reason: String
    package var episode: Int64
    /// Tells apart the marks for one reason and episode, so that a second call does not replace the first. It is 0 only
    /// for the one mark that `POST /v1/follow-up` sets and replaces.
    package var sequence = 0
    /// The user who set the mark, or nil for a local user.
    package var by: String?
    /// The time of the mark, in milliseconds.
    package var at: Int64
    package var outcome: Outcome?
    /// Free text, which may contain personal data.
    package var note: String?

    /// The day until which the follow-up is put off, or nil if the mark says that it is done.
    package var putOffUntil: Int64? { reason == FollowUpMark.putOff ? episode : nil }

    package var isNoteOnly: Bool { reason == FollowUpMark.noteOnly }
    /// Whether the mark affects the lists, rather than only appearing among the customer's calls and notes.
    package var settlesFollowUp: Bool { !isNoteOnly && reason != FollowUpMark.putBack }

    /// The value of the column `reason`, such as `overdue#1`. It includes the sequence, so that the table keeps the key
    /// that older releases expect.
    fileprivate var storedReason: String {
        get { sequence == 0 ? reason : "\(reason)#\(sequence)" }
        set {
            let parts = newValue.split(separator: "#")
            let number = parts.count == 2 ? Int(parts[1]) : nil
            (reason, sequence) = (number == nil ? newValue : String(parts[0]), number ?? 0)
        }
    }

    fileprivate func hasKey(of other: FollowUpMark) -> Bool {
        (reason, episode, sequence) == (other.reason, other.episode, other.sequence)
    }

    package init(reason: String, episode: Int64, by: String?, at: Int64, outcome: Outcome? = nil, note: String? = nil) {
        (self.outcome, self.note) = (outcome, note)
        (self.reason, self.episode, self.by, self.at) = (reason, episode, by, at)
    }
}

package final class FollowUpStore: Sendable {
    private struct State {
        var database: Database
        var marks: [[UInt8]: [FollowUpMark]] = [:]
    }

    private let path: String
    private let identity: Int64
    private let onRepair: @Sendable (String) -> Void
    private let state: Mutex<State>
    private static let schema = """
        CREATE TABLE ticks (customer BLOB, reason TEXT, episode INTEGER, by TEXT, at INTEGER,
            PRIMARY KEY (customer, reason, episode)) WITHOUT ROWID;
        """
    /// Outcomes are in a separate table, so that older releases can still use the file. The triggers delete an outcome
    /// along with its mark, even when an older release replaces or deletes the mark.
    private static let outcomeSchema = """
        CREATE TABLE IF NOT EXISTS outcomes (customer BLOB, reason TEXT, episode INTEGER, outcome TEXT, note TEXT,
            PRIMARY KEY (customer, reason, episode)) WITHOUT ROWID;
        CREATE TRIGGER IF NOT EXISTS tick_replaced AFTER INSERT ON ticks BEGIN
            DELETE FROM outcomes WHERE customer = new.customer AND reason = new.reason AND episode = new.episode; END;
        CREATE TRIGGER IF NOT EXISTS tick_deleted AFTER DELETE ON ticks BEGIN
            DELETE FROM outcomes WHERE customer = old.customer AND reason = old.reason AND episode = old.episode; END;
        """

    /// Opens the store. Throws if the file is damaged, because continuing without it would lose marks.
    ///
    /// If the file is damaged later, it is rewritten from memory, and `onRepair` is called with the reason.
    package init(_ path: String, onRepair: @escaping @Sendable (String) -> Void = { _ in }) throws(DatabaseFailure) {
        (self.path, self.onRepair) = (path, onRepair)
        let database = try FollowUpStore.open(path)
        try database.checkIntegrity()
        identity = try database.identity()
        try database.transaction { () throws(DatabaseFailure) in try database.execute(FollowUpStore.outcomeSchema) }
        var marks: [[UInt8]: [FollowUpMark]] = [:]
        let query = """
            SELECT customer, reason, episode, by, at, outcome, note
            FROM ticks LEFT JOIN outcomes USING (customer, reason, episode) ORDER BY at
            """
        try database.run(query) { row in
            var mark = FollowUpMark(
                reason: "", episode: row.number(2), by: row.nonEmptyText(3), at: row.number(4),
                outcome: FollowUpMark.Outcome(rawValue: row.text(5)), note: row.nonEmptyText(6))
            mark.storedReason = row.text(1)
            marks[row.bytes(0), default: []].append(mark)
        }
        state = Mutex(State(database: database, marks: marks))
    }

    private static func open(_ path: String) throws(DatabaseFailure) -> Database {
        let database = try Database(store: path)
        // Each mark is on disk before the user gets a confirmation. A transaction commits by deleting its journal, and
        // only `synchronous = EXTRA` syncs the folder after that.
        try database.execute("PRAGMA journal_mode = DELETE; PRAGMA synchronous = EXTRA")
        try database.prepareSchema(schema, version: 1, purpose: "follow-up marks")
        return database
    }

    /// Writes the marks to a temporary file, and then renames it to `path`.
    private static func create(_ path: String, marks: [[UInt8]: [FollowUpMark]]) throws(DatabaseFailure) {
        let temporaryPath = "\(path).new"
        unlink(temporaryPath)
        let database = try open(temporaryPath)
        try database.transaction { () throws(DatabaseFailure) in
            try database.execute(outcomeSchema)
            for (customer, marks) in marks { for mark in marks { try insert(mark, of: customer, into: database) } }
        }
        database.close()
        guard FileReplacement.rename(temporaryPath, to: path) else {
            throw DatabaseFailure(text: String(cString: strerror(errno)))
        }
    }

    private static func insert(_ mark: FollowUpMark, of customer: [UInt8], into database: Database)
        throws(DatabaseFailure)
    {
        try database.run(
            "INSERT OR REPLACE INTO ticks VALUES (?, ?, ?, ?, ?)", .bytes(customer), .text(mark.storedReason),
            .number(mark.episode), mark.by.map { .text($0) } ?? .none, .number(mark.at))
        if mark.outcome == nil && mark.note == nil { return }
        try database.run(
            "INSERT INTO outcomes VALUES (?, ?, ?, ?, ?)", .bytes(customer), .text(mark.storedReason),
            .number(mark.episode),
            mark.outcome.map { .text($0.rawValue) } ?? .none, mark.note.map { .text($0) } ?? .none)
    }

    /// Runs a statement. If the file turns out to be damaged, rewrites it and retries the statement.
    private func write(_ state: inout State, _ statement: (Database) throws(DatabaseFailure) -> Void)
        throws(DatabaseFailure)
    {
        do throws(DatabaseFailure) { try statement(state.database) } catch {
            guard error.isCorrupt else { throw error }
            try FollowUpStore.create(path, marks: state.marks)
            state.database = try FollowUpStore.open(path)
            try state.database.execute("PRAGMA application_id = \(identity)")
            onRepair(error.text)
            try statement(state.database)
        }
    }

    /// The marks of each customer, oldest first.
    package var marks: [[UInt8]: [FollowUpMark]] { state.withLock { $0.marks } }

    /// Stores a mark. It replaces the one with the same key, unless `keepsEarlier` gives it a free sequence above 0.
    package func add(_ mark: FollowUpMark, of customer: [UInt8], keepsEarlier: Bool = false) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            var mark = mark
            while keepsEarlier, mark.sequence == 0 || state.marks[customer, default: []].contains(where: mark.hasKey) {
                mark.sequence += 1
            }
            try write(&state) { database throws(DatabaseFailure) in
                try database.transaction { () throws(DatabaseFailure) in
                    try FollowUpStore.insert(mark, of: customer, into: database)
                }
            }
            state.marks[customer, default: []].removeAll(where: mark.hasKey)
            state.marks[customer, default: []].append(mark)
        }
    }

    package func remove(_ mark: FollowUpMark, of customer: [UInt8]) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try write(&state) { database throws(DatabaseFailure) in
                try database.run(
                    "DELETE FROM ticks WHERE customer = ? AND reason = ? AND episode = ?", .bytes(customer),
                    .text(mark.storedReason), .number(mark.episode))
            }
            state.marks[customer]?.removeAll(where: mark.hasKey)
        }
    }

    /// Deletes the marks and notes of erased customers.
    package func removeErased(_ erasures: ErasureLookup) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            var erased: [(customer: [UInt8], through: Int64)] = []
            for (customer, marks) in state.marks {
                guard let erasure = erasures(customer), marks.contains(where: { erasure.covers($0.at) }) else {
                    continue
                }
                erased.append((customer, erasure.through))
            }
            if erased.isEmpty { return }
            try write(&state) { database throws(DatabaseFailure) in
                try database.enableSecureDelete()
                try database.transaction { () throws(DatabaseFailure) in
                    for (customer, through) in erased {
                        try database.run(
                            "DELETE FROM ticks WHERE customer = ? AND at <= ?", .bytes(customer), .number(through))
                    }
                }
            }
            for (customer, through) in erased {
                let kept = state.marks[customer, default: []].filter { $0.at > through }
                state.marks[customer] = kept.isEmpty ? nil : kept
            }
        }
    }

    /// Physically removes deleted marks from the file, and deletes any files left over from an interrupted repair.
    package func compact() throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try write(&state) { database throws(DatabaseFailure) in try database.compact() }
            for suffix in [".new", ".new-journal"] { unlink(path + suffix) }
        }
    }
}
