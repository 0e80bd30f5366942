// A PostgreSQL server of a test's own, which is reached through a socket in a temporary folder.
import Foundation
import TestSupport

final class TestPostgres {
    let folder: TemporaryFolder
    private var server: BackgroundProcess?
    private var poolers: [BackgroundProcess] = []
    static let psql = "/usr/lib/postgresql/15/bin/psql"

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

    /// Starts PgBouncer in front of the server, and returns its URL.
    func startPooler(mode: String) throws -> String {
        let (port, log) = (try reservePort(), folder.url("pooler-log"))
        poolers.append(
            try BackgroundProcess(
                Repository.root.appending(path: "Tests/pgbouncer.sh").path(), [folder.url.path, "\(port)", mode],
                environment: ["PATH": "/usr/bin:/bin"], log: log))
        let url = "postgresql://admin@127.0.0.1:\(port)/postgres"
        try wait(for: "PgBouncer to start", context: (try? String(contentsOf: log, encoding: .utf8)) ?? "") {
            (try? run("SELECT 1", at: url)) != nil
        }
        return url
    }

    func crash() throws {
        server?.signal(SIGQUIT)
        _ = try server?.waitForExit()
    }

    /// Returns the rows, separated by spaces.
    @discardableResult
    func run(_ sql: String, at address: String? = nil) throws -> String {
        let result = try Command.run(Self.psql, ["-XAtq", "-R", " ", "-c", sql, address ?? url("admin")])
        guard result.status == 0 else { throw UnmetExpectation("\(sql): \(result.errorText)") }
        return result.outputText.trimmingCharacters(in: .newlines)
    }
}
