// Inputs whose ends nobody tells: their shards' clocks stand still. Noticed after a while, and told less and less often.
import Model

struct InputSilence {
    /// How long an input's end may stay unknown before it is told, ms.
    private static let patience: Int64 = 15_000

    /// Inputs that have never answered, and since when that is known.
    private var unanswered: [TopicPartition: Int64] = [:]
    private var reminder = Reminder()

    /// What is to be told of these inputs now. `now` is the elapsed time, `reading` the machine's clock, both in ms.
    mutating func event(
        of partitions: [TopicPartition], at now: Int64, reading: Int64, end: (TopicPartition) -> EndAnswer?
    ) -> WorkerEvent? {
        var silent: [TopicPartition] = []
        var longest: Int64 = 0
        for partition in partitions {
            let since: Int64
            if let answer = end(partition) {
                unanswered[partition] = nil
                since = reading - answer.askedAt
            } else {
                since = now - (unanswered[partition] ?? now)
                unanswered[partition] = now - since
            }
            if since <= InputSilence.patience { continue }
            silent.append(partition)
            longest = max(longest, since)
        }
        if silent.isEmpty { return reminder.end() && !partitions.isEmpty ? .inputsAnswer : nil }
        return reminder.isDue(at: now) ? .inputsSilent(silent, milliseconds: longest) : nil
    }
}
