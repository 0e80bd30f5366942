// Follows the intake's progress in the embedded log. The consumers that share a watch advance it on their own threads.
import Synchronization
import Threads
import Worker

final class LocalIntakeWatch: IntakeWatch {
    private struct State {
        var progress = IntakeProgress()
        /// The state topic as of the last look. Records from before the first look may be of any age, and are skipped.
        var seen: StoredPartition?
    }

    /// The topic to which the intake writes its events.
    let events: String
    private let stateTopic: TopicPartition
    private let state = Mutex(State())

    init(_ topics: OutputTopics) {
        events = topics.events
        stateTopic = TopicPartition(topic: topics.intake, partition: 0)
    }

    var isActive: Bool { state.withLock(\.progress).isActive(now: TrustedClock.monotonic()) }

    /// Reads the state records that are new, and returns the time up to which the intake has read its sources.
    func readUntil(in file: LogFile) throws(TransportFailure) -> Int64? {
        try state.withLock { state throws(TransportFailure) in
            let (current, now) = (try file.catalog().partitions[stateTopic], TrustedClock.monotonic())
            if let current, let seen = state.seen, seen.id == current.id {
                try file.forEachPage(of: current, from: max(seen.next, current.first), to: current.next) { records in
                    for record in records { state.progress.note(record, now: now) }
                    return true
                }
            }
            state.seen = current
            return state.progress.readUntil(now: now)
        }
    }

    func stop() {}
}
