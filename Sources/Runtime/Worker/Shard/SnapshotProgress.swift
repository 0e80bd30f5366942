// Writes one snapshot of a shard (the customer state of one partition) in short steps. Between the steps, the worker
// keeps applying groups of records, which are called slices.
import Engine
import Model
import Threads

final class SnapshotProgress {
    /// The time budget per step, in ms.
    private static let stepMilliseconds: Int64 = 2
    /// A slice that fires this many timers takes several ms, during which no record is applied. To avoid prolonging
    /// that pause, the next snapshot step encodes only one chunk.
    private static let longSliceTimerCount: UInt64 = 500

    let identity: SnapshotIdentity
    var batch: UInt64 { identity.batch }
    let customers: Int
    private let sink: any SnapshotSink
    private let bounds: BatchBounds
    private let clock: TrustedClock
    private let startedAt: Int64
    /// The number of timers that the engine had fired at the previous step.
    private var firedAtLastStep: UInt64
    private var isEncoded = false
    private var isPublishing = false

    enum State: Equatable {
        case writing
        /// The file has its final name.
        case published(WorkerStatus.Snapshot)
        case failed(SnapshotFailure)
    }

    /// Starts a snapshot of the current state. The shard's batch must have just been sealed for commit, with nothing
    /// applied since.
    init(_ shard: Shard, group: String, storage: any SnapshotStorage, clock: TrustedClock) throws(SnapshotFailure) {
        precondition(shard.pending.isEmpty, "a snapshot must start at the end of a batch")
        identity = shard.snapshotIdentity(group: group)
        bounds = shard.bounds
        self.clock = clock
        startedAt = clock.elapsed()
        firedAtLastStep = shard.engine.firedDeadlines
        customers = shard.engine.customerCount
        sink = try storage.begin(identity)
        let header = ByteBuffer(capacity: 256)
        header.append(shard.previousVersion ?? .zero)
        shard.engine.beginSnapshot(into: header)
        sink.write(header)
    }

    /// Splits a snapshot's first chunk into the digest of the previous rules version, if there is one, and the engine's
    /// own header.
    static func split(header: UnsafeRawBufferPointer) throws(Engine.CorruptState) -> (
        previousVersion: Digest?, engine: UnsafeRawBufferPointer
    ) {
        do throws(ByteReader.CorruptDataError) {
            var reader = ByteReader(header)
            let digest = try reader.readDigest()
            return (digest == .zero ? nil : digest, try reader.readBytes(reader.remaining))
        } catch { throw Engine.CorruptState(reason: "the header is truncated") }
    }

    /// Returns true if the snapshot buffer is full. In that case, no slice may be applied until the writer has caught
    /// up.
    func isFull(_ engine: Engine) -> Bool { engine.snapshotBufferedBytes + sink.pending > bounds.snapshotBufferBytes }

    /// Encodes the next chunks and queues them for writing. Publishes the file once it is on disk and its batch is
    /// committed.
    func step(_ engine: Engine, isCommitted: Bool) -> State {
        if let failure = sink.failure { return .failed(failure) }
        // Shorten the step if many timers have just fired, unless the snapshot buffer is filling up. The engine copies
        // a customer into that buffer when it changes a customer that the snapshot has not encoded yet, and a full
        // buffer blocks the worker.
        let shortensStep =
            engine.firedDeadlines - firedAtLastStep >= SnapshotProgress.longSliceTimerCount
            && engine.snapshotBufferedBytes < bounds.snapshotBufferBytes / 8
        firedAtLastStep = engine.firedDeadlines
        let until = clock.elapsed() + (shortensStep ? 0 : SnapshotProgress.stepMilliseconds)
        while !isEncoded && sink.pending < bounds.snapshotBufferBytes / 2 {
            encodeChunk(of: engine)
            if clock.elapsed() >= until { break }
        }
        if sink.isPublished {
            let now = clock.elapsed()
            return .published(.init(writtenAt: now, milliseconds: now - startedAt, bytes: sink.bytes))
        }
        if sink.isDurable && isCommitted && !isPublishing {
            isPublishing = true
            sink.publish()
        }
        return .writing
    }

    private func encodeChunk(of engine: Engine) {
        let chunk = ByteBuffer(capacity: bounds.snapshotChunkTargetBytes + 4_096)
        let hasMore = engine.continueSnapshot(into: chunk, limit: bounds.snapshotChunkTargetBytes)
        if chunk.count > 0 { sink.write(chunk) }
        if !hasMore {
            engine.endSnapshot()
            sink.finish()
            isEncoded = true
        }
    }

    func drop(_ engine: Engine) {
        engine.endSnapshot()
        sink.drop()
    }
}

extension Shard {
    /// The identity of a snapshot of the last sealed batch.
    func snapshotIdentity(group: String) -> SnapshotIdentity {
        SnapshotIdentity(
            group: group, topics: inputs.map(\.partition.topic), shard: index, batch: sealed.batch, chain: sealed.chain,
            journalRecord: sealed.record)
    }
}
