// Checks that missing or corrupt snapshots do not change the output.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Snapshots {
        private func process(_ scene: Scene, _ generator: inout EventGenerator, _ count: Int, snapshotEvery: String)
            throws
            -> DaemonProcess
        {
            try scene.producer().send((0..<count).map { _ in generator.next() }, to: scene.inputs[0])
            let daemon = try scene.start { $0.snapshotEvery = snapshotEvery }.awaitReady()
            try scene.awaitDrained(daemon)
            return daemon
        }

        @Test func journalIsReplayedWhenSnapshotsAreMissing() throws {
            let scene = try Scene("nosnap")
            var generator = EventGenerator(seed: 31, customers: 200, step: 600_000)
            try process(scene, &generator, 5_000, snapshotEvery: "1h").stop()
            let collector = try JournalCollector(scene)
            try process(scene, &generator, 500, snapshotEvery: "1h").kill9()
            try deleteSnapshots(scene)
            let restarted = try process(scene, &generator, 500, snapshotEvery: "1h")
            #expect(restarted.log.contains("from=genesis"), "\(restarted.log)")
            try restarted.stop()
            try Auditor(scene).run(collector)
        }

        @Test func corruptSnapshotFallsBackToThePreviousOne() throws {
            let scene = try Scene("flip", partitions: 1)
            var generator = EventGenerator(seed: 32, customers: 500, step: 600_000)
            try process(scene, &generator, 3_000, snapshotEvery: "1h").stop()
            let collector = try JournalCollector(scene)
            try process(scene, &generator, 1_000, snapshotEvery: "1h").stop()
            let files = try snapshots(of: scene)
            #expect(files.count == 2)
            let newest = scene.folder.url(try #require(files.last))
            var bytes = try Data(contentsOf: newest)
            bytes[bytes.count / 2] ^= 4
            try bytes.write(to: newest)
            let restarted = try process(scene, &generator, 1_000, snapshotEvery: "1h")
            try restarted.stop()
            #expect(restarted.log.contains("code=snapshot_unusable"))
            #expect(restarted.log.contains("from=\"snapshot of batch"), "\(restarted.log)")
            try Auditor(scene).run(collector)
        }
    }
}
