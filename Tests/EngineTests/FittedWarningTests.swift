// Tests warnings that depend on a fit, which is a churn model plus statistics learned from the shop. Their timers must
// fire on time, the first fit must raise them without emitting events, and each must be raised only once per silence. A
// silence lasts until the customer orders on a later day.
import Engine
import Model
import Rules
import Testing

@Suite struct FittedWarningTests {
    private func rules(_ fit: Fit?) throws -> Ruleset {
        try Ruleset(warnings: ["risky": "churn_risk >= 0.5 && orders_total >= 5"], fit: fit)
    }

    /// Returns an engine with one customer, whose last order is on day 0. Under `Fit.reference()`, their risk reaches
    /// 0.5 on day 82.
    private func engine(_ rules: Ruleset) throws -> Engine {
        let engine = Engine(rules: rules, hashKey: 1)
        for day in [-200, -150, -100, -50, 0] as [Int64] { try engine.buy(40, on: day) }
        return engine
    }

    @Test func theTimerFiresOnTheDayTheRiskCrossesItsThreshold() throws {
        let engine = try engine(rules(.reference()))
        #expect(try engine.advance(to: 30) == [])
        #expect(CustomerReader(engine).score(.churnRisk) == 391_282)
        engine.finishSlice(advancingTo: time(ofDay: 82) - 1)
        #expect(engine.effectCount == 0)
        engine.finishSlice(advancingTo: time(ofDay: 82))
        var effects = ByteReader(engine.effects.bytes)
        let scores = try effects.readEffect().scores
        #expect(scores?[.churnRisk] == 500_701 && scores?[.horizon] == 90 && scores?[.value] == nil)
        #expect(try engine.advance(to: 5_000) == ["day 82, deadline: raised risky low"])
    }

    @Test(arguments: [false, true])
    func theFirstFitRaisesWarningsWithoutEvents(followsAFitWithoutModel: Bool) throws {
        var early = Fit.reference()
        early.model = nil
        let engine = try engine(rules(followsAFitWithoutModel ? early : nil))
        let fitted = try Ruleset(
            warnings: ["risky": "churn_risk >= 0.5 && orders_total >= 5", "quiet": "recency > 60"], fit: .reference())
        #expect(try engine.install(fitted, on: 100) == ["day 100, version: raised quiet low"])
        #expect(CustomerReader(engine).withCustomer(0) { $0.warnings } == ["risky", "quiet"])
        #expect(try engine.buy(40, on: 101) == ["day 101, o101: resolved quiet low"])
        #expect(try engine.advance(to: 500).count { $0.hasSuffix("deadline: raised risky low") } == 1)
    }

    /// A sweep is the re-evaluation of all customers under new rules.
    @Test func theFirstFitStaysSilentAfterARestoreDuringItsSweep() throws {
        let (old, new) = (try rules(nil), try rules(.reference()))
        let engine = try engine(old)
        try engine.advance(to: 100)
        engine.install(new, limits: engine.limits)
        let restored = try engine.restored(rules: new, oldRules: old)
        #expect(try restored.advance(to: 101) == [])
        #expect(CustomerReader(restored).withCustomer(0) { $0.warnings } == ["risky"])
    }

    /// The risk reaches 0.5 on day 33 if the intercept is 1, and on day 158 if the intercept is 0.
    @Test func aRefitRaisesAWarningOnlyOnceInASilence() throws {
        var engine = try engine(rules(.reference()))
        let (harsh, mild) = (try rules(.reference(intercept: 1)), try rules(.reference(intercept: 0)))
        #expect(try engine.install(harsh, on: 40) == ["day 40, version: raised risky low"])
        #expect(try engine.install(mild, on: 50) == ["day 50, version: resolved risky low"])
        engine = try engine.restored(rules: mild)
        #expect(try engine.install(harsh, on: 60) == [])
        #expect(try engine.install(mild, on: 70) == [])
        #expect(try engine.advance(to: 200) == [])
        // A late order that is dated on the same day as the last order does not end the silence.
        #expect(try engine.buy(1, on: 0, id: "late") == [])
        #expect(try engine.buy(40, on: 201) == [])
        #expect(try engine.advance(to: 900).count { $0.hasSuffix("deadline: raised risky low") } == 1)
    }

    @Test func aWarningRaisedWithoutAnEventIsNotRaisedAgainInTheSameSilence() throws {
        let engine = try engine(rules(nil))
        #expect(try engine.install(rules(.reference()), on: 100) == [])
        #expect(try engine.install(rules(.reference(intercept: 0)), on: 110) == [])
        #expect(try engine.advance(to: 400) == [])
    }

    @Test func aMutedFallbackWarningThatTheFirstFitResolvesCanBeRaisedAgain() throws {
        func rules(_ fit: Fit?) throws -> Ruleset {
            try Ruleset(
                warnings: ["risky": "churn_risk >= 0.5 && orders_total >= 5 || !fitted && recency >= 60"], fit: fit)
        }
        let engine = Engine(rules: try rules(nil), hashKey: 1, emitFrom: time(ofDay: 70))
        for day in [-200, -150, -100, -50, 0] as [Int64] { try engine.buy(40, on: day) }
        #expect(try engine.install(rules(.reference()), on: 75) == [])
        #expect(try engine.advance(to: 400) == ["day 82, deadline: raised risky low"])
    }

    @Test func theFirstFitStaysSilentWhenItsGracePeriodEnds() throws {
        func rules(_ fit: Fit?) throws -> Ruleset {
            try Ruleset(
                [LadderSource("tier", ["gold": "!fitted", "basic": nil], grace: 30)],
                warnings: ["dropped": #"tier == "basic""#, "quiet": "fitted && recency >= 50"], fit: fit)
        }
        let (engine, fitted) = (try engine(rules(nil)), try rules(.reference()))
        #expect(try engine.install(fitted, on: 10) == ["day 10, version: pending tier gold -> basic"])
        let restored = try engine.restored(rules: fitted)
        #expect(
            try restored.advance(to: 60) == [
                "day 40, version: tier gold -> basic", "day 50, deadline: raised quiet low",
            ])
        #expect(CustomerReader(restored).withCustomer(0) { $0.warnings } == ["dropped", "quiet"])
    }

    @Test(arguments: [false, true])
    func aSilentFitMutesOnlyRulesThatWaitedForIt(hasWaited: Bool) throws {
        func rules(_ gold: String, _ fit: Fit?) throws -> Ruleset {
            try Ruleset([LadderSource("tier", ["gold": gold, "basic": nil], grace: 30)], warnings: [:], fit: fit)
        }
        var fit = Fit.reference()
        fit.isSilent = true
        let old = try rules(hasWaited ? "!fitted || churn_risk < 0.001" : "orders_total > 0", nil)
        let new = try rules("!fitted || churn_risk < 0.001", fit)
        let engine = try engine(old)
        try engine.advance(to: 10)
        engine.install(new, limits: engine.limits)
        let restored = try engine.restored(rules: new, oldRules: old)
        let events = ["day 10, version: pending tier gold -> basic", "day 40, version: tier gold -> basic"]
        #expect(try restored.advance(to: 60) == (hasWaited ? [] : events))
        #expect(CustomerReader(restored).rung(of: 0, on: 0) == "basic")
    }

    @Test func theFirstValueOfAStatisticRaisesWarningsWithoutEvents() throws {
        var early = Fit.reference()
        early.statistics.updateValue(nil, forKey: "mean(spend_total)")
        let warnings: KeyValuePairs = ["large": "spend_total > mean(spend_total)"]
        let engine = try engine(Ruleset(warnings: warnings, fit: early))
        #expect(try engine.install(Ruleset(warnings: warnings, fit: .reference()), on: 10) == [])
        #expect(CustomerReader(engine).withCustomer(0) { $0.warnings } == ["large"])
    }

    @Test func aWarningRaisedBeforeItsRuleUsedTheFitIsNotRaisedAgain() throws {
        let engine = try engine(Ruleset(warnings: ["risky": "recency >= 60"], fit: .reference()))
        #expect(
            try engine.install(rules(.reference()), on: 70) == [
                "day 60, deadline: raised risky low", "day 70, version: resolved risky low",
            ])
        #expect(try engine.advance(to: 400) == [])
    }
}
