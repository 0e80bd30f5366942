// Makes the next backup in `backup.folder`, deletes the old ones, and leaves a failure for the shop's health.
import Backup
import Config
import Folders
import Model
import Settings
import Threads
import Worker

extension BackupSaving {
    /// Returns the backup and why old ones could not be deleted, or nil if there is no folder. `load` reads the whole
    /// configuration, which may fail for a secret that `settings` does not need.
    package func saveAndRotate(
        _ settings: Settings, label: String? = nil, load: () throws -> Configuration, warn: (String) -> Void
    ) throws -> (saved: Saved, problems: [String])? {
        let (folder, now) = (BackupFolder(settings), TrustedClock().now())
        let heldAt = KnownTime(settings).holding(now)
        // The daemon deletes these too, but it may not have run since the snapshots were set aside.
        SnapshotFolders(settings).deleteExpired(now: heldAt ?? now).forEach(warn)
        if folder.path == nil { return nil }
        if let heldAt {
            let leap = KnownTime.describeLeap(from: heldAt, to: now)
            warn("no backup is deleted by age, because \(leap): \(KnownTime.remedy)")
        }
        // Expired backups hold erased people, so they must go even if no new one can be made.
        folder.rotate(now: now).forEach(warn)
        folder.scheduleWarning.map(warn)
        do {
            let configuration = try load()
            let saved = try save(configuration, isLenient: hasLostJournal(configuration), label: label)
            if saved.manifest.omissions.isEmpty {
                folder.failure.remove()
            } else {
                folder.failure.write("it is incomplete: \(saved.manifest.omissions.joined(separator: "; "))")
            }
            return (saved, folder.rotate(now: now))
        } catch {
            // Everybody may read the health, and the errors of a configuration quote its lines.
            folder.failure.write(error is SettingsProblems ? "'rfmd validate' shows why" : failureText(error))
            throw error
        }
    }
}
