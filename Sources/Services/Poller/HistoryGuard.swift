// Keeps a source from shrinking or doubling the history, of which rfmd may hold the last copy. It stops the pull with a
// question if many known orders vanish, become other orders, or come back under other ids. It runs before anything is
// written, so the pull continues by itself as soon as the source is as it was.
import Intake
import Model
import Pull
import SQLite

struct HistoryGuard {
    /// Shops prune their old orders, so an order that is older than this keeps counting when it vanishes.
    private static let prunedAge = 90 * CivilTime.millisecondsPerDay
    private static let sampleSize = 20
    /// No two zones are further apart.
    private static let largestZoneShift: Int64 = 26 * 3_600_000

    let store: PulledOrderStore
    let source: any PullSource
    let question: PullQuestion

    /// Twenty orders are many, and so are three if they are over a quarter.
    private static func isMany(_ count: Int, of total: Int) -> Bool { count >= 20 || count >= 3 && 4 * count > total }

    // MARK: Before a batch

    func check(_ batch: [(order: PulledOrder, row: PulledOrderStore.Row?)], passBeganAt: Int64?) throws(PullFailure) {
        let moved = batch.compactMap { order, row -> (id: String, from: Int64, distance: Int64)? in
            guard !order.isUnreadable, row?.mayCount == true, let old = row?.placedAt, let new = order.placedAt,
                old != new
            else { return nil }
            return (order.id, old, abs(new - old))
        }
        if let furthest = moved.max(by: { $0.distance < $1.distance }), question.answer != .drop {
            if Self.isMany(moved.count, of: try onDisk(store.countedOrders())) { throw .changed(example: furthest.id) }
            // A relaunched shop reuses its ids one at a time. It has also lost the orders around each, which an edit has not.
            if furthest.distance > CivilTime.millisecondsPerDay {
                let neighbours = try onDisk(store.orders(near: furthest.from, limit: Self.sampleSize))
                if try lostOrders(ifManyOf: neighbours) != nil { throw .changed(example: furthest.id) }
            }
        }
        if source is any DeletingSource { try checkTwins(of: batch.filter { $0.row == nil }.map(\.order), passBeganAt) }
    }

    /// A shop that was migrated has its old orders under new ids, but with their times.
    private func checkTwins(of new: [PulledOrder], _ passBeganAt: Int64?) throws(PullFailure) {
        var twins: [(old: PulledOrderStore.Order, new: String)] = []
        for order in new where !order.isUnreadable && twins.count < Self.sampleSize {
            guard let placedAt = order.placedAt,
                let old = try onDisk(store.order(placedAt: placedAt, unseenSince: passBeganAt ?? .max)),
                !twins.contains(where: { $0.old.id == old.id })
            else { continue }
            twins.append((old, order.id))
        }
        guard Self.isMany(twins.count, of: new.count), question.answer == nil,
            let lost = try lostOrders(ifManyOf: twins.map(\.old)),
            let twin = twins.first(where: { lost.contains($0.old.id) })
        else { return }
        throw .renamed(twin.old.id, to: twin.new)
    }

    // MARK: Before a reread removes orders

    /// Decides which of the orders that a shop's reread has not come across keep counting. The rest are looked up.
    func checkMissingOrders(unseenSince beganAt: Int64) throws(PullFailure) {
        let (recent, answer) = (beganAt - Self.prunedAge, question.answer)
        let missing = try onDisk(store.countedOrders(placedSince: recent, unseenSince: beganAt))
        if answer == nil, Self.isMany(missing, of: try onDisk(store.countedOrders(placedSince: recent))) {
            // The shop also leaves orders out of its lists, as when the plugin of their status is switched off.
            let sample = try onDisk(store.sample(placedSince: recent, unseenSince: beganAt, limit: Self.sampleSize))
            if try lostOrders(ifManyOf: sample) != nil { throw .vanished(count: missing) }
        }
        try onDisk(store.keepOrders(unseenSince: beganAt, placedBefore: answer == .keep ? nil : recent))
    }

    /// Returns the ids that the source no longer has with these times, if they are many.
    private func lostOrders(ifManyOf sample: [PulledOrderStore.Order]) throws(PullFailure) -> Set<String>? {
        var lost = Dictionary(uniqueKeysWithValues: sample.map { ($0.id, $0.placedAt) })
        func note(_ order: PulledOrder) { if lost[order.id] == order.placedAt { lost.removeValue(forKey: order.id) } }
        var answered = sample.count
        if let shop = source as? any DeletingSource {
            for order in sample {
                do {
                    let found = try shop.lookUp(order.id, placedAt: order.placedAt)
                    if !found.isRemoval { note(found.order) }
                } catch {
                    answered -= 1
                    if error.retryAfter != nil || answered == 0 { throw error }
                    lost.removeValue(forKey: order.id)
                }
            }
        } else {
            _ = try source.read(since: nil, from: nil, note)
        }
        return Self.isMany(lost.count, of: answered) ? Set(lost.keys) : nil
    }

    // MARK: After an edit of the query

    /// Runs an edited query once without writing, because its first batch may hold only new ids.
    func checkQuery(fingerprint: UInt64, zone: String?, isWanted: (PulledOrder) -> Bool) throws(PullFailure) {
        guard let former = try onDisk(store.formerSource()), former.fingerprint != fingerprint else { return }
        let tolerance = former.zone == zone ? 0 : Self.largestZoneShift
        let reading = Reading(purpose: .history, time: try source.now())
        try store.database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            try onDisk(store.database.execute("CREATE TABLE added (placed INTEGER PRIMARY KEY, id TEXT)"))
            var moved = (count: 0, example: "")
            _ = try source.read(since: nil, from: nil) { (order) throws(PullFailure) in
                if let row = try onDisk(store.row(of: order.id)) {
                    if row.mayCount, let old = row.placedAt, let new = order.placedAt, abs(new - old) > tolerance {
                        moved = (moved.count + 1, order.id)
                    }
                    // With the new time, the history that follows raises no further question.
                    try onDisk(store.save(placedAt: order.placedAt, reading: reading.id, of: order.id))
                } else if let placedAt = order.placedAt, isWanted(order) {
                    try onDisk(
                        store.database.run("REPLACE INTO added VALUES (?, ?)", .number(placedAt), .text(order.id)))
                }
            }
            if question.answer == nil {
                if Self.isMany(moved.count, of: try onDisk(store.countedOrders())) {
                    throw .changed(example: moved.example)
                }
                if let (old, new) = try onDisk(renamedOrder(in: reading)) { throw .renamed(old, to: new) }
            }
            try onDisk(store.database.execute("DROP TABLE added"))
        }
    }

    /// Orders may vanish into an archive, and a wider query adds others, so only a new order with the very time of a
    /// vanished one is taken for a renamed one. If all known orders have vanished, the edit may have moved the times too,
    /// so they need only be within a day.
    private func renamedOrder(in reading: Reading) throws(DatabaseFailure) -> (old: String, new: String)? {
        let remaining = try store.database.number(
            "SELECT count(*) FROM orders WHERE reading = ? AND \(PulledOrderStore.isNamed)", .number(reading.id))
        let exact = try renamedOrder(in: reading, within: 0)
        if exact != nil || remaining != 0 { return exact }
        return try renamedOrder(in: reading, within: CivilTime.millisecondsPerDay)
    }

    private func renamedOrder(in reading: Reading, within distance: Int64) throws(DatabaseFailure) -> (
        old: String, new: String
    )? {
        try store.database.rows(
            "SELECT orders.id, added.id FROM orders CROSS JOIN added "
                + "WHERE added.placed BETWEEN orders.placed - ? AND orders.placed + ? "
                + "AND reading <> ? AND orders.\(PulledOrderStore.isNamed) LIMIT 1",
            .number(distance), .number(distance), .number(reading.id)
        ) { (old: $0.text(0), new: $0.text(1)) }.first
    }
}
