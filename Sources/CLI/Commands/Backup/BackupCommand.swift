// `rfmd backup` saves the whole state to a file, to standard output, or into `backup.folder`.
import Backup
import Config
import Folders
import Glibc
import Options
import Repairs
import Settings
import SnapshotStore
import TextIO

enum BackupCommand {
    static func run(_ invocation: Invocation) throws {
        let (file, isScheduled) = (invocation.operands.first, invocation.flags.contains("scheduled"))
        if isScheduled && file != nil { throw invocation.usageError("--scheduled takes no FILE") }
        if file != nil, let flag = ["download", "copied"].first(where: invocation.flags.contains) {
            throw invocation.usageError("--\(flag) takes no FILE")
        }
        if invocation.flags.contains("copied") { return try noteCopy(invocation) }
        let snapshots = invocation.value("snapshots")
        if snapshots != nil && file == nil { throw invocation.usageError("--snapshots needs the FILE to write") }
        if invocation.flags.contains("verify") {
            guard let file else { throw invocation.usageError("--verify needs the FILE to read") }
            return try BackupVerification.run(file, .terminal)
        }
        if isScheduled && invocation.lacksConfiguration { return }
        let saved: BackupSaving.Saved
        let configuration: Configuration
        var problems: [String] = []
        if let file {
            if file == "-" && isatty(STDOUT_FILENO) == 1 {
                throw invocation.usageError("standard output is a terminal: redirect it, or name a file")
            }
            configuration = try invocation.configuration(usesTopics: snapshots == nil)
            saved = try BackupSaving(.terminal).save(configuration, to: file, fromSnapshotsIn: snapshots)
        } else {
            try invocation.requireConfigurationFile()
            configuration = try Configuration.load(invocation.configPath, usesTopics: false)
            let result = try BackupSaving(.terminal).saveAndRotate(
                configuration.settings, label: invocation.flags.contains("download") ? BackupFolder.downloadLabel : nil,
                load: { try invocation.configuration() },
                warn: { printError("rfmd backup: \($0)\n") })
            guard let result else {
                if isScheduled { return }
                throw invocation.usageError("name a FILE, or set backup.folder in the configuration")
            }
            (saved, problems) = result
        }
        for warning in configuration.settings.bodyWarnings { printError("rfmd backup: \(warning.text)\n") }
        let summary = BackupVerification.summary(saved.manifest, terms: configuration.settings.terms)
        if StreamFile.isStream(saved.path) {
            printError(summary)
        } else {
            printOut(summary + "Saved to \(saved.path)\n")
        }
        if !saved.manifest.omissions.isEmpty { problems.append("the backup is incomplete") }
        if !problems.isEmpty { throw invocation.failure(problems.joined(separator: "; ")) }
    }

    private static func noteCopy(_ invocation: Invocation) throws {
        let marker = BackupFolder(try invocation.configuration(usesTopics: false).settings).copyMarker
        if marker.write() { return }
        throw invocation.failure(
            "cannot write \(marker.path): run this as root or as rfmd's user, on a daemon's machine")
    }
}
