// Finds the repair of a loss for a daemon that is about to exit, and leaves it in the note for `rfmd status`.
import Codec
import Config
import Folders
import Model
import Settings
import Threads
import Worker

package struct RepairSearch: Sendable {
    /// With `rehearses`, this may read the whole state. Without, it is quick, and names a restore unchecked.
    package typealias Finder = @Sendable (Loss, _ rehearses: Bool) -> Repair

    let configuration: Configuration
    let find: Finder

    /// Searches on another thread. `wait` is called meanwhile, and returns false to give up.
    func repair(of loss: Loss, reasons: [String], wait: () -> Bool) -> Repair {
        let (note, situation) = (RefusalNote(configuration.settings), situation(loss))
        // systemd starts a failed daemon again at once, and would otherwise repeat a long search for ever.
        if let known = note.repair(for: situation) {
            note.write(reasons, known, for: situation)
            return known
        }
        let unchecked = find(loss, false)
        note.write(reasons, unchecked)
        let result = Mailbox<Repair>()
        SystemThread.detached("repair") { [find] in result.put(find(loss, true)) }
        while wait() {
            guard let repair = result.take() else { continue }
            note.write(reasons, repair, for: situation)
            return repair
        }
        return unchecked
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
