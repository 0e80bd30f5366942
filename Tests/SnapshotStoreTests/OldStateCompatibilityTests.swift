// Tests that state written by earlier versions of rfmd can be recovered and updated. The fixtures in Left/ are exact
// copies of that state, and are named after the revision of the engine that wrote them. Most consist of snapshots and
// the records of all topics, including the journal, which records each committed batch.
import Codec
import Foundation
import Model
import Rules
import TestSupport
import Testing

@testable import Engine
@testable import SnapshotStore
@testable import Worker

@Suite struct OldStateCompatibilityTests {
    @Test(arguments: ["engine-6", "engine-7", "engine-7-orders"]) func rulesVersionsKeepTheirDigests(folder: String)
        throws
    {
        let fixture = try StateFixture(folder)
        let versions = try fixture.versions()
        #expect(versions.count == 2)
        for (digest, bytes) in versions {
            #expect(Digest(of: bytes) == digest)
            let version = try #require(bytes.withUnsafeBytes { Version(encoded: $0) })
            #expect(version.encoded == bytes && folder.hasPrefix("engine-\(version.engineNumber)"))
            _ = try version.ruleset()
        }
    }

    /// A journal that an earlier release started stays in format 2. Its state keeps the hash key of that format, so
    /// that the stored hashes of order and event ids remain valid.
    @Test func oldJournalRecordsKeepTheirBytesAndTheirHashKey() throws {
        let fixture = try StateFixture("engine-7")
        var chain = Digest.zero
        for bytes in fixture.records(of: "rfm.journal") {
            var record = try #require(bytes.withUnsafeBytes { JournalRecord($0) })
            #expect(bytes[0] == 2 && record.seal(after: chain) == bytes)
            chain = record.chain
            record.genesis.hasFixedHashKey = true
            let current = record.seal(after: .zero)
            #expect(current[0] == 3 && current.withUnsafeBytes { JournalRecord($0) }?.genesis.hashKey == 0)
            #expect(([4] + current.dropFirst()).withUnsafeBytes { JournalRecord($0) } == nil)
        }
        let shard = try fixture.recover()
        #expect(chain != .zero && shard.engine.hashKey == shard.genesis.id.low && shard.engine.predatesPurchaseDays)
    }

    /// The old snapshot does not say on how many different days each customer ordered, so that number is estimated.
    ///
    /// Each customer has one recent order that is stored in full. Their older orders are rolled up, so only the count,
    /// the sum and the date range remain. Of the rolled-up orders, `ann` placed 3 on separate days and `ben` placed 5
    /// on two consecutive days. `cleo` placed 3 on two days that are months apart, but the totals do not reveal that
    /// there were only two days.
    @Test func purchaseDaysAreEstimatedFromAnOldSnapshot() throws {
        let path = Repository.root.appending(path: "Tests/SnapshotStoreTests/Left/engine-8-replay/state.snapshot")
            .path()
        var (encodedVersion, chunks): ([UInt8], [[UInt8]]) = ([], [])
        try SnapshotArchive.read(path, begin: { encodedVersion = $0.journalRecord }, { chunks.append(Array($0)) })
        let version = try #require(encodedVersion.withUnsafeBytes { Version(encoded: $0) })
        #expect(version.ladders[0].rungs == Presets.fourTierLadders[0].rungs && !version.readsSignsOfLife)
        #expect(version.digest.short == "6561ac93ba5a")
        let engine = Engine(rules: try version.ruleset(), hashKey: Genesis.fixedHashKey)
        try chunks[0].withUnsafeBytes { try engine.restoreHeader($0, oldRules: nil) }
        for chunk in chunks.dropFirst() { try chunk.withUnsafeBytes { try engine.restoreCustomers($0) } }
        try engine.finishRestore()
        let reader = CustomerReader(engine)
        #expect((0..<3).map { reader.rolledUp(of: $0)?.orders } == [3, 5, 3])
        #expect((0..<3).map { reader.purchases(of: $0, reader.features($0)).days } == [4, 3, 4])
        let written = ByteBuffer()
        engine.beginSnapshot(into: ByteBuffer())
        while engine.continueSnapshot(into: written, limit: .max) {}
        #expect(
            written.array == Array(chunks.dropFirst().joined()),
            "estimated purchase days must not add a section to the snapshot")
    }

    /// Returns a customer's order count, total spend in minor units, and tier.
    private static func customer(_ id: String, of engine: Engine) throws -> String {
        let ordinal = try #require(
            (0..<engine.customerCount).first { ordinal in
                CustomerReader(engine).withCustomer(ordinal) { String(decoding: $0.id, as: UTF8.self) == id }
            })
        return CustomerReader(engine).withCustomer(ordinal) { "\($0.ordersTotal) \($0.spendTotal) \($0.rungs[0])" }
    }

    @Test(arguments: [6, 7]) func oldStateIsRecoveredAndAcceptsEvents(engine number: Int) throws {
        let fixture = try StateFixture("engine-\(number)")
        let shard = try fixture.recover()
        let engine = shard.engine
        #expect(engine.clock == CivilTime.parse("2025-09-01T10:00:00Z"))
        func customer(_ id: String) throws -> String { try OldStateCompatibilityTests.customer(id, of: engine) }
        #expect(engine.customerCount == 9)
        let before = [
            "ann": "3 6000 potential", "ben": "2 8660 potential", "cleo": "0 0 potential", "dan": "1 2100 potential",
            "eve": "1 1500 lost", "fay": "2 2400 potential", "gus": "24 12000 potential", "hal": "0 0 potential",
            "a customer with a longer id": "1 9900000 potential",
        ]
        for (id, state) in before { #expect(try customer(id) == state, "\(id)") }

        var line = 0
        func apply(_ event: String) -> Disposition {
            line += 1
            let text = event.replacing(
                "{", with: "{\"event_id\":\"new\(line)\",\"occurred_at\":\"2025-09-02T10:00:00Z\",")
            return Array(text.utf8).withUnsafeBytes {
                shard.applier.applyStandalone(
                    $0, .init(input: 1, key: nil, timestamp: nil, wallTime: .max / 2), isKeyed: false)
            }
        }
        func purchase(_ customer: String, _ order: String) -> Disposition {
            apply(
                "{\"type\":\"purchase\",\"customer_id\":\"\(customer)\",\"order_id\":\"\(order)\",\"amount\":\"50.00\"}"
            )
        }
        // Pending refunds are deducted when their orders arrive.
        #expect(purchase("cleo", "c1") == .accepted && purchase("cleo", "c2") == .accepted)
        #expect(try customer("cleo") == "1 1000 potential")
        // The old orders are still deduplicated by id.
        #expect(purchase("gus", "g7") == .duplicate && purchase("ben", "b1") == .duplicate)
        let refund = "{\"type\":\"refund\",\"customer_id\":\"gus\",\"order_id\":\"g7\"}"
        #expect(apply(refund) == .accepted)
        #expect(try customer("gus") == "23 11500 potential")
    }

    /// The old state does not record the amount of each refund. An order update therefore cannot raise an order above
    /// its stored amount, unless the update carries a `returned` amount.
    @Test(arguments: [6, 7]) func orderUpdatesApplyToOldOrders(engine number: Int) throws {
        let shard = try StateFixture("engine-\(number)").recover()
        var version = shard.applier.version
        let native = Mapping.native(topic: version.mappings[1].topic)
        (version.mappings[1].kinds, version.mappings[1].fields) = (native.kinds, native.fields)
        let applier = RecordApplier(engine: shard.engine, version: version)
        func order(_ customer: String, _ order: String, _ extraFields: String) throws -> String {
            let text =
                "{\"type\":\"order\",\"event_id\":\"n\",\"customer_id\":\"\(customer)\",\"order_id\":\"\(order)\",\"status\":\"counts\","
                + "\"occurred_at\":\"2025-08-20T10:00:00Z\",\(extraFields)}"
            let disposition = Array(text.utf8).withUnsafeBytes {
                applier.applyStandalone(
                    $0, .init(input: 1, key: nil, timestamp: nil, wallTime: .max / 2), isKeyed: false)
            }
            #expect(disposition == .accepted, "\(text)")
            return try OldStateCompatibilityTests.customer(customer, of: shard.engine)
        }
        // The first order has 70 EUR left, converted at 1.08 USD, and the second is for 10 EUR, converted at 1.10. With
        // the state of engine 7, the update converts the first order again at 1.10. Engine 6 stored only the converted
        // amounts, so its order keeps its value.
        let expected = number == 6 ? "2 8660 potential" : "2 8800 potential"
        #expect(try order("ben", "b1", "\"amount\":\"100.00\",\"currency\":\"EUR\"") == expected)
        #expect(
            try order("ben", "b1", "\"amount\":\"100.00\",\"currency\":\"EUR\",\"returned\":\"20.00\"")
                == "2 9900 potential")
        // These two orders have pending refunds: one for 40, and one for the full amount.
        #expect(try order("cleo", "c1", "\"amount\":\"90.00\"") == "1 5000 potential")
        #expect(try order("cleo", "c2", "\"amount\":\"90.00\"") == "1 5000 potential")
        #expect(try order("cleo", "c2", "\"amount\":\"90.00\",\"returned\":0") == "2 14000 potential")
    }

    /// The fixture has two orders, for 50 and 9. An order update refunded 15 of the first, and another 5 was refunded
    /// later.
    @Test func storedOrderUpdatesAreRecovered() throws {
        let shard = try StateFixture("engine-7-orders").recover()
        #expect(try OldStateCompatibilityTests.customer("ida", of: shard.engine) == "2 3900 potential")
        func apply(_ event: String) -> Disposition {
            let text = "{\"customer_id\":\"ida\",\"order_id\":\"i1\",\"occurred_at\":\"2025-08-10T10:00:00Z\",\(event)}"
            return Array(text.utf8).withUnsafeBytes {
                shard.applier.applyStandalone(
                    $0, .init(input: 1, key: nil, timestamp: nil, wallTime: .max / 2), isKeyed: false)
            }
        }
        let older =
            "\"type\":\"order\",\"event_id\":\"n1\",\"status\":\"counts\",\"amount\":\"70.00\",\"updated_at\":\"2025-08-14T12:00:00Z\""
        #expect(apply(older) == .duplicate)
        #expect(apply("\"type\":\"refund\",\"event_id\":\"r6\",\"amount\":\"5.00\"") == .duplicate)
        #expect(apply(older.replacing("08-14", with: "09-01")) == .accepted)
        #expect(try OldStateCompatibilityTests.customer("ida", of: shard.engine) == "2 5900 potential")
    }

    /// The earlier build crashed before it wrote its last snapshot. The batches after the surviving snapshot include a
    /// rules change.
    @Test(arguments: [6, 7]) func batchesOfAnOlderEngineAreReplayed(engine number: Int) throws {
        let fixture = try StateFixture("engine-\(number)", snapshots: 1)
        let (shard, versions) = try fixture.recover(from: .snapshot(batch: 2))
        try fixture.source().replay(shard, versions)
        #expect(shard.sealed.record == fixture.records(of: "rfm.journal").last && shard.differingBatches.isEmpty)
        let stopped = try StateFixture("engine-\(number)").recover()
        for id in ["ann", "ben", "cleo", "dan", "eve", "fay", "gus", "hal"] {
            #expect(try Self.customer(id, of: shard.engine) == Self.customer(id, of: stopped.engine), "\(id)")
        }
    }
}

/// Serves the records and snapshots from one fixture folder in Left/.
private final class StateFixture: LogReader {
    private struct Line: Decodable {
        var topic: String
        var offset: Int64
        var timestamp: Int64
        var key: String?
        var value: String?
        var bytes: Data?
    }

    private let lines: [Line]
    private let storage: FileSnapshotStorage
    private let folder = try? TestFolder()

    /// Loads a fixture. Keeps only the oldest snapshots, up to a count of `snapshots`, as if the others had never been
    /// written.
    init(_ name: String, snapshots: Int = .max) throws {
        let fixture = Repository.root.appending(path: "Tests/SnapshotStoreTests/Left/\(name)")
        let text = try String(contentsOf: fixture.appending(path: "records.ndjson"), encoding: .utf8)
        lines = try text.split(separator: "\n").map { try JSONDecoder().decode(Line.self, from: Data($0.utf8)) }
        let path = try #require(folder).path
        let names = try FileManager.default.contentsOfDirectory(atPath: fixture.appending(path: "snapshots").path())
            .sorted()
        for name in names.prefix(snapshots) {
            try FileManager.default.copyItem(
                atPath: fixture.appending(path: "snapshots/\(name)").path(), toPath: "\(path)/\(name)")
        }
        storage = try FileSnapshotStorage(folder: path, instance: "one")
    }

    func records(of topic: String) -> [[UInt8]] {
        lines.filter { $0.topic == topic }.compactMap { $0.bytes.map { [UInt8]($0) } }
    }

    func versions() throws -> [Digest: [UInt8]] {
        Dictionary(uniqueKeysWithValues: records(of: "rfm.versions").map { (Digest(of: $0), $0) })
    }

    /// Returns a source that serves the fixture's input records.
    func source() -> MemoryLog {
        let log = MemoryLog()
        for line in lines {
            guard let value = line.value else { continue }
            log.append(
                Array(value.utf8), key: line.key ?? "", timestamp: line.timestamp,
                to: TopicPartition(topic: line.topic, partition: 0))
        }
        return log
    }

    func recover() throws -> Shard { try recover(from: nil).shard }

    /// Recovers the shard from `point`, or from a snapshot of its last batch if `point` is nil. The configured rules
    /// are the fixture's last rules version, as this build would read them from a configuration.
    func recover(from point: RecoveryPoint?) throws -> (shard: Shard, versions: VersionCache) {
        let history = try JournalHistory.read(TopicPartition(topic: "rfm.journal", partition: 0), of: "rfmd", self) {}
        let versions = try versions()
        let last = try #require(history.last?.record)
        var version = try #require(versions[last.version]?.withUnsafeBytes { Version(encoded: $0) })
        (version.engineNumber, version.programLimits) = (Engine.revision, Version.builtInLimits)
        let cache = VersionCache(source: "/rfmd/test")
        cache.stored = versions
        try cache.setConfigured(version)
        var recovery = RecoveryTests.recovery(version, storage, self, history, cache)
        let recovered = try recovery.recover()
        #expect(recovered.point == (point ?? .snapshot(batch: last.batch)))
        return (recovered.shard, cache)
    }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        (0, (lines.last { $0.topic == partition.topic }?.offset ?? -1) + 1)
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for line in lines where line.topic == partition.topic {
            var failure: TransportFailure?
            [UInt8](line.bytes ?? Data()).withUnsafeBytes { value in
                do throws(TransportFailure) {
                    try body(RawRecord(offset: line.offset, timestamp: nil, key: nil, value: value, message: nil))
                } catch { failure = error }
            }
            if let failure { throw failure }
        }
    }

    func close() {}
}
