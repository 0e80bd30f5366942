// Guards the history when the poller's file does not cover it, as after a restore or on another machine. The source is then
// compared with the sample in the pull's mark, before anything is written.
import Intake
import Model
import Pull
import SQLite

extension HistoryGuard {
    /// `current` has the source and the zone of today.
    func check(_ sample: PullSample, against current: PullSample) throws(PullFailure) {
        if sample.orders.isEmpty && sample.suspects.isEmpty { return }
        let (now, answers) = (try source.now(), question.answers)
        let tolerance = sample.zone == current.zone ? 0 : Self.largestZoneShift
        func shift(_ result: (known: PulledOrderStore.Order, now: PulledOrder?)) -> Int64 {
            guard let old = result.known.placedAt, let new = result.now?.placedAt else { return 0 }
            return abs(new - old)
        }
        if answers.isEmpty, let open = PullFailure(spelt: sample.question) {
            let found = try lookUp(sample.suspects.map { ($0.id, $0.placedAt) })
            let lost = found.filter { $0.now == nil || shift($0) > tolerance }.map(\.known)
            if 4 * lost.count > found.count { throw open.withoutFile.about(lost) }
        }

        let times = Set(sample.orders.compactMap(\.placedAt))
        var twins: [Int64: String] = [:]
        let found = try lookUp(sample.orders.map { ($0.id, $0.placedAt) }) { order in
            if let time = order.placedAt, times.contains(time) { twins[time] = order.id }
        }
        guard 2 * found.count >= sample.orders.count else {
            throw PullFailure(
                "the shop fails on most requests for known orders, so rfmd cannot tell whether they have changed",
                remedy: "look for the errors in the shop's log; rfmd tries again")
        }
        let (moved, missing) = (found.filter { shift($0) > tolerance }, found.filter { $0.now == nil }.map(\.known))
        if let furthest = moved.max(by: { shift($0) < shift($1) }), !answers.contains(.drop) {
            // A relaunched shop has reused few of its ids so far, but has lost the other orders.
            let lost = moved.map(\.known) + (shift(furthest) > CivilTime.millisecondsPerDay ? missing : [])
            if Self.isMany(lost.count, of: found.count) { throw .changed(example: furthest.known.id).about(lost) }
        }
        let renamed = missing.filter { twins[$0.placedAt ?? .min] != nil }
        if !answers.contains(.keep) && Self.isMany(renamed.count, of: found.count) {
            throw .renamed(renamed[0].id, to: twins[renamed[0].placedAt ?? .min] ?? "").about(renamed)
        }
        // A query's rows may go into an archive, and another shop never had these orders.
        guard source is any DeletingSource && sample.source == current.source && answers.isEmpty else { return }
        let recent = found.filter { $0.known.placedAt ?? .min >= now - Self.prunedAge }
        let vanished = recent.filter { $0.now == nil }.map(\.known)
        if Self.isMany(vanished.count, of: recent.count) { throw .vanished(count: nil).withoutFile.about(vanished) }
    }
}

extension PulledOrderStore {
    /// A relaunch reuses the earliest ids first, and a database from a backup lacks the latest orders. The others stand
    /// for the rest of the history.
    func sampleOrders() throws(DatabaseFailure) -> [PullSample.Order] {
        let counted = "outcome = 'counts' AND placed IS NOT NULL AND \(Self.isInSource) AND \(Self.isNamed)"
        let parts = ["placed LIMIT 10", "placed DESC LIMIT 20", "digest LIMIT 10"].map {
            "SELECT * FROM (SELECT id, placed FROM orders WHERE \(counted) ORDER BY \($0))"
        }
        return try database.rows(parts.joined(separator: " UNION ")) {
            PullSample.Order(id: $0.text(0), placedAt: $0.number(1))
        }
    }
}
