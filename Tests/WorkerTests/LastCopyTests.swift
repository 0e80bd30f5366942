// Tests that the last snapshots and the last copies of a stop share one deadline, within which systemd still waits.
import Codec
import Model
import Synchronization
import TestSupport
import Testing
import Threads

@testable import Bench
@testable import Worker

@Suite struct LastCopyTests {
    /// Lets a snapshot take 40 s, and a copy take for ever. Only these two move the time.
    private final class SlowMachine: WorkerObserver, Housekeeper, SnapshotCopier {
        let time = Atomic<Int64>(0)
        let snapshots = Atomic(0)

        func observe(_ event: WorkerEvent, worker: Int) {
            guard case .snapshotWritten = event else { return }
            snapshots.add(1, ordering: .relaxed)
            time.add(40_000, ordering: .relaxed)
        }

        func isHurrying(shard: Int32) -> Bool {
            time.add(1_000, ordering: .relaxed)
            return true
        }

        func offer(_ snapshot: SnapshotIdentity, journalStart: UInt64) {}
        func hurry(shard: Int32) {}
        func failure(ofShard shard: Int32) -> String? { nil }
        func cleanUp(_ request: CleanUp) {}
    }

    @Test func aSlowSnapshotLeavesItsCopyOnlyTheRestOfTheMinute() throws {
        let cluster = MemoryCluster(Workload(customers: 10, mixed: 0), limit: 0)
        let (machine, scratch) = (SlowMachine(), try ScratchStorage())
        let options = WorkerOptions(
            number: 0, group: "g", partitions: 1, topics: MemoryCluster.outputs, format: .structured, source: "s",
            version: WorkerRun.version, emitFrom: nil, snapshotInterval: 3_600_000, snapshotsKept: 1,
            allowsRebuild: false)
        var ports = WorkerPorts(
            source: { MemorySource(cluster, worker: 0, probe: { _ in }) }, sink: { MemorySink(cluster) },
            reader: { MemoryReader(cluster) }, executors: ThreadExecutorFactory(), storage: scratch.storage,
            housekeeper: machine, clock: TrustedClock(interval: { machine.time.load(ordering: .relaxed) }),
            randomID: { Digest(high: 1, low: 2) }, observer: machine)
        ports.copier = machine
        let worker = Worker(options, ports)
        worker.start()
        try wait(for: "the worker to run", seconds: 20) { worker.status.phase == .running }
        worker.requestStop()
        try wait(for: "the worker to stop", seconds: 20) { worker.ending != nil }
        let (snapshots, time) = (machine.snapshots.load(ordering: .relaxed), machine.time.load(ordering: .relaxed))
        #expect(snapshots == 1)
        #expect(time == 60_000)
    }
}
