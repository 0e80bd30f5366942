// Tests how `rfmd query` passes on an export that the cockpit streams, and what it does if the export breaks off.
import Foundation
import HTTPServer
import Synchronization
import TestSupport
import Testing

@Suite struct StreamedQueryTests {
    private static let row = String(repeating: "é", count: 50_000) + "\n"
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// Runs `rfmd query` against a cockpit that sends `rows` rows and then `last`. Mail is saved in the file `mail`.
    private func query(_ arguments: String, rows: Int = 30, last: HTTPResponse.Part) throws -> Command {
        let (socket, path) = (folder.url("socket").path, folder.url("").path)
        let server = try HTTPServer(socket: socket) { request in
            if request.path == "/v1/status" { return HTTPResponse(200, "{}") }
            let sent = Atomic(0)
            let body = HTTPResponse.Body.parts {
                sent.add(1, ordering: .relaxed).oldValue < rows ? .bytes(Array(Self.row.utf8)) : last
            }
            return HTTPResponse(200, body, type: "text/csv")
        }
        defer { withExtendedLifetime(server) {} }
        let script = """
            cd \(path); mkdir lists; printf '#!/bin/sh\\ncat > mail' > sendmail; chmod +x sendmail
            echo 'kafka: { bootstrap: b }
            inputs: [{ topic: t }]
            cockpit:
              socket: \(socket)
              lists: [{ name: all, folder: \(path)/lists, mail: [shop@example.com] }]' > rfmd.yaml
            PATH=\(path):$PATH "$0" query --config rfmd.yaml \(arguments)
            """
        return try Command.run("sh", ["-c", script, try Repository.binary()])
    }

    @Test func anEndlessExportIsPrintedUntilItsReaderLeaves() throws {
        #expect(try query("--json | head -n 1", rows: .max, last: .end).outputText == Self.row)
    }

    @Test(arguments: ["--csv", "--json --offsets"]) func aBrokenExportFails(format: String) throws {
        let run = try query(format, last: .aborted)
        #expect(run.status == 1 && run.errorText.contains("The export is incomplete"), "\(run.errorText)")
    }

    @Test func anExportThatNeverBeganLeavesNothingToDiscard() throws {
        let run = try query("--csv", rows: 0, last: .aborted)
        #expect(run.status == 1 && !run.errorText.contains("Discard"), "\(run.errorText)")
    }

    #if SLOW_TESTS
    @Test(arguments: [true, false]) func onlyACompleteListIsDelivered(isComplete: Bool) throws {
        let run = try query("--list all --deliver", last: isComplete ? .end : .aborted)
        #expect(run.status == (isComplete ? 0 : 1), "\(run.errorText)")
        let table = isComplete ? Data(String(repeating: Self.row, count: 30).utf8) : nil
        let files = try FileManager.default.contentsOfDirectory(
            at: folder.url("lists"), includingPropertiesForKeys: nil)
        #expect(try files.first.map { try Data(contentsOf: $0) } == table)
        let mail = try? String(contentsOf: folder.url("mail"), encoding: .utf8)
        let attachment = mail?.split(separator: "\n").drop { !$0.hasPrefix("Content-Disposition") }.dropFirst()
            .dropLast()
        #expect(attachment.map { Data(base64Encoded: $0.joined()) ?? Data() } == table)
    }
    #endif
}
