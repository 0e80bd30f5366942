// A private temporary folder.
import Glibc
import Model
import Worker

package final class ScratchFolder {
    private let temporary: TemporaryPath
    package var path: String { temporary.path }

    /// Creates an empty folder in `$TMPDIR`, or else in `/var/tmp`, because `/tmp` may be in memory and too small for a
    /// copy of the state. The folder is removed when this object is released.
    package init() throws(TextFailure) {
        let base = getenv("TMPDIR").map { String(cString: $0) } ?? (access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp")
        var template = Array("\(base)/rfmd-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw TextFailure(text: SnapshotFailure.failed("cannot create a temporary folder", base).text)
        }
        temporary = TemporaryPath(String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self))
    }
}
