// Chooses the topics that the cockpit's history reads.
import Rules
import Worker

extension Configuration {
    /// The topics of the events that the history records: the warnings, and the changes on each ladder
    /// (customer segmentation). Pending downgrades and tags are left out, because they do not change a segment.
    package var historyTopics: [String] {
        possibleLadders.map { outputs.topic(ofLadder: $0.name) } + [outputs.warnings]
    }
}
