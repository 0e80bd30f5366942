// Connects the steps of a recount to the real brokers and the snapshot folder.
import Backup
import Config
import Folders
import Glibc
import SnapshotStore
import TextIO
import Topics
import Worker

struct LiveRecountPorts: RecountPorts {
    let deletion: StateDeletion
    let versions: VersionsTopic?
    let losses: RecountLosses
    /// The reduced backup, if this run has written it.
    let kept: TemporaryPath?
    /// The file that shows that a recount without a restore has begun.
    let scratchMark: String
    let spell: Recount.CommandSpelling

    private var configuration: Configuration { deletion.configuration }

    func deleteConsumerGroups() throws {
        try deletion.deleteConsumerGroups()
        deletion.reporter.result("deleted: the record of how far '\(deletion.client.group)' has read its inputs\n")
    }

    func noteBeginning(hasRestore: Bool) throws {
        try BackupFolder(configuration.settings).noteRecount()
        if hasRestore { kept?.keep() } else { close(open(scratchMark, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)) }
    }

    func setRestoreMarker(_ isSet: Bool) throws {
        try versions?.write([RestoreMarker.record(group: deletion.client.group, isSet: isSet)])
    }

    func carryOver() throws {
        if !losses.aliases.isEmpty || configuration.mayKeepContacts {
            try versions?.prepareRecount(configuration, aliases: losses.aliases)
        }
        try versions?.outdateFits()
        deletion.reporter.result(losses.commands(spell))
        if losses.keptMerges.isEmpty { return }
        try losses.requestMergesAgain(deletion.client, in: configuration.outputs.requests, deletion.reporter)
    }

    func deleteTopics(_ names: [String]) throws { try deletion.deleteTopics(names) }
    func setSnapshotsAside() throws { try deletion.setSnapshotsAside() }
    func supersedeDeadLetters() throws { try deletion.supersedeDeadLetters() }

    func noteEnd() {
        deletion.deleteKeptFiles()
        // Either the former input's orders are gone, or the new state says that it outlives its inputs.
        ReplacedInputNote(configuration.settings).remove()
    }
}
