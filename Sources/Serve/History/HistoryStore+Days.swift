// Reads and writes the history store's aggregates, such as end-of-day customer counts for each rung (segment) of a
// ladder (segmentation). The `standing` table holds those counts, `flows` holds each day's moves between rungs, and
// `figures` holds the other daily values.
import Synchronization

extension HistoryStore {
    /// The number of customers on each rung, keyed by rung name.
    package typealias Counts = [String: Int64]

    /// Fills in the rung counts of each missing day from `first` up to the day before `today`. It starts from `counts`,
    /// the counts at the start of `today`, and works backwards by undoing each day's moves.
    package func fillInRungCounts(
        _ ladder: String, backTo first: Int64, from today: Int64, _ counts: Counts
    ) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            let subject = try state.id(of: ladder)
            let database = state.database
            var storedDays: Set<Int64> = []
            try database.run(
                "SELECT DISTINCT day FROM standing WHERE ladder = ? AND day >= ?", .number(subject), .number(first)
            ) { storedDays.insert($0.number(0)) }
            guard first < today, (first..<today).contains(where: { !storedDays.contains($0) }) else { return }
            var countsByRungID: [Int64: Int64] = [:]
            for (rung, count) in counts { countsByRungID[try state.id(of: rung)] = count }
            try database.transaction { () throws(DatabaseFailure) in
                for day in (first..<today).reversed() {
                    if storedDays.contains(day) {
                        countsByRungID = [:]
                        try database.run(
                            "SELECT rung, customers FROM standing WHERE ladder = ? AND day = ?", .number(subject),
                            .number(day)
                        ) { countsByRungID[$0.number(0)] = $0.number(1) }
                    } else {
                        for (rung, count) in countsByRungID {
                            try database.run(
                                "INSERT INTO standing VALUES (?, ?, ?, ?)", .number(day), .number(subject),
                                .number(rung), .number(max(0, count)))
                        }
                    }
                    try database.run(
                        "SELECT \"from\", \"to\", customers FROM flows WHERE day = ? AND ladder = ?", .number(day),
                        .number(subject)
                    ) { row in
                        if row.number(0) != 0 { countsByRungID[row.number(0), default: 0] += row.number(2) }
                        if row.number(1) != 0 { countsByRungID[row.number(1), default: 0] -= row.number(2) }
                    }
                }
            }
        }
    }

    /// Returns the number of moves between each pair of rungs, starting on `day` and based on the changes read so far.
    package func flows(on ladder: String, from day: Int64) throws(DatabaseFailure) -> [Move: Int64] {
        try state.withLock { state throws(DatabaseFailure) in
            var flows: [Move: Int64] = [:]
            try state.database.run(
                """
                SELECT f.word, t.word, sum(customers) FROM flows LEFT JOIN words f ON f.id = "from"
                LEFT JOIN words t ON t.id = "to"
                WHERE ladder = ? AND day >= ? GROUP BY "from", "to" HAVING sum(customers) != 0
                """, .number(try state.id(of: ladder)), .number(day)
            ) { row in
                let from = row.text(0)
                flows[Move(from: from.isEmpty ? nil : from, to: row.text(1))] = row.number(2)
            }
            return flows
        }
    }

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
        try state.withLock { state throws(DatabaseFailure) in
            let database = state.database
            try database.transaction { () throws(DatabaseFailure) in
                for (name, day, value) in values {
                    try database.run(
                        "INSERT OR REPLACE INTO figures VALUES (?, ?, ?)", .text(name), .number(day), .number(value))
                }
            }
        }
    }

    package func dailyValues(_ name: String, from first: Int64, to last: Int64) throws(DatabaseFailure) -> [Int64:
        Int64]
    {
        try state.withLock { state throws(DatabaseFailure) in
            var found: [Int64: Int64] = [:]
            try state.database.run(
                "SELECT day, value FROM figures WHERE name = ? AND day BETWEEN ? AND ?", .text(name), .number(first),
                .number(last)
            ) { found[$0.number(0)] = $0.number(1) }
            return found
        }
    }

    package func firstDay(of name: String) throws(DatabaseFailure) -> Int64? {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.number("SELECT min(day) FROM figures WHERE name = ?", .text(name))
        }
    }

    /// Returns a named value that is not tied to a day.
    package func metadataValue(_ name: String) throws(DatabaseFailure) -> Int64? {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.number("SELECT value FROM facts WHERE name = ?", .text(name))
        }
    }

    package func setMetadataValue(_ name: String, _ value: Int64) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.run("INSERT OR REPLACE INTO facts VALUES (?, ?)", .text(name), .number(value))
        }
    }

    package struct Version: Sendable, Equatable {
        package var name: String
        package var at: Int64
        /// The number of rung changes that this rules version caused.
        package var customers: Int64
    }

    /// Returns the rules versions that appear in changes, newest first.
    package func versions() throws(DatabaseFailure) -> [Version] {
        try state.withLock { state throws(DatabaseFailure) in
            var found: [Version] = []
            try state.database.run("SELECT version, at, customers FROM versions ORDER BY at DESC") {
                found.append(Version(name: $0.text(0), at: $0.number(1), customers: $0.number(2)))
            }
            return found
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
        try state.withLock { state throws(DatabaseFailure) in
            var found: [Traffic] = []
            try state.database.run(
                """
                SELECT name, sum(count), max(last) FROM hours WHERE is_reason = ? AND hour >= ? AND hour < ? GROUP BY name
                ORDER BY sum(count) DESC
                """, .number(byDeadLetterReason ? 1 : 0), .number(time / 3_600_000), .number(until / 3_600_000)
            ) { found.append(Traffic(name: $0.text(0), count: $0.number(1), last: $0.number(2))) }
            return found
        }
    }
}
