// The topics that rfmd makes for itself, and with which settings.
import KafkaTransport
import Model
import Worker

struct OwnTopics {
    let outputs: OutputTopics
    let ladders: [String]
    /// Some inputs go through the intake.
    let hasIntake: Bool

    /// Whatever the brokers' defaults are, topics are made as `TopicPreparation.ownTopic` wants them.
    func specifications(
        partitions: Int32, largestInput: Int, _ brokers: [String: String]
    ) -> [TopicSpecification] {
        let stamped = [("message.timestamp.type", "LogAppendTime"), ("cleanup.policy", "delete")]
        let events = outputs.eventTopics(ladders: ladders).sorted()
        return events.map { TopicSpecification(name: $0, partitions: partitions, configuration: stamped) } + [
            TopicSpecification(
                name: outputs.deadLetters, partitions: partitions,
                configuration: stamped + [
                    ("max.message.bytes", String(largestInput + Limits.letterMarginBytes))
                ]),
            TopicSpecification(
                name: outputs.journal, partitions: partitions,
                configuration: stamped + [("retention.ms", "-1"), ("retention.bytes", "-1")]),
            TopicSpecification(
                name: outputs.versions, partitions: 1,
                configuration: [stamped[0], ("cleanup.policy", "compact")]),
        ] + (hasIntake ? ofTheIntake(partitions, brokers) : [])
    }

    private func ofTheIntake(_ partitions: Int32, _ brokers: [String: String]) -> [TopicSpecification] {
        // Events have the times of the records that they were made of, which may be years old. Brokers before 3.6 have one bound for both sides,
        // and it is open by default.
        let bounds = ["message.timestamp.before.max.ms", "message.timestamp.after.max.ms"].filter {
            brokers["log.\($0)"] != nil
        }
        return [
            TopicSpecification(
                name: outputs.events, partitions: partitions,
                configuration: [
                    ("message.timestamp.type", "CreateTime"), ("cleanup.policy", "delete"), ("retention.ms", "-1"),
                    ("retention.bytes", "-1"),
                ] + bounds.map { ($0, String(Int64.max)) }),
            // A few records a second take the place of those before: so it is tidied up soon.
            TopicSpecification(
                name: outputs.intake, partitions: 1,
                configuration: [
                    ("message.timestamp.type", "LogAppendTime"), ("cleanup.policy", "compact"),
                    ("segment.ms", "3600000"), ("segment.bytes", "16777216"), ("min.cleanable.dirty.ratio", "0.1"),
                ]),
        ]
    }
}
