// Tests how a shard handles customer attributes and tags, which together make up a customer's portrait. The shard must
// count the attribute values that it drops, and must still write to the tags topic when the last tag is removed from
// the rules.
import Codec
import Engine
import Model
import Rules
import Testing

@testable import Worker

private final class NoMembership: Membership {}

@Suite struct ShardPortraitTests {
    private static let wallTime: Int64 = 1_800_000_000_000
    private let topics = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
    private let tagged: KnownVersion
    private let untagged: KnownVersion
    private let shard: Shard

    init() throws {
        let schema = PortraitSchema(attributes: [.init("born", .date)])
        var version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .wall,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2),
            mappings: [Mapping.native(topic: "in").readingNativePortraits(schema)])
        version.schema = schema
        let versions = VersionCache(source: "/rfmd/c/g")
        untagged = try versions.add(version, bytes: version.encoded)
        version.tags = [TagSource(name: "known", rule: "has(customer.born)")]
        tagged = try versions.add(version, bytes: version.encoded)
        shard = Shard(
            index: 0, genesis: Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: ["in": 0]),
            applier: RecordApplier(engine: Engine(rules: tagged.rules, hashKey: 1), version: version),
            bounds: BatchBounds(), versionDigest: tagged.digest, previousVersion: nil, offsets: ["in": 0],
            sealed: JournalPosition(batch: 0, chain: .zero, record: []))
    }

    private func applyProfile(born: String) throws {
        let text =
            #"c{"type":"profile","event_id":"e","customer_id":"c","occurred_at":"2026-03-01T09:00:00Z","attributes":{"born":"\#(born)"}}"#
        // The parser may read past the end of a record.
        try (Array(text.utf8) + [UInt8](repeating: 0, count: 128)).withUnsafeBytes { bytes in
            shard.inputs[0].records.append(
                RawRecord(
                    offset: shard.inputs[0].readUpTo, timestamp: Self.wallTime, key: .init(rebasing: bytes[..<1]),
                    value: .init(rebasing: bytes[1..<text.utf8.count]), message: nil))
            shard.inputs[0].noteRead(end: nil)
            let slice = try #require(shard.cutSlice(wallTime: Self.wallTime, endOffsets: [nil]))
            shard.apply(slice, headers: { _ in [] }, release: { _ in })
        }
    }

    private func removeTheTag() {
        shard.install(untagged, slice: shard.emptySlice(wallTime: Self.wallTime))
        while !shard.engine.isSettled {
            shard.apply(shard.emptySlice(wallTime: Self.wallTime), headers: { _ in [] }, release: { _ in })
        }
    }

    @Test func droppedValuesAddUpAcrossRulesVersions() throws {
        try applyProfile(born: "soon")
        try applyProfile(born: "1980-05-17")
        removeTheTag()
        try applyProfile(born: "never")
        #expect(shard.droppedPortraitValues == 2)
        #expect(shard.counts["in"]?[.profile] == 3 && shard.counts["in"]?[.purchase] == 0)
    }

    @Test func theVersionThatRemovesTheLastTagStillWritesToItsTopic() throws {
        try applyProfile(born: "1980-05-17")
        removeTheTag()
        let part = SealedBatch.Part(
            shard: 0, genesis: .zero, batch: 1, effects: shard.pending.effects, sections: shard.pending.sections,
            deadLetters: [], journal: [1], offsets: [])
        let sink = RecordingSink()
        sink.outcomes = [.committed(offsets: [1])]
        _ = try BatchWriter(sink, topics: topics, format: .binary).commit(
            SealedBatch(
                parts: [part], membership: NoMembership(), versions: [],
                encoders: [tagged.digest: tagged.encoder, untagged.digest: untagged.encoder]))
        let types = sink.recorded.filter { $0.topic == "rfm.tags" }.flatMap(\.headers).filter { $0.name == "ce_type" }
        #expect(types.map(\.value) == [Array("rfm.tag.entered.v1".utf8), Array("rfm.tag.left.v1".utf8)])
    }

    @Test func profilesAreWrittenOnlyUnderAVersionThatAsksForThem() throws {
        var version = tagged.version
        version.writesProfiles = true
        #expect(version.encoded.withUnsafeBytes { Version(encoded: $0) } == version)
        let publishing = try VersionCache(source: "/rfmd/c/g").add(version, bytes: version.encoded)
        let encoders = [tagged.digest: tagged.encoder, publishing.digest: publishing.encoder]
        func commit() throws -> [RecordingSink.RecordedMessage] {
            let sink = RecordingSink()
            sink.outcomes = [.committed(offsets: [1])]
            _ = try BatchWriter(sink, topics: topics, format: .binary).commit(
                SealedBatch(parts: [shard.seal()], membership: NoMembership(), versions: [], encoders: encoders))
            return sink.recorded.filter { $0.topic == "rfm.profiles" }
        }
        try applyProfile(born: "1980-05-17")
        #expect(try commit() == [])
        shard.install(publishing, slice: shard.emptySlice(wallTime: Self.wallTime))
        #expect(shard.pendingBytes > shard.pending.bytes)
        var records = try commit()
        Array("c".utf8).withUnsafeBytes { shard.engine.erase($0, at: nil, announcedAt: nil, mute: .rebuild) }
        records += try commit()
        #expect(records.map { $0.value == nil } == [false, true])
        let header = RecordHeader(name: "rfmd-genesis", value: Array(String(repeating: "0", count: 32).utf8))
        #expect(records.allSatisfy { $0.key == Array("c".utf8) && $0.headers == [header] })
        shard.install(tagged, slice: shard.emptySlice(wallTime: Self.wallTime))
        try applyProfile(born: "1980-05-17")
        #expect(try commit() == [])
    }

    @Test func turningProfilesOnDoesNotEndTheBackfill() throws {
        var version = tagged.version
        let end = Self.wallTime + 1
        shard.applier = RecordApplier(engine: Engine(rules: tagged.rules, hashKey: 1, emitFrom: end), version: version)
        try applyProfile(born: "1980-05-17")
        version.writesProfiles = true
        #expect(shard.step(towards: untagged.version, wallTime: end, endOffsets: [nil]) == .wait)
        #expect(shard.step(towards: version, wallTime: end, endOffsets: [nil]) == .install)
    }

    @Test func theTopicIsListedOnlyForAVersionWithTags() {
        #expect(topics.eventTopics(of: tagged.version) == ["w", "rfm.tags"])
        #expect(topics.eventTopics(of: untagged.version) == ["w"])
        #expect(
            topics.partitions(shards: [3], ladders: [], using: .tags).contains(.init(topic: "rfm.tags", partition: 3)))
    }
}
