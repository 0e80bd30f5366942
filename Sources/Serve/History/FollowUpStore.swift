// Who was followed up, by whom and when. People told it, so nothing can make it anew: the file is theirs to back up.
import Synchronization

package struct FollowUpMark: Sendable, Equatable {
    /// Why he was on the list, and which time: as the list has it.
    package var reason: String
    package var episode: Int64
    /// nil: somebody on the machine itself.
    package var by: String?
    /// ms.
    package var at: Int64

    package init(reason: String, episode: Int64, by: String?, at: Int64) {
        (self.reason, self.episode, self.by, self.at) = (reason, episode, by, at)
    }
}

package final class FollowUpStore: Sendable {
    private struct State {
        let database: Database
        var ticks: [[UInt8]: [FollowUpMark]] = [:]
    }

    private let state: Mutex<State>
    private static let schema = """
        CREATE TABLE ticks (customer BLOB, reason TEXT, episode INTEGER, by TEXT, at INTEGER,
            PRIMARY KEY (customer, reason, episode)) WITHOUT ROWID;
        """

    package init(_ path: String) throws(DatabaseFailure) {
        let database = try Database(path)
        // Each tick is on the disk before whoever made it is told so.
        try database.execute("PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL")
        try database.prepare(FollowUpStore.schema, version: 1, purpose: "ticks of the follow-up list")
        var ticks: [[UInt8]: [FollowUpMark]] = [:]
        try database.run("SELECT customer, reason, episode, by, at FROM ticks ORDER BY at") { row in
            let by = row.text(3)
            ticks[row.bytes(0), default: []].append(
                FollowUpMark(reason: row.text(1), episode: row.number(2), by: by.isEmpty ? nil : by, at: row.number(4)))
        }
        state = Mutex(State(database: database, ticks: ticks))
    }

    /// By customer; the last is the newest.
    package var ticks: [[UInt8]: [FollowUpMark]] { state.withLock { $0.ticks } }

    package func add(_ tick: FollowUpMark, of customer: [UInt8]) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.run(
                "INSERT OR REPLACE INTO ticks VALUES (?, ?, ?, ?, ?)", .bytes(customer), .text(tick.reason),
                .number(tick.episode), tick.by.map { .text($0) } ?? .none, .number(tick.at))
            state.ticks[customer, default: []].removeAll { $0.reason == tick.reason && $0.episode == tick.episode }
            state.ticks[customer, default: []].append(tick)
        }
    }

    /// Takes back what stands there for this reason.
    package func remove(reason: String, episode: Int64, of customer: [UInt8]) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.run(
                "DELETE FROM ticks WHERE customer = ? AND reason = ? AND episode = ?", .bytes(customer), .text(reason),
                .number(episode))
            state.ticks[customer]?.removeAll { $0.reason == reason && $0.episode == episode }
        }
    }
}
