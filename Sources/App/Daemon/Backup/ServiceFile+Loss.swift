// Notices that a file of the cockpit or the sender is lost. That is evident only before the service creates an empty one.
import Backup
import Settings
import Telemetry

extension ServiceFile.Service {
    /// Warns of the missing files that the newest backup holds. Any other missing file may never have existed.
    package func warnOfLostFiles(_ settings: Settings, repair: String) {
        let missing = ServiceFile.all(settings).filter { owns($0.name) && !$0.exists }
        guard !missing.isEmpty, let backup = BackupFolder(settings).newest, let reader = try? BackupReader(path: backup)
        else { return }
        var lost: [String] = []
        while let section = try? reader.next() {
            if case .file(let name) = section { lost += missing.filter { $0.name == name }.map(\.path) }
        }
        if lost.isEmpty { return }
        let cost =
            "This loses what was entered in these files since \(reader.manifest.timeText). Run it before the next "
            + "backup, which will lack their contents."
        let logger = Logger()
        logger.warning(
            .filesLost, "files that the newest backup holds are missing: starting without them",
            [("files", lost.joined(separator: ", ")), ("cost", cost), ("repair", repair)])
    }
}
