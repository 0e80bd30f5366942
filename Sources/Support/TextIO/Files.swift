// Reads small files and folders, and finds those that were installed with rfmd.
import Glibc

package enum Files {
    /// Reads a file to its end, or until it has more than `limit` bytes. On failure, returns nil and sets `errno`.
    package static func bytes(of path: String, stoppingAfter limit: Int = .max) -> [UInt8]? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        // Files in /proc and /sys report a size of 0, so only reading finds the end.
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while bytes.count <= limit {
            let bytesRead = fread(&chunk, 1, chunk.count, file)
            if bytesRead == 0 { return ferror(file) == 0 ? bytes : nil }
            bytes += chunk[..<bytesRead]
        }
        return bytes
    }

    /// Reads a text of up to about 1 MiB.
    package static func contents(of path: String) -> String? {
        bytes(of: path, stoppingAfter: 1 << 20).map { String(decoding: $0, as: UTF8.self) }
    }

    package static var executable: String { resolvedPath("/proc/self/exe") ?? "" }

    /// Returns PREFIX/share/rfmd for PREFIX/bin/rfmd.
    package static func sharedFolder(ofExecutable path: String) -> String {
        let prefix: [String] = path.split(separator: "/").dropLast(2).map { "/\($0)" }
        return prefix.joined() + "/share/rfmd"
    }

    /// Returns the names of a folder's entries, or nil if it cannot be opened.
    package static func names(inFolder path: String) -> [String]? {
        guard let folder = opendir(path) else { return nil }
        defer { closedir(folder) }
        var names: [String] = []
        while let entry = readdir(folder) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            names.append(name)
        }
        return names
    }
}

/// Returns the absolute path of an existing file, with symbolic links resolved. On failure, returns nil and sets
/// `errno`.
package func resolvedPath(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
}

/// Symbolic links stay, because their targets may change before a suggested command is run.
package func absolutePath(_ path: String) -> String {
    path.hasPrefix("/") ? path : "\(resolvedPath(".") ?? ".")/\(path)"
}

/// Returns whether both paths lead to the same existing file.
package func isSameFile(_ one: String, _ other: String) -> Bool {
    var (first, second) = (stat(), stat())
    return stat(one, &first) == 0 && stat(other, &second) == 0 && first.st_dev == second.st_dev
        && first.st_ino == second.st_ino
}

package func lastComponent(ofPath path: String) -> String { String(path.split(separator: "/").last ?? "") }
