// The order in which a recount changes a shop, once it has passed its checks. A crash may come between any two steps, and
// the command is then run again. The simulator runs this too.
import Worker

/// The changes that a recount makes besides its restore. Each can be repeated.
package protocol RecountPorts {
    /// Fails while a daemon runs.
    func deleteConsumerGroups() throws
    /// Leaves the files from which an interrupted run resumes.
    func noteBeginning(hasRestore: Bool) throws
    func setRestoreMarker(_ isSet: Bool) throws
    /// Saves the merges and the contacts in topics that stay, and makes a new fit due.
    func carryOver() throws
    func deleteTopics(_ names: [String]) throws
    func setSnapshotsAside() throws
    func supersedeDeadLetters() throws
    func noteEnd()
}

package struct RecountSteps {
    private let topics: OutputTopics
    /// Without an intake, topics with the names of its own may belong to another application.
    package var hasIntake = true
    /// The same goes for the topics of the requests and the relay.
    package var ownsRequests = true
    /// Whether the requests hold the merges that are made again.
    package var keepsMerges = true
    package var deletesProfiles = false
    /// Whether the state is kept in Kafka. Otherwise a topic with the name of the copies may belong to somebody else.
    package var hasCopies = false
    /// Whether an interrupted command has left the `RestoreMarker` set.
    package var isMarked = false

    package init(_ topics: OutputTopics) { self.topics = topics }

    /// `restore` restores the reduced backup. Without it, the daemon begins with nothing.
    package func run(_ ports: some RecountPorts, restore: (() throws -> Void)?) throws {
        // Kafka refuses to delete a group that has members, which protects a daemon that has just started.
        try ports.deleteConsumerGroups()
        try ports.noteBeginning(hasRestore: restore != nil)
        if restore != nil { try ports.setRestoreMarker(true) }
        try ports.carryOver()
        if deletesProfiles { try ports.deleteTopics([topics.profiles]) }
        try ports.deleteTopics(stateTopics + (hasCopies ? [topics.snapshots] : []))
        // A restore replaces the snapshots itself, once it has set its marker.
        if restore == nil { try ports.setSnapshotsAside() }
        // This step comes last, because the daemon may resume from the old state if the recount is interrupted.
        try ports.supersedeDeadLetters()
        try restore?()
        // This record also voids the profile markers before it.
        if isMarked || deletesProfiles { try ports.setRestoreMarker(false) }
        ports.noteEnd()
    }

    /// The topic of erased ids is never deleted, because erased customers would reappear when the inputs are read again.
    private var stateTopics: [String] {
        guard hasIntake else { return [topics.journal] }
        let requests = keepsMerges ? [topics.relay] : [topics.requests, topics.relay]
        return [topics.journal, topics.events, topics.intake] + (ownsRequests ? requests : [])
    }
}
