// Reads and writes the history store's aggregates, such as end-of-day customer counts for each rung (segment) of a
// ladder (segmentation). The `standing` table holds those counts, `flows` holds each day's moves between rungs, and
// `figures` holds the other daily values.
import Synchronization

extension HistoryStore {
    /// The number of customers on each rung, keyed by rung name.
    package typealias Counts = [String: Int64]
    /// The series of the days on which the counts changed without events, as after an import.
    package static let breaksKey = "breaks"

    /// Fills in the rung counts of each missing day from `first` up to the day before `today`. It starts from `counts`,
    /// the counts at the start of `today`.
    package func fillInRungCounts(
        _ ladder: String, backTo first: Int64, from today: Int64, _ counts: Counts, endOf: (_ day: Int64) -> Int64
    ) throws(DatabaseFailure) {
        guard first < today else { return }
        let stored = try rungCounts(on: ladder, Array(first..<today))
        let (filled, hasJumped) = try missingRungCounts(
            on: ladder, in: first..<today, from: counts, known: stored, endOf: endOf)
        if hasJumped {
            try setMetadataValue("jump", today)
            try setDailyValues(HistoryStore.breaksKey, [today: 1])
        }
        try transaction { state throws(DatabaseFailure) in
            for (day, counts) in filled {
                for (rung, count) in counts {
                    let (ladder, rung) = (try state.id(of: ladder), try state.id(of: rung))
                    try state.database.run(
                        "INSERT OR IGNORE INTO standing VALUES (?, ?, ?, ?)", .number(day), .number(ladder),
                        .number(rung), .number(max(0, count)))
                }
            }
        }
    }

    /// Returns the rung counts at the end of each of `days` that is not `known`. It starts from `counts`, those at the
    /// end of the last day, and works backwards by undoing each day's moves. `hasJumped` is true if that led to counts
    /// that differ widely from a known day's.
    package func missingRungCounts(
        on ladder: String, in days: Range<Int64>, from counts: Counts, known: [Int64: Counts],
        of members: Members? = nil, endOf: (_ day: Int64) -> Int64
    ) throws(DatabaseFailure) -> (counts: [Int64: Counts], hasJumped: Bool) {
        var (counts, filled, hasJumped) = (counts, [Int64: Counts](), false)
        for day in days.reversed() {
            if let knownCounts = known[day] {
                if filled[day + 1] != nil && knownCounts.differsWidely(from: counts) { hasJumped = true }
                counts = knownCounts
            } else {
                filled[day] = counts
            }
            if day > days.lowerBound, known[day] == nil || known[day - 1] == nil {
                counts.undo(try moves(on: ladder, after: endOf(day - 1), until: endOf(day), of: members))
            }
        }
        return (filled, hasJumped)
    }

    /// Returns the last day on which the rung counts were found to have changed without events, as after an import.
    package func lastJumpDay() throws(DatabaseFailure) -> Int64? { try metadataValue("jump") }

    /// Returns the rung counts at the end of each of `days`. Days without stored counts are omitted.
    package func rungCounts(on ladder: String, _ days: [Int64]) throws(DatabaseFailure) -> [Int64: Counts] {
        try state.withLock { state throws(DatabaseFailure) in
            let subject = try state.id(of: ladder)
            var found: [Int64: Counts] = [:]
            for day in days {
                try state.database.run(
                    """
                    SELECT word, customers FROM standing JOIN words ON words.id = rung WHERE ladder = ? AND day = ?
                    """, .number(subject), .number(day)
                ) { found[day, default: [:]][$0.text(0)] = $0.number(1) }
            }
            return found
        }
    }

    /// Returns the first day that has rung counts.
    package func firstDayWithRungCounts(on ladder: String) throws(DatabaseFailure) -> Int64? {
        try first("SELECT min(day) FROM standing WHERE ladder = ?", ladder)
    }

    /// Returns the first day on which a customer changed rung on the ladder.
    package func firstDayWithChanges(on ladder: String) throws(DatabaseFailure) -> Int64? {
        try first("SELECT min(day) FROM flows WHERE ladder = ?", ladder)
    }

    private func first(_ sql: String, _ ladder: String) throws(DatabaseFailure) -> Int64? {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.number(sql, .number(try state.id(of: ladder)))
        }
    }

    // MARK: Other aggregates

    /// Stores values of the series `name` by day, overwriting any existing values for those days.
    package func setDailyValues(_ name: String, _ values: [Int64: Int64]) throws(DatabaseFailure) {
        try setDailyValues(values.map { (name, $0.key, $0.value) })
    }

    /// Stores one day's values for several series. `values` is keyed by series name.
    package func setDailyValues(on day: Int64, _ values: [String: Int64]) throws(DatabaseFailure) {
        try setDailyValues(values.map { ($0.key, day, $0.value) })
    }

    private func setDailyValues(_ values: [(name: String, day: Int64, value: Int64)]) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in
            for (name, day, value) in values {
                try state.database.run(
                    "INSERT OR REPLACE INTO figures VALUES (?, ?, ?)", .text(name), .number(day), .number(value))
            }
        }
    }

    package func dailyValues(_ name: String, from first: Int64, to last: Int64) throws(DatabaseFailure) -> [Int64:
        Int64]
    {
        var found: [Int64: Int64] = [:]
        try run(
            "SELECT day, value FROM figures WHERE name = ? AND day BETWEEN ? AND ?", .text(name), .number(first),
            .number(last)
        ) { found[$0.number(0)] = $0.number(1) }
        return found
    }

    /// Returns a named value that is not tied to a day.
    package func metadataValue(_ name: String) throws(DatabaseFailure) -> Int64? {
        try number("SELECT value FROM facts WHERE name = ?", .text(name))
    }

    package func setMetadataValue(_ name: String, _ value: Int64) throws(DatabaseFailure) {
        try run("INSERT OR REPLACE INTO facts VALUES (?, ?)", .text(name), .number(value))
    }

    package struct Version: Sendable, Equatable {
        package var name: String
        package var at: Int64
        /// The number of rung changes that this rules version caused.
        package var customers: Int64
    }

    /// Returns the rules versions that appear in changes, newest first.
    package func versions() throws(DatabaseFailure) -> [Version] {
        try rows("SELECT version, at, customers FROM versions ORDER BY at DESC") {
            Version(name: $0.text(0), at: $0.number(1), customers: $0.number(2))
        }
    }

    package struct Traffic: Sendable, Equatable {
        package var name: String
        /// The number of records or dead letters.
        package var count: Int64
        /// The time of the latest one, in milliseconds.
        package var last: Int64
    }

    /// Returns record counts by output topic, or dead letter counts by reason if `byDeadLetterReason` is true. Times
    /// are in milliseconds, and the whole hour that contains `time` is included.
    package func traffic(
        byDeadLetterReason: Bool, since time: Int64, until: Int64 = .max
    ) throws(DatabaseFailure) -> [Traffic] {
        try rows(
            """
            SELECT name, sum(count), max(last) FROM hours WHERE is_reason = ? AND hour >= ? AND hour < ? GROUP BY name
            ORDER BY sum(count) DESC
            """, .number(byDeadLetterReason ? 1 : 0), .number(time / 3_600_000), .number(until / 3_600_000)
        ) { Traffic(name: $0.text(0), count: $0.number(1), last: $0.number(2)) }
    }
}

extension HistoryStore.Counts {
    /// Takes moves back. A negative number of customers applies the move instead.
    package mutating func undo(_ moves: [HistoryStore.Move: Int]) {
        for (move, count) in moves {
            if let from = move.from { self[from, default: 0] += Int64(count) }
            if !move.isRemoval { self[move.to, default: 0] -= Int64(count) }
        }
    }

    /// Returns true if the counts differ by more than 10 customers and 5%, which refunds and erasures rarely explain.
    fileprivate func differsWidely(from other: Self) -> Bool {
        merging(other, uniquingKeysWith: -).values.reduce(0) { $0 + abs($1) } > Swift.max(10, values.reduce(0, +) / 20)
    }
}
