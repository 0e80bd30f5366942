// A shard's record in `rfm.versions` that says how far its partition of the profiles topic is from mirroring its state
// (docs/development/formats/versions-topic.md).

package struct ProfileMarker: Equatable, Sendable {
    /// The steps in order: wait until the inputs have been read, write everybody, and delete the stale keys.
    enum Step: String { case wait, fill, purge, done }

    /// What the partition should hold: the customers of a genesis, or, with profiles off, nobody if erasure is on and
    /// otherwise anything.
    enum Goal: Equatable {
        case customers(genesis: String)
        case nobody, anything
    }

    var step = Step.done
    /// Empty if the shard has never written profiles.
    var topic = ""
    var goal = Goal.anything
    var hasCustomers = true

    /// Returns true if the partition has every customer. If the shard has customers and the partition has no records,
    /// the topic was recreated after the marker was written.
    package func isFilled(_ topic: String, hasRecords: Bool) -> Bool {
        guard case .customers = goal else { return false }
        return step == .done && topic == self.topic && (hasRecords || !hasCustomers)
    }

    var text: String {
        let goal = if case .customers(let genesis) = goal { genesis } else { goal == .nobody ? "nobody" : "anything" }
        return "\(step.rawValue) \(topic) \(goal)\(hasCustomers ? "" : " empty")"
    }
}

extension ProfileMarker {
    package init?(_ value: some Collection<UInt8>) {
        let words = String(decoding: value, as: UTF8.self).split(separator: " ").map(String.init)
        guard words.count >= 3 else { return nil }
        (step, topic, hasCustomers) = (Step(rawValue: words[0]) ?? .purge, words[1], words.last != "empty")
        goal = ["nobody": .nobody, "anything": .anything][words[2]] ?? .customers(genesis: words[2])
    }
}
