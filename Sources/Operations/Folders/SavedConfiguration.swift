// Puts a shop's configuration into a backup, and brings it back in a folder that has none.
import Backup
import Config
import Disk
import Glibc
import Model
import Settings
import TextIO

package struct SavedConfiguration {
    package let portable: PortableConfiguration
    /// The text of the configuration's own file.
    package let text: String
    private let path: String

    private static let folder = "config/"

    /// Returns whether a file in a backup belongs to the configuration.
    package static func owns(_ name: String) -> Bool { name.hasPrefix(folder) }

    static func backUp(_ settings: Settings, to writer: BackupWriter) throws(TextFailure) {
        guard settings.hasMovableFolder else { return }
        let portable = try PortableConfiguration(settings)
        for (name, text) in [(PortableConfiguration.fileName, portable.text)] + portable.formats.sorted(by: <) {
            var rest = Array(text.utf8)[...]
            try writer.write(file: folder + name) { buffer throws(TextFailure) in
                let piece = rest.prefix(buffer.count)
                buffer.copyBytes(from: piece)
                rest = rest.dropFirst(piece.count)
                return piece.count
            }
        }
    }

    /// Makes this process load the backup's configuration from `path`, without writing it. Returns nil if the backup has
    /// none. Anybody may have made the file, so its paths are confined here, and not when it is made.
    package init?(in backup: BackupReader, for path: String) throws {
        var files: [String: [UInt8]] = [:]
        while let section = try backup.next() {
            guard case .file(let name) = section, Self.owns(name) else { continue }
            let key = String(name.dropFirst(Self.folder.count))
            try backup.chunks { chunk throws(TextFailure) in
                files[key, default: []] += chunk
                if files.values.reduce(0, { $0 + $1.count }) > 64 * Limits.configurationBytes {
                    throw TextFailure(text: "the backup's configuration is too large")
                }
            }
        }
        guard let text = files.removeValue(forKey: PortableConfiguration.fileName) else { return nil }
        guard let folder = resolvedPath(ConfigurationFiles.parent(of: path)) else {
            throw TextFailure(text: "the folder of '\(path)' does not exist: create it first")
        }
        let location = "\(folder)/\(lastComponent(ofPath: path))"
        ConfigurationFiles(path: path, location: location, text: text, formats: files).inherit()
        let settings = try Configuration.load(path, usesTopics: false).settings
        // rfmd saves no other kind. One for Kafka could name any broker, secret's file or command.
        guard settings.hasMovableFolder else {
            throw TextFailure(
                text: "the backup's configuration has no key 'data', so rfmd has not saved it: write your own")
        }
        (portable, self.path) = (try PortableConfiguration(settings, isConfined: true), path)
        var editor = YAMLEditor(Array(portable.text.utf8))
        if let socket = SocketPath.replacing("\(folder)/\(editor.scalar(at: ["data"]) ?? "")/cockpit.socket") {
            editor.set(["cockpit", "socket"], to: socket)
        }
        self.text = String(decoding: editor.bytes, as: UTF8.self)
        ConfigurationFiles(
            path: path, location: location, text: editor.bytes, formats: portable.formats.mapValues { Array($0.utf8) }
        ).inherit()
        for (file, text) in formatFiles where Files.contents(of: file) ?? text != text {
            throw TextFailure(text: "'\(file)' exists, and is never overwritten: move it away, or use an empty folder")
        }
    }

    private var formatFiles: [(path: String, text: String)] {
        portable.formats.sorted(by: <).map { (ConfigurationFiles.folder(of: path) + $0, $1) }
    }

    /// Writes the configuration's own file last, so that a repeated restore finds either all of it or none.
    package func write() throws(TextFailure) {
        for (file, text) in formatFiles + [(path, text)] where access(file, F_OK) != 0 {
            guard Folder.create(ConfigurationFiles.parent(of: file), mode: 0o755) else {
                throw TextFailure(text: "cannot create the folder of '\(file)': \(String(cString: strerror(errno)))")
            }
            let temporary = "\(file).\(UInt64.random(in: 0...UInt64.max)).tmp"
            if let reason = FileReplacement.write(Array(text.utf8), to: file, via: temporary, mode: 0o644) {
                throw TextFailure(text: "cannot write '\(file)': \(reason)")
            }
            FileOwner.handOver(file, in: ConfigurationFiles.parent(of: path))
        }
    }
}
