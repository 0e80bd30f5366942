// The folder that holds the backup from before the latest import, and through which the cockpit and `rfmd undo` ask
// `rfmd serve` to return to it (docs/development/formats/backup.md).
import Backup
import Cockpit
import Disk
import Glibc
import Model
import Settings
import TextIO
import Threads

package struct UndoPoint: Sendable {
    package let folder: String
    private let parent: String
    /// In ms. With erasure, the records that an undo reads again are kept for only half of its deadline.
    private let lifetime: Int64
    private let clock: TrustedClock

    package static let absence = """
        there is no import to take back: only the latest one can be, for a week at most, and not after a restore or a \
        recount
        """

    package init(_ settings: Settings) {
        parent = settings.snapshots.folder.value
        folder = "\(parent)/undo"
        clock = TrustedClock(settings)
        let (week, retention) = (7 * CivilTime.millisecondsPerDay, (settings.erasure?.within ?? .max) / 2)
        lifetime = min(week, retention, BackupFolder(settings).maxAge ?? .max)
    }

    package var backup: String { "\(folder)/before\(BackupFormat.suffix)" }
    /// An undo deletes the backup once it has restored it.
    package var hasBackup: Bool { access(backup, F_OK) == 0 }
    private var note: NoteFile { NoteFile("\(folder)/import") }
    private var request: NoteFile { NoteFile("\(folder)/request") }
    private var failure: NoteFile { NoteFile("\(folder)/failure") }
    private var obstacle: NoteFile { NoteFile("\(folder)/obstacle") }
    private var lossNote: NoteFile { NoteFile("\(folder)/losses") }
    /// Holds the digest of the latest import's files, until they have been sent in full.
    package var unfinished: NoteFile { NoteFile("\(folder)/unfinished") }

    /// Who has asked for the undo, until it has ended.
    package var requester: String? { request.text }

    /// The import that can be taken back, or is being taken back.
    package var latest: UndoableImport? {
        guard let noted else { return nil }
        return noted.isRunning || hasBackup && clock.now() < noted.until ? noted : nil
    }

    private var noted: UndoableImport? {
        let lines = (note.text ?? "").split(separator: "\n").map(String.init)
        guard lines.count >= 2, let time = Int64(lines[1]) else { return nil }
        var found = UndoableImport(id: lines[0], files: Array(lines[2...]), time: time, until: time &+ lifetime)
        found.isRunning = requester != nil
        found.problem = (found.isRunning ? obstacle : failure).text
        return found
    }

    /// An import holds this lock while it sends, and an undo while it restores.
    package func lock(waits: Bool) throws(TextFailure) -> FileLock {
        try ServiceFile.createFolder(parent)
        if mkdir(folder, 0o700) == 0 {
            FileOwner.handOver(folder, in: parent)
            _ = FileReplacement.syncFolder(parent)
        }
        defer { FileOwner.handOver("\(folder)/lock", in: parent) }
        while true {
            do throws(FileLock.Failure) { return try FileLock("\(folder)/lock") } catch {
                if case .cannotOpen(let reason) = error { throw TextFailure(text: "cannot use \(folder): \(reason)") }
                if !waits { throw TextFailure(text: "an import is being sent: wait for its end") }
            }
        }
    }

    /// Describes the import whose backup is written next. Even an unfinished backup then expires.
    package func begin(id: String, files: [String]) throws(TextFailure) {
        discard()
        lossNote.remove()
        try describe(id: id, files: files, time: clock.now())
    }

    package func describe(id: String, files: [String], time: Int64) throws(TextFailure) {
        try write(([id, String(time)] + files).joined(separator: "\n"), to: note)
    }

    package func requestUndo(of id: String, by person: String) throws(TextFailure) {
        if requester != nil && noted?.id == id { return obstacle.remove() }
        let held = try lock(waits: false)
        defer { withExtendedLifetime(held) {} }
        guard latest?.id == id else { throw TextFailure(text: Self.absence) }
        for file in [failure, obstacle] { file.remove() }
        try write(person, to: request)
    }

    /// Does nothing if another process has ended the undo, because the folder may belong to the next import by now.
    package func endUndo() { if requester != nil && !hasBackup { discard() } }

    package func refuse(_ reason: String) {
        failure.write(reason)
        request.remove()
    }

    /// Notes what holds up an undo that has begun, or with nil that nothing does.
    package func setObstacle(_ reason: String?) {
        guard let reason else { return obstacle.remove() }
        if obstacle.text != reason { obstacle.write(reason) }
    }

    /// What the latest undo could not read again. It stays until the next import, so that a waiting command finds it.
    package var losses: [String] { (lossNote.text ?? "").split(separator: "\n").map(String.init) }

    /// Keeps those of an earlier attempt, which may have removed their traces.
    package func addLosses(_ found: [String]) {
        let known = losses
        let added = found.filter { !known.contains($0) }
        if !added.isEmpty { try? write((known + added).joined(separator: "\n"), to: lossNote) }
    }

    package func discardBackup() {
        guard let names = Files.names(inFolder: folder) else { return }
        for name in names where name.contains(BackupFormat.suffix) { unlink("\(folder)/\(name)") }
        _ = FileReplacement.syncFolder(folder)
    }

    /// The backup goes first, so that a kill leaves neither one that never expires, nor one that seems unused. The
    /// request goes last, because it keeps the next import out.
    package func discard() {
        discardBackup()
        for file in [note, unfinished, failure, obstacle, request] { file.remove() }
        _ = FileReplacement.syncFolder(folder)
    }

    func discardIfExpired(now: Int64) { if let noted, !noted.isRunning, now >= noted.until { discard() } }

    private func write(_ text: String, to file: NoteFile) throws(TextFailure) {
        file.write(text)
        if file.text == nil { throw TextFailure(text: "cannot write to \(folder): check its disk") }
    }
}
