// Tests the comparison of 14-day order rates between customers who were followed up and customers who were not.
import Codec
import Engine
import FoundationEssentials
import History
import Model
import Rules
import ShopSupport
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct FollowUpEffectTests {
    private static let day = CivilTime.millisecondsPerDay
    private static let now: Int64 = 1_772_000_000_000

    private static func order(_ customer: String, daysAgo: Int64, _ engine: Engine) {
        let at = now - daysAgo * day
        #expect(engine.send(.purchase, customer, id: "\(customer)-\(daysAgo)", at: at, amount: 1_000) == .accepted)
    }

    /// Thirty customers got a warning 40 days ago, and the first 20 were marked as done a day later. Of those 20, eight
    /// order well within the 14 days, one orders on the last day, and two order too late.
    @Test func onlyOrdersWithinTwoWeeksCountAsAnEffect() throws {
        let folder = try TemporaryFolder()
        let history = try HistoryStore(folder.url("history.db").path, .init(days: 200, bytes: 1 << 30))
        let followUpStore = try FollowUpStore(folder.url("ticks.db").path)
        let version = Version.shop(
            ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings, currency: "CNY")
        let engine = try version.makeEngine()
        let warnedAt = FollowUpEffectTests.now - 40 * FollowUpEffectTests.day
        var warnings = HistoryBatch()
        for number in 0..<30 {
            let customer = "c\(number)"
            warnings.changes.append(
                Change(
                    at: warnedAt, day: warnedAt / FollowUpEffectTests.day, customer: Array(customer.utf8),
                    kind: .raised,
                    subject: "overdue", from: nil, to: nil, cause: .deadline, version: "v1"))
            if number < 20 {
                let mark = FollowUpMark(
                    reason: "overdue", episode: warnedAt, by: "mei", at: warnedAt + FollowUpEffectTests.day)
                try followUpStore.add(mark, of: Array(customer.utf8))
            }
        }
        warnings.offsets = [HistoryBatch.Partition("t", 0): 30]
        try history.write(warnings)
        let orders: [(daysAgo: Int64, customers: ClosedRange<Int>)] = [
            (60, 0...29), (30, 0...7), (25, 8...8), (24, 9...10), (20, 20...22),
        ]
        for (daysAgo, customers) in orders {
            for number in customers { FollowUpEffectTests.order("c\(number)", daysAgo: daysAgo, engine) }
        }

        let shards = FollowedShards()
        shards.start([StaticShard(engine, version)])
        let effect = try #require(try FollowUpEffect(shards, followUpStore, history, now: FollowUpEffectTests.now))
        #expect(effect.done == .init(customers: 20, ordered: 9))
        #expect(effect.others == .init(customers: 10, ordered: 0))
        // Merge c0 into c29. c0 was marked as done, so c29 leaves the group of customers who were not followed up.
        Array("c29".utf8).withUnsafeBytes { survivor in
            let state = Array("c0".utf8).withUnsafeBytes {
                engine.leave($0, into: survivor, at: nil, announcedAt: nil, mute: .backfill)
            }
            state.withUnsafeBytes {
                _ = engine.join(survivor, state: $0, isLast: true, followsSender: false, wasSentBefore: false)
            }
        }
        let merged = try #require(try FollowUpEffect(shards, followUpStore, history, now: FollowUpEffectTests.now))
        #expect(merged.done.customers == 20 && merged.others.customers == 9)
        // With too few marks there is no result.
        try followUpStore.remove(
            FollowUpMark(reason: "overdue", episode: warnedAt, by: nil, at: 0), of: Array("c0".utf8))
        #expect(try FollowUpEffect(shards, followUpStore, history, now: FollowUpEffectTests.now) == nil)
    }
}
