// A lock file that lets only one process do a job. The kernel releases the lock however that process ends.
import Glibc

/// Holds the lock until it is released.
package final class FileLock: Sendable {
    package enum Failure: Error {
        case isHeld
        case cannotOpen(reason: String)
    }

    private let descriptor: Int32

    package init(_ path: String) throws(Failure) {
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .cannotOpen(reason: String(cString: strerror(errno))) }
        // Retry a few times, because `isHeld` takes the lock for an instant and must not be mistaken for an owner.
        var attempts = 0
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
            attempts += 1
            if attempts == 10 {
                close(descriptor)
                throw .isHeld
            }
            usleep(20_000)
        }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    package static func isHeld(_ path: String) -> Bool {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return flock(descriptor, LOCK_SH | LOCK_NB) != 0
    }
}
