// A PostgreSQL server of a test's own, which is reached through a socket in a temporary folder.
import Foundation
import TestSupport

final class TestPostgres {
    private let folder: TemporaryFolder
    private var server: BackgroundProcess?

    init() throws {
        folder = try TemporaryFolder()
        try start()
    }

    deinit { try? crash() }

    func url(_ user: String) -> String { "postgresql://\(user)@/postgres?host=\(folder.url.path)&port=5432" }

    func start() throws {
        let log = folder.url("log")
        server = try BackgroundProcess(
            Repository.root.appending(path: "Tests/postgres.sh").path(), [folder.url.path, "-c", "fsync=off"],
            environment: ["PATH": "/usr/bin:/bin"], log: log)
        try wait(for: "PostgreSQL to start", context: (try? String(contentsOf: log, encoding: .utf8)) ?? "") {
            (try? run("SELECT 1")) != nil
        }
    }

    func crash() throws {
        server?.signal(SIGQUIT)
        _ = try server?.waitForExit()
    }

    /// Returns the rows, separated by spaces.
    @discardableResult
    func run(_ sql: String) throws -> String {
        let result = try Command.run("/usr/lib/postgresql/15/bin/psql", ["-XAtq", "-R", " ", "-c", sql, url("admin")])
        guard result.status == 0 else { throw UnmetExpectation("\(sql): \(result.errorText)") }
        return result.outputText.trimmingCharacters(in: .newlines)
    }
}
