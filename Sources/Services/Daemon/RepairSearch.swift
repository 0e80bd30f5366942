// Finds the repair of a loss for a daemon that is about to exit, and leaves it in the note for `rfmd status`.
import Codec
import Config
import Folders
import Model
import Settings
import Threads
import Topics
import Worker

package struct RepairSearch: Sendable {
    /// With `rehearses`, this may read the whole state. Without, it is quick, and names a restore unchecked.
    package typealias Finder = @Sendable (Loss, _ rehearses: Bool) -> Repair

    let configuration: Configuration
    let find: Finder

    /// Searches on another thread. `wait` is called meanwhile, and returns false to give up. Returns nil if the backup
    /// folder does not respond, because a repair that ignores the backups could lose what they hold.
    func repair(of loss: Loss, reasons: [String], wait: () -> Bool) -> Repair? {
        let look = { @Sendable in (self.situation(loss), self.find(loss, false)) }
        let firstLook = configuration.settings.backup.folder == nil ? look() : SystemThread.withTimeout("repair", look)
        guard let (situation, unchecked) = firstLook else { return nil }
        let note = RefusalNote(configuration.settings)
        // systemd starts a failed daemon again at once, and would otherwise repeat a long search for ever.
        if let known = note.repair(for: situation) {
            note.write(reasons, known, for: situation)
            return known
        }
        note.write(reasons, unchecked)
        let checked = SystemThread.abandonable("repair", wait: wait) { [find] in find(loss, true) }
        if let checked { note.write(reasons, checked, for: situation) }
        return checked ?? unchecked
    }

    /// Returns what to do instead of a repair, while another instance may hold snapshots that the repair would discard.
    func adviceOnOtherInstances(for loss: Loss, wait: () -> Bool) -> String? {
        // These repairs discard nothing.
        if loss == .committedOffsets || loss == .partitioning || !configuration.settings.hasRemoteTopics { return nil }
        let unknown = "Whether another instance holds the snapshots is not known"
        let advice = SystemThread.abandonable("repair", wait: wait) { [configuration] () -> String? in
            do throws(TransportFailure) { return try OtherInstances(configuration)?.advice } catch {
                return "\(unknown) (\(error.text)), so start rfmd again"
            }
        }
        return advice ?? "\(unknown), so start rfmd again"
    }

    /// A digest of what the operator may change between two starts to get another answer.
    private func situation(_ loss: Loss) -> String {
        let settings = configuration.settings
        let hasSnapshots = SnapshotFolders(settings).current != nil
        let facts =
            ["\(loss)", "\(hasSnapshots)", "\(configuration.emitFrom == nil)"]
            + [settings.file, settings.address, configuration.outputs.journal, configuration.version.digest.short]
            + BackupFolder(settings).completeBackups
        return Digest(of: Array(facts.joined(separator: "\n").utf8)).short
    }
}
