// Stores the reconstructed past: the customers' changes, and the number of customers on each rung (segment) of each
// ladder (segmentation), for the days before recording began. Both are computed retroactively from the orders.
//
// The reconstructed rows share their tables with the recorded ones, so that every query covers both. A reconstructed
// change has a negative `number`, and the `facts` table records which days were reconstructed.
import Synchronization

/// Describes a finished reconstruction.
package struct Reconstruction: Sendable, Equatable {
    /// A reason why reconstructed days may differ from what a running rfmd would have recorded. Each case names data
    /// that the state does not keep: past clicks, past attribute values (`portraits`), the dates of refunds, and the
    /// individual orders that were rolled up into totals.
    package enum Estimate: String, Sendable, CaseIterable {
        case clicks, portraits
        case refundDates = "refund_dates"
        case rolledUpOrders = "rolled_up_orders"
    }

    /// The first and last day with reconstructed rung counts.
    package var firstDay: Int64
    package var lastDay: Int64
    /// The end of the reconstruction, in ms. Changes before this time are reconstructed.
    package var end: Int64
    /// The last day that each reason affects.
    package var estimates: [Estimate: Int64] = [:]
    /// The number of orders up to `lastDay`, used to detect that the reconstruction is out of date.
    package var orders: Int64 = 0
    /// A hash of the rules, used for the same purpose.
    package var rulesHash: Int64 = 0

    package init(firstDay: Int64, lastDay: Int64, end: Int64) {
        (self.firstDay, self.lastDay, self.end) = (firstDay, lastDay, end)
    }
}

/// Reconstructed changes in a form that is cheap to collect and to write.
package struct ReconstructedChanges: Sendable {
    package struct Row: Sendable {
        package var at: Int64
        package var kind: Change.Kind
        package var cause: Change.Cause
        /// An index into `customers`.
        package var customer: Int32
        /// Indices into `names`. `from` and `to` are -1 if the change has no such rung.
        package var subject: Int16
        package var from: Int16
        package var to: Int16

        package init(
            at: Int64, kind: Change.Kind, cause: Change.Cause, customer: Int32, subject: Int16, from: Int16, to: Int16
        ) {
            (self.at, self.kind, self.cause, self.customer) = (at, kind, cause, customer)
            (self.subject, self.from, self.to) = (subject, from, to)
        }
    }

    package var rows: [Row] = []
    package var customers: [[UInt8]] = []
    package var names: [String] = []
    /// The store's ids for the entries of `customers` that have been written so far.
    package var customerIDs: [Int64] = []

    package init() {}
}

extension HistoryStore {
    fileprivate static let factPrefix = "reconstructed "

    /// Returns the finished reconstruction, or nil if there is none.
    package func reconstruction() throws(DatabaseFailure) -> Reconstruction? {
        try state.withLock { state throws(DatabaseFailure) in try HistoryStore.reconstruction(in: state.database) }
    }

    private static func reconstruction(in database: Database) throws(DatabaseFailure) -> Reconstruction? {
        var facts: [String: Int64] = [:]
        try database.run("SELECT name, value FROM facts WHERE name LIKE '\(factPrefix)%'") {
            facts[String($0.text(0).dropFirst(factPrefix.count))] = $0.number(1)
        }
        guard let first = facts["first day"], let last = facts["last day"], let end = facts["end"] else { return nil }
        var found = Reconstruction(firstDay: first, lastDay: last, end: end)
        (found.orders, found.rulesHash) = (facts["orders"] ?? 0, facts["rules"] ?? 0)
        for reason in Reconstruction.Estimate.allCases { found.estimates[reason] = facts[reason.rawValue] }
        return found
    }

    /// Returns the first day with recorded rung counts, and the time of the oldest recorded change in ms.
    package func startOfRecording() throws(DatabaseFailure) -> (day: Int64?, change: Int64?) {
        try state.withLock { state throws(DatabaseFailure) in
            let database = state.database
            let past = try HistoryStore.reconstruction(in: database)
            return (
                try database.number("SELECT min(day) FROM standing WHERE day > ?", .number(past?.lastDay ?? .min)),
                try database.number(
                    "SELECT at FROM changes WHERE at >= ? AND number >= 0 ORDER BY at LIMIT 1",
                    .number(past?.end ?? .min))
            )
        }
    }

    /// Deletes the previous reconstruction, whether it was finished or not, to make room for a new one from `firstDay`
    /// until `end`. Rung counts for earlier days are kept, because they cannot be recomputed.
    package func deleteReconstruction(from firstDay: Int64, until end: Int64) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in
            let database = state.database
            let past = try HistoryStore.reconstruction(in: database)
            try database.run("DELETE FROM changes WHERE at < ? AND number < 0", .number(max(end, past?.end ?? end)))
            state.nextReconstructed = Int64(Int32.min)
            guard var past else { return }
            try database.run("DELETE FROM standing WHERE day BETWEEN ? AND ?", .number(firstDay), .number(past.lastDay))
            try database.deleteMoveCounts(startingBy: past.lastDay)
            // Set the order count to 0, so that the remaining days look out of date and an interrupted reconstruction
            // is repeated.
            (past.lastDay, past.orders) = (min(past.lastDay, firstDay - 1), 0)
            if past.firstDay <= past.lastDay { try database.recordFirstRetainedDay(from: firstDay) }
            try database.setReconstruction(past.firstDay <= past.lastDay ? past : nil)
        }
    }

    /// Adds reconstructed changes. Each customer's changes must be in order. This empties `changes.rows` but keeps
    /// `changes.customers`, so that later rows can refer to the same customers.
    package func add(_ changes: inout ReconstructedChanges) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in
            var names: [Int64] = [0]
            for name in changes.names { names.append(try state.id(of: name)) }
            for customer in changes.customers[changes.customerIDs.count...] {
                // The customer may have been erased since their orders were read.
                if let erasure = state.findErasure(customer), erasure.covers(.max) {
                    changes.customerIDs.append(try state.anonymousID(of: customer, erasure))
                } else {
                    changes.customerIDs.append(try state.id(ofCustomer: customer))
                }
            }
            var values: [Int64] = []
            for start in stride(from: 0, to: changes.rows.count, by: 10_000) {
                values.removeAll(keepingCapacity: true)
                for row in changes.rows[start...].prefix(10_000) {
                    values += [
                        row.at, state.nextReconstructed, row.kind.rawValue, names[Int(row.subject) + 1],
                        names[Int(row.from) + 1], names[Int(row.to) + 1], row.cause.rawValue,
                        changes.customerIDs[Int(row.customer)],
                    ]
                    state.nextReconstructed += 1
                }
                try state.database.insert(into: "changes", columns: 8, values)
            }
        }
        changes.rows.removeAll(keepingCapacity: true)
    }

    /// Stores the rung counts of the reconstructed days, by ladder and day, and marks the reconstruction as finished.
    /// If the changes for early days were left out, `firstDayWithChanges` is the first day that has changes.
    package func finish(
        _ past: Reconstruction, counts: [String: [Int64: Counts]], firstDayWithChanges: Int64?
    ) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in
            var values: [Int64] = []
            for (ladder, days) in counts {
                for (day, rungs) in days {
                    for (rung, count) in rungs {
                        values += [day, try state.id(of: ladder), try state.id(of: rung), count]
                    }
                }
            }
            let database = state.database
            try database.insert(into: "standing", columns: 4, values)
            if let firstDayWithChanges { try database.recordFirstRetainedDay(from: firstDayWithChanges) }
            // A count may have been saved while the changes were incomplete.
            try database.deleteMoveCounts(startingBy: past.lastDay)
            var past = past
            if let kept = try HistoryStore.reconstruction(in: database) {
                past.firstDay = kept.firstDay
                past.estimates.merge(kept.estimates.mapValues { min($0, kept.lastDay) }, uniquingKeysWith: max)
            }
            try database.setReconstruction(past)
        }
    }
}

extension Database {
    fileprivate func setReconstruction(_ past: Reconstruction?) throws(DatabaseFailure) {
        try run("DELETE FROM facts WHERE name LIKE '\(HistoryStore.factPrefix)%'")
        guard let past else { return }
        let facts =
            [("first day", past.firstDay), ("last day", past.lastDay), ("end", past.end)]
            + [("orders", past.orders), ("rules", past.rulesHash)] + past.estimates.map { ($0.rawValue, $1) }
        for (name, value) in facts {
            try run("INSERT INTO facts VALUES (?, ?)", .text(HistoryStore.factPrefix + name), .number(value))
        }
    }

    /// Deletes the saved arrival and departure counts for periods that start no later than the end of `day`. Each
    /// series name ends with its period length, as in `to tier/lost 30d`.
    fileprivate func deleteMoveCounts(startingBy day: Int64) throws(DatabaseFailure) {
        let names = try rows("SELECT DISTINCT name FROM figures WHERE name LIKE 'to %' OR name LIKE 'from %'") {
            $0.text(0)
        }
        for name in names {
            guard let length = name.split(separator: " ").last.flatMap({ Int64($0.dropLast()) }) else { continue }
            try run("DELETE FROM figures WHERE name = ? AND day <= ?", .text(name), .number(day + length))
        }
    }
}
