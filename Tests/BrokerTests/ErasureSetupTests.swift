// Tests what erasure needs from a real broker: topic settings that `rfmd validate` checks, and timestamps that let
// segments roll.
import Foundation
import Model
import TestSupport
import Testing
import Threads
import Worker

extension BrokerTests {
    @Suite struct ErasureSetup {
        @Test func aFutureTimestampIsCappedButItsRecordStillCounts() throws {
            let fixture = try DaemonFixture("future-stamp", partitions: 1)
            fixture.hasErasure = true
            let daemon = try fixture.startDaemon {
                $0.extraYAML = "erasure: {}\npartitions: 1"
                // Erasure trims the intake's topic once there are this many snapshots.
                $0.snapshotsKept = 20
            }.awaitReady()
            let ahead = TrustedClock().now() + 50 * 60_000
            let record = NewRecord("c1", purchase("c1", "e1", "9.00", CivilTime.text(ahead)), timestamp: ahead)
            try fixture.producer().send([record], to: fixture.inputs[0], partition: 0)
            _ = try fixture.awaitEvents("the buyer's tier", daemon) { !$0.isEmpty }
            try daemon.stop()
            let mapped = try fixture.read(fixture.outputs.events)
            // The intake's own filler is capped too, if its batch took more than a second.
            let purchases = mapped.filter { $0.key == Array("c1".utf8) }
            #expect(purchases.map { $0.header("rfm-timestamp") } == [String(ahead)])
            for record in mapped {
                guard let original = record.header("rfm-timestamp") else { continue }
                #expect(try #require(Int64(original)) > #require(record.timestamp), "only a capped record has it")
            }
            let latest = TrustedClock().now() + 1_000
            #expect(mapped.allSatisfy { $0.timestamp ?? .max <= latest })
        }

        @Test func validateForeseesARefusedStartAndCreatesNothing() throws {
            let fixture = try DaemonFixture("foresee", partitions: 1)
            fixture.hasErasure = true
            func validate(_ extra: String, _ options: String...) throws -> Command {
                let path = try fixture.folder.write(fixture.yaml { $0.extraYAML = extra }, to: "next.yaml")
                return try Command.run(try Repository.binary(), ["validate", path] + options)
            }
            // Topics created by this check would have erasure's settings, and there would be no refusal below.
            let fresh = try validate("erasure: { within: 2d }", "--connect")
            #expect(fresh.status == 0, "\(fresh.errorText)")
            let daemon = try fixture.startDaemon().awaitReady()
            let record = NewRecord("c1", purchase("c1", "e1", "9.00", "2025-01-01T00:00:00Z"))
            try fixture.producer().send([record], to: fixture.inputs[0], partition: 0)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            #expect(try validate("").status == 0)
            let resized = try validate("partitions: 5", "--connect")
            #expect(resized.status == 0 && resized.errorText.contains(/warning: 'partitions: 5' is ignored.*move.md/))
            let refused = try validate("erasure: { within: 2d }")
            #expect(refused.status == 1 && refused.errorText.contains("kafka-configs.sh"), "\(refused.errorText)")
            #expect(try validate("erasure: { within: 2d }", "--acls").status == 0)
        }
    }
}
