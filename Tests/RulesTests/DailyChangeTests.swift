// Evaluates rules that read predictions, scores or dates day by day, to check that no result changes before the rule's
// timer fires. A rule's timer is the earliest time at which its result can change without a new event.
import Model
import Rules
import SlowRules
import TestSupport
import Testing

@Suite struct DailyChangeTests {
    private static let day = CivilTime.millisecondsPerDay

    private static func randomModel(_ random: inout RandomSource) -> ChurnModel {
        func number(_ range: ClosedRange<Double>) -> Double { Double.random(in: range, using: &random) }
        return ChurnModel(
            horizon: Int64(number(14...182)), r: number(0.1...5), alpha: number(1...300), a: number(0.001...4),
            b: number(0.3...20), meanSpend: number(5...200), intercept: number(-1...1),
            weights: [max(0, number(-0.2...1.5)), max(0, number(-0.3...0.8)), number(-1...0.5), number(-0.5...0.5)],
            anniversaryWeights: number(0...1) < 0.6 ? .zero : [number(-3...1), number(-3...1), number(-3...1)])
    }

    /// Returns a rule that compares a prediction or a score with a threshold. Such values can change daily, and the
    /// thresholds are chosen so that customers often cross them.
    private static func randomRule(_ random: inout RandomSource) -> String {
        let probability = "0.\(random.int(1...9))\(random.int(0...9))"
        let sides = random.pick([
            ("churn_risk", probability), ("churn_risk", "(1 + 2 * base_risk) / 3"), ("1 - churn_risk", probability),
            ("churn_risk * spend(30d)", "20"), ("p_alive", probability), ("-p_alive / 2", "-0.2"),
            ("expected_orders", probability), ("expected_spend", "\(random.int(1...60))"),
            ("churn_risk * 0.123456789123456789 * 0.987654321987654321", "0.08"),
            ("r_score", "\(random.int(1...5))"), ("value_score", "\(random.pick([8, 25, 42, 50, 67]))"),
        ])
        let symbol = random.pick(["<", "<=", ">", ">=", "==", "!="])
        return random.one(in: 3) ? "\(sides.1) \(symbol) \(sides.0)" : "\(sides.0) \(symbol) \(sides.1)"
    }

    #if SLOW_TESTS
    @Test(arguments: 0..<4)
    func ruleResultNeverChangesBeforeItsTimerFires(block: Int) throws {
        let day = DailyChangeTests.day
        var changes = 0
        for seed in block * 60..<(block + 1) * 60 {
            var random = RandomSource(seed: UInt64(seed))
            var scope = fittedScope(makeFit(model: DailyChangeTests.randomModel(&random)))
            scope.scores.window = 90
            scope.scores.recency.cuts = [3, 14, 15, 200]
            scope.scores.frequency.cuts = [0, 1, 2, 4]
            scope.scores.monetary.cuts = [0, 3_000, 9_000, 20_000]
            let zone = random.pick(TestZones.all)
            var now = random.pick(zone.transitions + [1_760_000_000_000]) + random.int64(-20 * day...day)
            let daysSinceLastOrder = random.pick([0, 0, 13, 30, 31, 40] as [Int64])
            let ages =
                [daysSinceLastOrder] + (0..<random.int(0...12)).map { _ in daysSinceLastOrder + random.int64(0...300) }
            let customer = Customer(daysAgo: ages, amount: random.int64(0...9_000), now: now, zone: zone)
            let text = DailyChangeTests.randomRule(&random)
            let rule = try CompiledRule(text, scope: &scope)
            var previous: Bool?
            for _ in 0..<8 where now != .max {
                let result = customer.withScoredFeatures(at: now, scope: scope, rule.evaluate)
                let wrongDays = customer.withScoredFeatures(at: now, scope: scope) { features, constants in
                    var later = features
                    let lastDay = zone.day(of: min(result.until - 1, now + 300 * day))
                    return stride(from: features.day, through: lastDay, by: 1).filter {
                        later.day = $0
                        return rule.holds(later, constants) != result.holds
                    }
                }
                try #require(result.until > now && wrongDays.isEmpty, "seed \(seed): \(text)")
                // Orders may age out of their windows just before the timer fires. The loop above does not see that.
                let lastMoment = min(result.until - 1, now + 5_000 * day)
                let stillHolds = customer.withScoredFeatures(at: lastMoment, scope: scope, rule.holds)
                #expect(stillHolds == result.holds, "seed \(seed): \(text)")
                if previous == !result.holds { changes += 1 }
                (previous, now) = (result.holds, result.until)
            }
        }
        #expect(changes > 15, "too few rules changed their result")
    }
    #endif

    @Test func timersLookFurtherAheadAsRecencyGrows() throws {
        let (day, now) = (DailyChangeTests.day, 20_000 * DailyChangeTests.day)
        let customer = Customer(daysAgo: [0, 50, 100, 150, 200], now: now)
        func timerDays(_ rule: String) throws -> [Int64] {
            var (days, timer) = ([Int64](), try customer.evaluate(rule: rule, at: now).until)
            while timer != .max {
                days.append((timer - now) / day)
                timer = try customer.evaluate(rule: rule, at: timer).until
            }
            return days
        }
        #expect(try timerDays("churn_risk >= 0.5") == [31, 82, 359, 1_467])
        #expect(try timerDays("churn_risk > 1") == [31, 155, 651, 2_635])
    }

    #if SLOW_TESTS
    @Test(arguments: ["churn_risk >= 0.7", "churn_risk > 0.9", "expected_orders < 0.4", "expected_spend > 15"])
    func timersFindEveryCrossingAroundAnniversaries(rule: String) throws {
        let (day, now) = (DailyChangeTests.day, 20_000 * DailyChangeTests.day)
        let customer = Customer(daysAgo: [0, 50, 100, 150, 200], now: now)
        var model = referenceModel
        model.anniversaryWeights = [-1.5, -2, -0.5]
        var scope = fittedScope(makeFit(model: model))
        let compiled = try CompiledRule(rule, scope: &scope)
        let times = (0..<900).map { now + $0 * day }
        let results = times.map { customer.withScoredFeatures(at: $0, scope: scope, compiled.holds) }
        let flips = times.indices.dropFirst().filter { results[$0] != results[$0 - 1] }.map { times[$0] }
        #expect(flips.count >= 3)
        #expect(try changes(of: rule, in: now..<now + 900 * day, customer, scope) == flips)
    }
    #endif

    @Test(arguments: [(Edition.first, 31), (.second, 10)] as [(Edition, Int64)])
    func aPredictionWaitsForItsGuardFromTheSecondEditionOn(edition: Edition, timerDay: Int64) throws {
        let (day, now) = (DailyChangeTests.day, 20_000 * DailyChangeTests.day)
        var scope = fittedScope()
        scope.edition = edition
        let result = try Customer(daysAgo: [0, 10], now: now).evaluate(
            rule: "churn_risk > 0.99 && since_order >= typical_gap", at: now, scope: scope)
        #expect(result.until == now + timerDay * day)
    }

    /// Returns the times in `range` at which `rule` changes its result. The rule is re-evaluated only when its timer
    /// fires.
    private func changes(
        of rule: String, in range: Range<Int64>, _ customer: Customer, _ scope: RuleScope = fittedScope()
    ) throws -> [Int64] {
        var changes: [Int64] = []
        var result = try customer.evaluate(rule: rule, at: range.lowerBound, scope: scope)
        while result.until < range.upperBound {
            let next = try customer.evaluate(rule: rule, at: result.until, scope: scope)
            try #require(next.until > result.until, "\(rule)")
            if next.holds != result.holds { changes.append(result.until) }
            result = next
        }
        return changes
    }

    #if SLOW_TESTS
    /// The tested period includes a leap year. In one zone 1 November 2026 begins twice, and in another 24 April has no
    /// midnight.
    @Test(arguments: 0..<TestZones.all.count)
    func aDateComparisonChangesExactlyWhenTheDateDoes(zoneIndex: Int) throws {
        let zone = TestZones.all[zoneIndex]
        let start = try #require(CivilTime.parse("2026-01-15T12:00:00Z"))
        let end = try #require(CivilTime.parse("2029-03-15T12:00:00Z"))
        // The date can change only at a transition, or at local midnight under one of the zone's UTC offsets.
        let midnights = (start / DailyChangeTests.day...end / DailyChangeTests.day).flatMap { day in
            Set(zone.offsets).map { day * DailyChangeTests.day - $0 }
        }
        let times = [start] + Set(midnights + zone.transitions).filter { $0 > start && $0 < end }.sorted()
        let dates = times.map { CivilTime.date(ofDay: zone.day(of: $0)) }
        let operators: [(String, (Int64, Int64) -> Bool)] = [
            ("<", { $0 < $1 }), ("<=", { $0 <= $1 }), (">", { $0 > $1 }), (">=", { $0 >= $1 }), ("==", { $0 == $1 }),
            ("!=", { $0 != $1 }),
        ]
        let dateLiterals = [
            "01-01", "02-28", "02-29", "03-01", "04-24", "10-31", "11-01", "12-31", "2026-11-01", "2026-10-31",
            "2026-12-31", "2028-02-29", "2020-05-05",
        ]
        for date in dateLiterals {
            let digits = try #require(Int64(date.filter(\.isNumber)))
            let yearFactor: Int64 = date.count > 5 ? 10_000 : 0
            let values: [Int64] = dates.map { $0.year * yearFactor + $0.month * 100 + $0.day }
            for (symbol, holds) in operators {
                let flips = times.indices.dropFirst().filter {
                    holds(values[$0], digits) != holds(values[$0 - 1], digits)
                }
                let rule = "today \(symbol) \(date)"
                #expect(
                    try changes(of: rule, in: start..<end, Customer(zone: zone)) == flips.map { times[$0] }, "\(rule)")
            }
        }
    }
    #endif
}
