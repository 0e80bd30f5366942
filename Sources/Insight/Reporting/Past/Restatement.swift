// A second history, in which every day up to and including today is replayed from the orders under the running rules,
// without grace periods and margins. Reports use it where recorded days cannot be compared. It never reaches a disk.
import Analysis
import Codec
import Engine
import History
import Model
import Rules

package final class Restatement: Sendable {
    package let history: HistoryQueries
    /// Distinguishes restatements in cache keys.
    package let id = UInt64.random(in: 0 ... .max)
    let rules: Ruleset
    /// For each ladder, the index of each buyer's rung at the end of the replay, by the digest of their id.
    private let lastRungs: [[UInt64: UInt8]]

    private static let maxBytes: Int64 = 256 << 20

    init(_ shards: AllShards, today: Int64, like record: HistoryQueries) throws(Problem) {
        let limits = HistoryStore.Limits(
            days: record.store.limits.days, bytes: min(record.store.limits.bytes, Restatement.maxBytes))
        let store: HistoryStore
        do throws(DatabaseFailure) { store = try HistoryStore(Database.inMemory, limits) } catch {
            throw .history(error)
        }
        let work = try StateReconstruction(restating: shards, into: store, today: today)
        let rules = work.version.ruleset(with: work.version.fit)
        var lastRungs = [[UInt64: UInt8]](repeating: [:], count: rules.ladders.count)
        try work.run(describe: { _ in }, inspect: { Restatement.addRungs(of: $0, to: &lastRungs) })
        do throws(DatabaseFailure) { try store.recordProspects(of: shards.followed, rules) } catch {
            throw .history(error)
        }
        self.history = HistoryQueries(store, nil, reportProblem: record.reportProblem)
        (self.rules, self.lastRungs) = (rules, lastRungs)
    }

    private static func addRungs(of engine: Engine, to rungs: inout [[UInt64: UInt8]]) {
        let reader = CustomerReader(engine)
        for ordinal in 0..<reader.customerCount where reader.features(ordinal).ordersTotal > 0 {
            let customer = Digest(of: reader.id(of: ordinal)).high
            for (index, ladder) in engine.rules.ladders.enumerated() {
                let name = reader.rung(of: ordinal, on: index)
                rungs[index][customer] = ladder.source.rungs.firstIndex { $0.name == name }.map { UInt8($0) }
            }
        }
    }

    /// Returns the rung for which a buyer qualifies today.
    func rung(of customer: Digest, on ladder: Int) -> String? {
        guard ladder < lastRungs.count, let index = lastRungs[ladder][customer.high] else { return nil }
        return rules.ladders[ladder].source.rungs[Int(index)].name
    }

    /// Returns how many of these customers qualify for each rung today.
    func counts(of customers: Set<Digest>, on ladder: Int) -> HistoryStore.Counts {
        var counts: HistoryStore.Counts = [:]
        for customer in customers {
            if let name = rung(of: customer, on: ladder) { counts[name, default: 0] += 1 }
        }
        return counts
    }
}
