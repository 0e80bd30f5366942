// Tests at which time a shard that has been idle installs a new rules version.
import Codec
import Engine
import Model
import Rules
import Testing

@testable import Worker

@Suite struct InstallTimeTests {
    /// 2027-01-15T08:00:00Z.
    private static let orderedAt: Int64 = 1_800_000_000_000
    private static let day = CivilTime.millisecondsPerDay
    private let shard: Shard
    private var next: Version

    /// The only customer has one order, and a timer 30 days after it.
    init() throws {
        next = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .wall,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2), mappings: [Mapping.native(topic: "in")])
        next.tags = [TagSource(name: "silent", rule: "recency >= 30")]
        let known = try VersionCache(source: "/rfmd/c/g").add(next, bytes: next.encoded)
        shard = Shard(
            index: 0, genesis: Genesis(id: .zero, group: "g", createdAt: 0, emitFrom: .min, startOffsets: ["in": 0]),
            applier: RecordApplier(engine: Engine(rules: known.rules, hashKey: 1), version: next),
            bounds: BatchBounds(), versionDigest: known.digest, previousVersion: nil, offsets: ["in": 0],
            sealed: JournalPosition(batch: 0, chain: .zero, record: []))
        next.tags = []
        let text =
            #"c{"type":"purchase","event_id":"e","customer_id":"c","occurred_at":"2027-01-15T08:00:00Z","amount":"5"}"#
        // The parser may read past the end of a record.
        try (Array(text.utf8) + [UInt8](repeating: 0, count: 128)).withUnsafeBytes { [shard] bytes in
            shard.inputs[0].records.append(
                RawRecord(
                    offset: 0, timestamp: Self.orderedAt, key: .init(rebasing: bytes[..<1]),
                    value: .init(rebasing: bytes[1..<text.utf8.count]), message: nil))
            shard.inputs[0].noteRead(end: nil)
            let slice = try #require(shard.cutSlice(wallTime: Self.orderedAt, endOffsets: [nil]))
            shard.apply(slice, headers: { _ in [] }, release: { _ in })
        }
    }

    private func step(after silence: Int64, unread: Int64 = 0, intakeLag: Int64 = 0) -> Shard.InstallStep {
        let now = Self.orderedAt + silence
        let end = EndOffsetSample(offset: 1 + unread, requestedAt: now, sourceWatermark: now - intakeLag)
        return shard.step(towards: next, wallTime: now, endOffsets: [end])
    }

    @Test func theClockOfAQuietShardAdvancesFirst() {
        #expect(step(after: 7 * Self.day) == .advanceClock(to: Self.orderedAt + 7 * Self.day))
    }

    @Test func aRecentClockIsGoodEnough() {
        #expect(step(after: 60_000, unread: 1) == .install)
    }

    @Test func theClockNeverPassesUnreadRecords() {
        #expect(step(after: 7 * Self.day, unread: 1) == .wait)
        #expect(step(after: 7 * Self.day, intakeLag: Self.day) == .wait)
    }

    /// The recency counts calendar days, so the timer is due at midnight.
    @Test(arguments: [40_000, 10 * day]) func theTimersOfAnOutageFireUnderTheNewRules(overdue: Int64) {
        let silence = 30 * Self.day - 8 * 3_600_000
        let justBefore = Self.orderedAt + silence - 1
        #expect(step(after: silence + overdue) == .advanceClock(to: justBefore))
        var slice = shard.emptySlice(wallTime: Self.orderedAt + silence + overdue)
        slice.caughtUpAt = justBefore
        shard.apply(slice, headers: { _ in [] }, release: { _ in })
        #expect(step(after: silence + overdue) == .install)
    }

    @Test mutating func aNewInputIsReadBeforeTheClockAdvances() {
        next.mappings.append(.native(topic: "more"))
        #expect(step(after: 7 * Self.day) == .install)
    }
}
