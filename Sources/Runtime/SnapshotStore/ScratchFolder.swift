// A private temporary folder.
import Disk
import Glibc
import Model
import Worker

package final class ScratchFolder {
    private let temporary: TemporaryPath
    package var path: String { temporary.path }

    /// Creates an empty folder, which is removed when this object is released.
    package init() throws(TextFailure) {
        let base = TemporaryStorage.folder
        var template = Array("\(base)/rfmd-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw TextFailure(text: SnapshotFailure.failed("cannot create a temporary folder", base).text)
        }
        temporary = TemporaryPath(String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self))
    }
}
