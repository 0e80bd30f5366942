// A mock schema registry on the loopback interface. It runs registry.py, which serves the responses that the test
// supplies.
import Foundation

package final class MockSchemaRegistry {
    private let folder: TemporaryFolder
    private let child: BackgroundProcess
    private let port: String

    /// Starts the registry. `responses` maps each request path to its response body, and `options` are passed to
    /// registry.py.
    package init(_ responses: [String: String], _ options: [String] = []) throws {
        let folder = try TemporaryFolder()
        for (path, text) in responses { try MockSchemaRegistry.write(text, at: path, in: folder) }
        self.folder = folder
        let log = folder.url("log")
        child = try BackgroundProcess(
            "/usr/bin/env",
            ["python3", Repository.root.appending(path: "Tests/RegistryTests/registry.py").path]
                + [folder.url("responses").path] + options,
            environment: ProcessInfo.processInfo.environment, log: log)
        func lines() -> [Substring] {
            ((try? String(contentsOf: log, encoding: .utf8)) ?? "").split(separator: "\n")
        }
        try wait(for: "the mock registry to start", context: lines().joined(separator: "\n")) {
            Int(lines().first ?? "") != nil
        }
        port = String(lines()[0])
    }

    deinit { child.signal(SIGKILL) }

    package func url(_ scheme: String = "http") -> String { "\(scheme)://localhost:\(port)" }

    /// Adds a response while the registry is running.
    package func add(_ text: String, at path: String) throws {
        try MockSchemaRegistry.write(text, at: path, in: folder)
    }

    private static func write(_ text: String, at path: String, in folder: TemporaryFolder) throws {
        let file = folder.url("responses/\(path)")
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: file)
    }

    /// Returns the paths that have been requested so far.
    package func requestedPaths() throws -> [String] {
        try String(contentsOf: folder.url("log"), encoding: .utf8).split(separator: "\n").dropFirst().map { String($0) }
    }

    /// Returns the body of a registry response that contains `schema`.
    package static func schemaResponse(_ schema: String, _ extraFields: [String: Any] = [:]) throws -> String {
        let schemaResponse = extraFields.merging(["schema": schema]) { $1 }
        return String(decoding: try JSONSerialization.data(withJSONObject: schemaResponse), as: UTF8.self)
    }
}
