// Names and recognises the copies that remain when a store of the cockpit or the sender is set aside. Nothing removes
// erased customers from such a copy, so with erasure the service deletes it in time.
import Disk
import Glibc

package enum SetAsideCopy {
    private static let suffix = ".aside"
    /// Releases up to 0.4.0 wrote these.
    private static let formerSuffixes = [".replaced", ".damaged"]
    /// The files that SQLite keeps beside a database. The write-ahead log holds the newest changes.
    private static let companions = ["-wal", "-shm", "-journal"]

    /// Returns a name such as `history.db.damaged.aside`. A copy replaces an earlier one with the same label.
    package static func path(of store: String, label: String) -> String { "\(store).\(label)\(suffix)" }

    /// Renames whatever exists of a store. The database goes last, because SQLite would apply a log that a kill had
    /// left behind to the next file with this name.
    package static func make(of store: String, label: String) throws(DatabaseFailure) {
        let copy = path(of: store, label: label)
        for ending in companions + [""] where !FileReplacement.rename(store + ending, to: copy + ending) {
            guard errno == ENOENT else {
                throw DatabaseFailure(text: "cannot set the file aside: \(String(cString: strerror(errno)))")
            }
        }
    }

    /// Returns whether a file name is that of a copy, or of one of its companions.
    package static func isCopy(_ name: String) -> Bool {
        let companion = companions.first(where: name.hasSuffix) ?? ""
        return ([suffix] + formerSuffixes).contains { name.hasSuffix($0 + companion) }
    }
}
