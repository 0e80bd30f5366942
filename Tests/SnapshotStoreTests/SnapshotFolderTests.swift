// Tests a folder that holds many snapshots: pruning, cleanup after a crash, and sharing between processes.
import Codec
import Dispatch
import Glibc
import Model
import Testing
import Threads
import Worker

@testable import SnapshotStore

@Suite struct SnapshotFolderTests {
    let folder: TestFolder
    let storage: FileSnapshotStorage

    init() throws {
        folder = try TestFolder()
        storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
    }

    private func prune(keep: Int, isCurrent: (SnapshotIdentity) -> Bool = { _ in true }) -> UInt64? {
        storage.prune(group: "rfmd", shard: 3, keep: keep, isCurrent: isCurrent)
    }

    // MARK: Pruning

    @Test func pruningKeepsTheNewestSnapshots() throws {
        #expect(prune(keep: 2) == nil)
        try storage.publish(identity(batch: 10), [[1]])
        #expect(prune(keep: 2) == nil, "with too few snapshots, the journal must be kept as the fallback")
        #expect(prune(keep: 1) == 10)
        for batch: UInt64 in [40, 20, 30] { try storage.publish(identity(batch: batch), [[1]]) }
        #expect(prune(keep: 4) == 10 && storage.batches() == [40, 30, 20, 10])
        #expect(prune(keep: 2) == 30 && storage.batches() == [40, 30])
        #expect(prune(keep: 1) == 40 && storage.batches() == [40])
    }

    @Test func pruningIgnoresOtherShardsAndGroups() throws {
        let others = [
            identity(batch: 1, shard: 33), identity(batch: 1, group: "rfmd2"), identity(batch: 1, group: "rfmd.x"),
        ]
        for other in others { try storage.publish(other, [[1]]) }
        // A snapshot of the same shard counts even if it has a different set of inputs.
        try storage.publish(identity(batch: 5, topics: ["shop.events"]), [[1]])
        for batch: UInt64 in [6, 7] { try storage.publish(identity(batch: batch), [[1]]) }
        try folder.write("notes.txt", [1])
        try folder.write(".rfmd-x.tmp", [1])
        #expect(prune(keep: 1) == 7)
        for other in others { #expect(storage.list(group: other.group, shard: other.shard).usable == [other]) }
        #expect(storage.batches() == [7])
        #expect(folder.names.contains("notes.txt") && folder.names.contains(".rfmd-x.tmp"))
    }

    @Test func snapshotInANewerFormatIsKeptButNotCounted() throws {
        for batch: UInt64 in [10, 20, 30, 40] { try storage.publish(identity(batch: batch), [[1]]) }
        for batch: UInt64 in [10, 40] {
            let name = SnapshotName(identity(batch: batch)).text
            var bytes = try folder.read(name)
            bytes[8] = 9
            let check = Digest(of: Array(bytes[..<12])).low
            for byte in 0..<4 { bytes[12 + byte] = UInt8(truncatingIfNeeded: check >> UInt64(8 * byte)) }
            try folder.write(name, bytes)
        }
        #expect(prune(keep: 1) == 30)
        #expect(storage.batches() == [30])
        #expect(folder.snapshots.map { SnapshotName($0)?.batch } == [10, 30, 40])
    }

    @Test func damagedSnapshotIsPrunedOnlyAfterEnoughNewerOnes() throws {
        for batch: UInt64 in [10, 20, 30, 40] { try storage.publish(identity(batch: batch), [[1]]) }
        for batch: UInt64 in [20, 40] {
            let name = SnapshotName(identity(batch: batch)).text
            try folder.write(name, Array(try folder.read(name).dropLast()))
        }
        #expect(prune(keep: 3) == nil)
        #expect(folder.snapshots.count == 4, "only two snapshots are usable, so none is removed")
        #expect(prune(keep: 1) == 30)
        #expect(
            folder.snapshots.map { SnapshotName($0)?.batch } == [30, 40],
            "a newer damaged snapshot is kept for diagnosis")
    }

    @Test func snapshotsFromBeforeARebuildDoNotDisplaceNewOnes() throws {
        // A rebuild discards the state and starts counting batches from the beginning again. Batches 100 and 200 are
        // from before the rebuild, and batches 50 and 150 are from after it.
        for batch: UInt64 in [100, 200] { try storage.publish(identity(batch: batch, chain: 1), [[1]]) }
        for batch: UInt64 in [50, 150] { try storage.publish(identity(batch: batch, chain: 2), [[1]]) }
        let isCurrent = { (identity: SnapshotIdentity) in identity.chain.low == 2 }
        #expect(prune(keep: 2, isCurrent: isCurrent) == 50)
        #expect(storage.batches() == [200, 150, 100, 50])
        try storage.publish(identity(batch: 160, chain: 2), [[1]])
        #expect(prune(keep: 2, isCurrent: isCurrent) == 150)
        #expect(storage.batches() == [200, 160, 150])
        for batch: UInt64 in [300, 400] { try storage.publish(identity(batch: batch, chain: 2), [[1]]) }
        #expect(prune(keep: 2, isCurrent: isCurrent) == 300)
        #expect(storage.batches() == [400, 300])
    }

    @Test func pruningRemovesOnlyAnEarlierGenesis() throws {
        for (batch, time): (UInt64, Int64) in [(900, 1), (5, 2), (7, 3)] {
            let genesis = Genesis(id: .zero, group: "rfmd", createdAt: time, emitFrom: 0, startOffsets: [:])
            var record = JournalRecord(
                genesis: genesis, shard: 3, batch: batch, slices: [], offsets: [:], version: .zero, clock: nil,
                effects: .zero)
            var snapshot = identity(batch: batch)
            snapshot.journalRecord = record.seal(after: .zero)
            try storage.publish(snapshot, [[1]])
        }
        #expect(prune(keep: 1) { $0.batch == 5 } == 5)
        #expect(storage.batches() == [7, 5])
    }

    // MARK: After a crash

    private func temporary(_ instance: String, _ process: String, _ number: UInt64) -> String {
        TemporaryName(owner: TemporaryName.owner(group: "rfmd", instance: instance), process: process, number: number)
            .text
    }

    /// A crash between fsync and rename leaves a complete, unlocked file under its temporary name.
    @Test func crashLeftoversAreIgnoredAndRemoved() throws {
        try storage.publish(identity(batch: 10), [[1]])
        let complete = try folder.read(folder.snapshots[0])
        let ownFile = temporary("one", "abc", 1)
        try folder.write(ownFile, complete)
        #expect(storage.batches() == [10])
        #expect(prune(keep: 1) == 10 && folder.names.contains(ownFile))
        try storage.publish(identity(batch: 11), [[1]])
        #expect(!folder.names.contains(ownFile))
        #expect(storage.batches() == [11, 10])
    }

    @Test func onlyAbandonedTemporaryFilesAreRemoved() throws {
        let (ownFile, locked, other, old) = (
            temporary("one", "abc", 1), temporary("one", "abc", 2), temporary("two", "abc", 3),
            temporary("two", "abc", 4)
        )
        for name in [ownFile, locked, other, old] { try folder.write(name, [1]) }
        let lockHolder = try #require(Descriptor(folder.file(locked), O_RDONLY, .system))
        #expect(flock(lockHolder.rawValue, LOCK_EX | LOCK_NB) == 0)
        var times = [timespec(), timespec()]
        #expect(clock_gettime(CLOCK_REALTIME, &times[0]) == 0)
        times[0].tv_sec -= Limits.snapshotAbandonedSeconds + 60
        times[1] = times[0]
        #expect(utimensat(AT_FDCWD, folder.file(old), times, 0) == 0)
        try storage.publish(identity(batch: 1), [[1]])
        #expect(folder.names.filter { $0.hasSuffix(".tmp") } == [locked, other].sorted())
        withExtendedLifetime(lockHolder) {}
    }

    @Test func unfinishedFilesOfThisProcessAreKept() throws {
        let first = try storage.beginFile(identity(batch: 1))
        let sameInstanceStorage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        try sameInstanceStorage.publish(identity(batch: 2), [[2]])
        first.write(chunk([1]))
        first.finish()
        first.waitUntilDone()
        first.publish()
        first.waitUntilDone()
        #expect(first.failure == nil)
        #expect(storage.batches() == [2, 1])
    }

    @Test func everyExitPathRemovesTheTemporaryFile() throws {
        let early = try storage.beginFile(identity(batch: 1))
        early.write(chunk([1]))
        early.drop()
        early.write(chunk([1]))
        #expect(early.pending == 0)
        early.waitUntilDone()
        #expect(folder.names == [])
        let late = try storage.beginFile(identity(batch: 1))
        late.finish()
        late.waitUntilDone()
        #expect(late.isDurable && folder.names.count == 1)
        late.drop()
        late.drop()
        late.waitUntilDone()
        #expect(folder.names == [] && late.failure == nil)
        do { try storage.beginFile(identity(batch: 1)).write(chunk([1])) }
        storage.waitForWriters()
        #expect(folder.names == [] && folder.openDescriptors == 0)
    }

    @Test func diagnosticsFileSurvivesPruning() throws {
        try storage.publish(identity(batch: 8), [[1]])
        let path = try storage.saveDiagnostics(group: "rfmd", shard: 3, batch: 7, bytes: [1, 2, 3])
        let secondPath = try storage.saveDiagnostics(group: "rfmd", shard: 3, batch: 7, bytes: [4, 5])
        #expect(path == secondPath && path.hasPrefix(folder.path + "/evidence-rfmd."))
        #expect(prune(keep: 1) == 8 && storage.list(group: "rfmd", shard: 3).damaged == [])
        #expect(try folder.read(String(path.dropFirst(folder.path.count + 1))) == [4, 5])
        #expect(folder.openDescriptors == 0)
    }

    // MARK: Concurrent access

    @Test func severalProcessesShareAFolder() throws {
        let (shards, rounds) = (6, 12)
        let path = folder.path
        let problems = FailureCollector()
        DispatchQueue.concurrentPerform(iterations: shards) { shard in
            do {
                let storage = try FileSnapshotStorage(folder: path, instance: "process \(shard)")
                for round in 1...rounds {
                    let snapshotIdentity = identity(batch: UInt64(round), shard: Int32(shard))
                    try storage.publish(
                        snapshotIdentity, [[UInt8(shard)], [UInt8](repeating: UInt8(round), count: 50_000)])
                    // The neighbouring shard is being written and pruned concurrently. Every listed snapshot must be
                    // complete.
                    let neighbour = storage.list(group: "rfmd", shard: Int32((shard + 1) % shards))
                    for failure in neighbour.damaged { problems.add("\(failure)") }
                    if storage.prune(group: "rfmd", shard: Int32(shard), keep: 2, isCurrent: { _ in true })
                        != (round == 1 ? nil : UInt64(round - 1))
                    {
                        problems.add("shard \(shard), round \(round): prune returned the wrong batch")
                    }
                    if try storage.chunks(of: snapshotIdentity).first != [UInt8(shard)] {
                        problems.add("shard \(shard) has the content of another shard")
                    }
                }
            } catch { problems.add("shard \(shard): \(error)") }
        }
        #expect(problems.all == [])
        #expect(folder.names.count == 2 * shards && folder.snapshots.count == 2 * shards)
        #expect(folder.openDescriptors == 0)
    }

    /// Two writers publish the same snapshot. The last rename wins, and the file is complete either way.
    @Test func twoWritersMayPublishTheSameSnapshot() throws {
        let path = folder.path
        let problems = FailureCollector()
        DispatchQueue.concurrentPerform(iterations: 2) { writer in
            do {
                let storage = try FileSnapshotStorage(folder: path, instance: "one")
                for _ in 0..<20 {
                    try storage.publish(identity(batch: 1), [[UInt8](repeating: 3, count: 10_000)])
                    if try storage.chunks(of: identity(batch: 1)).count != 1 {
                        problems.add("the snapshot is incomplete")
                    }
                }
            } catch { problems.add("writer \(writer): \(error)") }
        }
        #expect(problems.all == [])
        #expect(folder.names.count == 1)
    }
}

/// Collects failure messages from other threads.
final class FailureCollector: @unchecked Sendable {
    private let lock = ConditionLock()
    private var messages: [String] = []

    func add(_ text: String) { lock.withLock { messages.append(text) } }

    var all: [String] { lock.withLock { messages } }
}
