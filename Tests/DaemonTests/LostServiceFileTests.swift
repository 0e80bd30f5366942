// Tests that the cockpit and the sender notice a lost file when they start, and name the repair.
import Backup
import Foundation
import Model
import TestSupport
import Testing

@Suite struct LostServiceFileTests {
    /// The backup holds `tokens`, which survives. It lacks `people`, which therefore is not lost.
    @Test(arguments: [("cockpit", "cockpit/ticks.db"), ("deliver", "deliver/erp.db")])
    func aMissingFileThatTheBackupHoldsIsReported(service: String, lost: String) throws {
        let folder = try TemporaryFolder()
        let root = folder.url.path
        for name in ["backups", "cockpit"] { mkdir("\(root)/\(name)", 0o700) }
        _ = try folder.write("", to: "cockpit/tokens")
        var backup = Data()
        let writer = try BackupWriter(time: 1_750_000_000_000, group: "g") { backup += $0 }
        for name in ["cockpit/ticks.db", "cockpit/tokens", "deliver/erp.db"] { try writer.write(file: name) { _ in 0 } }
        try writer.finish()
        try backup.write(to: folder.url("backups/g-2025-06-15T15_06_40.000Z.rfmbackup"))
        let config = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1", group: g }
            inputs: [{ topic: t }]
            snapshots: { folder: \(root)/snapshots }
            backup: { folder: \(root)/backups }
            cockpit: { folder: \(root)/cockpit, socket: \(root)/socket, listen: "127.0.0.1:0" }
            deliver: { folder: \(root)/deliver, listen: "127.0.0.1:0" }
            destinations: [{ name: erp, kind: slack, url: "https://127.0.0.1:1/hook" }]
            """, to: "rfmd.yaml")
        let binary = try Repository.binary()
        let child = try BackgroundProcess(
            binary, [service, "--config", config], environment: [:], log: folder.url("log"))
        defer {
            child.signal(SIGKILL)
            child.process.pollUntilExit()
        }
        var log = ""
        try wait(for: "the warning", seconds: 20, context: log) {
            log = try String(contentsOf: folder.url("log"), encoding: .utf8)
            return log.contains("code=files_lost")
        }
        #expect(log.contains("code=files_lost files=\(root)/\(lost) cost="), "\(log)")
        #expect(log.contains("repair=\"\(binary) restore --config \(config)\""), "\(log)")
    }
}
