// How commands get the configuration that a running `rfmd serve` has accepted. They cannot ask its socket, because only
// the configuration says where that is.
import Glibc
import Processes
import Settings
import TextIO

package enum AcceptedFiles {
    private static let name = "rfmd-accepted-configuration"

    /// Offers the files for as long as the result lives.
    package static func offer(_ files: ConfigurationFiles) -> MemoryFile? { MemoryFile(named: name, files.encoded) }

    /// Returns the files of the `rfmd serve` that was started with `path`, which may be missing by now.
    package static func find(for path: String) -> ConfigurationFiles? {
        for (process, bytes) in MemoryFile.all(named: name) {
            guard let files = try? ConfigurationFiles(encoded: bytes), isTrusted(process, with: path),
                isSameName(path, "/proc/\(process)/root\(files.path)")
                    || isSameFile(path, "/proc/\(process)/root\(files.path)")
            else { continue }
            return files.respelled(as: path)
        }
        return nil
    }

    private static func isSameName(_ one: String, _ other: String) -> Bool {
        lastComponent(ofPath: one) == lastComponent(ofPath: other)
            && isSameFile(ConfigurationFiles.parent(of: one), ConfigurationFiles.parent(of: other))
    }

    /// Any user can start a process that claims to serve a shop. Root believes only one who could also change its file.
    private static func isTrusted(_ process: pid_t, with path: String) -> Bool {
        func owner(_ path: String) -> uid_t? {
            var status = stat()
            return stat(path, &status) == 0 ? status.st_uid : nil
        }
        guard let user = owner("/proc/\(process)") else { return false }
        return [geteuid(), owner(path), owner(ConfigurationFiles.parent(of: path))].contains(user)
    }
}
