// Collects the decisions (effects) that rule engines make while they replay past orders, and writes them to the history
// store as changes and daily rung counts. A ladder is a segmentation of the customers, and a rung is one of its
// segments.
import Engine
import Glibc
import History
import Model
import Rules

/// Only one thread may use a recorder.
package final class PastRecorder {
    private let rules: Ruleset
    private let days: ClosedRange<Int64>
    /// The time from which changes are stored, in ms. Earlier changes only affect the counts.
    private let changesFrom: Int64
    /// The names of all ladders, rungs and warnings.
    private let names: [[UInt8]]
    private(set) var changes = ReconstructedChanges()
    private var customerIndices: [[UInt8]: Int32] = [:]
    /// The daily change in each rung's count. The outer index is the ladder's index in `names`, and the inner index is
    /// `day * names.count + rung`. The first day's element also includes all earlier changes. An array is empty until
    /// its ladder has a change.
    private var deltas: [[Int32]]
    private var firstChangeDay = Int64.max
    /// The moves that wait for `countMoves`.
    private var moves: [(customer: Int32, day: Int32, ladder: Int16, from: Int16, to: Int16)] = []

    /// Creates a recorder that counts rungs for `days` and stores changes from `firstDayWithChanges` onwards.
    package init(_ rules: Ruleset, days: ClosedRange<Int64>, firstDayWithChanges: Int64) {
        (self.rules, self.days, changesFrom) = (rules, days, rules.zone.start(of: firstDayWithChanges))
        let ladders = rules.ladders.flatMap { [$0.source.name] + $0.source.rungs.map(\.name) }
        changes.names = Set(ladders + rules.warnings.map(\.source.name)).sorted()
        names = changes.names.map { Array($0.utf8) }
        deltas = names.map { _ in [] }
    }

    private func index(of name: UnsafeRawBufferPointer?) -> Int16 {
        guard let name, let start = name.baseAddress else { return -1 }
        return Int16(names.firstIndex { $0.count == name.count && memcmp($0, start, name.count) == 0 } ?? -1)
    }

    package func record(_ effect: Effect) {
        let kind: Change.Kind
        switch effect.kind {
        case .rungChanged: kind = .rung
        case .warningRaised: kind = .raised
        case .warningResolved: kind = .resolved
        case .downgradePending, .downgradeWithdrawn, .tagEntered, .tagLeft: return
        case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback, .customerMerged, .customerErased:
            return
        }
        let subject = index(of: effect.name)
        let (from, to) = kind == .rung ? (index(of: effect.from), index(of: effect.to)) : (-1, -1)
        let customer = customerIndex(Array(effect.customer))
        if kind == .rung { moves.append((customer, Int32(rules.zone.day(of: effect.decidedAt)), subject, from, to)) }
        guard effect.decidedAt >= changesFrom else { return }
        changes.rows.append(
            .init(
                at: effect.decidedAt, kind: kind, cause: effect.cause == .event ? .event : .deadline,
                customer: customer, subject: subject, from: from, to: to))
    }

    /// Counts the moves of a finished replay. On a ladder that counts only buyers, a prospect's moves take effect on the
    /// day of their first order.
    package func countMoves(of engine: Engine) {
        let prospectUntil = changes.customers.map(CustomerReader(engine).prospectUntil)
        let buyerLadders = rules.ladders.indices.filter { rules.basis(of: $0) == .buyers }.map {
            rules.ladders[$0].source.name
        }
        let onlyBuyers = changes.names.map { buyerLadders.contains($0) }
        for move in moves {
            var day = Int64(move.day)
            if onlyBuyers[Int(move.ladder)] {
                guard let until = prospectUntil[Int(move.customer)], until != HistoryStore.stillProspect else {
                    continue
                }
                if until != HistoryStore.neverProspect { day = max(day, rules.zone.day(of: until)) }
            }
            count(on: move.ladder, from: move.from, to: move.to, day: day)
        }
        moves = []
    }

    private func count(on ladder: Int16, from: Int16, to: Int16, day: Int64) {
        guard day <= days.upperBound else { return }
        firstChangeDay = min(firstChangeDay, day)
        let (ladder, row) = (Int(ladder), Int(max(0, day - days.lowerBound)) * names.count)
        if deltas[ladder].isEmpty { deltas[ladder] = Array(repeating: 0, count: days.count * names.count) }
        if from >= 0 { deltas[ladder][row + Int(from)] -= 1 }
        deltas[ladder][row + Int(to)] += 1
    }

    private func customerIndex(_ id: [UInt8]) -> Int32 {
        if let known = customerIndices[id] { return known }
        customerIndices[id] = Int32(changes.customers.count)
        changes.customers.append(id)
        return Int32(changes.customers.count - 1)
    }

    /// The number of changes that have not been written yet.
    package var pendingCount: Int { changes.rows.count }

    /// Writes the changes recorded since the last call.
    package func flush(to store: HistoryStore) throws(DatabaseFailure) { try store.add(&changes) }

    /// Frees the memory used for the customers seen so far. Call it after `flush`, once those customers will have no
    /// further changes.
    func forgetCustomers() { (changes.customers, changes.customerIDs, customerIndices) = ([], [], [:]) }

    /// Adds the rung counts from another recorder, which must have been created with the same arguments and have seen
    /// different customers.
    package func addCounts(of other: PastRecorder) {
        firstChangeDay = min(firstChangeDay, other.firstChangeDay)
        for (ladder, theirs) in other.deltas.enumerated() where !theirs.isEmpty {
            deltas[ladder] = deltas[ladder].isEmpty ? theirs : zip(deltas[ladder], theirs).map(+)
        }
    }

    /// Writes the remaining changes and the rung counts, and marks the past before `end` as reconstructed. `describe`
    /// may add details to the stored `Reconstruction`.
    package func finish(
        _ store: HistoryStore, end: Int64, describe: (inout Reconstruction) -> Void = { _ in }
    ) throws(DatabaseFailure) {
        try flush(to: store)
        let firstDay = min(max(firstChangeDay, days.lowerBound), days.upperBound + 1)
        var counts: [String: [Int64: HistoryStore.Counts]] = [:]
        for ladder in rules.ladders.map(\.source) {
            guard let deltas = changes.names.firstIndex(of: ladder.name).map({ deltas[$0] }), !deltas.isEmpty else {
                continue
            }
            for (rung, name) in changes.names.enumerated() where ladder.rungs.contains(where: { $0.name == name }) {
                var count: Int64 = 0
                for day in firstDay..<days.upperBound + 1 {
                    count += Int64(deltas[Int(day - days.lowerBound) * names.count + rung])
                    counts[ladder.name, default: [:]][day, default: [:]][name] = count
                }
            }
        }
        var past = Reconstruction(firstDay: firstDay, lastDay: days.upperBound, end: end)
        describe(&past)
        let firstDayWithChanges = rules.zone.day(of: changesFrom)
        try store.finish(
            past, counts: counts, firstDayWithChanges: firstDayWithChanges > firstDay ? firstDayWithChanges : nil)
    }
}
