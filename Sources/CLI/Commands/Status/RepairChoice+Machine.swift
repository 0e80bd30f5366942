// Looks at this machine and at the brokers for what a `RepairChoice` needs to know.
import Backup
import Codec
import Config
import Daemon
import Folders
import Options
import Repairs
import Settings
import TextIO
import Topics
import Worker

extension RepairChoice {
    /// Returns the function that names the repair of a loss. It may read the whole state, and changes nothing.
    static func finder(_ configuration: Configuration, _ invocation: Invocation) -> RepairSearch.Finder {
        let commands = OperatorCommands(invocation, configuration.settings)
        return { loss, rehearses in
            RepairChoice(configuration, commands).repair(of: loss) {
                rehearses ? rehearse(configuration) : .failed("it has not finished reading that state")
            }
        }
    }

    private init(_ configuration: Configuration, _ commands: OperatorCommands) {
        let (kafka, folder) = (configuration.settings.kafka, BackupFolder(configuration.settings))
        self.init(
            commands: commands, bootstrap: configuration.settings.hasRemoteTopics ? kafka.bootstrap : nil,
            group: kafka.group,
            sessionSeconds: configuration.sessionTimeoutMilliseconds / 1_000 + 1)
        (hasBackupFolder, hasBackup) = (folder.path != nil, folder.newest != nil)
        hasSnapshots =
            SnapshotFolders(configuration.settings).current != nil
            || (try? configuration.brokers(instance: "repair").hasCopies(in: configuration.snapshotTopic)) == true
        hasErasure = configuration.erasure != nil
        emitsFromFirstStart = configuration.emitFrom == nil
    }

    /// Asking the restore itself ensures that the named command accepts what it finds.
    private static func rehearse(_ configuration: Configuration) -> Rehearsal {
        do {
            guard let plan = try LiveRestorePorts(configuration, .terminal).rehearse() else { return .nothingToRestore }
            // Shards that come from snapshots are newer than the backup.
            let time = plan.backup.shards.map(\.record.time).reduce(plan.backup.time, max)
            let undone = BackupFolder(configuration.settings).recountUndone(by: plan.backup)
            let losses = plan.losses + (undone.map { ["it undoes \($0)"] } ?? [])
            return .planned(time: time, losses: losses, hasDoubts: !(plan.doubts + plan.unreadable).isEmpty)
        } catch { return .failed(failureText(error)) }
    }
}
