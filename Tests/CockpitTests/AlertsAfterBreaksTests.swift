// Tests that an edit of the tiers raises no alert, and hides a real exodus only briefly.
import Codec
import Engine
import History
import Model
import Rules
import ShopSupport
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

#if SLOW_TESTS
/// Each day, two new customers spend 100 and eight spend 10. Those who reach the threshold are lost 70 days later, of
/// which 10 are the grace period. The threshold is edited on day 0.
private final class EditedShop {
    private let engine: Engine
    private let store: HistoryStore
    private var version: Version
    private var today: Int64 = -171
    /// The number of further customers who spend 100 on day -48, and so leave on day 22.
    private let crowd: Int
    private var now: Int64 { TestShop.now + today * TestShop.day }

    private static func rules(_ threshold: Int) -> Version {
        let rungs: [LadderSource.Rung] = [
            .init(name: "best", rule: "spend(60d) >= \(threshold)"), .init(name: "lost", rule: nil),
        ]
        return .shop(ladders: [LadderSource(name: "tier", rungs: rungs, grace: 10 * TestShop.day)], clock: .wall)
    }

    init(from former: Int, to threshold: Int, crowd: Int = 0) throws {
        self.crowd = crowd
        version = EditedShop.rules(former)
        engine = try version.makeEngine()
        store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        _ = try readings(on: 0)
        version = EditedShop.rules(threshold)
        engine.install(try version.ruleset(), limits: StateLimits())
        _ = try readings(on: 0)
    }

    func readings(on day: Int64) throws -> [Alerts.Reading] {
        while today < day {
            today += 1
            for number in 0..<(today == -48 ? 10 + crowd : 10) {
                let (id, amount): (String, Int64) = ("c\(today)-\(number)", number < 8 ? 1_000 : 10_000)
                #expect(engine.send(.purchase, id, id: id, at: now, arrivingAt: now, amount: amount) == .accepted)
            }
            engine.settle(at: now)
        }
        engine.settle(at: now)
        let cockpit = try TestShop([engine], version, recordingIn: store, now: now).cockpit
        let daily = try DailyAggregates(cockpit.aggregatesCache.current(), cockpit.history)
        return try Alerts(cockpit.alertAggregates(daily)).readings.filter {
            ["left_best", "churn"].contains($0.alert.id)
        }
    }
}

@Suite struct AlertsAfterBreaksTests {
    @Test(arguments: [(5, 50), (50, 5)]) func anEditRaisesNothingAndPausesBriefly(former: Int, threshold: Int) throws {
        let shop = try EditedShop(from: former, to: threshold)
        let measured: [(Int64, [String])] = [
            (0, []), (1, []), (8, ["left_best"]), (11, []), (19, ["left_best"]), (42, ["left_best", "churn"]),
        ]
        for (day, ids) in measured {
            let readings = try shop.readings(on: day)
            #expect(readings.map(\.isUnusual) == [false, false], "day \(day)")
            #expect(readings.filter { $0.alert.baseline != nil }.map(\.alert.id) == ids, "day \(day)")
        }
    }

    @Test func aRealExodusSoonAfterAnEditIsRaised() throws {
        let reading = try #require(try EditedShop(from: 5, to: 50, crowd: 40).readings(on: 25).first)
        #expect(reading.isUnusual && reading.alert.value == 54 && reading.alert.baseline == 14)
    }

    @Test func anEditResolvesOpenAlerts() throws {
        let open = [
            OpenAlert(name: "left_best", raisedAt: 1, ladder: "tier", rung: "best"),
            OpenAlert(name: "churn", raisedAt: 1, ladder: nil, rung: nil),
        ]
        let readings = AlertReadings(readings: try EditedShop(from: 5, to: 50).readings(on: 1))
        #expect(AlertDecision(open: open, readings, source: "shop", now: 2).open.isEmpty)
    }
}
#endif
