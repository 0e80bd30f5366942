// Reads small files and folders.
import Glibc

package enum Files {
    /// Reads up to 16 KiB of a file. The size is fixed because files in /proc and /sys report a size of 0.
    package static func contents(of path: String) -> String? {
        guard let file = fopen(path, "re") else { return nil }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: 16_384)
        return String(decoding: bytes[..<fread(&bytes, 1, bytes.count, file)], as: UTF8.self)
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
