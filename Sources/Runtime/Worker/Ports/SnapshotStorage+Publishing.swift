// Writes the snapshot with which a genesis begins, if it does not begin empty. Unlike every other snapshot, it must exist
// before its journal record is committed. Such a genesis has no batch 0, so that a lost snapshot can never fall back to
// an empty state.
import Codec
import Engine
import Model

extension SnapshotStorage {
    /// Publishes `engine` as batch 1 of `genesis`, which continues the state of `earlier`. Returns once the snapshot has
    /// its final name. Calls `pause` while it waits for the disk.
    package func publishFirstBatch(
        _ engine: Engine, of genesis: Genesis, after earlier: Genesis, shard: Int32, offsets: [String: Int64],
        version: (digest: Digest, previous: Digest?, topics: [String]), pause: () throws -> Void
    ) throws -> (record: JournalRecord, snapshot: SnapshotIdentity) {
        var genesis = genesis
        // Even for false, this writes the entry with the empty name, which makes `beginsWithState` true.
        genesis.outlivesInputs = genesis.outlivesInputs || earlier.outlivesInputs
        genesis.hasFixedHashKey = earlier.hasFixedHashKey
        if !earlier.hasFixedHashKey { genesis.id.low = earlier.id.low }
        var record = JournalRecord(
            genesis: genesis, shard: shard, batch: 1, slices: [], offsets: offsets, version: version.digest,
            clock: engine.clock, effects: .zero)
        let bytes = record.seal(after: .zero)
        let identity = SnapshotIdentity(
            group: genesis.group, topics: version.topics, shard: shard, batch: 1, chain: record.chain,
            journalRecord: bytes)
        let sink = try begin(identity)
        func wait(until isDone: () -> Bool) throws {
            while sink.failure == nil && !isDone() { try pause() }
            if let failure = sink.failure { throw failure }
        }
        let header = ByteBuffer()
        header.append(version.previous ?? .zero)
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
        return (record, identity)
    }
}
