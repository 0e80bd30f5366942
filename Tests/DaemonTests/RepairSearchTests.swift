// Tests that the repair of a loss outlives systemd's restarts, and a stop during the search for it.
import Config
import Foundation
import Synchronization
import TestSupport
import Testing
import Worker

@testable import Daemon
@testable import Folders

@Suite final class RepairSearchTests: Sendable {
    private let rehearsals = Atomic<Int>(0)

    @Test func aSearchIsRepeatedOnlyIfItsAnswerCanChange() throws {
        let folder = try TemporaryFolder()
        let yaml = """
            kafka: { bootstrap: "127.0.0.1:1", group: g }
            inputs: [{ topic: t }]
            snapshots: { folder: \(folder.url.path) }
            backup: { folder: \(folder.url("backups").path) }
            """
        let path = try folder.write(yaml, to: "rfmd.yaml")
        let configuration = try Configuration.load(path)
        let search = RepairSearch(configuration: configuration) { [self] _, rehearses in
            let name = rehearses ? "checked \(rehearsals.add(1, ordering: .relaxed).newValue)" : "unchecked"
            return Repair(command: name, cost: "two\nlines")
        }
        func start(_ loss: Loss, isStopped: Bool = false) -> String {
            let repair = search.repair(of: loss, reasons: ["lost"]) { usleep(1_000) == 0 && !isStopped }
            let command = repair?.command ?? "none"
            let note = RefusalNote(configuration.settings).text ?? ""
            #expect(note.hasPrefix("rfmd stopped at") && note.contains("\n  \(command)\n"), "\(note)")
            return command
        }
        #expect([start(.shard), start(.shard), start(.topic)] == ["checked 1", "checked 1", "checked 2"])
        mkdir(folder.url("backups").path, 0o700)
        _ = try folder.write("", to: "backups/g-2025-06-15T15_06_40.000Z.rfmbackup")
        #expect(start(.topic) == "checked 3")
        #expect(start(.shard, isStopped: true) == "unchecked")
        #expect(start(.shard).hasPrefix("checked"))
    }
}
