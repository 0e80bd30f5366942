// Measures writing snapshots while a worker is at full load, and restoring from a snapshot.
import CMemory
import Glibc
import Model
import SnapshotStore
import Synchronization
import Threads
import Worker

/// Runs a worker that loads its customers and then keeps applying clicks and purchases while it writes snapshots of its
/// state. A new worker then restores from the last snapshot.
struct SnapshotBench {
    private let customers: Int
    private let cluster: MemoryCluster
    private let scratch: ScratchStorage
    private let stalls = StallTracker()

    /// The number of clicks and purchases after the initial orders. It is large enough that the input never runs out.
    private static let mixedEventCount = 2_000_000_000
    private static let baselineSeconds = 3.0

    init(customers: Int) throws(TextFailure) {
        self.customers = customers
        scratch = try ScratchStorage()
        let workload = Workload(customers: customers, mixed: SnapshotBench.mixedEventCount)
        cluster = MemoryCluster(workload, limit: workload.firstMixedEvent)
    }

    func measure(writing: Bool, restoring: Bool) throws(TextFailure) -> [BenchMeasurement] {
        let run = WorkerRun(cluster, storage: scratch.storage, snapshotEvery: 5_000, probe: stalls.probe)
        run.start()
        let workload = cluster.workload
        try run.wait(for: "the customers to load") { run.committedOffset >= workload.firstMixedEvent }
        var measurements = [BenchMeasurement("snapshot_customers", Double(customers), "customers")]
        let writeStalls = writing ? try measureWriting(run, &measurements) : nil
        let stateBytes = SnapshotBench.stateBytes(run)
        try run.stop()
        if let writeStalls {
            measurements.append(
                BenchMeasurement(
                    "snapshot_longest_stop", writeStalls.longest, "ms",
                    over: try baselineStall(within: writeStalls.seconds),
                    "the longest stall of a thread that polls the clock while another compresses and writes snapshot data"
                ))
        }
        if restoring { measurements += try measureRestore(stateBytes) }
        return measurements
    }

    /// Returns the longest stall during snapshot writes in ms, and the length of the measurement in seconds.
    private func measureWriting(
        _ run: WorkerRun, _ measurements: inout [BenchMeasurement]
    ) throws(TextFailure) -> (longest: Double, seconds: Double) {
        let stateBytes = SnapshotBench.stateBytes(run)
        // The state keeps growing during the measurement. Reserve memory for that growth, so that the time the host
        // takes to allocate pages is not measured.
        let reserve = MemoryReserve(bytes: stateBytes / 2)
        defer { reserve.end() }
        cluster.makeAvailable(upTo: .max)
        let stats = try measureStalls(run, reserve)
        cluster.makeAvailable(upTo: run.committedOffset)
        measurements += [
            BenchMeasurement(
                "snapshot_time", stats.snapshotSeconds, "s", over: SnapshotBench.copySeconds(bytes: stateBytes),
                "copying the same state in memory"),
            BenchMeasurement(
                "snapshot_longest_own_stop", stats.withSnapshot.cpuTime, "ms", over: stats.withoutSnapshot.cpuTime,
                "the same measurement while no snapshot is written"),
            BenchMeasurement(
                "snapshot_extra_memory", Double(stats.extraBytes) / 1e6, "MB", over: Double(stateBytes) / 1e6,
                "the size of the state"),
        ]
        return (stats.withSnapshot.wall, stats.seconds)
    }

    /// Returns the longest stall that the machine itself causes, in ms. A host may take processors away from a virtual
    /// machine when all processors are busy.
    private func baselineStall(within seconds: Double) throws(TextFailure) -> Double {
        let newest = try newestSnapshot()
        do throws(SnapshotFailure) {
            var chunks: [[UInt8]] = []
            try scratch.storage.load(newest) {
                if chunks.count < SnapshotBench.baselineChunks { chunks.append(Array($0)) }
            }
            var (file, written) = (try scratch.storage.beginFile(newest), 0)
            let clock = ClockPoller()
            defer { clock.end() }
            let endTime = Machine.seconds() + seconds
            var next = 0
            while Machine.seconds() < endTime {
                let chunk = ByteBuffer(capacity: chunks[next].count)
                chunks[next].withUnsafeBytes { chunk.append(contentsOf: $0) }
                file.write(chunk)
                next = (next + 1) % chunks.count
                written += chunk.count
                if written > SnapshotBench.baselineFileBytes {
                    file.drop()
                    (file, written) = (try scratch.storage.beginFile(newest), 0)
                }
                while file.pending > Limits.snapshotBufferBytes { Machine.pause(milliseconds: 1) }
            }
            let longest = clock.stalls.takeLongest().wall
            if let failure = file.failure { throw failure }
            file.drop()
            return longest
        } catch { throw TextFailure(text: error.text) }
    }

    private static let baselineChunks = 64
    /// The total size of the chunks in one file, before compression.
    private static let baselineFileBytes = 1 << 30

    private func newestSnapshot() throws(TextFailure) -> SnapshotIdentity {
        guard let newest = scratch.storage.list(group: "bench", shard: 0).usable.first else {
            throw TextFailure(text: "there is no snapshot to read")
        }
        return newest
    }

    private static func stateBytes(_ run: WorkerRun) -> Int { run.worker.status.shards.first?.stateBytes ?? 0 }

    private struct SnapshotStats {
        /// The longest stalls without and with a snapshot in progress, in ms.
        var withoutSnapshot, withSnapshot: (wall: Double, cpuTime: Double)
        /// The length of the period in which stalls were measured with snapshots in progress.
        var seconds: Double
        /// The duration of the last snapshot.
        var snapshotSeconds: Double
        /// The peak increase in resident memory during the snapshots, excluding the growth of the state.
        var extraBytes: Int
    }

    /// Measures the worker's stalls, first in a pause between snapshots and then while it writes two snapshots.
    private func measureStalls(_ run: WorkerRun, _ reserve: MemoryReserve) throws(TextFailure) -> SnapshotStats {
        // Wait for a snapshot to finish. The baseline period is short enough to fit into the pause before the next one.
        // Then release the memory that the allocator kept from earlier snapshots, so that it does not count towards the
        // baseline.
        let earlier = run.snapshotCount
        try run.wait(for: "a pause between snapshots") { run.snapshotCount > earlier }
        Machine.releaseFreeMemory()
        let endTime = Machine.seconds() + SnapshotBench.baselineSeconds
        _ = stalls.takeLongest()
        try run.wait(for: "mixed events") { Machine.seconds() > endTime }
        let withoutSnapshot = stalls.takeLongest()
        let overheadBytes = { Machine.residentBytes() - SnapshotBench.stateBytes(run) - reserve.reservedBytes }
        let base = overheadBytes()
        var peak = base
        let before = run.snapshotCount
        try run.wait(for: "a snapshot under load") {
            peak = max(peak, overheadBytes())
            return run.snapshotCount >= before + 2
        }
        return SnapshotStats(
            withoutSnapshot: withoutSnapshot, withSnapshot: stalls.takeLongest(), seconds: Machine.seconds() - endTime,
            snapshotSeconds: Double(run.snapshot?.milliseconds ?? 0) / 1e3, extraBytes: peak - base)
    }

    private func measureRestore(_ stateBytes: Int) throws(TextFailure) -> [BenchMeasurement] {
        let reserve = MemoryReserve(bytes: stateBytes)
        let seconds = try restoreSeconds()
        reserve.end()
        let reading = try readSeconds()
        // Restore again without reserving memory beforehand, after the host has had time to reclaim the unused memory.
        Machine.pause(milliseconds: SnapshotBench.idleMilliseconds)
        let touching = SnapshotBench.touchSeconds(bytes: stateBytes)
        Machine.pause(milliseconds: SnapshotBench.idleMilliseconds)
        let cold = try restoreSeconds()
        return [
            BenchMeasurement("restore_time", seconds, "s", over: reading, "reading and decompressing the same file"),
            BenchMeasurement(
                "restore_idle_machine_time", cold, "s", over: touching, "touching the same amount of memory"),
        ]
    }

    /// How long to wait for the host to reclaim unused memory.
    private static let idleMilliseconds: UInt32 = 5_000

    /// Returns the time from the start of a worker until it applies its first new record.
    private func restoreSeconds() throws(TextFailure) -> Double {
        let first = Int64(cluster.limit)
        let startTime = Machine.nanoseconds()
        cluster.makeAvailable(upTo: .max)
        let timer = FirstRecordTimer(after: first)
        let run = WorkerRun(cluster, storage: scratch.storage, probe: timer.probe)
        run.start()
        try run.wait(for: "the first event after the restore") { timer.time != nil }
        let seconds = Double((timer.time ?? startTime) - startTime) / 1e9
        cluster.makeAvailable(upTo: run.committedOffset)
        try run.stop()
        return seconds
    }

    private static func touchSeconds(bytes: Int) -> Double {
        let startTime = Machine.seconds()
        let reserve = MemoryReserve(bytes: bytes)
        defer { reserve.end() }
        return Machine.seconds() - startTime
    }

    private func readSeconds() throws(TextFailure) -> Double {
        let newest = try newestSnapshot()
        let startTime = Machine.seconds()
        do throws(SnapshotFailure) { try scratch.storage.load(newest) { _ in } } catch {
            throw TextFailure(text: error.text)
        }
        return Machine.seconds() - startTime
    }

    private static func copySeconds(bytes: Int) -> Double {
        let from = UnsafeMutableRawPointer.allocate(byteCount: max(1, bytes), alignment: 64)
        let to = UnsafeMutableRawPointer.allocate(byteCount: max(1, bytes), alignment: 64)
        defer {
            from.deallocate()
            to.deallocate()
        }
        memset(from, 1, bytes)
        memset(to, 2, bytes)
        return Machine.fastest {
            memcpy(to, from, bytes)
            rfmd_is_read(to)
        }
    }
}

/// Tracks the longest gap between two records that a worker applies, and the most CPU time that its thread used in any
/// one gap.
final class StallTracker: Sendable {
    private let last = Atomic<Int64>(0)
    private let longest = Atomic<Int64>(0)
    private let longestCPUTime = Atomic<Int64>(0)
    /// The thread's CPU time at the last sample, in ns.
    private let cpu = Atomic<Int64>(0)

    /// Reading the CPU time costs a system call, so it is sampled only every `sampleInterval` records and after a gap
    /// longer than `stallThresholdNanoseconds`. A stall's CPU time can therefore include the time spent on up to
    /// `sampleInterval` earlier records.
    private static let sampleInterval: Int64 = 64
    private static let stallThresholdNanoseconds: Int64 = 1_000_000

    /// Only the worker's thread may call the probe.
    var probe: RecordProbe {
        { [self] number in
            let now = Machine.nanoseconds()
            let before = last.exchange(now, ordering: .relaxed)
            let gap = before == 0 ? 0 : now - before
            if gap > longest.load(ordering: .relaxed) { longest.store(gap, ordering: .relaxed) }
            if gap > StallTracker.stallThresholdNanoseconds || number % StallTracker.sampleInterval == 0 {
                let cpuNow = Int64(Machine.cpuSeconds * 1e9)
                let cpuTime = cpuNow - cpu.exchange(cpuNow, ordering: .relaxed)
                if gap > StallTracker.stallThresholdNanoseconds && cpuTime > longestCPUTime.load(ordering: .relaxed) {
                    longestCPUTime.store(cpuTime, ordering: .relaxed)
                }
            }
        }
    }

    /// Returns the longest gaps in ms and resets them. `wall` is elapsed time. `cpuTime` is CPU time, and covers only
    /// stalls longer than 1 ms.
    func takeLongest() -> (wall: Double, cpuTime: Double) {
        (
            Double(longest.exchange(0, ordering: .relaxed)) / 1e6,
            Double(longestCPUTime.exchange(0, ordering: .relaxed)) / 1e6
        )
    }
}

/// A thread that does nothing but read the clock until it is stopped.
private final class ClockPoller {
    let stalls: StallTracker
    private let stopFlag: StopFlag
    private let thread: SystemThread

    private final class StopFlag: Sendable { let isSet = Atomic(false) }

    init() {
        let (stalls, stopFlag) = (StallTracker(), StopFlag())
        (self.stalls, self.stopFlag) = (stalls, stopFlag)
        thread = SystemThread("clock") {
            let sample = stalls.probe
            var number: Int64 = 0
            while !stopFlag.isSet.load(ordering: .relaxed) {
                sample(number)
                number += 1
            }
        }
    }

    func end() {
        stopFlag.isSet.store(true, ordering: .relaxed)
        thread.join()
    }
}

/// Captures the time at which the worker first applies a record numbered `first` or higher.
private final class FirstRecordTimer: Sendable {
    private let first: Int64
    private let appliedAtNanoseconds = Atomic<Int64>(0)

    init(after first: Int64) { self.first = first }

    var probe: RecordProbe {
        { [self] number in
            if number >= first && appliedAtNanoseconds.load(ordering: .relaxed) == 0 {
                appliedAtNanoseconds.store(Machine.nanoseconds(), ordering: .releasing)
            }
        }
    }

    /// The time in ns, or nil if no such record has been applied yet.
    var time: Int64? {
        let time = appliedAtNanoseconds.load(ordering: .acquiring)
        return time == 0 ? nil : time
    }
}
