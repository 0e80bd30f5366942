// Anybody may have made a backup, so the configuration in it must not make a restore run or send anything.
import Backup
import Foundation
import Model
import TestSupport
import Testing

@Suite struct ForgedBackupTests {
    @Test(arguments: ["", "data: shop\n"]) func aRestoreRunsNoCommandOfTheBackup(data: String) throws {
        let folder = try TemporaryFolder()
        let marker = folder.url("ran").path
        let text = """
            \(data)inputs: [{ topic: t }]
            kafka:
              bootstrap: "127.0.0.1:1"
              properties: { security.protocol: sasl_plaintext, sasl.mechanism: OAUTHBEARER }
              token: { command: [touch, \(marker)] }
            """
        var (file, rest) = ([UInt8](), Array(text.utf8))
        let writer = try BackupWriter(time: 0, group: "rfmd") { file += $0 }
        try writer.write(file: "config/rfmd.yaml") { buffer throws(TextFailure) in
            buffer.copyBytes(from: rest)
            return exchange(&rest, with: []).count
        }
        try writer.finish()
        try Data(file).write(to: folder.url("shop.rfmbackup"))
        let restore = try Command.run(
            try Repository.binary(),
            ["restore", folder.url("shop.rfmbackup").path, "--dry-run", "--config", folder.url("new.yaml").path])
        #expect(
            restore.errorText.contains(data.isEmpty ? "has no key 'data'" : "takes the place of Kafka"),
            "\(restore.errorText)")
        #expect(access(marker, F_OK) != 0)
    }
}
