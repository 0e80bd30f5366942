// The `data` key, which puts the topics into the embedded log, and the services' files next to it.
import TextIO

extension SettingsLoader {
    static func dataFolder(_ root: inout Section, origin: TextOrigin) -> Located<String>? {
        guard origin == .operatorFile else {
            _ = root.node("data")
            return nil
        }
        guard let written = root.nonEmpty("data") else { return nil }
        let folder = absolute(written, root.problems)
        // The file may have been moved away from its shop, with a link left in its place.
        func hasLog(_ path: String) -> Bool { resolvedPath("\(path)/log.db") != nil }
        let besideLink = ConfigurationFiles.folder(of: root.problems.file) + written.value
        if !written.value.hasPrefix("/"), !hasLog(folder.value), hasLog(besideLink), let shop = resolvedPath(besideLink)
        {
            root.problems.add(
                at: written,
                "is relative, and this file is a link, so it would mean the empty \(folder.value) beside the link's target. "
                    + "The shop is in \(shop): write that path here, and make the file's other paths absolute too")
        }
        return folder
    }

    /// A relative path starts at the configuration file, so that a command finds the same files from any folder, and
    /// a shop can be moved as a whole.
    static func absolute(_ path: Located<String>, _ problems: Problems) -> Located<String> {
        var (path, names) = (path, path.value.split(separator: "/").filter { $0 != "." })
        if !path.value.hasPrefix("/") {
            guard let file = ConfigurationFiles.location(of: problems.file) else {
                problems.add(at: path, "must be an absolute path, because this configuration is not in a file")
                return path
            }
            names = file.split(separator: "/").dropLast() + names
        }
        path.value = "/" + names.joined(separator: "/")
        return path
    }

    /// Moves the paths that the file does not set into the data folder.
    static func applyDataFolder(to settings: inout Settings, _ problems: Problems) {
        guard let data = settings.data else { return }
        if !settings.kafka.bootstrap.isEmpty || !settings.kafka.properties.isEmpty || settings.kafka.token != nil {
            let keys = settings.kafka.token == nil ? " and kafka.properties" : ", kafka.properties and kafka.token"
            problems.add(
                at: data,
                "takes the place of Kafka: remove either this key, or kafka.bootstrap\(keys). To move "
                    + "between the two, follow docs/operate/move.md")
        }
        func place(_ setting: inout Located<String>, at name: String) {
            if !setting.isExplicit { setting.value = "\(data.value)/\(name)" }
            // The sender, for one, would take log.db for a queue.
            if setting.value.split(separator: "/") == data.value.split(separator: "/") {
                problems.add(at: setting, "must not be the data folder itself: remove this key, or name a folder in it")
            }
        }
        place(&settings.snapshots.folder, at: "snapshots")
        place(&settings.cockpit.folder, at: "cockpit")
        place(&settings.cockpit.socket, at: "cockpit.socket")
        place(&settings.deliver.folder, at: "deliver")
        // The log is always within reach, so a spool that remains from Kafka is not used.
        settings.receive.spool = nil
        // Nor does another machine ever take over, or run a second cockpit that would publish every alert again.
        settings.snapshots.isInKafka = false
        settings.cockpit.isAskedForAlerts = settings.destinations.contains(where: \.asksForAlerts)
    }
}

extension Located {
    /// Whether this value is set explicitly in the configuration. Default values are located at line 1, column 1.
    package var isExplicit: Bool { location != FileLocation(line: 1, column: 1) }
}
