// Checks whether the `identity` and `erasure` settings can be added or removed, given the existing state. `identity`
// merges customer ids, and `erasure` deletes a person's data. Either setting routes every input through the intake, the
// stage that maps and repartitions records. The check runs before the process creates any topics or starts the intake,
// so nothing has changed if it refuses to start.
import Codec
import Intake
import Model
import Threads

package struct IdentityCheck: Sendable {
    private let group: String
    private let topics: OutputTopics
    private let merges: Bool
    private let erases: Bool
    private let directInputs: [String]

    package init(group: String, topics: OutputTopics, configured: Version, directInputs: [String]) {
        (self.group, self.topics, self.directInputs) = (group, topics, directInputs)
        (merges, erases) = (configured.mergesCustomers, configured.erasesCustomers)
    }

    /// Returns true if `run` has anything to check. `existing` holds the partition count of each topic.
    package func isNeeded(existing: [String: Int32]) -> Bool {
        lacksErasure(existing) || addsIdentity(existing) || mayLeaveIntake(existing)
    }

    private func lacksErasure(_ existing: [String: Int32]) -> Bool { !erases && existing[topics.erased] != nil }

    /// Returns true if `identity` is being added to an existing state: there is a journal of committed batches, but no
    /// relay topic. Merges need the relay topic to move a customer's state between partitions, and it is created only
    /// after this check has passed.
    private func addsIdentity(_ existing: [String: Int32]) -> Bool {
        merges && existing[topics.journal] != nil && existing[topics.relay] == nil
    }

    /// Returns true if an input that is now read directly may have gone through the intake before. If the requests
    /// topic exists, `identity` or `erasure` was once configured, so every input went through the intake at that time.
    private func mayLeaveIntake(_ existing: [String: Int32]) -> Bool {
        !directInputs.isEmpty && [topics.requests, topics.intake, topics.journal].allSatisfy { existing[$0] != nil }
    }

    /// Throws if the process must not start. The ranges that `reader` reports must end at the last stable offset.
    package func run(existing: [String: Int32], _ reader: any LogReader) throws(WorkerFailure) {
        if lacksErasure(existing) { try checkNobodyIsErased(reader) }
        guard addsIdentity(existing) || mayLeaveIntake(existing) else { return }
        var hasReadEvents = false
        for shard in 0..<(existing[topics.journal] ?? 0) {
            let journal = try JournalHistory.read(
                TopicPartition(topic: topics.journal, partition: shard), of: group, reader, progress: {})
            guard let last = journal.last?.record else { continue }
            if merges && !last.genesis.hasFixedHashKey {
                throw .misconfigured(VersionCompatibility.identityNeedsRecount)
            }
            if last.offsets[topics.events] != nil { hasReadEvents = true }
        }
        if hasReadEvents && mayLeaveIntake(existing) { try checkDirectInputs(reader) }
    }

    private func checkNobodyIsErased(_ reader: any LogReader) throws(WorkerFailure) {
        var erased = ErasedTopic(topics.erased)
        do throws(TransportFailure) { try erased.refresh(reader) } catch { throw .transport(error) }
        if erased.list.isEmpty { return }
        throw .misconfigured(
            "the topic '\(topics.erased)' lists erased customers, whose data could reappear: add 'erasure' to the configuration. "
                + "If the topic belongs to another group, set outputs.topics.erased to a different name")
    }

    private func checkDirectInputs(_ reader: any LogReader) throws(WorkerFailure) {
        let clock = TrustedClock()
        let state = try IntakeState.read(
            TopicPartition(topic: topics.intake, partition: 0), reader, now: clock.now(), erased: ErasedList(),
            progress: {},
            pause: {
                reader.serveCallbacks()
                clock.sleep(100)
            })
        guard state.group == group, let input = directInputs.first(where: { state.positions[$0] != nil }) else {
            return
        }
        throw .misconfigured(
            "the input '\(input)' went through the intake before, so reading it directly would count its records twice: "
                + "set intake: true on it, or add 'identity' or 'erasure' again")
    }
}
