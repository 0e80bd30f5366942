// Creates topics within the limits of the brokers. Managed services reject some settings, and have minimums for others.
import Worker

package struct TopicCreation {
    let admin: any TopicAdmin
    /// The configuration of one broker. It is empty if the user may not read it.
    let brokers: [String: String]

    package init(admin: any TopicAdmin, brokers: [String: String]) { (self.admin, self.brokers) = (admin, brokers) }

    /// From ten minutes to a week, in ms.
    private static let durations: [Int64] = [600_000, 3_600_000, 14_400_000, 21_600_000, 86_400_000, 604_800_000]

    /// The settings that a topic can be created without, each with the larger values to try first. Where the outcome
    /// matters, `TopicPreparation` checks it on the created topic.
    private static let fallbacks: [String: [Int64]] = [
        "segment.bytes": [64 << 20], "segment.ms": durations, "max.compaction.lag.ms": durations,
        "min.cleanable.dirty.ratio": [], "file.delete.delay.ms": [], "max.message.bytes": [], "min.insync.replicas": [],
        // If no topic may lift this bound, the source records have already met it.
        "message.timestamp.after.max.ms": [],
    ]

    /// Creates the topics. Returns a description of each setting that had to change.
    @discardableResult package func create(_ topics: [TopicSpecification]) throws(TransportFailure) -> [String] {
        let topics = topics.map { TopicPreparation.withDurableReplication($0, brokers) }
        let rejections = try admin.tryCreate(topics)
        var changes: Set<String> = []
        for topic in topics where rejections[topic.name] != nil {
            let accepted = try withAcceptedSettings(topic)
            if let reason = try admin.tryCreate([accepted])[topic.name] {
                let required = accepted.configuration.map { "\($0.0)=\($0.1)" }.joined(separator: ", ")
                throw .fatal(
                    "the brokers refuse to create the topic '\(topic.name)' (\(reason)): have it created with "
                        + "partitions=\(topic.partitions), \(required). docs/operate/kafka.md lists the limits of managed services"
                )
            }
            for (name, wanted) in topic.configuration {
                let value = accepted.configuration.first { $0.0 == name }?.1 ?? "the default"
                if value != wanted { changes.insert("\(name) is \(value) instead of \(wanted)") }
            }
        }
        return changes.sorted()
    }

    /// Has the brokers validate one optional setting at a time, because the text of a rejection has no standard form.
    private func withAcceptedSettings(_ topic: TopicSpecification) throws(TransportFailure) -> TopicSpecification {
        var accepted = topic
        // The bound on old timestamps need not be set if the brokers' default already lifts it.
        let bound = "message.timestamp.before.max.ms"
        var optional = Self.fallbacks
        if brokers["log.\(bound)"] == String(Int64.max) { optional[bound] = [] }
        accepted.configuration.removeAll { optional[$0.0] != nil }
        for (name, wanted) in topic.configuration {
            guard let fallbacks = optional[name] else { continue }
            let larger = fallbacks.filter { $0 > Int64(wanted) ?? .max }.map { String($0) }
            for value in [wanted] + larger {
                accepted.configuration.append((name, value))
                if try admin.tryCreate([accepted], validateOnly: true).isEmpty { break }
                accepted.configuration.removeLast()
            }
        }
        return accepted
    }
}
