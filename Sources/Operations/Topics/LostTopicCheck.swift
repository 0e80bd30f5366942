// Notices an unfinished restore, and lost topics that a start would quietly create anew. It runs before anything is
// written, so that a wrong `kafka.bootstrap` leaves no trace, and a repair finds everything as the accident left it.
import Backup
import Codec
import Config
import Folders
import Intake
import SnapshotStore
import Threads
import Worker

package struct LostTopicCheck: Sendable {
    let configuration: Configuration
    /// `--rebuild` accepts that the intake reads all sources again. It cannot make up for the other losses.
    package var allowsRebuild = false

    /// `existing` holds the partition count of each topic.
    func problem(_ existing: [String: Int32]) throws(TransportFailure) -> TopicPreparation.Problem? {
        let (outputs, client) = (configuration.outputs, configuration.brokers(instance: configuration.instance))
        let loss = try loss(existing, client)
        // During a restore, topics are missing for a moment.
        if existing[outputs.versions] != nil && (loss != nil || existing[outputs.journal] == nil) {
            let reader = try client.reader("marker", endsAtLastStableOffset: true)
            defer { reader.close() }
            if let problem = try RestoreMarker.problem(group: client.group, in: outputs.versions, reader) {
                return .upgradeRefused(DaemonRefusal(problem))
            }
        }
        // No repair works without the inputs, so the operator is first told to create them.
        let inputs = configuration.directInputs + configuration.inputSources.map(\.topic)
        guard let loss, inputs.allSatisfy({ existing[$0] != nil }) else { return nil }
        return .refused(loss, .topic)
    }

    /// Describes what is lost, if anything is.
    private func loss(_ existing: [String: Int32], _ client: any Brokers) throws(TransportFailure) -> String? {
        let outputs = configuration.outputs
        let reader = try client.reader("loss-check")
        defer { reader.close() }
        func isEmpty(_ topic: String) throws(TransportFailure) -> Bool {
            for partition in existing.partitions(of: topic) {
                // A topic that was created a moment ago may be unknown to its leader.
                do throws(TransportFailure) { if try reader.range(of: partition).end > 0 { return false } } catch {
                    if case .missing(let text) = error { throw .retriable(text) }
                    throw error
                }
            }
            return true
        }
        func hasJournal() throws(TransportFailure) -> Bool {
            if try isEmpty(outputs.journal) { return false }
            return try client.hasJournal(outputs)
        }
        if SnapshotFolders(configuration.settings).current != nil, try isEmpty(outputs.versions),
            try !hasJournal()
        {
            let cause =
                "so the \(client.terms.store) is lost, unless \(client.terms.addressKey) or outputs.topics is wrong"
            return "there is no journal, but snapshots: \(client.address) has no record in '\(outputs.journal)' or "
                + "'\(outputs.versions)', \(cause)"
        }
        let backups = BackupFolder(configuration.settings)
        if backups.mayHoldOnlyState, try !hasJournal(), try hasBackup(in: backups) {
            return "there is no journal and no snapshot, but a backup"
                + ", so the data in \(client.address) is lost, unless \(client.terms.addressKey) is wrong"
        }
        let checksIntake = !configuration.sources.isEmpty && !allowsRebuild
        if checksIntake, try isEmpty(outputs.intake), try !isEmpty(outputs.events), try hasJournal() {
            return "the topic '\(outputs.intake)' has lost its records, so the intake would forget all merges, and "
                + "read its sources a second time"
        }
        return nil
    }

    /// Throws if the folder does not respond, because a shop that has lost its data must not start empty.
    private func hasBackup(in folder: BackupFolder) throws(TransportFailure) -> Bool {
        let found = SystemThread.withTimeout("loss-check") { folder.hasBackupSinceRecount }
        if let found { return found }
        throw .fatal("there is no journal and no snapshot. To tell a new shop from a lost one, \(BackupFolder.silence)")
    }
}

extension Brokers {
    /// Whether the topic has a copy of a snapshot that a daemon has written.
    package func hasCopies(in topic: SnapshotTopic?) throws(TransportFailure) -> Bool {
        guard let topic else { return false }
        let reader = try reader()
        defer { reader.close() }
        for partition in try topics().partitions(of: topic.name) {
            let copies = try topic.list(shard: partition.partition, reader, progress: {})
            if copies.contains(where: { $0.identity.record?.isDaemonsWork == true }) { return true }
        }
        return false
    }

    /// False if the journal is missing, was never written, or has lost all of its records.
    package func hasJournal(_ outputs: OutputTopics) throws(TransportFailure) -> Bool {
        let reader = try reader()
        defer { reader.close() }
        for partition in try topics().partitions(of: outputs.journal) {
            let range = try reader.range(of: partition)
            if range.first < range.end { return true }
        }
        return false
    }
}
