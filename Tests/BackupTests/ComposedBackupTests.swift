// Tests what becomes of merges and erasures when a backup is composed of snapshots that have different ages.
import Codec
import Foundation
import Model
import SnapshotStore
import TestSupport
import Testing
import Worker

@testable import Backup
@testable import Engine
@testable import Intake

/// Two shards, which are backed up and snapshotted at any moment.
private final class TwoShards {
    /// The first two are in shard 0, and the third is in shard 1.
    static let (old, gone, kept) = (id(in: 0, skipping: 0), id(in: 0, skipping: 1), id(in: 1, skipping: 0))
    static let topics = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
    private static let now = 20_000 * CivilTime.millisecondsPerDay

    private let folder: TemporaryFolder
    private let storage: FileSnapshotStorage
    private let version: Version
    private let genesis = Genesis(id: Digest(high: 1, low: 2), group: "g", createdAt: 0, emitFrom: 0, startOffsets: [:])
    private var engines: [Engine] = []
    private var base: [UInt8]?
    /// Counts orders, batches and offsets.
    private var counter: UInt64 = 1
    var erased: [String]? = []
    /// When the erased ids have ordered again, if they have.
    var returnedAt: Int64?
    /// The time of the next order.
    var time = TwoShards.now
    /// The ids whose erasure the last result announces, and those that it leaves to the intake.
    private(set) var announced: [String] = []
    private(set) var erasedList = ErasedList()
    /// The ids that the last result marks as accounts.
    private(set) var accounts: Set<String> = []

    private static func id(in shard: Int32, skipping: Int) -> String {
        (0..<50).map { "c\($0)" }.filter { Self.shard(of: $0) == shard }[skipping]
    }

    private static func shard(of id: String) -> Int32 {
        Array(id.utf8).withUnsafeBytes { KeyPartitioner.murmur2.partition(of: $0, among: 2) }
    }

    init() throws {
        folder = try TemporaryFolder()
        storage = try FileSnapshotStorage(folder: folder.url.path, instance: "a")
        var version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1_000_000, 7_000_000], zone: .utc,
            clockMode: .event, maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2),
            mappings: [.native(topic: Self.topics.events)])
        (version.mergesCustomers, version.erasesCustomers) = (true, true)
        self.version = version
        engines = try (0..<2).map { _ in genesis.makeEngine(rules: try version.ruleset(), limits: StateLimits()) }
    }

    private func withEngine<Result>(of id: String, _ body: (Engine, UnsafeRawBufferPointer) -> Result) -> Result {
        let engine = engines[Int(Self.shard(of: id))]
        defer { engine.finishSlice(advancingTo: nil) }
        return Array(id.utf8).withUnsafeBytes { body(engine, $0) }
    }

    func order(_ ids: String...) {
        for id in ids {
            counter += 1
            withUnsafeBytes(of: counter) { order in
                withEngine(of: id) { engine, id in
                    let input = EngineInput(
                        kind: .purchase, customer: id, event: order, order: order, occurredAt: time, amount: 100)
                    _ = engine.apply(input, at: time)
                }
            }
        }
    }

    func erase(_ id: String) { withEngine(of: id) { $0.erase($1, at: nil, announcedAt: nil, mute: .none) } }
    func suspend() { withEngine(of: Self.kept) { $0.suspend($1, at: nil, mute: .none) } }

    func leave() -> [UInt8] {
        Array(Self.kept.utf8).withUnsafeBytes { survivor in
            withEngine(of: Self.old) { $0.leave($1, into: survivor, at: nil, announcedAt: nil, mute: .none) }
        }
    }

    func join(_ state: [UInt8]) {
        state.withUnsafeBytes { state in
            withEngine(of: Self.kept) {
                _ = $0.join($1, state: state, isLast: true, followsSender: true, wasSentBefore: false)
            }
        }
    }

    private func seal(_ shard: Int) throws -> BackupShard {
        counter += 1
        var record = JournalRecord(
            genesis: genesis, shard: Int32(shard), batch: counter, slices: [],
            offsets: [Self.topics.events: Int64(counter)], version: version.digest, clock: engines[shard].clock,
            effects: .zero)
        return try #require(
            BackupShard(record: record.seal(after: .zero), version: version.encoded, previousVersion: nil))
    }

    /// What the intake has done by the time of a backup, and no shard has read yet.
    enum InFlight { case orderOfOld, merge, erasureOfGone }

    func backUp(_ inFlight: InFlight...) throws {
        var file: [UInt8] = []
        let writer = try BackupWriter(time: Self.now, group: "g") { file += $0 }
        writer.manifest.topics["events"] = Self.topics.events
        for shard in 0..<2 { try writer.write(seal(shard), engines[shard]) }
        func send(_ value: [UInt8], for id: String) throws {
            var record = CopiedRecord(key: Array(id.utf8), value: value)
            (record.offset, record.timestamp) = (Int64(counter), Self.now)
            try writer.beginRecords(.events, partition: Self.shard(of: id))
            try writer.append(record)
        }
        if inFlight.contains(.orderOfOld) {
            let order = #"{"type":"purchase","customer_id":"\#(Self.old)","order_id":"o","amount":"1","#
            try send(
                Array((order + #""event_id":"e","occurred_at":"\#(CivilTime.text(Self.now))"}"#).utf8), for: Self.old)
        }
        if inFlight.contains(.erasureOfGone) {
            try writer.write(erasedRecords([Self.gone]), of: .erased)
            try send(ControlRecord(.erase).encoded, for: Self.gone)
        }
        if inFlight.contains(.merge) {
            let (old, kept) = (Array(Self.old.utf8), Array(Self.kept.utf8))
            let alias = IntakeStateRecord.alias(
                key: Digest(of: old), .init(id: old, into: kept, isExplicit: true, openMerge: 7))
            try writer.write([(alias.key, alias.value ?? [])], of: .intake)
            var leave = ControlRecord(.leave)
            (leave.merge, leave.survivor) = (7, kept)
            try send(leave.encoded, for: Self.old)
            try send(ControlRecord(.suspend).encoded, for: Self.kept)
        }
        try writer.finish()
        base = file
    }

    func snapshot(_ shard: Int, isDamaged: Bool = false) throws {
        let (sealed, engine) = (try seal(shard), engines[shard])
        let sink = try storage.beginFile(
            SnapshotIdentity(
                group: "g", topics: [], shard: Int32(shard), batch: sealed.record.batch, chain: sealed.record.chain,
                journalRecord: sealed.encoded[0]))
        let (header, customers) = (ByteBuffer(), ByteBuffer())
        header.append(Digest.zero)
        engine.beginSnapshot(into: header)
        _ = engine.continueSnapshot(into: customers, limit: .max)
        engine.endSnapshot()
        if isDamaged { customers.append(UInt8(1)) }
        for chunk in [header, customers] where chunk.count > 0 { sink.write(chunk) }
        sink.finish()
        sink.waitUntilDone()
        sink.publish()
        sink.waitUntilDone()
    }

    private func reader(_ bytes: [UInt8]) throws -> BackupReader {
        var rest = bytes[...]
        return try BackupReader(name: "backup") { buffer in
            let part = rest.prefix(buffer.count)
            buffer.copyBytes(from: part)
            rest.removeFirst(part.count)
            return part.count
        }
    }

    private func erasedRecords(_ ids: [String]) -> [ErasedList.Record] {
        var list = ErasedList()
        let erasure = ErasedList.Erasure(cutoff: Self.now + 1, erasedAt: Self.now + 1, returnedAt: returnedAt)
        return ids.flatMap { list.set(erasure, for: Array($0.utf8)) }
    }

    private func topicCopy(erasing ids: [String]) throws -> TopicCopy {
        var file: [UInt8] = []
        let writer = try BackupWriter(time: Self.now + 2, group: "g") { file += $0 }
        try writer.write(erasedRecords(ids), of: .erased)
        try writer.finish()
        return try TopicCopy(reader(file))
    }

    /// Returns each customer's number of orders, once the records in flight have been applied.
    func compose() throws -> (orders: [String: Int], manifest: BackupManifest, problems: [String]) {
        let composed = try ComposedBackup(
            RestoreOptions(group: "g", topics: Self.topics, version: version, sources: ["shop"]),
            base: base.map { bytes in { try self.reader(bytes) } },
            snapshots: SnapshotSet(group: "g", shards: 2, in: [storage]),
            copies: erased.map { [try topicCopy(erasing: $0)] } ?? [])
        composed.marksAccounts = true
        var (file, orders) = ([UInt8](), [String: Int]())
        let writer = try composed.write { file += $0 }
        try writer.finish()
        try reader(file).forEachRecord(of: [.events]) { record in
            if record.control?.kind == .erase { announced.append(String(decoding: record.key ?? [], as: UTF8.self)) }
        }
        try reader(file).forEachRecord(of: [.erased]) { $0.withBytes { erasedList.load(key: $0, value: $1) } }
        try reader(file).forEachRecord(of: [.intake]) { record in
            guard case .addresses(_, let entry?) = record.intakeState, entry.isAccount else { return }
            accounts.insert(String(decoding: entry.id, as: UTF8.self))
        }
        for shard in try SettledBackup(reader(file), onFile: { _ in }).shards {
            #expect(shard.engine.suspendedIDs.isEmpty)
            let customers = CustomerReader(shard.engine)
            for ordinal in 0..<customers.customerCount {
                let id = customers.withID(ordinal) { String(decoding: $0, as: UTF8.self) }
                customers.forEachOrder(of: ordinal) { _, _, _ in orders[id, default: 0] += 1 }
            }
        }
        return (orders, writer.manifest, composed.problems)
    }
}

@Suite struct ComposedBackupTests {
    enum Moment: CaseIterable { case before, during, after }

    private let shop: TwoShards
    private let old = TwoShards.old
    private let gone = TwoShards.gone
    private let kept = TwoShards.kept

    init() throws {
        shop = try TwoShards()
        shop.order(old, kept)
    }

    private func merge(snapshottingSource source: Moment, survivor: Moment) throws {
        func pass(_ moment: Moment) throws {
            if source == moment { try shop.snapshot(0) }
            if survivor == moment { try shop.snapshot(1) }
        }
        try pass(.before)
        shop.suspend()
        let state = shop.leave()
        try pass(.during)
        shop.join(state)
        try pass(.after)
    }

    @Test(arguments: [Moment.before, .after], Moment.allCases)
    func noOrderOfTheBackupIsLostOrDoubledByAMerge(source: Moment, survivor: Moment) throws {
        try shop.backUp()
        shop.order(kept)
        try merge(snapshottingSource: source, survivor: survivor)
        let (orders, manifest, _) = try shop.compose()
        #expect(orders == (survivor == .after ? [kept: 3] : [old: 1, kept: 2]))
        #expect(manifest.aliases == (survivor == .after ? 1 : 0))
    }

    /// The customer had left one snapshot and not reached the other, so only the lost cluster had their newest state.
    @Test(arguments: [true, false]) func aCustomerBetweenTwoSnapshotsKeepsEveryOrder(hasBackup: Bool) throws {
        if hasBackup { try shop.backUp() }
        shop.order(old)
        try merge(snapshottingSource: .after, survivor: .before)
        let orders = try shop.compose().orders
        withKnownIssue("no older snapshot is searched for a customer who is in neither of the newest") {
            #expect(orders.values.reduce(0, +) == 3)
        } matching: { _ in
            orders.values.reduce(0, +) == (hasBackup ? 2 : 1)
        }
    }

    @Test(arguments: [Moment.before, .after]) func aMergeThatWasOpenInTheBackupIsClosed(source: Moment) throws {
        try shop.backUp(.merge)
        try merge(snapshottingSource: source, survivor: .after)
        let (orders, manifest, _) = try shop.compose()
        #expect(orders == [kept: 2] && manifest.aliases == 1 && manifest.openMerges == 0)
    }

    @Test(arguments: [Moment.during, .after]) func anOrderThatWasInFlightDuringTheBackupCountsOnce(survivor: Moment)
        throws
    {
        try shop.backUp(.orderOfOld, .merge)
        shop.order(old)
        try merge(snapshottingSource: .after, survivor: survivor)
        #expect(try shop.compose().orders == [kept: 3])
    }

    @Test func aCustomerWhoseErasureWasInFlightDuringTheBackupDoesNotReturn() throws {
        shop.order(gone)
        try shop.backUp(.erasureOfGone)
        shop.erase(gone)
        try shop.snapshot(0)
        shop.erased = [gone]
        #expect(try shop.compose().orders == [old: 1, kept: 1])
    }

    /// Without a copy of the erased list, only a snapshot from after the erasure can tell.
    @Test(arguments: [(Moment.before, true), (.after, true), (.after, false)])
    func anErasedCustomerDoesNotReturn(snapshot: Moment, hasCopy: Bool) throws {
        shop.order(gone)
        try shop.backUp()
        if snapshot == .before { try shop.snapshot(0) }
        shop.erase(gone)
        if snapshot == .after { try shop.snapshot(0) }
        shop.erased = hasCopy ? [gone] : nil
        let (orders, manifest, _) = try shop.compose()
        #expect(orders == [old: 1, kept: 1] && manifest.erased == (hasCopy ? 1 : 0))
    }

    /// An announcement removes the customer, so it must not follow a snapshot that has their new order.
    @Test(arguments: [Moment.before, .after]) func aReturnedIDIsAnnouncedOnlyIfThatIsHarmless(snapshot: Moment) throws {
        shop.order(gone, gone)
        try shop.backUp()
        if snapshot == .before { try shop.snapshot(0) }
        shop.erase(gone)
        shop.time += 10
        shop.order(gone)
        if snapshot == .after { try shop.snapshot(0) }
        (shop.erased, shop.returnedAt) = ([gone, "stranger"], shop.time)
        #expect(try shop.compose().orders[gone] == (snapshot == .after ? 1 : nil))
        #expect(shop.announced == (snapshot == .after ? [] : [gone]))
        #expect([gone, "stranger"].map { shop.erasedList.isUnannounced(Array($0.utf8)) } == [false, true])
    }

    @Test func whoeverFirstOrderedSinceTheBackupIsAnAccountUnlessTheyAreAnAddress() throws {
        try shop.backUp()
        shop.order(old, "new", "guest@example.com")
        for shard in 0..<2 { try shop.snapshot(shard) }
        _ = try shop.compose()
        #expect(shop.accounts == ["new"])
    }

    @Test func anOlderSnapshotOrTheBackupStandsInForADamagedOne() throws {
        try shop.backUp()
        shop.order(old, kept)
        try shop.snapshot(0)
        shop.order(old, kept)
        for shard in 0..<2 { try shop.snapshot(shard, isDamaged: true) }
        let (orders, manifest, problems) = try shop.compose()
        #expect(orders == [old: 2, kept: 1] && problems.count == 2 && manifest.omissions.isEmpty)
    }

    @Test func withoutABackupAMissingShardIsALoss() throws {
        try shop.snapshot(0)
        let (orders, manifest, _) = try shop.compose()
        #expect(orders == [old: 1] && manifest.partitions == 2)
        let losses = manifest.omissions.filter { !$0.contains(BackupManifest.fileOmission) }
        #expect(losses == ["shard 1 has no usable snapshot, so its customers are missing"])
    }
}
