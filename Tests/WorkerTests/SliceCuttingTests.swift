// Tests how a shard cuts a slice: how many records it takes, which offsets the slice ends at, and which inputs it waits
// for. A slice is a part of a batch. Its boundaries are fixed before its first record is applied.
import Codec
import Engine
import Model
import Rules
import Testing

@testable import Worker

@Suite struct SliceCuttingTests {
    private static let wallTime: Int64 = 1_000_000

    /// Returns a shard that reads these inputs from offset 0.
    private static func shard(_ topics: [String], _ change: (inout BatchBounds) -> Void = { _ in }) throws -> Shard {
        let version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .wall,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2), mappings: topics.map { .native(topic: $0) })
        let offsets = Dictionary(uniqueKeysWithValues: topics.map { ($0, Int64(0)) })
        let genesis = Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: offsets)
        var bounds = BatchBounds()
        change(&bounds)
        return Shard(
            index: 0, genesis: genesis,
            applier: RecordApplier(engine: Engine(rules: try version.ruleset(), hashKey: 1), version: version),
            bounds: bounds, versionDigest: version.digest, previousVersion: nil, offsets: offsets,
            sealed: JournalPosition(batch: 0, chain: .zero, record: []))
    }

    /// Appends `count` records of 100 bytes to an input, then records its end offset if `end` is set.
    private static func read(_ shard: Shard, _ input: Int, _ count: Int, end: Int64? = nil) {
        let value = UnsafeRawBufferPointer(start: UnsafeRawPointer(bitPattern: 1), count: 100)
        for _ in 0..<count {
            let offset = shard.inputs[input].readUpTo
            shard.inputs[input].records.append(
                RawRecord(offset: offset, timestamp: offset, key: nil, value: value, message: nil))
            shard.inputs[input].noteRead(end: nil)
        }
        shard.inputs[input].noteRead(end: end)
    }

    private static func endOffset(_ offset: Int64, age: Int64 = 100) -> EndOffsetSample {
        EndOffsetSample(offset: offset, requestedAt: wallTime - age)
    }

    private static func ranges(_ shard: Shard, _ endOffsets: [EndOffsetSample?]) -> [Range<Int64>]? {
        shard.cutSlice(wallTime: wallTime, endOffsets: endOffsets)?.ranges
    }

    /// If the committed offset stopped before a transaction marker and that marker was later deleted, the gap would
    /// look like a lost record.
    @Test func sliceIncludesTrailingMarkers() throws {
        let shard = try SliceCuttingTests.shard(["a"])
        SliceCuttingTests.read(shard, 0, 3, end: 5)
        #expect(SliceCuttingTests.ranges(shard, [nil]) == [0..<5])
        let bounded = try SliceCuttingTests.shard(["a"]) { $0.recordsPerSlice = 3 }
        SliceCuttingTests.read(bounded, 0, 3, end: 5)
        #expect(SliceCuttingTests.ranges(bounded, [nil]) == [0..<3], "a replay may have no room for more records")
        let silent = try SliceCuttingTests.shard(["a", "b"])
        SliceCuttingTests.read(silent, 0, 0, end: 2)
        SliceCuttingTests.read(silent, 1, 1)
        #expect(SliceCuttingTests.ranges(silent, [nil, nil]) == nil, "input b must wait for input a")
        #expect(silent.emptySlice(wallTime: SliceCuttingTests.wallTime).ranges == [0..<2, 0..<0])
    }

    @Test func aSliceIsBoundedByBytes() throws {
        for topics in [["a"], ["a", "b"]] {
            let shard = try SliceCuttingTests.shard(topics) { $0.recordBytesPerSlice = 250 }
            SliceCuttingTests.read(shard, 0, 10)
            let endOffsets = topics.map { _ in SliceCuttingTests.endOffset(0) }
            #expect(SliceCuttingTests.ranges(shard, endOffsets)?[0] == 0..<3)
            #expect(shard.inputs[0].bufferedBytes == 1_000)
        }
    }

    /// An input that was removed from the configuration may have been deleted. Brokers reject offsets for a deleted
    /// topic, so the batch would never commit.
    @Test func onlyOffsetsOfFetchedTopicsAreCommitted() throws {
        let shard = try SliceCuttingTests.shard(["a", "b"])
        #expect(shard.seal().offsets.map(\.0.topic) == ["a", "b"])
        shard.fetchedTopics = ["b", "c"]
        #expect(shard.seal().offsets.map(\.0.topic) == ["b"])
        (shard.fetchedTopics, shard.startOffsets) = (["c"], ["c": 7])
        #expect(shard.seal().offsets.map(\.0.topic) == ["c"], "the group needs an offset to fence a zombie")
    }

    /// The unresponsive input may hold a purchase. Applying the other input's records would advance the clock and make
    /// that customer look inactive.
    @Test func recordsWaitForAnUnresponsiveInput() throws {
        let shard = try SliceCuttingTests.shard(["a", "b"])
        SliceCuttingTests.read(shard, 0, 2)
        #expect(SliceCuttingTests.ranges(shard, [nil, SliceCuttingTests.endOffset(0)]) == [0..<2, 0..<0])
        #expect(
            SliceCuttingTests.ranges(shard, [nil, SliceCuttingTests.endOffset(1)]) == nil,
            "input b has an unread record")
        #expect(
            SliceCuttingTests.ranges(
                shard, [nil, SliceCuttingTests.endOffset(0, age: Limits.endOffsetMaxAgeMilliseconds + 1)]) == nil)
    }
}
