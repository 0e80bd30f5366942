// Opens the destinations' queues for the subcommands of `rfmd deliver`, whether or not the sender is running. A
// destination is a webhook, chat or marketing system to which the sender (`rfmd deliver`) passes events.
import Config
import Delivery
import Glibc
import Model
import SQLite
import Settings
import TextIO
import Threads

package struct QueueFolder {
    package let path: String
    private let hasErasure: Bool

    /// If the command runs as root, switches the process to the sender's user. SQLite creates files next to a queue,
    /// and the sender could not open them if they belonged to root. Secrets must be read before this call, while the
    /// process is still root.
    package init(_ configuration: Configuration) throws(TextFailure) {
        path = configuration.settings.deliver.folder.value
        hasErasure = configuration.erasure != nil
        var owner = stat()
        guard geteuid() == 0, stat(SenderLock.path(in: path), &owner) == 0 || stat(path, &owner) == 0, owner.st_uid != 0
        else { return }
        // A user namespace may forbid dropping the supplementary groups. Ignore that failure, because these groups do
        // not affect who owns a new file.
        _ = setgroups(0, nil)
        guard setgid(owner.st_gid) == 0, setuid(owner.st_uid) == 0 else {
            throw TextFailure(text: "cannot become the owner of \(path): run this command as that user")
        }
    }

    package static func paths(in folder: String) -> [String] {
        names(in: folder).map { DeliveryQueue.path(of: $0, in: folder) }
    }

    /// A queue is recognised by its lock file, because the folder may also hold other databases.
    package static func names(in folder: String) -> [String] {
        let files = Set(Files.names(inFolder: folder) ?? [])
        return files.filter { $0.hasSuffix(".db") && files.contains("\($0).lock") }.map {
            String($0.dropLast(".db".count))
        }
    }

    /// Returns the sorted names of the queues that have no configured destination.
    package static func orphanNames(in folder: String, configured: [String]) -> [String] {
        names(in: folder).filter { !configured.contains($0) }.sorted()
    }

    /// Sums up each queue that has messages but no configured destination. It leaves out a file that cannot be read,
    /// which the sender's log and `rfmd deliver list` report.
    package static func orphans(in folder: String, configured: [String]) -> [OrphanedMessages] {
        let now = TrustedClock.systemClocks().real
        return orphanNames(in: folder, configured: configured)
            .compactMap { try? OrphanedMessages(of: $0, at: DeliveryQueue.path(of: $0, in: folder), now: now) }
            .filter { $0.count > 0 }
    }

    /// Returns nil if the destination has no queue yet.
    package func existingQueue(_ name: String) throws(TextFailure) -> DeliveryQueue? {
        let file = DeliveryQueue.path(of: name, in: path)
        if access(file, R_OK | W_OK) == 0 { return try open(file) }
        if errno == ENOENT { return nil }
        let reason = String(cString: strerror(errno))
        throw TextFailure(
            text: "cannot open \(file): \(reason). Run this command as the sender's user or as root")
    }

    /// Opens the queue, and creates it if it does not exist.
    package func queue(_ name: String) throws(TextFailure) -> DeliveryQueue {
        if let queue = try existingQueue(name) { return queue }
        if geteuid() == 0 && access(path, F_OK) != 0 && getpwnam("rfmd") != nil {
            throw TextFailure(
                text: "\(path) does not exist: start the sender first, so that the folder belongs to its user")
        }
        try SenderLock.createFolder(path)
        return try open(DeliveryQueue.path(of: name, in: path))
    }

    private func open(_ file: String) throws(TextFailure) -> DeliveryQueue {
        do { return try DeliveryQueue(file, overwritesDeleted: hasErasure) } catch {
            throw TextFailure(text: error.advice(forQueueAt: file))
        }
    }
}

extension DeliveryQueue {
    /// Runs `body`, and rethrows a database error with advice on how to fix it.
    package func explainingFailure<Result>(_ body: () throws(DatabaseFailure) -> Result) throws(TextFailure) -> Result {
        do { return try body() } catch { throw TextFailure(text: error.advice(forQueueAt: path)) }
    }
}

extension DatabaseFailure {
    /// Describes the problem with a queue file and how to fix it.
    package func advice(forQueueAt path: String) -> String {
        isCorrupt
            ? "\(path) is damaged (\(text)): stop the sender, and restore the file from a backup, or add .aside to "
                + "its name and those of its -wal and -shm files to start with an empty queue"
            : "\(path) cannot be used (\(text.trimmingPrefix("\(path): "))): check its owner, its permissions and the free disk space"
    }
}
