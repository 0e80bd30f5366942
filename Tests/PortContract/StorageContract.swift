// The contract of `SnapshotStorage` (Sources/Runtime/Worker/Ports/SnapshotPort.swift). Each clause tests one guarantee
// that both the simulated and the real implementations must provide.
import Model
import Worker

/// A test environment that gives one clause an empty snapshot folder.
package protocol StorageHarness: AnyObject {
    /// Opens the folder as the process `name`.
    func storage(_ name: String) throws -> any SnapshotStorage
    /// Sleeps briefly.
    func pause()
}

extension StorageHarness {
    func identity(_ batch: UInt64, shard: Int32 = 0, group: String = "g") -> SnapshotIdentity {
        SnapshotIdentity(
            group: group, topics: ["a", "b"], shard: shard, batch: batch,
            chain: Digest(high: batch, low: UInt64(shard)), journalRecord: [UInt8]("record \(batch)".utf8))
    }

    func waitFor(_ what: String, _ condition: () throws -> Bool) throws {
        for _ in 0..<10_000 {
            if try condition() { return }
            pause()
        }
        throw ContractViolation("timed out waiting for \(what)")
    }

    /// Returns the content of a batch's snapshot, in chunks of different sizes.
    func chunks(_ batch: UInt64) -> [[UInt8]] {
        [1, 70_000, 13].map { count in (0..<count).map { UInt8(truncatingIfNeeded: $0 &* Int(batch &+ 7)) } }
    }

    func write(_ identity: SnapshotIdentity, to storage: any SnapshotStorage) throws -> any SnapshotSink {
        let sink = try storage.begin(identity)
        for chunk in chunks(identity.batch) {
            let buffer = ByteBuffer()
            buffer.append(contentsOf: chunk)
            sink.write(buffer)
        }
        sink.finish()
        try waitFor("the file to be on disk") {
            if let failure = sink.failure { throw failure }
            return sink.isDurable
        }
        return sink
    }

    func publish(_ identity: SnapshotIdentity, to storage: any SnapshotStorage) throws {
        let sink = try write(identity, to: storage)
        sink.publish()
        try waitFor("the snapshot to be published") {
            if let failure = sink.failure { throw failure }
            return sink.isPublished
        }
    }

    func batches(_ storage: any SnapshotStorage, shard: Int32 = 0, group: String = "g") throws -> [UInt64] {
        let (usable, damaged) = storage.list(group: group, shard: shard)
        if let first = damaged.first { throw first }
        return usable.map(\.batch)
    }
}

package let storageContract: [Clause<any StorageHarness>] = [
    Clause("every process can list and load a published snapshot") { harness in
        let storage = try harness.storage("a")
        let identity = harness.identity(5)
        try harness.publish(identity, to: storage)
        for storage in [storage, try harness.storage("b")] {
            let (usable, damaged) = storage.list(group: "g", shard: 0)
            try require(usable == [identity] && damaged.isEmpty, "\(usable), \(damaged)")
            var bytes: [[UInt8]] = []
            try storage.load(identity) { (chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                bytes.append([UInt8](chunk))
            }
            try require(bytes == harness.chunks(5), "the loaded chunks differ from the written ones")
        }
    },
    Clause("unpublished and dropped snapshots are not listed") { harness in
        let storage = try harness.storage("a")
        let sink = try harness.write(harness.identity(5), to: storage)
        try require(!sink.isPublished && sink.pending == 0, "published too early, or bytes are still pending")
        try require(try harness.batches(storage).isEmpty, "listed before it was published")
        sink.drop()
        try harness.publish(harness.identity(6), to: storage)
        try require(try harness.batches(storage) == [6], "expected only the published snapshot")
    },
    Clause("snapshots are listed newest first, separately for each shard and group") { harness in
        let storage = try harness.storage("a")
        for batch in [5, 9, 7] { try harness.publish(harness.identity(UInt64(batch)), to: storage) }
        try harness.publish(harness.identity(6, shard: 1), to: storage)
        try harness.publish(harness.identity(8, group: "h"), to: storage)
        try require(try harness.batches(storage) == [9, 7, 5], "\(try harness.batches(storage))")
        try require(try harness.batches(storage, shard: 1) == [6], "wrong snapshots for the other shard")
        try require(try harness.batches(storage, group: "h") == [8], "wrong snapshots for the other group")
    },
    Clause("pruning keeps the newest snapshots, and removes nothing if there are too few") { harness in
        let storage = try harness.storage("a")
        try harness.publish(harness.identity(5), to: storage)
        try require(storage.prune(group: "g", shard: 0, keep: 2) { _ in true } == nil, "pruned with too few snapshots")
        for batch in [7, 9] { try harness.publish(harness.identity(UInt64(batch)), to: storage) }
        try harness.publish(harness.identity(6, shard: 1), to: storage)
        try require(
            storage.prune(group: "g", shard: 0, keep: 2) { _ in true } == 7, "expected the oldest retained batch")
        try require(try harness.batches(storage) == [9, 7], "\(try harness.batches(storage))")
        try require(try harness.batches(storage, shard: 1) == [6], "another shard's snapshot was pruned")
    },
    Clause("snapshots of another journal do not displace those of the current one") { harness in
        let storage = try harness.storage("a")
        for batch in [3, 4, 90, 95] { try harness.publish(harness.identity(UInt64(batch)), to: storage) }
        try require(storage.prune(group: "g", shard: 0, keep: 2) { $0.batch < 90 } == 3, "expected batch 3")
        try require(try harness.batches(storage).suffix(2) == [4, 3], "\(try harness.batches(storage))")
    },
    Clause("diagnostics are saved, and are not listed as a snapshot") { harness in
        let storage = try harness.storage("a")
        let path = try storage.saveDiagnostics(group: "g", shard: 0, batch: 5, bytes: [1, 2, 3])
        try require(!path.isEmpty, "expected the path of the diagnostics file")
        try require(try harness.batches(storage).isEmpty, "the diagnostics were listed as a snapshot")
    },
]
