// Notices that a restore, a recount or the undo of an import has replaced the daemon's state. It then has the cockpit
// forget the former one, and posts that on the status board, where an undo waits for it.
import Cockpit
import Hosting
import Reporting
import Threads
import Worker

struct StateWatch {
    private let board: StatusBoard
    /// Until when the new state waits for the history, in monotonic ms.
    private var deadline: Int64?

    /// A history that cannot be written holds up an undo no longer than this.
    private static let historyMilliseconds: Int64 = 30_000

    init(_ board: StatusBoard) { self.board = board }

    mutating func poll(_ followed: FollowedShards, _ cockpit: Cockpit) {
        let shards = followed.status.flatMap(\.shards)
        guard shards.allSatisfy({ $0.problem == nil }), let createdAt = shards.compactMap(\.createdAt).min(),
            createdAt != board.shownStateTime
        else { return }
        let waitsUntil = deadline ?? TrustedClock.monotonic() + Self.historyMilliseconds
        deadline = waitsUntil
        if cockpit.removeUndoneImportIfDue() && TrustedClock.monotonic() < waitsUntil { return }
        if board.shownStateTime != nil { cockpit.forgetResults() }
        board.shownStateTime = createdAt
        deadline = nil
    }
}
