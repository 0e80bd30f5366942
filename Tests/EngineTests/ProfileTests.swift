// Tests that the profiles and tombstones of each batch keep a compacted topic equal to the state.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct ProfileTests {
    private let engine: Engine

    init() throws {
        engine = try Merging.engine(rules: Self.rules())
        engine.trackProfiles(true)
    }

    private static func rules(lowest: String = "cold") throws -> Ruleset {
        let rungs: [LadderSource.Rung] = [.init(name: "warm", rule: "recency < 5"), .init(name: lowest, rule: nil)]
        return try Ruleset(
            ladders: [.init(name: "tier", rungs: rungs)],
            warnings: [.init(name: "silent", severity: .low, rule: "idle >= 10d")], zone: .utc, currencyExponent: 2,
            halfLives: [7 * Merging.day, 28 * Merging.day], schema: Merging.schema,
            tags: [.init(name: "recent", rule: "recency < 2")], mergesCustomers: true)
    }

    private func buy(_ ids: String..., order: String = "o") {
        for id in ids { Merging.event(.purchase, id, order, 5).apply(to: engine) }
    }

    /// Returns the batch's keys. A tombstone begins with a minus sign.
    private func takeKeys() -> [String] {
        let (profiles, tombstones) = engine.takeProfiles()
        return (profiles.map(\.id) + tombstones.map { Array("-".utf8) + $0 }).map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private func facts(_ profile: Profile) -> String {
        "\(engine.rules.texts[Int(profile.rungs[0])]) \(profile.warnings) \(profile.tags) \(profile.orders) "
            + "\(profile.spend) \(profile.orderTimes) \(profile.isContactable)"
    }

    @Test(arguments: UInt64(0)..<4) func theTopicEqualsTheStateAfterEveryBatch(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var topic: [[UInt8]: String] = [:]
        for step in 0..<Int64(1_500) {
            let (id, day) = ("c\(random.next() % 20)", step / 3)
            switch random.next() % 40 {
            case 0: engine.erase(id)
            case 1:
                engine.suspend("c0")
                if id != "c0" { engine.join("c0", engine.leave(id, into: "c0"), isLast: false) }
                engine.join("c0", [])
            case 2:
                try engine.summaries()
                engine.install(try Self.rules(lowest: "cold\(step)"), limits: StateLimits())
            case 3:
                let refusal = ContactHistory(statements: [.init("marketing", at: time(ofDay: day), isRefusal: true)])
                Array(id.utf8).withUnsafeBytes { engine.receive(refusal, for: $0, at: nil, mute: .none) }
            case 4..<10: Merging.profile(id, on: day, consent: random.next() % 2 == 0).apply(to: engine)
            case let choice:
                let kinds: [EngineInput.Kind] = [.purchase, .refund, .order, .pendingOrder, .click]
                var event = Merging.event(
                    kinds[Int(choice % 5)], id, "o\(random.next() % 6)", 1 + step % 7, on: day, id: "e\(step)")
                event.mute = step % 2 == 0 ? .none : .backfill
                event.apply(to: engine)
            }
            if random.next() % 4 > 0 { continue }
            try engine.summaries(upTo: day)
            let (profiles, tombstones) = engine.takeProfiles()
            #expect(Set(profiles.map(\.id) + tombstones).count == profiles.count + tombstones.count)
            for profile in profiles { topic[profile.id] = facts(profile) }
            for id in tombstones { topic[id] = nil }
            let state = (0..<engine.customerCount).map(CustomerReader(engine).profile).map { ($0.id, facts($0)) }
            try #require(topic == Dictionary(uniqueKeysWithValues: state), "step \(step)")
        }
    }

    @Test func clicksDuplicatesAttributesAndPassingDaysWriteNothing() throws {
        buy("a")
        #expect(takeKeys() == ["a"])
        buy("a")
        Merging.event(.click, "a", "k", nil).apply(to: engine)
        Merging.profile("a", on: 0, region: "east").apply(to: engine)
        try engine.summaries(upTo: 1)
        #expect(takeKeys() == [])
    }

    @Test func onlyTheLastFateOfAnIDIsWritten() {
        buy("a", "b", "c")
        for id in ["a", "b", "c"] { engine.erase(id) }
        engine.suspend("c")
        buy("a", "b", "c")
        engine.erase("b")
        #expect(takeKeys() == ["a", "-b", "-c"])
        engine.join("c", [])
        #expect(takeKeys() == ["c"])
    }

    @Test func aSweepWritesEverybodyInStepsAndSurvivesASnapshot() throws {
        engine.trackProfiles(false)
        for number in 0...Limits.deadlinesPerSlice { buy("c\(number)") }
        #expect(takeKeys() == [])
        engine.install(engine.rules, limits: engine.limits)
        let copy = try engine.restored(rules: engine.rules, oldRules: engine.rules, limit: 1 << 16)
        copy.trackProfiles(true)
        for count in [Limits.deadlinesPerSlice, 1, 0] {
            copy.finishSlice(advancingTo: nil)
            #expect(copy.pendingProfiles == count && copy.takeProfiles().profiles.count == count)
        }
        #expect(copy.effectCount == 0)
    }

    @Test func aRestoreWritesOnlyTombstonesUntilItHasReadTheGap() throws {
        buy("a", "b", "c")
        _ = takeKeys()
        engine.beginCatchUp(restoredAt: time(ofDay: 1), isComplete: true)
        buy("a", order: "next")
        engine.erase("c")
        try engine.summaries()
        #expect(takeKeys() == ["-c"])
        engine.hasReadGap = true
        try engine.summaries()
        #expect(takeKeys() == ["a", "b"])
    }
}
