// A small text file in which one process leaves a fact for another, or for its own next start. Losing one costs only a
// warning, so a failure is ignored.
import Disk
import Glibc
import Settings
import TextIO

package struct NoteFile: Sendable {
    package let path: String

    package init(_ path: String) { self.path = path }

    package var text: String? { Files.contents(of: path) }

    /// Never writes to a file that exists, because root may run this in the folder of another user.
    @discardableResult
    package func write(_ text: String = "") -> Bool {
        let draft = "\(path).new"
        unlink(draft)
        let descriptor = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { return false }
        FileOwner.handOver(draft, in: ConfigurationFiles.parent(of: path))
        let isComplete = Glibc.write(descriptor, text, text.utf8.count) == text.utf8.count
        return FileReplacement.commit(descriptor, of: draft, to: path, isComplete: isComplete) == nil
    }

    package func remove() { unlink(path) }
}
