// SQL queries on the stored changes: which customers moved between which rungs (segments) of a ladder (segmentation),
// and which warnings were raised. In the SQL, `kind` is the raw value of `Change.Kind`, the rung id 0 means no rung,
// and a negative `number` marks a change that was reconstructed from orders afterwards.
import Synchronization

extension HistoryStore {
    /// Some of the customers, by their numbers in this store.
    package typealias Members = Set<Int64>

    package func members(where isMember: (_ id: [UInt8]) -> Bool) throws(DatabaseFailure) -> Members {
        var members = Members()
        try run("SELECT id, name FROM customers WHERE name IS NOT NULL") {
            if isMember($0.bytes(1)) { members.insert($0.number(0)) }
        }
        return members
    }

    /// Selects changes. A nil property matches any value.
    package struct Filter: Sendable {
        package var customer: [UInt8]?
        package var members: Members?
        package var ladder: String?
        package var from: String?
        package var to: String?
        package var warning: String?

        package init() {}
    }

    /// A change as queries return it, without its day and its rules version.
    package struct StoredChange: Sendable, Equatable {
        package var at: Int64
        package var customer: [UInt8]
        package var kind: Change.Kind
        package var subject: String
        package var from: String?
        package var to: String?
        package var cause: Change.Cause
        package var isReconstructed = false
    }

    /// Returns the changes that match `filter`, newest first. Erased customers are left out, and so are the changes
    /// that remove a merged id from its rung.
    package func changes(_ filter: Filter, limit: Int) throws(DatabaseFailure) -> [StoredChange] {
        var clauses = ["name IS NOT NULL", "(kind > 0 OR changes.\"to\" != 0)"]
        var values: [Database.Value] = []
        func addClause(_ condition: String, _ value: Database.Value) {
            clauses.append(condition)
            values.append(value)
        }
        if let customer = filter.customer {
            addClause("customer = (SELECT id FROM customers WHERE name = ?)", .bytes(customer))
        }
        if let members = filter.members {
            // The plus sign makes SQLite read the newest changes, instead of sorting all changes of many members.
            let column = members.count > 10_000 ? "+customer" : "customer"
            addClause("\(column) IN (SELECT value FROM json_each(?))", .text(members.sorted().description))
        }
        for (column, word) in [("subject", filter.ladder ?? filter.warning), ("from", filter.from), ("to", filter.to)] {
            if let word { addClause("changes.\"\(column)\" = (SELECT id FROM words WHERE word = ?)", .text(word)) }
        }
        if filter.ladder != nil { clauses.append("kind = 0") }
        if filter.warning != nil { clauses.append("kind > 0") }
        let condition = "WHERE \(clauses.joined(separator: " AND "))"
        values.append(.number(Int64(limit)))
        let sql = """
            SELECT at, name, kind, s.word, f.word, t.word, cause, number FROM changes JOIN customers ON customers.id = customer
            JOIN words s ON s.id = subject LEFT JOIN words f ON f.id = "from" LEFT JOIN words t ON t.id = "to"
            \(condition) ORDER BY at DESC, number DESC LIMIT ?
            """
        return try state.withLock { state throws(DatabaseFailure) in
            var found: [StoredChange] = []
            try state.database.run(sql, all: values) { row in
                found.append(
                    StoredChange(
                        at: row.number(0), customer: row.bytes(1), kind: Change.Kind(rawValue: row.number(2)) ?? .rung,
                        subject: row.text(3), from: row.nonEmptyText(4), to: row.nonEmptyText(5),
                        cause: Change.Cause(rawValue: row.number(6)) ?? .event, isReconstructed: row.number(7) < 0))
            }
            let findErasure = state.findErasure
            return found.filter { findErasure($0.customer)?.covers($0.at) != true }
        }
    }

    /// Returns the matching changes across all of one person's ids, or for all customers if `ids` is nil.
    package func changes(_ filter: Filter, of ids: [[UInt8]]?, limit: Int) throws(DatabaseFailure) -> [StoredChange] {
        guard let ids else { return try changes(filter, limit: limit) }
        var (filter, found) = (filter, [StoredChange]())
        for id in ids {
            filter.customer = id
            found += try changes(filter, limit: limit)
        }
        return Array(found.sorted { $0.at > $1.at }.prefix(limit))
    }

    /// Returns the customer and the time of each warning raised in the period, newest first. Warnings that were later
    /// reconstructed from orders are excluded, because nobody could have acted on them.
    package func raisedWarnings(
        from first: Int64, to last: Int64, limit: Int
    ) throws(DatabaseFailure) -> [(customer: [UInt8], at: Int64)] {
        try rows(
            """
            SELECT name, at FROM changes JOIN customers ON customers.id = customer
            WHERE at BETWEEN ? AND ? AND kind = 1 AND number >= 0 ORDER BY at DESC LIMIT ?
            """, .number(first), .number(last), .number(Int64(limit))
        ) { ($0.bytes(0), $0.number(1)) }
    }

    /// Returns the time of the oldest stored change, in milliseconds.
    package func oldestChangeTime() throws(DatabaseFailure) -> Int64? {
        try number("SELECT at FROM changes ORDER BY at LIMIT 1")
    }

    /// A net move from one rung to another over a period, ignoring the rungs in between. `from` is nil for new
    /// customers, and `to` is empty for merged or erased customers.
    package struct Move: Hashable, Sendable {
        package var from: String?
        package var to: String

        package init(from: String?, to: String) { (self.from, self.to) = (from, to) }

        package var isRemoval: Bool { to.isEmpty }
    }

    /// Returns how many customers made each move on a ladder in the period (`after`, `until`], in milliseconds.
    package func moves(
        on ladder: String, after: Int64, until: Int64 = .max, of members: Members? = nil
    ) throws(DatabaseFailure) -> [Move: Int] {
        try state.withLock { state throws(DatabaseFailure) in
            var counts: [NetMove: Int] = [:]
            for (customer, net) in try state.netMoves(ladder, after: after, until: until) {
                if members?.contains(customer) != false { counts[net, default: 0] += 1 }
            }
            let names = try state.database.names()
            var moves: [Move: Int] = [:]
            for (net, count) in counts where net.from != net.to {
                moves[Move(from: names[net.from], to: names[net.to] ?? "")] = count
            }
            return moves
        }
    }

    /// Returns the rung that each customer was on at `time`, by id, for those who are on another rung now. The rung is
    /// nil for a customer who had none.
    package func formerRungs(on ladder: String, at time: Int64) throws(DatabaseFailure) -> [[UInt8]: String?] {
        try state.withLock { state throws(DatabaseFailure) in
            let names = try state.database.names()
            var rungs: [[UInt8]: String?] = [:]
            for (customer, net) in try state.netMoves(ladder, after: time, until: .max) where net.from != net.to {
                if let id = try state.database.name(ofCustomer: customer) { rungs[id] = .some(names[net.from]) }
            }
            return rungs
        }
    }

    /// Selects customers by the rung they were on before they moved.
    package enum Origin: Hashable, Sendable {
        case unrestricted
        /// New customers, who had no previous rung.
        case noRung
        /// Existing customers, regardless of their previous rung.
        case anyRung
        case rung(String)
    }

    /// Returns the customers who made a move, sorted by id. The move must end on one of the rungs in `to` and start
    /// outside them. If `to` is empty, any destination matches.
    package func customers(
        on ladder: String, after: Int64, until: Int64 = .max, from: Origin, to: [String],
        includesProspects: Bool = false
    ) throws(DatabaseFailure) -> [[UInt8]] {
        try state.withLock { state throws(DatabaseFailure) in
            var fromRungID: Int64 = 0
            if case .rung(let name) = from { fromRungID = try state.id(of: name) }
            var toRungIDs: [Int64] = []
            for rung in to { toRungIDs.append(try state.id(of: rung)) }
            var found: [[UInt8]] = []
            let moves = try state.netMoves(ladder, after: after, until: until, includesProspects: includesProspects)
            for (customer, net) in moves where net.from != net.to {
                if net.to == 0 { continue }
                let matchesOrigin =
                    switch from {
                    case .unrestricted: true
                    case .anyRung: net.from != 0
                    case .noRung, .rung: net.from == fromRungID
                    }
                guard matchesOrigin, to.isEmpty || toRungIDs.contains(net.to) && !toRungIDs.contains(net.from) else {
                    continue
                }
                if let id = try state.database.name(ofCustomer: customer) { found.append(id) }
            }
            return found.sorted { $0.lexicographicallyPrecedes($1) }
        }
    }

    /// A net move into or out of a group of rungs. New customers are not counted, because they had no previous rung.
    /// Customers who were merged or erased during the period are not counted either.
    package struct Crossing: Sendable {
        package var ladder: String
        package var rungs: [String]
        package var isArrival: Bool

        package init(ladder: String, rungs: [String], isArrival: Bool) {
            (self.ladder, self.rungs, self.isArrival) = (ladder, rungs, isArrival)
        }
    }

    /// The period (`after`, `until`], in milliseconds.
    package struct CrossingPeriod: Sendable {
        package var after: Int64
        package var until: Int64
        /// The series and day to save the period's count under, or nil if it should not be saved.
        package var savedAs: (name: String, day: Int64)?

        package init(after: Int64, until: Int64, savedAs: (name: String, day: Int64)? = nil) {
            (self.after, self.until, self.savedAs) = (after, until, savedAs)
        }
    }

    /// Returns how many customers made a crossing in each period. Each change is read once, even if periods overlap.
    /// The lock is held across counting and saving, so the changes cannot be replaced before their count is saved.
    package func count(
        _ crossing: Crossing, in periods: [CrossingPeriod], of members: Members? = nil
    ) throws(DatabaseFailure) -> [Int64] {
        var spans: [(after: Int64, until: Int64)] = []
        for period in periods.sorted(by: { $0.after < $1.after }) {
            if let last = spans.last, period.after <= last.until {
                spans[spans.count - 1].until = max(last.until, period.until)
            } else {
                spans.append((period.after, period.until))
            }
        }
        return try state.withLock { state throws(DatabaseFailure) in
            let (database, subject) = (state.database, try state.id(of: crossing.ladder))
            var ids: [String] = []
            for rung in crossing.rungs { ids.append(String(try state.id(of: rung))) }
            let inRungs = "IN (\(ids.joined(separator: ", ")))"
            var counter = CrossingCounter(periods, sign: crossing.isArrival ? 1 : -1)
            let countedFrom = state.countedFrom(onlyBuyers: try state.countsOnlyBuyers(crossing.ladder))
            for span in spans {
                // The plus sign keeps SQLite from scanning the whole table through the customer index.
                try database.run(
                    """
                    SELECT customer, at, ("to" \(inRungs)) - ("from" \(inRungs)) AS step, "from" = 0 OR "to" = 0,
                        \(countedFrom)
                    FROM changes
                    WHERE at > ? AND at <= ? AND kind = 0 AND subject = ? AND (step != 0 OR "from" = 0 OR "to" = 0)
                    ORDER BY +customer
                    """, .number(span.after), .number(span.until), .number(subject)
                ) {
                    if members?.contains($0.number(0)) == false { return }
                    counter.add(
                        customer: $0.number(0), at: $0.number(1), step: $0.number(2), isExempt: $0.number(3) != 0,
                        countedFrom: $0.number(4))
                }
                counter.finishCustomer()
            }
            // If saving fails, for example on a full disk, the count is still correct. It is recomputed next time.
            try? database.transaction { () throws(DatabaseFailure) in
                for (period, count) in zip(periods, counter.counts) {
                    guard let (name, day) = period.savedAs else { continue }
                    try database.run(
                        "INSERT OR REPLACE INTO figures VALUES (?, ?, ?)", .text(name), .number(day), .number(count))
                }
            }
            return counter.counts
        }
    }
}

/// Counts the customers whose balance equals `sign` in each of several periods. A customer's balance is the number of
/// times they entered a group of rungs minus the number of times they left it. Entries and exits alternate, so 1 means
/// a net arrival and -1 a net departure.
private struct CrossingCounter {
    private let periods: [(after: Int64, until: Int64)]
    private let sign: Int64
    private(set) var counts: [Int64]
    private var customer: Int64?
    /// The current customer's balance in each period, or nil if the customer was added or removed during that period.
    private var balances: [Int64?]

    init(_ periods: [HistoryStore.CrossingPeriod], sign: Int64) {
        (self.periods, self.sign) = (periods.map { ($0.after, $0.until) }, sign)
        counts = periods.map { _ in 0 }
        balances = periods.map { _ in 0 }
    }

    /// Adds a change. The changes of one customer must be consecutive.
    mutating func add(customer: Int64, at: Int64, step: Int64, isExempt: Bool, countedFrom: Int64) {
        if customer != self.customer { finishCustomer() }
        self.customer = customer
        for index in periods.indices where at > periods[index].after && at <= periods[index].until {
            balances[index] = isExempt || countedFrom > periods[index].after ? nil : balances[index].map { $0 + step }
        }
    }

    mutating func finishCustomer() {
        for index in periods.indices {
            if balances[index] == sign { counts[index] += 1 }
            balances[index] = 0
        }
    }
}

/// The ids of the first and the last rung of a move.
private struct NetMove: Hashable {
    var from: Int64
    var to: Int64
}

extension HistoryStore.State {
    /// Returns the starting and ending rung of each customer who moved on a ladder during the period.
    fileprivate mutating func netMoves(
        _ ladder: String, after: Int64, until: Int64, includesProspects: Bool = false
    ) throws(DatabaseFailure) -> [Int64: NetMove] {
        let onlyBuyers = try countsOnlyBuyers(ladder) && !includesProspects
        let end = min(until, HistoryStore.stillProspect - 1)
        let parameters: [Database.Value] = [.number(after), .number(end), .number(try id(of: ladder))]
        var moves: [Int64: NetMove] = [:]
        try database.run(
            """
            SELECT customer, "from", "to", \(countedFrom(onlyBuyers: onlyBuyers)) FROM changes
            WHERE at > ? AND at <= ? AND kind = 0 AND subject = ? ORDER BY at, number
            """, all: parameters
        ) { row in
            if row.number(3) > end { return }
            let from = row.number(3) > after ? 0 : row.number(1)
            moves[row.number(0), default: NetMove(from: from, to: 0)].to = row.number(2)
        }
        guard onlyBuyers else { return moves }
        // A prospect whose first order changed no rung arrives on the rung that they already had.
        try database.run(
            """
            SELECT id, (
                SELECT "to" FROM changes INDEXED BY trails WHERE customer = id AND at <= ?1 AND kind = 0 AND subject = ?3
                ORDER BY at DESC, number DESC LIMIT 1)
            FROM prospects WHERE until > ?1 AND until <= ?2
            """, all: parameters
        ) { row in
            if moves[row.number(0)] == nil { moves[row.number(0)] = NetMove(from: 0, to: row.number(1)) }
        }
        return moves
    }
}

extension Database {
    /// Returns nil for an erased customer.
    fileprivate func name(ofCustomer id: Int64) throws(DatabaseFailure) -> [UInt8]? {
        try rows("SELECT name FROM customers WHERE id = ? AND name IS NOT NULL", .number(id)) { $0.bytes(0) }.first
    }

    /// Returns the `words` table, which maps ids to names.
    func names() throws(DatabaseFailure) -> [Int64: String] {
        var names: [Int64: String] = [:]
        try run("SELECT id, word FROM words") { names[$0.number(0)] = $0.text(1) }
        return names
    }
}
