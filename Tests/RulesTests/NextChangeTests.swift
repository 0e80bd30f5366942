// Compares rule evaluation with the reference implementation in Tests/SlowRules, and tests the guarantee that the
// engine's timers rely on. Each evaluation predicts the next time at which the rule's result may change without a new
// event. The result must never change before that time. If the rule is a single comparison whose value moves towards
// the threshold, the result changes at exactly that millisecond.
import Model
import SlowRules
import TestSupport
import Testing

@testable import Rules

@Suite struct NextChangeTests {
    private static let day: Int64 = 86_400_000

    /// Runs both implementations on every case. Each case is identified by its seed.
    @Test(arguments: 0..<TestMode.choose(quick: 2, short: 10, long: 40))
    func agreesWithASecondImplementation(block: Int) throws {
        for seed in block * 50..<(block + 1) * 50 { try checkCase(UInt64(seed)) }
    }

    private func checkCase(_ seed: UInt64) throws {
        var generator = RuleGenerator(seed: seed)
        let zone = generator.random.pick(TestZones.all)
        let start = NextChangeTests.start(zone, &generator.random)
        let customer = generator.customer(zone: zone, now: start)
        try follow(generator.condition(), customer, from: start, seed: seed, &generator.random)
    }

    /// Steps from one predicted change to the next, as timers do.
    private func follow(
        _ rule: Rule, _ customer: Customer, from start: Int64, seed: UInt64, _ random: inout RandomSource
    ) throws {
        var scope = scope()
        let compiled = try CompiledRule(rule.text, scope: &scope)
        var now = start
        for _ in 0..<6 {
            var result = RuleResult(holds: false, until: .max, dependsOnClicks: false)
            customer.withFeatures(at: now, scope: scope) { features, constants in
                result = compiled.evaluate(features, constants)
                #expect(result.holds == compiled.holds(features, constants), "seed \(seed): \(rule.text)")
            }
            let end = result.until == .max ? now + 800 * NextChangeTests.day : result.until
            #expect(end > now, "seed \(seed): \(rule.text)")
            for sampleTime in NextChangeTests.samples(from: now, to: end, customer, &random) {
                let expected = rule.holds(customer, at: sampleTime)
                if expected == .borderline { continue }
                if (expected == .yes) != result.holds {
                    Issue.record(
                        "seed \(seed), zone \(customer.zone.name): '\(rule.text)' is \(result.holds) at \(CivilTime.text(now)) until \(result.until == .max ? "the end of time" : CivilTime.text(result.until)), and \(expected) at \(CivilTime.text(sampleTime))"
                    )
                    return
                }
            }
            if result.until == .max { return }
            now = result.until
        }
    }

    /// Returns a random start time, often within a day or two of a clock change in the zone.
    private static func start(_ zone: ZoneTable, _ random: inout RandomSource) -> Int64 {
        let anyTime = random.int64(1_740_000_000_000...1_790_000_000_000)
        guard !zone.transitions.isEmpty, random.one(in: 2) else { return anyTime }
        return random.pick(zone.transitions) + random.int64(-2 * day...day)
    }

    #if SLOW_TESTS
    /// If a rule reports that it does not depend on clicks, no click changes its result before the predicted time.
    @Test(arguments: 0..<20)
    func clicksDoNotAffectRulesThatIgnoreThem(block: Int) throws {
        var independentRules = 0
        for seed in block * 50..<(block + 1) * 50 {
            var generator = RuleGenerator(seed: UInt64(1_000_000 + seed))
            let zone = generator.random.pick(TestZones.all)
            let now = NextChangeTests.start(zone, &generator.random)
            var customer = generator.customer(zone: zone, now: now)
            let rule = generator.condition()
            var scope = scope()
            guard let compiled = try? CompiledRule(rule.text, scope: &scope) else { continue }
            var result = RuleResult(holds: false, until: .max, dependsOnClicks: true)
            customer.withFeatures(at: now, scope: scope) { result = compiled.evaluate($0, $1) }
            if result.dependsOnClicks { continue }
            independentRules += 1
            let end = min(result.until, now + 400 * NextChangeTests.day)
            var at = now
            for _ in 0..<12 {
                at = generator.random.int64(at...max(at, end - 1))
                customer.clicks.append(at)
                customer.lastEvent = max(customer.lastEvent, at)
                for sampleTime in [at, end - 1] where sampleTime >= at && sampleTime < end {
                    customer.withFeatures(at: sampleTime, scope: scope) { features, constants in
                        #expect(
                            compiled.holds(features, constants) == result.holds,
                            "seed \(seed), zone \(zone.name): '\(rule.text)' at \(CivilTime.text(sampleTime))")
                    }
                }
            }
        }
        #expect(independentRules > 5)
    }
    #endif

    /// Returns times to check in `from..<to`: both ends, the day boundaries, times derived from the customer's own
    /// events, and some random ones.
    private static func samples(from: Int64, to: Int64, _ customer: Customer, _ random: inout RandomSource) -> [Int64] {
        var samples = [from, from + 1, to - 2, to - 1]
        var midnight = CivilTime.floorDivide(from, day) * day
        let midnightOffsets = Set(customer.zone.offsets.map { -$0 })
        var number = 0
        while midnight < to + day && number < 420 {
            for midnightOffset in midnightOffsets {
                samples += [midnight + midnightOffset - 1, midnight + midnightOffset]
            }
            midnight += day
            number += 1
        }
        for transition in customer.zone.transitions { samples += [transition - 1, transition, transition + 60_000] }
        let eventTimes = customer.orders.map(\.time) + [customer.lastEvent]
        for time in eventTimes {
            for days in [1, 2, 3, 7, 14, 30, 90] {
                samples += [time + Int64(days) * day, time + Int64(days) * day + 1]
            }
        }
        for _ in 0..<30 { samples.append(random.int64(from...max(from, to - 1))) }
        return samples.filter { $0 >= from && $0 < to }
    }

    /// A single comparison on a value that changes with time flips its result at the predicted time, and not a
    /// millisecond earlier.
    @Test(arguments: [
        "recency < 30", "recency <= 30", "recency > 30", "30 <= recency", "recency == 30", "recency != 30",
        "recency / 7 > 4.2",
        "idle < 36h", "idle >= 90001ms", "idle > 90001ms", "-idle < -3d", "10d - idle < 1d",
        "since_order > 3 * typical_gap",
        "since_order / typical_gap >= 1.5", "2 * (idle + 1h) == 7200002ms + 1h", "since_order == 40d",
        "orders(30d) < 2",
        "activity(7d) < 0.9", "0.3 > activity(28d)", "activity(7d) * -2 > -1", "activity_trend < 2",
        "activity_trend / 3 < 0.5",
        "activity(7d) + 1000000000 < 1000000000.5", "activity(28d) - 1000000000000 > -999999999999.5",
        "activity(7d) < 0.000000001",
    ])
    func changesExactlyAtThePredictedTime(rule: String) throws {
        for zone in TestZones.all {
            var customer = Customer(zone: zone)
            let now: Int64 = 1_761_000_000_123
            customer.orders = [
                .init(time: now - 5 * NextChangeTests.day, amount: 100), .init(time: now - 77, amount: 5_000),
            ]
            customer.clicks = [now - 3 * NextChangeTests.day, now - 5]
            customer.lastEvent = now - 5
            var scope = scope()
            let compiled = try CompiledRule(rule, scope: &scope)
            var result = RuleResult(holds: false, until: .max, dependsOnClicks: false)
            customer.withFeatures(at: now, scope: scope) { result = compiled.evaluate($0, $1) }
            let change = result.until
            try #require(change != .max, "\(rule)")
            for (sampleTime, expected) in [(change - 1, result.holds), (change, !result.holds)] {
                customer.withFeatures(at: sampleTime, scope: scope) { features, constants in
                    #expect(
                        compiled.holds(features, constants) == expected,
                        "\(rule) at \(sampleTime - change) ms, \(zone.name)")
                }
            }
        }
    }

    /// Activity decays between clicks. While it is above a rule's threshold, a click can only postpone the moment at
    /// which it falls below. A click likewise postpones the moment at which `idle` reaches a threshold. A customer who
    /// keeps clicking is therefore not re-evaluated on every click.
    @Test(arguments: [
        ("activity_trend < 0.5", true), ("activity_trend >= 0.5", true), ("activity(7d) > 0.25", true),
        ("idle < 30d", true), ("idle >= 90d", true),
        // Clicks matter if they can move the value across the threshold. They also matter if the comparison contains
        // arithmetic, because rfmd then assumes nothing about their effect.
        ("activity_trend < 3.9", false), ("activity(28d) >= 2", false), ("activity(7d) * 2 > 0.5", false),
        ("idle >= 1d", false), ("idle == 40d", false), ("-idle < -90d", false), ("activity(7d) > 0 - 1", false),
    ])
    func clicksThatOnlyPostponeAChangeAreIgnored(rule: String, areIgnored: Bool) throws {
        var customer = Customer(zone: TestZones.berlin)
        let now: Int64 = 1_761_000_000_123
        customer.clicks = [now - 2 * NextChangeTests.day]
        customer.lastEvent = now - 2 * NextChangeTests.day
        var scope = scope()
        let compiled = try CompiledRule(rule, scope: &scope)
        customer.withFeatures(at: now, scope: scope) { features, constants in
            #expect(compiled.evaluate(features, constants).dependsOnClicks == !areIgnored, "\(rule)")
        }
    }

    /// A threshold that no customer can reach never sets a timer, and no threshold is too large to evaluate.
    @Test(arguments: [
        "recency > 999999999999", "recency < 999999999999999999", "recency * 0.000000000000001 > 1",
        "idle / 1ms > 99999999999999999",
        "activity(7d) > 999999999999999999", "activity(7d) < -1", "activity_trend * 0 > 1", "recency * 0 == 0", "false",
        "idle < 0s",
        "since_order < 0ms - 5d",
    ])
    func unreachableThresholdsSetNoTimer(rule: String) throws {
        var customer = Customer(zone: TestZones.berlin)
        customer.orders = [.init(time: 1_761_000_000_000, amount: 100)]
        customer.clicks = [1_761_000_000_000]
        customer.lastEvent = 1_761_000_000_000
        var scope = scope()
        let compiled = try CompiledRule(rule, scope: &scope)
        customer.withFeatures(at: 1_761_000_000_000, scope: scope) {
            #expect(compiled.evaluate($0, $1).until == .max, "\(rule)")
        }
    }

    @Test func comparisonsWithAbsentValuesAreFalse() throws {
        let emptyCustomer = Customer(zone: .utc)
        for feature in ["recency", "since_order / 1d", "typical_gap / 1d", "activity_trend"] {
            for symbol in ["<", "<=", ">", ">="] {
                var scope = scope()
                let compiled = try CompiledRule("\(feature) \(symbol) 3", scope: &scope)
                emptyCustomer.withFeatures(at: 1_761_000_000_000, scope: scope) {
                    #expect(!compiled.holds($0, $1), "\(feature) \(symbol)")
                }
            }
        }
        var scope = scope()
        let present = try CompiledRule(
            "orders(90d) == 0 && spend(90d) == 0 && average_order(90d) == 0 && orders_total == 0 && spend_total == 0 && idle >= 0s && activity(7d) < 1",
            scope: &scope)
        emptyCustomer.withFeatures(at: 1_761_000_000_000, scope: scope) { #expect(present.holds($0, $1)) }
    }
}
