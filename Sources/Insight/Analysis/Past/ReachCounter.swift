// Counts the customers that each playbook enrols or skips during a replay whose end time is not known in advance. A
// playbook is an automated campaign.
import Engine
import Model
import Rules

package final class ReachCounter {
    private enum Result {
        case action(arm: String)
        case heldOut
        case skipped(PlaybookReason)
    }

    private struct Record {
        var time: Int64
        /// Merges and erasures change ordinals, so the id is kept.
        var customer: [UInt8]
        var result: Result
    }

    private let reader: CustomerReader
    private let playbooks: [PlaybookSource]
    /// The entries and skips of each playbook. Those that are too old to be reported are removed whenever the count
    /// reaches `trimAt`.
    private var records: [[Record]]
    private var trimAt: [Int]
    private static let minTrimCount = 4_096
    /// Orders up to this age, in ms, are still stored individually.
    private static let orderRetention = Int64(Limits.orderRetentionDays - 1) * CivilTime.millisecondsPerDay

    package init(_ engine: Engine) {
        (reader, playbooks) = (CustomerReader(engine), engine.rules.playbooks.map(\.source))
        (records, trimAt) = (playbooks.map { _ in [] }, playbooks.map { _ in ReachCounter.minTrimCount })
    }

    /// Records an effect if it reports that a playbook enrolled or skipped a customer, and ignores all others. An
    /// effect is a decision made by the engine. Call this only while the engine is not applying events.
    package func record(_ effect: Effect) {
        guard effect.kind == .trialEntered || effect.kind == .trialSkipped,
            let index = playbooks.firstIndex(where: { $0.name.utf8.elementsEqual(effect.name) })
        else { return }
        let reason = effect.from.flatMap { PlaybookReason(rawValue: String(decoding: $0, as: UTF8.self)) }
        let arm = String(decoding: effect.to, as: UTF8.self)
        let entry: Result = arm == Assignment.holdoutName ? .heldOut : .action(arm: arm)
        records[index].append(
            Record(
                time: effect.decidedAt, customer: Array(effect.customer), result: reason.map(Result.skipped) ?? entry))
        guard records[index].count >= trimAt[index] else { return }
        let oldest = effect.decidedAt - playbooks[index].window - PlaybookReach.period
        records[index].removeAll { $0.time <= oldest }
        trimAt[index] = max(ReachCounter.minTrimCount, 2 * records[index].count)
    }

    /// Returns the reach for the 90 days up to `end`, which is the time that the engine has reached.
    package func reach(
        until end: Int64, lacksAddress: (_ id: [UInt8], PlaybookSource, _ arm: String) -> Bool = { _, _, _ in false }
    ) -> PlaybookReach {
        let counts = zip(playbooks, records).map { playbook, records in
            var counts = PlaybookReach.Counts(playbook: playbook)
            var customers: Set<[UInt8]> = []
            for record in records where record.time > end - PlaybookReach.period {
                switch record.result {
                case .action(let arm):
                    counts.actions += 1
                    if lacksAddress(record.customer, playbook, arm) { counts.withoutAddress += 1 }
                case .heldOut: counts.heldOut += 1
                case .skipped(let reason):
                    counts.skipped[reason, default: 0] += 1
                    continue
                }
                customers.insert(record.customer)
            }
            counts.customers = customers.count
            counts.conversion = conversion(records, window: playbook.window, until: end)
            return counts
        }
        return PlaybookReach(end: end, playbooks: counts)
    }

    /// Returns the share of enrolled customers who ordered within `window` of their entry. A window that is still open
    /// would understate that share, so this uses the latest 90 days of entries whose windows have all closed. As in a
    /// campaign's results, only a customer's first entry counts. Merged and erased ids are left out.
    private func conversion(_ records: [Record], window: Int64, until end: Int64) -> Double? {
        let start = end - min(window + PlaybookReach.period, ReachCounter.orderRetention)
        var (measured, buyers) = (Set<Int>(), 0)
        for record in records where record.time > start && record.time <= end - window {
            if case .skipped = record.result { continue }
            guard let ordinal = record.customer.withUnsafeBytes({ reader.ordinal(of: $0) }),
                measured.insert(ordinal).inserted
            else { continue }
            let times = record.time..<record.time + window
            if reader.orders(of: ordinal).contains(where: { !$0.isRefunded && times.contains($0.at) }) {
                buyers += 1
            }
        }
        return measured.isEmpty ? nil : Double(buyers) / Double(measured.count)
    }
}
