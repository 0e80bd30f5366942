// Chooses the one command that repairs a loss, from what has survived it (docs/operate/recover.md). It never chooses a
// command that discards state while another could keep it.
import Folders
import Model
import TextIO
import Worker

package struct RepairChoice: Sendable {
    /// What `rfmd restore` without a file would do.
    package enum Rehearsal: Sendable {
        case nothingToRestore
        /// `losses` are certain, and need `--accept-loss`. With `hasDoubts`, more may be missing.
        case planned(time: Int64, losses: [String], hasDoubts: Bool)
        /// There is something to restore, but the plan could not be made, for example for lack of an ACL.
        case failed(String)
    }

    var commands: OperatorCommands
    /// Nil on the embedded log.
    var bootstrap: String?
    var group: String
    /// How long a stopped instance stays in the group.
    var sessionSeconds: Int64
    package var hasBackupFolder = false
    /// Whether `backup.folder` holds a backup.
    package var hasBackup = false
    package var hasSnapshots = false
    package var hasErasure = false
    /// A recount refuses any other `emit_from`.
    package var emitsFromFirstStart = true

    package init(
        commands: OperatorCommands, bootstrap: String? = nil, group: String, sessionSeconds: Int64,
        hasBackupFolder: Bool = false, hasBackup: Bool = false, hasSnapshots: Bool = false, hasErasure: Bool = false,
        emitsFromFirstStart: Bool = true
    ) {
        self.commands = commands
        self.bootstrap = bootstrap
        self.group = group
        self.sessionSeconds = sessionSeconds
        self.hasBackupFolder = hasBackupFolder
        self.hasBackup = hasBackup
        self.hasSnapshots = hasSnapshots
        self.hasErasure = hasErasure
        self.emitsFromFirstStart = emitsFromFirstStart
    }

    /// `rehearse` reads the whole state, so it is called only if a restore may be the answer.
    package func repair(of loss: Loss, rehearse: () -> Rehearsal) -> Repair {
        let repair = choose(for: loss, rehearse)
        return Repair(command: repair.command, cost: commands.precondition + repair.cost)
    }

    private func choose(for loss: Loss, _ rehearse: () -> Rehearsal) -> Repair {
        switch loss {
        case .committedOffsets:
            // No tool edits the offsets in the embedded log, but a restore sets them anew.
            return bootstrap.map(forgetOffsets) ?? restore(rehearse()) ?? recount
        case .partitioning: return move
        case .unreadRecords: return rebuild(losing: "only the records that were deleted before rfmd had read them")
        case .shard:
            // A rebuild uses the snapshots too, and unlike a restore it leaves the intake's topics as they are.
            if hasBackup, let restore = restore(rehearse()) { return restore }
            // Erasure trims the intake's output, from which a rebuild reads. The inputs reach further back.
            if hasErasure && !hasSnapshots { return recount }
            return rebuild(losing: "what neither a snapshot nor an input holds. \(Self.backupElsewhere)")
        case .source:
            return restore(rehearse()) ?? rebuild(losing: "the records of the former topic that rfmd had not read")
        case .topic: return restore(rehearse()) ?? recount
        }
    }

    private static let backupElsewhere =
        "rfmd found no intact backup in backup.folder: if you keep one elsewhere, run 'rfmd restore FILE' instead"

    /// Without committed offsets, every shard continues from its journal. A reset would take one command a partition.
    private func forgetOffsets(at bootstrap: String) -> Repair {
        let deletion = ["kafka-consumer-groups.sh", "--bootstrap-server", bootstrap, "--delete", "--group", group]
        return Repair(
            command: commands.whileStopped(["sleep \(sessionSeconds)", ShellText.line(deletion)]),
            cost: "This loses nothing, because the journal has the offsets too. The sleep lets the group become empty.")
    }

    private var move: Repair {
        let file = hasBackupFolder ? [] : ["move.rfmbackup"]
        let steps = [commands.rfmd(["backup"] + file), commands.rfmd(["restore"] + file)]
        // Nothing else would ever delete a backup outside backup.folder, and it holds personal data.
        return Repair(
            command: commands.whileStopped(steps + file.map { "rm \($0)" }),
            cost: "This loses nothing: it moves the customers to their new partitions. If the restore refuses because "
                + "of unread records from before the change, set intake: true on that input, and run the restore again."
        )
    }

    private func rebuild(losing loss: String) -> Repair {
        Repair(command: commands.rebuild, cost: "This loses \(loss).")
    }

    private func restore(_ rehearsal: Rehearsal) -> Repair? {
        var words = ["restore"]
        let outcome: String
        switch rehearsal {
        case .nothingToRestore: return nil
        case .failed(let reason):
            outcome = "restores the newest state, but rfmd could not check what it lacks: \(reason)"
        case .planned(let time, let losses, let hasDoubts):
            let start = "restores the state of \(CivilTime.text(time))"
            if !losses.isEmpty {
                words.append("--accept-loss")
                outcome = "\(start), and accepts this loss: \(losses.joined(separator: "; "))"
            } else if hasDoubts {
                outcome = "\(start), and loses whatever only the lost topics held"
            } else {
                outcome = "\(start), and loses no record, because the inputs reach back that far"
            }
        }
        return Repair(
            command: commands.whileStopped([commands.rfmd(words)]),
            cost: "This \(outcome). It shows its whole plan, and asks before it changes anything.")
    }

    private var recount: Repair {
        let preparation = emitsFromFirstStart ? "" : "First set emit_from: first-start in the configuration. "
        let erasures = hasErasure ? ", and you may have to repeat erasures" : ""
        return Repair(
            command: commands.whileStopped([commands.rfmd(["recount", "--accept-loss"])]),
            cost: "\(preparation)This loses whatever the inputs no longer hold, such as imported orders\(erasures). "
                + "\(Self.backupElsewhere).")
    }
}
