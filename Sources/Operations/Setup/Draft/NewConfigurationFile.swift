// The file that `rfmd init` creates, and the paths next to it where rfmd will keep its state.
import Disk
import Folders
import Glibc
import Model
import Processes
import Settings
import TextIO

package struct StatePaths {
    /// The absolute path of the configuration file, without its extension.
    let stem: String
    let snapshots: String
    let cockpit: String
    let deliver: String
    let socket: String

    /// `folder` is the absolute path of the folder that contains the configuration file, and `name` is the file's name.
    /// Returns nil for the systemd service's folder, where the default paths apply.
    package init?(folder: String, name: String) {
        let prefix = folder.hasSuffix("/") ? folder : folder + "/"
        if prefix.hasPrefix(UnitDefaults.configFolder) { return nil }
        stem = StatePaths.stem(folder: folder, name: name)
        // The state folders are all directly in `folder`, because the cockpit (rfmd's web UI) does not create parent
        // folders.
        (snapshots, cockpit, deliver) = ("\(stem)-snapshots", "\(stem)-cockpit", "\(stem)-deliver")
        let adjacentSocket = "\(cockpit).socket"
        socket = SocketPath.replacing(adjacentSocket) ?? adjacentSocket
    }

    package static func stem(folder: String, name: String) -> String {
        (folder.hasSuffix("/") ? folder : folder + "/")
            + name[..<(name.dropFirst().lastIndex(of: ".") ?? name.endIndex)]
    }
}

package struct NewConfigurationFile {
    package static let defaultName = "rfmd.yaml"
    /// The path as the user gave it. It is nil for standard output.
    package let path: String?
    package let state: StatePaths?
    /// The absolute path without its extension.
    package let stem: String
    /// True if the file is the package's example, which holds nothing that anybody has chosen.
    private var replacesExample = false

    /// Checks that the file can be created, and creates its folder if needed. `-` means standard output.
    package init(_ operand: String) throws(TextFailure) {
        path = operand == "-" ? nil : operand
        let (folder, name) = NewConfigurationFile.split(path ?? NewConfigurationFile.defaultName)
        if let path {
            var status = stat()
            if name.isEmpty || (stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR) {
                throw TextFailure(
                    text: "'\(path)' is not a file name: name a file, such as \(NewConfigurationFile.defaultName)")
            }
            replacesExample = ShopSearch().isUnusedExample(path)
            if lstat(path, &status) == 0 && !replacesExample { throw NewConfigurationFile.failure(path, EEXIST) }
            guard Folder.create(folder, mode: 0o755) else { throw NewConfigurationFile.failure(folder, errno) }
            if access(folder, W_OK | X_OK) != 0 { throw NewConfigurationFile.failure(path, errno) }
        }
        guard let absolute = resolvedPath(folder) else { throw NewConfigurationFile.failure(operand, errno) }
        state = StatePaths(folder: absolute, name: name)
        stem = StatePaths.stem(folder: absolute, name: name)
    }

    /// Splits a path after its last slash.
    package static func split(_ path: String) -> (folder: String, name: String) {
        let folder = ConfigurationFiles.folder(of: path)
        return (folder.isEmpty ? "./" : folder, String(path.dropFirst(folder.count)))
    }

    /// Creates the file. It fails if another process has created it since the check.
    package func write(_ text: String, _ reporter: Reporter) throws(TextFailure) {
        guard let path else { return reporter.result(text) }
        let descriptor = open(path, O_WRONLY | O_CLOEXEC | (replacesExample ? O_TRUNC : O_CREAT | O_EXCL), 0o644)
        if descriptor < 0 { throw NewConfigurationFile.failure(path, errno) }
        defer { close(descriptor) }
        let output = Output(descriptor: descriptor, name: "'\(path)'")
        output.buffer.append(text: text)
        output.flush()
        guard let failure = output.failure else { return }
        unlink(path)
        throw TextFailure(text: failure)
    }

    private static func failure(_ path: String, _ code: Int32) -> TextFailure {
        TextFailure(
            text: code == EEXIST
                ? "'\(path)' already exists, and is never overwritten. To connect another source to it, run "
                    + "'rfmd add source KIND --config \(ShellText.word(path))'. Otherwise name another file, or '-' for standard output"
                : "cannot create '\(path)': \(String(cString: strerror(code)))")
    }
}
