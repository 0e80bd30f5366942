// The names of the topics that rfmd writes. A ladder is a customer segmentation, such as tiers, and each ladder has its
// own topic for changes. The intake is the stage that maps and repartitions source records.
import Codec
import Rules

package struct OutputTopics: Sendable {
    package var ladders: [String: String]
    /// Begins the default topic of a ladder, including one that an earlier or later version of the rules has.
    package var ladderPrefix = ""
    package var warnings: String
    /// The topic for pending and withdrawn downgrades. A downgrade to a worse segment is pending during the ladder's
    /// grace period, so the topic is used only if a ladder has such a period.
    package var downgrades = "rfm.pending-downgrades"
    /// The topic for customers who gain or lose a tag. It is used while any tags are configured, and when the last tag
    /// is removed.
    package var tags = "rfm.tags"
    /// The topic for playbook actions that become due or are withdrawn. It is used while any playbooks (automated
    /// campaigns) are configured, and when the last playbook is removed.
    package var actions = "rfm.actions"
    /// The topic that records which customers entered a playbook or were skipped, along with campaign feedback. It is
    /// used whenever `actions` is, and also when feedback is read without any playbooks.
    package var trials = "rfm.trials"
    /// The topic for merged and erased ids.
    package var identity = "rfm.identity"
    /// The topic to which rfmd's commands write their events if `identity` or `erasure` is configured. The intake reads
    /// it like any other source. Without those settings, the commands write directly to `events`.
    package var requests = "rfm.requests"
    /// The topic on which shards pass the states of merged customers to the intake. A shard is the customer state of
    /// one partition.
    package var relay = "rfm.relay"
    /// The topic that stores the digests of erased ids.
    package var erased = "rfm.erased"
    /// The compacted topic that holds the current state of each customer.
    package var profiles = "rfm.profiles"
    /// The topic that holds copies of the shards' snapshots.
    package var snapshots = "rfm.snapshots"
    /// The compacted topic in which each service reports its health to the others.
    package var health = "rfm.health"
    /// The compacted topic to which the active sender commits each destination's position.
    package var deliveries = "rfm.deliveries"
    package var deadLetters: String
    package var journal: String
    package var versions: String
    /// The intake's output topic.
    package var events = "rfm.events"
    /// The topic in which the intake stores its own state.
    package var intake = "rfm.intake"
    /// The topic for alerts raised by the cockpit, rfmd's web interface. It does not appear in any of the lists below,
    /// because the daemon does not use it.
    package var alerts = "rfm.alerts"

    package init(ladders: [String: String], warnings: String, deadLetters: String, journal: String, versions: String) {
        self.ladders = ladders
        self.warnings = warnings
        self.deadLetters = deadLetters
        self.journal = journal
        self.versions = versions
    }

    /// Returns the topic for a ladder's changes. A ladder that is not in `ladders` uses `rfm.NAME-changes`.
    package func topic(ofLadder name: String) -> String { ladders[name] ?? "\(ladderPrefix)rfm.\(name)-changes" }

    /// Returns every output that carries events, with its key in `outputs.topics`. Topic creation, transactions,
    /// recovery, reload and the cockpit's initial load all derive their lists from it.
    package func eventOutputs(ladders: [LadderSource], using optional: OptionalOutputs) -> [(
        key: String, topic: String
    )] {
        var outputs = ladders.map { ($0.name, topic(ofLadder: $0.name)) } + [("warnings", warnings)]
        if ladders.contains(where: { $0.grace > 0 }) { outputs.append(("downgrades", downgrades)) }
        if optional.contains(.tags) { outputs.append(("tags", tags)) }
        if optional.contains(.actions) { outputs.append(("actions", actions)) }
        if optional.contains(.trials) { outputs.append(("trials", trials)) }
        if !optional.isDisjoint(with: [.identity, .erasure]) { outputs.append(("identity", identity)) }
        return outputs
    }

    /// Returns the topics of `eventOutputs` in the same order, without duplicates.
    package func eventTopics(ladders: [LadderSource], using optional: OptionalOutputs) -> [String] {
        var seen: Set<String> = []
        return eventOutputs(ladders: ladders, using: optional).map(\.topic).filter { seen.insert($0).inserted }
    }

    package func eventTopics(of version: Version) -> [String] {
        eventTopics(ladders: version.ladders, using: version.optionalOutputs)
    }

    /// Returns every output that a configuration can name, with its key in `outputs.topics`.
    package func allOutputs(ladders: [LadderSource], using optional: OptionalOutputs, hasIntake: Bool) -> [(
        key: String, topic: String
    )] {
        let needed: [(OptionalOutputs, key: String, topic: String)] = [
            ([.identity, .erasure], "requests", requests), (.identity, "relay", relay), (.erasure, "erased", erased),
            (.profiles, "profiles", profiles), (.snapshots, "snapshots", snapshots), (.health, "health", health),
            (.deliveries, "deliveries", deliveries),
        ]
        var outputs = eventOutputs(ladders: ladders, using: optional)
        outputs += [("dead_letters", deadLetters), ("journal", journal), ("versions", versions)]
        if hasIntake { outputs += [("events", events), ("intake", intake)] }
        return outputs + needed.filter { !optional.isDisjoint(with: $0.0) }.map { ($0.key, $0.topic) }
    }

    /// Returns every partition that a batch from these shards may write to, given these ladders.
    package func partitions(shards: [Int32], ladders: [LadderSource], using optional: OptionalOutputs)
        -> [TopicPartition]
    {
        var others = [deadLetters, journal] + (optional.contains(.identity) ? [relay] : [])
        if optional.contains(.profiles) { others.append(profiles) }
        let topics = Set(eventTopics(ladders: ladders, using: optional) + others).sorted()
        return topics.flatMap { topic in shards.map { TopicPartition(topic: topic, partition: $0) } }
            + [TopicPartition(topic: versions, partition: 0)]
    }
}

/// The outputs that only some configurations need. Such an output still receives events for a short time after the
/// rules that needed it have been removed.
package struct OptionalOutputs: OptionSet, Sendable {
    package let rawValue: UInt16

    package static let tags = OptionalOutputs(rawValue: 1)
    package static let actions = OptionalOutputs(rawValue: 2)
    package static let trials = OptionalOutputs(rawValue: 4)
    package static let identity = OptionalOutputs(rawValue: 8)
    package static let erasure = OptionalOutputs(rawValue: 16)
    package static let profiles = OptionalOutputs(rawValue: 32)
    /// Unlike the others, these three are no part of the rules.
    package static let snapshots = OptionalOutputs(rawValue: 64)
    package static let health = OptionalOutputs(rawValue: 128)
    package static let deliveries = OptionalOutputs(rawValue: 256)
    package static let all = OptionalOutputs(rawValue: .max)

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package init(hasTags: Bool, hasPlaybooks: Bool, readsFeedback: Bool) {
        self = hasPlaybooks ? [.actions, .trials] : readsFeedback ? [.trials] : []
        if hasTags { insert(.tags) }
    }
}

extension Version {
    package var optionalOutputs: OptionalOutputs {
        OptionalOutputs(hasTags: !tags.isEmpty, hasPlaybooks: !playbooks.isEmpty, readsFeedback: contact.readsFeedback)
            .union(mergesCustomers ? .identity : []).union(erasesCustomers ? .erasure : [])
            .union(writesProfiles ? .profiles : [])
    }
}
