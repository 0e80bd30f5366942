// Logs the records that are rejected or skipped by the intake, the stage that maps source records to events. The
// reporter aggregates counts for a few seconds, so that one log line covers many records.
import Codec
import Model

struct IntakeReporter {
    /// The time between reports, in ms.
    private static let intervalMilliseconds: Int64 = 5_000
    /// If a source has this many skipped records and no events, its mapping is probably wrong.
    private static let skippedThreshold: UInt64 = 100

    /// The record counts of one source since the mapper was created.
    struct SourceTally {
        var used: UInt64 = 0
        var skipped: UInt64 = 0
    }

    private var rejected: [RejectionReason: UInt64] = [:]
    private var tallies: [String: SourceTally] = [:]
    private var warnedSources: Set<String> = []
    /// The latest record since the last report whose link `identity.max_addresses` stopped.
    var stoppedLink: (TopicPartition, offset: Int64)?
    private var nextAt: Int64 = 0

    mutating func countRejected(_ reason: RejectionReason) { rejected[reason, default: 0] += 1 }

    mutating func countUsed(_ topic: String, records: UInt64 = 1) {
        tallies[topic, default: SourceTally()].used += records
    }

    mutating func countSkipped(_ topic: String) { tallies[topic, default: SourceTally()].skipped += 1 }

    /// Returns the log events that are due. `isLast` marks the final call, which returns them without waiting for the
    /// interval.
    mutating func events(at now: Int64, isLast: Bool = false) -> [WorkerEvent] {
        if now < nextAt && !isLast { return [] }
        nextAt = now + IntakeReporter.intervalMilliseconds
        var events: [WorkerEvent] = rejected.isEmpty ? [] : [.rejected(rejected)]
        rejected = [:]
        if let (partition, offset) = stoppedLink.take() { events.append(.linkStopped(partition, offset: offset)) }
        for (topic, tally) in tallies.sorted(by: { $0.key < $1.key })
        where tally.used == 0 && tally.skipped >= IntakeReporter.skippedThreshold
            && warnedSources.insert(topic).inserted
        {
            events.append(.sourceWithoutEvents(topic: topic, records: tally.skipped))
        }
        return events
    }
}
