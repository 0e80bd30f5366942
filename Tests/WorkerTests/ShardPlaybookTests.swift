// Tests which topics a playbook's events go to, including when the playbook is removed from the rules, and how the
// events are counted. A playbook is a configured campaign that acts on a warning, a tier change or a tag. It emits
// actions for other systems to carry out, and trial events from which its success is measured.
import Codec
import Engine
import Model
import Rules
import Testing

@testable import Worker

private final class NoMembership: Membership {}

@Suite struct ShardPlaybookTests {
    private static let start: Int64 = 1_800_000_000_000
    private let topics = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
    private let active: KnownVersion
    private let removed: KnownVersion
    private let shard: Shard

    init() throws {
        let schema = PortraitSchema(attributes: [.init("born", .date)])
        var version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .wall,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2),
            mappings: [Mapping.native(topic: "in").readingNativePortraits(schema)])
        (version.schema, version.tags) = (schema, [TagSource(name: "known", rule: "has(customer.born)")])
        let versions = VersionCache(source: "/rfmd/c/g")
        removed = try versions.add(version, bytes: version.encoded)
        version.playbooks = ["now", "later"].map { PlaybookSource(name: $0, trigger: .tag("known")) }
        version.playbooks[1].wait = CivilTime.millisecondsPerDay
        active = try versions.add(version, bytes: version.encoded)
        shard = Shard(
            index: 0, genesis: Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: ["in": 0]),
            applier: RecordApplier(engine: Engine(rules: active.rules, hashKey: 1), version: version),
            bounds: BatchBounds(), versionDigest: active.digest, previousVersion: nil, offsets: ["in": 0],
            sealed: JournalPosition(batch: 0, chain: .zero, record: []))
    }

    private func applyProfile(at time: Int64) throws {
        let text =
            #"c{"type":"profile","event_id":"e","customer_id":"c","occurred_at":"2026-03-01T09:00:00Z","attributes":{"born":"1980-05-17"}}"#
        // The parser may read past the end of a record.
        try (Array(text.utf8) + [UInt8](repeating: 0, count: 128)).withUnsafeBytes { bytes in
            shard.inputs[0].records.append(
                RawRecord(
                    offset: shard.inputs[0].readUpTo, timestamp: time, key: .init(rebasing: bytes[..<1]),
                    value: .init(rebasing: bytes[1..<text.utf8.count]), message: nil))
            shard.inputs[0].noteRead(end: nil)
            let slice = try #require(shard.cutSlice(wallTime: time, endOffsets: [nil]))
            shard.apply(slice, headers: { _ in [] }, release: { _ in })
        }
    }

    @Test func theVersionThatRemovesTheLastPlaybookStillWritesToItsTopics() throws {
        let later = Self.start + 2 * 3_600_000
        try applyProfile(at: Self.start)
        try applyProfile(at: later)
        shard.install(removed, slice: shard.emptySlice(wallTime: later))
        while !shard.engine.isSettled {
            shard.apply(shard.emptySlice(wallTime: later), headers: { _ in [] }, release: { _ in })
        }
        let part = SealedBatch.Part(
            shard: 0, genesis: .zero, batch: 1, effects: shard.pending.effects, sections: shard.pending.sections,
            deadLetters: [], journal: [1], offsets: [])
        let sink = RecordingSink()
        sink.outcomes = [.committed(offsets: [1])]
        let report = try BatchWriter(sink, topics: topics, format: .binary).send(
            SealedBatch(
                parts: [part], membership: NoMembership(), versions: [],
                encoders: [active.digest: active.encoder, removed.digest: removed.encoder]), isCancelled: { false })
        func types(_ topic: String) -> [String] {
            let headers = sink.recorded.filter { $0.topic == topic }.flatMap(\.headers)
            return headers.filter { $0.name == "ce_type" }.map { String(decoding: $0.value ?? [], as: UTF8.self) }
        }
        #expect(types("rfm.actions") == ["rfm.action.due.v1", "rfm.action.withdrawn.v1"])
        #expect(types("rfm.trials") == ["rfm.trial.entered.v1", "rfm.trial.skipped.v1"])
        let counted = report.sent.events.keys.filter(\.kind.isCampaignEffect).map { "\($0.name)/\($0.from)/\($0.to)" }
        #expect(counted.sorted() == ["later/removed/", "now//action", "now//action", "now/removed/action"])
    }

    /// Feedback events report what happened to a campaign's message. They name the campaign and its arm, or variant.
    @Test func feedbackIsCountedWithoutTheNamesOfCampaignsAndArms() throws {
        var sent = SentCounts()
        for name in ["spring", "autumn"] {
            let effects = ByteBuffer()
            Array("sent\(name)".utf8).withUnsafeBytes { bytes in
                let text = UnsafeRawBufferPointer(rebasing: bytes[4...])
                effects.appendEffect(
                    .feedback, cause: .event, rung: 0, decidedAt: 0, raisedAt: 0, recency: 0,
                    windows: .init(start: nil, count: 0), name: text, from: .init(rebasing: bytes[..<4]), to: text,
                    customer: text, event: text)
            }
            effects.appendTrial(triggeredAt: 0, spendTotal: 0, rung: nil, favourite: [])
            var (reader, tally) = (ByteReader(effects.bytes), EffectTally())
            tally.count(try reader.readEffect(), templateIndex: 0)
            withExtendedLifetime(effects) { tally.add(to: &sent, active.encoder) }
        }
        #expect(
            sent.events == [.init(kind: .feedback, type: "rfm.trial.feedback.v1", name: "", from: "sent", to: ""): 2])
    }

    @Test func theTopicsAreListedOnlyForAVersionThatNeedsThem() {
        #expect(topics.eventTopics(of: active.version) == ["w", "rfm.tags", "rfm.actions", "rfm.trials"])
        var version = removed.version
        #expect(topics.eventTopics(of: version) == ["w", "rfm.tags"])
        version.contact.readsFeedback = true
        #expect(topics.eventTopics(of: version) == ["w", "rfm.tags", "rfm.trials"])
    }
}
