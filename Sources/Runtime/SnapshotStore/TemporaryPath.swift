// Removes a file or a folder when this object is released, or when the process is killed. Temporary copies hold
// personal data that no erasure would find.
import Glibc

package final class TemporaryPath {
    package let path: String
    /// The input of a shell that removes the path once the pipe closes, unless it has received a line.
    private let pipe: UnsafeMutablePointer<FILE>?

    package init(_ path: String) {
        self.path = path
        let quoted = path.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined()
        pipe = popen("trap '' HUP INT QUIT TERM; read line || command -p rm -rf -- '\(quoted)' 2>/dev/null", "we")
    }

    package func keep() { if let pipe { _ = write(fileno(pipe), "\n", 1) } }

    deinit { if let pipe { pclose(pipe) } }
}
