// Counts how often customers leave a rung (segment) and soon return to it, which indicates a flapping rule.
import Synchronization

extension HistoryStore {
    package struct Reversals: Sendable, Equatable {
        package var departures = 0
        package var returns = 0
    }

    /// Returns the number of departures from each rung in the period (`after`, `until`], and how many of them were
    /// reversed within `delay`. The return must also fall within the period. All times are in milliseconds. Moves
    /// caused by a rule change are ignored.
    package func reversals(
        on ladder: String, after: Int64, until: Int64, within delay: Int64
    ) throws(DatabaseFailure) -> [String: Reversals] {
        try state.withLock { state throws(DatabaseFailure) in
            let (subject, names) = (try state.id(of: ladder), try state.database.names())
            var counts: [String: Reversals] = [:]
            var (customer, leftAt) = (Int64.min, [Int64: Int64]())
            let countedFrom = state.countedFrom(onlyBuyers: try state.countsOnlyBuyers(ladder))
            // The plus sign keeps SQLite from scanning the whole table through the customer index.
            try state.database.run(
                """
                SELECT customer, at, "from", "to" FROM changes
                WHERE at > ? AND at <= ? AND kind = 0 AND subject = ? AND cause != ? AND "to" != 0 AND at > \(countedFrom)
                ORDER BY +customer, at, number
                """, .number(after), .number(until), .number(subject), .number(Change.Cause.version.rawValue)
            ) { row in
                if row.number(0) != customer { (customer, leftAt) = (row.number(0), [:]) }
                let (at, from, to) = (row.number(1), row.number(2), row.number(3))
                if let left = leftAt.removeValue(forKey: to), at - left <= delay, let rung = names[to] {
                    counts[rung, default: Reversals()].returns += 1
                }
                guard from != 0, let rung = names[from] else { return }
                counts[rung, default: Reversals()].departures += 1
                leftAt[from] = at
            }
            return counts
        }
    }
}
