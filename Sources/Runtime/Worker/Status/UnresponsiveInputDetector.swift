// Detects input partitions whose end offset requests get no response. Without an end offset, a worker cannot tell that
// it has caught up, so it stops making time-based changes to the affected customers. The problem is reported after a
// grace period, and then at increasing intervals.
import Model

struct UnresponsiveInputDetector {
    /// How long an input may go without a fresh end offset before it is reported, in ms.
    private static let graceMilliseconds: Int64 = 15_000

    /// The inputs that have no end offset sample, and when that was first noticed.
    private var missingSince: [TopicPartition: Int64] = [:]
    private var reminder = Reminder()

    /// Returns the log event that is due for these inputs, if any. `now` is monotonic time and `wallTime` is wall-clock
    /// time, both in ms.
    mutating func event(
        of partitions: [TopicPartition], at now: Int64, wallTime: Int64, endOffset: (TopicPartition) -> EndOffsetSample?
    ) -> WorkerEvent? {
        var unresponsive: [TopicPartition] = []
        var longestWait: Int64 = 0
        // A partition that is revoked and later assigned again gets a new grace period.
        missingSince = missingSince.filter { partitions.contains($0.key) }
        for partition in partitions {
            let age: Int64
            if let sample = endOffset(partition) {
                missingSince[partition] = nil
                age = wallTime - sample.requestedAt
            } else {
                age = now - (missingSince[partition] ?? now)
                missingSince[partition] = now - age
            }
            if age <= UnresponsiveInputDetector.graceMilliseconds { continue }
            unresponsive.append(partition)
            longestWait = max(longestWait, age)
        }
        if unresponsive.isEmpty { return reminder.end() && !partitions.isEmpty ? .inputsResponding : nil }
        return reminder.isDue(at: now) ? .inputsSilent(unresponsive, milliseconds: longestWait) : nil
    }
}
