// Tests wide numbers against the reference implementation. A number is wide if it does not fit in an `Int128`. A rule
// is accepted no matter how large its numbers get (docs/rules/language.md).
import Model
import SlowRules
import TestSupport
import Testing

@testable import Rules

@Suite struct WideTests {
    private static let day: Int64 = 86_400_000

    /// Realistic rules like these overflow Int128 and need wide numbers.
    @Test(arguments: [
        "typical_gap + typical_gap - typical_gap < 3 * since_order", "(typical_gap / 45s) <= since_order / typical_gap",
        "spend(7d) * (typical_gap / 7d) > spend_total * 1.25", "idle < typical_gap - (typical_gap / 7d) * 30d",
        "spend_total / average_order(90d) * (spend_total / average_order(30d)) > 1",
        "average_order(90d) > average_order(30d) * 0.123456789 * 0.123",
        "recency * 0.000001 * 0.000001 * 0.000001 * 0.000001 * 0.000001 * 0.00000000001 < 1",
        "activity(7d) * (typical_gap / 45s) * (typical_gap / 45s) < spend_total / average_order(7d)",
    ])
    func acceptsRulesThatNeedWideNumbers(rule: String) { #expect(problem(rule) == nil) }

    #if SLOW_TESTS
    /// Each case is identified by its seed.
    @Test(arguments: 0..<20)
    func agreesWithASecondImplementation(block: Int) throws {
        var wide = 0
        for seed in block * 100..<(block + 1) * 100 where try checkCase(UInt64(seed)) { wide += 1 }
        #expect(wide > 50, "the generator produced too few wide rules for a meaningful test")
    }
    #endif

    /// Checks one case, stepping from each predicted change to the next. Returns whether the rule needs wide numbers.
    private func checkCase(_ seed: UInt64) throws -> Bool {
        var generator = RuleGenerator(seed: seed)
        let zone = generator.random.pick(TestZones.all)
        var now = generator.random.int64(1_740_000_000_000...1_790_000_000_000)
        let largest = generator.random.pick([30_000, Limits.amountMinorUnits])
        let customer = generator.customer(zone: zone, now: now, largest: largest)
        let rule = generator.wideComparison()
        var scope = scope()
        let compiled = try CompiledRule(rule.text, scope: &scope)
        let comparison = compiled.code.nodes[compiled.code.root]
        for _ in 0..<4 {
            var result = RuleResult(holds: false, until: .max, dependsOnClicks: false)
            customer.withFeatures(at: now, scope: scope) { result = compiled.evaluate($0, $1) }
            let end = result.until == .max ? now + 800 * WideTests.day : result.until
            let neighbours = [now, now + 1, now + 2, end - 3, end - 2, end - 1].filter { $0 >= now && $0 < end }
            let between = (0..<40).map { _ in generator.random.int64(now...end - 1) }
            for sampleTime in neighbours + between {
                let expected = rule.holds(customer, at: sampleTime)
                let context = "seed \(seed), \(zone.name): '\(rule.text)' from \(now) to \(end), at \(sampleTime)"
                #expect(expected == .borderline || (expected == .yes) == result.holds, "\(context)")
            }
            if result.until == .max { break }
            // An order leaving a window may change nothing, but a time-varying feature that crosses its threshold
            // changes the result at exactly that millisecond.
            if comparison.windows == 0 && comparison.kind == .compareExact && zone != TestZones.backOverMidnight {
                let expected = rule.holds(customer, at: end)
                #expect((expected == .yes) != result.holds, "seed \(seed), \(zone.name): '\(rule.text)' at \(end)")
            }
            now = end
        }
        return comparison.wideLimbs > 0 || compiled.nodes.contains { $0.wideLimbs > 0 }
    }

    // MARK: Length limit

    private static let gap = Rule.feature("typical_gap", window: nil)
    private static let spend = Rule.feature("spend_total", window: nil)
    private static let recency = Rule.feature("recency", window: nil)

    /// Each case repeats `part`, joins the copies with the operator `symbol`, and compares the result with `other`.
    private static let longest: [(part: Rule, symbol: Character, other: Rule)] = [
        (gap, "+", .feature("since_order", window: nil)),
        (.arithmetic("/", .duration("9w", 5_443_200_000), .duration("8w", 4_838_400_000)), "*", recency),
        (.arithmetic("/", gap, .duration("5w", 3_024_000_000)), "/", .feature("activity", window: 7)),
        (.arithmetic("/", spend, .feature("spend", window: 90)), "-", recency),
        (.number("0.999999999999999999", Rational(999_999_999_999_999_999, 1_000_000_000_000_000_000)), "*", recency),
        (.number("9", Rational(9, 1)), "*", recency),
    ]

    #if SLOW_TESTS
    /// A rule with wide numbers can be evaluated at the maximum length of 2048 bytes, and is rejected at 2049.
    @Test(arguments: 0..<longest.count)
    func evaluatesRulesOfMaximumLength(number: Int) throws {
        let (part, symbol, other) = WideTests.longest[number]
        func rule(_ count: Int) -> Rule {
            let all = (1..<count).reduce(part) { sum, _ in .arithmetic(symbol, sum, part) }
            return .compare(">", all, other)
        }
        let (one, two) = (rule(1).text.utf8.count, rule(2).text.utf8.count)
        let filled = rule(1 + (Limits.expressionBytes - one) / (two - one))
        let text = filled.text + String(repeating: " ", count: Limits.expressionBytes - filled.text.utf8.count)
        #expect(problem(text + " ") == RuleProblem(offset: 0, message: "the rule is longer than 2048 bytes"))
        try ExactTests.evaluateForLargestCustomer(text)

        let now: Int64 = 1_761_000_000_123
        var customer = Customer(zone: .utc)
        customer.orders = [.init(time: now - 77 * WideTests.day, amount: 101), .init(time: now - 7, amount: 5_000)]
        customer.clicks = [now - WideTests.day]
        customer.lastEvent = now - 7
        var scope = scope()
        let compiled = try CompiledRule(text, scope: &scope)
        var result = RuleResult(holds: false, until: .max, dependsOnClicks: false)
        customer.withFeatures(at: now, scope: scope) { result = compiled.evaluate($0, $1) }
        #expect((filled.holds(customer, at: now) == .yes) == result.holds)
        if result.until < .max, compiled.code.nodes[compiled.code.root].windows == 0, !other.decays {
            #expect((filled.holds(customer, at: result.until - 1) == .yes) == result.holds)
            #expect((filled.holds(customer, at: result.until) == .yes) != result.holds)
        }
    }
    #endif

    // MARK: Wide arithmetic

    #if SLOW_TESTS
    @Test func wideIntegersMatchSchoolbookArithmetic() {
        var random = RandomSource(seed: 3)
        withArena { arena in
            for _ in 0..<2_000 {
                let a = WideTests.integer(&random, &arena)
                let b = random.one(in: 10) ? a : WideTests.integer(&random, &arena)
                let (x, y) = (WideTests.digits(a), WideTests.digits(b))
                #expect(WideTests.digits(.sum(a, b, &arena)) == x + y)
                #expect(WideTests.digits(.sum(a, -b, &arena)) == x + -y)
                #expect(WideTests.digits(.product(a, b, &arena)) == x * y)
                let order = LongRational.compare(LongRational(x, BigInteger(1)), LongRational(y, BigInteger(1)))
                #expect(WideInteger.compare(a, b) == order)
            }
        }
    }
    #endif

    /// Tries positive and negative values near integers, and values far beyond ±2^47, where the result is only a bound.
    @Test func floorsAndCeilings() {
        var random = RandomSource(seed: 4)
        withArena { arena in
            for _ in 0..<500 {
                let whole = Int128(random.int64(-(1 << 47)...1 << 47))
                let denominator = Int128(random.int64(1...(.max)))
                for remainder in [-1, 0, 1] as [Int128] {
                    let exact = WideExact(
                        Exact(numerator: whole * denominator + remainder, denominator: denominator), &arena)
                    let (floor, ceiling) = exact.floorAndCeiling(arena)
                    let isWhole = remainder == 0 || denominator == 1
                    let expected = denominator == 1 ? whole + remainder : remainder < 0 ? whole - 1 : whole
                    #expect(floor == expected && ceiling == expected + (isWhole ? 0 : 1))
                }
            }
            let huge = WideExact(Exact(numerator: 1 << 120, denominator: 3), &arena).floorAndCeiling(arena)
            #expect(huge.floor >= 1 << 47 && huge.ceiling > huge.floor)
            let low = WideExact(Exact(numerator: -(1 << 120), denominator: 3), &arena).floorAndCeiling(arena)
            #expect(low.ceiling <= -(1 << 47) && low.floor < low.ceiling)
        }
    }

    @Test func conversionToDoubleIsAccurate() {
        var random = RandomSource(seed: 5)
        withArena { arena in
            for _ in 0..<500 {
                let numerator = WideTests.integer(&random, &arena)
                let candidate = WideTests.integer(&random, &arena)
                let denominator =
                    candidate.isZero ? WideInteger(1, &arena) : candidate.isNegative ? -candidate : candidate
                let expected = LongRational(WideTests.digits(numerator), WideTests.digits(denominator)).double
                let found = WideExact(numerator, denominator).double
                #expect(abs(found - expected) <= abs(expected) * 1e-13, "found \(found), expected \(expected)")
            }
            var huge = WideInteger(1 << 120, &arena)
            for _ in 0..<4 { huge = .product(huge, huge, &arena) }
            let one = WideInteger(1, &arena)
            #expect(WideExact(huge, one).double == .greatestFiniteMagnitude)
            #expect(WideExact(-huge, one).double == -.greatestFiniteMagnitude)
            #expect(WideExact(one, huge).double < 1e-300)
            #expect(WideExact.absent(&arena).double.isNaN)
        }
    }

    private func withArena(_ body: (inout WideArena) -> Void) {
        let limbs = UnsafeMutableBufferPointer<UInt64>.allocate(capacity: 1 << 20)
        defer { limbs.deallocate() }
        var arena = WideArena(limbs)
        body(&arena)
    }

    /// Returns an integer of up to six limbs. The limbs are biased towards boundary values.
    private static func integer(_ random: inout RandomSource, _ arena: inout WideArena) -> WideInteger {
        var value = WideInteger(0, &arena)
        for _ in 0..<random.int(0...6) {
            let limb = random.pick([0, 1, UInt64.max, UInt64.max, random.next()])
            value = .sum(
                .product(value, WideInteger(1 << 64, &arena), &arena), WideInteger(Int128(limb), &arena), &arena)
        }
        return random.one(in: 2) ? -value : value
    }

    private static func digits(_ value: WideInteger) -> BigInteger {
        let magnitude = value.limbs.reversed().reduce(BigInteger(0)) {
            $0 * BigInteger(1 << 64) + BigInteger(Int128($1))
        }
        return value.isNegative ? -magnitude : magnitude
    }
}
