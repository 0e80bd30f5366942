// Names and rotates the backups in `backup.folder`, and knows when the last good one was made.
import Backup
import Codec
import Disk
import Glibc
import Model
import Settings
import TextIO
import Threads

package struct BackupFolder: Sendable {
    /// Nil if no folder is configured.
    package let path: String?
    private let prefix: String
    private let keep: Int
    private let within: Int64?
    /// An empty file whose modification time is that of the last backup to a file or pipe of the operator's choice.
    private var marker: NoteFile { note("last-backup") }
    /// An empty file whose modification time is that of the last `rfmd backup --copied`.
    package var copyMarker: NoteFile { note("last-copy") }
    /// An empty file whose modification time is that of the last recount. It shows that a start without state is
    /// intended.
    private var recountMarker: NoteFile { note("last-recount") }
    /// Holds why the last backup into the folder failed, until one succeeds.
    package var failure: NoteFile { note("backup-failure") }
    /// Holds the folder's path once it has been seen on another disk than the state.
    var otherDisk: NoteFile { note("backup-disk") }
    /// Holds the shop's id. A machine that has lost its disk knows none until its restore or its first start.
    package var shopID: NoteFile { note("shop-id") }
    private let snapshots: String
    private let known: KnownTime

    /// Ends the reason of a daemon that cannot decide without the backups.
    package static let silence =
        "rfmd must read backup.folder, which does not respond: check its disk, or the server that shares it"

    /// Unlike other labels, this one marks a good backup. Only the newest download is kept.
    package static let downloadLabel = "download"

    static func isComplete(_ kind: Substring) -> Bool { kind.isEmpty || kind == "-\(downloadLabel)" }

    private static let day = CivilTime.millisecondsPerDay

    package init(_ settings: Settings) {
        (path, keep, within) = (settings.backup.folder, settings.backup.keep, settings.erasure?.within)
        prefix = "\(settings.kafka.group.percentEncoded)-"
        snapshots = settings.snapshots.folder.value
        known = KnownTime(settings)
    }

    private func note(_ name: String) -> NoteFile { NoteFile("\(snapshots)/.\(prefix)\(name)") }

    /// Creates the folder, and returns the path for a backup. A backup with a `label` of small letters, such as an
    /// incomplete one, never displaces one without.
    package func newPath(at time: Int64, label: String? = nil) throws(TextFailure) -> String {
        guard let path else { throw TextFailure(text: "name a file, or set backup.folder in the configuration") }
        try ServiceFile.createFolder(path)
        // During a held leap, either date may turn out to be right. The first one keeps the names in order.
        let earliest = known.holding(time).map { max($0, files.first?.earliest ?? $0) + 1 }
        let dates = (earliest.map { "\(CivilTime.text($0))-or-" } ?? "") + CivilTime.text(time)
        let stamp = dates.replacing(":", with: "_")
        return "\(path)/\(prefix)\(stamp)\(label.map { "-\($0)" } ?? "")\(BackupFormat.suffix)"
    }

    /// The files that `newPath` has named for this group, newest first. `kind` is the label, or ends with `.tmp`.
    /// Of two dates, `time` is the later one, unless the clock or a newer backup shows that it had not come.
    var files: [(path: String, time: Int64, earliest: Int64, kind: Substring)] {
        guard let path else { return [] }
        let pattern = /(\d{4}-\d\d-\d\dT[\d_.]{12}Z)(?:-or-([^Z]+Z))?(-[a-z]+|)\.rfmbackup(\.\d+\.tmp)?/
        func parse(_ stamp: Substring) -> Int64? { CivilTime.parse(String(stamp.replacing("_", with: ":"))) }
        var limit = TrustedClock.systemClocks().real
        return (Files.names(inFolder: path) ?? []).filter { $0.hasPrefix(prefix) }.sorted(by: >).compactMap { name in
            guard let match = name.dropFirst(prefix.count).wholeMatch(of: pattern),
                let earliest = parse(match.1), let latest = parse(match.2 ?? match.1),
                let modified = BackupFolder.modified("\(path)/\(name)")
            else { return nil }
            if match.2 == nil { limit = min(limit, earliest) }
            let named = latest < limit + Self.day ? latest : earliest
            return ("\(path)/\(name)", min(named, modified), min(earliest, modified), match.4 ?? match.3)
        }
    }

    static func modified(_ path: String) -> Int64? {
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        return status.st_mtim.milliseconds
    }

    /// When the last good backup to a file or a pipe was made, in ms. A date from a wrong clock does not count.
    var timeElsewhere: Int64? {
        Self.modified(marker.path).flatMap { $0 < TrustedClock.systemClocks().real + Self.day ? $0 : nil }
    }

    /// Records a good backup outside the folder, if this user may write to the snapshot folder.
    package func noteBackupElsewhere() { marker.write() }

    package func noteRecount() throws(TextFailure) {
        if files.isEmpty { return }
        try ServiceFile.createFolder(snapshots)
        recountMarker.write()
    }

    /// Labels the backups that hold an undone import, so that neither a restore nor a rebuild chooses them.
    package func retireBackups(holding undone: UndoneImport) {
        for file in complete where undone.wasInForce(at: file.time) {
            let stem = file.path.dropLast(BackupFormat.suffix.count).replacing(/-[a-z]+$/, with: "")
            _ = FileReplacement.rename(file.path, to: "\(stem)-undone\(BackupFormat.suffix)")
        }
    }

    /// The backups that were complete when they were made, newest first, without those of other shops.
    var complete: [(path: String, time: Int64)] {
        let id = shopID.text
        return files.filter { Self.isComplete($0.kind) && !Self.isOfOtherShop($0.path, than: id) }.map {
            ($0.path, $0.time)
        }
    }

    package var completeBackups: [String] { complete.map(\.path) }
    package var newest: String? { complete.first?.path }

    /// When the newest complete backup was made, in ms.
    package var newestTime: Int64? { complete.first?.time }

    var newestNightlyTime: Int64? {
        complete.first { !$0.path.hasSuffix(Self.downloadLabel + BackupFormat.suffix) }?.time
    }

    /// Whether a folder is configured, and there is no snapshot. This does not touch the folder.
    package var mayHoldOnlyState: Bool { path != nil && !SnapshotFolders.hasSnapshots(in: snapshots) }

    package var hasBackupSinceRecount: Bool {
        files.contains { Self.isComplete($0.kind) && $0.time > Self.modified(recountMarker.path) ?? .min }
    }

    /// Names the last recount, if the backup's state is from before it.
    package func recountUndone(by backup: BackupManifest) -> String? {
        guard let time = Self.modified(recountMarker.path),
            backup.shards.allSatisfy({ $0.record.genesis.createdAt < time })
        else { return nil }
        return "the recount of \(CivilTime.text(time)), so recount again if you still need it"
    }

    /// The age in ms beyond which a copy of the state could outlast `erasure.within` if one nightly run is missed.
    var maxAge: Int64? { within.map { max($0 - 2 * Self.day, $0 / 3) } }

    /// Deletes surplus and abandoned files, and those beyond `maxAge`, even if that leaves none. `now` is the start of
    /// this run. No backup is too old while a leap of the clock is held, and that of another shop is never surplus.
    /// Returns the problems.
    package func rotate(now: Int64) -> [String] {
        let maxAge = known.holding(now) == nil ? maxAge ?? Int64.max : Int64.max
        var counts: [Substring: Int] = [:]
        return files.compactMap { file in
            let isTemporary = file.kind.hasSuffix(".tmp")
            let isCounted = !isTemporary && isRotated(file.path)
            // A file that a wrong clock has dated ahead must not displace today's.
            if isCounted && file.time < now + Self.day { counts[file.kind, default: 0] += 1 }
            let limit = file.kind == "-\(Self.downloadLabel)" ? 1 : keep
            let isSurplus = isTemporary ? now - file.time > Self.day / 2 : isCounted && counts[file.kind] ?? 0 > limit
            let isDue = now - file.time > maxAge || isSurplus
            guard isDue, unlink(file.path) != 0, errno != ENOENT else { return nil }
            return "cannot delete the old backup \(file.path): \(String(cString: strerror(errno)))"
        }
    }

    package var scheduleWarning: String? {
        path == nil || within ?? .max >= 2 * Self.day
            ? nil : "a nightly rotation cannot meet erasure.within: run 'rfmd backup' at least twice within that time"
    }
}

extension timespec {
    var milliseconds: Int64 { Int64(tv_sec) * 1_000 + Int64(tv_nsec) / 1_000_000 }
}
