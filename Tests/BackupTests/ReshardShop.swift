// A random shop on any number of engines, which uses every kind of customer state.
import Backup
import Codec
import Model
import Rules
import SnapshotStore
import Testing
import Threads
import Worker

@testable import Engine

final class ReshardShop {
    static let day = CivilTime.millisecondsPerDay
    static let first = version(isSecond: false)
    static let second = version(isSecond: true)

    struct Shard {
        var engine: Engine
        var version = ReshardShop.first
        var previous: Version?
    }

    var shards: [Shard]
    var partitioning: Partitioning
    var genesis = Genesis(id: Digest(high: 1, low: 2), group: "g", createdAt: 0, emitFrom: 5, startOffsets: [:])
    private(set) var now: Int64 = 20_000 * day
    /// The encoded effects of each customer.
    var effects: [[UInt8]: [[UInt8]]] = [:]
    private(set) var kinds: Set<EffectKind> = []
    private var random: SplitMix64
    private var openMerges: [(survivor: [UInt8], state: [UInt8])] = []

    init(_ partitioning: Partitioning, seed: UInt64 = 0, hasFixedHashKey: Bool = true) throws {
        (self.partitioning, random) = (partitioning, SplitMix64(seed: seed))
        genesis.hasFixedHashKey = hasFixedHashKey
        shards = try (0..<partitioning.count).map { [genesis] _ in
            Shard(engine: genesis.makeEngine(rules: try Self.first.ruleset(), limits: StateLimits()))
        }
    }

    /// The second version renames a rung, and gives every attribute another index.
    private static func version(isSecond: Bool) -> Version {
        let rungs = [
            LadderSource.Rung(name: "top", rule: "spend_total >= 300 && since_order < 6d"),
            .init(name: isSecond ? "other" : "rest", rule: nil),
        ]
        var version = Version(
            engineNumber: Engine.revision, ladders: [.init(name: "tier", rungs: rungs, grace: 4 * day)],
            warnings: [.init(name: "silent", severity: .low, rule: "since_order >= 5d")], halfLives: [day, 7 * day],
            zone: .utc, clockMode: .event, maxFuture: 600_000, money: MoneyRules(currency: "EUR", exponent: 2),
            mappings: [.native(topic: "in")])
        version.schema.attributes = [.init("region", .text), .init("mail", .consent)]
        if isSecond { version.schema.attributes.reverse() }
        version.tags = [.init(name: "north", rule: "customer.region == \"north\"")]
        version.playbooks = [PlaybookSource(name: "win_back", trigger: .warning("silent"))]
        (version.playbooks[0].wait, version.playbooks[0].holdout) = (2 * day, Assignment.buckets / 3)
        (version.visitors, version.mergesCustomers) = (VisitorPolicy(keep: 10 * day), true)
        return version
    }

    func engine(of id: UnsafeRawBufferPointer) -> Engine { shards[Int(partitioning.shard(of: id))].engine }

    private func pick(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }

    private func anyID() -> [UInt8] { Array("\(pick(2) == 0 ? "c" : "a-customer-with-a-long-id-")\(pick(30))".utf8) }

    func run(steps: Int) {
        for _ in 0..<steps {
            let (id, other) = (anyID(), anyID())
            if pick(25) == 0 && id != other { merge(id, into: other) } else { id.withUnsafeBytes(applyRandomEvent) }
            advance(by: Self.day / 12)
        }
    }

    /// Begins a merge and finishes the previous one, so that one is always open.
    private func merge(_ id: [UInt8], into survivor: [UInt8]) {
        for (survivor, state) in openMerges {
            survivor.withUnsafeBytes { id in
                _ = state.withUnsafeBytes {
                    engine(of: id).join(id, state: $0, isLast: true, followsSender: true, wasSentBefore: false)
                }
            }
        }
        survivor.withUnsafeBytes { into in
            engine(of: into).suspend(into, at: now, mute: .none)
            let state = id.withUnsafeBytes {
                engine(of: $0).leave($0, into: into, at: now, announcedAt: nil, mute: .none)
            }
            openMerges = [(survivor, state)]
        }
    }

    private func applyRandomEvent(to id: UnsafeRawBufferPointer) {
        let kind = [EngineInput.Kind.purchase, .purchase, .refund, .click, .click, .profile][pick(6)]
        let (portrait, schema) = (ByteBuffer(), engine(of: id).rules.schema)
        if kind == .profile, let region = schema.field(ofAttribute: "region") {
            Array(["north", "south"][pick(2)].utf8).withUnsafeBytes {
                portrait.appendPortraitValue(.text, field: region, $0)
            }
            withUnsafeBytes(of: Int64(pick(2))) { portrait.appendPortraitValue(.integer, field: 1 - region, $0) }
        }
        let units = Int64(pick(kind == .refund ? 1_000 : 20_000))
        apply(kind, id, order: pick(5), units: units, rate: Int64(1 + pick(5)), portrait: portrait.array)
    }

    /// A `rate` of 1 stands for the base currency.
    func apply(
        _ kind: EngineInput.Kind, _ id: UnsafeRawBufferPointer, order: Int, units: Int64, rate: Int64,
        portrait: [UInt8] = []
    ) {
        let dollar = ExchangeRate(currency: 0x55_5344, exponent: 2, coefficient: rate, scale: 0)
        withUnsafePointer(to: PaidAmount(units: units, rate: dollar)) { paid in
            withUnsafeBytes(of: now) { event in
                withUnsafeBytes(of: order) { order in
                    portrait.withUnsafeBytes {
                        let input = EngineInput(
                            kind: kind, customer: id, event: event, order: order, occurredAt: now, amount: units * rate,
                            paid: rate == 1 ? nil : paid, isLiveProfile: kind == .profile, isAnonymous: true,
                            portrait: $0)
                        _ = engine(of: id).apply(input, at: now)
                    }
                }
            }
        }
    }

    func advance(by time: Int64) {
        now += time
        for engine in shards.map(\.engine) {
            repeat { engine.finishSlice(advancingTo: now) } while !engine.isSettled
            collect(engine)
        }
    }

    private func collect(_ engine: Engine) {
        var (reader, start) = (ByteReader(engine.effects.bytes), 0)
        while let effect = try? reader.readEffect() {
            effects[Array(effect.customer), default: []].append(Array(engine.effects.bytes[start..<reader.offset]))
            kinds.insert(effect.kind)
            start = reader.offset
        }
        engine.takeEffects(nil)
    }

    /// Installs the second version unless the shard has it, and sweeps only so many customers.
    func upgrade(_ index: Int, customers: Int = .max) throws {
        guard shards[index].version == Self.first else { return }
        var budget = customers
        shards[index].engine.install(try Self.second.ruleset(), limits: StateLimits())
        shards[index].engine.continueSweep(&budget)
        (shards[index].version, shards[index].previous) = (Self.second, Self.first)
        collect(shards[index].engine)
    }

    /// Everyone's state by id, without the numbers that depend on the shard.
    var state: [String: String] {
        var state: [String: String] = [:]
        for engine in shards.flatMap({ [$0.engine, $0.engine.visitors] }).compactMap(\.self) {
            for ordinal in 0..<engine.customerCount {
                let (row, portrait) = (engine.table.row(ordinal).pointee, ByteBuffer())
                engine.appendPortrait(ordinal, to: portrait)
                var parts: [Any] = [
                    engine.holdsVisitors, row.rungs, row.due, row.firstSeen, row.lastEvent, portrait.array,
                    engine.playbookStates[ordinal], engine.formerIDs[ordinal],
                ]
                engine.store.forEach(of: engine.table.row(ordinal)) { entry in
                    var entry = entry
                    if let index = entry.rateIndex(among: engine.paidRates.count) {
                        entry = entry.with(rateIndex: Int(engine.paidRates[index].coefficient))
                    }
                    if entry.isRefund && entry.flags.contains(.inactive) { entry.payload = 0 }
                    parts.append([Int64(bitPattern: entry.key), entry.timeAndFlags, entry.value])
                }
                state[engine.table.withID(ordinal) { String(decoding: $0, as: UTF8.self) }, default: ""] += "\(parts)"
            }
            for (id, suspension) in engine.suspensions {
                state[String(decoding: id, as: UTF8.self), default: ""] += "\(suspension)"
            }
        }
        return state
    }

    private func backupShard(_ index: Int) throws -> BackupShard {
        let shard = shards[index]
        var record = JournalRecord(
            genesis: genesis, shard: Int32(index), batch: 9, slices: [], offsets: ["in": 3],
            version: shard.version.digest, clock: shard.engine.clock, effects: .zero)
        let bytes = record.seal(after: .zero)
        return try #require(
            BackupShard(record: bytes, version: shard.version.encoded, previousVersion: shard.previous?.encoded))
    }

    func survey() throws -> ShardSurvey {
        try shards.indices.reduce(into: ShardSurvey()) { $0.add(try backupShard($1), shards[$1].engine) }
    }

    /// Replaces the engines with those that a daemon would load after a restore.
    @discardableResult
    func restore(as new: Partitioning, _ configure: (ShardBuilder) -> Void = { _ in }) throws -> [ShardBuilder.Built] {
        let folder = try ScratchFolder()
        defer { withExtendedLifetime(folder) {} }
        var calls = FileCalls()
        calls.sync = { _ in 0 }
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "test", calls: calls)
        let builder = ShardBuilder(
            group: "g", time: now, partitioning: try survey().change(to: new, limits: StateLimits()), storage: storage,
            spool: try .file(in: folder.path), pause: { TrustedClock().sleep(1) },
            start: { shard, _ in (Digest(high: 7, low: 100 + UInt64(shard)), ["in": 42]) })
        configure(builder)
        for index in shards.indices { try builder.add(backupShard(index), shards[index].engine) }
        let built = try builder.finish()
        #expect(calls.names(folder.path)?.count { $0 != "." && $0 != ".." } == Int(new.count))
        partitioning = new
        shards = try built.map { built in
            var chunks: [[UInt8]] = []
            try storage.load(built.snapshot) { chunks.append(Array($0)) }
            let version = built.record.version == Self.first.digest ? Self.first : Self.second
            let engine = built.record.genesis.makeEngine(rules: try version.ruleset(), limits: StateLimits())
            try chunks.removeFirst().withUnsafeBytes {
                var header = ByteReader($0)
                let oldRules = try header.readDigest() == Self.first.digest ? Self.first.ruleset() : nil
                try engine.restoreHeader(header.readBytes(header.remaining), oldRules: oldRules)
            }
            for chunk in chunks { try chunk.withUnsafeBytes { try engine.restoreCustomers($0) } }
            try engine.finishRestore()
            return Shard(engine: engine, version: version)
        }
        return built
    }
}
