// Chooses what `rfmd restore` restores: a backup, called the *base*, and perhaps newer snapshots from this machine.
//
// The base is enough if the inputs still hold all that followed it, because rfmd then reads those records again.
// Snapshots *continue* a backup if no restore, recount or rebuild lies between the two.
//
// | arguments              | the base                             | the snapshots that are added                       |
// |------------------------|--------------------------------------|----------------------------------------------------|
// | none                   | the newest intact backup             | if inputs are lost, the newest                     |
// | `FILE`                 | that file                            | if inputs are lost, the newest that continue it    |
// | `--exact`              | the newest intact backup             | none                                               |
// | `FILE --exact`         | that file                            | none                                               |
// | `--snapshots DIR`      | the newest backup that they continue | those in DIR                                       |
// | `FILE --snapshots DIR` | that file                            | those in DIR                                       |
//
// Three rules apply to every row:
// - If there are snapshots to add but no backup, the base is what rfmd's topics still hold, called the *remains*. If
//   they hold nothing, the snapshots are restored alone.
// - If snapshots are added or rfmd's topics are lost, the erasures, edits and fits come from the copy of those topics
//   that the daemon keeps beside its snapshots.
// - Nothing is added to the backup of another group.
//
// Without a FILE, the base is one of this shop's own backups. The restore warns if the folder has those of another shop,
// which may be a lost predecessor. It refuses if this shop is still empty.
//
// For example, the last backup is from 03:00 and the snapshots are from 14:00. If only the journal is lost,
// `rfmd restore` takes the backup, and rfmd reads the orders since 03:00 again. If the whole log is lost, it takes the
// customers from the snapshots. With `--exact` it then returns to 03:00, but a person who was erased at noon stays erased.
import Backup
import Config
import Folders
import Glibc
import Intake
import Model
import Processes
import Settings
import SnapshotStore
import TextIO
import Threads
import Worker

package final class RestoreSource {
    package typealias Opener = ComposedBackup.Opener
    package typealias Planner = (@escaping Opener) throws -> Restore

    package enum Snapshots: Equatable {
        /// Whichever are newest, if inputs are lost.
        case newest
        case ignored
        case inFolder(String)
    }

    private let configuration: Configuration
    private let options: RestoreOptions
    private let saving: BackupSaving
    private let choice: Snapshots
    private let folders: SnapshotFolders
    private let scratch: ScratchFolder
    /// The caller discards the unused ones at its end.
    package let fetchedCopies: FetchedCopies
    /// What the plan says about the choice.
    private var choices: [String] = []
    /// The arguments that would name the chosen backup or snapshots.
    private var chosenArguments = ""
    /// Whether the copy beside the snapshots has supplied the edits, fits and erasures since the backup.
    package private(set) var hasNewerTopics = false
    package private(set) var usesSnapshots = false

    /// A backup of what Kafka still had when a restore without any backup began.
    private static let remains = "remains\(BackupFormat.suffix)"

    package init(
        _ configuration: Configuration, _ reporter: Reporter, _ options: RestoreOptions, snapshots: Snapshots = .newest
    ) throws {
        (self.configuration, self.options, choice) = (configuration, options, snapshots)
        folders = SnapshotFolders(configuration.settings)
        saving = BackupSaving(reporter)
        scratch = try ScratchFolder()
        fetchedCopies = try folders.fetchCopies(configuration, reporter)
    }

    /// The sentences that this adds to the plan.
    package var steps: [String] {
        guard let aside = folders.describeCurrent(now: TrustedClock().now()) else { return choices }
        let age = folders.current.map { " Their state is from \(CivilTime.text($0.newest.time))." } ?? ""
        return choices + ["Set aside \(aside).\(age)", "  \(StateDeletion.use(of: folders.nextFolder))"]
    }

    package var nothingFound: TextFailure {
        let places = choice == .ignored ? "" : ", and \(folders.path) has no snapshot"
        let reason = "there is nothing to restore: backup.folder has no intact backup\(places). Name a FILE."
        return TextFailure(text: (choices + [reason]).joined(separator: "\n"))
    }

    /// Returns the restore of `file`, or of the newest state if that is nil. Returns nil if there is no state.
    ///
    /// Only the plan of the base alone shows whether inputs are lost. If anything is added to the base, `plan` is called
    /// a second time, and that result counts.
    package func restore(_ file: Opener?, plan: Planner) throws -> Restore? {
        guard let chosen = try choose(file, plan) else { return nil }
        if file == nil { try checkForLostShop(replacedBy: chosen.plan.backup) }
        if let undone = BackupFolder(configuration.settings).recountUndone(by: chosen.plan.backup) {
            choices.append("UNDO \(undone).")
        }
        return chosen
    }

    private func checkForLostShop(replacedBy state: BackupManifest) throws {
        if case .inFolder = choice { return }
        let folder = BackupFolder(configuration.settings)
        guard let path = folder.backups(ofOtherShopsThan: state.shopID).first?.path,
            let lost = try? BackupReader(path: path).verify(), lost.customers > 0
        else { return }
        guard state.customers == 0 else {
            return choices.append(
                "NOT use \(path), which holds \(lost.customers.counted("customer")) of another shop, or from before "
                    + "this one was set up anew. To get them back, restore that file instead.")
        }
        throw TextFailure(
            text: """
                the newest state is of a shop that started empty, and another shop's backup holds more. \
                Add one of these to the command:
                  \(ShellText.word(path)) (\(lost.customers.counted("customer")))
                  \(chosenArguments) (\(state.customers.counted("customer")))
                """)
    }

    private func choose(_ file: Opener?, _ plan: Planner) throws -> Restore? {
        let candidates = try candidateSnapshots()
        guard let base = try file ?? findBase(for: candidates.first) else {
            return try candidates.first.flatMap { try compose(nil, $0) }.map(plan)
        }
        let plain = try plan(base)
        let added = snapshotsToAdd(to: plain.plan, isNamedFile: file != nil, among: candidates)
        let restore = try add(added, to: base, plain, plan)
        // It is no error if the snapshots add nothing to a backup that they continue, which may be just as new.
        if case .inFolder(let folder) = choice, !usesSnapshots, added?.snapshots.continues(plain.plan.backup) != true {
            throw TextFailure(text: "no snapshot in \(folder) is usable and newer than the backup")
        }
        return restore
    }

    /// Returns the sets of snapshots that the arguments allow, newest first.
    private func candidateSnapshots() throws -> [SnapshotFolders.Found] {
        switch choice {
        case .newest: return folders.all
        case .ignored: return []
        case .inFolder(let folder):
            // A repeated restore must find the snapshot folder's files where the first one has moved them.
            if resolvedPath(folder) == resolvedPath(folders.path), let moved = folders.newest { return [moved] }
            return [try folders.require(in: folder)]
        }
    }

    /// Decides the table's second column if no file is named. `found` is the newest of the candidates.
    private func findBase(for found: SnapshotFolders.Found?) throws -> Opener? {
        guard let found else { return newestBackup() }
        let backup = choice == .newest ? newestBackup() : newestBackup(where: found.snapshots.continues)
        return try backup ?? remains(of: found)
    }

    /// Decides the table's third column. `plan` is that of the base alone.
    private func snapshotsToAdd(to plan: RestorePlan, isNamedFile: Bool, among candidates: [SnapshotFolders.Found])
        -> SnapshotFolders.Found?
    {
        if case .inFolder = choice { return candidates.first }
        guard lacksInputs(plan), let newest = candidates.first else { return nil }
        guard isNamedFile else { return newest }
        // A named file may be of another shop than this machine's snapshots.
        let continuing = candidates.first { $0.snapshots.continues(plan.backup) }
        if newest.folders != continuing?.folders && newest.newest.time > plan.backup.time {
            let folder = ShellText.word(newest.folders[0])
            choices.append("NOT use newer snapshots, which are of another state. '--snapshots \(folder)' uses them.")
        }
        return continuing
    }

    /// Returns true if the inputs cannot supply all that followed the backup. What `--from` skips on purpose counts
    /// only if rfmd's own topics are lost too.
    private func lacksInputs(_ plan: RestorePlan) -> Bool {
        plan.mayLackInputs && (options.from == nil || !plan.unreadable.isEmpty)
    }

    /// Adds the snapshots and the copy of the topics to the base. Returns `plain`, the restore of the base alone, if
    /// they have nothing that it lacks.
    private func add(_ found: SnapshotFolders.Found?, to base: @escaping Opener, _ plain: Restore, _ plan: Planner)
        throws -> Restore
    {
        let isOfThisGroup = plain.plan.backup.group == configuration.settings.kafka.group
        guard isOfThisGroup, found != nil || !plain.plan.unreadable.isEmpty else { return plain }
        return try compose(base, found).map(plan) ?? plain
    }

    /// Returns the newest backup in `backup.folder` that is intact and fits.
    private func newestBackup(where fits: (BackupManifest) -> Bool = { _ in true }) -> Opener? {
        for path in BackupFolder(configuration.settings).completeBackups {
            do {
                let open = try BackupReader.opener(path)
                guard fits(try open().verify()) else { continue }
                choices.append("Use the backup \(path).")
                chosenArguments = ShellText.word(path)
                return open
            } catch { choices.append("Pass over a backup: \(failureText(error)).") }
        }
        return nil
    }

    /// Backs up what Kafka still has of the current state, such as the intake's part, to serve as the base when there
    /// is no backup. It reuses the file that an interrupted restore has kept.
    private func remains(of found: SnapshotFolders.Found) throws -> Opener? {
        choices.append("Use no backup, because backup.folder has none that fits.")
        chosenArguments = "--snapshots \(ShellText.word(found.folders[0]))"
        for folder in found.folders where access("\(folder)/\(Self.remains)", F_OK) == 0 {
            return try BackupReader.opener("\(folder)/\(Self.remains)")
        }
        guard found.folders.contains(folders.path) else { return nil }
        let path = "\(scratch.path)/\(Self.remains)"
        do { _ = try saving.writeFromKafka(path, configuration, isLenient: true) } catch is BackupSaving.NoState {
            return nil
        }
        return try BackupReader.opener(path)
    }

    /// Call this before the first change, so that a repeated restore finds what this one has deleted from Kafka.
    package func keepRemains() throws {
        let path = "\(scratch.path)/\(Self.remains)"
        if access(path, F_OK) == 0 { try folders.setAside(copyOf: path, as: Self.remains, in: folders.nextFolder) }
    }

    /// Returns nil if the disk has nothing that the base lacks.
    private func compose(_ base: Opener?, _ found: SnapshotFolders.Found?) throws -> Opener? {
        let composed = try folders.compose(configuration, base: base, with: found)
        choices += composed.problems.map { "Pass over a snapshot: \($0)." }
        (hasNewerTopics, usesSnapshots) = (composed.hasNewerTopics, composed.fromSnapshots != nil)
        if let found, let (shards, times) = composed.fromSnapshots {
            chosenArguments = "--snapshots \(ShellText.word(found.folders[0]))"
            let period = Set([times.lowerBound, times.upperBound]).sorted().map(CivilTime.text).joined(
                separator: " to ")
            let isWhole = !configuration.settings.terms.describesCluster && shards == 1
            let customers = isWhole ? "customers" : "customers of \(shards.counted("partition"))"
            choices.append(
                "Take the \(customers) from the snapshots in \(found.folders[0]), "
                    + "with their orders, merges and opt-outs as of \(period).")
            if base != nil { choices += explanations }
            if composed.mayLackMerged {
                choices.append("  After a crash, they may lack a customer who was merged in that period.")
            }
        }
        guard composed.hasNews else { return nil }
        if hasNewerTopics { choices.append("Take the erasures, edits and fits from the copy beside the snapshots.") }
        let path = "\(scratch.path)/composed"
        try composed.write(toFile: path)
        return try BackupReader.opener(path)
    }

    private var explanations: [String] {
        let rest =
            "  They are newer than the backup, which supplies everything else. --exact restores the backup without them."
        if configuration.sources.isEmpty { return [rest] }
        return [
            rest,
            "  They lack the owners of orders, so send the orders since the backup again before their refunds arrive.",
            "  Orders that are read again count once, but clicks may count twice.",
        ]
    }
}

extension SnapshotFolders {
    func require(in folder: String) throws(TextFailure) -> Found {
        if let found = find(in: [folder]) { return found }
        throw TextFailure(text: "'\(folder)' has no readable snapshot of this group: check the path and kafka.group")
    }

    /// Fails if there is neither a base nor a snapshot that can be loaded.
    func compose(_ configuration: Configuration, base: ComposedBackup.Opener?, with found: Found?) throws
        -> ComposedBackup
    {
        let copies = topicCopies(in: Set([path] + aside + (found?.folders ?? [])).sorted())
        let composed = try ComposedBackup(
            RestoreOptions(configuration), base: base, snapshots: found?.snapshots, copies: copies)
        composed.shopID = BackupFolder(configuration.settings).shopID.text ?? ""
        composed.marksAccounts = configuration.identity?.linksAccounts == false
        if base != nil || composed.fromSnapshots != nil { return composed }
        throw TextFailure(text: "no snapshot can be loaded: \(composed.problems.joined(separator: "; "))")
    }
}

extension ComposedBackup {
    @discardableResult func write(toFile path: String, addFiles: (BackupWriter) throws -> Void = { _ in })
        throws(TextFailure) -> BackupManifest
    {
        try StreamFile.write(path) { (sink) throws(TextFailure) in
            do {
                let writer = try write(to: sink)
                writer.manifest.release = programVersion
                try addFiles(writer)
                try writer.finish()
                return writer.manifest
            } catch { throw TextFailure(text: failureText(error)) }
        }
    }
}
