// Refuses a query or a mapping that gives known orders other ids, under which they would count twice. A refusal changes
// nothing, so the pull continues as soon as the edit is taken back.
import Codec
import Intake
import Model
import Pull
import SQLite

extension PulledOrderStore {
    /// After a recount any ids are right, because the intake maps all earlier records again.
    func checkIDs(of mapping: SourceMapping, isRecounted: Bool) throws(PullFailure) {
        let rule = Database.Value.number(Int64(bitPattern: Digest(of: Array(mapping.orderIDRule.utf8)).low))
        if !isRecounted, try onDisk(database.number("SELECT id_rule <> ? FROM progress, orders LIMIT 1", rule)) == 1 {
            throw PullFailure(
                "the input's prefix or its field order_id has changed, so the orders would count twice",
                remedy: "take that change back, or see the limits in docs/orders/pull.md")
        }
        try onDisk(database.run("UPDATE progress SET id_rule = ?", rule))
    }

    /// Runs an edited query once without writing. Orders may vanish into an archive, and a wider query adds others, so
    /// only a new order with the very time of a vanished one is taken for a renamed one. If all known orders have vanished,
    /// the edit may have moved the times too, so they need only be within a day.
    func checkIDs(of query: any PullSource, fingerprint: UInt64, isWanted: (PulledOrder) -> Bool) throws(PullFailure) {
        let former = try onDisk(database.number("SELECT source FROM progress, orders LIMIT 1"))
        guard let former, former != Int64(bitPattern: fingerprint) else { return }
        let reading = Reading(purpose: .history, time: try query.now())
        try database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            try onDisk(database.execute("CREATE TABLE added (placed INTEGER PRIMARY KEY, id TEXT)"))
            _ = try query.read(since: nil, from: nil) { (order) throws(PullFailure) in
                if try onDisk(row(of: order.id)) != nil {
                    try onDisk(save(seen: reading.id, of: order.id))
                } else if let placedAt = order.placedAt, isWanted(order) {
                    try onDisk(database.run("REPLACE INTO added VALUES (?, ?)", .number(placedAt), .text(order.id)))
                }
            }
            if let (old, new) = try onDisk(renamedOrder(in: reading)) {
                throw PullFailure(
                    "the query has changed the order ids, such as '\(old)' to '\(new)', so the orders would count twice",
                    remedy: "restore the former order_id, or see 'Changing the order ids' in docs/orders/sql.md")
            }
            try onDisk(database.execute("DROP TABLE added"))
        }
    }

    /// An id that begins with a question mark stands for a row without one, which has never counted.
    private func renamedOrder(in reading: Reading) throws(DatabaseFailure) -> (old: String, new: String)? {
        let remaining = try database.number(
            "SELECT count(*) FROM orders WHERE seen = ? AND id NOT LIKE '?%'", .number(reading.id))
        let exact = try renamedOrder(in: reading, within: 0)
        if exact != nil || remaining != 0 { return exact }
        return try renamedOrder(in: reading, within: CivilTime.millisecondsPerDay)
    }

    private func renamedOrder(in reading: Reading, within distance: Int64) throws(DatabaseFailure) -> (
        old: String, new: String
    )? {
        try database.rows(
            "SELECT orders.id, added.id FROM orders CROSS JOIN added "
                + "WHERE added.placed BETWEEN orders.placed - ? AND orders.placed + ? "
                + "AND seen <> ? AND orders.id NOT LIKE '?%' LIMIT 1",
            .number(distance), .number(distance), .number(reading.id)
        ) { (old: $0.text(0), new: $0.text(1)) }.first
    }
}

extension SourceMapping {
    /// Describes how an order gets its id. The file stores a digest of this text, so its form must not change.
    fileprivate var orderIDRule: String {
        let sources = events.filter { $0.kind == .order || $0.kind == .purchase }.flatMap { $0.fields[.orderID] ?? [] }
        let rules = sources.map { source in
            switch source {
            case .at(let paths, let options):
                "\(options.prefix) \(paths.map(\.text).joined()) \(options.isLowercased) \(options.idSeparator ?? 0)"
            case .join(let paths): paths.map(\.text).joined()
            default: ""
            }
        }
        return Set(rules).sorted().joined(separator: "\n")
    }
}
