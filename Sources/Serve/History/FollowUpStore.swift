// Stores which customers were followed up, by whom and when. Users enter these marks, so they cannot be rebuilt from
// Kafka, and the operator has to back up the file.
import Synchronization

package struct FollowUpMark: Sendable, Equatable {
    /// Why the customer was on the follow-up list. `episode` identifies the occurrence. Both values come from the list.
    package var reason: String
    package var episode: Int64
    /// The user who set the mark, or nil for a local user of the machine.
    package var by: String?
    /// The time of the mark, in milliseconds.
    package var at: Int64

    package init(reason: String, episode: Int64, by: String?, at: Int64) {
        (self.reason, self.episode, self.by, self.at) = (reason, episode, by, at)
    }
}

package final class FollowUpStore: Sendable {
    private struct State {
        let database: Database
        var marks: [[UInt8]: [FollowUpMark]] = [:]
    }

    private let state: Mutex<State>
    private static let schema = """
        CREATE TABLE ticks (customer BLOB, reason TEXT, episode INTEGER, by TEXT, at INTEGER,
            PRIMARY KEY (customer, reason, episode)) WITHOUT ROWID;
        """

    package init(_ path: String) throws(DatabaseFailure) {
        let database = try Database(path)
        // Each mark is synced to disk before the user gets a confirmation.
        try database.execute("PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL")
        try database.prepareSchema(FollowUpStore.schema, version: 1, purpose: "follow-up marks")
        var marks: [[UInt8]: [FollowUpMark]] = [:]
        try database.run("SELECT customer, reason, episode, by, at FROM ticks ORDER BY at") { row in
            let by = row.text(3)
            marks[row.bytes(0), default: []].append(
                FollowUpMark(reason: row.text(1), episode: row.number(2), by: by.isEmpty ? nil : by, at: row.number(4)))
        }
        state = Mutex(State(database: database, marks: marks))
    }

    /// The marks of each customer, oldest first.
    package var marks: [[UInt8]: [FollowUpMark]] { state.withLock { $0.marks } }

    package func add(_ mark: FollowUpMark, of customer: [UInt8]) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.run(
                "INSERT OR REPLACE INTO ticks VALUES (?, ?, ?, ?, ?)", .bytes(customer), .text(mark.reason),
                .number(mark.episode), mark.by.map { .text($0) } ?? .none, .number(mark.at))
            state.marks[customer, default: []].removeAll { $0.reason == mark.reason && $0.episode == mark.episode }
            state.marks[customer, default: []].append(mark)
        }
    }

    /// Removes the customer's mark for this reason and episode.
    package func remove(reason: String, episode: Int64, of customer: [UInt8]) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.run(
                "DELETE FROM ticks WHERE customer = ? AND reason = ? AND episode = ?", .bytes(customer), .text(reason),
                .number(episode))
            state.marks[customer]?.removeAll { $0.reason == reason && $0.episode == episode }
        }
    }
}
