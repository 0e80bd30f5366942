// Delays the encoding of some snapshots, as a busy writer thread would, so that simulation runs cover customers who are
// erased or merged away while a snapshot is being written.
import Codec
import Model
import Worker

final class SlowSnapshotStorage: SnapshotStorage, @unchecked Sendable {
    private let real: any SnapshotStorage
    private let world: World
    private unowned let process: SimulatedProcess

    init(_ real: any SnapshotStorage, _ world: World, _ process: SimulatedProcess) {
        self.real = real
        self.world = world
        self.process = process
    }

    func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink {
        let sink = try real.begin(identity)
        let isSlow = world.options.hasIdentity || world.options.hasRestores
        return isSlow ? SlowSnapshotSink(sink, shard: identity.shard, world, process) : sink
    }

    func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure]) {
        real.list(group: group, shard: shard)
    }

    func load(_ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
        throws(SnapshotFailure)
    {
        var chunks: [[UInt8]] = []
        try real.load(identity) { (chunk) throws(SnapshotFailure) in
            if identity.batch == 1 { chunks.append(Array(chunk)) }
            try body(chunk)
        }
        if identity.batch == 1 { world.disk.firstStates[identity.chain] = chunks }
    }

    func prune(group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool) -> UInt64? {
        real.prune(group: group, shard: shard, keep: keep, isCurrent: isCurrent)
    }

    func saveDiagnostics(group: String, shard: Int32, batch: UInt64, bytes: [UInt8]) throws(SnapshotFailure) -> String {
        try real.saveDiagnostics(group: group, shard: shard, batch: batch, bytes: bytes)
    }
}

private final class SlowSnapshotSink: SnapshotSink, @unchecked Sendable {
    private let real: any SnapshotSink
    private let shard: Int32
    private let world: World
    private unowned let process: SimulatedProcess
    private let busyUntil: Int64
    /// The shard's count of customer removals when the previous chunk was written.
    private var removals: Int

    init(_ real: any SnapshotSink, shard: Int32, _ world: World, _ process: SimulatedProcess) {
        self.real = real
        self.shard = shard
        self.world = world
        self.process = process
        busyUntil = world.scheduler.now + (world.random.one(in: 2) ? world.random.int64(0...500) : 0)
        removals = process.removals[shard] ?? 0
    }

    /// The number of queued bytes. During the delay, it reports a half-full buffer, which makes the worker pause the
    /// snapshot's encoding but keep processing records.
    var pending: Int {
        max(real.pending, world.scheduler.now < busyUntil ? world.options.bounds.snapshotBufferBytes / 2 : 0)
    }

    func write(_ chunk: ByteBuffer) {
        let latest = process.removals[shard] ?? 0
        if latest > removals {
            removals = latest
            world.statistics[.removalDuringSnapshot] += 1
            // This chunk holds the saved copies of the customers who changed after the snapshot began. The
            // `removalNotPreserved` mutation injects a bug by dropping it.
            if world.mutation == .removalNotPreserved { return }
        }
        real.write(chunk)
    }

    /// A killed command must stop waiting for its snapshot.
    var failure: SnapshotFailure? {
        process.isDead && process.workers.isEmpty ? .io(file: "", reason: "killed") : real.failure
    }
    func finish() { real.finish() }
    var isDurable: Bool { real.isDurable }
    var bytes: Int { real.bytes }
    func publish() { real.publish() }
    var isPublished: Bool { real.isPublished }
    func drop() { real.drop() }
}
