// Checks that missing or corrupt snapshots do not change the output. Recovery then replays the journal (the log of
// committed batches) from an older snapshot, or from the first batch, which is called the genesis.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct SnapshotRecovery {
        private func startAndProcess(
            _ fixture: DaemonFixture, _ generator: inout EventGenerator, _ count: Int, snapshotEvery: String
        )
            throws
            -> DaemonProcess
        {
            try fixture.producer().send((0..<count).map { _ in generator.next() }, to: fixture.inputs[0])
            let daemon = try fixture.startDaemon { $0.snapshotEvery = snapshotEvery }.awaitReady()
            try fixture.awaitDrained(daemon)
            return daemon
        }

        @Test func journalIsReplayedWhenSnapshotsAreMissing() throws {
            let fixture = try DaemonFixture("no-snapshot")
            var generator = EventGenerator(seed: 31, customers: 200, meanInterval: 600_000)
            try startAndProcess(fixture, &generator, 5_000, snapshotEvery: "1h").stop()
            let collector = try JournalCollector(fixture)
            try startAndProcess(fixture, &generator, 500, snapshotEvery: "1h").kill9()
            try deleteSnapshots(fixture)
            let restarted = try startAndProcess(fixture, &generator, 500, snapshotEvery: "1h")
            #expect(restarted.log.contains("from=genesis"), "\(restarted.log)")
            try restarted.stop()
            try Auditor(fixture).run(collector)
        }

        @Test func corruptSnapshotFallsBackToThePreviousOne() throws {
            let fixture = try DaemonFixture("corrupt", partitions: 1)
            var generator = EventGenerator(seed: 32, customers: 500, meanInterval: 600_000)
            try startAndProcess(fixture, &generator, 3_000, snapshotEvery: "1h").stop()
            let collector = try JournalCollector(fixture)
            try startAndProcess(fixture, &generator, 1_000, snapshotEvery: "1h").stop()
            let files = try snapshots(of: fixture)
            #expect(files.count == 2)
            let newest = fixture.folder.url(try #require(files.last))
            var bytes = try Data(contentsOf: newest)
            bytes[bytes.count / 2] ^= 4
            try bytes.write(to: newest)
            let restarted = try startAndProcess(fixture, &generator, 1_000, snapshotEvery: "1h")
            try restarted.stop()
            #expect(restarted.log.contains("code=snapshot_unusable"))
            #expect(restarted.log.contains("from=\"snapshot of batch"), "\(restarted.log)")
            try Auditor(fixture).run(collector)
        }
    }
}
