// What the intake tells of records that come to nothing: in the log, a while after they came, so that many make one line.
import Codec
import Model

struct IntakeReporter {
    /// ms.
    private static let pause: Int64 = 5_000
    /// So many records of a source without an event among them are most likely read in the wrong way.
    private static let many: UInt64 = 100

    /// What became of a source's records since the process was given the intake.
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

    /// `isLast`: nothing is told later.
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
