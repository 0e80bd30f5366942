// Tests that a replaced file's folder is synced, so that a power cut cannot bring the former file back. The files of
// tokens and users are replaced in the same way. This needs the library of faults, but no broker.
import Foundation
import TestSupport
import Testing

@Suite struct FileReplacementTests {
    @Test func theFolderIsSyncedAfterTheRename() throws {
        let folder = try TemporaryFolder()
        let state = try folder.write("old", to: "state")
        let examples = Repository.root.appending(path: "docs/examples").path()
        let fault = PlannedFault(action: .kill, point: "before fsync of a folder")
        let replay = [
            try Repository.binary(), "replay", "--config", "\(examples)/first-run.yaml", "\(examples)/events.ndjson",
            "--state", state,
        ]
        let run = try Command.run("env", try fault.environment.map { "\($0)=\($1)" } + replay)
        #expect(run.errorText.contains(fault.logLine), "\(run.errorText)")
        #expect(try String(contentsOfFile: state, encoding: .utf8).contains("customer_id"))
    }
}
