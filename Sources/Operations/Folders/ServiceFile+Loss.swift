// Notices that a file of the cockpit or the sender is lost. That is evident only before the service creates an empty one.
import Backup
import Settings
import Telemetry
import Threads

extension ServiceFile.Service {
    /// Warns of the missing files that the newest backup holds. Any other missing file may never have existed.
    package func warnOfLostFiles(_ settings: Settings, repair: String) {
        let missing = ServiceFile.all(settings).filter { owns($0.name) && !$0.exists }
        if missing.isEmpty || settings.backup.folder == nil { return }
        // Most shops lack some file, such as the tokens, so the start does not wait for the backups' folder.
        let paths = Dictionary(missing.map { ($0.name, $0.path) }) { $1 }
        SystemThread.detached("lost-files") {
            if let backup = BackupFolder(settings).newest { Self.warn(of: paths, heldBy: backup, repair: repair) }
        }
    }

    /// `paths` are those of the missing files, by their names in a backup.
    private static func warn(of paths: [String: String], heldBy backup: String, repair: String) {
        guard let reader = try? BackupReader(path: backup) else { return }
        var lost: [String] = []
        while let section = try? reader.next() {
            if case .file(let name) = section, let path = paths[name] { lost.append(path) }
        }
        if lost.isEmpty { return }
        let cost =
            "This loses what was entered in these files since \(reader.manifest.timeText). Run the repair "
            + "before the next backup, which will lack their contents."
        let logger = Logger()
        logger.warning(
            .filesLost, "files that the newest backup holds are missing: starting without them",
            [("files", lost.joined(separator: ", ")), ("cost", cost), ("repair", repair)])
    }
}
