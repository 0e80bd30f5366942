// Writes the snapshot with which a genesis begins, if it does not begin empty. Unlike every other snapshot, it must exist
// before its journal record is committed.
import Engine
import Model

extension SnapshotStorage {
    /// Returns once the snapshot has its final name. Calls `pause` while it waits for the disk.
    package func publish(
        _ engine: Engine, as identity: SnapshotIdentity, previousVersion: Digest?, pause: () throws -> Void
    ) throws {
        let sink = try begin(identity)
        func wait(until isDone: () -> Bool) throws {
            while sink.failure == nil && !isDone() { try pause() }
            if let failure = sink.failure { throw failure }
        }
        let header = ByteBuffer()
        header.append(previousVersion ?? .zero)
        engine.beginSnapshot(into: header)
        defer { engine.endSnapshot() }
        sink.write(header)
        var hasMore = true
        while hasMore {
            try wait { sink.pending < Limits.snapshotBufferBytes }
            let chunk = ByteBuffer()
            hasMore = engine.continueSnapshot(into: chunk, limit: 500_000)
            if chunk.count > 0 { sink.write(chunk) }
        }
        sink.finish()
        try wait { sink.isDurable }
        sink.publish()
        try wait { sink.isPublished }
    }
}
