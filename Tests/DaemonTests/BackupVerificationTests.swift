// Tests the exit code and the counts of `rfmd backup --verify`.
import Backup
import Codec
import Config
import Engine
import Foundation
import Model
import TestSupport
import Testing
import Worker

@Suite struct BackupVerificationTests {
    /// Verifies a backup without a contact ledger, as release 0.3.0 leaves it. Two of its three customers refuse.
    private func verify(_ change: (inout BackupManifest) -> Void = { _ in }) throws -> Command {
        let folder = try TemporaryFolder()
        let yaml = """
            inputs: [{ topic: shop }]
            time: { clock: event }
            preset: four-tier
            attributes: { marketing: consent, calls: consent }
            """
        let configuration = try Configuration.load(folder.write(yaml, to: "rfmd.yaml"), usesTopics: false)
        let version = configuration.version
        let genesis = Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: [:])
        let engine = genesis.makeEngine(rules: configuration.rules, limits: version.limits)
        let shard = RecordApplier(engine: engine, version: version, controlTopic: "rfm.events")
        let statements = [
            ("ann", #""marketing":false,"calls":false"#), ("bob", #""marketing":true,"calls":false"#),
            ("cleo", #""marketing":true"#),
        ]
        for (id, attributes) in statements {
            let json = """
                {"type":"profile","event_id":"\(id)","customer_id":"\(id)","occurred_at":"2025-04-10T10:00:00Z",\
                "attributes":{\(attributes)}}
                """
            _ = CopiedRecord(key: Array(id.utf8), value: Array(json.utf8)).withBytes {
                shard.apply($1, .init(input: 0, key: $0, timestamp: nil, wallTime: 1_750_000_000_000))
            }
        }
        engine.takeEffects(nil)
        var record = JournalRecord(
            genesis: genesis, shard: 0, batch: 1, slices: [], offsets: [:], version: version.digest,
            clock: engine.clock, effects: .zero)
        let saved = BackupShard(record: record.seal(after: .zero), version: version.encoded, previousVersion: nil)
        var file = Data()
        let writer = try BackupWriter(time: 1_750_000_000_000, group: "g") { file += $0 }
        try writer.write(#require(saved), engine)
        try writer.write(file: "deliver/erp.db") { _ in 0 }
        change(&writer.manifest)
        try writer.finish()
        return try Command.run(Repository.binary(), ["backup", "--verify", "-"], input: file)
    }

    @Test func anIncompleteBackupFailsAndSaysWhatIsMissing() throws {
        let omission = "/var/lib/rfmd-cockpit/ticks.db is not in the backup: database or disk is full"
        let run = try verify { $0.omissions = [omission] }
        #expect(run.status == 1)
        #expect(run.errorText.contains("incomplete") && run.errorText.contains(omission))
    }

    @Test func aServiceOnAnotherMachineIsMentionedButIsNoFailure() throws {
        let run = try verify()
        #expect(run.status == 0, "\(run.errorText)")
        #expect(run.outputText.matches(of: /no files +of the (\w+)/).map(\.1) == ["cockpit"])
    }

    @Test func eachRefusingCustomerCountsOnceWhateverTheWriterHasCounted() throws {
        let run = try verify { manifest in
            #expect(manifest.refusals == 2)
            manifest.refusals = 56
        }
        #expect(run.outputText.contains(/refuse a\w* consent +2\n/), "\(run.outputText)")
    }
}
