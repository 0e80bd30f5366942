// Sets a group's snapshots aside when another state replaces them, finds them again, and deletes them in time. Each
// set that was replaced has a folder inside the snapshot folder, in which its files keep their names.
import Backup
import Codec
import Disk
import Glibc
import Model
import Settings
import SnapshotStore
import TextIO
import Threads
import Worker

package struct SnapshotFolders: Sendable {
    /// The snapshots of one state, and the folders that hold them.
    package struct Found {
        package let folders: [String]
        package let snapshots: SnapshotSet
        package let newest: JournalRecord
    }

    package let path: String
    let group: String
    /// Nil without erasure.
    private let maxAge: Int64?
    private let undoPoint: UndoPoint
    /// Names the folder if no snapshot is readable.
    private static let createdAt = TrustedClock().now()
    private let known: KnownTime

    private static let suffix = ".aside"
    /// How long snapshots stay aside if no erasure limits that, in ms.
    private static let defaultAge = 30 * CivilTime.millisecondsPerDay

    package init(_ settings: Settings) {
        (path, group) = (settings.snapshots.folder.value, settings.kafka.group)
        known = KnownTime(settings)
        maxAge = BackupFolder(settings).maxAge
        undoPoint = UndoPoint(settings)
    }

    // MARK: Finding

    /// Whether any daemon has left a snapshot in the folder.
    package static func hasSnapshots(in folder: String) -> Bool {
        (Files.names(inFolder: folder) ?? []).contains { $0.hasSuffix(".snapshot") }
    }

    /// The folders of the sets that were set aside.
    package var aside: [String] {
        (Files.names(inFolder: path) ?? []).filter { $0.hasPrefix("\(prefix).") && $0.hasSuffix(Self.suffix) }.sorted()
            .map { "\(path)/\($0)" }
    }

    /// The snapshots that are in use, with those of them that an interrupted command has already moved.
    package var current: Found? { find(in: [path, nextFolder]) }

    /// The current snapshots and all that were set aside, newest first.
    package var all: [Found] {
        let current = current
        let others = aside.filter { current?.folders.contains($0) != true }.compactMap { find(in: [$0]) }
        return ([current].compactMap(\.self) + others).sorted { $0.newest.recency > $1.newest.recency }
    }

    package var newest: Found? { all.first }

    /// Returns nil if the first of the folders has no readable snapshot of the group.
    package func find(in folders: [String]) -> Found? {
        let folders = folders.filter { access($0, F_OK) == 0 }
        guard let first = folders.first, snapshots(in: first).contains(where: { $0.record != nil }) else { return nil }
        let counts = folders.flatMap { snapshots(in: $0).map { $0.shard + 1 } } + topicCopies(in: folders).map(\.shards)
        let storages = folders.compactMap { try? FileSnapshotStorage(following: $0, diagnosticsFolder: "") }
        let set = SnapshotSet(group: group, shards: counts.max() ?? 0, in: storages)
        return set.newest.map { Found(folders: folders, snapshots: set, newest: $0) }
    }

    /// Returns the intact copies of topics in these folders.
    package func topicCopies(in folders: [String]) -> [TopicCopy] {
        folders.compactMap { try? TopicCopy(BackupReader(path: "\($0)/\(topicCopyName)")) }
    }

    package var topicCopyName: String { "\(prefix).topics" }
    private var prefix: String { SnapshotScan.prefix(ofGroup: group) }

    /// Lists a folder's snapshots, newest last. An unreadable file has no record.
    private func snapshots(in folder: String) -> [(name: String, shard: Int32, record: JournalRecord?)] {
        SnapshotScan.identities(in: folder, group: group).map { (name: $0, shard: $1, record: $2?.record) }
            .sorted { $0.record?.recency ?? (.min, .min) < $1.record?.recency ?? (.min, .min) }
    }

    // MARK: Setting aside

    /// The folder for the current snapshots. It is named after the newest of them, which is moved last. A command that
    /// is repeated after a kill therefore completes the same folder, and its own snapshots never get into it.
    package var nextFolder: String {
        let time = snapshots(in: path).last?.record?.time ?? known.holding(Self.createdAt) ?? Self.createdAt
        return "\(path)/\(prefix).\(CivilTime.text(time).replacing(":", with: "_"))\(Self.suffix)"
    }

    /// Says which snapshots `setAside` would move, and until when they would stay. Nil if there are none.
    package func describeCurrent(now: Int64) -> String? {
        let names = snapshots(in: path).map(\.name)
        guard let end = names.compactMap({ expiry(of: "\(path)/\($0)", setAsideAt: now) }).min() else { return nil }
        return "\(names.count.counted("snapshot")) in \(nextFolder), until \(CivilTime.text(end))"
    }

    /// Moves the current snapshots, and the copy of the topics that belongs to them.
    package func setAside() throws(TextFailure) {
        try move([topicCopyName] + snapshots(in: path).map(\.name), to: nextFolder)
    }

    /// Puts a copy of a file with snapshots that are set aside, where it expires like them.
    package func setAside(copyOf file: String, as name: String, in folder: String) throws(TextFailure) {
        create(folder)
        try StreamFile.write("\(folder)/\(name)") { sink throws(TextFailure) in try StreamFile.copy(file, to: sink) }
        FileOwner.handOver("\(folder)/\(name)", in: path)
    }

    /// Moves a shard's snapshots from before its genesis, and returns their number.
    package func setAside(shard: Int32, before genesis: Digest, in folder: String) throws(TextFailure) -> Int {
        let own = snapshots(in: path).filter { $0.shard == shard }
        guard let current = own.first(where: { $0.record?.genesis.id == genesis })?.record else { return 0 }
        let names = own.filter { $0.record?.genesis.createdAt ?? .max < current.genesis.createdAt }.map(\.name)
        // The copy has the number of shards, without which a restore would take some of them for the whole state.
        if !names.isEmpty && topicCopies(in: [folder]).isEmpty && !topicCopies(in: [path]).isEmpty {
            try setAside(copyOf: "\(path)/\(topicCopyName)", as: topicCopyName, in: folder)
        }
        try move(names, to: folder)
        return names.count
    }

    package func move(_ names: [String], to folder: String) throws(TextFailure) {
        for name in names where access("\(path)/\(name)", F_OK) == 0 {
            create(folder)
            if FileReplacement.rename("\(path)/\(name)", to: "\(folder)/\(name)") { continue }
            throw TextFailure(text: "cannot move \(name) to \(folder): \(String(cString: strerror(errno)))")
        }
    }

    /// A failure shows when the folder is used.
    private func create(_ folder: String) { if mkdir(folder, 0o700) == 0 { FileOwner.handOver(folder, in: path) } }

    // MARK: Expiry

    /// A snapshot holds people who were erased just after it was written, so with erasure its age counts from then.
    /// Otherwise it counts from the move, which has changed the file's status.
    func expiry(of file: String, setAsideAt: Int64? = nil) -> Int64? {
        var status = stat()
        guard lstat(file, &status) == 0 else { return nil }
        if let maxAge, !file.hasSuffix(topicCopyName) {
            // Copying a file gives it a new modification time.
            let batchTime = SnapshotScan.identity(of: file)?.record?.slices.last?.wallTime
            return min(status.st_mtim.milliseconds, batchTime ?? .max) + maxAge
        }
        return (setAsideAt ?? status.st_ctim.milliseconds) + (maxAge ?? Self.defaultAge)
    }

    /// Deletes what has been aside for long enough, and returns the problems.
    package func deleteExpired(now: Int64) -> [String] {
        undoPoint.discardIfExpired(now: now)
        return aside.flatMap { folder in
            let files = (Files.names(inFolder: folder) ?? []).map { "\(folder)/\($0)" }
            let expired = files.filter { expiry(of: $0) ?? .max < now }
            defer { if !expired.isEmpty { rmdir(folder) } }
            return expired.compactMap {
                unlink($0) == 0 || errno == ENOENT ? nil : "cannot delete \($0): \(String(cString: strerror(errno)))"
            }
        }
    }
}
