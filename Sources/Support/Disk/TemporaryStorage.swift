// Decides where temporary files and folders go.
import Glibc

package enum TemporaryStorage {
    /// `$TMPDIR`, or else `/var/tmp`, because `/tmp` may be in memory and too small for an archive or the state.
    package static var folder: String {
        if let chosen = getenv("TMPDIR"), chosen.pointee != 0 { return String(cString: chosen) }
        return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp"
    }

    /// Opens a private file without a name. It replaces `tmpfile`, which ignores `$TMPDIR`. Returns nil and sets `errno`
    /// if it fails.
    package static func openFile() -> UnsafeMutablePointer<FILE>? {
        var template = Array("\(folder)/rfmd-XXXXXX".utf8CString)
        let descriptor = mkstemp(&template)
        guard descriptor >= 0 else { return nil }
        unlink(template)
        if let file = fdopen(descriptor, "w+") { return file }
        close(descriptor)
        return nil
    }
}
