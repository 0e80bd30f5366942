// Tests when `rfmd fit --scheduled` computes a new fit, and whether that fit is published, held back or discarded. A
// fit is a churn model plus statistics learned from the shop. A refit is held back, that is, stored but not activated,
// if it would move too many customers to another segment. Also tests the command-line options for publishing fits.
import Codec
import Model
import Rules
import Settings
import TestSupport
import Testing

@testable import Commands
@testable import Config
@testable import Refits
@testable import Worker

@Suite struct RefitPolicyTests {
    private static let (now, day): (Int64, Int64) = (1_796_000_000_000, 86_400_000)
    private static let statistic = "spend_total > mean(spend_total)"

    private func fit(model: Bool = true, mean: Int64? = 5) -> Fit {
        Fit(
            asOf: Self.now, customers: 50, historyDays: 90, currency: "USD",
            model: model ? ChurnModel(horizon: 30, r: 1, alpha: 1, a: 1, b: 1, meanSpend: 1) : nil,
            statistics: ["mean(spend_total)": mean.map { Decimal(coefficient: $0, scale: 0) }])
    }

    private func record(_ fit: Fit, daysAgo: Int64, heldBack: Bool = false) -> FitRecord {
        FitRecord(fit, publishedAt: Self.now - daysAgo * Self.day, heldBackShare: heldBack ? 5_000 : nil)
    }

    private func policy(_ records: FitRecord..., rule: String = "churn_risk > 0.5 && \(statistic)") throws
        -> RefitPolicy
    {
        let text = """
            kafka: { bootstrap: b, group: g }
            inputs: [{ topic: in }]
            money: { currency: USD }
            warnings: [{ name: w, when: "\(rule)" }]
            fit: { every: 10d, max_moved: 25% }
            """
        var fits = PublishedFits(group: "g")
        for record in records { fits.add(VersionsRecord(record)) }
        let configuration = try Configuration.load(
            text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        return RefitPolicy(configuration: configuration, fits: fits, now: Self.now)
    }

    @Test func aFitIsDueIfThereIsNoneOrItIsOldOrIncomplete() throws {
        #expect(try policy().reasonToWait == nil)
        #expect(try policy(record(fit(), daysAgo: 9)).reasonToWait != nil)
        #expect(try policy(record(fit(), daysAgo: 10)).reasonToWait == nil)
        #expect(try policy(record(fit(model: false), daysAgo: 0)).reasonToWait == nil)
        #expect(try policy(record(fit(model: false), daysAgo: 0), rule: Self.statistic).reasonToWait != nil)
        #expect(try policy(record(fit(mean: nil), daysAgo: 0)).reasonToWait == nil)
        #expect(try policy(record(fit(), daysAgo: 0), rule: "orders_total > mean(orders_total)").reasonToWait == nil)
    }

    @Test func aHeldBackRefitIsTriedAgainTheNextDay() throws {
        let old = record(fit(), daysAgo: 40)
        #expect(try policy(old, record(fit(mean: 9), daysAgo: 0, heldBack: true)).reasonToWait != nil)
        #expect(try policy(old, record(fit(mean: 9), daysAgo: 1, heldBack: true)).reasonToWait == nil)
    }

    @Test func aRefitCanBeHeldBackButAFirstFitCannot() throws {
        let (old, new) = (record(fit(), daysAgo: 40), fit(mean: 9))
        #expect(try policy(old).decision(for: new, movedShare: 0.25) == .publish)
        #expect(try policy(old).decision(for: new, movedShare: 0.251) == .holdBack)
        #expect(try policy().decision(for: new, movedShare: 1) == .publish)
        #expect(try policy(record(fit(model: false), daysAgo: 1)).decision(for: new, movedShare: 1) == .publish)
        // A first fit is never held back, but editing the rules does not turn a refit into a first fit.
        let edited = try policy(old, rule: "churn_risk > 0.5 && orders_total > mean(orders_total)")
        #expect(edited.decision(for: new, movedShare: 1) == .holdBack)
    }

    @Test func aFitThatAddsNothingIsDiscarded() throws {
        for (policy, fit, expected) in [
            (try policy(), fit(model: false), "need a model"),
            (try policy(rule: Self.statistic), fit(mean: nil), "none of the statistics"),
            (try policy(record(fit(mean: nil), daysAgo: 1)), fit(mean: nil), "not due yet"),
        ] {
            let decision = policy.decision(for: fit, movedShare: 0)
            #expect("\(decision)".hasPrefix("discard") && "\(decision)".contains(expected), "\(decision)")
        }
    }

    @Test(arguments: [
        (["--from", "f"], "--from needs --apply"), (["--apply", "--list"], "--apply and --list cannot be combined"),
        (["--apply", "events.ndjson"], "takes no event files"),
        (["--scheduled", "--horizon", "9d"], "cannot be combined"),
        (["--apply", "--from", "f", "--horizon", "9d"], "--from and --horizon cannot be combined"),
    ]) func contradictoryOptionsAreRefused(arguments: [String], message: String) throws {
        let run = try Command.run(try Repository.binary(), ["fit"] + arguments)
        #expect(run.status == 64 && run.errorText.contains(message), "\(run.errorText)")
    }
}
