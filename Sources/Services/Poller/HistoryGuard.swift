// Keeps a source from shrinking or doubling the history, of which rfmd may hold the last copy. It stops the pull with a
// question if many known orders vanish, become other orders, or come back under other ids. It runs before anything is
// written, so the pull continues by itself as soon as the source is as it was.
import Intake
import Model
import Pull
import SQLite

struct HistoryGuard {
    /// Shops prune their old orders, so an order that is older than this keeps counting when it vanishes.
    static let prunedAge = 90 * CivilTime.millisecondsPerDay
    static let sampleSize = 20
    /// No two zones are further apart.
    static let largestZoneShift: Int64 = 26 * 3_600_000

    let store: PulledOrderStore
    let source: any PullSource
    let question: PullQuestion

    /// Twenty orders are many, and so are three if they are over a quarter.
    static func isMany(_ count: Int, of total: Int) -> Bool { count >= 20 || count >= 3 && 4 * count > total }

    // MARK: Before a batch

    func check(_ batch: [(order: PulledOrder, row: PulledOrderStore.Row?)], _ reading: Reading, passBeganAt: Int64?)
        throws(PullFailure)
    {
        let moved = batch.compactMap { order, row -> (id: String, from: Int64, distance: Int64, wasKept: Bool)? in
            guard !order.isUnreadable, row?.mayCount == true, let old = row?.placedAt, let new = order.placedAt,
                old != new
            else { return nil }
            return (order.id, old, abs(new - old), row?.state == .kept)
        }
        if let furthest = moved.max(by: { $0.distance < $1.distance }), !question.answers.contains(.drop) {
            if Self.isMany(moved.count, of: try onDisk(store.countedOrders())) {
                throw .changed(example: furthest.id).about(moved.map { ($0.id, $0.from) })
            }
            // A relaunched shop reuses its ids one at a time. It has also lost the orders around each, which an edit has not.
            if furthest.distance > CivilTime.millisecondsPerDay {
                let neighbours = try onDisk(
                    store.orders(near: furthest.from, includingKept: furthest.wasKept, limit: Self.sampleSize))
                if let lost = try lostOrders(ifManyOf: neighbours) { throw .changed(example: furthest.id).about(lost) }
            }
        }
        // `checkQuery` has checked the history of a query.
        if reading.purpose == .history && !(source is any DeletingSource) { return }
        let yesterday = reading.time - CivilTime.millisecondsPerDay
        let late = batch.filter { $0.row == nil && !$0.order.isUnreadable && $0.order.placedAt ?? .max < yesterday }
        try checkTwins(
            of: late.prefix(Self.sampleSize).map(\.order),
            unseenSince: reading.purpose == .poll ? .max : passBeganAt ?? .max)
    }

    /// A source that was migrated has its old orders under new ids, but with their times, perhaps in another zone.
    private func checkTwins(of new: [PulledOrder], unseenSince time: Int64) throws(PullFailure) {
        guard Self.isMany(new.count, of: new.count), !question.answers.contains(.keep) else { return }
        var twins: [(old: PulledOrderStore.Order, new: String)] = []
        for order in new {
            guard
                let old = try onDisk(
                    store.twin(placedAt: order.placedAt ?? 0, within: Self.largestZoneShift, unseenSince: time)),
                !twins.contains(where: { $0.old.id == old.id })
            else { continue }
            twins.append((old, order.id))
        }
        guard Self.isMany(twins.count, of: new.count), let lost = try lostOrders(ifManyOf: twins.map(\.old)),
            let twin = twins.first(where: { $0.old.id == lost[0].id })
        else { return }
        throw .renamed(twin.old.id, to: twin.new).about(lost)
    }

    // MARK: Before a reread removes orders

    /// Decides which of the orders that a shop's reread has not come across keep counting. The rest are looked up.
    func checkMissingOrders(unseenSince beganAt: Int64) throws(PullFailure) {
        let (recent, answers) = (beganAt - Self.prunedAge, question.answers)
        let missing = try onDisk(store.missingOrders(placedSince: recent, unseenSince: beganAt))
        let total = try onDisk(store.countedOrders(placedSince: recent))
        if answers.isEmpty && Self.isMany(missing.counted, of: total) {
            // The shop also leaves orders out of its lists, as when the plugin of their status is switched off.
            let sample = try onDisk(store.sample(placedSince: recent, unseenSince: beganAt, limit: Self.sampleSize))
            if let lost = try lostOrders(ifManyOf: sample) { throw .vanished(count: missing.counted).about(lost) }
        }
        // Unjudged orders may be sales, but they are more often the trash that the shop has emptied, so nobody is asked.
        let keepsAll = answers.contains(.keep) || Self.isMany(missing.unjudged, of: total)
        try onDisk(store.keepOrders(unseenSince: beganAt, placedBefore: keepsAll ? nil : recent))
    }

    /// Returns the orders that the source no longer has with these times, if they are many.
    private func lostOrders(ifManyOf sample: [PulledOrderStore.Order]) throws(PullFailure) -> [PulledOrderStore.Order]?
    {
        let found = try lookUp(sample)
        let lost = found.filter { $0.now == nil || $0.now?.placedAt != $0.known.placedAt }.map(\.known)
        return Self.isMany(lost.count, of: found.count) ? lost : nil
    }

    /// Returns each order as the source has it now, or with nil if it is gone. An order on which a shop fails is left out.
    /// A query passes all of its other orders to `other`.
    func lookUp(_ orders: [PulledOrderStore.Order], other: (PulledOrder) -> Void = { _ in }) throws(PullFailure)
        -> [(known: PulledOrderStore.Order, now: PulledOrder?)]
    {
        guard let shop = source as? any DeletingSource else {
            let ids = Set(orders.map(\.id))
            var found: [String: PulledOrder] = [:]
            _ = try source.read(since: nil, from: nil) {
                if ids.contains($0.id) { found[$0.id] = $0 } else { other($0) }
            }
            return orders.map { ($0, found[$0.id]) }
        }
        var results: [(known: PulledOrderStore.Order, now: PulledOrder?)] = []
        for (index, order) in orders.enumerated() {
            do {
                let found = try shop.lookUp(order.id, placedAt: order.placedAt)
                results.append((order, found.isRemoval ? nil : found.order))
            } catch {
                if error.retryAfter != nil || results.isEmpty && index == orders.count - 1 { throw error }
            }
        }
        return results
    }

    // MARK: After an edit of the query

    /// Runs an edited query once without writing, because its first batch may hold only new ids.
    func checkQuery(fingerprint: UInt64, zone: String?, isWanted: (PulledOrder) -> Bool) throws(PullFailure) {
        guard let former = try onDisk(store.formerSource()), former.fingerprint != fingerprint else { return }
        let tolerance = former.zone == zone ? 0 : Self.largestZoneShift
        let reading = Reading(purpose: .history, time: try source.now())
        try store.database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            try onDisk(store.database.execute("CREATE TABLE added (placed INTEGER PRIMARY KEY, id TEXT)"))
            var moved: (count: Int, examples: [PulledOrderStore.Order]) = (0, [])
            _ = try source.read(since: nil, from: nil) { (order) throws(PullFailure) in
                if let row = try onDisk(store.row(of: order.id)) {
                    if row.mayCount, let old = row.placedAt, let new = order.placedAt, abs(new - old) > tolerance {
                        moved = (moved.count + 1, [(order.id, old)] + moved.examples.prefix(Self.sampleSize))
                    }
                    // With the new time, the history that follows raises no further question.
                    try onDisk(store.save(placedAt: order.placedAt, reading: reading.id, of: order.id))
                } else if let placedAt = order.placedAt, isWanted(order) {
                    try onDisk(
                        store.database.run("REPLACE INTO added VALUES (?, ?)", .number(placedAt), .text(order.id)))
                }
            }
            if !question.answers.contains(.drop), Self.isMany(moved.count, of: try onDisk(store.countedOrders())) {
                throw .changed(example: moved.examples[0].id).about(moved.examples)
            }
            if !question.answers.contains(.keep), let (old, new) = try onDisk(renamedOrder(in: reading)) {
                throw .renamed(old, to: new).about([(old, try onDisk(store.row(of: old))?.placedAt)])
            }
            try onDisk(store.database.execute("DROP TABLE added"))
        }
    }

    /// Orders may vanish into an archive, and a wider query adds others, so only a new order with the very time of a
    /// vanished one is taken for a renamed one, unless a remaining order shares that time, as with a day. If all known orders have vanished, the edit may have moved the times too,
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
                + "AND reading <> ?3 AND orders.\(PulledOrderStore.isNamed) "
                + "AND orders.placed NOT IN (SELECT placed FROM orders WHERE reading = ?3 AND placed IS NOT NULL) LIMIT 1",
            .number(distance), .number(distance), .number(reading.id)
        ) { (old: $0.text(0), new: $0.text(1)) }.first
    }
}
