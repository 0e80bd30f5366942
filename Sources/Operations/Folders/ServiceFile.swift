// The files of the cockpit and the sender that belong in a backup, and how they are copied while those services run.
import Backup
import Cockpit
import Config
import Delivery
import Glibc
import Model
import SQLite
import Settings
import SnapshotStore
import Worker

package struct ServiceFile {
    /// The raw value is the folder in a backup.
    package enum Service: String, CaseIterable {
        case cockpit
        case sender = "deliver"

        package var title: String { self == .cockpit ? "the cockpit" : "the sender" }

        /// Returns whether a file in a backup belongs to this service.
        package func owns(_ name: String) -> Bool { name.hasPrefix("\(rawValue)/") }
    }

    enum Kind: Equatable {
        case history, ticks, alerts, campaigns, segments, uploads, users, tokens
        case queue(destination: String, deduplicates: Bool)

        /// What people enter into such a store, which no topic can bring back. A restore's plan names it.
        var entries: String? {
            switch self {
            case .history, .alerts, .uploads: nil
            case .ticks: "follow-up marks and their notes"
            case .campaigns: "campaigns that were made from a list or a file, with their members, costs and results"
            case .segments: "saved segments"
            case .users: "new users, and changes of passwords and roles"
            case .tokens: "new tokens"
            case .queue(let name, _): "what 'rfmd deliver' was told to retry, discard or sync for \(name)"
            }
        }
    }

    /// The name in a backup.
    let name: String
    let folder: String
    let path: String
    let kind: Kind

    /// The one list of the cockpit's stores. Backups, restores and their plans all derive from it.
    static let cockpitStores: KeyValuePairs<String, Kind> = [
        "history.db": .history, "ticks.db": .ticks, "alerts.db": .alerts, "campaigns.db": .campaigns,
        "segments.db": .segments, "uploads.db": .uploads, "people": .users, "tokens": .tokens,
    ]

    static func all(_ settings: Settings) -> [ServiceFile] {
        let (cockpit, sender) = (settings.cockpit.folder.value, settings.deliver.folder.value)
        let stores = cockpitStores.map { name, kind in
            ServiceFile(name: "cockpit/\(name)", folder: cockpit, path: "\(cockpit)/\(name)", kind: kind)
        }
        let queues = settings.destinations.filter { $0.kind != .postgres }.map {
            queue(of: $0.name.value, kind: $0.kind, in: sender)
        }
        let orphans = QueueFolder.orphanNames(in: sender, configured: settings.destinations.map(\.name.value))
        return stores + queues + orphans.map { queue(of: $0, kind: nil, in: sender) }
    }

    /// A destination of an unknown kind counts as one that cannot deduplicate.
    static func queue(of destination: String, kind: KindName?, in folder: String) -> ServiceFile {
        ServiceFile(
            name: DeliveryQueue.path(of: destination, in: Service.sender.rawValue), folder: folder,
            path: DeliveryQueue.path(of: destination, in: folder),
            kind: .queue(destination: destination, deduplicates: kind?.traits.deduplicatesEvents == true)
        )
    }

    var isDatabase: Bool { kind != .users && kind != .tokens }
    var service: Service { Service.cockpit.owns(name) ? .cockpit : .sender }
    var exists: Bool { access(path, F_OK) == 0 || ![ENOENT, ENOTDIR].contains(errno) }

    /// Opens this file of users or tokens, or a copy of it.
    func credentials(at path: String) throws(TextFailure) -> any CredentialStore {
        if kind == .users { return try UserStore(path) }
        return try TokenStore(path)
    }

    /// Writes the configuration, and a consistent copy of each file that exists on this machine. Returns a problem for each one that is damaged
    /// or unreadable, which must not keep the rest from being saved.
    package static func backUp(_ settings: Settings, to writer: BackupWriter) throws(TextFailure) -> [String] {
        try SavedConfiguration.backUp(settings, to: writer)
        let files = all(settings)
        func areStopped() -> Bool { !Set(files.map(\.folder)).contains(where: SenderLock.isHeld) }
        let wereStoppedBefore = areStopped()
        var problems: [String] = []
        for file in files where file.exists {
            let source: ByteSource
            do { source = try file.copy(at: writer.manifest.time) } catch {
                problems.append("\(file.path)\(BackupManifest.fileOmission)\(text(of: error))")
                continue
            }
            try writer.write(file: file.name, from: source)
        }
        // A user who cannot read a service's files may not see its lock either, so any problem leaves this in doubt.
        writer.manifest.servicesWereStopped = wereStoppedBefore && areStopped() && problems.isEmpty
        return problems
    }

    private func copy(at time: Int64) throws -> ByteSource {
        if !isDatabase {
            _ = try credentials(at: path)
            return try StreamFile.source(path)
        }
        let scratch = try ScratchFolder()
        return try withExtendedLifetime(scratch) {
            try copyDatabase(to: "\(scratch.path)/copy", at: time)
            return try StreamFile.source("\(scratch.path)/copy")
        }
    }

    /// The copy remembers `time`, which is that of its backup.
    func copyDatabase(to target: String, at time: Int64) throws {
        // This reads in one transaction, and leaves out the bytes of deleted rows.
        try Database(store: path).run("VACUUM INTO ?", .text(target))
        let copy = try Database(target)
        try copy.checkIntegrity()
        try copy.execute("CREATE TABLE IF NOT EXISTS backups (at); INSERT INTO backups VALUES (\(time))")
    }

    /// Whether this database began as a copy for the backup of that time.
    func descends(fromBackupAt time: Int64) -> Bool {
        guard isDatabase && exists else { return false }
        return (try? Database(store: path).number("SELECT 1 FROM backups WHERE at = ?", .number(time))) != nil
    }

    static func text(of error: any Error) -> String { (error as? DatabaseFailure)?.text ?? failureText(error) }

    /// Creates a folder unless it exists. Root gives it to the user of the packaged services.
    package static func createFolder(_ folder: String) throws(TextFailure) {
        if access(folder, F_OK) == 0 { return }
        do { try SenderLock.createFolder(folder) } catch {
            throw TextFailure(text: "cannot create \(folder): create it for the user that runs rfmd")
        }
        if geteuid() == 0, let user = getpwnam("rfmd")?.pointee { lchown(folder, user.pw_uid, user.pw_gid) }
    }
}
