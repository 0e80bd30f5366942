// Fuzzes the rule compiler. A rejected rule must be reported with a valid byte offset. An accepted rule must agree with
// the slow reference evaluator, unless the rule reads the date, a score or a statistic, which that evaluator does not
// know. The rule's result must also stay the same until the predicted time of its next change.
import Model
import Rules
import SlowRules
import TestSupport

extension FuzzTarget {
    /// The first four bytes seed a customer and the current time. The rest is the rule.
    static let rules = FuzzTarget(
        "rules",
        tokens: [
            "orders(90d)", "spend(30d)", "average_order(7d)", "orders_total", "spend_total", "recency", "idle",
            "since_order",
            "typical_gap", "activity(7d)", "activity(28d)", "activity_trend", "tier", "lifecycle", "\"lost\"",
            "'ordinary'",
            " && ", " || ", "!", "(", ")", " + ", " - ", " * ", " / ", " < ", " <= ", " > ", " >= ", " == ", " != ",
            "true",
            "false", "90d", "36h", "1ms", "52w", "0.5", "100", "999999999999999999", "0.000000000000000001",
            "2026-11-15", "02-29", ", 80)",
        ] + RulesCheck.scoringNames, maxLength: 260, check: { bytes throws(Finding) in try RulesCheck(bytes).run() })
}

private struct RulesCheck {
    private static let day: Int64 = 86_400_000
    /// The names that the reference evaluator does not know. Tests/Oracle checks their values.
    static let scoringNames = Score.allCases.map(\.name) + ["fitted", "percentile", "mean", "today"]
    private let text: String
    private let customer: Customer
    private let now: Int64
    private var random: RandomSource

    init(_ bytes: UnsafeRawBufferPointer) {
        var inputReader = FuzzInputReader(bytes)
        var generator = RuleGenerator(seed: UInt64(inputReader.number(UInt32.self)))
        text = String(decoding: inputReader.remaining, as: UTF8.self)
        let zone = generator.random.pick(TestZones.all)
        now = generator.random.int64(1_740_000_000_000...1_790_000_000_000)
        let largest = generator.random.pick([30_000, Limits.amountMinorUnits])
        customer = generator.customer(zone: zone, now: now, largest: largest)
        random = generator.random
    }

    func run() throws(Finding) {
        var scope = fittedScope(makeFit(["mean(recency)": Decimal(coefficient: .max, scale: 6)]))
        (scope.scores.recency.cuts, scope.scores.frequency.cuts) = ([7, 30, 30, 90], [0, 1, 2, 5])
        scope.scores.monetary.cuts = [0, 1_000, 20_000, .max]
        let compiled: CompiledRule
        do throws(RuleProblem) { compiled = try CompiledRule(text, scope: &scope) } catch {
            try Finding.require(
                (0...text.utf8.count).contains(error.offset) && !error.message.isEmpty,
                "a problem at byte \(error.offset) of '\(text)': \(error.message)")
            return
        }
        var result = (holds: false, until: Int64.max)
        var holds = false
        customer.withScoredFeatures(at: now, scope: scope) { features, constants in
            let evaluation = compiled.evaluate(features, constants)
            result = (evaluation.holds, evaluation.until)
            holds = compiled.holds(features, constants)
        }
        try Finding.require(result.holds == holds, "'\(text)' holds: \(holds), but its evaluation says \(result.holds)")
        try Finding.require(result.until > now, "'\(text)' changes at \(result.until), which is not after \(now)")
        if RulesCheck.scoringNames.contains(where: { text.utf8.firstRange(of: $0.utf8) != nil }) {
            // Check only the first four samples, which are the times closest to `now` and `until`.
            for time in samples(until: result.until).prefix(4) {
                customer.withScoredFeatures(at: time, scope: scope) { holds = compiled.holds($0, $1) }
                try Finding.require(holds == result.holds, "'\(text)' changes at \(time), before \(result.until)")
            }
            return
        }
        guard let rule = ReferenceRuleParser.read(text) else {
            throw Finding("'\(text)' compiles, but the reference parser rejects it")
        }
        for time in samples(until: result.until) {
            let expected = rule.holds(customer, at: time)
            if expected == .borderline { continue }
            try Finding.require(
                (expected == .yes) == result.holds,
                "'\(text)' is \(result.holds) from \(now) until \(result.until), but the reference gives \(expected) at \(time)"
            )
        }
    }

    /// Returns sample times from now up to `until`: the times at both ends, day boundaries, times relative to the
    /// customer's orders, and some random ones.
    private func samples(until: Int64) -> [Int64] {
        var random = random
        let end = until == .max ? now + 800 * RulesCheck.day : until
        var samples = [now, now + 1, end - 2, end - 1]
        let midnight = CivilTime.floorDivide(now, RulesCheck.day) * RulesCheck.day
        for days in [Int64(1), 2, 7, 14, 30, 89, 90, 91, 365] {
            let span = days * RulesCheck.day
            for time in customer.zone.offsets.map({ midnight + span - $0 }) { samples += [time - 1, time] }
            for time in customer.orders.map({ $0.time + span }) { samples += [time, time + 1] }
        }
        for _ in 0..<10 { samples.append(random.int64(now...max(now, end - 1))) }
        return samples.filter { $0 >= now && $0 < end }
    }
}
