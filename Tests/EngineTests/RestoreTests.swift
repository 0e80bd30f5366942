// Tests restoring from a snapshot. Memory use must grow with the data that is actually read, regardless of what the
// header claims, and an abandoned restore must free its memory. A customer's ordinal is their position in the engine's
// table.
import Foundation
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct RestoreTests {
    private static let rules: Ruleset = {
        do throws(RulesetProblem) {
            return try Ruleset(
                ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings, zone: .utc, currencyExponent: 2,
                halfLives: [7 * 86_400_000, 28 * 86_400_000])
        } catch { preconditionFailure("the preset is invalid: \(error)") }
    }()

    private static func engine(customers: Int) -> Engine {
        let engine = Engine(rules: rules, hashKey: 7)
        for number in 0..<customers {
            Event(kind: .click, customer: "c\(number)", id: "e", occurredAt: 1_770_000_000_000).apply(to: engine)
        }
        return engine
    }

    /// Returns the snapshot's header and its chunks, each of about `limit` bytes.
    private static func snapshot(_ engine: Engine, limit: Int = .max) -> (header: [UInt8], chunks: [[UInt8]]) {
        let header = ByteBuffer()
        engine.beginSnapshot(into: header)
        var chunks: [[UInt8]] = []
        var hasMore = true
        while hasMore {
            let chunk = ByteBuffer()
            hasMore = engine.continueSnapshot(into: chunk, limit: limit)
            chunks.append(chunk.array)
        }
        engine.endSnapshot()
        return (header.array, chunks)
    }

    /// Overwrites a number in place. In the header, the customer count is at offset 21, after the clock, the cursor and
    /// the version number. A customer's record starts with their ordinal.
    private static func replace<Number: FixedWidthInteger>(_ bytes: inout [UInt8], at offset: Int, with number: Number)
    {
        withUnsafeBytes(of: number.littleEndian) { bytes.replaceSubrange(offset..<offset + $0.count, with: $0) }
    }

    @Test func inflatedCustomerCountAllocatesNoMemory() throws {
        var (header, chunks) = RestoreTests.snapshot(RestoreTests.engine(customers: 1))
        RestoreTests.replace(&header, at: 21, with: UInt64(Limits.customersPerShard))
        RestoreTests.replace(&chunks[0], at: 0, with: UInt32(Limits.customersPerShard - 1))
        let engine = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try engine.restoreHeader($0, oldRules: nil) }
        #expect(engine.stateBytes < 1 << 20, "\(engine.stateBytes) bytes after the header alone")
        try chunks[0].withUnsafeBytes { try engine.restoreCustomers($0) }
        #expect(engine.stateBytes < 1 << 20, "\(engine.stateBytes) bytes after one customer")
        #expect(throws: Engine.CorruptState.self) { try engine.finishRestore() }
    }

    #if SLOW_TESTS
    /// Customers may arrive in any order. A customer whose ordinal is far ahead is deferred until the restore catches
    /// up.
    @Test func customersAreRestoredInAnyOrder() throws {
        let engine = RestoreTests.engine(customers: 270_000)
        let (header, chunks) = RestoreTests.snapshot(engine, limit: 1 << 20)
        #expect(chunks.count > 5)
        let restored = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try restored.restoreHeader($0, oldRules: nil) }
        for chunk in chunks.reversed() { try chunk.withUnsafeBytes { try restored.restoreCustomers($0) } }
        try restored.finishRestore()
        #expect(restored.stateDigest() == engine.stateDigest())
        // A duplicate customer is detected even if the first copy was deferred.
        let engineWithDuplicate = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try engineWithDuplicate.restoreHeader($0, oldRules: nil) }
        let last = try #require(chunks.last)
        #expect(throws: Engine.CorruptState.self) {
            for chunk in [last] + chunks { try chunk.withUnsafeBytes { try engineWithDuplicate.restoreCustomers($0) } }
            try engineWithDuplicate.finishRestore()
        }
    }

    /// Another thread builds the index while customers are restored. The restored state must be the same, and duplicate
    /// ids must still be detected.
    @Test(arguments: [false, true]) func indexCanBeBuiltOnAnotherThread(hasDuplicateIDs: Bool) throws {
        let engine = RestoreTests.engine(customers: 150_000)
        for number in 0..<2_000 {
            Event(
                kind: .click, customer: "a customer with a long id, \(number)", id: "e", occurredAt: 1_770_000_000_000
            )
            .apply(to: engine)
        }
        var (header, chunks) = RestoreTests.snapshot(engine, limit: 1 << 18)
        if hasDuplicateIDs {
            let (one, other) = (Data("c149998".utf8), Data("c149999".utf8))
            let index = try #require(chunks.firstIndex { Data($0).range(of: other) != nil })
            var chunk = Data(chunks[index])
            let range = try #require(chunk.range(of: other))
            chunk.replaceSubrange(range, with: one)
            chunks[index] = [UInt8](chunk)
        }
        let restored = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try restored.restoreHeader($0, oldRules: nil) }
        let (thread, all) = (DispatchQueue(label: "index"), DispatchGroup())
        var taskCount = 0
        for chunk in chunks {
            try chunk.withUnsafeBytes { try restored.restoreCustomers($0) }
            guard let task = restored.takeIndexingTask() else { continue }
            taskCount += 1
            thread.async(group: all) { task.run() }
        }
        all.wait()
        #expect(taskCount >= 5)
        if hasDuplicateIDs {
            #expect(throws: Engine.CorruptState.self) { try restored.finishRestore() }
            return
        }
        try restored.finishRestore()
        #expect(restored.stateDigest() == engine.stateDigest())
        for engine in [engine, restored] {
            for number in 0..<150_001 {
                Event(kind: .click, customer: "c\(number)", id: "f", occurredAt: 1_770_000_000_001).apply(to: engine)
            }
            #expect(engine.customerCount == 152_001, "expected exactly one new customer")
        }
        #expect(restored.stateDigest() == engine.stateDigest())
    }

    /// A header can claim any number of customers, so the full index is not allocated until enough customers have
    /// arrived.
    @Test func indexIsNotAllocatedUntilEnoughCustomersArrive() throws {
        var (header, chunks) = RestoreTests.snapshot(RestoreTests.engine(customers: 30_000))
        RestoreTests.replace(&header, at: 21, with: UInt64(500_000))
        let restored = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try restored.restoreHeader($0, oldRules: nil) }
        try chunks[0].withUnsafeBytes { try restored.restoreCustomers($0) }
        #expect(restored.takeIndexingTask() == nil)
        RestoreTests.replace(&header, at: 21, with: UInt64(400_000))
        let other = Engine(rules: RestoreTests.rules, hashKey: 7)
        try header.withUnsafeBytes { try other.restoreHeader($0, oldRules: nil) }
        try chunks[0].withUnsafeBytes { try other.restoreCustomers($0) }
        #expect(other.takeIndexingTask() != nil)
    }
    #endif

    /// Each state has exactly one encoding. A customer's entries, such as orders and refunds, must use the 16-byte
    /// packed form if they fit. Packed entries store their times as offsets from a shared epoch, which must not be
    /// earlier than necessary. Unused fields must be 0.
    @Test func nonCanonicalCustomerEncodingIsRejected() throws {
        let engine = Engine(rules: RestoreTests.rules, hashKey: 7)
        let time: Int64 = 1_770_000_000_000
        Event(kind: .purchase, customer: "c", id: "e", order: "o", occurredAt: time, amount: 500).apply(to: engine)
        let (header, chunks) = RestoreTests.snapshot(engine)
        let bytes = chunks[0]
        let (partsOffset, epochOffset, payloadOffset) = (36, 37, bytes.count - 8)
        try #require(bytes[partsOffset] & 0b1110 == 0b1000, "expected one packed order and nothing else")
        func restore(_ bytes: [UInt8]) throws {
            let restored = Engine(rules: RestoreTests.rules, hashKey: 7)
            try header.withUnsafeBytes { try restored.restoreHeader($0, oldRules: nil) }
            try bytes.withUnsafeBytes { try restored.restoreCustomers($0) }
            try restored.finishRestore()
        }
        try restore(bytes)
        func expectRefused(_ comment: Comment, _ change: (inout [UInt8]) -> Void) {
            var changed = bytes
            change(&changed)
            #expect(throws: Engine.CorruptState.self, comment) { try restore(changed) }
        }
        expectRefused("an unknown part flag") { $0[partsOffset] |= 128 }
        expectRefused("a flag for sections that are missing") { $0[partsOffset] |= 16 }
        expectRefused("an earlier epoch") {
            $0[epochOffset] -= 1
            // Add 2^34 ms to the offset from the epoch, so that the timestamp stays the same.
            $0[payloadOffset + 4] += 4
        }
        expectRefused("an invalid day distance") { $0[payloadOffset + 4] |= 0x30 }
        let entry = Entry(.order, key: 1, time: time, value: 500)
        expectRefused("an unpacked entry that could be packed") {
            $0.removeLast(16)
            $0[partsOffset] &= 7
            $0[epochOffset] = 0
            $0 += withUnsafeBytes(of: entry, Array.init)
        }
        func large(_ change: (inout Entry) -> Void) -> [UInt8] {
            var large = entry
            large.value = 1 << 40
            change(&large)
            var changed = Array(bytes.dropLast(16))
            changed[partsOffset] &= 7
            changed[epochOffset] = 0
            return changed + withUnsafeBytes(of: large, Array.init)
        }
        try restore(large { _ in })
        expectRefused("an epoch on unpacked entries") {
            $0 = large { _ in }
            $0[epochOffset] = 1
        }
        expectRefused("a flag that is invalid for a refund") {
            $0 = large { $0 = Entry(.pendingRefund, key: 1, time: time, value: 1, flags: .open) }
        }
        expectRefused("an amount above the maximum") { $0 = large { $0.value = .max } }
        expectRefused("an amount below the minimum") { $0 = large { $0.value = -.max } }
        expectRefused("an order time that is out of range") {
            $0 = large { $0 = Entry(.order, key: 1, time: Limits.latestTime + 1, value: 1 << 40) }
        }
        expectRefused("a first event after the last one") { $0[16] += 1 }
    }

    /// These headers would pass the checksum, but no engine writes them, and they would crash the process later.
    @Test func impossibleSnapshotHeaderIsRejected() throws {
        let (header, _) = RestoreTests.snapshot(RestoreTests.engine(customers: 1))
        func restore(_ header: [UInt8]) throws {
            try header.withUnsafeBytes {
                try Engine(rules: RestoreTests.rules, hashKey: 7).restoreHeader($0, oldRules: RestoreTests.rules)
            }
        }
        try restore(header)
        var noClock = header
        for index in 0..<9 { noClock[index] = 0 }
        #expect(throws: Engine.CorruptState.self, "a customer without a clock") { try restore(noClock) }
        var manyVersions = header
        RestoreTests.replace(&manyVersions, at: 13, with: UInt64.max)
        #expect(throws: Engine.CorruptState.self, "the next version number would overflow") {
            try restore(manyVersions)
        }
    }

    #if SLOW_TESTS
    /// An engine that is discarded in the middle of a restore or a snapshot frees all its memory.
    @Test func abandonedRestoreOrSnapshotFreesItsMemory() throws {
        let (header, _) = RestoreTests.snapshot(RestoreTests.engine(customers: 1))
        let buffer = ByteBuffer()
        func startAndAbandon() throws {
            let restoring = Engine(rules: RestoreTests.rules, hashKey: 7)
            try header.withUnsafeBytes { try restoring.restoreHeader($0, oldRules: nil) }
            buffer.removeAll()
            Engine(rules: RestoreTests.rules, hashKey: 7).beginSnapshot(into: buffer)
        }
        for _ in 0..<100 { try startAndAbandon() }
        let before = try RestoreTests.residentBytes()
        // A leak would cost about 20 KB per iteration.
        for _ in 0..<8_000 { try startAndAbandon() }
        let memoryGrowth = try RestoreTests.residentBytes() - before
        #expect(memoryGrowth < 50 << 20, "\(memoryGrowth) bytes were leaked")
    }
    #endif

    private static func residentBytes() throws -> Int {
        let pages = try String(contentsOfFile: "/proc/self/statm", encoding: .utf8).split(separator: " ")[1]
        return try #require(Int(pages)) * 4_096
    }
}
