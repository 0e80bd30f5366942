// Logs the records that the intake rejects or skips. It collects them for a few seconds, so that one log line covers
// many records.
import Codec
import Model

struct IntakeReporter {
    /// The time between reports, in ms.
    private static let pause: Int64 = 5_000
    /// If a source has this many skipped records and no event, its mapping is probably wrong.
    private static let many: UInt64 = 100

    /// The record counts of one source since the mapper was created.
    struct Fate {
        var used: UInt64 = 0
        var skipped: UInt64 = 0
    }

    private var rejected: [RejectionReason: UInt64] = [:]
    private var fates: [String: Fate] = [:]
    private var toldUseless: Set<String> = []
    private var nextAt: Int64 = 0

    mutating func countRejected(_ reason: RejectionReason) { rejected[reason, default: 0] += 1 }

    mutating func countUsed(_ topic: String) { fates[topic, default: Fate()].used += 1 }

    mutating func countSkipped(_ topic: String) { fates[topic, default: Fate()].skipped += 1 }

    /// Returns the log events that are due. `isLast` marks the final call, which returns them without waiting for the
    /// interval.
    mutating func events(at now: Int64, isLast: Bool = false) -> [WorkerEvent] {
        if now < nextAt && !isLast { return [] }
        nextAt = now + IntakeReporter.pause
        var events: [WorkerEvent] = rejected.isEmpty ? [] : [.rejected(rejected)]
        rejected = [:]
        for (topic, fate) in fates.sorted(by: { $0.key < $1.key })
        where fate.used == 0 && fate.skipped >= IntakeReporter.many && toldUseless.insert(topic).inserted {
            events.append(.sourceWithoutEvents(topic: topic, records: fate.skipped))
        }
        return events
    }
}
