// Prevents two senders (`rfmd deliver`) from sharing a folder of delivery queues. They would send every message twice.
import Disk
import Glibc
import Model

package final class SenderLock: Sendable {
    private let lock: FileLock

    static func path(in folder: String) -> String { "\(folder)/lock" }

    /// Creates the folder if necessary, and locks it until this object is released.
    package init(_ folder: String) throws(TextFailure) {
        try SenderLock.createFolder(folder)
        do { lock = try FileLock(SenderLock.path(in: folder)) } catch {
            if case .cannotOpen(let reason) = error { throw SenderLock.unwritable(folder, reason) }
            throw TextFailure(text: "another sender uses \(folder): only one sender can run per deliver.folder")
        }
    }

    /// Creates the folder and any missing parents.
    static func createFolder(_ folder: String) throws(TextFailure) {
        guard Folder.create(folder, mode: 0o750) else { throw unwritable(folder, String(cString: strerror(errno))) }
    }

    private static func unwritable(_ folder: String, _ reason: String) -> TextFailure {
        TextFailure(
            text: "cannot write to \(folder): \(reason). Set deliver.folder to a folder that this user may write to")
    }

    /// Returns whether a sender is running for the folder.
    package static func isHeld(in folder: String) -> Bool { FileLock.isHeld(path(in: folder)) }
}
