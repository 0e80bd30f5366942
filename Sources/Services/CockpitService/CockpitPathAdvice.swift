// Explains which paths to configure when the cockpit (rfmd's web UI) is started by hand. systemd creates the default
// paths for the service, and an ordinary user cannot use them.
import Glibc
import Settings
import TextIO

enum CockpitPathAdvice {
    /// Returns advice on each path that the current user cannot use, or nil if all paths are usable.
    static func text(_ settings: Settings, configuration path: String) -> String? {
        let (socket, folder) = (settings.cockpit.socket.value, settings.cockpit.folder.value)
        let snapshots = settings.snapshots.folder.value
        var rows: [[String]] = []
        if access(parent(of: socket), W_OK | X_OK) != 0 {
            rows.append(["cockpit.socket", "is \(socket); set it to a path such as rfmd-cockpit.socket"])
        }
        if !isUsable(folder, for: W_OK) {
            rows.append(["cockpit.folder", "is \(folder); set it to a folder such as rfmd-cockpit"])
        }
        if access(snapshots, R_OK | X_OK) != 0, errno != ENOENT || isInSystemFolder(snapshots) {
            rows.append(["snapshots.folder", "is \(snapshots); set it to the folder that the daemon writes to"])
        }
        if rows.isEmpty { return nil }
        return "rfmd cockpit: this user cannot use the following paths. Set these keys in \(path):\n"
            + TextTable.lines(rows).map { "  \($0)\n" }.joined()
    }

    /// Returns whether the folder is in /var/lib, where only root can create it. A missing snapshot folder anywhere
    /// else is created when the daemon starts.
    private static func isInSystemFolder(_ folder: String) -> Bool {
        folder.hasPrefix("/var/lib/") && access(parent(of: folder), W_OK) != 0
    }

    /// Returns whether the folder is accessible with `mode`, or is missing but can be created.
    private static func isUsable(_ folder: String, for mode: Int32) -> Bool {
        access(folder, mode | X_OK) == 0 || errno == ENOENT && access(parent(of: folder), W_OK | X_OK) == 0
    }

    private static func parent(of path: String) -> String {
        let folder = path.split(separator: "/").dropLast().joined(separator: "/")
        return path.hasPrefix("/") ? "/\(folder)" : "./\(folder)"
    }
}
