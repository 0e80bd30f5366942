// Finds the configuration for a command that was given no --config, and names the other shops on the machine.
import Folders
import Glibc
import Processes
import Settings
import TextIO

package struct ShopSearch: Sendable {
    static let systemPath = UnitDefaults.configFolder + NewConfigurationFile.defaultName
    private static let localPath = NewConfigurationFile.defaultName

    private let root: String
    private let folder: String
    /// The configurations that exist, in the order of preference.
    private var shops: [(path: String, title: String)] = []

    /// `root` and `folder` are the root and the working directory of the process for which to search.
    package init(root: String = "", folder: String = ".") {
        (self.root, self.folder) = (root, folder)
        if mayExist(Self.systemPath) && !isUnusedExample(Self.systemPath) {
            shops.append((Self.systemPath, "the shop of rfmd.service"))
        }
        // After `sudo -u rfmd`, the current folder is often closed to the user, which is no sign of a shop.
        if access(location(of: Self.localPath), F_OK) == 0 ? !isUnusedExample(Self.localPath) : isServed(Self.localPath)
        {
            shops.append((Self.localPath, "the shop in this folder"))
        }
        if mayExist(ServeUnit.configPath) || isServed(ServeUnit.configPath) {
            shops.append((ServeUnit.configPath, "the shop of \(ServeUnit.name).service"))
        }
    }

    /// Returns the file that a command reads. It may be missing. The example is the last resort, because it works with
    /// a local broker.
    package func path(for command: String) -> String {
        switch command {
        case "serve": Self.localPath
        case "add": access(location(of: Self.localPath), F_OK) == 0 ? Self.localPath : Self.systemPath
        default: shops.first?.path ?? Self.systemPath
        }
    }

    /// Returns lines that name the chosen file and the other shops, or an empty string if there is no other. `path` is
    /// nil for a command that has no file. `unitsConfig` is the value of `RFMD_CONFIG` for the units.
    package func notice(using path: String?, unitsConfig: String? = UnitDefaults.configPath) -> String {
        var known = shops
        if let unitsConfig { known.append((unitsConfig, "the shop that \(UnitDefaults.path) names")) }
        var seen = Set([path.map(identity)])
        let advice = known.filter { seen.insert(identity(of: $0.path)).inserted }
            .map { "For \($0.title), add --config \(ShellText.word($0.path))\n" }.joined()
        return advice.isEmpty ? "" : "Using \(path ?? "no configuration"). \(advice)"
    }

    package var isEmpty: Bool { shops.isEmpty }

    private func location(of path: String) -> String { path.hasPrefix("/") ? root + path : "\(folder)/\(path)" }

    /// A running shop counts even if its file is missing.
    private func isServed(_ path: String) -> Bool { AcceptedFiles.find(for: location(of: path)) != nil }

    private func identity(of path: String) -> String { resolvedPath(location(of: path)) ?? path }

    /// A file in a folder that is closed to this user counts, so that the command reports the missing permission.
    private func mayExist(_ path: String) -> Bool { access(location(of: path), F_OK) == 0 || errno != ENOENT }

    /// Whether this is the file that the package installed, and nobody has changed a setting or run a daemon with it.
    func isUnusedExample(_ path: String) -> Bool {
        guard identity(of: path) == identity(of: Self.systemPath), let text = Files.contents(of: location(of: path))
        else { return false }
        return Self.withoutComments(text) == Self.withoutComments(ExampleConfiguration.text)
            && !SnapshotFolders.hasSnapshots(in: location(of: SnapshotSettings.defaultFolder))
    }

    /// The example's comments differ between releases, and one of them depends on where rfmd is installed.
    private static func withoutComments(_ text: String) -> [Substring] {
        text.replacing(/[ ]*#.*/, with: "").split(separator: "\n")
    }
}
