// Locates the repository's files and the rfmd binary that was built from them.
import Foundation

package enum Repository {
    package static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    package static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// Returns the files under `folder` that end in one of `suffixes`. The paths are sorted and relative to the
    /// repository root.
    package static func files(_ folder: String, suffixes: [String]) throws -> [String] {
        let base = root.appending(path: folder)
        let found = try FileManager.default.subpathsOfDirectory(atPath: base.path())
        return found.filter { path in suffixes.contains { path.hasSuffix($0) } }.map { "\(folder)/\($0)" }.sorted()
    }

    /// Returns a target's Swift files, regardless of which subfolder of Sources the target is in.
    package static func sources(of target: String) throws -> [String] {
        try files("Sources", suffixes: [".swift"]).filter { $0.split(separator: "/").dropFirst(2).first == target[...] }
    }

    /// Returns the path of the binary under test. `make test` passes the path in `$RFMD_BINARY`.
    package static func binary() throws -> String {
        let path =
            ProcessInfo.processInfo.environment["RFMD_BINARY"] ?? root.appending(path: ".build/release/rfmd").path()
        guard FileManager.default.isExecutableFile(atPath: path) else {
            throw Command.Failure(
                description: "cannot find rfmd at '\(path)': run the tests with `make test`, or set RFMD_BINARY")
        }
        return path
    }

    /// True if tests should regenerate their expected output (`UPDATE=1`), so that it can be reviewed and committed.
    package static var updatesExpectedOutput: Bool { ProcessInfo.processInfo.environment["UPDATE"] == "1" }
}
