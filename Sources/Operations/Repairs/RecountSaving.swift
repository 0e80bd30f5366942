// Reads the state before `rfmd recount` deletes it. It makes the backup that `backup.folder` promises, and writes the
// reduced backup that the recount restores.
import Backup
import Codec
import Config
import Folders
import Intake
import Model
import Offline
import Settings
import SnapshotStore
import TextIO
import Threads
import Topics
import Worker

struct RecountSaving {
    typealias Saved = BackupSaving.Saved

    let configuration: Configuration
    let inputs: RecountInputs
    let acceptsLoss: Bool
    let keepsImportedAddresses: Bool
    let reporter: Reporter

    /// Writes a backup into `backup.folder`, if that is set. Throws if it lacks any state, unless `mayFail`.
    func backUp(mayFail: Bool) throws(TextFailure) -> Saved? {
        guard configuration.settings.backup.folder != nil else {
            warn("nothing is saved first, because backup.folder is not set")
            return nil
        }
        func refusal(_ problem: String, _ remedy: String) -> TextFailure {
            TextFailure(text: "\(problem). The state is unchanged. \(remedy), or use --accept-loss to continue anyway")
        }
        let restore = "Run 'rfmd restore' first"
        let saved: Saved
        do { saved = try BackupSaving(reporter).save(configuration, isLenient: true) } catch {
            let (isUnreadable, reason) = (error is BackupSaving.NoState, failureText(error))
            guard mayFail || isUnreadable && !inputs.hasState else {
                throw refusal("the state cannot be saved: \(reason)", isUnreadable ? restore : "Fix that")
            }
            warn("nothing is saved first: \(reason)")
            return nil
        }
        reporter.result("saved: \(saved.path)\n")
        let missing = saved.manifest.stateOmissions
        guard mayFail || missing.isEmpty else {
            throw refusal("the backup is incomplete: \(missing.joined(separator: "; "))", restore)
        }
        saved.manifest.omissions.forEach(warn)
        return saved
    }

    /// Writes the reduced backup to `path`. It starts from `saved`, or else from a temporary backup that it makes.
    /// Returns the manifest of the whole state, or nil if no state can be read.
    func reduce(_ saved: Saved?, to path: String, keepsOrders: Bool) throws -> BackupManifest? {
        try ServiceFile.createFolder(configuration.settings.snapshots.folder.value)
        let scratch = TemporaryPath(path + ".all")
        defer { withExtendedLifetime(scratch) {} }
        let source: Saved
        do {
            source =
                try saved ?? (scratch.path, BackupSaving(reporter).write(scratch.path, configuration, isLenient: true))
        } catch {
            guard !keepsOrders, error is BackupSaving.NoState || acceptsLoss else { throw error }
            if inputs.hasState { warn("the state cannot be read: \(failureText(error))") }
            return nil
        }
        let (edited, ports) = (try configuration.withEdits(), try LiveRestorePorts(configuration, reporter))
        let live = try LiveTopics(configuration, reporter)
        defer { live.close() }
        let fit = try VersionsTopic(edited)?.read().fits.inForce(for: edited.compiled)?.fit
        let erased = try live.erased()
        var options = ports.options
        options.acceptsLoss = acceptsLoss
        var backup = RecountBackup(
            of: source.manifest, version: edited.version.with(fit), erased: erased, options, ports)
        backup.deletesImports = !keepsOrders && !configuration.sources.isEmpty
        if backup.deletesImports && keepsImportedAddresses { backup.bookEntries = try importedAddresses(source.path) }
        let orders = keepsOrders ? try KeptOrders(edited, source.manifest, live, erased) : nil
        if let orders {
            try orders.prepare(source.path, completeSince: inputs.completeSince, acceptsLoss: acceptsLoss)
            (backup.keepOrders, backup.keepIntakeRecord) = (orders.keep, orders.kept)
            backup.outlivesInputs = inputs.wereReplaced
        } else if !acceptsLoss && inputs.holdEverything {
            try KeptOrders(edited, source.manifest, live, erased)
                .requireNoneLost(in: source.path, oldestRecord: inputs.oldestRecord)
        }
        try StreamFile.write(path) { (sink) throws(TextFailure) in
            let writer = try BackupWriter(time: TrustedClock().now(), group: source.manifest.group, sink)
            do { try backup.write(from: { try BackupReader(path: source.path) }, to: writer) } catch {
                throw TextFailure(text: failureText(error))
            }
        }
        try orders?.finish(acceptsLoss: acceptsLoss)
        return source.manifest
    }

    private func importedAddresses(_ path: String) throws -> [AddressBook.Entry] {
        guard let identity = configuration.identity else { return [] }
        var aliases: [Digest: AliasTable.Alias] = [:]
        var book: [Digest: AddressBook.Entry] = [:]
        try BackupReader(path: path).forEachRecord(of: [.intake]) { record in
            switch record.intakeState {
            case .alias(let key, let alias)?: aliases[key] = alias
            case .addresses(let key, let entry)?: book[key] = entry
            default: break
            }
        }
        let links = aliases.values.filter { !identity.ignores($0.id) }
        return AddressBook.importedAddresses(in: links, Array(book.values)).filter { !identity.ignores($0.id) }
    }

    func warn(_ text: String) { reporter.notice("rfmd recount: warning: \(text)\n") }
}
