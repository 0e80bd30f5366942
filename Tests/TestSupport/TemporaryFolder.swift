// A temporary folder for the files that a test writes.
import Foundation

/// A folder that is deleted when this object is released.
package final class TemporaryFolder {
    package let url: URL

    private static let initialCleanup: Void = removeOrphaned()

    /// Removes folders left behind by test processes that were killed.
    package static func removeOrphaned() {
        let base = FileManager.default.temporaryDirectory
        let names = (try? FileManager.default.contentsOfDirectory(atPath: base.path)) ?? []
        for name in names {
            guard let match = name.wholeMatch(of: /rfmd-test-(\d+)-[0-9A-F-]{36}/), let owner = pid_t(match.1),
                kill(owner, 0) != 0, errno == ESRCH
            else { continue }
            try? FileManager.default.removeItem(at: base.appendingPathComponent(name))
        }
    }

    /// Creates the folder. Its name contains the process id, so that `removeOrphaned` can check whether the owning
    /// process is still alive.
    package init() throws {
        _ = TemporaryFolder.initialCleanup
        url = FileManager.default.temporaryDirectory.appendingPathComponent(
            "rfmd-test-\(getpid())-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
    }

    deinit {
        keepCoreFiles()
        // Ignore errors, because leftovers in the temporary directory are harmless.
        try? FileManager.default.removeItem(at: url)
    }

    /// A process that runs in this folder leaves its core file here. Tests/run.py looks in the working directory.
    private func keepCoreFiles() {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: url.path)) ?? []
        for name in names where name == "core" || name.hasPrefix("core.") {
            try? FileManager.default.moveItem(atPath: url(name).path, toPath: "\(name).\(url.lastPathComponent)")
        }
    }

    package func url(_ name: String) -> URL { url.appendingPathComponent(name) }

    /// Writes a file and returns its path.
    package func write(_ text: String, to name: String) throws -> String {
        try Data(text.utf8).write(to: url(name))
        return url(name).path
    }
}
