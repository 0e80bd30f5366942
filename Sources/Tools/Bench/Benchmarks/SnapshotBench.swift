// Measures writing snapshots while a worker is at full load, and restoring from a snapshot.
import CMemory
import Glibc
import Model
import SnapshotStore
import Synchronization
import Worker

/// A worker loads its customers and then keeps applying mixed events while it writes snapshots. A new worker then
/// restores from the last snapshot.
struct SnapshotBench {
    private let customers: Int
    private let cluster: MemoryCluster
    private let scratch: ScratchStorage
    private let gaps = Gaps()

    /// Enough mixed events that the input never runs out.
    private static let plenty = 2_000_000_000
    private static let baselineSeconds = 3.0

    init(customers: Int) throws(BenchFailure) {
        self.customers = customers
        scratch = try ScratchStorage()
        let workload = Workload(customers: customers, mixed: SnapshotBench.plenty)
        cluster = MemoryCluster(workload, limit: workload.mixedFrom)
    }

    func measure(writing: Bool, restoring: Bool) throws(BenchFailure) -> [Figure] {
        let run = WorkerRun(cluster, vault: scratch.vault, snapshotEvery: 5_000, probe: gaps.probe)
        run.start()
        let workload = cluster.workload
        try run.wait(for: "the customers to load") { run.position >= workload.mixedFrom }
        var figures = [Figure("snapshot_customers", Double(customers), "customers")]
        let stops = writing ? try measureWriting(run, &figures) : nil
        let stateBytes = SnapshotBench.stateBytes(run)
        try run.stop()
        if let stops {
            figures.append(
                Figure(
                    "snapshot_longest_stop", stops.longest, "ms", over: try bareStop(within: stops.seconds),
                    "that of a thread which only looks at the clock while another packs and writes as much"))
        }
        if restoring { figures += try measureRestore(stateBytes) }
        return figures
    }

    /// Returns the longest stall while snapshots were being written, in ms, and the length of the observation in
    /// seconds.
    private func measureWriting(
        _ run: WorkerRun, _ figures: inout [Figure]
    ) throws(BenchFailure) -> (longest: Double, seconds: Double) {
        let stateBytes = SnapshotBench.stateBytes(run)
        // The state keeps growing during the measurement, because entries are added.
        let reserve = MemoryReserve(bytes: stateBytes / 2)
        defer { reserve.end() }
        cluster.arrive(upTo: .max)
        let watch = try watch(run, reserve)
        cluster.arrive(upTo: run.position)
        figures += [
            Figure(
                "snapshot_time", watch.snapshotSeconds, "s", over: SnapshotBench.copySeconds(bytes: stateBytes),
                "a copy of the same state in memory"),
            Figure(
                "snapshot_longest_own_stop", watch.disturbed.own, "ms", over: watch.undisturbed.own,
                "the same while none is written"),
            Figure(
                "snapshot_extra_memory", Double(watch.extraBytes) / 1e6, "MB", over: Double(stateBytes) / 1e6,
                "the state"),
        ]
        return (watch.disturbed.any, watch.seconds)
    }

    /// Returns the longest stall that the machine itself causes, in ms. A host may take processors away from a virtual
    /// machine while all of them are busy.
    private func bareStop(within seconds: Double) throws(BenchFailure) -> Double {
        let newest = try newestSnapshot()
        do throws(SnapshotFailure) {
            var chunks: [[UInt8]] = []
            try scratch.vault.load(newest) { if chunks.count < SnapshotBench.bareChunks { chunks.append(Array($0)) } }
            var (file, written) = (try scratch.vault.beginFile(newest), 0)
            let clock = ClockWatch()
            defer { clock.end() }
            let until = Machine.seconds() + seconds
            var next = 0
            while Machine.seconds() < until {
                let chunk = ByteBuffer(capacity: chunks[next].count)
                chunks[next].withUnsafeBytes { chunk.append(contentsOf: $0) }
                file.write(chunk)
                next = (next + 1) % chunks.count
                written += chunk.count
                if written > SnapshotBench.bareFileBytes {
                    file.drop()
                    (file, written) = (try scratch.vault.beginFile(newest), 0)
                }
                while file.pending > Limits.snapshotBufferBytes { Machine.pause(milliseconds: 1) }
            }
            let longest = clock.gaps.takeLongest().any
            if let failure = file.failure { throw failure }
            file.drop()
            return longest
        } catch { throw BenchFailure(message: error.text) }
    }

    private static let bareChunks = 64
    /// The total size of the chunks in one file, before compression.
    private static let bareFileBytes = 1 << 30

    private func newestSnapshot() throws(BenchFailure) -> SnapshotIdentity {
        guard let newest = scratch.vault.list(group: "bench", shard: 0).usable.first else {
            throw BenchFailure(message: "there is no snapshot to read")
        }
        return newest
    }

    private static func stateBytes(_ run: WorkerRun) -> Int { run.worker.status.shards.first?.stateBytes ?? 0 }

    private struct Watch {
        /// The longest stalls without and with a snapshot in progress, in ms.
        var undisturbed, disturbed: (any: Double, own: Double)
        /// How long stalls were observed with snapshots in progress, and how long the last snapshot took.
        var seconds, snapshotSeconds: Double
        /// The peak resident memory, minus the resident memory before the snapshots and the growth of the state since
        /// then.
        var extraBytes: Int
    }

    private func watch(_ run: WorkerRun, _ reserve: MemoryReserve) throws(BenchFailure) -> Watch {
        // Wait for a snapshot to finish. The pause before the next one is longer than the baseline period, so the
        // baseline fits into it. Then release the memory that the allocator kept from earlier snapshots, so that it
        // does not count towards the baseline.
        let earlier = run.snapshotCount
        try run.wait(for: "a pause between snapshots") { run.snapshotCount > earlier }
        Machine.giveBackMemory()
        let until = Machine.seconds() + SnapshotBench.baselineSeconds
        _ = gaps.takeLongest()
        try run.wait(for: "mixed events") { Machine.seconds() > until }
        let undisturbed = gaps.takeLongest()
        let besidesState = { Machine.residentBytes() - SnapshotBench.stateBytes(run) - reserve.held }
        let base = besidesState()
        var peak = base
        let before = run.snapshotCount
        try run.wait(for: "a snapshot under load") {
            peak = max(peak, besidesState())
            return run.snapshotCount >= before + 2
        }
        return Watch(
            undisturbed: undisturbed, disturbed: gaps.takeLongest(), seconds: Machine.seconds() - until,
            snapshotSeconds: Double(run.snapshot?.milliseconds ?? 0) / 1e3, extraBytes: peak - base)
    }

    private func measureRestore(_ stateBytes: Int) throws(BenchFailure) -> [Figure] {
        let reserve = MemoryReserve(bytes: stateBytes)
        let seconds = try restoreSeconds()
        reserve.end()
        let reading = try readSeconds()
        // Restore again without a reserve, after the host has had time to reclaim the unused memory.
        Machine.pause(milliseconds: SnapshotBench.idleMilliseconds)
        let touching = SnapshotBench.touchSeconds(bytes: stateBytes)
        Machine.pause(milliseconds: SnapshotBench.idleMilliseconds)
        let cold = try restoreSeconds()
        return [
            Figure("restore_time", seconds, "s", over: reading, "reading and decompressing the same file"),
            Figure("restore_idle_machine_time", cold, "s", over: touching, "touching as much memory"),
        ]
    }

    /// The time after which a host has reclaimed unused memory.
    private static let idleMilliseconds: UInt32 = 5_000

    /// Returns the time from the start of a worker until it applies its first new record.
    private func restoreSeconds() throws(BenchFailure) -> Double {
        let first = Int64(cluster.limit)
        let began = Machine.nanoseconds()
        cluster.arrive(upTo: .max)
        let moment = Moment(after: first)
        let run = WorkerRun(cluster, vault: scratch.vault, probe: moment.probe)
        run.start()
        try run.wait(for: "the first event after the restore") { moment.at != nil }
        let seconds = Double((moment.at ?? began) - began) / 1e9
        cluster.arrive(upTo: run.position)
        try run.stop()
        return seconds
    }

    private static func touchSeconds(bytes: Int) -> Double {
        let began = Machine.seconds()
        let reserve = MemoryReserve(bytes: bytes)
        defer { reserve.end() }
        return Machine.seconds() - began
    }

    private func readSeconds() throws(BenchFailure) -> Double {
        let newest = try newestSnapshot()
        let began = Machine.seconds()
        do throws(SnapshotFailure) { try scratch.vault.load(newest) { _ in } } catch {
            throw BenchFailure(message: error.text)
        }
        return Machine.seconds() - began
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
final class Gaps: Sendable {
    private let last = Atomic<Int64>(0)
    private let longest = Atomic<Int64>(0)
    private let longestOwn = Atomic<Int64>(0)
    /// The thread's CPU time at the last sample, in ns.
    private let cpu = Atomic<Int64>(0)

    /// Reading the CPU time costs a system call, so it is sampled only every `sampleInterval` records and after a gap
    /// longer than `stallThreshold` ns. The CPU time of a stall can therefore include that of up to `sampleInterval`
    /// records.
    private static let every: Int64 = 64
    private static let stop: Int64 = 1_000_000

    /// Only the worker's thread may call the probe.
    var probe: RecordProbe {
        { [self] number in
            let now = Machine.nanoseconds()
            let before = last.exchange(now, ordering: .relaxed)
            let gap = before == 0 ? 0 : now - before
            if gap > longest.load(ordering: .relaxed) { longest.store(gap, ordering: .relaxed) }
            if gap > Gaps.stop || number % Gaps.every == 0 {
                let cpuNow = Int64(Machine.cpuSeconds * 1e9)
                let own = cpuNow - cpu.exchange(cpuNow, ordering: .relaxed)
                if gap > Gaps.stop && own > longestOwn.load(ordering: .relaxed) {
                    longestOwn.store(own, ordering: .relaxed)
                }
            }
        }
    }

    /// Returns the longest gaps in ms and resets them. `wall` is elapsed time. `cpuTime` is CPU time, and covers only
    /// stalls longer than 1 ms.
    func takeLongest() -> (any: Double, own: Double) {
        (
            Double(longest.exchange(0, ordering: .relaxed)) / 1e6,
            Double(longestOwn.exchange(0, ordering: .relaxed)) / 1e6
        )
    }
}

/// A thread that does nothing but read the clock until it is stopped.
private final class ClockWatch {
    let gaps: Gaps
    private let ends: Ending
    private let thread: SystemThread

    private final class Ending: Sendable { let isAskedFor = Atomic(false) }

    init() {
        let (gaps, ends) = (Gaps(), Ending())
        (self.gaps, self.ends) = (gaps, ends)
        thread = SystemThread("clock") {
            let look = gaps.probe
            var number: Int64 = 0
            while !ends.isAskedFor.load(ordering: .relaxed) {
                look(number)
                number += 1
            }
        }
    }

    func end() {
        ends.isAskedFor.store(true, ordering: .relaxed)
        thread.join()
    }
}

/// Records when the first record with a number of at least `first` was applied.
private final class Moment: Sendable {
    private let first: Int64
    private let seen = Atomic<Int64>(0)

    init(after first: Int64) { self.first = first }

    var probe: RecordProbe {
        { [self] number in
            if number >= first && seen.load(ordering: .relaxed) == 0 {
                seen.store(Machine.nanoseconds(), ordering: .releasing)
            }
        }
    }

    /// The time in ns, or nil if no such record has been applied yet.
    var at: Int64? {
        let at = seen.load(ordering: .acquiring)
        return at == 0 ? nil : at
    }
}
