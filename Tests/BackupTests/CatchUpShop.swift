// A shop for the catch-up tests: one engine, the topics that it publishes to, and a subscriber who checks every event.
import Backup
import Codec
import Model
import Rules
import ShopSupport
import Testing
import Worker

@testable import Engine

/// Folds events, and notes each one that repeats or does not follow from the earlier ones.
struct Subscriber {
    /// Each customer's rungs and tags, and the times of their open warnings and pending downgrades.
    var view: [String: [String: String]] = [:]
    var events: [String] = []
    var problems: [String] = []
    private var seen: Set<String> = []
    private var entries: [String: Int64] = [:]

    mutating func receive(_ effect: Effect) {
        let texts = [effect.customer, effect.name, effect.from, effect.to].map {
            $0.map { String(decoding: $0, as: UTF8.self) } ?? ""
        }
        let (id, from, to, time) = (texts[0], texts[2], texts[3], "\(effect.raisedAt)")
        let name = effect.kind.isMergeOrErasure ? "" : texts[1]
        let line = [id, "\(effect.kind)", name, from, to].filter { !$0.isEmpty }.joined(separator: " ")
        events.append("\(line) @\(time) \(effect.decidedAt) \(effect.cause)")
        var state = view[id] ?? [:]
        var follows = true
        func change(_ key: String, from old: String?, to new: String?) {
            follows = follows && exchange(&state[key], with: new) == old
        }
        switch effect.kind {
        case .rungChanged:
            change(name, from: from.isEmpty ? nil : from, to: to)
            follows = follows && from != to
            state["pending"] = nil
        case .downgradePending, .downgradeWithdrawn:
            let begins = effect.kind == .downgradePending
            change("pending", from: begins ? nil : time, to: begins ? time : nil)
            change(name, from: from, to: from)
        case .warningRaised: change(name, from: nil, to: time)
        case .warningResolved: change(name, from: time, to: nil)
        case .tagEntered: change(name, from: nil, to: "")
        case .tagLeft: change(name, from: "", to: nil)
        case .customerMerged: follows = exchange(&state, with: [:]) == Dictionary(effect.lastRungs) { $1 }
        case .customerErased: (state, entries) = ([:], entries.filter { !$0.key.hasPrefix("\(id) ") })
        case .actionWithdrawn: follows = seen.contains("\(id) actionDue \(name) \(time)")
        case .trialEntered:
            let last = entries.updateValue(effect.decidedAt, forKey: "\(id) \(name)") ?? 0
            if effect.decidedAt - last < CatchUpShop.again { problems.append("too soon: \(line)") }
        case .actionDue, .trialSkipped, .feedback: break
        }
        view[id] = state.isEmpty ? nil : state
        // Backfill changes a customer without events, with or without a restore.
        if !follows && !id.hasPrefix("imported") { problems.append("does not follow: \(line) @\(time)") }
        let isUnique = effect.raisedAt != 0 || effect.kind == .customerMerged
        if isUnique && !seen.insert("\(id) \(effect.kind) \(name) \(time)").inserted {
            problems.append("repeated: \(line) @\(time)")
        }
    }
}

final class CatchUpShop: LogReader {
    enum Step {
        case order(String, mute: Mute = .none)
        case feedback(String)
        case erase(String)
        case leave(String, into: String, mute: Mute = .none)
        case join(String)
        case wait
    }

    static let day = CivilTime.millisecondsPerDay
    static let again = 6 * day

    static func time(_ days: Double) -> Int64 { 20_000 * day + Int64(days * Double(day)) }

    /// The changed rules rename the warning and the tag, and lower the threshold of the best rung.
    static func rules(
        isChanged: Bool = false, playbook: String = "win", silence: Int = 4, trigger: PlaybookSource.Trigger? = nil
    ) throws -> Ruleset {
        let (warning, tag) = isChanged ? ("quiet", "recent") : ("silent", "fresh")
        var playbooks = [
            PlaybookSource(name: playbook, trigger: trigger ?? .warning(warning)),
            .init(name: "thank", trigger: .tag(tag)),
        ]
        for index in playbooks.indices { (playbooks[index].again, playbooks[index].wait) = (again, day) }
        playbooks[1].holdout = 3_000
        var contact = ContactPolicy()
        (contact.cap, contact.readsFeedback) = (.init(times: 2, period: 9 * day), true)
        let rungs: [LadderSource.Rung] = [
            .init(name: "gold", rule: "orders(10d) >= \(isChanged ? 2 : 3)"),
            .init(name: "silver", rule: "since_order < 8d"), .init(name: "bronze", rule: nil),
        ]
        return try Ruleset(
            ladders: [.init(name: "tier", rungs: rungs, grace: 3 * day)],
            warnings: [.init(name: warning, severity: .low, rule: "since_order >= \(silence)d", cooldown: 7 * day)],
            zone: .utc,
            currencyExponent: 2, halfLives: [7 * day, 28 * day], tags: [.init(name: tag, rule: "since_order < 2d")],
            playbooks: playbooks, contact: contact, mergesCustomers: true)
    }

    private(set) var engine: Engine
    var subscriber = Subscriber()
    var isBinary = false
    /// Whether a recount takes past timers for backfill, which it does not do in event time.
    var mutesPast = true
    /// The log start offset of every partition.
    var firstOffset: Int64 = 0
    /// False if a restore reads no event topic, as for a ladder that its rules do not have.
    var readsTopics = true
    private var encoder: EventEncoder
    private var topics: [TopicPartition: [(key: [UInt8], value: [UInt8], headers: [RecordHeader], at: Int64)]] = [:]
    private var headers: [RecordHeader] = []
    private var versions: [String: Ruleset] = [:]
    private var genesis: UInt64 = 1
    private var batch: UInt64 = 0
    private var moving: [String: [UInt8]] = [:]
    private var backup: (chunks: [[UInt8]], batch: UInt64, moving: [String: [UInt8]]) = ([], 0, [:])

    init() throws {
        engine = Engine(rules: try Self.rules(), hashKey: 0)
        encoder = EventEncoder(source: "/rfmd/c/g", rules: engine.rules, version: .zero)
    }

    /// Applies one step as a batch, `delay` ms after it occurred.
    func run(_ step: Step, on days: Double, delay: Int64 = 0) {
        let now = Self.time(days) + delay
        func with<Result>(_ id: String, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
            Array(id.utf8).withUnsafeBytes(body)
        }
        func apply(_ kind: EngineInput.Kind, _ id: String, _ mute: Mute, _ portrait: [UInt8] = []) {
            engine.send(
                kind, id, id: "e\(days)", at: Self.time(days), arrivingAt: now, amount: 100, mute: mute,
                portrait: portrait)
        }
        switch step {
        case .order(let id, let mute): apply(.purchase, id, mute)
        case .feedback(let id):
            let portrait = ByteBuffer()
            with("sale") { portrait.appendPortraitValue(.campaign, field: 1, $0) }
            apply(.profile, id, .none, portrait.array)
        case .erase(let id): with(id) { engine.erase($0, at: now, announcedAt: now, mute: .none) }
        case .leave(let id, let survivor, let mute):
            moving[survivor] = with(survivor) { survivor in
                engine.suspend(survivor, at: now, mute: mute)
                return with(id) { engine.leave($0, into: survivor, at: now, announcedAt: now, mute: mute) }
            }
        case .join(let id):
            moving.removeValue(forKey: id)?.withUnsafeBytes { state in
                _ = with(id) { engine.join($0, state: state, isLast: true, followsSender: true, wasSentBefore: false) }
            }
        case .wait: break
        }
        engine.finishSlice(advancingTo: now)
        publish()
    }

    func changeRules(to rules: Ruleset? = nil) throws {
        engine.install(try rules ?? Self.rules(isChanged: true), limits: engine.limits)
        let version = Digest(of: [UInt8(versions.count)])
        versions[version.short] = engine.rules
        encoder = EventEncoder(source: encoder.source, rules: engine.rules, version: version)
        engine.finishSlice(advancingTo: nil)
        publish()
    }

    private func publish() {
        batch += 1
        let prefix = "\(Digest(high: 0, low: genesis))-0-\(batch)-"
        var position = 0
        engine.takeEffects { [self] effect in
            subscriber.receive(effect)
            let value = ByteBuffer()
            if isBinary {
                encoder.appendData(effect, to: value)
            } else {
                encoder.appendStructured(effect, idPrefix: Array(prefix.utf8), position: position, to: value)
            }
            let attributes = isBinary ? [("ce_id", "\(prefix)\(position)"), ("ce_type", encoder.type(of: effect))] : []
            // A later genesis writes to a partition that is read earlier.
            let partition = TopicPartition(
                topic: "t\(encoder.templateIndex(of: effect))", partition: 9 - Int32(genesis))
            topics[partition, default: []].append(
                (
                    Array(effect.customer), value.array, attributes.map { .init(name: $0, value: Array($1.utf8)) },
                    Int64(genesis)
                ))
            position += 1
        }
    }

    // MARK: Snapshots and backups

    /// Returns the header and the chunks of a snapshot. `meanwhile` runs after the snapshot has begun.
    func snapshot(meanwhile: () -> Void = {}) -> [[UInt8]] {
        let buffer = ByteBuffer()
        engine.beginSnapshot(into: buffer)
        defer { engine.endSnapshot() }
        meanwhile()
        var (chunks, hasMore) = ([buffer.array], true)
        while hasMore {
            buffer.removeAll()
            hasMore = engine.continueSnapshot(into: buffer, limit: 500)
            chunks.append(buffer.array)
        }
        return chunks
    }

    func load(_ chunks: [[UInt8]], rules: Ruleset? = nil) throws {
        engine = Engine(rules: rules ?? engine.rules, hashKey: 0, emitFrom: engine.emitFrom)
        try chunks[0].withUnsafeBytes { try engine.restoreHeader($0, oldRules: nil) }
        for chunk in chunks.dropFirst().reversed() { try chunk.withUnsafeBytes { try engine.restoreCustomers($0) } }
        try engine.finishRestore()
    }

    func backUp() { backup = (snapshot(), batch, moving) }

    func restore(on days: Double, lacksInputs: Bool = false) throws {
        try load(backup.chunks, rules: Self.rules())
        (genesis, batch, moving) = (genesis + 1, 0, backup.moving)
        let first = Genesis(id: Digest(high: 0, low: 1), group: "g", createdAt: 1, emitFrom: .min, startOffsets: [:])
        let record = JournalRecord(
            genesis: first, shard: 0, batch: backup.batch, slices: [], offsets: [:], version: .zero, clock: nil,
            effects: .zero)
        let events = try PublishedEvents(
            starts: readsTopics ? topics.mapValues { _ in 0 } : [:], backedUp: [record], reader: self)
        engine.beginCatchUp(restoredAt: Self.time(days), isComplete: events.incomplete.isEmpty)
        try events.read(
            self, headers: { _ in headers }, progress: {},
            body: { id, event in
                _ = [event].encoded.withUnsafeBytes { bytes in
                    #expect(throws: Never.self) { try engine.addAnnouncements(bytes, for: id, mayBeLost: lacksInputs) }
                }
            })
        engine.forgetLadders(otherThan: readsTopics ? engine.rules.ladders.map(\.source) : [])
        engine.dateTriggers { versions[$0] }
        subscriber.events = []
    }

    /// Replaces the state with an empty one that knows what subscribers were told.
    func recount(on days: Double, rules: Ruleset? = nil, isComplete: Bool = true) throws {
        let (old, now) = (engine, Self.time(days))
        engine = Engine(rules: try rules ?? Self.rules(), hashKey: 0, emitFrom: mutesPast ? now : .min)
        encoder = EventEncoder(source: encoder.source, rules: engine.rules, version: .zero)
        engine.beginRecount(at: now, announcedUpTo: now, isComplete: isComplete)
        old.forEachAnnounced { engine.noteAnnounced($1, for: $0) }
        (genesis, batch, subscriber.events) = (genesis + 1, 0, [])
        try load(snapshot())
    }

    func endCatchUp(on days: Double) {
        engine.hasReadGap = true
        repeat { run(.wait, on: days) } while engine.gapEnd != nil
        engine.hasReadGap = false
    }

    /// Each customer's rung, open warnings, pending downgrade and tags.
    var states: [String: Set<String>] {
        let reader = CustomerReader(engine)
        let states = (0..<reader.customerCount).map { ordinal in
            let tags = engine.portraits.items(ordinal).index(of: .tags) == nil ? [] : [engine.rules.tags[0].source.name]
            return reader.withCustomer(ordinal) {
                let pending = $0.pendingDowngrades.map { _ in "pending" }
                return (String(decoding: $0.id, as: UTF8.self), Set($0.rungs + $0.warnings + pending + tags))
            }
        }
        return Dictionary(uniqueKeysWithValues: states)
    }

    /// The events since the restore, without their times.
    var news: [String] { subscriber.events.map { String($0.prefix { $0 != "@" }.dropLast()) } }

    // MARK: LogReader

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        let end = Int64(topics[partition]?.count ?? 0)
        return (min(firstOffset, end), end)
    }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let (key, value) = (ByteBuffer(), ByteBuffer())
        for record in topics[partition, default: []][Int(from)..<Int(end)] {
            for (buffer, bytes) in [(key, record.key), (value, record.value)] {
                buffer.removeAll()
                buffer.append(contentsOf: bytes)
            }
            // A move has copied the partitions one after the other, so the timestamps contradict the geneses.
            var original = CopiedRecord(key: nil, value: nil)
            (original.timestamp, original.headers) = (record.at, record.headers)
            headers = original.dated().headers
            try body(
                RawRecord(
                    offset: 0, timestamp: Int64(partition.partition), key: key.bytes, value: value.bytes, message: nil))
        }
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func close() {}
}
