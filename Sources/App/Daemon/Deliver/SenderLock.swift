// Prevents two senders (`rfmd deliver`) from sharing a folder of delivery queues. They would send every message twice.
import Glibc
import Model

package final class SenderLock: Sendable {
    private let descriptor: Int32

    static func path(in folder: String) -> String { "\(folder)/lock" }

    /// Creates the folder if necessary, and locks it until this object is released.
    init(_ folder: String) throws(TextFailure) {
        try SenderLock.createFolder(folder)
        let descriptor = open(SenderLock.path(in: folder), O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw SenderLock.unwritable(folder) }
        // Retry a few times, because `isHeld` takes the lock for an instant and must not be mistaken for another
        // sender.
        var attempts = 0
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
            attempts += 1
            if attempts == 10 {
                close(descriptor)
                throw TextFailure(
                    text: "another sender uses \(folder): only one sender can run per deliver.folder")
            }
            usleep(20_000)
        }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Creates the folder and any missing parents.
    static func createFolder(_ folder: String) throws(TextFailure) {
        for end in folder.indices.dropFirst() where folder[end] == "/" { mkdir(String(folder[..<end]), 0o755) }
        if mkdir(folder, 0o750) != 0 && errno != EEXIST { throw unwritable(folder) }
    }

    private static func unwritable(_ folder: String) -> TextFailure {
        let reason = String(cString: strerror(errno))
        return TextFailure(
            text: "cannot write to \(folder): \(reason). Set deliver.folder to a folder that this user may write to")
    }

    /// Returns whether a sender is running for the folder.
    package static func isHeld(in folder: String) -> Bool {
        let descriptor = open(path(in: folder), O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return flock(descriptor, LOCK_SH | LOCK_NB) != 0
    }
}
